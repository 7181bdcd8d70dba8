#include "server/admin/explain_partition.h"

#include <string>

#include "gmock/gmock.h"
#include "server/admin/moving_fixture.h"

namespace quorate {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class ExplainPartitionTest : public MovingTest {
 protected:
  // Nodes 1 to 3 in zones a to c, with the one partition; 4 in zone a.
  void SetUp() override {
    for (const char* zone : {"a", "b", "c", "a"}) {
      AddNode(sights_.size() + 1, zone);
    }
  }
  kv::v1::ExplainPartitionResponse Explain() {
    return ExplainPlacement(state_, sights_, ReplacementsFor(state_, sights_),
                            HeldUp(state_, sights_),
                            FindGroupPlace(state_, Partitions()[0].group_id()));
  }
  std::string Of(uint64_t node_id) {
    const kv::v1::ExplainPartitionResponse response = Explain();
    for (const kv::v1::NodeExplanation& node : response.nodes()) {
      if (node.node_id() == node_id) {
        return node.role() + ": " + node.why();
      }
    }
    return "not listed";
  }
};

TEST_F(ExplainPartitionTest, TellsWhereEachReplicaCameFrom) {
  AddKeyspace("orders", {{1, 2, 3}});
  EXPECT_THAT(Of(1), AllOf(StartsWith("holds"), HasSubstr("created"), HasSubstr("only one in")));
  EXPECT_THAT(Of(4), AllOf(StartsWith("none"), HasSubstr("as well as node 1,")));
  EXPECT_EQ(Explain().outlook(), "no move is planned");
  Move(0, 1, 4);
  EXPECT_THAT(Of(1), StartsWith("leaves"));
  EXPECT_THAT(Of(4), StartsWith("comes"));
  Finish(Partitions()[0].group_id());
  EXPECT_THAT(Of(4), HasSubstr("came by a move"));
  EXPECT_EQ(Explain().nodes(3).node_id(), 1);
  Recover(0, 0);
  EXPECT_THAT(Of(4), HasSubstr("partition recover"));
}

TEST_F(ExplainPartitionTest, NamesTheMoveThatTheReconcilerThenMakes) {
  AddKeyspace("orders", {{1, 2, 4}});
  EXPECT_THAT(Of(3), HasSubstr("chosen it for the next move"));
  EXPECT_THAT(Explain().outlook(), HasSubstr("a move to node 3"));
  const uint64_t told = Of(1).find("is to leave") != std::string::npos ? 1 : 4;
  EXPECT_THAT(Of(told), AllOf(HasSubstr("better spread"), HasSubstr("shares its zone")));
  Run();
  EXPECT_EQ(HeldBy(told), 0);
  EXPECT_EQ(HeldBy(3), 1);
}

TEST_F(ExplainPartitionTest, TellsWhyNodesGetNone) {
  AddNode(5, "a");
  AddNode(6, "a");
  AddNode(7, "a");
  AddKeyspace("orders", {{1, 2, 3}});
  Drain(4);
  Lose(5);
  Drain(6, /*remove=*/true);
  EXPECT_THAT(Of(4), HasSubstr("drained"));
  EXPECT_THAT(Of(5), HasSubstr("silent for long"));
  EXPECT_EQ(Of(6), "not listed");
  EXPECT_THAT(Of(7), HasSubstr("it has 0 replicas of the keyspace, its bounds are 0 to 1"));
}

TEST_F(ExplainPartitionTest, TellsDisksThatTakeNone) {
  AddKeyspace("orders", {{1, 2, 3}});
  Sight(1).disk = {.total_bytes = 1'000'000'000, .free_bytes = 900'000'000};
  Sight(4).disk = {.total_bytes = 1'000'000'000, .free_bytes = 100'000'000};
  EXPECT_THAT(Of(4), HasSubstr("more than 80 % full"));
  Sight(4).disk.failed = true;
  EXPECT_THAT(Of(4), HasSubstr("store has failed"));
}

TEST_F(ExplainPartitionTest, TellsWhatHoldsItUp) {
  AddNode(5, "b");
  AddKeyspace("orders", {{1, 2, 3}});
  Move(0, 2, 4);
  Lose(4);
  EXPECT_THAT(Explain().outlook(), HasSubstr("cannot end"));
  Cancel(0);
  Finish(Partitions()[0].group_id());
  Lose(1);
  Lose(2);
  EXPECT_THAT(Of(1), HasSubstr("silence alone moves no replica"));
  Drain(2, /*remove=*/true);
  EXPECT_THAT(Of(2), HasSubstr("removed"));
  EXPECT_THAT(Explain().outlook(), HasSubstr("held up: it has no majority"));
}

}  // namespace
}  // namespace quorate
