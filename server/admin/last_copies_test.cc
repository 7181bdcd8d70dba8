#include "server/admin/last_copies.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "server/admin/moving_fixture.h"

namespace quorate {
namespace {

class LastCopiesTest : public MovingTest {
 protected:
  std::vector<std::string> LostWith(uint64_t node) {
    response_.Clear();
    AddLastCopies(state_, sights_, NodeId(node), &response_);
    std::vector<std::string> names;
    for (const kv::v1::PartitionName& name : response_.last_copies()) {
      names.push_back(fmt::format("{}/{}", name.keyspace(), name.partition()));
    }
    return names;
  }

  kv::v1::DrainNodeResponse response_;
};

TEST_F(LastCopiesTest, AReplicaOnARemovedNodeIsNoCopy) {
  Begin(4, 1);
  AddKeyspace("single", {{2}, {3}});
  EXPECT_THAT(LostWith(3), ::testing::ElementsAre("single/1"));
  EXPECT_THAT(LostWith(4), ::testing::IsEmpty());
  Drain(1, /*remove=*/true);
  Drain(2, /*remove=*/true);
  EXPECT_THAT(LostWith(3), ::testing::ElementsAre("orders/0", "single/1"));
}

TEST_F(LastCopiesTest, AReplicaThatOnlyComesIsNoCopy) {
  Begin(3);
  AddKeyspace("single", {{2}});
  Move(0, 2, 3);
  EXPECT_THAT(LostWith(2), ::testing::ElementsAre("single/0"));
  EXPECT_THAT(LostWith(3), ::testing::IsEmpty());
  Cancel(0);
  EXPECT_THAT(LostWith(2), ::testing::ElementsAre("single/0"));
  EXPECT_THAT(LostWith(3), ::testing::IsEmpty());
}

TEST_F(LastCopiesTest, AReplicaThatIsDamagedOrBuiltAnewIsNoCopy) {
  Begin(3, 1);
  Sight(1).damaged = {Partitions()[0].replicas(0).incarnation()};
  EXPECT_THAT(LostWith(3), ::testing::IsEmpty());
  Move(0, 2, 2);
  EXPECT_THAT(LostWith(3), ::testing::ElementsAre("orders/0"));
}

TEST_F(LastCopiesTest, OfManyTheFirstAreNamedAndAllAreCounted) {
  Begin(2);
  AddKeyspace("single", std::vector<Nodes>(2048, {2}));
  EXPECT_EQ(LostWith(2).size(), kLastCopiesNamedMax);
  EXPECT_EQ(response_.last_copies_total(), 2048);
}

}  // namespace
}  // namespace quorate
