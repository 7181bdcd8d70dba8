// Changes of a keyspace's policy while it serves.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/cluster/state/state_lookup.h"
#include "server/node.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::seconds;

constexpr char kAltered[] = "altered";

class AlterTest : public testing::Test, protected WholeNodes {
 protected:
  explicit AlterTest(client::Replication replication = client::Replication::kQuorum,
                     uint32_t partitions = 1)
      : AlterTest(PolicyOf(replication, partitions), 4) {}
  AlterTest(client::Policy policy, uint32_t machines)
      : WholeNodes(13, machines), policy_(std::move(policy)) {
    Found("first", 1);
    const auto created = Await<client::CreateKeyspaceResult>(
        [&](auto done) { client_.core().CreateKeyspace(kAltered, policy_, {}, done); });
    EXPECT_TRUE(created.ok()) << created.status;
    scheduler_.RunFor(seconds(2));
  }

  static client::Policy PolicyOf(client::Replication replication, uint32_t partitions) {
    client::Policy policy;
    policy.replication = replication;
    policy.partitions = partitions;
    policy.atomic = false;
    return policy;
  }
  client::AlterKeyspaceResult Alter(uint64_t policy_epoch = 0) {
    return Await<client::AlterKeyspaceResult>([&](auto done) {
      client_.core().AlterKeyspace(kAltered, policy_, policy_epoch, {}, done);
    });
  }
  // As machine `machine` has it.
  kv::v1::Keyspace Altered(uint32_t machine = 1) {
    return *cluster_.node(machine)->cluster_view()->keyspace(kAltered);
  }
  bool Owns(uint32_t machine) {
    const NodeId id = cluster_.node(machine)->identity().node_id;
    const kv::v1::Keyspace keyspace = Altered(machine);
    const auto& replicas = keyspace.partitions(0).replicas();
    return std::any_of(replicas.begin(), replicas.end(),
                       [id](const auto& replica) { return NodeId(replica.node_id()) == id; });
  }
  // Without it nothing goes on to the next step.
  uint32_t AnOwner() { return Owns(2) ? 2 : 3; }
  bool AwaitThrough() {
    return scheduler_.RunUntilTrue([this] { return !Altered().has_change(); }, seconds(60));
  }
  template <class Request>
  static void Head(uint32_t timeout_ms, Request* request) {
    request->mutable_header()->set_keyspace(kAltered);
    request->mutable_header()->set_timeout_ms(timeout_ms);
    request->set_key("k");
  }
  // At this machine and no other.
  absl::StatusOr<kv::v1::GetResponse> GetAt(uint32_t machine) {
    kv::v1::GetRequest request;
    Head(5000, &request);
    return Call<kv::v1::GetResponse>([&](auto done) {
      cluster_.node(machine)->key_value_service()->Call(CallContext(), request, std::move(done));
    });
  }
  absl::StatusOr<kv::v1::PutResponse> PutAt(uint32_t machine, const std::string& value) {
    kv::v1::PutRequest request;
    Head(5000, &request);
    request.set_value(value);
    return Call<kv::v1::PutResponse>([&](auto done) {
      cluster_.node(machine)->key_value_service()->Call(CallContext(), request, std::move(done));
    });
  }
  template <class Response, class Ask>
  absl::StatusOr<Response> Call(const Ask& ask) {
    auto answer = std::make_shared<std::optional<absl::StatusOr<Response>>>();
    ask([answer](absl::StatusOr<Response> got) { *answer = std::move(got); });
    EXPECT_TRUE(scheduler_.RunUntilTrue([&] { return answer->has_value(); }, seconds(6)));
    return answer->value_or(absl::UnknownError("no answer"));
  }
  void CutOff(uint32_t machine) {
    for (uint32_t other = 1; other <= cluster_.size(); ++other) {
      if (other != machine) {
        network_.CutBothWays(SimCluster::AddressOf(machine), SimCluster::AddressOf(other));
      }
    }
  }

  client::Policy policy_;
};

// Method: R = W = 2 becomes R = 1, W = 3 while the node that owns nothing is cut off; then a client
// writes through it. Oracle: the write is on all owners, since reads ask only one.
TEST_F(AlterTest, policy_change_fences_old_epoch) {
  uint32_t stranger = 1;
  while (Owns(stranger)) {
    ++stranger;
  }
  CutOff(stranger);
  policy_.read_quorum = client::QuorumSize::kOne;
  policy_.write_quorum = client::QuorumSize::kAll;
  ASSERT_TRUE(Alter().ok());
  const uint32_t witness = stranger == 1 ? 2 : 1;
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return !Altered(witness).has_change(); }, seconds(60)));
  ASSERT_LT(Altered(stranger).policy_epoch(), Altered(witness).policy_epoch());

  network_.HealAll();
  const auto written = PutAt(stranger, "new");
  ASSERT_TRUE(written.ok()) << written.status();
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    const auto read = GetAt(machine);
    ASSERT_TRUE(read.ok()) << machine << ": " << read.status();
    EXPECT_EQ(read->value(), "new") << machine;
  }
}

// What was written when W was one is on all owners before reads of one promise to see it.
TEST_F(AlterTest, NothingIsPromisedThatDoesNotHoldYet) {
  policy_.write_quorum = client::QuorumSize::kOne;
  ASSERT_TRUE(Alter().ok());
  ASSERT_TRUE(AwaitThrough());
  ASSERT_TRUE(Write(kAltered, "k", "v").ok());
  const uint32_t owner = AnOwner();
  cluster_.Crash(owner, CrashKind::kPowerLoss);
  policy_.write_quorum = client::QuorumSize::kQuorum;
  policy_.atomic = true;
  const auto begun = Alter();
  ASSERT_TRUE(begun.ok()) << begun.status;
  EXPECT_TRUE(begun.changed);
  EXPECT_TRUE(begun.keyspace.change.has_value());
  EXPECT_FALSE(Read(kAltered, "k").receipt.linearizable);
  ASSERT_TRUE(cluster_.Start(owner).ok());
  ASSERT_TRUE(AwaitThrough());
  scheduler_.RunFor(seconds(1));
  EXPECT_TRUE(Read(kAltered, "k").receipt.linearizable);
}

TEST_F(AlterTest, ItCanBeTurnedBackAndIsRefusedWhenOthersWereQuicker) {
  const uint64_t before = Altered().policy_epoch();
  const client::Policy was = policy_;
  cluster_.Crash(AnOwner(), CrashKind::kPowerLoss);
  policy_.write_quorum = client::QuorumSize::kAll;
  ASSERT_TRUE(Alter(before).ok());
  scheduler_.RunFor(seconds(20));
  EXPECT_TRUE(Altered().has_change()) << "somebody has not heard of it";
  client::Policy third = was;
  third.read_quorum = client::QuorumSize::kAll;
  std::swap(policy_, third);
  const auto refused = Alter();
  EXPECT_EQ(refused.outcome, client::Outcome::kNotDone);
  EXPECT_NE(refused.status.message().find("being altered"), std::string::npos) << refused.status;
  EXPECT_FALSE(Alter(before).ok());
  policy_ = was;
  policy_.write_quorum = client::QuorumSize::kQuorum;
  const auto back = Alter();
  ASSERT_TRUE(back.ok()) << back.status;
  EXPECT_FALSE(back.keyspace.change.has_value());
  EXPECT_EQ(back.keyspace.policy.write_quorum, client::QuorumSize::kQuorum);
}

class AlterManyTest : public AlterTest {
 protected:
  AlterManyTest() : AlterTest(client::Replication::kQuorum, 16) {}
};

// Owners are compared all the time, and some comparisons are under way when the policy changes.
TEST_F(AlterManyTest, WhatWasBeingComparedIsComparedAgain) {
  for (int i = 0; i < 6; ++i) {
    ASSERT_TRUE(Write(kAltered, "k" + std::to_string(i), "v").ok());
    policy_.write_quorum = i % 2 == 0 ? client::QuorumSize::kAll : client::QuorumSize::kQuorum;
    ASSERT_TRUE(Alter().ok());
    scheduler_.RunFor(std::chrono::milliseconds(100 * i));
    ASSERT_TRUE(AwaitThrough()) << i;
  }
}

class AlterSloppyTest : public AlterTest {
 protected:
  AlterSloppyTest() : AlterTest(Sloppy(), 5) {}
  static client::Policy Sloppy() {
    client::Policy policy = PolicyOf(client::Replication::kQuorum, 1);
    policy.on_partition = client::OnPartition::kSloppy;
    policy.write_quorum = client::QuorumSize::kOne;
    return policy;
  }
  uint32_t MetaLeader() {
    uint32_t machine = 1;
    while (machine < cluster_.size() &&
           cluster_.node(machine)->replica_host()->LeaderOf(kMetaGroup) !=
               cluster_.node(machine)->identity().node_id) {
      ++machine;
    }
    return machine;
  }
};

// Method: a write is known to one node alone, which reaches the meta group's leader, but not all
// owners. Oracle: the keyspace stays sloppy until all of them have the write.
TEST_F(AlterSloppyTest, leaving_sloppy_waits_for_hints) {
  uint32_t keeper = 1;
  while (Owns(keeper) || keeper == MetaLeader()) {
    ++keeper;
  }
  ASSERT_TRUE(PutAt(keeper, "before").ok());  // others know its clock now
  CutOff(keeper);
  scheduler_.RunFor(seconds(5));
  const auto written = PutAt(keeper, "v");
  ASSERT_TRUE(written.ok()) << written.status();
  const uint32_t leader = MetaLeader();
  network_.HealAll();
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    if (Owns(machine) && machine != leader) {
      network_.CutBothWays(SimCluster::AddressOf(keeper), SimCluster::AddressOf(machine));
    }
  }
  policy_.on_partition = client::OnPartition::kStrict;
  policy_.write_quorum = client::QuorumSize::kQuorum;
  ASSERT_TRUE(Alter().ok());
  scheduler_.RunFor(seconds(20));
  ASSERT_EQ(MetaLeader(), leader) << "the keeper could tell it nothing";
  ASSERT_TRUE(Altered(leader).has_change());
  EXPECT_FALSE(Altered(leader).change().catching_up()) << "by then nobody stands in any more";
  network_.HealAll();
  ASSERT_TRUE(AwaitThrough());
  EXPECT_EQ(Read(kAltered, "k").value, "v");
}

class AlterBufferedTest : public AlterTest {
 protected:
  AlterBufferedTest() : AlterTest(Buffered(), 8) {}

  static client::Policy Buffered() {
    client::Policy policy = PolicyOf(client::Replication::kQuorum, 1);
    policy.durability = client::Durability::kBuffered;
    return policy;
  }
  // Its own part in the meta group would sync its log in time.
  bool VotesInMeta(uint32_t machine) {
    const auto view = cluster_.node(1)->cluster_view();
    const auto& voters = view->state().meta_replicas();
    const NodeId id = cluster_.node(machine)->identity().node_id;
    return std::any_of(voters.begin(), voters.end(),
                       [id](const auto& voter) { return NodeId(voter.node_id()) == id; });
  }
};

// Method: an owner hears of a write only by being compared with the others. It loses power as soon
// as anybody has heard that the keyspace is fsynced, and then is the only owner that a node
// reaches. Oracle: it has the write, since one owner may answer for all by now.
TEST_F(AlterBufferedTest, fsync_holds_for_what_was_written_before) {
  cluster_.SetRepair(false);  // but for what the change asks for
  CrashAll(CrashKind::kProcess);
  StartAll();
  scheduler_.RunFor(seconds(5));
  uint32_t owner = 1;
  while (owner < cluster_.size() && (!Owns(owner) || VotesInMeta(owner))) {
    ++owner;
  }
  ASSERT_TRUE(Owns(owner) && !VotesInMeta(owner));
  CutOff(owner);
  ASSERT_TRUE(PutAt(owner % cluster_.size() + 1, "v").ok());  // not at the one that is alone
  network_.HealAll();
  policy_.durability = client::Durability::kFsync;
  policy_.read_quorum = client::QuorumSize::kOne;
  policy_.write_quorum = client::QuorumSize::kAll;
  ASSERT_TRUE(Alter().ok());
  ASSERT_TRUE(scheduler_.RunUntilTrue(
      [&] {
        for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
          if (!Altered(machine).has_change() && Altered(machine).policy_epoch() > 1) {
            return true;
          }
        }
        return false;
      },
      seconds(60)));
  cluster_.replication().held_at_start = false;
  cluster_.Crash(owner, CrashKind::kPowerLossWorst);
  scheduler_.RunFor(seconds(2));  // the others hear of it
  uint32_t client = 1;
  while (Owns(client)) {
    ++client;
  }
  ASSERT_FALSE(Altered(client).has_change());
  CutOff(owner);
  CutOff(client);
  network_.HealBothWays(SimCluster::AddressOf(owner), SimCluster::AddressOf(client));
  ASSERT_TRUE(cluster_.Start(owner).ok());
  scheduler_.RunFor(seconds(1));
  const auto read = GetAt(client);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->value(), "v");
}

class AlterRaftTest : public AlterTest {
 protected:
  AlterRaftTest() : AlterTest(client::Replication::kRaft) {}
};

TEST_F(AlterRaftTest, ReadsAndLeasesChangeWhileItServes) {
  ASSERT_TRUE(Write(kAltered, "k", "v").ok());
  EXPECT_EQ(Read(kAltered, "k").receipt.served_by, client::ServedBy::kLeaderReadIndex);
  policy_.lease = client::LeaseUse::kOn;
  ASSERT_TRUE(Alter().ok());
  ASSERT_TRUE(AwaitThrough());
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(Read(kAltered, "k").receipt.served_by, client::ServedBy::kLeaderLease);
  policy_.lease = client::LeaseUse::kOff;
  ASSERT_TRUE(Alter().ok());
  ASSERT_TRUE(AwaitThrough());
  EXPECT_EQ(Read(kAltered, "k").receipt.served_by, client::ServedBy::kLeaderReadIndex);
  policy_.replicas = 5;
  const auto refused = Alter();
  EXPECT_EQ(refused.outcome, client::Outcome::kNotDone);
}

// Method: all machines lose power at once, in each mode and after each change. Oracle: while writes
// are synced nothing is lost, and nobody takes an earlier loss of power for one that could have
// cost something; otherwise nobody leads, since acknowledged writes may be gone.
TEST_F(AlterRaftTest, durability_changes_while_it_serves) {
  const auto lose_power = [this] {
    CrashAll(CrashKind::kPowerLoss);
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      ASSERT_TRUE(cluster_.Start(machine).ok());
    }
  };
  ASSERT_TRUE(Write(kAltered, "k", "v1").ok());
  lose_power();
  ASSERT_EQ(Read(kAltered, "k").value, "v1");
  policy_.durability = client::Durability::kBuffered;
  ASSERT_TRUE(Alter().ok());
  ASSERT_TRUE(AwaitThrough());
  CrashAll(CrashKind::kProcess);
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    ASSERT_TRUE(cluster_.Start(machine).ok());
  }
  ASSERT_TRUE(Write(kAltered, "k", "v2").ok()) << "the loss of power was before";
  policy_.durability = client::Durability::kFsync;
  ASSERT_TRUE(Alter().ok());
  ASSERT_TRUE(AwaitThrough());
  ASSERT_TRUE(Write(kAltered, "k", "v3").ok());
  lose_power();
  EXPECT_EQ(Read(kAltered, "k").value, "v3");
  policy_.durability = client::Durability::kBuffered;
  ASSERT_TRUE(Alter().ok());
  ASSERT_TRUE(AwaitThrough());
  ASSERT_TRUE(Write(kAltered, "k", "v4").ok());
  lose_power();
  EXPECT_FALSE(Read(kAltered, "k").ok());
}

}  // namespace
}  // namespace quorate::sim
