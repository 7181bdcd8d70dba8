#include "server/cluster/planning/meta_voters.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Nodes = std::vector<PlacementNode>;

PlacementNode In(uint64_t node_id, const char* zone) {
  return {.node_id = NodeId(node_id), .zone = zone};
}

MetaNodes After(MetaNodes nodes, const MetaChange& change) {
  for (const NodeId node : change.comes) {
    const auto comes =
        std::find_if(nodes.candidates.begin(), nodes.candidates.end(),
                     [node](const PlacementNode& each) { return each.node_id == node; });
    nodes.voters.push_back(*comes);
    nodes.candidates.erase(comes);
  }
  for (const NodeId node : change.leaves) {
    const auto is_it = [node](const PlacementNode& each) { return each.node_id == node; };
    std::erase_if(nodes.leaving, is_it);
    std::erase_if(nodes.voters, is_it);
  }
  return nodes;
}

// Numbers of those that vote once nothing changes any more.
std::vector<uint64_t> Chosen(const Nodes& voters, const Nodes& candidates, size_t wanted) {
  MetaNodes nodes{.voters = voters, .candidates = candidates};
  MetaChange change;
  for (int i = 0; i == 0 || (change != MetaChange() && i < 100); ++i) {
    change = NextMetaChange(nodes, wanted);
    nodes = After(std::move(nodes), change);
  }
  EXPECT_EQ(change, MetaChange()) << "it does not come to rest";
  std::vector<uint64_t> numbers;
  for (const PlacementNode& node : nodes.voters) {
    numbers.push_back(node.node_id.value());
  }
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

TEST(MetaVotersTest, OddNumbersOnly) {
  EXPECT_EQ(MetaVotersWanted(1), 1u);
  EXPECT_EQ(MetaVotersWanted(2), 1u);
  EXPECT_EQ(MetaVotersWanted(4), 3u);
  EXPECT_EQ(MetaVotersWanted(5), 5u);
  EXPECT_EQ(MetaVotersWanted(50), 5u);
  // Five are wanted, four can be had.
  EXPECT_THAT(Chosen({In(1, "")}, {In(2, ""), In(3, ""), In(4, "")}, 5), ElementsAre(1, 2, 3));
  EXPECT_THAT(Chosen({}, {}, 3), IsEmpty());
}

TEST(MetaVotersTest, SpreadsOverTheWidestZonesFirst) {
  const Nodes candidates = {In(2, "eu/1"), In(3, "eu/2"), In(4, "us/1"), In(5, "us/1"),
                            In(6, "ap/1")};
  EXPECT_THAT(Chosen({In(1, "eu/1")}, candidates, 3), ElementsAre(1, 4, 6));
  // Within a region over its zones.
  EXPECT_THAT(Chosen({In(1, "eu/1")}, candidates, 5), ElementsAre(1, 3, 4, 5, 6));
}

TEST(MetaVotersTest, VotersStayUnlessTheSpreadGetsBetter) {
  const Nodes voters = {In(4, "a"), In(5, "b"), In(6, "c")};
  EXPECT_THAT(Chosen(voters, {In(1, "a"), In(2, "b"), In(3, "d")}, 3), ElementsAre(4, 5, 6));
  EXPECT_THAT(Chosen({In(1, "a"), In(2, "a"), In(3, "a")}, {In(4, "b"), In(5, "c")}, 3),
              ElementsAre(1, 4, 5));
}

TEST(MetaVotersTest, ShrinksWhereTheZoneIsFullest) {
  EXPECT_THAT(Chosen({In(1, "a"), In(2, "b"), In(3, "b"), In(4, "c"), In(5, "c")}, {}, 3),
              ElementsAre(1, 2, 4));
}

// Of two that change places at once one may be lost before it votes: then the move can neither end
// nor be cancelled.
TEST(MetaVotersTest, OneChangesPlacesAtATime) {
  const MetaNodes nodes{.voters = {In(1, "")},
                        .leaving = {In(2, ""), In(3, "")},
                        .candidates = {In(4, ""), In(5, "")},
                        .silent = {NodeId(2)}};
  EXPECT_EQ(NextMetaChange(nodes, 3), (MetaChange{.comes = {NodeId(4)}, .leaves = {NodeId(2)}}))
      << "the silent one first";
}

TEST(MetaVotersTest, WhoIsLeavingStaysUntilThereIsASuccessor) {
  EXPECT_EQ(NextMetaChange({.voters = {In(1, ""), In(2, "")}, .leaving = {In(3, "")}}, 3),
            MetaChange());
  EXPECT_EQ(NextMetaChange({.voters = {In(1, ""), In(2, "")}, .leaving = {In(3, "")}}, 1),
            (MetaChange{.leaves = {NodeId(3), NodeId(2)}}))
      << "two nodes get along with one voter";
}

TEST(MetaVotersTest, OfTooManyTheSilentOnesLeave) {
  const Nodes voters = {In(1, "a"), In(2, "a"), In(3, "b"), In(4, "c"), In(5, "d")};
  EXPECT_EQ(NextMetaChange({.voters = voters, .silent = {NodeId(3), NodeId(4)}}, 3).leaves,
            (std::vector<NodeId>{NodeId(4), NodeId(3)}));
}

}  // namespace
}  // namespace quorate
