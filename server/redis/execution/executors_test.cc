#include "server/redis/execution/executors.h"

#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cache/redis_keys.h"
#include "server/redis/collections/test_audit.h"
#include "server/redis/execution/orphan_finder.h"
#include "server/redis/execution/page_sweepers.h"
#include "server/redis/execution/test_executors.h"
#include "server/redis/execution/watch_table.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

TEST_F(ExecutorsTest, WritesOfOneKeyShareAnEntry) {
  const uint64_t before = LastIndex();
  std::vector<Sent> sent(100);
  for (Sent& each : sent) {
    each = Send(1, Writes({"INCR n"}));
  }
  EXPECT_EQ(TextOf(sent.back()), ":100\r\n");
  EXPECT_EQ(LastIndex(), before + 1);
  EXPECT_EQ(Run(ReplaceLeader(), Reads({"GET n"})), "$3\r\n100\r\n");
}

TEST_F(ExecutorsTest, RunsAheadOfTheLog) {
  cluster_.node(1).apply_loop->Pause();
  Start(1, Writes({"SET a 1", "SET b 1"}));
  const Sent second = Start(1, Writes({"INCR a", "DEL b", "KEYS *"}));
  cluster_.node(1).apply_loop->Resume();
  EXPECT_EQ(TextOf(second), ":2\r\n:1\r\n*1\r\n$1\r\na\r\n");
}

TEST_F(ExecutorsTest, RequestThatChangesNothingIsNotLogged) {
  Run(1, "SET a 1");
  const uint64_t before = LastIndex();
  EXPECT_EQ(Run(1, "SETNX a 2"), ":0\r\n");
  EXPECT_EQ(LastIndex(), before);
}

TEST_F(ExecutorsTest, EntryAfterARefusedOneIsRefused) {
  const ExecuteRequest first = Writes({"INCR n"});
  EXPECT_EQ(Run(1, first), ":1\r\n");
  cluster_.node(1).apply_loop->Pause();
  const Sent repeated = Start(1, RetryOf(first));
  const Sent write = Start(1, Writes({"INCR n"}));
  const Sent read = Start(1, Writes({"GET n"}));
  cluster_.node(1).apply_loop->Resume();
  EXPECT_EQ(TextOf(repeated), ":1\r\n");
  EXPECT_EQ(TextOf(write), "not done");
  EXPECT_EQ(TextOf(read), "not done");
  EXPECT_EQ(Run(1, "INCR n"), ":2\r\n");
}

TEST_F(ExecutorsTest, KeyThatExpiredBeforeTheEntryIsNotBroughtBack) {
  Run(1, "SET a 1 PX 100");
  EXPECT_EQ(TextOf(RunJustBefore(milliseconds(1110), Writes({"PERSIST a"}))), "not done");
  EXPECT_EQ(Run(1, "GET a"), "$-1\r\n");
}

TEST_F(ExecutorsTest, ExpiryWaitsForASlowCommand) {
  Run(1, "SET a 1 PX 100");
  EXPECT_EQ(TextOf(RunJustBefore(milliseconds(500), Writes({"PERSIST a"}))), ":1\r\n");
}

TEST_F(ExecutorsTest, KeyIsCalledAbsentOnlyOnceItsDeletionIsLogged) {
  Run(1, "SET a 1 PX 100");
  cluster_.Isolate(1);
  Jump(milliseconds(110));
  EXPECT_EQ(Run(1, Reads({"GET a"})), "not done");
}

TEST_F(ExecutorsTest, KeyLivesForItsTtlAndIsThenRemoved) {
  cluster_.node(1).apply_loop->Pause();
  Start(1, Writes({"SET other 1"}));
  cluster_.scheduler.RunFor(milliseconds(200));
  Start(1, Writes({"SET a 1 PX 300", "INCR a"}));
  cluster_.node(1).apply_loop->Resume();
  cluster_.scheduler.RunFor(milliseconds(290));
  EXPECT_EQ(Run(1, Writes({"PTTL a", "INCR a"})), ":10\r\n:3\r\n");
  cluster_.scheduler.RunFor(seconds(2));
  EXPECT_FALSE(cluster_.node(2).data->Get(ReplicaId(102), StoredKey(0, "a"))->has_value());
}

TEST_F(ExecutorsTest, NoReplyShowsAWriteThatIsLost) {
  cluster_.Isolate(1);
  const Sent write = Start(1, Writes({"SET a 1"}));
  const Sent read = Start(1, Writes({"SETNX a 2"}));
  EXPECT_EQ(Run(1, Reads({"GET a"})), "$-1\r\n");
  EXPECT_EQ(TextOf(write), "unknown");
  EXPECT_EQ(TextOf(read), "not done");
}

TEST_F(ExecutorsTest, LeaderWithoutALeaseAsksItsFollowers) {
  ReplicaSpec spec = cluster_.SpecOf(1);
  spec.lease_enabled = false;
  cluster_.node(1).SetReplicas({spec});
  cluster_.scheduler.RunFor(milliseconds(50));
  EXPECT_EQ(Run(1, "SETNX a 1"), ":1\r\n");
  EXPECT_EQ(Run(1, Reads({"GET a"})), "$1\r\n1\r\n");
  cluster_.Isolate(1);
  const Sent read = Start(1, Reads({"GET a"}));
  EXPECT_EQ(Run(1, "SETNX a 2"), "not done");
  EXPECT_EQ(TextOf(read), "not done");
}

TEST_F(ExecutorsTest, OnlyAWriteThatLogsNothingPassesTheBarrier) {
  ReplicaSpec spec = cluster_.SpecOf(1);
  spec.lease_enabled = false;
  cluster_.node(1).SetReplicas({spec});
  cluster_.scheduler.RunFor(milliseconds(50));
  EXPECT_EQ(Run(1, "SETNX a 1"), ":1\r\n");
  EXPECT_TRUE(cluster_.barrier_messages.empty());
  EXPECT_EQ(Run(1, "SETNX a 2"), ":0\r\n");
  EXPECT_FALSE(cluster_.barrier_messages.empty());
}

TEST_F(ExecutorsTest, RetryGetsItsFirstRepliesFromTheNextLeader) {
  const ExecuteRequest small = Writes({"INCR n"});
  const ExecuteRequest large = Writes({"APPEND s 01234567890123456789", "GET s"});
  Run(1, small);
  const std::string replies = Run(1, large);
  const uint64_t leader = ReplaceLeader();
  EXPECT_EQ(Run(leader, RetryOf(small)), ":1\r\n");
  EXPECT_EQ(Run(leader, RetryOf(large)), replies);
  EXPECT_EQ(Run(leader, Reads({"GET n", "STRLEN s"})), "$1\r\n1\r\n:20\r\n");
}

TEST_F(ExecutorsTest, RetryDoesNotFailAgainstItsFirstAttempt) {
  const ExecuteRequest lock = Writes({"SETNX lock me"});
  EXPECT_EQ(Run(1, lock), ":1\r\n");
  EXPECT_EQ(Run(1, RetryOf(lock)), ":1\r\n");
}

TEST_F(ExecutorsTest, AttemptsThatArriveTogetherApplyOnce) {
  const ExecuteRequest request = Writes({"INCR n"});
  const Sent retry = Send(1, RetryOf(request));
  EXPECT_EQ(Run(1, request), ":1\r\n");
  EXPECT_EQ(TextOf(retry), ":1\r\n");
}

TEST_F(ExecutorsTest, RetryWithAHugeReplyIsUnknown) {
  Run(1, "SETRANGE a 2000000 x");
  const ExecuteRequest take = Writes({"GETDEL a"});
  EXPECT_GT(Run(1, take).size(), 2'000'000u);
  EXPECT_EQ(Run(1, RetryOf(take)), "unknown");
}

TEST_F(ExecutorsTest, ExecRunsOnlyIfItsWatchedKeysAreUnchanged) {
  const ExecuteRequest untouched = ExecAfter(Send(1, Reads({"WATCH a"})), "INCR n");
  const ExecuteRequest came_and_went = ExecAfter(Send(1, Reads({"WATCH b"})), "INCR n");
  const ExecuteRequest expired = ExecAfter(Send(1, Writes({"SET c 1 PX 50", "WATCH c"})), "INCR n");
  const ExecuteRequest elsewhere = ExecAfter(Send(1, Reads({"WATCH d"})), "INCR n");
  Run(1, Writes({"SET b 1", "DEL b", "WATCH b"}));
  cluster_.scheduler.RunFor(seconds(1));
  EXPECT_EQ(Run(1, untouched), "*1\r\n:1\r\n");
  EXPECT_EQ(Run(1, came_and_went), "*-1\r\n");
  EXPECT_EQ(Run(1, expired), "*-1\r\n");
  loops_[0].Pause();  // so that it misses the other leader's term
  EXPECT_EQ(Run(ReplaceLeader(), "SET d 1"), "+OK\r\n");
  cluster_.Heal(1);
  cluster_.scheduler.RunFor(seconds(30));
  loops_[0].Resume();
  EXPECT_EQ(Run(1, elsewhere), "*-1\r\n");
}

TEST_F(ExecutorsTest, FreeMemoryDropsOnlyTheWatchesFromBeforeItsLastCall) {
  const ExecuteRequest older = ExecAfter(Send(1, Reads({"WATCH a"})), "INCR n");
  executors_[0]->FreeMemory();
  const ExecuteRequest newer = ExecAfter(Send(1, Reads({"WATCH b"})), "INCR n");
  executors_[0]->FreeMemory();
  EXPECT_EQ(Run(1, older), "*-1\r\n");
  EXPECT_EQ(Run(1, newer), "*1\r\n:1\r\n");
}

TEST_F(ExecutorsTest, MultiThatWritesTooMuchIsUndone) {
  ExecuteRequest request = Writes({"SET before 1", "EXEC"});
  for (const char key : std::string("abcde")) {
    *request.mutable_commands(1)->add_queued() =
        CommandOf(std::string("SETRANGE ") + key + " 4000000 x");
  }
  EXPECT_THAT(Run(1, request),
              HasSubstr("+OK\r\n-ERR a command, MULTI or script may write 18 MiB"));
  EXPECT_EQ(Run(1, Reads({"KEYS *"})), "*1\r\n$6\r\nbefore\r\n");
}

TEST_F(ExecutorsTest, RequestThatWaitsForTheDiskHoldsUpNoOther) {
  Run(1, "SETRANGE cold 100000 x");
  ASSERT_TRUE(cluster_.node(1).data->Flush().ok());
  cluster_.node(1).background_loop->Pause();
  const Sent write = Start(1, Writes({"APPEND cold y"}));
  const Sent read = Start(1, Reads({"STRLEN cold"}));
  EXPECT_EQ(Run(1, "SET warm 1"), "+OK\r\n");
  EXPECT_FALSE(write->answer || read->answer);
  cluster_.node(1).background_loop->Resume();
  EXPECT_EQ(TextOf(write), ":100002\r\n");
  EXPECT_EQ(TextOf(read), ":100001\r\n");
}

TEST_F(ExecutorsTest, LongReadOfOneRecordLeavesItsCallersThread) {
  Run(1, "SADD s a");
  busy_clock_.base = &cluster_.node(1).clock;
  executors_[0]->Stop();
  executors_.push_back(std::exchange(executors_[0], NewExecutors(1, &busy_clock_)));
  EXPECT_TRUE(Send(1, Reads({"SRANDMEMBER s -2"}))->answer);
  const Sent read = Send(1, Reads({"SRANDMEMBER s -20000"}));
  EXPECT_FALSE(read->answer);
  EXPECT_THAT(TextOf(read), HasSubstr("*20000"));
}

TEST_F(ExecutorsTest, QuickRequestsPassSlowScripts) {
  std::vector<Sent> slow(4);
  for (Sent& each : slow) {
    each = Send(1, Writes({"EVAL 300 0"}));
  }
  for (int i = 1; i <= 10; ++i) {
    EXPECT_EQ(Run(1, "INCR n"), ":" + std::to_string(i) + "\r\n");
  }
  EXPECT_EQ(Run(1, "EVAL 5 0"), ":2\r\n");
  EXPECT_FALSE(slow[1]->answer);
  EXPECT_EQ(TextOf(slow[3]), ":5\r\n");
}

TEST_F(ExecutorsTest, SlowScriptThatComesBackKeepsItsPlace) {
  std::vector<Sent> younger(4);
  for (Sent& each : younger) {
    each = Send(1, Writes({"EVAL 100 0"}));
  }
  EXPECT_THAT(TextOf(Send(1, Writes({"EVAL 100 0"}), seconds(4))), HasSubstr(":"));
  EXPECT_FALSE(younger.back()->answer);
}

TEST_F(ExecutorsTest, ASlowScriptRunsAsSoonAsItsTurnComes) {
  const MonotonicTime begun = cluster_.scheduler.Now();
  for (int i = 1; i <= 2; ++i) {
    const std::string runs = Run(1, "EVAL 40 0");
    EXPECT_EQ(Run(1, "INCR n"), runs);
  }
  EXPECT_LT(cluster_.scheduler.Now() - begun, milliseconds(150)) << "it waited for a tick";
}

TEST_F(ExecutorsTest, RequestsEndAtTheirDeadlinesAndAtAStop) {
  cluster_.node(1).apply_loop->Pause();
  const Sent hurried = Send(1, Writes({"INCR n"}), milliseconds(100));
  const Sent patient = Send(1, Writes({"INCR n"}));
  cluster_.scheduler.RunFor(milliseconds(350));
  ASSERT_TRUE(hurried->answer && !patient->answer);
  EXPECT_EQ(TextOf(hurried), "unknown");
  executors_[0]->Stop();
  ASSERT_TRUE(patient->answer);
  EXPECT_EQ(TextOf(patient), "unknown");
  EXPECT_EQ(Run(1, "INCR n"), "not done");
}

TEST_F(ExecutorsTest, RunsOnlyTheLeadingCommandsOfItsPartition) {
  slots_ = {0, kRedisSlots};
  const ExecuteRequest before = Writes({"INCR b", "INCR a"});  // slots 3300 and 15495
  EXPECT_EQ(Run(1, before), ":1\r\n:1\r\n");
  slots_ = {0, 8192};
  EXPECT_EQ(Run(1, RetryOf(before)), ":1\r\n:1\r\n");
  EXPECT_EQ(Run(1, RetryOf(Writes({"INCR b", "INCR a", "INCR b"}))), ":2\r\n");
  EXPECT_EQ(Run(1, Reads({"GET b", "GET a"})), "$1\r\n2\r\n");
  ExecuteRequest walk = Reads({"DBSIZE", "GET b"});
  walk.mutable_commands(0)->set_slots_end(kRedisSlots);
  const auto part = cluster_.Await(Send(1, walk));
  EXPECT_EQ(part->replies(), ":1\r\n");
  EXPECT_EQ(part->next_slot(), 8192u);
}

TEST_F(ExecutorsTest, FencedReplicaAnswersNothingUntilTheFenceIsLifted) {
  Run(1, "SET a 1");
  ASSERT_TRUE(StepOfCopy(internal::v1::CopyCommand::KIND_FENCE, 0).ok());
  for (const ExecuteRequest& request :
       {Reads({"GET a"}), Writes({"SETNX a 2"}), Writes({"INCR a"})}) {
    EXPECT_EQ(Run(1, request), "not done");
  }
  ASSERT_TRUE(StepOfCopy(internal::v1::CopyCommand::KIND_LIFT, 1).ok());
  EXPECT_EQ(Run(1, "INCR a"), ":2\r\n");
}

TEST_F(ExecutorsTest, KeysThatKeepExpiringDoNotPreventAFence) {
  int refused = 0;
  for (int i = 0; i < 150; ++i) {
    cluster_.scheduler.RunFor(milliseconds(10));
    Run(1, "SET " + std::to_string(i) + " 1 PX 10");
    refused += StepOfCopy(internal::v1::CopyCommand::KIND_SETTLE, 0).ok() ? 0 : 1;
  }
  EXPECT_EQ(refused, 0);
}

TEST_F(ExecutorsTest, LargeReadsTakeTurnsAndAScanPassesThem) {
  Run(1, "SADD s " + std::string(100'000, 'x'));
  std::vector<Sent> large(3);
  for (Sent& each : large) {
    each = Send(1, Reads({"SRANDMEMBER s -60", "DBSIZE"}));
  }
  Sent scan;
  on_next_answer_ = [&] {
    scan = Send(1, Reads({"SCAN 0"}));
    on_next_answer_ = [&] { EXPECT_TRUE(scan->answer); };
  };
  EXPECT_GT(TextOf(large[2]).size(), 6'000'000u);
  EXPECT_EQ(Run(1, Reads({"SCARD s", "SRANDMEMBER s -60"})), ":1\r\n");
  EXPECT_THAT(Run(1, Reads({"SRANDMEMBER s -200"})), HasSubstr("exceed 17 MiB"));
}

class ForgetfulExecutorsTest : public ExecutorsTest {
 protected:
  ForgetfulExecutorsTest() : ExecutorsTest({.request_rows_max = 1}) {}
};

TEST_F(ForgetfulExecutorsTest, OldIdIsUnknownOnlyForARetry) {
  const ExecuteRequest evicted = Writes({"INCR n"});
  ExecuteRequest late = Writes({"INCR n"});
  Run(1, evicted);
  Run(1, "SET a 1");
  Run(1, "SET a 2");
  EXPECT_EQ(Run(1, RetryOf(evicted)), "unknown");
  const auto refused = cluster_.Await(Send(1, late));
  EXPECT_EQ(refused->answered(), 0u);
  late.mutable_header()->mutable_request_id()->set_cluster_time_us(refused->cluster_time_us());
  EXPECT_EQ(Run(1, late), ":2\r\n");
}

// The executors also sweep. Each element of a list has a page of its own.
class PageSweepTest : public ExecutorsTest {
 protected:
  PageSweepTest() : ExecutorsTest({.quiet_after = seconds(2)}) {
    for (uint64_t id = 1; id <= 3; ++id) {
      executors_[id - 1]->sweepers()->SetReplicas({cluster_.SpecOf(id)});
    }
  }

  void Fill(const std::string& key, int elements = 3) {
    ExecuteRequest request = Writes({"RPUSH " + key});
    for (int i = 0; i < elements; ++i) {
      request.mutable_commands(0)->add_arguments(std::string(1000, 'x'));
    }
    EXPECT_EQ(Run(1, request), ":" + std::to_string(elements) + "\r\n");
  }
  Auditor::Stored StoredAt(uint64_t node) {
    const DataStore& data = *cluster_.node(node).data;
    const auto all = data.ReadPage(data.Snapshot(), ReplicaId(100 + node), all_);
    Auditor::Stored stored;
    for (const DataPage::Entry& entry : all->entries) {
      stored[entry.key] = {entry.stored.value, entry.stored.expiry_us};
    }
    return stored;
  }
  size_t OrphansAfter(Duration time, uint64_t node = 1) {
    cluster_.scheduler.RunFor(time);
    const Audit audit = AuditCollections(StoredAt(node));
    EXPECT_THAT(audit.faults, ::testing::IsEmpty());
    return audit.orphans;
  }

  const DataPageRequest all_{.limit = UINT64_MAX, .bytes_max = SIZE_MAX};
};

TEST_F(PageSweepTest, BeginsRightAfterADelete) {
  Fill("kept");
  Run(1, "MOVE kept 1");
  for (const char* line :
       {"DEL a", "FLUSHDB", "EXPIRE a 0", "SET a 1 XX", "SUNIONSTORE a s", "RENAME s a"}) {
    Run(1, Writes({"DEL a", "SADD s m"}));
    Fill("a");
    Run(1, line);
    EXPECT_EQ(OrphansAfter(milliseconds(20)), 0u) << line;
  }
}

TEST_F(PageSweepTest, WalkFindsTheRestAndThenLetsTheGroupRest) {
  for (size_t i = 0; i < OrphanFinder::kWalkedOwnersMax + 100; ++i) {
    Fill(std::to_string(i), 2);
  }
  for (int i = 10; i < 60; ++i) {
    Run(1, "SET " + std::to_string(i) + " x");
  }
  Run(1, "EXPIRE 3 10");
  EXPECT_EQ(OrphansAfter(seconds(20)), 0u);
  EXPECT_FALSE(StoredAt(1).contains(StoredKey(0, "3")));
  const uint64_t sent = cluster_.MessagesSent();
  cluster_.scheduler.RunFor(seconds(10));
  EXPECT_EQ(cluster_.MessagesSent(), sent);
}

TEST_F(PageSweepTest, NextLeaderFinishesWithoutARequest) {
  Fill("a", 3 * OrphanFinder::kBatchKeysMax);
  const std::string first = StoredAt(1).lower_bound(std::string(1, kPageKind))->first;
  cluster_.on_message = [this, first](const auto& /*message*/) {
    if (!cluster_.node(1).data->Get(ReplicaId(101), first)->has_value()) {
      cluster_.Isolate(1);
    }
  };
  Run(1, "DEL a");
  EXPECT_GT(OrphansAfter(milliseconds(20)), OrphanFinder::kBatchKeysMax);
  cluster_.on_message = nullptr;
  EXPECT_EQ(OrphansAfter(seconds(5), 2), 0u);
  EXPECT_TRUE(StoredAt(2).empty());
}

TEST_F(PageSweepTest, ExecutorSparesLivePages) {
  Fill("a");
  std::vector<std::string> keys;
  for (const auto& [key, record] : StoredAt(1)) {
    keys.insert(keys.begin(), key);
  }
  Send(1, Writes({"RENAME a b"}));
  executors_[0]->Evict(kRedisGroup, keys, /*only_with_ttl=*/false, [](const auto& /*count*/) {});
  EXPECT_EQ(OrphansAfter(seconds(2)), 0u);
  EXPECT_EQ(StoredAt(1).size(), keys.size());
}

TEST_F(PageSweepTest, WaitsForTheEndOfALoadAndOfAFence) {
  ReplicaSpec spec = cluster_.SpecOf(1);
  spec.needs_load = true;
  executors_[0]->sweepers()->SetReplicas({spec});
  Fill("a");
  Run(1, "DEL a");
  EXPECT_GT(OrphansAfter(seconds(3)), 0u);
  internal::v1::Command copy;
  copy.mutable_copy()->set_kind(internal::v1::CopyCommand::KIND_FENCE);
  ASSERT_TRUE(cluster_.Await(cluster_.Write(1, copy)).ok());
  executors_[0]->sweepers()->SetReplicas({cluster_.SpecOf(1)});
  const uint64_t before = LastIndex();
  EXPECT_GT(OrphansAfter(seconds(3)), 0u);
  EXPECT_EQ(LastIndex(), before);
  copy.mutable_copy()->set_kind(internal::v1::CopyCommand::KIND_LIFT);
  copy.mutable_copy()->set_round(1);
  cluster_.Write(1, copy);
  EXPECT_EQ(OrphansAfter(seconds(3)), 0u);
}

TEST_F(PageSweepTest, CacheSeesOnlyHeadersAndCanAwaitTheSweep) {
  Fill("a", 2000);
  const auto page = ReadRedisKeys(*cluster_.node(1).data, ReplicaId(101), all_);
  ASSERT_EQ(page->entries.size(), 1u);
  EXPECT_NEAR(static_cast<double>(page->entries[0].stored.value_bytes), 2e6, 1e5);
  Run(1, "SET a 1");
  size_t left = 0;
  executors_[0]->AwaitSweep(kRedisGroup,
                            [&](bool /*has_succeeded*/) { left = StoredAt(1).size(); });
  cluster_.scheduler.RunFor(milliseconds(50));
  EXPECT_EQ(left, 1u);
}

TEST(WatchTableTest, KeepsOnlyTheKeysThatWereWatchedLately) {
  WatchTable table;
  const auto once = table.Watch("once");
  const auto again = table.Watch("again");
  for (size_t i = 0; i < 2 * WatchTable::kRecentRowsMax + 10; ++i) {
    (void)table.Watch(i == WatchTable::kRecentRowsMax ? "again" : std::to_string(i));
  }
  EXPECT_FALSE(table.Has(once));
  EXPECT_TRUE(table.Has(again));
  table.NoteWrite("again");
  EXPECT_FALSE(table.Has(again));
}

}  // namespace
}  // namespace quorate::redis
