#include "server/redis/collections/tree.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/collections/collection.h"
#include "server/redis/collections/members.h"
#include "server/redis/collections/test_audit.h"
#include "server/redis/test_records.h"

namespace quorate::redis {
namespace {

class TreeTest : public ::testing::Test {
 protected:
  using Model = std::vector<std::pair<std::string, std::string>>;

  // Stands for one command. Returns the number of records that it has read.
  size_t Use(absl::FunctionRef<void(Tree&)> use) {
    records_.lookups.clear();
    Collection collection =
        Collection::Open(UserKey(records_.environment, 0, "c"), type_, Lookup::kPeek).value();
    use(collection.elements());
    collection.Save();
    EXPECT_EQ(records_.status(), absl::OkStatus());
    return records_.lookups.size();
  }
  size_t SoundPages() {
    const Audit audit = AuditCollections(records_.stored);
    EXPECT_THAT(audit.faults, ::testing::IsEmpty());
    EXPECT_EQ(audit.orphans, 0U);
    return audit.live_pages;
  }
  uint64_t Below(uint64_t bound) { return UniformBelow(records_.random, bound); }
  Model::iterator ModelAt(uint64_t rank) {
    return model_.begin() + static_cast<ptrdiff_t>(std::min(rank, model_.size()));
  }
  std::string Text() {
    return std::string(Below(20) == 0 ? 1500 : 100 * Below(5), 'x') + std::to_string(Below(300));
  }

  void ChangeByKey(Tree& tree, bool grows) {
    const std::string key = Text();
    const auto at = std::ranges::lower_bound(model_, Model::value_type(key, ""));
    const bool exists = at != model_.end() && at->first == key;
    const auto old = exists ? std::optional(at->second) : std::nullopt;
    EXPECT_EQ(tree.RankOf(key), at - model_.begin());
    EXPECT_EQ(tree.Find(key), old);
    const auto next = exists ? model_.erase(at) : at;
    EXPECT_EQ(grows ? tree.Put(key, model_.emplace(next, key, Below(2) == 0 ? Text() : "")->second)
                    : tree.Remove(key),
              old);
  }
  void Change(Tree& tree, bool grows) {
    const uint64_t rank = Below(3) == 0 ? Below(2) * model_.size() : Below(model_.size() + 2);
    if (!grows && Below(2) == 0) {
      const uint64_t end = rank + Below(Below(100) == 0 ? 300 : 4);
      tree.Erase({rank, end});
      model_.erase(ModelAt(rank), ModelAt(end));
    } else if (type_ != kListType) {
      ChangeByKey(tree, grows);
    } else if (grows) {
      tree.InsertAt(rank, model_.emplace(ModelAt(rank), "", Text())->second);
    } else if (rank < model_.size()) {
      EXPECT_EQ(tree.At(rank).value_or(Tree::Element()).value, model_[rank].second);
      tree.SetAt(rank, model_[rank].second = Text());
    }
  }
  void ExpectRange(Tree& tree, Ranks ranks, bool backward) {
    Model seen;
    const auto note = [&](std::string_view key, std::string_view value) {
      seen.emplace(backward ? seen.begin() : seen.end(), key, value);
      return true;
    };
    tree.Visit(ranks, note, backward);
    EXPECT_TRUE(seen == Model(ModelAt(ranks.begin), ModelAt(ranks.end)));
  }

  TestRecords records_;
  char type_ = kListType;
  Model model_;
};

TEST_F(TreeTest, AgreesWithAVectorWhileItGrowsAndShrinks) {
  for (const char type : {kListType, kHashType}) {
    type_ = type;
    uint64_t height = 0;
    for (int round = 0; round < 240 && !HasFailure(); ++round) {
      Use([&](Tree& tree) {
        for (uint64_t left = Below(60); left > 0; --left) {
          Change(tree, /*grows=*/Below(10) < (round % 80 < 40 ? 9 : 1));
        }
        const uint64_t begin = Below(model_.size() + 1);
        ExpectRange(tree, round % 10 == 0 ? Ranks() : Ranks{begin, begin + 50}, round % 2 == 1);
        height = std::max(height, tree.root().height);
      });
      SoundPages();
    }
    EXPECT_GE(height, 2U);
    Use([](Tree& tree) { tree.Erase({}); });
    model_.clear();
    EXPECT_TRUE(records_.stored.empty());
  }
}

TEST_F(TreeTest, OneElementAmongManyTakesFewReads) {
  type_ = kSetType;
  Use([](Tree& tree) {
    for (int i = 0; i < 50'000; ++i) {
      tree.Put(MemberKey(std::to_string(i)), "");
    }
  });
  EXPECT_EQ(Use([](Tree& tree) { EXPECT_TRUE(tree.At(25'000)); }), 3U);
  EXPECT_EQ(Use([](Tree& tree) { EXPECT_FALSE(tree.Put(MemberKey("new"), "")); }), 3U);
  EXPECT_EQ(Use([](Tree& tree) { EXPECT_TRUE(tree.Remove(MemberKey("7"))); }), 3U);
  EXPECT_LT(Use([](Tree& tree) { tree.Erase({1, 49'999}); }), 30U) << "it reads only two leaves";
  EXPECT_LE(SoundPages(), 2U);
}

TEST_F(TreeTest, LargeElementStaysOutOfTheHeader) {
  Use([](Tree& tree) { tree.InsertAt(0, std::string(20'000, 'x')); });
  EXPECT_EQ(SoundPages(), 1U);
  Use([](Tree& tree) { tree.InsertAt(0, "small"); });
  EXPECT_EQ(Use([](Tree& tree) { tree.Erase({0, 1}); }), 1U);
  EXPECT_EQ(SoundPages(), 1U);
  Use([](Tree& tree) { tree.SetAt(0, "small"); });
  EXPECT_EQ(records_.stored.size(), 1U);
}

TEST_F(TreeTest, PagesAreFullAfterPushesAndMergeAfterRemovals) {
  Use([](Tree& tree) {
    for (int i = 0; i < 800; ++i) {
      tree.InsertAt(i < 400 ? UINT64_MAX : 0, std::string(120, 'x'));
    }
  });
  EXPECT_EQ(SoundPages(), 100U);
  for (uint64_t i = 0; i < 100; ++i) {
    Use([i](Tree& tree) { tree.Erase({i, i + 7}); });
  }
  EXPECT_LE(SoundPages(), 20U);
}

}  // namespace
}  // namespace quorate::redis
