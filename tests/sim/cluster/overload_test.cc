// Whole nodes beyond their capacity, and beside a node that should not lead.
#include <algorithm>
#include <chrono>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sim/cluster/operated_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class OverloadTest : public ::testing::TestWithParam<client::Replication>, protected OperatedNodes {
 protected:
  static constexpr int kCapacity = 250;  // puts a second

  OverloadTest() : OperatedNodes(/*seed=*/70, /*nodes=*/3) {
    FoundWith({.replication = GetParam(), .replicas = 3, .partitions = 4, .atomic = false});
    CreateKeyspace("small", 2);
    scheduler_.RunFor(5 * kSecond);
    cluster_.SetByteCost(std::chrono::nanoseconds(500));
  }

  // Offers this many puts a second, and beside them 50 to the small keyspace.
  void Offer(int rate, int seconds) {
    in_time_ = 0;
    small_longest_ = {};
    for (int round = 0; round < 50 * seconds; ++round) {
      for (int i = 0; i < rate / 50; ++i) {
        client_.core().Put(kExpiring, KeyOf(round + i), std::string(8000, 'v'),
                           {.timeout = kSecond},
                           [this](const auto& put) { in_time_ += put.ok() ? 1 : 0; });
      }
      client_.core().Put("small", KeyOf(round), "v", {.timeout = kTimeout},
                         [this, began = scheduler_.Now()](const auto& put) {
                           small_longest_ = std::max(small_longest_, scheduler_.Now() - began);
                           EXPECT_TRUE(put.ok()) << put.status;
                         });
      scheduler_.RunFor(milliseconds(20));
    }
  }

  int in_time_ = 0;
  Duration small_longest_{};
};

TEST_P(OverloadTest, TheExcessIsRefusedAndOthersAreServed) {
  Offer(3 * kCapacity, 3);
  Offer(3 * kCapacity, 4);
  EXPECT_GT(in_time_, 4 * kCapacity * 6 / 10);
  EXPECT_LT(small_longest_ / milliseconds(1), 500);
  EXPECT_THAT(HealthText(), HasSubstr("is at its capacity"));
  Offer(100, 3);  // a follower may have fallen behind, and catches up first
  const uint64_t refused = cluster_.Sum("quorate_admission_refused_total");
  EXPECT_GT(refused, 0);
  Offer(100, 2);
  scheduler_.RunFor(kSecond);
  EXPECT_GE(in_time_, 200);
  EXPECT_EQ(cluster_.Sum("quorate_admission_refused_total"), refused);
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    const auto& metrics = cluster_.machine(machine).runtime().metrics;
    EXPECT_EQ(metrics->Sum("quorate_raft_step_downs_total"), 0);
    EXPECT_THAT(metrics->Expose(), Not(HasSubstr("admission_refused_total{keyspace=\"small\"")));
  }
}

INSTANTIATE_TEST_SUITE_P(Both, OverloadTest,
                         ::testing::Values(client::Replication::kRaft,
                                           client::Replication::kQuorum));

class LeavingLeadersTest : public ::testing::Test, protected OperatedNodes {
 protected:
  LeavingLeadersTest() : OperatedNodes(/*seed=*/71, /*nodes=*/3) {
    FoundWith({.replicas = 3, .partitions = 8});
    scheduler_.RunFor(15 * kSecond);
    EXPECT_GT(LedBy(2), 0);
  }

  void SlowDown(uint32_t machine, int ms) {
    cluster_.machine(machine).disk().SetExtraLogSync(milliseconds(ms));
  }
  void DrainLeaders(uint32_t machine, bool undo) {
    kv::v1::DrainNodeRequest request;
    request.set_leaders_of(IdOn(machine));
    request.set_undo(undo);
    ASSERT_TRUE(Send(request).ok());
  }
};

TEST_F(LeavingLeadersTest, ASlowNodeLeadsNothingUntilItsProbesAreFast) {
  SlowDown(2, 300);
  WriteKeys(kExpiring, 16, "v");
  ASSERT_TRUE(Within(10 * kSecond, [this] { return LedBy(2) == 0; }));
  EXPECT_THAT(HealthText(), AllOf(StartsWith("degraded"), HasSubstr("is slow")));
  EXPECT_FALSE(Within(40 * kSecond, [this] { return LedBy(2) > 0; }));
  SlowDown(2, 0);
  EXPECT_TRUE(Within(20 * kSecond, [this] { return LedBy(2) > 0; }));
  EXPECT_THAT(HealthText(), StartsWith("healthy"));
}

TEST_F(LeavingLeadersTest, StalledNetworkThreadsDeposeNoLeader) {
  WriteKeys(kExpiring, 32, "v");
  const auto leaders = cluster_.node(1)->replica_host()->Leaders();
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    const Runtime& runtime = cluster_.machine(machine).runtime();
    const MonotonicTime now = runtime.clock->Now();
    runtime.pressure->RecordPass(now - kSecond, now - kSecond, now);
  }
  ASSERT_TRUE(cluster_.Inject({.kind = FaultKind::kIsolate, .node = 2}).ok());
  scheduler_.RunFor(milliseconds(1100));
  EXPECT_GT(LedBy(2), 0);
  for (const auto& [group, leader] : leaders) {
    EXPECT_TRUE(group.IsZero() || cluster_.node(1)->replica_host()->LeaderOf(group) == leader);
  }
  scheduler_.RunFor(2 * kSecond);
  EXPECT_EQ(LedBy(1) + LedBy(3), 9) << "the patience has an end";
}

TEST_F(LeavingLeadersTest, NoNodeIsSlowWhereMostAre) {
  SlowDown(2, 300);
  SlowDown(3, 300);
  WriteKeys(kExpiring, 40, "v");
  scheduler_.RunFor(10 * kSecond);
  EXPECT_THAT(HealthText(), StartsWith("healthy"));
}

TEST_F(LeavingLeadersTest, ADrainOfLeadersOutlastsARestartAndCostsNoAvailability) {
  DrainLeaders(2, /*undo=*/false);
  ASSERT_TRUE(Within(2 * kSecond, [this] { return LedBy(2) == 0; }));
  cluster_.Crash(2, CrashKind::kProcess);
  ASSERT_TRUE(cluster_.Start(2).ok());
  for (int round = 0; round < 400; ++round) {
    WriteKeys(kExpiring, 16, "v");  // a quiet group would keep its leader anyway
    scheduler_.RunFor(std::chrono::milliseconds(50));
    ASSERT_EQ(LedBy(2), 0);
  }
  EXPECT_EQ(ReplicasOn(2, kExpiring).size(), 8);
  DrainLeaders(1, /*undo=*/false);
  DrainLeaders(3, /*undo=*/false);
  WriteKeys(kExpiring, 16, "v");
  DrainLeaders(2, /*undo=*/true);
  EXPECT_TRUE(Within(10 * kSecond, [this] { return LedBy(2) == 9; }));
}

}  // namespace

}  // namespace quorate::sim
