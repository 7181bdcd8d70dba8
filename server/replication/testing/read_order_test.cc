// Reads that say they are linearizable, one after the other, while replicas write and apply at
// paces of their own: none shows a state that is older than what one before it has shown.
#include <functional>
#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr GroupId kReadGroup(TestCluster::kGroup);

kv::v1::Condition IfAbsent() {
  kv::v1::Condition condition;
  condition.set_if_absent(true);
  return condition;
}

// Led by node 1. Values of "k" grow.
class ReadOrderTest : public ::testing::Test {
 protected:
  // Keeps what the node commits from being applied there, or lets it go on.
  using Hold = std::function<void(TestNode& node, bool holds)>;
  static void HoldApplying(TestNode& node, bool holds) {
    holds ? node.apply_loop->Pause() : node.apply_loop->Resume();
  }
  static void HoldFsync(TestNode& node, bool holds) {
    holds ? node.writer->Hold() : node.writer->Release();
  }

  void SetUp() override {
    cluster_.Begin();
    ASSERT_TRUE(cluster_.Await(cluster_.Put(1, {.key = "k", .value = "1"})).ok());
    ASSERT_TRUE(cluster_.AwaitConvergence());
  }

  // As of the leader's index, which was asked for after the read began.
  ReadAnswer ReadAtFollower(uint64_t node, uint64_t index) {
    auto read = std::make_shared<Pending<ReadAnswer>>();
    cluster_.node(node).host->GetApplied(
        kReadGroup, "k", index, {.deadline = cluster_.scheduler.Now() + seconds(5)},
        [read](absl::StatusOr<ReadAnswer> answer) { read->answer = std::move(answer); });
    const auto answer = cluster_.Await(read);
    EXPECT_TRUE(answer.ok()) << answer.status();
    return answer.value_or(ReadAnswer());
  }

  void ExpectNoOlderUnderLease(uint64_t node, const ReadAnswer& earlier) {
    const auto later = cluster_.node(node).host->TryLeaseGet(kReadGroup, "k");
    ASSERT_TRUE(later.has_value());
    EXPECT_GE(later->value, earlier.value);
    ExpectNoOlder(*later, earlier.applied_index);
  }

  // Of a ReadAnswer, WriteAnswer or PageAnswer. Returns its position.
  template <class Answer>
  uint64_t ExpectNoOlder(const Answer& answer, uint64_t position) {
    EXPECT_EQ(answer.group, kReadGroup);
    EXPECT_EQ(answer.era, cluster_.SpecOf(1).era);
    EXPECT_GE(answer.applied_index, position);
    return answer.applied_index;
  }

  void ReadAtFollowerThenAtSlowLeader(const Hold& hold);
  void ReadAtFormerLeaderThenAtSlowSuccessor(const Hold& hold);

  TestCluster cluster_{3};
};

void ReadOrderTest::ReadAtFollowerThenAtSlowLeader(const Hold& hold) {
  const auto index = cluster_.Await(cluster_.Get(1, ""));
  ASSERT_TRUE(index.ok()) << index.status();
  hold(cluster_.node(1), true);
  const auto write = cluster_.Put(1, {.key = "k", .value = "2"});
  // More than a tick and less than a lease: all that the leader may tell is told.
  cluster_.scheduler.RunFor(milliseconds(200));
  const ReadAnswer shown = ReadAtFollower(2, index->applied_index);
  ExpectNoOlderUnderLease(1, shown);
  EXPECT_FALSE(write->answer.has_value());
  hold(cluster_.node(1), false);
  EXPECT_TRUE(cluster_.Await(write).ok());
  // With nothing else to tell, the followers learn of it soon.
  cluster_.scheduler.RunFor(milliseconds(50));
  EXPECT_EQ(ReadAtFollower(2, 0).value, "2");
}

TEST_F(ReadOrderTest, NoFollowerIsAheadOfALeaderThatAppliesSlowly) {
  ReadAtFollowerThenAtSlowLeader(HoldApplying);
}

TEST_F(ReadOrderTest, NoFollowerIsAheadOfALeaderWhoseFsyncIsSlow) {
  ReadAtFollowerThenAtSlowLeader(HoldFsync);
}

// The first read was confirmed while node 1 led, and is served when it follows.
void ReadOrderTest::ReadAtFormerLeaderThenAtSlowSuccessor(const Hold& hold) {
  HoldApplying(cluster_.node(1), true);
  const auto late = cluster_.Get(1, "k", seconds(30));
  cluster_.scheduler.RunFor(milliseconds(5));
  cluster_.node(1).host->TransferLeadership(kReadGroup, NodeId(2),
                                            {.deadline = cluster_.scheduler.Now() + seconds(5)},
                                            [](const absl::Status&) {});
  ASSERT_TRUE(cluster_.scheduler.RunUntil(
      [&] { return cluster_.node(2).host->TryLeaseGet(kReadGroup, "k").has_value(); }));
  ASSERT_FALSE(late->answer.has_value());
  hold(cluster_.node(2), true);
  const auto write = cluster_.Put(2, {.key = "k", .value = "2", .timeout = seconds(30)});
  cluster_.scheduler.RunFor(milliseconds(200));
  HoldApplying(cluster_.node(1), false);
  const auto shown = cluster_.Await(late);
  ASSERT_TRUE(shown.ok()) << shown.status();
  ExpectNoOlderUnderLease(2, *shown);
  EXPECT_FALSE(write->answer.has_value());
  hold(cluster_.node(2), false);
  EXPECT_TRUE(cluster_.Await(write).ok());
}

TEST_F(ReadOrderTest, NoLateAnswerIsAheadOfASuccessorThatAppliesSlowly) {
  ReadAtFormerLeaderThenAtSlowSuccessor(HoldApplying);
}

TEST_F(ReadOrderTest, NoLateAnswerIsAheadOfASuccessorWhoseFsyncIsSlow) {
  ReadAtFormerLeaderThenAtSlowSuccessor(HoldFsync);
}

// The position that lease reads load is there before anybody hears of the write.
TEST_F(ReadOrderTest, ALeaseReadWithinAWritesAnswerIsNotBehindIt) {
  internal::v1::Command command;
  command.mutable_put()->set_key("k");
  command.mutable_put()->set_value("2");
  ReplicaHost& host = *cluster_.node(1).host;
  bool answered = false;
  host.Write(kReadGroup, std::move(command), {.deadline = cluster_.scheduler.Now() + seconds(5)},
             [&](const absl::StatusOr<WriteAnswer>& write) {
               answered = true;
               ASSERT_TRUE(write.ok()) << write.status();
               const auto read = host.TryLeaseGet(kReadGroup, "k");
               ASSERT_TRUE(read.has_value());
               EXPECT_EQ(read->value, "2");
               ExpectNoOlder(*read, ExpectNoOlder(*write, 1));
             });
  EXPECT_TRUE(cluster_.scheduler.RunUntil([&] { return answered; }));
}

TEST_F(ReadOrderTest, EveryAnswerTellsItsPosition) {
  const auto id = MakeRequestId('a', 1, 1);
  const auto write = cluster_.Await(cluster_.Put(1, {.key = "k", .value = "2", .id = id}));
  ASSERT_TRUE(write.ok()) << write.status();
  const uint64_t first = ExpectNoOlder(*write, 1);
  const auto refused =
      cluster_.Await(cluster_.Put(1, {.key = "k", .value = "3", .condition = IfAbsent()}));
  ASSERT_TRUE(refused.ok() && refused->result.condition_false());
  uint64_t last = ExpectNoOlder(*refused, first + 1);
  const auto repeated = cluster_.Await(cluster_.Put(1, {.key = "k", .value = "2", .id = id}));
  ASSERT_TRUE(repeated.ok() && repeated->repeated);
  last = ExpectNoOlder(*repeated, last + 1);
  const auto read = cluster_.Await(cluster_.Get(1, "absent"));
  ASSERT_TRUE(read.ok()) << read.status();
  last = ExpectNoOlder(*read, last);
  const auto many = cluster_.Await(cluster_.GetMany(1, {"absent", "k"}));
  ASSERT_TRUE(many.ok()) << many.status();
  for (const ReadAnswer& each : *many) {
    last = ExpectNoOlder(each, last);
  }
  const auto page =
      cluster_.Await(cluster_.ReadPage(1, {.begin = "", .end = "", .limit = 1, .bytes_max = 1}));
  ASSERT_TRUE(page.ok()) << page.status();
  last = ExpectNoOlder(*page, last);
  ExpectNoOlder(ReadAtFollower(2, last), last);
}

// Before anything is applied there anew.
TEST_F(ReadOrderTest, AfterAStartThePositionIsThatOfTheData) {
  const auto position = [this] {
    const HostStats figures = cluster_.node(3).host->Stats();
    return figures.replicas.empty() ? 0 : figures.replicas.front().applied_index;
  };
  const uint64_t before = position();
  EXPECT_GT(before, 0u);
  cluster_.node(3).Stop();
  cluster_.Isolate(3);  // nothing is applied that would tell a position
  cluster_.node(3).Start();
  EXPECT_TRUE(cluster_.scheduler.RunUntil([&] { return position() == before; }));
}

}  // namespace
}  // namespace quorate::testing
