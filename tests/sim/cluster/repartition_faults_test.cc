// A keyspace goes through all kinds of copies while clients write, nodes crash and swap replicas,
// and links are slow.
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <set>
#include <string>

#include "tests/sim/cluster/repartitioning_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;

// Each key has one client, which puts, deletes and reads in turn. A read must show its last
// acknowledged write, or one of unknown outcome.
class RepartitionFaultsTest : public ::testing::TestWithParam<uint64_t>,
                              protected RepartitioningNodes {
 protected:
  static constexpr int kClients = 6;
  static constexpr int kKeysOfClient = 25;
  static constexpr const char* kAbsent = "absent";

  struct Model {
    std::string acknowledged = kAbsent;
    std::set<std::string> unknown{};
    client::Version version{};
  };

  RepartitionFaultsTest() : RepartitioningNodes(GetParam(), /*nodes=*/4), random_(GetParam()) {
    // A copy then takes several pages and some seconds.
    cluster_.replication().snapshot_bytes_per_second = 1 << 20;
    Begin(kNotKept, /*partitions=*/4);
    for (int i = 0; i < kClients * kKeysOfClient; ++i) {
      model_[KeyOf(i)].acknowledged = NewValue();
      EXPECT_TRUE(Write(kExpiring, KeyOf(i), model_[KeyOf(i)].acknowledged).ok());
    }
    for (int client = 0; client < kClients; ++client) {
      Next(client);
    }
  }
  ~RepartitionFaultsTest() override { stopped_ = true; }

  std::string NewValue() { return std::to_string(++writes_) + std::string(5000, '.'); }

  void Next(int client) {
    if (stopped_) {
      return;
    }
    scheduler_.After(milliseconds(UniformBelow(random_, 120)), "next", kNoNode, [this, client] {
      const std::string key =
          KeyOf(client * kKeysOfClient + static_cast<int>(UniformBelow(random_, kKeysOfClient)));
      const uint64_t pick = UniformBelow(random_, 4);
      const std::string value = pick == 0 ? kAbsent : NewValue();
      const auto note = [=, this](const client::WriteResult& result) {
        Note(key, value, result);
        Next(client);
      };
      if (pick == 0) {
        client_.core().Delete(kExpiring, key, {}, note);
      } else if (pick == 1) {
        client_.core().Put(kExpiring, key, value, {}, note);
      } else {
        client_.core().Get(kExpiring, key, {}, [=, this](const client::GetResult& result) {
          Check(key, result);
          Next(client);
        });
      }
    });
  }
  void Note(const std::string& key, const std::string& value, const client::WriteResult& result) {
    Model& model = model_[key];
    if (result.ok()) {
      EXPECT_GT(result.version, model.version) << key;
      model.acknowledged = value;
      model.version = result.version;
    } else if (result.outcome == client::Outcome::kUnknown) {
      model.unknown.insert(value);
    }
  }
  void Check(const std::string& key, const client::GetResult& result) {
    const std::string seen = result.ok() ? result.value : kAbsent;
    const Model& model = model_[key];
    EXPECT_TRUE((!result.ok() && !result.absent()) || seen == model.acknowledged ||
                model.unknown.contains(seen))
        << key << " is " << seen.substr(0, 8) << ", not " << model.acknowledged.substr(0, 8)
        << ", in generation " << Current().generation();
  }
  void CheckAll() {
    stopped_ = true;
    scheduler_.RunFor(12 * kSecond);
    for (const auto& [key, model] : model_) {
      const client::GetResult read = Read(kExpiring, key);
      ASSERT_TRUE(read.ok() || read.absent()) << read.status;
      Check(key, read);
    }
  }

  void Disturb() {
    const kv::v1::Keyspace keyspace = Current();
    const auto& placement =
        keyspace.partitions(static_cast<int>(UniformBelow(random_, keyspace.partitions_size())));
    const auto any = static_cast<uint32_t>(1 + UniformBelow(random_, cluster_.size()));
    client_.core().MovePartition({.keyspace = kExpiring,
                                  .partition = placement.partition(),
                                  .from_node = placement.replicas(0).node_id(),
                                  .to_node = any},
                                 /*cancel=*/false, {}, [](const auto& /*often refused*/) {});
    const uint32_t machine =
        Chance(random_, 0.6) && MachineLeading(0) != 0 ? MachineLeading(0) : any;
    const uint64_t pick = UniformBelow(random_, 4);
    if (pick == 0) {
      CutOff(machine);
    } else if (pick == 1) {
      CrashAll(CrashKind::kPowerLoss);
    } else {
      cluster_.Crash(machine, CrashKind::kPowerLoss);
    }
    scheduler_.RunFor(milliseconds(UniformBelow(random_, 2500)));
    network_.HealAll();
    for (uint32_t each = 1; each <= cluster_.size(); ++each) {
      ASSERT_TRUE(cluster_.IsRunning(each) || cluster_.Start(each).ok());
    }
  }

  SeededRandom random_;
  std::map<std::string, Model> model_;
  uint64_t writes_ = 0;
  bool stopped_ = false;
};

TEST_P(RepartitionFaultsTest, NoWriteIsLostAndNoKeyReturns) {
  const std::array<Shape, 6> shapes{{{.partitions = 16},
                                     {.partitions = 2, .replication = kQuorum},
                                     {.partitions = 4, .replicas = 2},
                                     {.partitions = 1, .replicas = 3},
                                     {.partitions = 8, .replication = kRaft},
                                     {.partitions = 2}}};
  for (const Shape& shape : shapes) {
    Start(shape);
    // One fault amid the pages, and two around the fence, the cutover and the opening.
    scheduler_.RunFor(milliseconds(UniformBelow(random_, 900)));
    Disturb();
    for (int i = 0; i < 2; ++i) {
      for (int ms = 0; ms < 30'000 && !IsFenced() && Current().has_copy(); ++ms) {
        scheduler_.RunFor(milliseconds(1));
      }
      scheduler_.RunFor(std::chrono::microseconds(UniformBelow(random_, 40'000)));
      Disturb();
    }
    AwaitEnd(120 * kSecond);
    ASSERT_EQ(Current().partitions_size(), shape.partitions);
  }
  CheckAll();
}

INSTANTIATE_TEST_SUITE_P(Seeds, RepartitionFaultsTest, ::testing::Range<uint64_t>(1, 5));

// The links are too slow to carry all the request ids within one pause.
class SlowCutoverTest : public ::testing::Test, protected RepartitioningNodes {
 protected:
  SlowCutoverTest() : RepartitioningNodes(/*seed=*/1, /*nodes=*/3) {
    Begin(kNotKept, /*partitions=*/1);
    for (int i = 0; i < 6; ++i) {
      WriteBatch("{n}", 1000);
    }
    network_.SetDefaultRule({.bytes_per_second = 300'000});
    Start({.partitions = 16});
  }

  void AwaitFence(bool is_fenced) {
    for (int ms = 0; ms < 30'000 && IsFenced() != is_fenced; ms += 5) {
      scheduler_.RunFor(milliseconds(5));
    }
    ASSERT_EQ(IsFenced(), is_fenced);
  }
};

TEST_F(SlowCutoverTest, ALaterOneCarriesFewerRequestIds) {
  ASSERT_NO_FATAL_FAILURE(AwaitFence(true));
  ASSERT_NO_FATAL_FAILURE(AwaitFence(false));
  AwaitEnd();
}

TEST_F(SlowCutoverTest, ANewMetaLeaderLetsWritesThroughAndThenNeedsOnePause) {
  ASSERT_NO_FATAL_FAILURE(AwaitFence(true));
  const uint32_t leader = MachineLeading(0);
  cluster_.Crash(leader, CrashKind::kPowerLoss);
  ASSERT_TRUE(cluster_.Start(leader).ok());
  ASSERT_NO_FATAL_FAILURE(AwaitFence(false));
  const MonotonicTime lifted = scheduler_.Now();
  ASSERT_NO_FATAL_FAILURE(AwaitFence(true));
  EXPECT_GE(scheduler_.Now() - lifted, milliseconds(900));
  EXPECT_TRUE(Within(2 * kSecond, [this] { return Current().generation() == 1; }));
}

}  // namespace
}  // namespace quorate::sim
