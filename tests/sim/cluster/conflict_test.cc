// Writes to one key whose writers did not know of each other, in quorum keyspaces.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "proto/error_detail.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class ConflictTest : public testing::Test, protected WholeNodes {
 protected:
  static constexpr char kCarts[] = "carts";

  explicit ConflictTest(client::Conflict conflict = client::Conflict::kSiblings)
      : WholeNodes(17, 3) {
    Found("first", 1);
    client::Policy policy;
    policy.replication = client::Replication::kQuorum;
    policy.atomic = false;
    policy.partitions = 2;
    policy.conflict = conflict;
    const auto created = Await<client::CreateKeyspaceResult>(
        [&](auto done) { client_.core().CreateKeyspace(kCarts, policy, {}, done); });
    EXPECT_TRUE(created.ok()) << created.status;
    scheduler_.RunFor(seconds(2));
  }

  client::WriteResult PutAfter(const std::string& context, const std::string& value) {
    client::WriteOptions options;
    options.context = context;
    return Await<client::WriteResult>(
        [&](auto done) { client_.core().Put(kCarts, "k", value, options, done); });
  }
  client::WriteResult DeleteAfter(const std::string& context) {
    client::WriteOptions options;
    options.context = context;
    return Await<client::WriteResult>(
        [&](auto done) { client_.core().Delete(kCarts, "k", options, done); });
  }
  // All values, the latest first.
  std::vector<std::string> Values() {
    auto read = Read(kCarts, "k");
    if (!read.ok()) {
      return {};
    }
    read.siblings.insert(read.siblings.begin(), read.value);
    return read.siblings;
  }
};

TEST_F(ConflictTest, two_writes_by_one_coordinator_stay_siblings) {
  ASSERT_TRUE(PutAfter("", "a").ok());
  const std::string first = Read(kCarts, "k").context;
  ASSERT_TRUE(PutAfter(first, "b").ok());
  ASSERT_TRUE(PutAfter(first, "c").ok());
  EXPECT_THAT(Values(), ElementsAre("c", "b"));
  const std::string both = Read(kCarts, "k").context;
  ASSERT_TRUE(PutAfter("", "d").ok());
  ASSERT_TRUE(PutAfter(both, "e").ok());
  EXPECT_THAT(Values(), ElementsAre("e", "d")) << "nobody who wrote had read d";
  ASSERT_TRUE(DeleteAfter(both).ok());
  EXPECT_THAT(Values(), ElementsAre("e", "d"));
  ASSERT_TRUE(DeleteAfter("").ok());
  EXPECT_THAT(Values(), IsEmpty());
}

TEST_F(ConflictTest, context_of_other_key_refused) {
  ASSERT_TRUE(Write(kCarts, "other", "x").ok());
  const auto refused = PutAfter(Read(kCarts, "other").context, "y");
  EXPECT_EQ(refused.outcome, client::Outcome::kNotDone);
  EXPECT_EQ(refused.reason, client::Reason::kInvalidArgument) << refused.status;
  EXPECT_EQ(PutAfter("made up", "y").reason, client::Reason::kInvalidArgument);
}

// Two writers in turns, each with what it had read before the other wrote, never leave more than
// two values. Who only adds is stopped in the end; who has read goes on.
TEST_F(ConflictTest, no_sibling_explosion) {
  std::string contexts[2];
  for (int i = 0; i < 40; ++i) {
    std::string& context = contexts[i % 2];
    ASSERT_TRUE(PutAfter(context, "v" + std::to_string(i)).ok());
    EXPECT_LE(Values().size(), 2u);
    context = Read(kCarts, "k").context;
  }
  int added = 0;
  while (added < 100 && PutAfter("", std::to_string(added)).ok()) {
    ++added;
  }
  EXPECT_GE(added, 30);
  EXPECT_LT(added, 100);
  const auto refused = PutAfter("", "more");
  EXPECT_EQ(refused.outcome, client::Outcome::kNotDone) << refused.status;
  ASSERT_TRUE(PutAfter(Read(kCarts, "k").context, "merged").ok());
  EXPECT_THAT(Values(), ElementsAre("merged"));
}

// Method: the first owner in the placement was away while the key was written, and places the
// deletion. Oracle: it is gone all the same.
TEST_F(ConflictTest, ADeletionWithoutAContextIsMeantForAllThereIs) {
  for (uint32_t away = 1; away <= cluster_.size(); ++away) {
    cluster_.Crash(away, CrashKind::kProcess);
    ASSERT_TRUE(PutAfter("", "v").ok());
    ASSERT_TRUE(cluster_.Start(away).ok());
    scheduler_.RunFor(std::chrono::milliseconds(1500));
    const auto removed = DeleteAfter("");
    ASSERT_TRUE(removed.ok()) << removed.status;
    EXPECT_THAT(Values(), IsEmpty()) << away;
  }
}

TEST_F(ConflictTest, BatchesAndScansShowThemToo) {
  ASSERT_TRUE(PutAfter("", "a").ok());
  ASSERT_TRUE(PutAfter("", "b").ok());
  client::BatchOperations operations;
  operations.Get("k");
  const auto batch = Await<client::BatchResult>(
      [&](auto done) { client_.core().Batch(kCarts, operations, {}, done); });
  ASSERT_TRUE(batch.ok()) << batch.status;
  EXPECT_EQ(batch.operations[0].value, "b");
  EXPECT_THAT(batch.operations[0].siblings, ElementsAre("a"));
  EXPECT_FALSE(batch.operations[0].receipt.linearizable);
  for (const bool keys_only : {false, true}) {
    client::ScanOptions options;
    options.keys_only = keys_only;
    const auto page =
        Await<client::ScanPage>([&](auto done) { client_.core().Scan(kCarts, {}, options, done); });
    ASSERT_THAT(page.entries, SizeIs(1));
    EXPECT_EQ(page.entries[0].value, keys_only ? "" : "b");
    EXPECT_THAT(page.entries[0].siblings, SizeIs(keys_only ? 0 : 1));
  }
  ASSERT_TRUE(DeleteAfter("").ok());
  client::ScanOptions keys;
  keys.keys_only = true;
  EXPECT_THAT(Await<client::ScanPage>([&](auto done) {
                client_.core().Scan(kCarts, {}, keys, done);
              }).entries,
              IsEmpty());
}

class LedgerTest : public ConflictTest {
 protected:
  LedgerTest() : ConflictTest(client::Conflict::kLww) {}

  std::vector<client::LostValue> Lost() {
    const auto answer = Await<client::ListConflictsResult>([&](auto done) {
      client_.core().ListConflicts(SimCluster::AddressOf(1), kCarts, {}, done);
    });
    EXPECT_TRUE(answer.ok()) << answer.status;
    return answer.lost;
  }
};

TEST_F(LedgerTest, lost_writes_are_listed) {
  ASSERT_TRUE(PutAfter("", "a").ok());
  const std::string first = Read(kCarts, "k").context;
  ASSERT_TRUE(PutAfter(first, "b").ok());
  EXPECT_THAT(Lost(), IsEmpty()) << "it had read what it replaced";
  const auto kept = PutAfter(first, "c");
  ASSERT_TRUE(kept.ok());
  scheduler_.RunFor(seconds(1));
  const auto lost = Lost();
  ASSERT_THAT(lost, SizeIs(1));
  EXPECT_EQ(lost[0].key, "k");
  EXPECT_EQ(lost[0].value, "b");
  EXPECT_EQ(lost[0].kept_version, kept.version);
  ASSERT_TRUE(PutAfter(Read(kCarts, "k").context, "d").ok());
  EXPECT_THAT(Lost(), SizeIs(1));
}

// Conditions that hold, increments of a number and atomic batches: only the keyspace is in the way.
class NeedsOrderTest : public LedgerTest {
 protected:
  NeedsOrderTest() {
    const auto written = PutAfter("", "7");
    EXPECT_TRUE(written.ok()) << written.status;
    unchanged_ = client::Condition::IfVersion(written.version);
  }

  static void ExpectNeedsRaft(const client::Result& refused) {
    EXPECT_EQ(ReasonOf(refused.status), kv::v1::REASON_NEEDS_RAFT) << refused.status;
    EXPECT_EQ(refused.outcome, client::Outcome::kNotDone);
    EXPECT_THAT(std::string(refused.status.message()), HasSubstr("replication = raft"));
  }
  void ExpectUnchanged() {
    EXPECT_THAT(Values(), ElementsAre("7"));
    EXPECT_EQ(Read(kCarts, "new").reason, client::Reason::kKeyNotFound);
  }
  client::BatchResult Batch(const client::BatchOperations& operations, bool atomic) {
    return Await<client::BatchResult>(
        [&](auto done) { client_.core().Batch(kCarts, operations, {.atomic = atomic}, done); });
  }

  client::Condition unchanged_;
};

TEST_F(NeedsOrderTest, ConditionsIncrementsAndAtomicBatchesAreRefused) {
  const auto put = [this](const std::string& key, const client::Condition& condition) {
    client::WriteOptions options;
    options.condition = condition;
    return Await<client::WriteResult>(
        [&](auto done) { client_.core().Put(kCarts, key, "8", options, done); });
  };
  ExpectNeedsRaft(put("k", unchanged_));
  ExpectNeedsRaft(put("new", client::Condition::IfAbsent()));
  client::WriteOptions removal;
  removal.condition = unchanged_;
  ExpectNeedsRaft(Await<client::WriteResult>(
      [&](auto done) { client_.core().Delete(kCarts, "k", removal, done); }));
  ExpectNeedsRaft(Await<client::IncrementResult>(
      [&](auto done) { client_.core().Increment(kCarts, "k", 1, {}, done); }));
  client::BatchOperations plain;
  ExpectNeedsRaft(Batch(plain.Put("{k}", "8").Put("new{k}", "8"), /*atomic=*/true));
  EXPECT_EQ(Read(kCarts, "{k}").reason, client::Reason::kKeyNotFound);
  ExpectUnchanged();
}

TEST_F(NeedsOrderTest, AsStepsOfABatchTooAndTheOthersAreDone) {
  ASSERT_TRUE(Write(kCarts, "number", "1").ok());
  const auto last = Write(kCarts, "removed", "x");
  ASSERT_TRUE(last.ok());
  client::BatchOperations operations;
  operations.Put("k", "8", unchanged_)
      .Put("new", "8", client::Condition::IfAbsent())
      .Increment("number")
      .Delete("removed", client::Condition::IfVersion(last.version))
      .Put("plain", "8");
  const auto batch = Batch(operations, /*atomic=*/false);
  ASSERT_THAT(batch.operations, SizeIs(5));
  for (int i = 0; i < 4; ++i) {
    ExpectNeedsRaft(batch.operations[i]);
  }
  EXPECT_TRUE(batch.operations[4].ok()) << batch.operations[4].status;
  ExpectUnchanged();
  EXPECT_EQ(Read(kCarts, "number").value, "1");
  EXPECT_EQ(Read(kCarts, "removed").value, "x");
  EXPECT_EQ(Read(kCarts, "plain").value, "8");
}

}  // namespace
}  // namespace quorate::sim
