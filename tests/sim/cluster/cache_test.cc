// Cache keyspaces on whole nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "tests/sim/cluster/operated_nodes.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/workloads/cache_workload.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

class CacheTest : public ::testing::Test, protected OperatedNodes {
 protected:
  static constexpr uint64_t kBudget = 20'000;
  static constexpr size_t kRecordBytes = 200;

  CacheTest() : OperatedNodes(/*seed=*/74, /*nodes=*/3) {}

  void FoundCache(uint64_t budget = kBudget, bool only_ttl = false) {
    FoundWith({.replicas = 3,
               .partitions = 1,
               .evict = client::Eviction::kLru,
               .budget_bytes = budget,
               .evict_only_ttl = only_ttl});
  }
  client::WriteResult PutNext(size_t bytes = kRecordBytes) {
    const std::string key = KeyOf(written_++);
    return Write(kExpiring, key, std::string(bytes - key.size(), 'v'));
  }
  void PutMore(int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_EQ(PutNext().status, absl::OkStatus());
    }
  }
  void Alter(const client::PolicyKnobs& knobs) {
    ASSERT_TRUE(Await<client::AlterKeyspaceResult>([&](auto done) {
                  client_.core().AlterKnobs(kExpiring, knobs, {}, done);
                }).ok());
    ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return !View()->keyspace(kExpiring)->has_change(); },
                                        kTimeout));
  }
  uint64_t Bytes() { return cluster_.Sum("quorate_cache_bytes"); }
  void ExpectCounted(const std::string& name = kExpiring) {
    scheduler_.RunFor(3 * kSecond);
    EXPECT_EQ(CheckCache(link_, &cluster_, name), absl::OkStatus());
  }
  void OnLeadersReaders(void (SimExecutor::*call)()) {
    for (Executor* const loop : cluster_.machine(Leader().machine).runtime().readers) {
      (dynamic_cast<SimExecutor&>(*loop).*call)();
    }
  }
  static void ExpectRefusedFor(const std::string& field, const client::Result& result) {
    EXPECT_EQ(result.outcome, client::Outcome::kNotDone);
    EXPECT_EQ(DetailOf(result.status).value_or(kv::v1::ErrorDetail()).field(), field)
        << result.status;
  }

  SimLink link_{&scheduler_, &client_, {.first_timeout = kTimeout, .timeout = kTimeout}};
  int written_ = 0;
};

TEST_F(CacheTest, KeysThatAreReadStayAndWatchesSeeTheOthersExpire) {
  FoundCache();
  const SimWatcher& watcher = ReadyAt(2);
  for (int i = 0; i < 15; ++i) {
    PutMore(20);
    ASSERT_TRUE(Read(kExpiring, KeyOf(0)).ok());
    const auto batch = Await<client::BatchResult>([&](auto done) {
      client_.core().Batch(kExpiring, client::BatchOperations().Get(KeyOf(1)).Delete("{k1}"),
                           {.atomic = true}, done);
    });
    ASSERT_TRUE(batch.operations.at(0).ok());
  }
  ExpectCounted();
  EXPECT_FALSE(Read(kExpiring, "absent").ok());
  EXPECT_GT(Bytes(), kBudget * 95 / 100);
  const uint64_t evicted = 300 - Data().size();
  EXPECT_EQ(watcher.seen().Count(Kind::kExpire), evicted);
  EXPECT_EQ(cluster_.Sum("quorate_cache_evictions_total"), evicted);
  EXPECT_EQ(cluster_.Sum("quorate_cache_hits_total"), 30);
  EXPECT_EQ(cluster_.Sum("quorate_cache_misses_total"), 1);
}

TEST_F(CacheTest, ABurstWaitsAtTheLimit) {
  FoundCache();
  int stored = 0;
  for (int i = 0; i < 400; ++i) {
    client_.core().Put(kExpiring, KeyOf(i), std::string(kRecordBytes - 4, 'v'), {},
                       [&](const client::WriteResult& result) { stored += result.ok() ? 1 : 0; });
  }
  uint64_t peak = 0;
  EXPECT_TRUE(scheduler_.RunUntilTrue(
      [&] {
        peak = std::max(peak, Bytes());
        return stored == 400;
      },
      kTimeout));
  EXPECT_LE(peak, (kBudget * 11 / 10) + kRecordBytes);
  EXPECT_GT(cluster_.Sum("quorate_cache_waits_total"), 0);
  ExpectCounted();
}

TEST_F(CacheTest, ANodeStopsWhileWritesHoldRoomAndWaitForIt) {
  FoundCache();
  const uint32_t leader = Leader().machine;
  for (int i = 0; i < 20; ++i) {
    client_.core().Put(kExpiring, KeyOf(i), std::string(kBudget / 5, 'v'), {}, [](const auto&) {});
  }
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return cluster_.Sum("quorate_cache_waits_total") > 0; },
                                      kTimeout));
  cluster_.machine(leader).RunLoopsAtOnce();
  cluster_.node(leader)->Stop();
  cluster_.Crash(leader, CrashKind::kProcess);
  PutMore(1);
  ExpectCounted();
}

TEST_F(CacheTest, WritesFailWhileEvictionStalls) {
  FoundCache();
  OnLeadersReaders(&SimExecutor::Pause);
  PutMore(110);
  for (const int timeout_ms : {3000, 50}) {
    const auto late = Write(kExpiring, "late", "v", std::chrono::milliseconds(timeout_ms));
    EXPECT_EQ(late.outcome, client::Outcome::kNotDone);
    EXPECT_THAT(late.status.ToString(), ::testing::HasSubstr("eviction is behind"));
  }
  OnLeadersReaders(&SimExecutor::Resume);
  PutMore(20);
  EXPECT_FALSE(Read(kExpiring, "late").ok());
  ExpectCounted();
}

TEST_F(CacheTest, OnlyTtlRefusesAtOnceAndRestsWhenNothingMayGo) {
  FoundCache(kBudget, /*only_ttl=*/true);
  CreateKeyspace("other", 1);
  PutFor("volatile", std::chrono::hours(1));
  PutMore(110);
  const MonotonicTime before = scheduler_.Now();
  ExpectRefusedFor("budget", PutNext());
  EXPECT_LT(scheduler_.Now() - before, kSecond);
  ExpectRefusedFor("budget", AddToBoth("n", "other", "n", {}));
  EXPECT_EQ(Read("other", "n").reason, client::Reason::kKeyNotFound);
  EXPECT_TRUE(Remove(KeyOf(0)).ok());
  EXPECT_EQ(Data().size(), 109);
  EXPECT_TRUE(Within(kTimeout, [&] { return Leader().quiet; }));
  Alter({.evict_only_ttl = false});
  ExpectCounted();
  EXPECT_TRUE(AddToBoth("n", "other", "n", {}).ok());
}

TEST_F(CacheTest, ALoweredBudgetWakesAQuietGroupAndWritesGoOnMeanwhile) {
  FoundCache(5 * kBudget);
  PutMore(450);
  ASSERT_TRUE(Within(kTimeout, [&] { return Leader().quiet; }));
  client_.core().AlterKnobs(kExpiring, {.budget_bytes = 1024}, {}, [](const auto& /*result*/) {});
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return Bytes() < 450 * kRecordBytes; }, kTimeout));
  PutMore(1);
  EXPECT_GT(Bytes(), 5000);
  ExpectCounted();
  EXPECT_TRUE(Within(kTimeout, [&] { return Leader().quiet; }));
}

TEST_F(CacheTest, ALoweredBudgetHoldsWhileANodeIsDown) {
  FoundCache();
  PutMore(50);
  cluster_.Crash(3, CrashKind::kProcess);
  scheduler_.RunFor(5 * kSecond);
  client_.core().AlterKnobs(kExpiring, {.budget_bytes = 1024}, {}, [](const auto& /*result*/) {});
  ExpectCounted();
  EXPECT_LE(Bytes(), 1024);
}

TEST_F(CacheTest, WritesThatWaitForALockLeaveRoomForOthers) {
  FoundCache();
  PutMore(100);
  internal::v1::Command prepare;
  prepare.mutable_transaction()->set_kind(internal::v1::TransactionCommand::KIND_PREPARE);
  prepare.mutable_batch()->set_atomic(true);
  prepare.mutable_batch()->add_steps()->mutable_put()->set_key("locked");
  ASSERT_TRUE(Await<absl::StatusOr<WriteAnswer>>([&](auto done) {
                cluster_.node(Leader().machine)
                    ->replica_host()
                    ->Write(GroupId(Current().partitions(0).group_id()), prepare,
                            {.deadline = MonotonicTime::max()}, done);
              }).ok());
  bool ended = false;
  client_.core().Put(kExpiring, "locked", std::string(kBudget / 5, 'v'), {},
                     [&](const auto& /*result*/) { ended = true; });
  scheduler_.RunFor(std::chrono::milliseconds(30));
  PutMore(1);
  EXPECT_FALSE(ended);
  ASSERT_TRUE(Within(kTimeout, [&] { return ended; }));
}

TEST_F(CacheTest, TheSearchForFewKeysWithATtlIsPaced) {
  FoundCache(kBudget, /*only_ttl=*/true);
  PutMore(101);
  scheduler_.RunFor(kSecond);
  const uint64_t entries = Leader().last;
  const MonotonicTime begun = scheduler_.Now();
  for (int i = 0; i < 40; ++i) {
    PutFor("a" + KeyOf(i), std::chrono::hours(1));
    scheduler_.RunFor(std::chrono::milliseconds(20));
  }
  const auto ticks = (scheduler_.Now() - begun) / std::chrono::milliseconds(100);
  EXPECT_LE(Leader().last - entries - 40, static_cast<uint64_t>(ticks + 8));
  scheduler_.RunFor(kSecond);
  EXPECT_EQ(Data().size(), 101);
}

TEST_F(CacheTest, CountsSurviveElectionsSnapshotsAndPowerLoss) {
  FoundCache();
  PutMore(100);
  const uint32_t first = Leader().machine;
  OnLeadersReaders(&SimExecutor::Pause);
  PutMore(8);
  cluster_.Crash(first, CrashKind::kProcess);
  ExpectCounted();
  for (int i = 60; i < 108; ++i) {
    EXPECT_TRUE(Read(kExpiring, KeyOf(i)).ok()) << "the new leader evicts the oldest, not " << i;
  }
  PutMore(200);
  scheduler_.RunFor(60 * kSecond);
  ASSERT_TRUE(cluster_.Start(first).ok());
  PutFor("brief", kSecond);
  ExpectCounted();
  EXPECT_GT(cluster_.Sum("quorate_snapshots_installed_total"), 0);
  RestartAll();
  PutMore(30);
  ExpectCounted();
}

TEST_F(CacheTest, RestoresClonesAndNewPartitionsAreCachesToo) {
  FoundCache();
  PutMore(150);
  MemoryStore store;
  ASSERT_TRUE(kvctl::BackupWriter(&link_, &store, {.names = {kExpiring}, .seed = 1}).Save().ok());
  ASSERT_TRUE(kvctl::Restore(&link_, &store, {.keyspace = kExpiring, .as = "restored"}).ok());
  ASSERT_TRUE(kvctl::Clone(&link_, kExpiring, "cloned", {.partitions = 8}, 1).ok());
  ExpectCounted("restored");
  ExpectCounted("cloned");
  EXPECT_THAT(Ask({.replication = kQuorum}).status.ToString(), ::testing::HasSubstr("evictions"));
  Start({.partitions = 4});
  while (Current().has_copy() && written_ < 5000) {
    PutMore(1);
  }
  EXPECT_EQ(Current().partitions_size(), 4);
  ExpectCounted();
}

TEST_F(CacheTest, ALoweredBudgetFreesAFullDisk) {
  constexpr size_t kLarge = 32 << 10;
  cluster_.SetReclaims(true);
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    cluster_.machine(machine).disk().SetSize(24 << 20);
  }
  FoundCache(uint64_t{1} << 30);
  while (written_ < 1000 && PutNext(kLarge).ok()) {
  }
  ExpectRefusedFor("disk", PutNext(kLarge));
  Alter({.budget_bytes = 1 << 20});
  ExpectCounted();
  EXPECT_TRUE(Within(120 * kSecond, [&] { return PutNext(kLarge).ok(); }));
}

}  // namespace
}  // namespace quorate::sim
