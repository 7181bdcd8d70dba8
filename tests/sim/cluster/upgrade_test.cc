// Clusters whose data comes from a release before the oldest that works beside this build.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "proto/feature_level.h"
#include "server/node.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::HasSubstr;

constexpr char kWithLeaders[] = "raft";
constexpr char kWithOwners[] = "quorum";
constexpr int kKeysEach = 8;

// The nodes begin as an older release. They announce its level, and accept each other.
class UpgradeTest : public testing::TestWithParam<uint64_t>, protected WholeNodes {
 protected:
  UpgradeTest() : WholeNodes(GetParam(), 3) {
    cluster_.replication().feature_level = kOlderLevel;
    Found(kWithLeaders, 2);
    EXPECT_TRUE(Create(kWithOwners).ok());
    WriteAll("old");
    EXPECT_TRUE(scheduler_.RunUntilTrue(
        [this] { return cluster_.node(1)->cluster_view()->state().meta_replicas_size() == 3; },
        seconds(120)));
  }

  void Restart(uint32_t machine, uint32_t level = kFeatureLevelKnown) {
    cluster_.Crash(machine, CrashKind::kProcess);
    cluster_.replication().feature_level = level;
    const absl::Status started = cluster_.Start(machine);
    ASSERT_TRUE(started.ok()) << started;
  }
  // Stops all nodes, and starts all but the third with this build. Returns the third one's id.
  uint64_t UpgradeAllButOne() {
    const uint64_t third = cluster_.node(3)->identity().node_id.value();
    CrashAll(CrashKind::kProcess);
    Restart(1);
    Restart(2);
    scheduler_.RunFor(seconds(10));
    return third;
  }
  client::CreateKeyspaceResult Create(const std::string& name) {
    const client::Policy policy{.replication = client::Replication::kQuorum, .partitions = 1};
    return Await<client::CreateKeyspaceResult>(
        [&](auto done) { client_.core().CreateKeyspace(name, policy, {}, done); });
  }
  void WriteAll(const std::string& value) {
    WriteKeys(kWithLeaders, kKeysEach, value);
    WriteKeys(kWithOwners, kKeysEach, value);
  }
  void ExpectAll(const std::string& value) {
    ExpectKeys(kWithLeaders, kKeysEach, value);
    ExpectKeys(kWithOwners, kKeysEach, value);
  }
  // Asks one node, where a client would go on to the others.
  template <class Service, class Request>
  absl::Status Ask(Service* service, const Request& request) {
    return Await<absl::Status>([&](auto done) {
      service->Call({}, request, [done](const absl::StatusOr<ResponseOf<Request>>& answer) {
        done(answer.status());
      });
    });
  }
  void ExpectNothingServedWithout(uint64_t missing) {
    const auto waits = HasSubstr("waits for node " + std::to_string(missing) + ":");
    int refused_changes = 0;
    for (Node* node : {cluster_.node(1), cluster_.node(2)}) {
      EXPECT_THAT(node->readiness().Reason(), waits);
      for (const char* keyspace : {kWithLeaders, kWithOwners}) {
        kv::v1::GetRequest get;
        get.mutable_header()->set_keyspace(keyspace);
        get.set_key(KeyOf(0));
        EXPECT_THAT(Ask(node->key_value_service(), get).ToString(), waits);
        EXPECT_EQ(Write(keyspace, KeyOf(0), "refused", seconds(3)).outcome,
                  client::Outcome::kNotDone);
      }
      for (const bool dry_run : {true, false}) {
        kv::v1::CreateKeyspaceRequest create;
        create.set_name("refused");
        create.set_dry_run(dry_run);
        refused_changes +=
            testing::Value(Ask(node->admin_service(), create).ToString(), waits) ? 1 : 0;
      }
    }
    EXPECT_EQ(refused_changes, 2) << "both at the meta leader";
  }
  void ExpectServed(uint32_t machines) {
    ExpectAll("old");
    WriteAll("new");
    scheduler_.RunFor(seconds(20));  // longer than between two comparisons of the replicas
    for (uint32_t machine = 1; machine <= machines; ++machine) {
      EXPECT_TRUE(cluster_.node(machine)->replica_host()->Damaged().empty()) << machine;
      EXPECT_EQ(cluster_.node(machine)->readiness().Reason(), "") << machine;
    }
    ExpectAll("new");
  }
};

TEST_P(UpgradeTest, NothingIsServedUntilTheLastNodeIsUpgraded) {
  ExpectNothingServedWithout(UpgradeAllButOne());
  Restart(3);
  ExpectServed(3);
}

TEST_P(UpgradeTest, LeasesAreTurnedOffOnceTheLastNodeIsUpgraded) {
  const auto lease = [this] {
    return cluster_.NewestView()->keyspace(kWithLeaders)->policy().lease();
  };
  UpgradeAllButOne();
  EXPECT_EQ(lease(), kv::v1::LEASE_USE_ON);
  Restart(3);
  EXPECT_TRUE(
      scheduler_.RunUntilTrue([&] { return lease() == kv::v1::LEASE_USE_OFF; }, seconds(60)));
  ExpectAll("old");
  const auto again = Create(kWithOwners);
  EXPECT_TRUE(again.ok()) << again.status;
}

TEST_P(UpgradeTest, RemovingALostNodeEndsTheWait) {
  const uint64_t lost = UpgradeAllButOne();
  ExpectNothingServedWithout(lost);
  ASSERT_EQ(Remove(lost), absl::OkStatus());
  ExpectServed(2);
}

TEST_P(UpgradeTest, OneSurvivorOfTheFullStopRecoversItsData) {
  const std::vector<uint64_t> lost = {IdOf(2), IdOf(3)};
  scheduler_.RunFor(seconds(2));  // so that the survivor has every write
  CrashAll(CrashKind::kProcess);
  Restart(1);
  scheduler_.RunFor(seconds(10));
  ASSERT_EQ(RecoverAt(1).status, absl::OkStatus());
  RecoverPartitionsAt(1, kWithLeaders);
  for (const uint64_t node : lost) {
    EXPECT_THAT(cluster_.node(1)->readiness().Reason(), HasSubstr("serves nothing"));
    ASSERT_EQ(Remove(node), absl::OkStatus());
  }
  ExpectKeys(kWithLeaders, kKeysEach, "old");
}

TEST_P(UpgradeTest, TasksPromiseNoRebuildOfTheNodeThatIsWaitedFor) {
  ReplaceNodesAfter(std::chrono::minutes(10));
  const uint64_t missing = UpgradeAllButOne();
  scheduler_.RunFor(seconds(30));
  const std::vector<client::ClusterTask> tasks = Tasks();
  ASSERT_EQ(tasks.size(), 1);
  EXPECT_THAT(tasks[0].from_nodes, testing::ElementsAre(missing));
  EXPECT_TRUE(tasks[0].stuck);
  EXPECT_THAT(tasks[0].waits_for, HasSubstr("until the upgrade is complete"));
  EXPECT_THAT(tasks[0].waits_for, HasSubstr("kvctl node remove"));
}

// It may still acknowledge writes, which would be lost.
TEST_P(UpgradeTest, AnOlderNodeThatRunsIsNotRemoved) {
  const uint64_t older = UpgradeAllButOne();
  Restart(3, kOlderLevel);
  scheduler_.RunFor(seconds(10));
  EXPECT_THAT(Remove(older).ToString(), HasSubstr("is alive"));
}

TEST_P(UpgradeTest, TheClusterIsNotRecoveredBesideOlderNodes) {
  Restart(1);
  scheduler_.RunFor(seconds(10));
  kv::v1::RecoverClusterRequest request;
  request.set_node_id(cluster_.node(1)->identity().node_id.value());
  request.set_accept_loss(true);
  EXPECT_THAT(Ask(cluster_.node(1)->admin_service(), request).ToString(),
              HasSubstr("runs an older release"));
}

// An operator who upgrades one node at a time learns of the mistake at the first, and can go back.
TEST_P(UpgradeTest, ANewNodeRefusesOlderPeersAndTheyGoOnWithoutIt) {
  Restart(1);
  scheduler_.RunFor(seconds(5));
  const uint64_t epoch = cluster_.node(1)->cluster_view()->epoch();
  const auto created = Create("later");
  ASSERT_TRUE(created.ok()) << created.status;
  WriteAll("old");
  scheduler_.RunFor(seconds(5));
  EXPECT_EQ(cluster_.node(1)->cluster_view()->epoch(), epoch);
  EXPECT_THAT(cluster_.node(1)->readiness().Reason(), HasSubstr("stop every older node"));
  Restart(1, kOlderLevel);
  ExpectServed(3);
}

TEST_P(UpgradeTest, CrashesDuringTheUpgradeLoseNothing) {
  CrashAll(CrashKind::kPowerLoss);
  std::mt19937_64 random(GetParam());
  for (int i = 0; i < 12; ++i) {
    const auto machine = static_cast<uint32_t>(1 + random() % 3);
    cluster_.Crash(machine, CrashKind::kPowerLoss);
    Restart(machine);
    scheduler_.RunFor(milliseconds(random() % 2000));
  }
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    Restart(machine);
  }
  ExpectServed(3);
}

// Any log may now hold what the older release cannot apply.
TEST_P(UpgradeTest, ThereIsNoWayBackOnceAllAreUpgraded) {
  UpgradeAllButOne();
  Restart(3);
  ExpectServed(3);
  cluster_.Crash(2, CrashKind::kProcess);
  cluster_.replication().feature_level = kOlderLevel;
  const absl::Status refused = cluster_.Start(2);
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition) << refused;
  EXPECT_THAT(refused.ToString(), HasSubstr("start a newer version"));
}

INSTANTIATE_TEST_SUITE_P(Seeds, UpgradeTest, testing::Values(17, 18, 19));

}  // namespace
}  // namespace quorate::sim
