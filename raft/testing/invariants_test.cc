// Each invariant is shown what breaks it: a check that nothing fails proves nothing. What is put
// together here no group could come to, so the replicas are made one by one.
#include "raft/testing/invariants.h"

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "raft/configuration.h"
#include "raft/testing/memory_log.h"
#include "raft/testing/test_cluster.h"

namespace quorate::raft {
namespace {

using std::chrono::milliseconds;
using testing::Contains;
using testing::IsEmpty;

Configuration Voters(const std::vector<uint64_t>& ids) {
  Configuration configuration;
  for (const uint64_t id : ids) {
    configuration.voters.emplace_back(id);
  }
  return configuration;
}

Entry Command(uint64_t index, uint64_t term, const std::string& payload) {
  return {.term = Term(term),
          .index = LogIndex(index),
          .kind = EntryKind::kCommand,
          .payload = std::make_shared<const std::string>(payload)};
}

// What a disk holds of it, besides the log.
HardState InTerm(uint64_t term, ReplicaId voted_for = {}, uint64_t life = 0, uint64_t cured = 0) {
  return {.term = Term(term),
          .voted_for = voted_for,
          .commit = LogIndex(),
          .life = life,
          .cured = cured};
}

// One replica with its disk. Messages go nowhere.
class Lone {
 public:
  Lone(uint64_t id, const Configuration& base, const HardState& state = {},
       const std::vector<Entry>& entries = {})
      : id_(id), log_(base) {
    log_.Write(state, entries);
    config_.self = id_;
    node_ = std::make_unique<RaftNode>(config_, &log_, LogIndex(), kNow);
  }

  // Possible for an only voter.
  void Lead(int proposals) {
    node_->Campaign(kNow);
    Run();
    ASSERT_EQ(node_->role(), Role::kLeader);
    for (int i = 0; i < proposals; ++i) {
      ASSERT_TRUE(node_->Propose(std::make_shared<const std::string>("x"), kNow).ok());
    }
    Run();
  }
  void Run() {
    while (node_->HasReady()) {
      const Ready ready = node_->TakeReady();
      log_.Write(ready.hard_state, ready.entries);
      node_->OnPersisted(ready.persist_token, kNow);
      if (!ready.committed_entries.empty()) {
        node_->OnApplied(ready.committed_entries.back().index);
      }
    }
  }

  [[nodiscard]] RaftNode& node() { return *node_; }
  [[nodiscard]] const MemoryLog& log() const { return log_; }
  [[nodiscard]] std::vector<Entry> Entries() const {
    return *log_.Entries(LogIndex(1), log_.LastIndex(), SIZE_MAX);
  }
  [[nodiscard]] ReplicaView View() const { return {id_, node_.get(), &log_}; }
  [[nodiscard]] ReplicaView Down() const { return {id_, nullptr, &log_}; }
  // Nobody can look into its disk.
  [[nodiscard]] ReplicaView Gone() const { return {id_, nullptr, nullptr}; }

  static constexpr MonotonicTime kNow{std::chrono::seconds(100)};

 private:
  const ReplicaId id_;
  RaftConfig config_;
  MemoryLog log_;
  std::unique_ptr<RaftNode> node_;
};

class InvariantsTest : public testing::Test {
 protected:
  void Check(const std::vector<ReplicaView>& views) { invariants_.Check(views, Lone::kNow); }
  // The names of what was found.
  [[nodiscard]] std::set<std::string> Broken() const {
    std::set<std::string> names;
    for (const std::string& line : invariants_.violations()) {
      names.insert(line.substr(0, line.find(':')));
    }
    return names;
  }
  static Message From(uint64_t id, uint64_t term, MessageBody body) {
    return {.from = ReplicaId(id), .to = ReplicaId(9), .term = Term(term), .body = std::move(body)};
  }

  Invariants invariants_{Voters({1})};
};

TEST_F(InvariantsTest, ASoundGroupOfOneBreaksNothing) {
  Lone one(1, Voters({1}));
  Check({one.View()});
  one.Lead(3);
  Check({one.View()});
  EXPECT_THAT(Broken(), IsEmpty());
  EXPECT_EQ(invariants_.LastCommitted(), LogIndex(4));
  ASSERT_NE(invariants_.CommittedEntry(LogIndex(4)), nullptr);
  EXPECT_EQ(*invariants_.CommittedEntry(LogIndex(4))->payload, "x");
  EXPECT_EQ(invariants_.CommittedEntry(LogIndex(5)), nullptr);
}

TEST_F(InvariantsTest, election_safety) {
  Lone one(1, Voters({1}));
  Lone two(2, Voters({2}));
  one.Lead(0);
  two.Lead(0);
  Check({one.View(), two.View()});
  EXPECT_THAT(Broken(), Contains("election_safety"));
}

TEST_F(InvariantsTest, log_matching) {
  const Lone one(1, Voters({1}), InTerm(1), {Command(1, 1, "a")});
  const Lone two(2, Voters({1}), InTerm(1), {Command(1, 1, "b")});
  Check({one.View(), two.View()});
  EXPECT_THAT(Broken(), Contains("log_matching"));
}

TEST_F(InvariantsTest, leader_append_only) {
  Lone longer(1, Voters({1}));
  Lone shorter(1, Voters({1}));
  longer.Lead(2);
  shorter.Lead(0);
  Check({longer.View()});
  Check({shorter.View()});
  EXPECT_THAT(Broken(), Contains("leader_append_only"));
}

TEST_F(InvariantsTest, leader_completeness) {
  Lone one(1, Voters({1}));
  one.Lead(2);
  Check({one.View()});
  Lone later(2, Voters({2}), InTerm(7));
  later.Lead(0);
  Check({one.View(), later.View()});
  EXPECT_THAT(Broken(), Contains("leader_completeness"));
}

TEST_F(InvariantsTest, commit_agreement) {
  Lone one(1, Voters({1}));
  Lone two(2, Voters({2}), InTerm(7));
  one.Lead(0);
  two.Lead(0);
  Check({one.View(), two.View()});
  EXPECT_THAT(Broken(), Contains("commit_agreement"));
}

// Its leader counts as committed what only its own disk holds.
TEST_F(InvariantsTest, quorum_log) {
  invariants_ = Invariants(Voters({1, 2, 3}));
  Lone one(1, Voters({1}));
  const Lone two(2, Voters({1, 2, 3}));
  const Lone three(3, Voters({1, 2, 3}));
  one.Lead(1);
  Check({one.View(), two.Down(), three.Down()});
  EXPECT_THAT(Broken(), Contains("quorum_log"));
}

TEST_F(InvariantsTest, QuorumLogCountsWhatWasDurableOnReplicasThatAreGone) {
  for (const bool two_had_it : {true, false}) {
    invariants_ = Invariants(Voters({1, 2, 3}));
    Lone one(1, Voters({1}));
    one.Lead(1);
    const Lone two(2, Voters({1, 2, 3}), InTerm(1),
                   two_had_it ? one.Entries() : std::vector<Entry>());
    const Lone three(3, Voters({1, 2, 3}));
    Check({two.View(), three.View()});
    Check({one.View(), two.Gone(), three.Gone()});
    EXPECT_EQ(Broken().contains("quorum_log"), !two_had_it);
  }
}

TEST_F(InvariantsTest, QuorumLogExcusesWhatADiskHasLostAndNothingLater) {
  for (const bool told : {true, false}) {
    invariants_ = Invariants(Voters({1, 2, 3}));
    Lone one(1, Voters({1}));
    one.Lead(1);
    const Lone two(2, Voters({1, 2, 3}), InTerm(1), one.Entries());
    const Lone three(3, Voters({1, 2, 3}));
    Check({one.View(), two.Down(), three.Down()});
    EXPECT_FALSE(Broken().contains("quorum_log"));
    const Lone emptied(2, Voters({1, 2, 3}));
    invariants_.OnStart(ReplicaId(2), LogIndex());
    if (told) {
      invariants_.OnLoss(ReplicaId(2));
    }
    Check({one.View(), emptied.Down(), three.Down()});
    EXPECT_EQ(Broken().contains("quorum_log"), !told);
    ASSERT_TRUE(one.node().Propose(std::make_shared<const std::string>("x"), Lone::kNow).ok());
    one.Run();
    Check({one.View(), emptied.Down(), three.Down()});
    EXPECT_THAT(Broken(), Contains("quorum_log"));
  }
}

TEST_F(InvariantsTest, one_change) {
  const auto change = [](uint64_t index, const Configuration& to) {
    return Entry{.term = Term(1),
                 .index = LogIndex(index),
                 .kind = EntryKind::kConfig,
                 .payload = std::make_shared<const std::string>(EncodeConfiguration(to))};
  };
  const Lone one(1, Voters({1}), InTerm(1),
                 {change(1, Voters({1, 2})), change(2, Voters({1, 2, 3}))});
  Check({one.View()});
  EXPECT_THAT(Broken(), Contains("one_change"));
}

TEST_F(InvariantsTest, ACommitCountsThoughWhoSawItDiesWhileItSendsTheNextChange) {
  std::vector<Entry> changes;
  for (const Configuration& to : {Voters({1, 2}), Voters({1, 2, 3})}) {
    changes.push_back({.term = Term(1),
                       .index = LogIndex(changes.size() + 1),
                       .kind = EntryKind::kConfig,
                       .payload = std::make_shared<const std::string>(EncodeConfiguration(to))});
  }
  HardState first_committed = InTerm(1);
  first_committed.commit = LogIndex(1);
  const Lone one(1, Voters({1}), first_committed, changes);
  const Lone two(2, Voters({1}), InTerm(1), changes);
  invariants_.OnSendWithinStep(one.View());
  Check({one.Down(), two.View()});
  EXPECT_THAT(Broken(), IsEmpty());
}

TEST_F(InvariantsTest, config_from_log) {
  const Lone one(1, Voters({1, 2}));
  Check({one.View()});
  EXPECT_THAT(Broken(), Contains("config_from_log"));
}

TEST_F(InvariantsTest, state_machine_safety) {
  Lone one(1, Voters({1}));
  one.Lead(2);
  Check({one.View()});
  invariants_.OnApply(ReplicaId(1), one.Entries()[0]);
  EXPECT_THAT(Broken(), IsEmpty());
  invariants_.OnApply(ReplicaId(1), one.Entries()[2]);
  EXPECT_THAT(Broken(), Contains("state_machine_safety"));
}

TEST_F(InvariantsTest, term_monotonic) {
  const Lone before(1, Voters({1}), InTerm(5));
  const Lone after(1, Voters({1}), InTerm(4));
  Check({before.View()});
  Check({after.View()});
  EXPECT_THAT(Broken(), Contains("term_monotonic"));
}

TEST_F(InvariantsTest, lease_exclusion) {
  Lone one(1, Voters({1}));
  Lone two(2, Voters({2}), InTerm(7));
  one.Lead(1);
  two.Lead(0);
  ASSERT_TRUE(one.node().CurrentLease(Lone::kNow));
  Check({one.View(), two.View()});
  EXPECT_THAT(Broken(), Contains("lease_exclusion"));
}

TEST_F(InvariantsTest, lease_shows_newest) {
  Lone one(1, Voters({1}));
  const Lone two(2, Voters({1}));
  one.Lead(1);
  ReplicaView holder = one.View();
  ReplicaView other = two.View();
  holder.applied = other.applied = LogIndex(2);
  Check({holder, other});
  EXPECT_THAT(Broken(), IsEmpty());
  other.applied = LogIndex(3);
  invariants_.CheckLeases({holder, other}, Lone::kNow);
  EXPECT_THAT(Broken(), Contains("lease_shows_newest"));
}

// The follower went quiet in another group, of which its leader is not.
TEST_F(InvariantsTest, quiet_caught_up) {
  TestGroup group;
  group.initial = Voters({1, 2, 3});
  group.quiet_after = milliseconds(100);
  TestCluster busier(group);
  TestCluster other(group);
  for (TestCluster* const cluster : {&busier, &other}) {
    for (const uint64_t id : cluster->ids()) {
      cluster->Start(id);
    }
    cluster->Campaign(1);
    cluster->DeliverAll();
    if (cluster == &busier) {
      ASSERT_TRUE(cluster->Propose(1, "x").ok());
    }
    cluster->Run(std::chrono::seconds(1));
    ASSERT_TRUE(cluster->node(1).quiet());
    ASSERT_TRUE(cluster->node(2).quiet());
  }
  invariants_ = Invariants(group.initial);
  Check({{ReplicaId(1), &busier.node(1), &busier.disk(1)},
         {ReplicaId(2), &other.node(2), &other.disk(2)}});
  EXPECT_THAT(Broken(), Contains("quiet_caught_up"));
}

// --- Messages ---

TEST_F(InvariantsTest, durable_promise) {
  const MemoryLog empty;
  const HardState durable = InTerm(4);
  invariants_.OnSend(From(1, 4, HeartbeatRequest()), empty, durable);
  EXPECT_THAT(Broken(), IsEmpty());
  AppendResponse accepted;
  accepted.accepted = true;
  accepted.match_index = LogIndex(1);
  const std::vector<Message> lies = {From(1, 5, HeartbeatRequest()),
                                     From(1, 4, VoteResponse{.granted = true}),
                                     From(1, 4, accepted)};
  for (const Message& lie : lies) {
    invariants_ = Invariants(Voters({1}));
    invariants_.OnSend(lie, empty, durable);
    EXPECT_THAT(Broken(), Contains("durable_promise")) << KindName(lie.body);
  }
}

TEST_F(InvariantsTest, returning_helps_none) {
  Message vote = From(1, 4, VoteResponse{.granted = true});
  vote.life = 2;
  vote.cured = 1;
  invariants_.OnSend(vote, MemoryLog(), InTerm(4, vote.to, 2, 1));
  EXPECT_THAT(Broken(), Contains("returning_helps_none"));
}

TEST_F(InvariantsTest, vote_implies_up_to_date) {
  MemoryLog log;
  // The last one is of the candidate itself, which leads by now.
  log.Write(InTerm(4), {Command(1, 1, "x"), Command(2, 3, "x"), Command(3, 4, "x")});
  for (const uint64_t last_term : {3, 2}) {
    invariants_ = Invariants(Voters({1}));
    Message ask = From(9, 4, VoteRequest{.last_index = LogIndex(2), .last_term = Term(last_term)});
    ask.to = ReplicaId(1);
    invariants_.OnSend(ask, log, InTerm(4));
    invariants_.OnSend(From(1, 4, VoteResponse{.granted = true}), log, InTerm(4, ReplicaId(9)));
    EXPECT_EQ(Broken().contains("vote_implies_up_to_date"), last_term == 2);
    // It left only when the disk had the next leader's entry, too, of which nobody was told yet.
    MemoryLog later = log;
    later.Write(InTerm(5), {Command(4, 5, "x")});
    invariants_ = Invariants(Voters({1}));
    invariants_.OnSend(ask, log, InTerm(4));
    invariants_.OnSend(From(1, 4, VoteResponse{.granted = true}), later, InTerm(4, ReplicaId(9)));
    EXPECT_EQ(Broken().contains("vote_implies_up_to_date"), last_term == 2);
  }
}

// One entry may always be under way, however large: one that was seen in a log.
TEST_F(InvariantsTest, bounded) {
  TestGroup group;
  group.initial = Voters({1, 2});
  group.inflight_bytes_max = 100;
  TestCluster cluster(group);
  cluster.Start(1);
  cluster.Start(2);
  cluster.Campaign(1);
  cluster.DeliverAll();
  ASSERT_TRUE(cluster.Propose(1, std::string(10'000, 'x')).ok());
  ASSERT_THAT(cluster.invariants().violations(), IsEmpty());
  ReplicaView never_looked_into{ReplicaId(1), &cluster.node(1), &cluster.disk(1)};
  never_looked_into.changed = false;
  Check({never_looked_into});
  EXPECT_THAT(Broken(), Contains("bounded"));
}

}  // namespace
}  // namespace quorate::raft
