#include "server/runtime/fair_share.h"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "gtest/gtest.h"

namespace quorate {
namespace {

using Places = std::vector<std::shared_ptr<void>>;

// Until there is none for it.
Places TakeAll(FairSlots& places, GroupId group) {
  Places taken;
  while (std::shared_ptr<void> place = places.Take(group)) {
    taken.push_back(std::move(place));
  }
  return taken;
}

TEST(SharedPlacesTest, EachTakesAsMuchAsItLeaves) {
  FairSlots places(100);
  const Places first = TakeAll(places, GroupId(1));
  EXPECT_EQ(first.size(), 51U);
  const Places second = TakeAll(places, GroupId(2));
  EXPECT_EQ(second.size(), 25U);
  EXPECT_NE(places.Take(GroupId(3)), nullptr);
}

TEST(SharedPlacesTest, ThereAreNoMoreThanSoManyForAllTogether) {
  FairSlots places(100);
  Places taken;
  uint64_t group = 0;
  while (std::shared_ptr<void> place = places.Take(GroupId(++group))) {
    taken.push_back(std::move(place));
  }
  EXPECT_EQ(taken.size(), 100U);
  taken.pop_back();
  EXPECT_NE(places.Take(GroupId(group)), nullptr) << "it was let go of";
}

TEST(SharedPlacesTest, APlaceMayOutliveThem) {
  std::optional<FairSlots> places(1);
  const std::shared_ptr<void> place = places->Take(GroupId(1));
  places.reset();
  EXPECT_NE(place, nullptr);
}

}  // namespace
}  // namespace quorate
