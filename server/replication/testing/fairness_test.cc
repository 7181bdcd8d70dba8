// What one group does to another one of its node.
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "raft/config.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

using std::chrono::seconds;

class FairnessTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ReplicaSpec quick = cluster_.SpecOf(1, /*first_incarnation=*/200);
    quick.group = kQuick;
    quick.partition = 4;
    cluster_.node(1).SetReplicas({cluster_.SpecOf(1), quick});
    ASSERT_TRUE(cluster_.scheduler.RunUntil([&] {
      return cluster_.Leader() == 1 &&
             cluster_.node(1).host->TryLeaseGet(kQuick, "any").has_value();
    }));
  }

  static constexpr GroupId kQuick{8};
  TestCluster cluster_{1};
};

// Method: the apply loop stands still while one group commits 60 MiB, and then another one a single
// small write. Oracle: that is answered behind no more than what a group may hand over before any
// of it is applied, and not behind all that is there.
TEST_F(FairnessTest, slow_group_does_not_starve_others) {
  constexpr size_t kValueBytes = size_t{1} << 20;
  constexpr size_t kWrites = 60;
  TestNode& node = cluster_.node(1);
  node.apply_loop->Pause();
  std::vector<PendingAnswer<WriteAnswer>> large;
  for (size_t i = 0; i < kWrites; ++i) {
    large.push_back(cluster_.Put(1, {.key = std::to_string(i),
                                     .value = std::string(kValueBytes, 'x'),
                                     .timeout = seconds(60)}));
  }
  cluster_.scheduler.RunFor(seconds(1));
  internal::v1::Command command;
  command.mutable_put()->set_key("k");
  bool answered = false;
  size_t before = 0;
  node.host->Write(kQuick, std::move(command), {.deadline = cluster_.scheduler.Now() + seconds(60)},
                   [&](const absl::StatusOr<WriteAnswer>& answer) {
                     EXPECT_TRUE(answer.ok()) << answer.status();
                     answered = true;
                     for (const auto& each : large) {
                       before += each->answer.has_value() ? 1 : 0;
                     }
                   });
  cluster_.scheduler.RunFor(seconds(1));
  node.apply_loop->Resume();
  ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return answered; }));
  EXPECT_LE(before, raft::RaftConfig().unapplied_bytes_max / kValueBytes + 1);
  for (const auto& each : large) {
    EXPECT_TRUE(cluster_.Await(each).ok());
  }
}

// Node 1 leads groups that two more nodes follow, and one that needs nobody else.
class FairSharesTest : public ::testing::Test {
 protected:
  using Answer = std::shared_ptr<std::optional<absl::Status>>;

  void SetUp() override {
    for (uint64_t node = 1; node <= cluster_.size(); ++node) {
      std::vector<ReplicaSpec> specs;
      for (const GroupId group : kFollowed) {
        specs.push_back(SpecOf(group, node));
      }
      if (node == 1) {
        specs.push_back(SpecOf(kAlone, node));
        specs.back().members.resize(1);
      }
      cluster_.node(node).SetReplicas(std::move(specs));
    }
    AwaitLeaders();
  }
  void AwaitLeaders() {
    for (const GroupId group : {kFollowed[0], kFollowed[1], kFollowed[2], kAlone}) {
      ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return host().LeaderOf(group) == NodeId(1); }))
          << group.value();
    }
  }
  [[nodiscard]] ReplicaSpec SpecOf(GroupId group, uint64_t node) const {
    ReplicaSpec spec = cluster_.SpecOf(node, /*first_incarnation=*/100 * group.value());
    spec.group = group;
    return spec;
  }
  ReplicaHost& host() { return *cluster_.node(1).host; }

  Answer Put(GroupId group) {
    internal::v1::Command command;
    command.mutable_put()->set_key("k");
    command.mutable_put()->set_value(std::string(1000, 'v'));
    auto answer = std::make_shared<std::optional<absl::Status>>();
    host().Write(group, std::move(command), {.deadline = cluster_.scheduler.Now() + seconds(5)},
                 [answer](const absl::StatusOr<WriteAnswer>& got) { *answer = got.status(); });
    EXPECT_LE(host().Stats().pending_write_bytes, kBytesMax);
    return answer;
  }
  // Until it takes no more. Returns how many it took.
  size_t Flood(GroupId group) {
    for (size_t taken = 0; taken < kBytesMax / 1000; ++taken) {
      const Answer answer = Put(group);
      if (answer->has_value()) {
        EXPECT_EQ(ReasonOf(**answer), kv::v1::REASON_QUEUE_FULL) << **answer;
        return taken;
      }
    }
    ADD_FAILURE() << "it took everything";
    return 0;
  }

  static constexpr size_t kBytesMax = size_t{256} << 10;
  static constexpr GroupId kAlone{8};
  static constexpr GroupId kFollowed[] = {GroupId(3), GroupId(4), GroupId(5)};
  TestCluster cluster_{3, {.pending_write_bytes_max = kBytesMax}};
};

// Method: groups that miss their followers are flooded, one after the other, until each refuses.
// Oracle: meanwhile the one that misses nobody takes all that it is given; the bound holds for all
// together; and when the flood is over nothing of it is left, so a second one gets as far.
TEST_F(FairSharesTest, APartitionRefusesForItsOwnLoadNotForThatOfOthers) {
  cluster_.Isolate(2);
  cluster_.Isolate(3);
  const size_t alone = Flood(kFollowed[0]);
  for (const GroupId group : kFollowed) {
    EXPECT_GT(group == kFollowed[0] ? alone : Flood(group), 0u);
    std::vector<Answer> answers;
    for (int i = 0; i < 10; ++i) {
      answers.push_back(Put(kAlone));
    }
    cluster_.scheduler.RunFor(std::chrono::milliseconds(20));
    for (const Answer& answer : answers) {
      ASSERT_TRUE(answer->has_value());
      EXPECT_TRUE((*answer)->ok()) << **answer;
    }
  }
  cluster_.Heal(2);
  cluster_.Heal(3);
  cluster_.scheduler.RunFor(seconds(20));
  EXPECT_EQ(host().Stats().pending_write_bytes, 0u);
  AwaitLeaders();
  cluster_.Isolate(2);
  cluster_.Isolate(3);
  EXPECT_EQ(Flood(kFollowed[0]), alone);
}

}  // namespace
}  // namespace quorate::testing
