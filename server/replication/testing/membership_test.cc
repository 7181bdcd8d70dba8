// Replicas that come and go while the group serves.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "raft/configuration.h"
#include "raft/raft_node.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate {
namespace {

using std::chrono::seconds;
using testing::TestCluster;

ReplicaId ReplicaOn(uint64_t node) { return ReplicaId(100 + node); }

std::vector<ReplicaId> ReplicasOn(const std::set<uint64_t>& nodes) {
  std::vector<ReplicaId> replicas;
  for (const uint64_t node : nodes) {
    replicas.push_back(ReplicaOn(node));
  }
  return replicas;
}

// Nodes 1 to 3 found the group; more wait for a replica. Placements are given to the nodes by hand,
// as the cluster layer does.
class MembershipTest : public ::testing::Test {
 protected:
  explicit MembershipTest(size_t nodes = 4) : cluster_(nodes) {
    for (const uint64_t node : {1, 2, 3}) {
      cluster_.node(node).SetReplicas({SpecOf(node, {1, 2, 3}, {}, 1)});
    }
    cluster_.AwaitLeader();
  }

  // On `owners`; with `coming` a move to these is under way.
  [[nodiscard]] ReplicaSpec SpecOf(uint64_t node, const std::set<uint64_t>& owners,
                                   const std::set<uint64_t>& coming, uint64_t epoch) const {
    ReplicaSpec spec = cluster_.SpecOf(node);
    spec.members.clear();
    for (const uint64_t owner : owners) {
      spec.members.emplace_back(ReplicaOn(owner), NodeId(owner));
    }
    for (const uint64_t newcomer : coming) {
      if (!owners.contains(newcomer)) {
        spec.members.emplace_back(ReplicaOn(newcomer), NodeId(newcomer));
      }
    }
    spec.founding = epoch == 1;
    spec.moving = !coming.empty();
    spec.target_voters = ReplicasOn(coming);
    spec.placement_epoch = epoch;
    return spec;
  }

  // Tells all nodes that are up.
  void Place(const std::set<uint64_t>& owners, const std::set<uint64_t>& coming, uint64_t epoch) {
    for (uint64_t node = 1; node <= cluster_.size(); ++node) {
      if (!cluster_.node(node).up()) {
        continue;
      }
      const bool owns = owners.contains(node) || coming.contains(node);
      cluster_.node(node).SetReplicas(owns ? std::vector{SpecOf(node, owners, coming, epoch)}
                                           : std::vector<ReplicaSpec>());
    }
  }

  // Runs until some node tells that the voters are these.
  bool AwaitSettled(const std::set<uint64_t>& owners, uint64_t epoch) {
    return cluster_.scheduler.RunUntil([&] {
      for (uint64_t node = 1; node <= cluster_.size(); ++node) {
        if (cluster_.node(node).settled_epoch == epoch &&
            cluster_.node(node).settled_voters == ReplicasOn(owners)) {
          return true;
        }
      }
      return false;
    });
  }

  void Put(const std::string& key, const std::string& value) {
    absl::Status last;
    for (int attempt = 0; attempt < 50; ++attempt) {
      const uint64_t leader = cluster_.AwaitLeader();
      last = cluster_.Await(cluster_.Put(leader, {.key = key, .value = value})).status();
      if (last.ok()) {
        return;
      }
    }
    FAIL() << last;
  }

  std::string Read(const std::string& key) {
    for (int attempt = 0; attempt < 50; ++attempt) {
      if (const auto read = cluster_.Await(cluster_.Get(cluster_.AwaitLeader(), key)); read.ok()) {
        return read->value;
      }
    }
    return "(no answer)";
  }

  // The leader's own view of its voters.
  std::set<uint64_t> Voters() {
    std::set<uint64_t> nodes;
    cluster_.node(cluster_.AwaitLeader())
        .host->Inspect(
            [&](const ReplicaSpec&, const raft::RaftNode& node, const auto&, const auto&) {
              for (const ReplicaId voter : node.Status().configuration.voters) {
                nodes.insert(voter.value() - 100);
              }
            });
    return nodes;
  }

  TestCluster cluster_;
};

TEST_F(MembershipTest, AReplicaMovesWhileTheGroupServes) {
  Put("before", "1");
  Place({1, 2, 3}, {1, 2, 4}, 2);
  Put("during", "2");
  ASSERT_TRUE(AwaitSettled({1, 2, 4}, 2));
  Place({1, 2, 4}, {}, 3);
  Put("after", "3");
  // The new replica carries its weight: with 2 away it makes the majority.
  cluster_.Isolate(2);
  Put("without-2", "4");
  EXPECT_EQ(Voters(), (std::set<uint64_t>{1, 2, 4}));
  for (const auto& [key, value] :
       {std::pair("before", "1"), {"during", "2"}, {"after", "3"}, {"without-2", "4"}}) {
    EXPECT_EQ(Read(key), value);
  }
  EXPECT_TRUE(cluster_.Status(3, false).empty()) << "the replica that left is still there";
}

TEST_F(MembershipTest, TheLeaderItselfLeaves) {
  ASSERT_EQ(cluster_.Leader(), 1u);
  Put("k", "v");
  Place({1, 2, 3}, {2, 3, 4}, 2);
  ASSERT_TRUE(AwaitSettled({2, 3, 4}, 2));
  EXPECT_NE(cluster_.AwaitLeader(1), 1u);
  Place({2, 3, 4}, {}, 3);
  EXPECT_EQ(Read("k"), "v");
}

// Method: looks at what readers see of the leader's lease at the moment in which an entry that
// changes the membership leaves for the first time.
TEST_F(MembershipTest, NoLeaseIsShownWhenAConfigurationLeaves) {
  const auto shows_lease = [&] {
    return cluster_.node(1).host->TryLeaseGet(GroupId(TestCluster::kGroup), "k").has_value();
  };
  std::set<uint64_t> changes;
  cluster_.on_message = [&](const internal::v1::RaftMessage& message) {
    for (const auto& entry : message.append_request().entries()) {
      if (entry.kind() == static_cast<uint32_t>(raft::EntryKind::kConfig) &&
          changes.insert(entry.index()).second) {
        EXPECT_FALSE(shows_lease()) << "entry " << entry.index();
      }
    }
  };
  ASSERT_TRUE(shows_lease());
  Place({1, 2, 3}, {1, 2, 4}, 2);
  ASSERT_TRUE(AwaitSettled({1, 2, 4}, 2));
  EXPECT_EQ(changes.size(), 3u) << "a learner, the joint configuration, what follows it";
  EXPECT_TRUE(cluster_.scheduler.RunUntil(shows_lease, seconds(1)));
}

TEST_F(MembershipTest, ANewcomerThatIsAwayStopsNothingAndIsWaitedFor) {
  cluster_.Isolate(4);
  Place({1, 2, 3}, {1, 2, 4}, 2);
  cluster_.scheduler.RunFor(seconds(10));
  Put("k", "v");
  EXPECT_EQ(Voters(), (std::set<uint64_t>{1, 2, 3}));
  cluster_.Heal(4);
  EXPECT_TRUE(AwaitSettled({1, 2, 4}, 2));
}

TEST_F(MembershipTest, ACancelledMoveLeavesTheOldReplicas) {
  cluster_.Isolate(4);
  Place({1, 2, 3}, {1, 2, 4}, 2);
  cluster_.scheduler.RunFor(seconds(5));
  Place({1, 2, 4}, {1, 2, 3}, 3);  // the other way round
  ASSERT_TRUE(AwaitSettled({1, 2, 3}, 3));
  Place({1, 2, 3}, {}, 4);
  cluster_.Heal(4);
  Put("k", "v");
  EXPECT_EQ(Voters(), (std::set<uint64_t>{1, 2, 3}));
}

TEST_F(MembershipTest, AFinishedMoveCanBeTurnedBack) {
  Place({1, 2, 3}, {1, 2, 4}, 2);
  ASSERT_TRUE(AwaitSettled({1, 2, 4}, 2));
  Place({1, 2, 4}, {1, 2, 3}, 3);
  ASSERT_TRUE(AwaitSettled({1, 2, 3}, 3));
  EXPECT_EQ(Voters(), (std::set<uint64_t>{1, 2, 3}));
}

TEST_F(MembershipTest, ALeaderWithAnOldWishDoesNotUndoANewerOne) {
  // All but node 2 hear of a move and that it was cancelled; then 2 leads with the first wish.
  cluster_.node(2).SetReplicas({SpecOf(2, {1, 2, 3}, {1, 2, 4}, 2)});
  for (const uint64_t node : {1, 3}) {
    cluster_.node(node).SetReplicas({SpecOf(node, {1, 2, 4}, {1, 2, 3}, 3)});
  }
  ASSERT_TRUE(AwaitSettled({1, 2, 3}, 3));
  auto moved = std::make_shared<std::optional<absl::Status>>();
  cluster_.node(1).host->TransferLeadership(
      GroupId(TestCluster::kGroup), NodeId(2), {.deadline = cluster_.scheduler.Now() + seconds(5)},
      [moved](absl::Status status) { *moved = std::move(status); });
  ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return moved->has_value(); }));
  ASSERT_TRUE((*moved)->ok()) << **moved;
  EXPECT_EQ(cluster_.AwaitLeader(1), 2u);
  cluster_.node(4).SetReplicas({SpecOf(4, {1, 2, 3}, {1, 2, 4}, 2)});
  cluster_.scheduler.RunFor(seconds(5));
  EXPECT_EQ(Voters(), (std::set<uint64_t>{1, 2, 3}));
  EXPECT_NE(cluster_.node(2).settled_epoch, 2u);
}

TEST_F(MembershipTest, GoesOnAfterEveryoneWasRestarted) {
  Put("k", "v");
  Place({1, 2, 3}, {1, 2, 4}, 2);
  cluster_.scheduler.RunFor(std::chrono::milliseconds(150));
  for (uint64_t node = 1; node <= 4; ++node) {
    cluster_.node(node).Stop();
  }
  for (uint64_t node = 1; node <= 4; ++node) {
    cluster_.node(node).Start();
  }
  EXPECT_TRUE(AwaitSettled({1, 2, 4}, 2));
  EXPECT_EQ(Read("k"), "v");
}

// The log of a group's only voter may be cut back to before the others came, and says then that
// there is nobody to ask. Only its data, once it is on the disk, shows that this is not so.
TEST_F(MembershipTest, WhoIsNoLongerTheOnlyVoterKnowsItFromItsData) {
  const auto flushed = [this] { return cluster_.node(1).data->FlushedIndex(ReplicaOn(1)); };
  Place({1, 2, 3}, {1}, 2);
  ASSERT_TRUE(AwaitSettled({1}, 2));
  Place({1}, {}, 3);
  Put("k", "v");
  const raft::LogIndex alone(cluster_.Status(1, false).at(0).applied_index());
  cluster_.scheduler.RunFor(seconds(5));
  EXPECT_EQ(flushed(), raft::LogIndex()) << "nobody else votes";
  Place({1}, {1, 4}, 4);
  ASSERT_TRUE(AwaitSettled({1, 4}, 4));
  EXPECT_TRUE(cluster_.scheduler.RunUntil([&] { return flushed() > alone; }, seconds(1)));
}

// Method: the group's only replica is to move. The newcomer is lost at the moment in which the
// entry leaves by which both decide together. Oracle: on a cancel, the old one goes on with all it
// has, and the newcomer changes nothing when it returns.
TEST(OneReplicaTest, KeepsItsVoteWhenTheMoveIsTurnedBackInTheMiddle) {
  TestCluster cluster(2);
  const auto spec_of = [&cluster](uint64_t node, uint64_t epoch, ReplicaId target) {
    ReplicaSpec spec = cluster.SpecOf(node);
    spec.joined = {ReplicaOn(2)};
    spec.moving = true;
    spec.target_voters = {target};
    spec.placement_epoch = epoch;
    return spec;
  };
  const auto put = [&cluster](const std::string& value) {
    cluster.AwaitLeader();
    return cluster.Await(cluster.Put(1, {.key = "k", .value = value})).status();
  };
  ReplicaSpec alone = cluster.SpecOf(1);
  alone.members.resize(1);
  cluster.node(1).SetReplicas({alone});
  ASSERT_TRUE(put("1").ok());

  bool lost = false;
  cluster.on_message = [&](const internal::v1::RaftMessage& message) {
    for (const auto& entry : message.append_request().entries()) {
      const auto configuration = raft::DecodeConfiguration(entry.payload());
      if (!lost && configuration.ok() && !configuration->outgoing.empty()) {
        lost = true;
        cluster.Isolate(2);
      }
    }
  };
  cluster.node(1).SetReplicas({spec_of(1, 2, ReplicaOn(2))});
  cluster.node(2).SetReplicas({spec_of(2, 2, ReplicaOn(2))});
  ASSERT_TRUE(cluster.scheduler.RunUntil([&] { return lost; }));
  cluster.scheduler.RunFor(seconds(60));
  EXPECT_EQ(cluster.Leader(), 0u);

  cluster.node(1).SetReplicas({spec_of(1, 3, ReplicaOn(1))});
  ASSERT_TRUE(cluster.scheduler.RunUntil([&] { return cluster.node(1).settled_epoch == 3; }));
  EXPECT_TRUE(put("2").ok());
  cluster.Heal(2);
  cluster.scheduler.RunFor(seconds(10));
  EXPECT_TRUE(put("3").ok());
  EXPECT_EQ(cluster.Leader(), 1u);
}

class TransferTest : public MembershipTest {
 protected:
  absl::Status Transfer(uint64_t from, uint64_t to, Duration timeout = seconds(5)) {
    auto done = std::make_shared<std::optional<absl::Status>>();
    cluster_.node(from).host->TransferLeadership(
        GroupId(TestCluster::kGroup), NodeId(to), {.deadline = cluster_.scheduler.Now() + timeout},
        [done](absl::Status status) { *done = std::move(status); });
    EXPECT_TRUE(cluster_.scheduler.RunUntil([&] { return done->has_value(); }));
    return **done;
  }
};

TEST_F(TransferTest, HandsOverToTheNodeThatWasNamed) {
  EXPECT_TRUE(Transfer(1, 3).ok());
  EXPECT_EQ(cluster_.AwaitLeader(1), 3u);
  EXPECT_TRUE(Transfer(3, 3).ok()) << "it leads already";
}

TEST_F(TransferTest, SaysWhomToAskAndWhatIsWrong) {
  const absl::Status elsewhere = Transfer(2, 3);
  EXPECT_EQ(ReasonOf(elsewhere), kv::v1::REASON_NOT_LEADER) << elsewhere;
  const absl::Status nobody = Transfer(1, 4);
  EXPECT_EQ(ReasonOf(nobody), kv::v1::REASON_INVALID_FIELD) << nobody;
  EXPECT_THAT(std::string(nobody.message()), ::testing::HasSubstr("node 4 cannot take over"));
}

TEST_F(TransferTest, EndsWhenTheTargetDoesNotAnswer) {
  cluster_.Isolate(3);
  const MonotonicTime begin = cluster_.scheduler.Now();
  const absl::Status late = Transfer(1, 3);
  EXPECT_EQ(ReasonOf(late), kv::v1::REASON_DEADLINE) << late;
  EXPECT_LE(cluster_.scheduler.Now() - begin, seconds(1));
  EXPECT_TRUE(cluster_.Await(cluster_.Put(1, {.key = "k", .value = "v"})).ok());
}

TEST_F(TransferTest, EndsWhenTheHostStops) {
  cluster_.Isolate(3);
  auto done = std::make_shared<std::optional<absl::Status>>();
  cluster_.node(1).host->TransferLeadership(
      GroupId(TestCluster::kGroup), NodeId(3), {.deadline = cluster_.scheduler.Now() + seconds(5)},
      [done](absl::Status status) { *done = std::move(status); });
  cluster_.scheduler.RunFor(std::chrono::milliseconds(50));
  cluster_.node(1).Stop();
  ASSERT_TRUE(done->has_value());
  EXPECT_FALSE((*done)->ok());
}

// A leader may commit with this acknowledgement, so the simulator's checkers must know of it.
TEST(RemovedReplicaTest, ItsLastAcknowledgementIsShownToTheWatcher) {
  const auto acknowledged = [](const internal::v1::RaftMessage& message) -> uint64_t {
    return message.from() == ReplicaOn(2).value() ? message.append_response().match_index() : 0;
  };
  uint64_t shown = 0;
  uint64_t sent = 0;
  ReplicaHost::Options options;
  options.watch_messages = [&](const internal::v1::RaftMessage& message, const auto&, const auto&) {
    shown = std::max(shown, acknowledged(message));
  };
  TestCluster cluster(3, options);
  cluster.Begin();
  cluster.on_message = [&](const internal::v1::RaftMessage& message) {
    sent = std::max(sent, acknowledged(message));
  };
  testing::TestNode& follower = cluster.node(2);
  follower.log_loop->Pause();
  ASSERT_TRUE(cluster.Await(cluster.Put(1, {.key = "k", .value = "v"})).ok());
  const uint64_t before = shown;

  // The worker learns in one turn that the entry is durable and that the replica must go.
  follower.log_loop->Resume();
  follower.SetReplicas({});
  cluster.scheduler.RunFor(seconds(1));
  ASSERT_GT(sent, before);
  EXPECT_EQ(shown, sent);
}

}  // namespace
}  // namespace quorate
