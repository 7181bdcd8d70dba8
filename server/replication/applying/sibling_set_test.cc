#include "server/replication/applying/sibling_set.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/random.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr uint32_t kSiblingEra = 3;

TEST(SiblingSetTest, ABlindWriteReplacesNothing) {
  SiblingSet set;
  set.Write({}, 1, 10, "a");
  const SeenWrites read = set.seen();
  set.Write({}, 1, 11, "b");
  EXPECT_THAT(set.DistinctValues(), ElementsAre("b", "a"));
  set.Write(read, 1, 12, "c");
  EXPECT_THAT(set.DistinctValues(), ElementsAre("c", "b")) << "who had read a did not know of b";
  set.Write(set.seen(), 1, 13, std::nullopt);
  EXPECT_THAT(set.DistinctValues(), IsEmpty());
}

// The writer read at another owner what has not come here yet.
TEST(SiblingSetTest, AReplacedValueThatComesLateStaysAway) {
  SiblingSet there;
  there.Write({}, 2, 10, "old");
  SiblingSet here;
  here.Write(there.seen(), 1, 11, "new");
  here.Unite(there);
  EXPECT_THAT(here.DistinctValues(), ElementsAre("new"));
  there.Unite(here);
  EXPECT_EQ(there, here);
}

TEST(SiblingSetTest, RecordsComeBackAsTheyWere) {
  SiblingSet set;
  set.Write({}, 7, 10, "a");
  set.Write({}, 9, 8, std::string("\0b", 2));
  const auto again = SiblingSet::FromRecord(set.ToRecord());
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(*again, set);
  EXPECT_EQ(again->VersionIn(kSiblingEra), set.VersionIn(kSiblingEra));
  EXPECT_TRUE(SiblingSet::FromRecord("")->seen().empty());
  EXPECT_FALSE(SiblingSet::FromRecord("\x07").ok());
}

// Method: clients read at any of three owners, write at any, with what some of them had read or
// without; owners are united at random. Beside each owner stands the plain list of all writes that
// went into it, each with the list of those that its writer knew. Oracle: an owner has the values
// that no write in its list knew; one that has more in its list has the higher version.
class SiblingHistory {
 public:
  explicit SiblingHistory(uint64_t seed) : random_(seed) {}

  void Step() {
    const size_t here = Below(kOwners);
    const size_t there = Below(kOwners);
    switch (Below(4)) {
      case 0:
        owners_[here].set.Unite(owners_[there].set);
        owners_[here].writes.insert(owners_[there].writes.begin(), owners_[there].writes.end());
        break;
      case 1:
        clients_[Below(clients_.size())] = owners_[here];
        break;
      default:
        Write(here);
    }
    Check();
  }

 private:
  static constexpr size_t kOwners = 3;
  struct Owner {
    SiblingSet set;
    std::set<size_t> writes;
  };
  struct WriteMade {
    std::optional<std::string> value;
    std::set<size_t> known;
  };

  uint64_t Below(uint64_t bound) { return UniformBelow(random_, bound); }

  void Write(size_t here) {
    const Owner read = Below(3) == 0 ? Owner() : clients_[Below(clients_.size())];
    std::optional<std::string> value;
    if (Below(5) != 0) {
      value = std::to_string(made_.size());
    }
    owners_[here].set.Write(read.set.seen(), here + 1, ++stamp_, value);
    owners_[here].writes.insert(read.writes.begin(), read.writes.end());
    owners_[here].writes.insert(made_.size());
    made_.push_back({.value = value, .known = read.writes});
  }

  std::set<std::string> ValuesOf(const std::set<size_t>& writes) const {
    std::set<std::string> values;
    for (const size_t write : writes) {
      const bool replaced = std::any_of(writes.begin(), writes.end(), [&](size_t other) {
        return made_[other].known.contains(write);
      });
      if (made_[write].value && !replaced) {
        values.insert(*made_[write].value);
      }
    }
    return values;
  }

  void Check() const {
    for (const Owner& owner : owners_) {
      const std::vector<std::string> values = owner.set.DistinctValues();
      ASSERT_EQ(std::set<std::string>(values.begin(), values.end()), ValuesOf(owner.writes));
      for (const Owner& other : owners_) {
        const bool has_all = std::includes(other.writes.begin(), other.writes.end(),
                                           owner.writes.begin(), owner.writes.end());
        if (!has_all) {
          continue;
        }
        ASSERT_EQ(owner.set.VersionIn(kSiblingEra) < other.set.VersionIn(kSiblingEra),
                  owner.writes != other.writes);
        ASSERT_EQ(owner.set == other.set, owner.writes == other.writes);
      }
    }
  }

  SeededRandom random_;
  uint64_t stamp_ = 0;
  std::array<Owner, kOwners> owners_;
  std::array<Owner, 4> clients_;
  std::vector<WriteMade> made_;
};

TEST(SiblingSetTest, HoldsWhatNobodyKnewWhoWroteLater) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SiblingHistory history(seed);
    for (int step = 0; step < 40; ++step) {
      history.Step();
      ASSERT_FALSE(::testing::Test::HasFatalFailure()) << "seed " << seed << ", step " << step;
    }
  }
}

}  // namespace
}  // namespace quorate
