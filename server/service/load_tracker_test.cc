#include "server/service/load_tracker.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "common/testing/manual_loops.h"

namespace quorate {
namespace {

class LoadTrackerTest : public testing::Test {
 protected:
  LoadTrackerTest() {
    keyspace_.set_keyspace_id(1);
    keyspace_.mutable_policy()->set_partitions(4);
  }
  kv::v1::KeyspaceLoad Load() {
    return tracker_.LoadOf(keyspace_).value_or(kv::v1::KeyspaceLoad());
  }

  ManualScheduler time_;
  LoadTracker tracker_{&time_};
  kv::v1::Keyspace keyspace_;
};

TEST_F(LoadTrackerTest, FindsALateKeyWithThreePercentInBoundedMemory) {
  for (int i = 0; i < 20'000; ++i) {
    const bool is_hot = i >= 10'000 && i % 16 == 0;
    tracker_.AddOperation(keyspace_, is_hot ? "hot" : std::to_string(i), {.write = true});
  }
  const kv::v1::KeyspaceLoad load = Load();
  EXPECT_EQ(static_cast<size_t>(load.keys_size()), LoadTracker::kKeysMax);
  const auto hot = std::ranges::max_element(load.keys(), {},
                                            [](const auto& key) { return key.rates().writes(); });
  EXPECT_EQ(hot->key(), "hot");
  EXPECT_EQ(hot->rates().writes(), 625);
}

TEST_F(LoadTrackerTest, PlacesARedisKeyByItsSlot) {
  keyspace_.mutable_policy()->set_routing(kv::v1::ROUTING_REDIS_CLUSTER);
  tracker_.AddOperation(keyspace_, "a", {});  // slot 15495
  EXPECT_EQ(Load().keys(0).partition(), 3U);
}

TEST_F(LoadTrackerTest, AnEvenLoadHasNoBusyKey) {
  for (int i = 0; i < 1000; ++i) {
    tracker_.AddOperation(keyspace_, std::to_string(i), {.weight = 500});
  }
  EXPECT_EQ(Load().keys_size(), 0);
}

TEST_F(LoadTrackerTest, RatesCoverTheLastSecondsOnly) {
  for (int second = 0; second < 22; ++second) {
    tracker_.AddOperation(keyspace_, "k", {.weight = second < 15 ? 900.0 : 7.0});
    time_.RunFor(std::chrono::seconds(1));
  }
  EXPECT_NEAR(Load().rates().reads(), 7, 1e-9);
  time_.RunFor(2 * LoadTracker::kHalfWindow);
  EXPECT_FALSE(tracker_.LoadOf(keyspace_));
}

TEST_F(LoadTrackerTest, LongKeysAreCutAndKeptApart) {
  for (const char* const end : {"a", "b"}) {
    tracker_.AddOperation(keyspace_, std::string(4000, 'x') + end, {});
  }
  ASSERT_EQ(Load().keys_size(), 2);
  EXPECT_EQ(Load().keys(0).key().size(), LoadTracker::kKeyBytesMax);
  EXPECT_TRUE(Load().keys(0).truncated());
}

// Its grants may be other ones.
TEST_F(LoadTrackerTest, ANewKeyspaceOfTheSameNameShowsNoOldKeys) {
  tracker_.AddOperation(keyspace_, "secret", {});
  keyspace_.set_keyspace_id(2);
  EXPECT_FALSE(tracker_.LoadOf(keyspace_));
}

}  // namespace
}  // namespace quorate
