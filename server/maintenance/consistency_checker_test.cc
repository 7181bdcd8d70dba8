#include "server/maintenance/consistency_checker.h"

#include <memory>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/test_node.h"
#include "tests/fakes/fake_log_writer.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::IsEmpty;

constexpr uint64_t kCheckedGroup = 5;

// Node 1 leads a partition of three replicas.
class DataCheckKeeperTest : public ::testing::Test {
 protected:
  DataCheckKeeperTest() {
    internal::v1::ClusterState state;
    state.set_epoch(1);
    kv::v1::Keyspace& keyspace = *state.add_keyspaces();
    keyspace.set_name("orders");
    kv::v1::PartitionPlacement& placement = *keyspace.add_partitions();
    placement.set_group_id(kCheckedGroup);
    for (const uint64_t node : {1, 2, 3}) {
      placement.add_replicas()->set_node_id(node);
      placement.mutable_replicas()->rbegin()->set_incarnation(100 + node);
    }
    view_.Set(std::make_shared<ClusterView>(state, NodeId(1)));
    host_.leaders[GroupId(kCheckedGroup)] = NodeId(1);
    host_.figures.replicas.push_back({.group = GroupId(kCheckedGroup), .applied_index = 40});
  }

  void Hear(uint64_t node, uint64_t checksum, uint64_t index = 40) {
    internal::v1::CheckReport report;
    report.set_group_id(kCheckedGroup);
    report.set_replica(100 + node);
    report.set_index(index);
    report.set_checksum(checksum);
    node == 1 ? keeper_.OnChecked(report) : keeper_.OnReport(report);
  }
  static auto OnNode(uint64_t node) {
    return Field(&ConsistencyChecker::Differing::node, NodeId(node));
  }
  static auto To(const char* address) {
    return Field(&fakes::SentEnvelopes::Sent::address, address);
  }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  fakes::FakeReplicaHost host_{NodeId(1)};
  PublishedView view_;
  MetricsRegistry metrics_;
  fakes::SentEnvelopes network_;
  AddressBook addresses_{{{NodeId(2), "2"}, {NodeId(3), "3"}}};
  fakes::FakeLogWriter log_;
  PeerMessenger messenger_{&network_, &addresses_, &log_};
  ConsistencyChecker keeper_{{.clock = &clock_,
                              .control = &loop_,
                              .host = &host_,
                              .view = &view_,
                              .metrics = &metrics_,
                              .messenger = &messenger_},
                             {.interval = std::chrono::hours(1)}};
};

TEST_F(DataCheckKeeperTest, ChecksWhatWasWrittenToOnceAnInterval) {
  keeper_.Start();
  clock_.RunFor(std::chrono::minutes(61));
  ASSERT_EQ(host_.written.size(), 1u);
  EXPECT_TRUE(host_.written[0].has_check());
  Hear(1, 7);
  EXPECT_THAT(network_.Take(), ElementsAre(To("2"), To("3"))) << "whoever leads next knows it, too";
  Hear(2, 7);
  clock_.RunFor(std::chrono::minutes(61));
  EXPECT_EQ(host_.written.size(), 2u) << "one has not told";
  Hear(3, 7);
  clock_.RunFor(std::chrono::hours(5));
  EXPECT_EQ(host_.written.size(), 2u) << "nothing has happened since";
  host_.figures.replicas[0].applied_index = 41;
  clock_.RunFor(std::chrono::minutes(61));
  EXPECT_EQ(host_.written.size(), 3u);
}

TEST_F(DataCheckKeeperTest, ACheckThatWasRefusedIsNotPutOffByAnInterval) {
  host_.errors = {absl::UnavailableError("the queue is full")};
  keeper_.Start();
  clock_.RunUntil([this] { return host_.errors.empty(); }, std::chrono::minutes(61));
  ASSERT_THAT(host_.written, IsEmpty());
  clock_.RunFor(std::chrono::minutes(2));
  EXPECT_EQ(host_.written.size(), 1u);
}

TEST_F(DataCheckKeeperTest, TellsWhichReplicaDiffersFromMost) {
  keeper_.Start();
  Hear(1, 7);
  Hear(2, 7);
  EXPECT_THAT(keeper_.ListDiffering(), IsEmpty());
  Hear(3, 8);
  EXPECT_THAT(keeper_.ListDiffering(), ElementsAre(OnNode(3)));
  EXPECT_EQ(metrics_.Sum("quorate_differing_replicas"), 1);
  // Who does not lead leaves it to who does.
  host_.leaders[GroupId(kCheckedGroup)] = NodeId(2);
  EXPECT_THAT(keeper_.ListDiffering(), IsEmpty());
  host_.leaders[GroupId(kCheckedGroup)] = NodeId(1);
  // Nobody can say which of two is right.
  Hear(1, 7, 50);
  Hear(2, 9, 50);
  EXPECT_THAT(keeper_.ListDiffering(), ElementsAre(OnNode(1), OnNode(2)));
  Hear(3, 1, 40);  // late
  Hear(3, 9, 50);
  EXPECT_THAT(keeper_.ListDiffering(), ElementsAre(OnNode(1)));
}

}  // namespace
}  // namespace quorate
