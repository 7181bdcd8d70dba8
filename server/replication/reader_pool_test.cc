#include "server/replication/reader_pool.h"

#include <memory>
#include <string>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"

namespace quorate {
namespace {

class ReaderPoolTest : public ::testing::Test {
 protected:
  // The task notes its name, and the reader that ran it.
  void Post(uint64_t keyspace_id, char name) {
    pool_->Post({.keyspace_id = keyspace_id}, [this, name] {
      ran_ += name;
      readers_ += one_.IsCurrent() ? '1' : '2';
    });
  }

  ManualScheduler scheduler_;
  ManualLoop one_{&scheduler_};
  ManualLoop two_{&scheduler_};
  const std::shared_ptr<ReaderPool> pool_ = std::make_shared<ReaderPool>(
      Runtime{.workers = {}, .readers = {&one_, &two_}, .boot_id = ""});
  std::string ran_;
  std::string readers_;
};

TEST_F(ReaderPoolTest, QueuesTakeTurns) {
  for (const char name : std::string("abcd")) {
    Post(1, name);
  }
  Post(2, 'x');
  Post(2, 'y');
  scheduler_.RunDue();
  EXPECT_EQ(ran_, "axbycd");
}

TEST_F(ReaderPoolTest, UsesASecondReaderOnlyWhileTheFirstIsBusy) {
  for (const char name : std::string("abc")) {
    Post(1, name);
    scheduler_.RunDue();
  }
  EXPECT_EQ(readers_, "222");
  two_.Pause();
  Post(1, 'd');
  Post(1, 'e');
  scheduler_.RunDue();
  EXPECT_EQ(readers_, "22211");
}

// Method: a task stays busy while the other loop runs.
TEST_F(ReaderPoolTest, AQueueOfLargeValuesGetsFewerReaders) {
  for (const size_t times : {1, 2}) {
    const ReaderPool::Queue queue{.value_bytes_max = times * ReaderPool::kBytesOfReader};
    pool_->Post(queue, [&] {
      pool_->Post(queue, [this] { ran_ += "second "; });
      Post(7, '!');
      scheduler_.RunDue();
      ran_ += "first ";
    });
    scheduler_.RunDue();
    EXPECT_EQ(std::exchange(ran_, ""), times == 1 ? "!second first " : "!first second ");
  }
}

TEST_F(ReaderPoolTest, OneQueueLeavesRoomForOthers) {
  size_t posted = 0;
  for (; pool_->HasRoom({.keyspace_id = 1}) && posted < ReaderPool::kWaitingMax; ++posted) {
    Post(1, 'a');
  }
  EXPECT_EQ(posted, ReaderPool::kWaitingMax / 2 + 1);
  Post(2, 'x');
  EXPECT_TRUE(pool_->HasRoom({.keyspace_id = 2}));
  scheduler_.RunDue();
  Post(1, 'a');
  EXPECT_TRUE(pool_->HasRoom({.keyspace_id = 1}));
}

TEST_F(ReaderPoolTest, CloseDestroysWhatWaitsAndWhatComes) {
  const auto held = std::make_shared<int>(0);
  pool_->Post({}, [held] { ++*held; });
  pool_->Close();
  pool_->Post({}, [held] { ++*held; });
  EXPECT_EQ(held.use_count(), 1);
  scheduler_.RunDue();
  EXPECT_EQ(*held, 0);
}

}  // namespace
}  // namespace quorate
