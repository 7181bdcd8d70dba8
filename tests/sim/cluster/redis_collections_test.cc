// Redis collections and their sweep meet backups, clones, elections and eviction.
#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "tests/sim/checkers/redis_request.h"
#include "tests/sim/cluster/operated_nodes.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/cluster/sim_redis_connection.h"
#include "tests/sim/workloads/collections_workload.h"
#include "tests/sim/workloads/redis_workload.h"
#include "tests/sim/workloads/stored_collections.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

class RedisCollectionsTest : public ::testing::Test, protected OperatedNodes {
 protected:
  RedisCollectionsTest() : OperatedNodes(/*seed=*/75, /*nodes=*/3) {}
  void TearDown() override { EXPECT_EQ(workload_.Violations(), std::vector<std::string>()); }

  void FoundRedis(const std::string& keyspace, client::Policy policy = {}) {
    policy.replicas = 3;
    policy.routing = client::Routing::kRedis;
    ASSERT_TRUE(FoundCluster(&scheduler_, &cluster_, &client_, keyspace, policy).ok());
    scheduler_.RunFor(5 * kSecond);
    connection_ =
        std::make_shared<SimRedisConnection>(&scheduler_, &network_, &cluster_, "redis", 1);
    EXPECT_EQ(Call(fmt::format("AUTH {} none", keyspace)), "+OK");
  }
  std::string Call(const std::string& line) {
    connection_->Send(line + "\r\n");
    std::optional<std::string> reply;
    scheduler_.RunUntilTrue(
        [&] { return reply || (reply = RedisRequest().TakeReply(&connection_->input)); }, kTimeout);
    return reply.value_or("no reply");
  }
  // Makes a list in which each element has its own page. `leaves` is a multiple of ten.
  void MakeList(const std::string& key, size_t leaves) {
    for (size_t size = 10; size <= leaves; size += 10) {
      ASSERT_EQ(Call(fmt::format("RPUSH {1} {0} {0} {0} {0} {0} {0} {0} {0} {0} {0}",
                                 std::string(520, 'v'), key)),
                fmt::format(":{}", size));
    }
  }
  // From now on, the workload writes while `link_` waits.
  void KeepWriting() {
    link_.meanwhile = [this, seed = 0U]() mutable {
      if (workload_.Idle()) {
        ++seed;
        const Operation write{.workload = "collections",
                              .client = seed,
                              .timeout = kTimeout,
                              .words = {"write", std::to_string(seed)}};
        EXPECT_TRUE(workload_.Begin(write).ok());
      }
    };
    link_.SleepUntil(link_.Now() + kSecond);
  }
  static StoredCollections Whole(const absl::StatusOr<StoredCollections>& audited) {
    EXPECT_EQ(audited.status(), absl::OkStatus());
    return audited.value_or(StoredCollections());
  }

  const WorkloadContext context_{&scheduler_, &network_, &cluster_, &terminal_};
  CollectionsWorkload workload_{context_};
  SimLink link_{&scheduler_, &client_, {.first_timeout = kTimeout, .timeout = kTimeout}};
  MemoryStore store_;
  std::shared_ptr<SimRedisConnection> connection_;
};

TEST_F(RedisCollectionsTest, ABackupUnderWritesRestoresEveryCollectionWhole) {
  FoundRedis(kRedisKeyspace);
  MakeList("long", 2500);  // so that the backup needs several reads
  KeepWriting();
  const size_t writes = workload_.writes_seen();
  ASSERT_TRUE(kvctl::BackupWriter(&link_, &store_, {.seed = 1}).Save().ok());
  EXPECT_GT(workload_.writes_seen(), writes);
  link_.meanwhile = [] {};
  ASSERT_TRUE(kvctl::Restore(&link_, &store_, {.keyspace = kRedisKeyspace, .as = "restored"}).ok());
  scheduler_.RunFor(kSecond);
  EXPECT_EQ(workload_.Check("restored", writes), absl::OkStatus());
  EXPECT_GT(Whole(AuditKeyspace(context_, "restored")).live_pages, 2500);
}

TEST_F(RedisCollectionsTest, ARestoredKeyspaceSweepsThePagesOfAnExpiredHeader) {
  FoundRedis(kExpiring);
  MakeList("stays", 10);
  MakeList("goes", 20);
  kvctl::BackupWriter writer(&link_, &store_, {.follow_for = absl::Hours(1), .seed = 1});
  ASSERT_TRUE(writer.Save().ok());
  EXPECT_EQ(Call("PEXPIRE goes 1"), ":1");
  scheduler_.RunFor(std::chrono::milliseconds(5));
  ASSERT_TRUE(writer.Save().ok());
  const StoredCollections saved = Whole(AuditKeyspace(context_, kExpiring));
  ASSERT_GE(saved.live_pages + saved.orphans, 30) << "the backup must have the pages";
  ASSERT_TRUE(kvctl::Restore(&link_, &store_, {.keyspace = kExpiring, .as = "restored"}).ok());
  EXPECT_EQ(Whole(AwaitSweep(context_, "restored")).live_pages, 10);
  EXPECT_EQ(Whole(AwaitSweep(context_, kExpiring)).live_pages, 10);
}

TEST_F(RedisCollectionsTest, ACloneUnderWritesHasRecordsAboveTheValueLimit) {
  FoundRedis(kRedisKeyspace, {.value_bytes_max = 2000});
  const std::string member(1990, 'm');
  EXPECT_EQ(Call("ZADD wide 7 " + member), ":1");  // the header has it twice
  KeepWriting();
  const size_t writes = workload_.writes_seen();
  ASSERT_EQ(kvctl::Clone(&link_, kRedisKeyspace, "clone", {}, 3).status(), absl::OkStatus());
  EXPECT_GT(workload_.writes_seen(), writes);
  scheduler_.RunFor(kSecond);
  EXPECT_EQ(workload_.Check(kRedisKeyspace, workload_.writes_seen()), absl::OkStatus());
  EXPECT_EQ(Call("FLUSHALL"), "+OK");
  EXPECT_EQ(Whole(AwaitSweep(context_, kRedisKeyspace)).bytes, 0);
  EXPECT_EQ(workload_.Check("clone", writes), absl::OkStatus());
  EXPECT_EQ(Call("AUTH clone none"), "+OK");
  EXPECT_EQ(Call("ZSCORE wide " + member), "7");
}

TEST_F(RedisCollectionsTest, TheNextLeaderFinishesASweep) {
  constexpr size_t kLeaves = 4000;
  FoundRedis(kExpiring);
  MakeList("stays", 10);
  MakeList("goes", kLeaves);
  EXPECT_EQ(Call("DEL goes"), ":1");
  const Seen leader = Leader();
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return Leader().applied > leader.applied; }, kTimeout));
  cluster_.Crash(leader.machine, CrashKind::kPowerLoss);
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return Leader().applied > leader.applied; }, kTimeout));
  const size_t left = Whole(AuditKeyspace(context_, kExpiring)).orphans;
  EXPECT_TRUE(left > 0 && left < kLeaves) << "the crash must interrupt the sweep: " << left;
  EXPECT_EQ(Whole(AwaitSweep(context_, kExpiring)).live_pages, 10);
}

TEST_F(RedisCollectionsTest, ACacheOfCollectionsStaysWithinItsBudget) {
  constexpr uint64_t kBudget = 120'000;  // twenty of these lists
  FoundRedis(kExpiring, {.evict = client::Eviction::kLru, .budget_bytes = kBudget});
  for (int i = 0; i < 80; ++i) {
    MakeList(KeyOf(i), 10);
    const size_t bytes = Whole(AuditKeyspace(context_, kExpiring)).bytes;
    ASSERT_LE(bytes, kBudget * 115 / 100) << i;
    ASSERT_TRUE(i < 20 || bytes > kBudget / 2) << "too much was evicted: " << i;
  }
  scheduler_.RunFor(3 * kSecond);
  const size_t bytes = Whole(AwaitSweep(context_, kExpiring)).bytes;
  EXPECT_LE(bytes, kBudget);
  EXPECT_EQ(bytes, cluster_.Sum("quorate_cache_bytes"));
}

}  // namespace
}  // namespace quorate::sim
