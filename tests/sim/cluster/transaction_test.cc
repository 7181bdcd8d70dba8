// Transactions across partitions, on whole nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/src/watch/watch_call.h"
#include "fmt/format.h"
#include "server/transactions/finished_attempts.h"
#include "tests/sim/cluster/meta_call.h"
#include "tests/sim/cluster/transacting_nodes.h"

namespace quorate::sim {
namespace {

using ::testing::HasSubstr;

class TransactionTest : public TransactingNodes {};

TEST_F(TransactionTest, AppliesEveryKindOfStepAcrossKeyspaces) {
  const client::WriteResult before = Write("c", "gone", "x");
  const auto result = Transact({Add("a", "k", 5),
                                Add("b", "k", 7),
                                Get("b"),
                                Get("c", "absent"),
                                {"c", {.kind = Kind::kDelete, .key = "gone"}},
                                {"c", {.kind = Kind::kTouch, .key = "k", .ttl = 60 * kSecond}},
                                {"three", {.kind = Kind::kPut, .key = "new", .value = "v"}},
                                Check("three", "0")});
  ASSERT_TRUE(result.ok()) << result.status;
  EXPECT_EQ(result.operations[0].number, 5);
  EXPECT_EQ(result.operations[1].number, 7);
  EXPECT_EQ(result.operations[1].version, Read("b", "k").version);
  EXPECT_EQ(result.operations[2].value, "0") << "a get sees the state before the transaction";
  EXPECT_TRUE(result.operations[3].absent());
  EXPECT_TRUE(result.operations[4].existed);
  EXPECT_GT(result.operations[4].version, before.version);
  EXPECT_EQ(result.operations[5].version, Read("c", "k").version);
  EXPECT_TRUE(Read("c", "k").ttl.has_value());
  EXPECT_TRUE(Read("c", "gone").absent());
  EXPECT_EQ(Read("three", "new").value, "v");
  scheduler_.RunFor(kBriefly);
  EXPECT_TRUE(AllAreFinished());
}

TEST_F(TransactionTest, ACommitRecordGoesWithTheNextCommitOrSoonAfter) {
  scheduler_.RunFor(kSecond);
  const auto index = [](const auto& result) {
    return result.operations.at(0).receipt.position.value().applied_index;
  };
  const uint64_t first = index(Transact({Add("a"), Add("b")}));
  scheduler_.RunFor(kBriefly / 10);
  EXPECT_EQ(index(Transact({Add("a")})), first + 1);
  EXPECT_FALSE(HasRecord("a"));
  ASSERT_TRUE(Transact({Add("a"), Add("b")}).ok() && HasRecord("a"));
  scheduler_.RunFor(kBriefly);
  EXPECT_FALSE(HasRecord("a"));
}

TEST_F(TransactionTest, AFalseConditionAnywhereAppliesNothingAndIsNamed) {
  const std::vector<std::string> names = {"a", "b", "c"};
  for (const std::string& name : names) {
    const auto result = Transact({Add("a"), Add("b"), Add("c"), Check(name, "other")});
    EXPECT_EQ(result.outcome, client::Outcome::kNotDone);
    EXPECT_EQ(result.reason, client::Reason::kConditionFalse);
    EXPECT_EQ(result.failed_step, 3U);
    EXPECT_EQ(result.operations[3].current_value, "0");
    scheduler_.RunFor(kBriefly);
    EXPECT_TRUE(AllAreFinished()) << name;
    for (const std::string& each : names) {
      EXPECT_EQ(Read(each, "k").value, "0");
    }
  }
}

TEST_F(TransactionTest, ARetryGetsTheFirstAnswerWhetherOrNotItsConditionsStillHold) {
  for (const std::vector<Step>& steps : {std::vector{Add("a"), Add("b"), Check("b", "0")},
                                         std::vector{Add("a"), Add("b"), Get("b")}}) {
    const auto first = Transact(steps);
    const auto again = Transact(steps, first.request_id);
    ASSERT_TRUE(first.ok() && again.ok()) << again.status;
    EXPECT_EQ(again.operations[1].number, first.operations[1].number);
    EXPECT_EQ(again.operations[2].value, first.operations[2].value);
    EXPECT_EQ(Read("b", "k").value, std::to_string(first.operations[1].number));
  }
}

TEST_F(TransactionTest, RefusesBadInputBeforeItLogsAnything) {
  Create("leaderless", {.replication = client::Replication::kQuorum, .partitions = 1});
  const Step large{"c", {.kind = Kind::kPut, .key = "k", .value = std::string(2 << 20, 'v')}};
  const auto index = [this] { return Read("b", "k").receipt.position.value().applied_index; };
  const uint64_t before = index();
  for (const auto& [last, why] :
       {std::pair(std::vector(255, Get("b")), "must be 1 to 256"),
        std::pair(std::vector{Add("b")}, "operations[2].increment.key: is written twice"),
        std::pair(std::vector{large}, "operations[2].put.value"),
        std::pair(std::vector{Get("leaderless")}, "transactions need replication = raft"),
        std::pair(std::vector{Get("missing")}, "no keyspace is named missing")}) {
    std::vector steps{Add("a"), Add("b")};
    steps.insert(steps.end(), last.begin(), last.end());
    const auto result = Transact(steps);
    EXPECT_EQ(result.outcome, client::Outcome::kNotDone);
    EXPECT_THAT(std::string(result.status.message()), HasSubstr(why));
  }
  EXPECT_EQ(index(), before);
}

TEST_F(TransactionTest, ReadsAreLimitedOverAllPartitions) {
  for (const char* name : {"a", "b", "c"}) {
    ASSERT_TRUE(Write(name, "large", std::string(600 << 10, 'v')).ok());
  }
  for (const char* other : {"a", "c"}) {
    const auto result = Transact({Add("a"), Add("b"), Get("b", "large"), Get(other, "large")});
    EXPECT_EQ(result.exact_reason(), client::ExactReason::kAnswerTooLarge) << result.status;
    EXPECT_EQ(Read("b", "k").value, "0");
  }
}

// Each round crashes a node one event later, until the transaction has left no trace by then.
TEST_F(TransactionTest, ACrashAtAnyStepAppliesAllOrNothingAndLeavesNoLock) {
  const std::vector steps{Add("three"), Add("b"), Add("c"), Get("a")};
  int applied = 0;
  int undone = 0;
  for (const char* victim : {"three", "b", "a"}) {
    for (int events = 0, ended = 0; ended < 3; ++events) {
      ASSERT_TRUE(Transact(steps).ok());  // wakes the groups
      Until([&] { return AllAreFinished(); });
      ++applied;
      const uint32_t machine = LeaderOf(victim);
      const Pending pending = Begin(steps, {.timeout = kBriefly});
      for (int i = 0; i < events; ++i) {
        const bool was_open = !pending->has_value();
        scheduler_.RunOne();
        if (was_open && pending->has_value() && i + 1 < events) {  // on to the last release
          scheduler_.RunFor(FinishedAttempts::kReleaseAfter - std::chrono::milliseconds(2));
        }
      }
      ended += pending->has_value() && AllAreFinished() ? 1 : 0;
      cluster_.Crash(machine, CrashKind::kPowerLoss);
      const auto first = End(pending);
      Revive(machine);
      const std::string value = Read("three", "k").value;
      const bool is_applied = value == std::to_string(applied + 1);
      ASSERT_NE(first.outcome, is_applied ? client::Outcome::kNotDone : client::Outcome::kDone);
      ASSERT_EQ(Read("b", "k").value, value) << victim << " after " << events;
      ASSERT_EQ(Read("c", "k").value, value) << victim << " after " << events;
      undone += is_applied ? 0 : 1;
      ASSERT_EQ(Transact(steps, first.request_id).operations[2].number, ++applied);
    }
  }
  EXPECT_GT(undone, 10);
  EXPECT_GT(cluster_.Sum("quorate_transactions_recovered_total"), 10U);
}

TEST_F(TransactionTest, AnIntentBlocksOnlyItsOwnKeyAndIsNamedWhileItIsStuck) {
  ASSERT_TRUE(Write("b", "before", "v").ok() && Write("b", "last", "v").ok());
  const uint32_t primary = LeavePrepared({Add("b"), Add("b", "key that is absent")});
  EXPECT_THAT(std::string(Read("b", "k", kBriefly).status.message()), HasSubstr("had locked"));
  EXPECT_FALSE(Read("b", "key that is absent", kBriefly).absent());
  const auto stale = Await<client::GetResult>(
      [&](auto done) { client_.core().Get("b", "k", {.read = client::ReadMode::kBounded}, done); });
  EXPECT_EQ(stale.value, "0");
  EXPECT_FALSE(stale.receipt.linearizable);
  std::vector<client::Outcome> puts(3, client::Outcome::kUnknown);  // they may share a log entry
  for (size_t i = 0; i < puts.size(); ++i) {
    client_.core().Put("b", i == 1 ? "k" : "x" + KeyOf(static_cast<int>(i)), "v",
                       {.timeout = kBriefly}, [&puts, i](auto put) { puts[i] = put.outcome; });
  }
  scheduler_.RunFor(kSecond);
  EXPECT_THAT(puts, testing::ElementsAre(client::Outcome::kDone, client::Outcome::kNotDone,
                                         client::Outcome::kDone));
  for (const bool reverse : {false, true}) {
    const client::ScanPage page = Scan({.end = "x"}, reverse);
    ASSERT_EQ(page.entries.size(), 1U) << page.status;
    EXPECT_EQ(page.entries[0].key, reverse ? "last" : "before");
    EXPECT_NE(page.next_page_token, "");
    EXPECT_FALSE(Scan({.prefix = "k"}, reverse).ok());
  }
  scheduler_.RunFor(6 * kSecond);
  auto tasks = Tasks();
  std::erase_if(tasks,
                [](auto& task) { return task.kind != client::ClusterTaskKind::kTransaction; });
  ASSERT_EQ(tasks.size(), 1U);
  EXPECT_TRUE(tasks[0].stuck);
  EXPECT_EQ(tasks[0].keyspace, "b");
  EXPECT_THAT(tasks[0].waits_for, HasSubstr("partition 0 of a"));
  EXPECT_GE(cluster_.Sum("quorate_transaction_lock_age_seconds"), 6U);

  std::optional<client::WriteResult> put;
  client_.core().Put("b", "k", "9", {.timeout = kTimeout}, [&put](auto done) { put = done; });
  scheduler_.RunFor(kBriefly);
  Revive(primary);
  Until([&] { return put.has_value(); });
  EXPECT_EQ(put.value().attempts, 1) << "the node proposes it again";
  EXPECT_EQ(Read("b", "k").value, "9");
}

TEST_F(TransactionTest, OneThatQueuesForAStuckKeyHoldsUpNobodyAtItsOtherKeys) {
  LeavePrepared({Add("b")});
  const Pending stuck = Begin({Add("three"), Add("c", "free"), Add("b")}, {.timeout = kTimeout});
  scheduler_.RunFor(kBriefly);
  const MonotonicTime began = scheduler_.Now();
  EXPECT_TRUE(Transact({Add("three"), Add("c", "free")}).ok());
  EXPECT_LT(scheduler_.Now() - began, kBriefly);
  EXPECT_EQ(End(stuck).reason, client::Reason::kOverloaded);
}

TEST_F(TransactionTest, AFollowersRedirectDoesNotHideThatAKeyIsLocked) {
  LeavePrepared({Add("b"), Add("three")});
  EXPECT_THAT(std::string(Read("three", "k", 5 * kSecond).status.message()), HasSubstr("locked"));
}

TEST_F(TransactionTest, ACommitIsReadEverywhereOnceItIsReadAnywhere) {
  const auto watch = client_.core().Watch("b", {}, {});
  std::vector<std::string> watched;
  const std::function<void()> next = [&] {
    watch->Next([&](const client::WatchUpdate& update) {
      for (const client::WatchEvent& event : update.events) {
        watched.push_back(event.value);
      }
      if (update.ok()) {
        next();
      }
    });
  };
  next();
  Until([&] { return watched.size() == 2; });  // the key, and "ready"
  const uint32_t participant = LeaveCommitted();
  EXPECT_EQ(Read("a", "k").value, "1");
  const uint32_t primary = LeaderOf("a");
  cluster_.Crash(primary, CrashKind::kPowerLoss);
  ASSERT_TRUE(cluster_.Start(participant).ok());
  EXPECT_FALSE(Read("b", "k", 3 * kSecond).ok());
  Revive(primary);
  EXPECT_EQ(Read("b", "k").value, "1");
  Until([&] { return std::ranges::count(watched, "1") != 0; });
  watch->Cancel();
  scheduler_.RunFor(kSecond);
}

TEST_F(TransactionTest, ASharedLockAdmitsReadsAndTouchesAndKeepsItsKeyFromExpiring) {
  for (const char* key : {"k", "other"}) {
    ASSERT_TRUE(Await<client::WriteResult>([&](auto done) {
                  client_.core().Put("b", key, "0", {.ttl = 3 * kSecond}, done);
                }).ok());
  }
  const uint32_t primary = LeavePrepared({Check("b", "0")});
  const auto touch = [this] {
    return Await<client::WriteResult>([&](auto done) {
      client_.core().Touch("b", "k", {.timeout = kBriefly, .ttl = kSecond}, done);
    });
  };
  EXPECT_TRUE(Transact({Add("c"), Check("b", "0")}).ok());
  EXPECT_EQ(Write("b", "k", "1", kBriefly).outcome, client::Outcome::kNotDone);
  EXPECT_EQ(Scan({}).entries.size(), 2U);
  EXPECT_TRUE(touch().ok());
  scheduler_.RunFor(5 * kSecond);
  EXPECT_EQ(cluster_.Sum("quorate_expired_records_total"), 1U) << "the other key";
  EXPECT_EQ(Read("b", "k").value, "0");
  EXPECT_FALSE(Scan({}).ok()) << "it would hide the key";
  EXPECT_FALSE(touch().ok()) << "it is too late to keep it";
  Revive(primary);
  Until([&] { return cluster_.Sum("quorate_expired_records_total") == 2; });
}

TEST_F(TransactionTest, LocksTravelInASnapshot) {
  for (const char* key : {"large", "larger"}) {  // a short log would be sent whole
    ASSERT_TRUE(Write("b", key, std::string(size_t{1} << 20U, 'v')).ok());
  }
  const uint32_t primary = LeavePrepared({Add("b")});
  const uint32_t from = LeaderOf("b");
  const uint64_t snapshots = cluster_.Sum("quorate_snapshots_installed_total");
  ASSERT_TRUE(Await<client::DrainNodeResult>([&](auto done) {
                client_.core().DrainNode(IdOf(from), false, {.timeout = kTimeout}, done);
              }).ok());
  Until([&] { return LeaderOf("b") != 0 && LeaderOf("b") != from; });
  EXPECT_GT(cluster_.Sum("quorate_snapshots_installed_total"), snapshots);
  EXPECT_FALSE(Read("b", "k", kSecond).ok());
  Revive(primary);
  EXPECT_EQ(Read("b", "k").value, Read("a", "k").value);
}

// "b" asks the primary about its lock while the prepare in "c" is still on its way to the disk.
TEST_F(TransactionTest, ASlowAttemptIsNotAbortedInPart) {
  cluster_.machine(LeaderOf("c")).disk().SetExtraLogSync(2 * kSecond);
  EXPECT_TRUE(Transact({Add("a"), Add("b"), Add("c")}).ok());
  EXPECT_EQ(Read("b", "k").value, "1");
}

TEST_F(TransactionTest, ACommitThatOutlastsItsCallIsAppliedEverywhere) {
  cluster_.machine(LeaderOf("a")).disk().SetExtraLogSync(2 * kBriefly);
  EXPECT_EQ(End(Begin({Add("a"), Add("b")}, {.timeout = kBriefly})).outcome,
            client::Outcome::kUnknown);
  EXPECT_EQ(Read("b", "k").value, "1");
  EXPECT_EQ(Read("a", "k").value, "1");
}

TEST_F(TransactionTest, AnAttemptDoesNotCommitAfterAnotherLeaderHasAbortedIt) {
  const uint32_t coordinator = LeaderOf("three");
  const uint32_t slow = LeaderOf("c");
  cluster_.machine(slow).disk().SetExtraLogSync(std::chrono::milliseconds(2500));
  const Pending pending = Begin({Add("three"), Add("b"), Add("c")}, {.timeout = kTimeout});
  Until([&] { return HasRecord("b"); });
  HandOver(LeaderOf("b"));
  Until([&] { return !HasRecord("b"); });
  HandOver(coordinator);
  ASSERT_FALSE(HasRecord("c"));
  cluster_.machine(slow).disk().SetExtraLogSync({});
  EXPECT_TRUE(End(pending).ok());
  EXPECT_EQ(Read("b", "k").value, "1");
}

TEST_F(TransactionTest, ADroppedPrimaryIsKeptUntilItsTransactionsAreFinished) {
  const GroupId dropped = GroupOf("a");
  const uint32_t participant = LeaveCommitted();
  Node* const node = cluster_.node(LeaderOf("a"));
  const std::string hidden =
      fmt::format("a~{}", node->cluster_view()->keyspace("a")->keyspace_id());
  Drop("a");
  scheduler_.RunFor(15 * kSecond);
  ASSERT_EQ(node->cluster_view()->group(dropped.value()).keyspace->name(), hidden);
  EXPECT_EQ(node->cluster_view()->keyspace(hidden), nullptr);
  EXPECT_EQ(Await<client::ClusterStateResult>([&](auto done) {
              client_.core().GetClusterState({}, done);
            }).state.keyspaces.size(),
            3U);
  EXPECT_THAT(Tasks(), testing::Contains(testing::Field(
                           &client::ClusterTask::waits_for,
                           HasSubstr("`kvctl keyspace purge " + hidden + " --accept-loss`"))));
  Create("a", {.replicas = 1, .partitions = 1});
  ASSERT_TRUE(cluster_.Start(participant).ok());
  Until([&] { return node->cluster_view()->group(dropped.value()).keyspace == nullptr; });
  EXPECT_EQ(Read("b", "k").value, "1");
  EXPECT_TRUE(Read("a", "k").absent());
}

TEST_F(TransactionTest, ARetryIsAnsweredOnlyWhenTheFirstAttemptIsResolved) {
  const std::vector steps{Add("a"), Add("b"), Add("c"), Check("c", "0")};
  const Pending pending = Begin(steps, {.timeout = kBriefly});
  Until([&] { return HasRecord("a"); });
  const uint32_t participant = LeaderOf("b");
  cluster_.Crash(participant, CrashKind::kProcess);
  const auto id = End(pending).request_id;
  EXPECT_EQ(End(Begin(steps, {.timeout = 3 * kSecond, .request_id = id})).outcome,
            client::Outcome::kUnknown);
  Revive(participant);
  EXPECT_TRUE(Transact(steps, id).ok());
}

TEST_F(TransactionTest, AKeyspaceThatDecidedForNoOtherIsErasedAtOnceEvenIfItIsLost) {
  ASSERT_TRUE(Transact({Add("a"), Add("b")}).ok());
  Until([&] { return AllAreFinished(); });
  cluster_.Crash(LeaderOf("b"), CrashKind::kProcess);
  Drop("b");
  scheduler_.RunFor(kSecond);
  EXPECT_EQ(cluster_.node(LeaderOf("a"))->cluster_view()->group(GroupOf("b").value()).keyspace,
            nullptr);
}

// Once its partition is closed, the keyspace may be erased with any commit record that came later.
TEST_F(TransactionTest, NothingCommitsInAClosedPartition) {
  internal::v1::Command close;
  close.mutable_transaction()->set_kind(internal::v1::TransactionCommand::KIND_CLOSE);
  ASSERT_TRUE(Await<absl::StatusOr<WriteAnswer>>([&](auto done) {
                cluster_.node(LeaderOf("a"))
                    ->replica_host()
                    ->Write(GroupOf("a"), close, {.deadline = MonotonicTime::max()}, done);
              }).ok());
  EXPECT_EQ(End(Begin({Add("a"), Add("b")}, {})).outcome, client::Outcome::kNotDone);
  EXPECT_EQ(Read("b", "k").value, "0");
}

TEST_F(TransactionTest, PurgingALostPrimaryReleasesItsLocks) {
  LeavePrepared({Add("b")});
  Drop("a");
  kv::v1::PurgeKeyspaceRequest request;
  request.set_name("a");
  const auto purge = [&] {
    return Await<client::AdminResult<kv::v1::PurgeKeyspaceRequest>>(
        [&](auto done) { CallMetaLeader(&client_, request, kTimeout, done); });
  };
  EXPECT_THAT(std::string(purge().status.message()), HasSubstr("half applied"));
  EXPECT_FALSE(Read("b", "k", 2 * kSecond).ok());
  request.set_accept_loss(true);
  EXPECT_EQ(purge().response.keyspace_ids_size(), 1);
  EXPECT_EQ(Read("b", "k").value, "0");
  EXPECT_EQ(purge().response.keyspace_ids_size(), 0);
}

// A purge of "c" waits for this.
TEST_F(TransactionTest, AnIdleKeyspaceForgetsAnswersThatHoldTheValuesOfAnother) {
  const auto answers_in = [this](const std::string& keyspace) {
    const auto replicas = cluster_.node(LeaderOf(keyspace))->replica_host()->Stats().replicas;
    return std::ranges::find(replicas, GroupOf(keyspace), &ReplicaStats::group)->request_rows;
  };
  ASSERT_TRUE(Transact({Add("b"), Get("c")}).ok());
  scheduler_.RunFor(std::chrono::minutes(10));
  EXPECT_GT(answers_in("b"), 0U);
  scheduler_.RunFor(std::chrono::minutes(5) + (2 * kSecond));
  EXPECT_EQ(answers_in("b"), 0U);
  EXPECT_GT(answers_in("c"), 0U) << "it has only answers of its own, and may stay quiet";
}

TEST_F(TransactionTest, APurgedValueLeavesTheNodeToWhichItsReaderMoves) {
  std::string secret(64, ' ');  // random, so that compression leaves it as it is
  std::ranges::generate(secret, [random = SeededRandom(1)]() mutable {
    return static_cast<char>(UniformBelow(random, 256));
  });
  const uint32_t target = LeaderOf("c");
  const auto is_on_target = [&, &disk = cluster_.machine(target).disk()] {
    return std::ranges::any_of(disk.Paths(), [&](const std::string& path) {
      return disk.Contents(path).value_or("").contains(secret);
    });
  };
  cluster_.replication().log_keep_bytes = 1 << 20;
  cluster_.SetReclaims(true);
  for (const uint32_t machine : {LeaderOf("a"), target}) {
    cluster_.Crash(machine, CrashKind::kProcess);
    ASSERT_TRUE(cluster_.Start(machine).ok());
  }
  ASSERT_TRUE(Write("b", "k", secret).ok());
  ASSERT_TRUE(Transact({Add("a"), Get("b")}).ok());
  Drop("b");
  kv::v1::PurgeKeyspaceRequest purge;
  purge.set_name("b");
  ASSERT_TRUE(Await<client::AdminResult<kv::v1::PurgeKeyspaceRequest>>([&](auto done) {
                CallMetaLeader(&client_, purge, kTimeout, done);
              }).ok());
  scheduler_.RunFor(std::chrono::minutes(2));
  const client::PartitionMove move{
      .keyspace = "a", .from_node = IdOf(LeaderOf("a")), .to_node = IdOf(target)};
  ASSERT_TRUE(Await<client::MovePartitionResult>([&](auto done) {
                client_.core().MovePartition(move, /*cancel=*/false, {}, done);
              }).ok());
  scheduler_.RunFor(std::chrono::minutes(1));
  ASSERT_TRUE(is_on_target());
  scheduler_.RunFor(std::chrono::minutes(19));
  EXPECT_FALSE(is_on_target());
}

class TransactionOverloadTest : public ::testing::Test, protected WholeNodes {
 protected:
  TransactionOverloadTest() : WholeNodes(/*seed=*/77, /*nodes=*/3) {
    cluster_.replication().pending_writes_max = 3;
    Found("wide", 8);
  }
};

TEST_F(TransactionOverloadTest, RetriesDoNotKeepTheQueuesFull) {
  constexpr int kTransactions = 400;
  int done = 0;
  for (int i = 0; i < kTransactions; ++i) {
    std::vector<client::TransactionStep> steps;
    for (int key = 8 * i; key < 8 * (i + 1); ++key) {
      steps.push_back({"wide", {.kind = client::BatchOperation::Kind::kGet, .key = KeyOf(key)}});
    }
    client_.core().Transact(steps, {.timeout = std::chrono::seconds(5)},
                            [&done](const auto& result) { done += result.ok() ? 1 : 0; });
  }
  scheduler_.RunFor(std::chrono::seconds(6));
  EXPECT_EQ(done, kTransactions);
}

}  // namespace
}  // namespace quorate::sim
