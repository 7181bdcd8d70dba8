// What nodes measure of staleness and load, beside what an observer outside sees.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/src/convert.h"
#include "common/routing_key.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"
#include "tests/sim/cluster/whole_nodes.h"
#include "tools/kvctl/measure/replay.h"

namespace quorate::sim {
namespace {

using client::Policy;
using client::QuorumSize;
using kv::v1::RequestSample;
using kvctl::Distribution;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr const char* kSampled = "sampled";
constexpr uint32_t kMachines = 3;

double InMs(Duration time) { return std::chrono::duration<double, std::milli>(time).count(); }

Policy WithQuorums(int read, int write) {
  return {.replication = client::Replication::kQuorum,
          .partitions = 4,
          .read_quorum = static_cast<QuorumSize>(read),
          .write_quorum = static_cast<QuorumSize>(write),
          .atomic = false};
}
Policy WithAnyReads() { return {.partitions = 4, .read = client::ReadMode::kAny}; }

// What a client saw that wrote new keys and read them some time after the acknowledgement.
struct Probed {
  std::map<int, Distribution> missed;  // by that time in milliseconds; 1: the read missed the write
  Distribution read_ms;
  Distribution write_ms;
};

class SamplingTest : public testing::Test, protected WholeNodes {
 protected:
  SamplingTest() : WholeNodes(53, kMachines) {}

  void Begin(const Policy& policy) {
    cluster_.SetWriteBuffer(size_t{16} << 20);
    const absl::Status founded = FoundCluster(&scheduler_, &cluster_, &client_, kSampled, policy);
    ASSERT_TRUE(founded.ok()) << founded;
    scheduler_.RunFor(seconds(2));
  }
  void Alter(const Policy& policy) {
    const client::PolicyKnobs knobs{.read_quorum = policy.read_quorum,
                                    .write_quorum = policy.write_quorum};
    const auto altered = Await<client::AlterKeyspaceResult>([&](auto done) {
      client_.core().AlterKnobs(kSampled, knobs, {.timeout = seconds(20)}, done);
    });
    ASSERT_TRUE(altered.ok()) << altered.status;
    ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return !Stored().has_change(); }, seconds(3000)));
    scheduler_.RunFor(seconds(2));
  }
  const kv::v1::Keyspace& Stored() { return *cluster_.node(1)->cluster_view()->keyspace(kSampled); }

  // These two go straight to a node, over no link.
  void PutAt(uint32_t machine, const std::string& key, absl::AnyInvocable<void(bool)> done) {
    kv::v1::PutRequest request;
    request.mutable_header()->set_keyspace(kSampled);
    request.set_key(key);
    cluster_.node(machine)->key_value_service()->Call(
        CallContext(), request,
        [reply = std::move(done)](const auto& answer) mutable { reply(answer.ok()); });
  }
  void GetAt(uint32_t machine, const std::string& key, absl::AnyInvocable<void(bool)> done) {
    kv::v1::GetRequest request;
    request.mutable_header()->set_keyspace(kSampled);
    request.set_key(key);
    cluster_.node(machine)->key_value_service()->Call(
        CallContext(), request,
        [reply = std::move(done)](const auto& answer) mutable { reply(answer.ok()); });
  }
  template <class Request>
  absl::StatusOr<ResponseOf<Request>> AskAt(uint32_t machine, Request request) {
    request.set_keyspace(kSampled);
    absl::StatusOr<ResponseOf<Request>> answer;
    cluster_.node(machine)->admin_service()->Call(CallContext(), request,
                                                  [&answer](auto got) { answer = std::move(got); });
    return answer;
  }
  kvctl::Samples Sampled(milliseconds window = {}) {
    kvctl::Samples samples{.keyspace = client::KeyspaceOf(Stored())};
    kv::v1::GetSamplesRequest request;
    request.set_window_ms(static_cast<uint32_t>(window.count()));
    for (uint32_t machine = 1; machine <= kMachines; ++machine) {
      const kv::v1::GetSamplesResponse response = AskAt(machine, request).value();
      for (const RequestSample& sample : response.samples()) {
        (sample.write() ? samples.writes : samples.reads).push_back(sample);
      }
    }
    return samples;
  }
  uint64_t RaftMessages() {
    double sum = 0;
    for (uint32_t machine = 1; machine <= kMachines; ++machine) {
      sum += cluster_.machine(machine).runtime().metrics->Sum("quorate_raft_messages_sent_total");
    }
    return static_cast<uint64_t>(sum);
  }

  uint32_t AnyMachine() { return 1 + static_cast<uint32_t>(UniformBelow(random_, kMachines)); }
  // A raft write goes to its leader, since staleness counts from that node's acknowledgement.
  uint32_t WriterOf(const std::string& key) {
    const auto partition =
        static_cast<int>(PartitionOfKey(key, RoutingRule::kTag, Stored().policy().partitions()));
    const NodeId leader = cluster_.node(1)->replica_host()->LeaderOf(
        GroupId(Stored().partitions(partition).group_id()));
    return leader.IsZero()             ? AnyMachine()
           : IdOf(1) == leader.value() ? 1
           : IdOf(2) == leader.value() ? 2
                                       : 3;
  }
  void ProbeOnce(const std::vector<int>& times_ms, Probed* probed) {
    const std::string key = KeyOf(++keys_);
    const auto read = [=, this](int after_ms) {
      GetAt(AnyMachine(), key, [=, this, asked = scheduler_.Now()](bool found) {
        probed->read_ms.Add(InMs(scheduler_.Now() - asked), 1);
        probed->missed[after_ms].Add(found ? 0 : 1, 1);
      });
    };
    PutAt(WriterOf(key), key, [=, this, begun = scheduler_.Now()](bool done) {
      ASSERT_TRUE(done);
      probed->write_ms.Add(InMs(scheduler_.Now() - begun), 1);
      for (const int after_ms : times_ms) {
        scheduler_.At(scheduler_.Now() + milliseconds(after_ms), "probe", kNoNode,
                      [=] { read(after_ms); });
      }
    });
  }
  Probed Probe(size_t count, const std::vector<int>& times_ms) {
    // A read of several owners repairs them, so that it must be the key's only one.
    const bool repairs =
        IsQuorum(Stored()) && Stored().policy().read_quorum() != kv::v1::QUORUM_SIZE_ONE;
    Probed probed;
    for (size_t i = 0; i < count; ++i) {
      ProbeOnce(repairs ? std::vector{times_ms[i % times_ms.size()]} : times_ms, &probed);
      scheduler_.RunFor(UniformDuration(random_, milliseconds(0), milliseconds(30)));
    }
    scheduler_.RunFor(seconds(12));
    return probed;
  }
  void ExpectCurveOfProber(const std::vector<int>& times_ms = {0, 5, 10, 20, 35, 50, 75, 100, 150,
                                                               250}) {
    const Probed probed = Probe(10'000, times_ms);
    const kvctl::Samples samples = Sampled();
    const kvctl::Behaviour curve = Replay(samples, samples.keyspace.policy);
    EXPECT_EQ(curve.basis, kvctl::Basis::kMeasured);
    EXPECT_GT(probed.missed.at(0).FractionAbove(0), 0.1);
    for (const auto& [after_ms, missed] : probed.missed) {
      const double truth = missed.FractionAbove(0);
      EXPECT_NEAR(curve.wait.FractionAbove(after_ms), truth, 0.05) << after_ms;
      EXPECT_LE(curve.wait_min.FractionAbove(after_ms), curve.wait.FractionAbove(after_ms));
      EXPECT_GE(curve.wait_max.FractionAbove(after_ms), curve.wait.FractionAbove(after_ms));
      std::printf("after %d ms: probed %.3f, estimated %.3f\n", after_ms, truth,
                  curve.wait.FractionAbove(after_ms));
    }
  }

  // When a replica began to show a write: after the first time, and by the second.
  using Shown = std::pair<Duration, std::optional<Duration>>;
  // Writes the key at machine `writer`, and reads all replicas of the only partition twice a
  // millisecond, for three seconds. Times are by that machine's clock. `midway` runs after 700 ms.
  std::map<uint64_t, Shown> WriteAndWatch(uint32_t writer, const std::string& key,
                                          const std::function<void()>& midway) {
    std::map<uint64_t, Shown> shown;
    const SimClock& clock = cluster_.machine(writer).clock();
    const MonotonicTime begun = clock.Reading();
    PutAt(writer, key, [](bool done) { EXPECT_TRUE(done); });
    const kv::v1::PartitionPlacement placement = Stored().partitions(0);
    for (int step = 0; step < 6000; ++step) {
      for (uint32_t machine = 1; machine <= kMachines; ++machine) {
        const auto replica =
            std::ranges::find(placement.replicas(), IdOf(machine), &kv::v1::ReplicaRef::node_id);
        const GroupId group = IsQuorum(Stored()) ? GroupOfOwner(ReplicaId(replica->incarnation()))
                                                 : GroupId(placement.group_id());
        if (Shown& own = shown[IdOf(machine)]; !own.second) {
          cluster_.node(machine)->replica_host()->GetApplied(
              group, key, 0, {.deadline = cluster_.machine(machine).clock().Reading() + seconds(9)},
              [&own, &clock, begun,
               asked = clock.Reading()](const absl::StatusOr<ReadAnswer>& read) {
                own = !read->found ? Shown{asked - begun, own.second}
                                   : Shown{own.first, own.second.value_or(clock.Reading() - begun)};
              });
        }
      }
      scheduler_.RunFor(microseconds(500));
      if (step == 1400) {
        midway();
      }
    }
    scheduler_.RunFor(seconds(2));
    return shown;
  }
  // Returns the widest interval. `cut` is cut off for the first 700 ms, unless it is 0.
  Duration ExpectTrueIntervals(uint32_t writer, uint32_t cut) {
    const std::string key = KeyOf(++keys_);
    if (cut != 0) {
      network_.Isolate(SimCluster::AddressOf(cut));
    }
    const auto shown = WriteAndWatch(writer, key, [&] {
      network_.HealAll();
      for (int i = 0; i < 20; ++i) {
        GetAt(cut == 0 ? writer : cut, key, [](bool /*found*/) {});  // read repair
      }
    });
    const std::vector<RequestSample> writes = Sampled(milliseconds(4500)).writes;
    EXPECT_EQ(writes.size(), 1U);
    Duration widest{};
    for (const kv::v1::ReplicaSample& replica : writes.at(0).replicas()) {
      const auto& [absent, visible] = shown.at(replica.node_id());
      EXPECT_TRUE(replica.has_visible_max_us()) << replica.DebugString();
      EXPECT_LE(microseconds(replica.visible_min_us()), visible.value_or(Duration::max()))
          << replica.DebugString();
      EXPECT_GE(microseconds(replica.visible_max_us()), absent) << replica.DebugString();
      widest = std::max<Duration>(
          widest, microseconds(replica.visible_max_us() - replica.visible_min_us()));
    }
    return widest;
  }
  // Links are much faster one way, steady clocks drift as far as allowed, and wall clocks are
  // wrong.
  void ExpectTrueIntervalsOnBadClocks(Policy policy) {
    policy.partitions = 1;
    Begin(policy);
    const uint32_t writer = WriterOf("k");
    const uint32_t fast = (writer % kMachines) + 1;
    const uint32_t slow = (fast % kMachines) + 1;
    cluster_.machine(fast).clock().SetBootRate(1.009);
    cluster_.machine(slow).clock().SetBootRate(0.991);
    cluster_.machine(fast).clock().JumpWall(std::chrono::hours(3));
    cluster_.machine(slow).clock().JumpWall(std::chrono::hours(1));
    for (const bool is_lopsided : {false, true}) {
      const LinkRule lopsided{.delay_min = milliseconds(10), .delay_max = milliseconds(20)};
      if (is_lopsided) {
        network_.SetRule(SimCluster::AddressOf(writer), SimCluster::AddressOf(fast), lopsided);
        network_.SetRule(SimCluster::AddressOf(slow), SimCluster::AddressOf(writer), lopsided);
      }
      for (int i = 0; i < 8; ++i) {
        EXPECT_LT(ExpectTrueIntervals(writer, 0), milliseconds(is_lopsided ? 30 : 6));
      }
    }
    // The owner gets the write by read repair, without its flag.
    EXPECT_LT(ExpectTrueIntervals(writer, slow), milliseconds(900));
  }

  SeededRandom random_{1};
  int keys_ = 0;
};

TEST_F(SamplingTest, IntervalsOfARaftWriteHoldTheTrueTime) {
  ExpectTrueIntervalsOnBadClocks(WithAnyReads());
}

TEST_F(SamplingTest, IntervalsOfAQuorumWriteHoldTheTrueTime) {
  ExpectTrueIntervalsOnBadClocks(WithQuorums(2, 1));
}

TEST_F(SamplingTest, TheCurveOfARaftKeyspaceIsThatOfAProber) {
  Begin(WithAnyReads());
  network_.SetDefaultRule({.delay_mean = milliseconds(50)});
  ExpectCurveOfProber();
}

TEST_F(SamplingTest, TheCurveOfHedgedQuorumReadsIsThatOfAProber) {
  Begin(WithQuorums(2, 1));
  network_.SetDefaultRule({.delay_mean = milliseconds(50), .reorder = 1});
  ExpectCurveOfProber({0, 10, 35, 100});
}

TEST_F(SamplingTest, SamplesUnderOneSettingPredictSixOthers) {
  Begin(WithQuorums(1, 1));
  network_.SetDefaultRule({.delay_mean = milliseconds(50), .reorder = 1});
  ExpectCurveOfProber();
  const kvctl::Samples samples = Sampled();
  for (const auto& [read, write] : {std::pair(1, 2), {2, 1}, {2, 2}, {1, 3}, {3, 1}, {3, 3}}) {
    const Policy policy =
        client::Altered(samples.keyspace.policy, {.read_quorum = static_cast<QuorumSize>(read),
                                                  .write_quorum = static_cast<QuorumSize>(write)});
    const kvctl::Behaviour predicted = Replay(samples, policy);
    Alter(policy);
    EXPECT_TRUE(Sampled().writes.empty()) << "samples of the former setting";
    const Probed probed = Probe(1500, {0});
    const std::array<std::pair<double, double>, 3> figures = {
        {{predicted.read.p50, probed.read_ms.Percentile(0.5)},
         {predicted.write.p50, probed.write_ms.Percentile(0.5)},
         {predicted.wait.FractionAbove(0), probed.missed.at(0).FractionAbove(0)}}};
    for (size_t i = 0; i < figures.size(); ++i) {
      const auto [guess, truth] = figures.at(i);
      EXPECT_NEAR(guess, truth, i == 2 ? 0.05 : std::max(0.25 * truth, 0.01)) << read << write << i;
      std::printf("R %d, W %d: predicted %.3f, probed %.3f\n", read, write, guess, truth);
    }
  }
}

TEST_F(SamplingTest, ASilentReplicaCountsAsStale) {
  Begin(WithQuorums(1, 1));
  network_.Isolate(SimCluster::AddressOf(3));
  for (int i = 0; i < 100; ++i) {
    PutAt(1, KeyOf(i), [](bool /*done*/) {});
    GetAt(3, KeyOf(i), [](bool /*found*/) {});
    scheduler_.RunFor(milliseconds(200));
  }
  // The samples of the last ten seconds are still open, and count too.
  const kvctl::Samples samples = Sampled();
  EXPECT_GE(samples.writes.size(), 94U);
  const kvctl::Behaviour curve = Replay(samples, samples.keyspace.policy);
  EXPECT_EQ(curve.wait_max.FractionAbove(60'000), 1);
  EXPECT_EQ(curve.wait.FractionAbove(60'000), 1);
  EXPECT_EQ(curve.wait_min.FractionAbove(0), 0);
  EXPECT_EQ(
      Replay(samples, client::Altered(samples.keyspace.policy, {.write_quorum = QuorumSize::kAll}))
          .write.p50,
      kvctl::kNever);
  const std::string metrics = cluster_.machine(1).runtime().metrics->Expose();
  const auto bucket = [&metrics](const std::string& bound) {
    const std::string name =
        R"(quorate_staleness_seconds_bucket{keyspace="sampled",le=")" + bound + "\"} ";
    return std::stoi(metrics.substr(metrics.find(name) + name.size()));
  };
  EXPECT_NEAR(bucket("+Inf") - bucket("10"), 50, 2);
}

TEST_F(SamplingTest, AFollowerThatIsCutOffLagsInEntries) {
  Begin({.partitions = 1});
  const uint32_t writer = WriterOf("k");
  const uint32_t cut = (writer % kMachines) + 1;
  network_.Isolate(SimCluster::AddressOf(cut));
  for (int i = 0; i < 8; ++i) {
    PutAt(writer, KeyOf(i), [](bool /*done*/) {});
    scheduler_.RunFor(seconds(1));
  }
  std::map<uint64_t, uint64_t> lags;
  for (const RequestSample& write : Sampled().writes) {
    for (const kv::v1::ReplicaSample& replica : write.replicas()) {
      lags[replica.node_id()] = std::max(lags[replica.node_id()], replica.lag_entries());
    }
  }
  EXPECT_GE(lags[IdOf(cut)], 6U);
  EXPECT_EQ(lags[IdOf((cut % kMachines) + 1)], 0U);
}

TEST_F(SamplingTest, SampledReadsWakeNoGroup) {
  Begin(WithAnyReads());
  PutAt(1, "k", [](bool /*done*/) {});
  scheduler_.RunFor(seconds(30));
  const uint64_t quiet = RaftMessages();
  for (int i = 0; i < 30; ++i) {
    GetAt(AnyMachine(), "k", [](bool found) { EXPECT_TRUE(found); });
    scheduler_.RunFor(milliseconds(300));
  }
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(Sampled().reads.size(), 30U);
  EXPECT_EQ(RaftMessages(), quiet);
}

// 1,000 gets a second go to one node, which forwards most of them.
TEST_F(SamplingTest, AHotKeyStandsOutAndCountsAtOneNode) {
  Begin({.partitions = 4});
  for (int i = 0; i < 9000; ++i) {
    GetAt(1, i % 5 == 0 ? KeyOf(i) : "hot", [](bool /*found*/) {});
    scheduler_.RunFor(milliseconds(1));
  }
  const kv::v1::KeyspaceLoad load = AskAt(1, kv::v1::GetLoadRequest())->keyspaces(0);
  EXPECT_NEAR(load.rates().reads(), 1000, 150);
  EXPECT_EQ(load.failures(), 0);
  ASSERT_EQ(load.keys_size(), 1);
  EXPECT_EQ(load.keys(0).key(), "hot");
  EXPECT_NEAR(load.keys(0).rates().reads() / load.rates().reads(), 0.8, 0.05);
  EXPECT_EQ(AskAt(2, kv::v1::GetLoadRequest())->keyspaces_size(), 0);
  EXPECT_EQ(AskAt(3, kv::v1::GetLoadRequest())->keyspaces_size(), 0);
}

}  // namespace
}  // namespace quorate::sim
