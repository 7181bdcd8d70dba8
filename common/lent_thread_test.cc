// Loops that are run by whoever posts to them.
#include "common/lent_thread.h"

#include <gtest/gtest.h>

#include <future>
#include <set>
#include <thread>
#include <vector>

#include "common/clock.h"
#include "common/event_loop.h"

namespace quorate {
namespace {

using std::chrono::milliseconds;

class LentThreadTest : public testing::Test {
 protected:
  // Until the loop's thread sleeps, so that visitors are wanted: one is told by running the task.
  static void AwaitSleep(EventLoop& loop) {
    std::promise<std::thread::id> ran;
    while (true) {
      ran = {};
      {
        const LentThread lent;
        loop.Post([&] { ran.set_value(std::this_thread::get_id()); });
      }
      if (ran.get_future().get() == std::this_thread::get_id()) {
        return;
      }
    }
  }

  KernelClock clock_;
  EventLoop loop_{"visited", &clock_, EventLoop::Kind::kTakingVisits};
};

TEST_F(LentThreadTest, RunsWhatItPostedBehindTheTaskAndInOrder) {
  AwaitSleep(loop_);
  std::vector<int> ran;
  std::set<std::thread::id> threads;
  const auto run = [&](int number) {
    EXPECT_TRUE(loop_.IsCurrent());
    threads.insert(std::this_thread::get_id());
    ran.push_back(number);
  };
  {
    const LentThread lent;
    {
      const LentThread nested;
      loop_.Post([&] {
        run(1);
        loop_.Post([&] { run(3); });
      });
    }
    loop_.Post([&] { run(2); });
    EXPECT_TRUE(ran.empty()) << "the poster may hold locks that the tasks take";
    EXPECT_FALSE(loop_.IsCurrent());
  }
  EXPECT_FALSE(loop_.IsCurrent());
  EXPECT_EQ(ran, (std::vector<int>{1, 2, 3}));
  EXPECT_EQ(threads, std::set{std::this_thread::get_id()});
}

TEST_F(LentThreadTest, WhatNobodyWaitsForComesBehindTheVisits) {
  AwaitSleep(loop_);
  std::vector<int> ran;
  {
    const LentThread lent;
    LentThread::Afterwards([&] {
      ran.push_back(2);
      LentThread::Afterwards([&] { ran.push_back(4); });
      loop_.Post([&] { ran.push_back(3); });
    });
    loop_.Post([&] { ran.push_back(1); });
  }
  EXPECT_EQ(ran, (std::vector<int>{1, 2, 3, 4}));
  LentThread::Afterwards([&] { ran.push_back(5); });
  EXPECT_EQ(ran.back(), 5) << "the thread is not lent";
}

TEST_F(LentThreadTest, OtherThreadsWakeTheLoopsOwn) {
  std::promise<std::thread::id> ran;
  loop_.Post([&] { ran.set_value(std::this_thread::get_id()); });
  EXPECT_NE(ran.get_future().get(), std::this_thread::get_id());
  EventLoop plain("plain", &clock_);
  std::promise<std::thread::id> also;
  const LentThread lent;
  plain.Post([&] { also.set_value(std::this_thread::get_id()); });
  EXPECT_NE(also.get_future().get(), std::this_thread::get_id()) << "it takes no visits";
}

TEST_F(LentThreadTest, ALendingLoopVisitsBetweenItsTasks) {
  AwaitSleep(loop_);
  EventLoop host("host", &clock_, EventLoop::Kind::kLending);
  std::promise<void> done;
  std::thread::id host_thread;
  std::thread::id visited_on;
  host.Post([&] {
    host_thread = std::this_thread::get_id();
    loop_.Post([&] { visited_on = std::this_thread::get_id(); });
  });
  host.Post([&] { done.set_value(); });
  done.get_future().wait();
  EXPECT_EQ(visited_on, host_thread);
}

// Everything that the loop owns is safe from two threads at a time, without a lock of its own.
TEST_F(LentThreadTest, TasksRunOneAtATimeWhoeverRunsThem) {
  int ran = 0;
  std::vector<std::thread> posters;
  for (int t = 0; t < 4; ++t) {
    posters.emplace_back([&, t] {
      for (int i = 0; i < 5'000; ++i) {
        if (t == 0) {
          loop_.Post([&ran] { ++ran; });
          continue;
        }
        const LentThread lent;
        loop_.Post([&ran] { ++ran; });
        loop_.PostAt(clock_.Now(), [&ran] { ++ran; });
      }
    });
  }
  for (std::thread& poster : posters) {
    poster.join();
  }
  std::promise<void> timers_ran;
  loop_.PostAt(clock_.Now() + milliseconds(1), [&] { timers_ran.set_value(); });
  timers_ran.get_future().wait();
  loop_.Stop();
  EXPECT_EQ(ran, 4 * 5'000 + 3 * 5'000);
}

TEST_F(LentThreadTest, ATimerSetDuringAVisitIsNotOversleptByTheLoopsThread) {
  AwaitSleep(loop_);
  std::promise<void> fired;
  const MonotonicTime begin = clock_.Now();
  {
    const LentThread lent;
    loop_.Post([&] { loop_.PostAt(begin + milliseconds(20), [&] { fired.set_value(); }); });
  }
  fired.get_future().wait();  // hangs otherwise: the thread sleeps without an end
  EXPECT_GE(clock_.Now(), begin + milliseconds(20));
}

// What a lent thread still does may take long: it reads a disk.
TEST_F(LentThreadTest, ALoopGoesOnByItselfWhenItsVisitorIsHeldUp) {
  std::function<void()> tick = [&] { loop_.PostAt(clock_.Now() + milliseconds(5), tick); };
  loop_.Post([&] { tick(); });
  AwaitSleep(loop_);
  {
    const LentThread lent;
    std::promise<std::thread::id> ran;
    loop_.Post([&] { ran.set_value(std::this_thread::get_id()); });
    // Hangs otherwise.
    EXPECT_NE(ran.get_future().get(), std::this_thread::get_id());
  }
  loop_.Stop();
}

TEST_F(LentThreadTest, OfSeveralVisitorsTheFirstToComeRunsAll) {
  AwaitSleep(loop_);
  std::promise<void> first;
  std::promise<void> second;
  const LentThread held_up;
  loop_.Post([&] { first.set_value(); });
  std::thread other([&] {
    const LentThread lent;
    loop_.Post([&] { second.set_value(); });
  });
  other.join();
  first.get_future().wait();  // hangs otherwise
  second.get_future().wait();
}

TEST_F(LentThreadTest, ALoopWithoutEndOfWorkGoesBackToItsOwnThread) {
  AwaitSleep(loop_);
  std::atomic<bool> stop{false};
  std::function<void()> again = [&] {
    if (!stop) {
      loop_.Post([&] { again(); });
    }
  };
  {
    const LentThread lent;
    loop_.Post([&] { again(); });
  }
  // Reached at all: the visitor was let go.
  stop = true;
  loop_.Stop();
}

TEST_F(LentThreadTest, StopWaitsForAPromisedVisit) {
  AwaitSleep(loop_);
  bool ran = false;
  std::thread stopper;
  {
    const LentThread lent;
    loop_.Post([&] { ran = true; });
    stopper = std::thread([&] { loop_.Stop(); });
    std::this_thread::sleep_for(milliseconds(20));
  }
  stopper.join();
  EXPECT_TRUE(ran);
}

}  // namespace
}  // namespace quorate
