#include "server/cache/victim_chooser.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "common/random.h"
#include "common/testing/manual_loops.h"
#include "fmt/format.h"

namespace quorate {
namespace {

constexpr size_t kRoom = 5000;
constexpr size_t kKeyBytes = 8;

std::string NumberedKey(size_t number) { return fmt::format("k{:07}", number); }

// A partition of empty values, which evicts as CachePartition does.
class ModelCache {
 public:
  explicit ModelCache(CacheSpec spec = {}) : chooser(spec, &time) {}

  // Stores the key after a miss.
  bool Hits(const std::string& key) {
    const bool hits = records.contains(key);
    hits ? chooser.NoteRead(key) : Put(key);
    return hits;
  }
  void Put(const std::string& key, bool has_ttl = false) {
    records[key] = {.version = Version::Make(1, ++stamp_), .expiry_us = has_ttl ? 1U : 0U};
    chooser.uses().Reserve(records.size(), SIZE_MAX);
    chooser.NoteStored({.key = key, .stamp = stamp_, .has_ttl = has_ttl});
    Shrink(kRoom);
  }
  void Shrink(size_t room) {
    for (int round = 0; records.size() > room && !chooser.is_exhausted(); ++round) {
      ASSERT_LT(round, 10'000);
      while (!chooser.is_surveyed()) {
        chooser.Survey(chooser.survey_from(), PageFrom(chooser.survey_from()));
      }
      const size_t excess = records.size() - room + (room / 100);
      for (const auto& victim : chooser.Choose(PageFrom(chooser.hand()), excess * kKeyBytes)) {
        evicted += victim.key == locked ? 0 : records.erase(victim.key);
      }
    }
  }

  ManualScheduler time;
  VictimChooser chooser;
  std::map<std::string, StoredValue> records;
  std::string locked;
  size_t read = 0;
  size_t evicted = 0;

 private:
  DataPage PageFrom(const std::string& from) {
    DataPage page;
    auto next = records.lower_bound(from);
    for (; next != records.end() && page.entries.size() < 200; ++next, ++read) {
      page.entries.push_back({next->first, next->second});
    }
    page.more = next != records.end();
    return page;
  }

  uint64_t stamp_ = 0;
};

// Zipf 0.9, with room for 5 % of the keys. Hot keys sort together, which is the worst order.
std::vector<std::string> ZipfTrace() {
  std::vector<double> sums = {1};
  while (sums.size() < 20 * kRoom) {
    sums.push_back(sums.back() + std::pow(static_cast<double>(sums.size() + 1), -0.9));
  }
  SeededRandom random(1);
  std::vector<std::string> trace;
  while (trace.size() < 24 * kRoom) {
    const auto rank = std::ranges::lower_bound(sums, UniformUnit(random) * sums.back());
    trace.push_back(NumberedKey(static_cast<size_t>(rank - sums.begin())));
  }
  return trace;
}

// The first third of the trace only warms the cache.
template <class Hits>
double HitPercent(const std::vector<std::string>& trace, Hits hits) {
  double count = 0;
  for (size_t i = 0; i < trace.size(); ++i) {
    count += hits(trace[i]) && i >= trace.size() / 3 ? 1 : 0;
  }
  return 150 * count / static_cast<double>(trace.size());
}

TEST(VictimChooserTest, LruIsWithinTwoPointsOfExactLruAndLfuBeatsIt) {
  const std::vector<std::string> trace = ZipfTrace();
  std::list<std::string> order;
  std::map<std::string, std::list<std::string>::iterator> places;
  const double exact = HitPercent(trace, [&](const std::string& key) {
    const auto [place, is_new] = places.try_emplace(key);
    if (!is_new) {
      order.erase(place->second);
    }
    place->second = order.insert(order.end(), key);
    if (order.size() > kRoom) {
      places.erase(order.front());
      order.pop_front();
    }
    return !is_new;
  });
  for (const bool by_frequency : {false, true}) {
    ModelCache cache({.by_frequency = by_frequency});
    const double own = HitPercent(trace, [&](const std::string& key) { return cache.Hits(key); });
    fmt::print("{} hits {:.1f} %, exact LRU {:.1f} %; it read {} records to evict {}\n",
               by_frequency ? "LFU" : "LRU", own, exact, cache.read, cache.evicted);
    EXPECT_GT(own, by_frequency ? exact + 1 : exact - 2);
    EXPECT_LT(cache.read, 6 * cache.evicted);
  }
}

TEST(VictimChooserTest, ARestartedLeaderEvictsTheOldestVersionsThoughTheySortLast) {
  ModelCache cache;
  for (size_t i = 0; i < kRoom; ++i) {
    cache.records[NumberedKey(i)] = {.version = Version::Make(1, kRoom - i)};
  }
  cache.Shrink(kRoom * 9 / 10);
  for (size_t i = 0; i < kRoom / 2; ++i) {
    ASSERT_TRUE(cache.records.contains(NumberedKey(i))) << i;
  }
  EXPECT_LT(cache.read, kRoom * 3 / 2) << "after the survey, the hand skips the hot keys";
}

TEST(VictimChooserTest, ALockedKeyDoesNotShieldHotterOnes) {
  ModelCache cache;
  cache.locked = NumberedKey(0);
  for (size_t i = 0; i < kRoom; ++i) {
    cache.Put(NumberedKey(i));
  }
  cache.Shrink(1);
  EXPECT_EQ(cache.records.size(), 1);
}

TEST(VictimChooserTest, RestsUntilAKeyMayBeEvicted) {
  ModelCache cache({.only_ttl = true, .is_redis = true});
  cache.Put("script");
  cache.Put("kept");
  cache.Shrink(0);
  EXPECT_TRUE(cache.chooser.is_exhausted());
  cache.chooser.NoteStored({.key = "key", .has_ttl = true});
  cache.Shrink(0);  // the store does not have it yet
  cache.chooser.NoteApplied();
  EXPECT_FALSE(cache.chooser.is_exhausted());
  cache.Put("key", /*has_ttl=*/true);
  cache.Put("script of EVAL", /*has_ttl=*/true);
  cache.Shrink(0);
  EXPECT_EQ(cache.records.size(), 2);
  cache.chooser.StartOver(/*only_ttl=*/false);
  cache.Shrink(0);
  EXPECT_EQ(cache.records.size(), 1);
  EXPECT_TRUE(cache.records.contains("script"));
}

TEST(UseTableTest, KeepsOrderAndTimesThroughGrowthAndHalving) {
  ManualScheduler time;
  UseTable table(/*counts=*/false, &time);
  table.Reserve(0, 1024);
  for (uint64_t second = 0; second < 600; ++second) {
    time.RunFor(std::chrono::seconds(1));
    table.Note(second % 200);
  }
  table.Reserve(1'000'000, 1024);
  EXPECT_EQ(table.bytes(), 1024);
  EXPECT_EQ(table.HeatOf(200), 0);
  EXPECT_LT(table.HeatOf(512), table.HeatOf(100));
  EXPECT_LT(table.HeatOf(100), table.HeatOf(512 + 199));
  EXPECT_NEAR(static_cast<double>(time.WallNow() - table.UsedAt(0)), 199e6, 4e6);
}

}  // namespace
}  // namespace quorate
