#include "server/runtime/coroutine.h"

#include <future>
#include <map>
#include <optional>
#include <string>

#include "common/callback.h"
#include "common/event_loop.h"
#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "server/runtime/call_deadline.h"

namespace quorate {
namespace {

using std::chrono::seconds;

class CoroutineTest : public ::testing::Test {
 protected:
  struct Aggregate {
    std::shared_ptr<int> token;
    std::string text;
  };

  // Waits until the test answers calls_[call].
  Coroutine<int> Fetch(size_t call) {
    const std::shared_ptr<int> held(token_, token_.get());
    co_return co_await Await<int>([&](auto done) { calls_[call] = std::move(done); });
  }
  Coroutine<> Add(size_t call) {
    CO_ASSIGN(const int value, Fetch(call));
    EXPECT_TRUE(loop_.IsCurrent());
    sum_ += value;
    co_return absl::OkStatus();
  }
  Coroutine<> AddAll(size_t count, size_t running_max) {
    co_return co_await ForEachIndex(count, running_max, [&](size_t call) { return Add(call); });
  }
  Coroutine<> AddAtOnce() {
    CO_ASSIGN(const auto one,
              Await<std::unique_ptr<int>>([](auto done) { done(std::make_unique<int>(1)); }));
    sum_ += *one;
    co_return absl::OkStatus();
  }
  static Coroutine<> Sleep(MonotonicTime until) {
    co_await SleepUntil(until);
    co_return absl::OkStatus();
  }
  static Coroutine<> Do(Task task) {
    task();
    co_return absl::OkStatus();
  }
  static Coroutine<> InTurn(Coroutine<> first, Coroutine<> second) {
    CO_TRY(std::move(first));
    co_return co_await second;
  }
  static Coroutine<std::string> TextOf(Aggregate aggregate) { co_return aggregate.text; }
  Coroutine<> PassTemporaries() {
    CO_ASSIGN(const std::string text, TextOf({.token = token_, .text = "short"}));
    CO_TRY(Do([text, token = token_] { EXPECT_EQ(text, "short"); }));
    co_return absl::OkStatus();
  }
  Coroutine<> PassTemporariesInAnExpression() {
    if ((co_await TextOf({.token = token_, .text = "short"})).value_or("") != "short") {
      co_return absl::InternalError("the text was lost");
    }
    co_return co_await Do([token = token_] { EXPECT_NE(token, nullptr); });
  }
  Coroutine<> Record(Coroutine<> coroutine) {
    const absl::Status status = co_await coroutine;
    result_ = status;
    co_return status;
  }

  void Spawn(Coroutine<> coroutine) { scope_->Spawn(Record(std::move(coroutine))); }
  void Answer(size_t call, absl::StatusOr<int> value) {
    calls_.at(call)(std::move(value));
    clock_.RunDue();
  }
  [[nodiscard]] int64_t TokensHeld() const { return token_.use_count() - 1; }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  const std::shared_ptr<int> token_ = std::make_shared<int>();
  std::map<size_t, Callback<int>> calls_;
  int sum_ = 0;
  std::optional<absl::Status> result_;
  std::optional<CoroutineScope> scope_{&loop_};
};

TEST_F(CoroutineTest, StartsWhenSpawnedAndLeavesItsScopeWhenItEnds) {
  Coroutine<> add = Add(0);
  EXPECT_TRUE(calls_.empty());
  Spawn(std::move(add));
  EXPECT_FALSE(scope_->empty());
  Answer(0, 7);
  EXPECT_EQ(sum_, 7);
  EXPECT_EQ(result_, absl::OkStatus());
  EXPECT_TRUE(scope_->empty());
}

TEST_F(CoroutineTest, FreesFramesThatNeverStartOrNeverSuspend) {
  (void)Do([token = token_] { FAIL(); });
  scope_->Spawn(Do([token = token_] {}));
  EXPECT_TRUE(scope_->empty());
  EXPECT_EQ(TokensHeld(), 0);
}

TEST_F(CoroutineTest, ImmediateCallbackResumesBehindEarlierTasks) {
  loop_.Post([this] { EXPECT_EQ(sum_, 0); });
  Spawn(AddAtOnce());
  clock_.RunDue();
  EXPECT_EQ(sum_, 1);
}

TEST_F(CoroutineTest, CallbackOnAnotherThreadResumesOnTheLoop) {
  EventLoop home("home", &clock_);
  EventLoop other("other", &clock_);
  std::promise<void> finished;
  const auto hop = [](Executor* from, Executor* to) -> Coroutine<> {
    CO_TRY(Await([&](auto done) { to->Post([done] { done(absl::OkStatus()); }); }));
    EXPECT_TRUE(from->IsCurrent());
    co_return absl::OkStatus();
  };
  CoroutineScope scope(&home);
  home.Post([&] {
    scope.Spawn(InTurn(ForEachIndex(500, 8, [&](size_t) { return hop(&home, &other); }),
                       Do([&] { finished.set_value(); })));
  });
  EXPECT_EQ(finished.get_future().wait_for(seconds(30)), std::future_status::ready);
  home.Stop();
}

TEST_F(CoroutineTest, ErrorSkipsTheRestOfEveryCaller) {
  Spawn(InTurn(Add(0), Add(1)));
  Answer(0, absl::AbortedError("no"));
  EXPECT_EQ(result_, absl::AbortedError("no"));
  EXPECT_EQ(calls_.size(), 1);
}

TEST_F(CoroutineTest, MacrosDestroyTemporariesOnce) {
  Spawn(PassTemporaries());
  clock_.RunDue();
  EXPECT_EQ(result_, absl::OkStatus());
  EXPECT_EQ(TokensHeld(), 0);
}

// Compilers have got this wrong.
TEST_F(CoroutineTest, ABareAwaitDestroysTemporariesOnce) {
  Spawn(PassTemporariesInAnExpression());
  clock_.RunDue();
  EXPECT_EQ(result_, absl::OkStatus());
  EXPECT_EQ(TokensHeld(), 0);
}

TEST_F(CoroutineTest, SleepsUntilTheGivenTime) {
  const MonotonicTime until = clock_.Now() + seconds(3);
  Spawn(Sleep(until));
  EXPECT_TRUE(clock_.RunUntil([this] { return result_.has_value(); }));
  EXPECT_EQ(clock_.Now(), until);
}

TEST_F(CoroutineTest, CancellationRemovesTimers) {
  Spawn(Sleep(clock_.Now() + seconds(3)));
  EXPECT_EQ(clock_.waiting(), 1);
  scope_.reset();
  EXPECT_EQ(clock_.waiting(), 0);
}

TEST_F(CoroutineTest, CancellationIgnoresATimerThatIsAlreadyQueued) {
  CallDeadline calls(&clock_, &loop_);
  scope_.emplace(&calls);
  Spawn(Sleep(clock_.Now() + seconds(3)));
  calls.End();
  scope_.reset();
  clock_.RunDue();
  EXPECT_FALSE(result_.has_value());
}

TEST_F(CoroutineTest, CancellationFreesAllFramesAndIgnoresQueuedLateAndDroppedCallbacks) {
  Spawn(AddAll(5, 3));
  calls_.at(0)(1);
  calls_.erase(2);
  EXPECT_EQ(TokensHeld(), 3);
  scope_.reset();
  EXPECT_EQ(TokensHeld(), 0);
  Answer(1, 1);
  EXPECT_EQ(sum_, 0);
  EXPECT_FALSE(result_.has_value());
}

TEST_F(CoroutineTest, ScopeFreesFramesAfterItsLoopWasKilled) {
  Spawn(Add(0));
  Spawn(Sleep(clock_.Now()));
  loop_.Kill();
  Answer(0, 1);
  scope_.reset();
  EXPECT_EQ(TokensHeld(), 0);
  EXPECT_FALSE(result_.has_value());
}

TEST_F(CoroutineTest, RunsToItsNextSuspensionAfterDestroyingItsOwnScope) {
  const auto destroy_scope = [this] {
    return Do([this, token = token_] {
      scope_.reset();
      EXPECT_EQ(TokensHeld(), 1);
    });
  };
  Spawn(InTurn(Add(0), destroy_scope()));
  Answer(0, 1);
  EXPECT_FALSE(result_.has_value());
  scope_.emplace(&loop_).Spawn(destroy_scope());
  EXPECT_EQ(TokensHeld(), 0);
}

TEST_F(CoroutineTest, ForEachStartsAStepWheneverOneEnds) {
  Spawn(AddAll(5, 2));
  EXPECT_EQ(calls_.size(), 2);
  Answer(1, 1);
  EXPECT_EQ(calls_.size(), 3);
  calls_.at(0)(1);
  Answer(2, 1);
  Answer(4, 1);
  EXPECT_FALSE(result_.has_value());
  Answer(3, 1);
  EXPECT_EQ(result_, absl::OkStatus());
  EXPECT_EQ(sum_, 5);
}

TEST_F(CoroutineTest, ForEachWaitsForRunningStepsAndReturnsTheFirstError) {
  Spawn(AddAll(9, 3));
  Answer(1, absl::AbortedError("first"));
  Answer(0, absl::AbortedError("second"));
  EXPECT_FALSE(result_.has_value());
  Answer(2, 1);
  EXPECT_EQ(result_, absl::AbortedError("first"));
  EXPECT_EQ(calls_.size(), 3);
}

TEST_F(CoroutineTest, ForEachOfNothingSucceeds) {
  Spawn(AddAll(0, 0));
  clock_.RunDue();
  EXPECT_EQ(result_, absl::OkStatus());
}

TEST_F(CoroutineTest, StepsThatNeverSuspendNeitherHogTheLoopNorGrowTheStack) {
  Spawn(ForEachIndex(50'000, 2, [this](size_t) { return Do([this] { ++sum_; }); }));
  EXPECT_EQ(sum_, 2);
  clock_.RunDue();
  EXPECT_EQ(sum_, 50'000);
}

}  // namespace
}  // namespace quorate
