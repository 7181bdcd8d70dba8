#ifndef SERVER_REDIS_EXECUTION_TEST_EXECUTORS_H_
#define SERVER_REDIS_EXECUTION_TEST_EXECUTORS_H_

#include <chrono>
#include <deque>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/redis/execution/executors.h"
#include "server/redis/test_dialogue.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::redis {

using internal::v1::ExecuteRequest;
using internal::v1::ExecuteResponse;
using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;
using Sent = testing::PendingAnswer<ExecuteResponse>;

inline constexpr GroupId kRedisGroup{testing::TestCluster::kGroup};

inline internal::v1::RedisCommand CommandOf(const std::string& line) {
  return TestRecords::Message(WordsOf(line));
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

// A millisecond passes with each reading.
struct BusyClock final : Clock {
  MonotonicTime Now() const override { return base->Now() + milliseconds(++readings); }
  WallMicros WallNow() const override { return base->WallNow(); }

  const Clock* base = nullptr;
  mutable int readings = 0;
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

  std::unique_ptr<Executors> NewExecutors(uint64_t id, const Clock* clock = nullptr) {
    testing::TestNode& node = cluster_.node(id);
    Runtime runtime;
    runtime.redis = {&loops_.emplace_back(&cluster_.scheduler)};
    return std::make_unique<Executors>(
        runtime,
        ExecutionParts{.clock = clock != nullptr ? clock : &node.clock,
                       .host = node.host.get(),
                       .data = node.data.get(),
                       .scripts = [&node] { return std::make_unique<SlowScripts>(&node.clock); },
                       .memory_bytes_max = size_t{256} << 20},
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
                                   .slots = slots_,
                                   .value_bytes_max = size_t{4} << 20,
                                   .allows_scripts = true,
                                   .done = [this, sent](absl::StatusOr<ExecuteResponse> answer) {
                                     sent->answer = std::move(answer);
                                     std::exchange(on_next_answer_, [] {})();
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

  absl::Status StepOfCopy(internal::v1::CopyCommand::Kind kind, uint64_t round) {
    internal::v1::Command command;
    command.mutable_copy()->set_kind(kind);
    command.mutable_copy()->set_round(round);
    return cluster_.Await(cluster_.Write(1, command)).status();
  }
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

  std::optional<SlotRange> slots_;
  Task on_next_answer_ = [] {};
  BusyClock busy_clock_;
  testing::TestCluster cluster_;
  std::deque<ManualLoop> loops_;
  std::vector<std::unique_ptr<Executors>> executors_;
  uint64_t sequence_ = 0;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_TEST_EXECUTORS_H_
