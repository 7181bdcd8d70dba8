// One partition of the network, as clients of four keyspaces see it on either side: one keyspace of
// each PACELC class (Abadi, IEEE Computer, 2012).
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "fmt/format.h"
#include "quorate/explain.h"
#include "server/node.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kPartitionLasts = seconds(60);
constexpr Duration kAskEvery = milliseconds(250);
constexpr Duration kCallTimeout = seconds(2);

// What became of the calls of one kind, on one side and in one phase.
struct Calls {
  size_t done = 0;
  size_t refused = 0;
  size_t unknown = 0;
  size_t stale = 0;  // reads that missed a write acknowledged before they began, on either side
  std::vector<Duration> times{};

  [[nodiscard]] size_t all() const { return done + refused + unknown; }
  [[nodiscard]] double Share(size_t of) const {
    return all() == 0 ? 0 : static_cast<double>(of) / static_cast<double>(all());
  }
  [[nodiscard]] std::string Text() const {
    std::vector<Duration> sorted = times;
    std::sort(sorted.begin(), sorted.end());
    const auto ms = [&sorted](size_t percent) {
      return std::chrono::duration<double, std::milli>(
                 sorted.at((sorted.size() - 1) * percent / 100))
          .count();
    };
    return fmt::format("{} of {}{}{}{}; {:.1f} ms, at most {:.0f}", done, all(),
                       refused == 0 ? "" : fmt::format(", {} refused", refused),
                       unknown == 0 ? "" : fmt::format(", {} unknown", unknown),
                       stale == 0 ? "" : fmt::format(", {} missed a write", stale), ms(50),
                       ms(100));
  }
};

struct Space {
  std::string name;  // its class
  client::Policy policy;
  client::Version newest{};  // acknowledged, to anybody
};

enum Side : uint8_t { kMost, kFew };
enum Phase : uint8_t { kBefore, kCut, kHealed };

// Machines 1 to 3 on one side, 4 and 5 on the other; each keyspace has two of its three replicas
// on the first.
class PacelcTest : public testing::Test, protected WholeNodes {
 protected:
  using Seen = std::array<std::array<std::array<Calls, 2 /*writes*/>, 2 /*sides*/>, 3 /*phases*/>;

  PacelcTest() : WholeNodes(19, 5) {
    Found("first", 1);
    client::Policy raft;
    client::Policy weak;
    weak.read = client::ReadMode::kAny;
    client::Policy sloppy;
    sloppy.replication = client::Replication::kQuorum;
    sloppy.on_partition = client::OnPartition::kSloppy;
    client::Policy quick = sloppy;
    quick.read_quorum = quick.write_quorum = client::QuorumSize::kOne;
    spaces_ = {{"PC/EC", raft}, {"PC/EL", weak}, {"PA/EC", sloppy}, {"PA/EL", quick}};
    for (Space& space : spaces_) {
      EXPECT_EQ(client::Explain(space.policy).pacelc, space.name);
      Create(&space);
    }
    for (const Side side : {kMost, kFew}) {
      clients_.push_back(std::make_unique<SimClient>(
          &scheduler_, &network_, &cluster_, ClientName(side), MachinesOn(side), 23 + side));
    }
  }

  static std::string ClientName(Side side) { return side == kMost ? "most" : "few"; }
  static std::vector<std::string> MachinesOn(Side side) {
    std::vector<std::string> addresses;
    for (const uint32_t machine :
         side == kMost ? std::vector<uint32_t>{1, 2, 3} : std::vector<uint32_t>{4, 5}) {
      addresses.push_back(SimCluster::AddressOf(machine));
    }
    return addresses;
  }

  // Where replicas go follows from the keyspace's number: until it is as wanted.
  void Create(Space* space) {
    space->policy.partitions = 1;
    const std::string name = space->name.substr(0, 2) + space->name.substr(3);
    for (int i = 0; i < 30; ++i) {
      const std::string tried = name + std::to_string(i);
      EXPECT_TRUE(Await<client::CreateKeyspaceResult>([&](auto done) {
                    client_.core().CreateKeyspace(tried, space->policy, {}, done);
                  }).ok());
      scheduler_.RunFor(seconds(1));
      const kv::v1::Keyspace keyspace = *cluster_.node(1)->cluster_view()->keyspace(tried);
      const auto& replicas = keyspace.partitions(0).replicas();
      const auto on_few = std::count_if(replicas.begin(), replicas.end(), [&](const auto& replica) {
        const NodeId id(replica.node_id());
        return id == cluster_.node(4)->identity().node_id ||
               id == cluster_.node(5)->identity().node_id;
      });
      if (on_few == 1) {
        names_.push_back(tried);
        return;
      }
    }
    ADD_FAILURE() << "no keyspace has its replicas on both sides";
  }

  void Cut() {
    std::vector<std::string> most = MachinesOn(kMost);
    std::vector<std::string> few = MachinesOn(kFew);
    most.push_back(ClientName(kMost));
    few.push_back(ClientName(kFew));
    for (const std::string& one : most) {
      for (const std::string& other : few) {
        network_.CutBothWays(one, other);
      }
    }
  }

  void AskAll(Phase phase) {
    for (size_t i = 0; i < spaces_.size(); ++i) {
      for (const Side side : {kMost, kFew}) {
        Write(i, side, &seen_[i][phase][side][1]);
        Read(i, side, &seen_[i][phase][side][0]);
      }
    }
  }
  void Count(const client::Result& result, bool done, MonotonicTime begun, Calls* calls) {
    --open_;
    calls->times.push_back(scheduler_.Now() - begun);
    ++(done                                          ? calls->done
       : result.outcome == client::Outcome::kUnknown ? calls->unknown
                                                     : calls->refused);
  }
  void Write(size_t i, Side side, Calls* calls) {
    client::WriteOptions options;
    options.timeout = kCallTimeout;
    ++open_;
    clients_[side]->core().Put(
        names_[i], "k", std::to_string(++written_), options,
        [this, i, calls, begun = scheduler_.Now()](const client::WriteResult& result) {
          Count(result, result.ok(), begun, calls);
          if (result.ok()) {
            spaces_[i].newest = std::max(spaces_[i].newest, result.version);
          }
        });
  }
  void Read(size_t i, Side side, Calls* calls) {
    client::ReadOptions options;
    options.timeout = kCallTimeout;
    ++open_;
    clients_[side]->core().Get(names_[i], "k", options,
                               [this, calls, begun = scheduler_.Now(),
                                newest = spaces_[i].newest](const client::GetResult& result) {
                                 const bool absent = result.reason == client::Reason::kKeyNotFound;
                                 Count(result, result.ok() || absent, begun, calls);
                                 const bool stale =
                                     absent ? newest != client::Version() : result.version < newest;
                                 calls->stale += (result.ok() || absent) && stale ? 1 : 0;
                               });
  }
  void Play(Phase phase, Duration time) {
    for (const MonotonicTime end = scheduler_.Now() + time; scheduler_.Now() < end;) {
      AskAll(phase);
      scheduler_.RunFor(kAskEvery);
    }
    EXPECT_TRUE(scheduler_.RunUntilTrue([this] { return open_ == 0; }, kCallTimeout * 2));
  }
  const Calls& Writes(size_t space, Side side) { return seen_[space][kCut][side][1]; }
  const Calls& Reads(size_t space, Side side) { return seen_[space][kCut][side][0]; }

  std::vector<Space> spaces_;
  std::vector<std::string> names_;
  std::vector<std::unique_ptr<SimClient>> clients_;  // by side
  std::array<Seen, 4> seen_;
  uint64_t written_ = 0;
  size_t open_ = 0;
};

// It prints the table that tests/integration/pacelc.py measures with real processes.
TEST_F(PacelcTest, OnePartitionInFourClasses) {
  Play(kBefore, seconds(10));
  Cut();
  Play(kCut, kPartitionLasts);
  network_.HealAll();
  Play(kHealed, seconds(20));

  const std::array<const char*, 3> phases = {"before", "cut", "healed"};
  fmt::print("| class | phase | side | writes done | reads done |\n|---|---|---|---|---|\n");
  for (size_t i = 0; i < spaces_.size(); ++i) {
    for (const Phase phase : {kBefore, kCut, kHealed}) {
      for (const Side side : {kMost, kFew}) {
        const auto& calls = seen_[i][phase][side];
        fmt::print("| {} | {} | {} | {} | {} |\n", spaces_[i].name, phases[phase],
                   side == kMost ? "2 of 3 replicas" : "1 of 3 replicas", calls[1].Text(),
                   calls[0].Text());
      }
    }
  }
  std::fflush(stdout);

  for (size_t i = 0; i < spaces_.size(); ++i) {
    SCOPED_TRACE(spaces_[i].name);
    const bool available = spaces_[i].name.starts_with("PA");
    // The side with most replicas goes on, after an election where there is a leader.
    EXPECT_GT(Writes(i, kMost).Share(Writes(i, kMost).done), 0.85);
    EXPECT_GT(Reads(i, kMost).Share(Reads(i, kMost).done), 0.85);
    if (available) {
      EXPECT_GT(Writes(i, kFew).Share(Writes(i, kFew).done), 0.85);
      EXPECT_GT(Reads(i, kFew).Share(Reads(i, kFew).done), 0.85);
      EXPECT_GT(Reads(i, kMost).stale + Reads(i, kFew).stale, 0u) << "both sides write";
    } else {
      EXPECT_LT(Writes(i, kFew).Share(Writes(i, kFew).done), 0.05);
    }
    for (const Side side : {kMost, kFew}) {
      const auto& healed = seen_[i][kHealed][side];
      EXPECT_GT(healed[1].Share(healed[1].done), 0.7);
      if (spaces_[i].name == "PC/EC") {
        EXPECT_EQ(Reads(i, side).stale + healed[0].stale, 0u);
      }
    }
  }
  EXPECT_EQ(Reads(0, kFew).done, 0u) << "linearizable reads need a majority";
  EXPECT_GT(Reads(1, kFew).Share(Reads(1, kFew).done), 0.85) << "old ones do not";
}

}  // namespace
}  // namespace quorate::sim
