// What hundreds of groups send each other on one link, whose queue drops what does not fit.
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kMiB = size_t{1} << 20;
constexpr uint64_t kGroups = 24;
constexpr uint64_t kNodes = 3;

class ManyGroupsTest : public ::testing::Test {
 protected:
  ManyGroupsTest() {
    for (uint64_t id = 1; id <= kNodes; ++id) {
      nodes_.push_back(
          std::make_unique<TestNode>(NodeId(id), &scheduler_, ReplicaHost::Options{}, nullptr));
      nodes_.back()->send_raft = std::bind_front(&ManyGroupsTest::Send, this, NodeId(id));
      nodes_.back()->Start();
      SetReplicas(id, 1);
    }
    EXPECT_TRUE(scheduler_.RunUntil([this] {
      for (uint64_t group = 1; group <= kGroups; ++group) {
        if (!nodes_[0]->host->TryLeaseGet(GroupId(group), "k")) {
          return false;
        }
      }
      return true;
    }));
  }
  ~ManyGroupsTest() override {
    for (auto& node : nodes_) {
      node->Stop();
    }
  }

  // Groups from `first` on have a replica there. Node 1 leads all of them.
  void SetReplicas(uint64_t node, uint64_t first) {
    std::vector<ReplicaSpec> specs;
    for (uint64_t group = first; group <= kGroups; ++group) {
      ReplicaSpec spec;
      spec.group = GroupId(group);
      for (uint64_t id = 1; id <= kNodes; ++id) {
        spec.members.emplace_back(ReplicaId(1000 * group + id), NodeId(id));
      }
      spec.self = ReplicaId(1000 * group + node);
      spec.keyspace_id = 1;
      spec.keyspace = "k";
      spec.partition = group;
      spec.era = 1;
      specs.push_back(std::move(spec));
    }
    nodes_[node - 1]->SetReplicas(std::move(specs));
  }

  // A link takes 100 MiB/s, and a queue of 16 MiB before it. As the real one does, it drops a whole
  // envelope that finds no room.
  void Send(NodeId from, NodeId to, std::vector<internal::v1::RaftMessage> messages) {
    size_t bytes = 0;
    for (const auto& message : messages) {
      bytes += message.ByteSizeLong();
    }
    Link& link = links_[{from, to}];
    if (link.bytes + bytes > 16 * kMiB) {
      ++dropped_;
      return;
    }
    bytes_sent_ += bytes;
    link.bytes += bytes;
    link.free_at =
        std::max(link.free_at, scheduler_.Now()) + microseconds(bytes * 1'000'000 / (100 * kMiB));
    network_.PostAt(link.free_at + microseconds(300),
                    [this, &link, from, to, bytes, messages = std::move(messages)]() mutable {
                      link.bytes -= bytes;
                      TestNode& node = *nodes_[to.value() - 1];
                      if (node.up()) {
                        node.host->StepRaft(from, std::move(messages));
                      }
                    });
  }

  // One to each of these groups, at one moment. False: not all were done in time.
  bool WriteToEach(uint64_t first, uint64_t last, size_t bytes) {
    const auto done = std::make_shared<uint64_t>(0);
    for (uint64_t group = first; group <= last; ++group) {
      internal::v1::Command command;
      command.mutable_put()->set_key("k");
      command.mutable_put()->set_value(std::string(bytes, 'v'));
      nodes_[0]->host->Write(
          GroupId(group), std::move(command), {.deadline = scheduler_.Now() + seconds(20)},
          [done](const absl::StatusOr<WriteAnswer>& answer) { *done += answer.ok() ? 1 : 0; });
    }
    return scheduler_.RunUntil([&] { return *done == last - first + 1; }, seconds(20));
  }
  // Of groups from `first` on that have all on a node that node 1 has.
  [[nodiscard]] bool HasCaughtUp(uint64_t node, uint64_t first) {
    std::map<GroupId, uint64_t> applied;
    for (const ReplicaStats& figures : nodes_[0]->host->Stats().replicas) {
      applied[figures.group] = figures.applied_index;
    }
    uint64_t caught_up = 0;
    for (const ReplicaStats& figures : nodes_[node - 1]->host->Stats().replicas) {
      caught_up +=
          figures.group >= GroupId(first) && figures.applied_index >= applied[figures.group] ? 1
                                                                                             : 0;
    }
    return caught_up == kGroups - first + 1;
  }

  struct Link {
    size_t bytes = 0;
    MonotonicTime free_at;
  };

  ManualScheduler scheduler_;
  ManualLoop network_{&scheduler_};
  std::map<std::pair<NodeId, NodeId>, Link> links_;
  std::vector<std::unique_ptr<TestNode>> nodes_;
  uint64_t dropped_ = 0;
  size_t bytes_sent_ = 0;
};

TEST_F(ManyGroupsTest, LargeWritesToAllOfThemAtOnceAreDone) {
  EXPECT_TRUE(WriteToEach(1, kGroups, kMiB));
  EXPECT_EQ(dropped_, 0u);
}

// Method: a node returns to groups that all have more for it than the link's queue holds together.
// Oracle: it has all as soon as the link has carried it once; nothing is lost or sent again.
TEST_F(ManyGroupsTest, ANodeThatWasAwayCatchesUpAtTheRateOfTheLink) {
  nodes_[2]->Stop();
  ASSERT_TRUE(WriteToEach(1, kGroups, kMiB));
  scheduler_.RunFor(seconds(2));
  dropped_ = 0;
  bytes_sent_ = 0;
  nodes_[2]->Start();
  EXPECT_TRUE(scheduler_.RunUntil([this] { return HasCaughtUp(3, 1); }, seconds(3)));
  EXPECT_EQ(dropped_, 0u);
  EXPECT_LT(bytes_sent_, (kGroups + 4) * kMiB);
}

// Method: half of the replicas of a node that is well vanish with entries on their way to them,
// more than may be under way to one node. Oracle: the other half still gets its own.
TEST_F(ManyGroupsTest, ReplicasThatNeverAnswerTakeNoRoomFromOthers) {
  SetReplicas(3, kGroups / 2 + 1);
  ASSERT_TRUE(WriteToEach(1, kGroups / 2, kMiB));
  ASSERT_TRUE(WriteToEach(kGroups / 2 + 1, kGroups, kMiB));
  EXPECT_TRUE(scheduler_.RunUntil([this] { return HasCaughtUp(3, kGroups / 2 + 1); }, seconds(5)));
}

}  // namespace
}  // namespace quorate::testing
