#include "common/periodic_task.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "common/testing/manual_loops.h"

namespace quorate {
namespace {

class PeriodicTaskTest : public ::testing::Test {
 protected:
  static constexpr Duration kInterval = std::chrono::seconds(1);

  void Start() {
    task_->Start(loop_.get(), &time_, kInterval, [this] { ++runs_; });
  }

  ManualScheduler time_;
  std::unique_ptr<ManualLoop> loop_ = std::make_unique<ManualLoop>(&time_);
  std::unique_ptr<PeriodicTask> task_ = std::make_unique<PeriodicTask>();
  int runs_ = 0;
};

TEST_F(PeriodicTaskTest, RunsAtOnceAndThenOncePerInterval) {
  Start();
  Start();
  EXPECT_EQ(runs_, 1);
  time_.RunFor(3 * kInterval);
  EXPECT_EQ(runs_, 4);
}

TEST_F(PeriodicTaskTest, CountsTheIntervalFromTheEndOfARun) {
  task_->Start(loop_.get(), &time_, kInterval, [this] {
    time_.RunFor(5 * kInterval);
    ++runs_;
  });
  time_.RunFor(kInterval / 2);
  EXPECT_EQ(runs_, 1);
}

TEST_F(PeriodicTaskTest, PausesUntilTheNextStart) {
  const auto twice = [this] {
    return ++runs_ % 2 == 0 ? std::nullopt : PeriodicTask::NextRun(time_.Now() + kInterval);
  };
  for (const int before : {0, 2}) {
    task_->StartAt(loop_.get(), time_.Now() + kInterval, twice);
    task_->StartAt(loop_.get(), time_.Now(), twice);
    time_.RunDue();
    EXPECT_EQ(runs_, before);
    time_.RunFor(2 * kInterval);
    EXPECT_EQ(runs_, before + 2);
    EXPECT_EQ(time_.waiting(), 0U);
  }
}

TEST_F(PeriodicTaskTest, StaysStopped) {
  Start();
  task_->Stop();
  time_.RunFor(kInterval);
  Start();
  EXPECT_EQ(runs_, 1);
  EXPECT_EQ(time_.waiting(), 0U);
}

TEST_F(PeriodicTaskTest, MayBeDestroyedBeforeItsLoop) {
  Start();
  task_.reset();
  time_.RunFor(kInterval);
  EXPECT_EQ(runs_, 1);
  EXPECT_EQ(time_.waiting(), 0U);
}

TEST_F(PeriodicTaskTest, MayBeDestroyedAfterItsLoop) {
  Start();
  loop_.reset();
  task_.reset();
  EXPECT_EQ(runs_, 1);
}

}  // namespace
}  // namespace quorate
