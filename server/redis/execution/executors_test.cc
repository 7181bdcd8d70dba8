#include "server/redis/execution/executors.h"

#include <chrono>
#include <deque>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/redis/execution/watch_table.h"
#include "server/redis/stored_key.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::redis {
namespace {

using internal::v1::ExecuteRequest;
using internal::v1::ExecuteResponse;
using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;
using Sent = testing::PendingAnswer<ExecuteResponse>;

constexpr GroupId kRedisGroup{testing::TestCluster::kGroup};

internal::v1::RedisCommand CommandOf(const std::string& line) {
  internal::v1::RedisCommand command;
  std::istringstream words(line);
  command.mutable_arguments()->Add(std::istream_iterator<std::string>(words), {});
  return command;
}

// Each script increments the key "ran", and then takes as many milliseconds as its text says.
class SlowScripts final : public ScriptRunner {
 public:
  explicit SlowScripts(testing::NodeClock* clock) : clock_(clock) {}

  void Run(const Call& call) override {
    Records& records = *call.environment.records;
    RunCommand(call.environment, CommandOf("INCR ran"), call.reply, nullptr);
    const int steps = 100 * std::stoi(std::string(call.arguments[1]));
    for (int i = 0; i < steps && records.status().ok(); ++i) {
      clock_->JumpAfterNextLook(std::chrono::microseconds(10));
      records.CheckCaller();
    }
  }

 private:
  testing::NodeClock* const clock_;
};

// Three replicas with an executor each. Node 1 leads at first.
class ExecutorsTest : public ::testing::Test {
 protected:
  explicit ExecutorsTest(const ReplicaHost::Options& options = {.election_timeout_min = seconds(2),
                                                                .election_timeout_max = seconds(3)})
      : cluster_(3, options) {
    cluster_.Begin();
    for (uint64_t id = 1; id <= 3; ++id) {
      executors_.push_back(NewExecutors(id));
    }
    EXPECT_EQ(Run(1, "DEL none"), ":0\r\n");
  }
  ~ExecutorsTest() override {
    for (uint64_t id = 1; id <= 3; ++id) {
      executors_[id - 1]->Stop();
      cluster_.node(id).Stop();
    }
  }

  std::unique_ptr<Executors> NewExecutors(uint64_t id) {
    testing::TestNode& node = cluster_.node(id);
    Runtime runtime;
    runtime.redis = {&loops_.emplace_back(&cluster_.scheduler)};
    return std::make_unique<Executors>(
        runtime,
        ExecutionParts{.clock = &node.clock,
                       .host = node.host.get(),
                       .data = node.data.get(),
                       .scripts = [&node] { return std::make_unique<SlowScripts>(&node.clock); }},
        loops_.size() << 32);
  }

  static ExecuteRequest Reads(std::initializer_list<std::string> lines) {
    ExecuteRequest request;
    for (const std::string& line : lines) {
      *request.add_commands() = CommandOf(line);
    }
    return request;
  }
  ExecuteRequest Writes(std::initializer_list<std::string> lines) {
    ExecuteRequest request = Reads(lines);
    request.set_access(internal::v1::REDIS_ACCESS_STORE);
    ++sequence_;
    *request.mutable_header()->mutable_request_id() =
        testing::MakeRequestId('c', sequence_, sequence_);
    return request;
  }
  static ExecuteRequest RetryOf(ExecuteRequest request) {
    request.set_retry(true);
    return request;
  }
  ExecuteRequest ExecAfter(const Sent& watch, const std::string& line) {
    ExecuteRequest request = Writes({"EXEC"});
    *request.mutable_commands(0)->add_queued() = CommandOf(line);
    *request.mutable_commands(0)->mutable_watched() = cluster_.Await(watch)->watched();
    return request;
  }

  Sent Send(uint64_t node, const ExecuteRequest& request, Duration timeout = seconds(5)) {
    auto sent = std::make_shared<testing::Pending<ExecuteResponse>>();
    executors_[node - 1]->Execute({.request = std::make_shared<const ExecuteRequest>(request),
                                   .group = kRedisGroup,
                                   .deadline = cluster_.node(node).clock.Now() + timeout,
                                   .value_bytes_max = size_t{4} << 20,
                                   .allows_scripts = true,
                                   .done = [sent](absl::StatusOr<ExecuteResponse> answer) {
                                     sent->answer = std::move(answer);
                                   }});
    return sent;
  }
  // Sends the request, and lets it run in a batch of its own.
  Sent Start(uint64_t node, const ExecuteRequest& request) {
    Sent sent = Send(node, request);
    cluster_.scheduler.RunDue();
    return sent;
  }
  std::string TextOf(const Sent& sent) {
    const auto answer = cluster_.Await(sent);
    return answer.ok()                                              ? answer->replies()
           : OutcomeOf(answer.status()) == kv::v1::OUTCOME_NOT_DONE ? "not done"
                                                                    : "unknown";
  }
  std::string Run(uint64_t node, const ExecuteRequest& request) {
    return TextOf(Send(node, request));
  }
  std::string Run(uint64_t node, const std::string& line) { return Run(node, Writes({line})); }

  uint64_t LastIndex() { return cluster_.Status(1, false).front().last_index(); }
  uint64_t ReplaceLeader() {
    cluster_.Isolate(1);
    return cluster_.AwaitLeader(1);
  }
  // Makes an ExpireCommand overtake the request's entry, `jump` after the request has run.
  Sent RunJustBefore(Duration jump, const ExecuteRequest& request) {
    cluster_.scheduler.RunDue();
    Sent sent = Send(1, request);
    loops_[0].Post([this, jump] { Jump(jump); });
    internal::v1::Command expire;
    expire.mutable_expire()->set_rows_max(10);
    cluster_.Write(1, expire);
    return sent;
  }
  void Jump(Duration jump) {
    cluster_.node(1).clock.JumpAfterNextLook(jump);
    (void)cluster_.node(1).clock.Now();
  }

  testing::TestCluster cluster_;
  std::deque<ManualLoop> loops_;
  std::vector<std::unique_ptr<Executors>> executors_;
  uint64_t sequence_ = 0;
};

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
  EXPECT_LT(cluster_.scheduler.Now() - begun, milliseconds(150)) << "it waited for a sweep";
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
