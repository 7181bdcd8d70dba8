// Request ids, switches of replication, drops and recoveries, where they meet.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <tuple>

#include "tests/sim/cluster/operated_nodes.h"
#include "tests/sim/cluster/run.h"
#include "tools/kvctl/admin/disaster_recovery.h"

namespace quorate::sim {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class FeaturesMeetTest : public ::testing::Test, protected OperatedNodes {
 protected:
  static constexpr int kRemembered = 16;

  FeaturesMeetTest() : OperatedNodes(/*seed=*/72, /*nodes=*/3) {
    cluster_.replication().request_rows_max = kRemembered;
    FoundWith({.replicas = 3, .partitions = 1});
    CreateKeyspace("other", 1);
  }

  client::RequestId IdAhead(Duration ahead) {
    client::RequestId id{.client_id = {0xab}, .sequence = 1};
    id.cluster_time_us =
        static_cast<uint64_t>(client_.clock().WallNow() + ahead / std::chrono::microseconds(1));
    return id;
  }
  client::IncrementResult AddWith(const client::RequestId& id) {
    return Await<client::IncrementResult>([&](auto done) {
      client_.core().Increment(kExpiring, "n", 1, {.timeout = kTimeout, .request_id = id}, done);
    });
  }
  // Writes until the partition remembers none of the earlier request ids.
  void TurnOver() {
    for (int i = 0; i < 3 * kRemembered; ++i) {
      const auto written = Write(kExpiring, "k", "v");
      ASSERT_TRUE(written.ok()) << written.status;
      scheduler_.RunFor(std::chrono::milliseconds(20));
    }
  }
  void SwitchThereAndBack() {
    Repartition({.replication = kQuorum});
    Repartition({.replication = kRaft});
  }
};

TEST_F(FeaturesMeetTest, ARequestIdFromTheFutureBlocksNobodyAndIsAppliedOnce) {
  const client::RequestId ahead = IdAhead(std::chrono::minutes(5));
  ASSERT_EQ(AddWith(ahead).value, 1);
  const auto expect_refused_alone = [&](const char* when) {
    SCOPED_TRACE(when);
    TurnOver();
    EXPECT_EQ(AddWith(ahead).outcome, client::Outcome::kUnknown);
    EXPECT_EQ(Read(kExpiring, "n").value, "1");
  };
  expect_refused_alone("once it is evicted");
  CrashAll(CrashKind::kPowerLoss);
  ASSERT_TRUE(cluster_.HealAll().ok());
  expect_refused_alone("after a restart");
  Repartition({.partitions = 2});
  expect_refused_alone("in new partitions");
  SwitchThereAndBack();
  expect_refused_alone("after two switches");
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    cluster_.machine(machine).clock().JumpWall(std::chrono::minutes(16));
  }
  expect_refused_alone("when its time has long passed");
}

TEST_F(FeaturesMeetTest, ARetryAfterTwoSwitchesIsNotAppliedAgain) {
  const auto first = AddToBoth("n", "other", "n", {.timeout = kTimeout});
  ASSERT_TRUE(first.ok()) << first.status;
  SwitchThereAndBack();
  const auto again =
      AddToBoth("n", "other", "n", {.timeout = kTimeout, .request_id = first.request_id});
  EXPECT_EQ(again.outcome, client::Outcome::kUnknown);
  EXPECT_EQ(Read("other", "n").value, "1");
  EXPECT_TRUE(AddToBoth("n", "other", "n", {.timeout = kTimeout}).ok()) << "a new id is served";
}

TEST_F(FeaturesMeetTest, ADropEndsAfterATransactionAndASwitch) {
  ASSERT_TRUE(AddToBoth("n", "other", "n", {.timeout = kTimeout}).ok());
  Repartition({.replication = kQuorum});
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name(kExpiring);
  ASSERT_TRUE(Send(drop).ok());
  EXPECT_TRUE(Within(5 * kSecond, [this] { return View()->state().keyspaces_size() == 1; }));
}

TEST_F(FeaturesMeetTest, TasksAndHealthTellOfAnUnfinishedRestore) {
  kv::v1::BeginRestoreRequest restore;
  restore.set_name("back");
  restore.set_source("a backup");
  *restore.mutable_policy() = Current().policy();
  ASSERT_TRUE(Send(restore).ok());
  scheduler_.RunFor(2 * kSecond);
  const std::vector<client::ClusterTask> tasks = Tasks();
  ASSERT_EQ(tasks.size(), 1);
  EXPECT_EQ(tasks[0].kind, client::ClusterTaskKind::kRestore);
  EXPECT_THAT(tasks[0].waits_for, HasSubstr("kvctl keyspace purge back~"));
  EXPECT_THAT(HealthText(), HasSubstr("the restore of back is not finished"));
}

TEST_F(FeaturesMeetTest, TasksPromiseNoRebuildWhereNoNodeIsLeftForIt) {
  ReplaceNodesAfter(600 * kSecond);
  cluster_.Crash(3, CrashKind::kPowerLoss);
  scheduler_.RunFor(10 * kSecond);
  const std::vector<client::ClusterTask> tasks = Tasks();
  ASSERT_EQ(tasks.size(), 1);
  EXPECT_THAT(tasks[0].waits_for, HasSubstr("no other node can take its replicas"));
}

// The idle leader of a kept keyspace does not notice by itself that its followers are gone.
TEST_F(FeaturesMeetTest, ADryRunOfTheRecoveryNamesAKeptKeyspaceWithAnIdleLeader) {
  const uint64_t group = Current().partitions(0).group_id();
  kv::v1::ChangeSettingsRequest settings;
  settings.mutable_settings()->set_keep_dropped_ms(3'600'000);
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name(kExpiring);
  ASSERT_TRUE(Send(settings).ok() && Send(drop).ok());
  scheduler_.RunFor(20 * kSecond);
  CrashAll(CrashKind::kPowerLoss, /*but=*/MachineLeading(group));
  scheduler_.RunFor(5 * kSecond);
  terminal_.Run([](kvctl::ClusterLink& link) {
    kvctl::NodeStatuses nodes;
    ASSERT_TRUE(kvctl::AskNodes(link, &nodes).ok());
    EXPECT_THAT(kvctl::RecoverAll(link, nodes, 0, /*dry_run=*/true).losses,
                Contains(Field(&kvctl::Loss::keyspace, HasSubstr("expiring~"))));
  });
}

// Two of three machines are lost beside hidden keyspaces of each kind, as disaster.h describes. The
// parameters are the seed, and whether the operator uses `cluster recover --all`.
class DisasterTest : public ::testing::TestWithParam<std::tuple<uint64_t, bool>> {};

TEST_P(DisasterTest, TheAdviceLeadsToHealthAndLosesNothingUnnamed) {
  RunPlan plan;
  plan.knobs = {.seed = std::get<0>(GetParam()),
                .seconds = 1,
                .quiet_after_ms = 300,
                .advice = 1,
                .machines_lost = 2,
                .recover_all = std::get<1>(GetParam()) ? 1u : 0u};
  RunReport report = sim::Run(plan, {.floors = false});
  EXPECT_THAT(report.failures, IsEmpty());
  EXPECT_EQ(report.counts["majorities_lost"], 1);
}

INSTANTIATE_TEST_SUITE_P(Seeds, DisasterTest,
                         ::testing::Combine(::testing::Values(1, 2, 3, 4), ::testing::Bool()));

}  // namespace
}  // namespace quorate::sim
