// What answers say of how they were served: of keys that are there and that are not, alone, in
// batches and in scans.
#include <gtest/gtest.h>

#include <optional>
#include <set>
#include <string>

#include "tests/sim/cluster/receipt_check.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

constexpr char kRaft[] = "raft";
constexpr char kByQuorum[] = "by-quorum";

class ReceiptTest : public testing::Test, protected WholeNodes {
 protected:
  ReceiptTest() : WholeNodes(23, 3) { Found(kRaft, 2); }

  // Of three owners; R and W are two where nothing else is said.
  void CreateByQuorum(client::Policy policy) {
    policy.replication = client::Replication::kQuorum;
    policy.partitions = 2;
    const auto created = Await<client::CreateKeyspaceResult>(
        [&](auto done) { client_.core().CreateKeyspace(kByQuorum, policy, {}, done); });
    ASSERT_TRUE(created.ok()) << created.status;
    scheduler_.RunFor(std::chrono::seconds(2));
  }
  client::BatchResult Batch(const std::string& keyspace) {
    client::BatchOperations operations;
    operations.Put("a", "1").Get("a").Get("absent").Delete("b");
    return Await<client::BatchResult>(
        [&](auto done) { client_.core().Batch(keyspace, operations, {}, done); });
  }
  client::ScanPage Scan(const std::string& keyspace) {
    return Await<client::ScanPage>([&](auto done) { client_.core().Scan(keyspace, {}, {}, done); });
  }
  // Of a key that is there and of one that is not.
  void ExpectAge(std::optional<uint64_t> age) {
    ASSERT_TRUE(Write(kByQuorum, "k", "v").ok());
    EXPECT_EQ(Read(kByQuorum, "k").receipt.age_max_ms, age);
    EXPECT_EQ(Read(kByQuorum, "absent").receipt.age_max_ms, age);
    const client::ScanPage page = Scan(kByQuorum);
    EXPECT_TRUE(page.ok()) << page.status;
    EXPECT_EQ(page.receipt.age_max_ms, age);
  }
};

TEST_F(ReceiptTest, RaftKeyspacesTellItOfAbsentKeysAndFalseConditionsToo) {
  const auto absent = Read(kRaft, "absent");
  EXPECT_EQ(absent.reason, client::Reason::kKeyNotFound) << absent.status;
  EXPECT_EQ(WrongIn(absent.receipt, 0), "");
  ASSERT_TRUE(Write(kRaft, "k", "v").ok());
  client::WriteOptions options;
  options.condition = client::Condition::IfAbsent();
  const auto refused = Await<client::WriteResult>(
      [&](auto done) { client_.core().Put(kRaft, "k", "w", options, done); });
  EXPECT_EQ(refused.reason, client::Reason::kConditionFalse) << refused.status;
  EXPECT_EQ(WrongIn(refused.receipt, 0), "");
  const auto batch = Batch(kRaft);
  for (const auto& each : batch.operations) {
    EXPECT_EQ(WrongIn(each.receipt, 0), "");
  }
}

TEST_F(ReceiptTest, PagesOfOnePartitionHaveAPositionWhicheverNodeReadsThem) {
  std::set<uint64_t> groups;
  for (const std::string tag : {"{a}", "{b}", "{c}", "{d}"}) {
    const auto written = Write(kRaft, tag, "v");
    ASSERT_TRUE(written.ok()) << written.status;
    const client::ScanPage page = Await<client::ScanPage>(
        [&](auto done) { client_.core().Scan(kRaft, {.prefix = tag}, {}, done); });
    ASSERT_TRUE(page.ok()) << page.status;
    EXPECT_EQ(WrongIn(page.receipt, 0), "");
    ASSERT_TRUE(page.receipt.position && written.receipt.position);
    EXPECT_EQ(page.receipt.position->group_id, written.receipt.position->group_id);
    EXPECT_EQ(page.receipt.position->era, written.receipt.position->era);
    EXPECT_GE(page.receipt.position->applied_index, written.receipt.position->applied_index);
    groups.insert(page.receipt.position->group_id);
  }
  EXPECT_EQ(groups.size(), 2u) << "of both partitions, which different nodes lead";
  EXPECT_FALSE(Scan(kRaft).receipt.position) << "one of several partitions";
}

TEST_F(ReceiptTest, AtomicKeyspacesNameTheirOwnersInEveryAnswer) {
  CreateByQuorum({.atomic = true});
  const auto absent = Read(kByQuorum, "absent");
  EXPECT_EQ(absent.reason, client::Reason::kKeyNotFound) << absent.status;
  EXPECT_EQ(WrongIn(absent.receipt, 2), "");
  EXPECT_EQ(WrongIn(Write(kByQuorum, "k", "v").receipt, 2), "");
  const auto batch = Batch(kByQuorum);
  ASSERT_TRUE(batch.ok()) << batch.status;
  for (const auto& each : batch.operations) {
    EXPECT_EQ(WrongIn(each.receipt, 2), "");
  }
  const client::ScanPage page = Scan(kByQuorum);
  ASSERT_TRUE(page.ok()) << page.status;
  EXPECT_GE(page.receipt.owners.size(), 2u);
}

// A read that meets every acknowledged write has an age, and no other one has.
TEST_F(ReceiptTest, WhereQuorumsMeetNoReadIsOld) {
  CreateByQuorum({.atomic = false});
  ExpectAge(0);
  EXPECT_FALSE(Read(kByQuorum, "k").receipt.linearizable);
}

TEST_F(ReceiptTest, WhereOneOwnerAnswersNothingShowsHowOldItIs) {
  CreateByQuorum({.read_quorum = client::QuorumSize::kOne});
  ExpectAge(std::nullopt);
}

TEST_F(ReceiptTest, AnOwnerThatDoesNotSyncMayHaveForgottenAWrite) {
  CreateByQuorum({.durability = client::Durability::kBuffered});
  ExpectAge(std::nullopt);
}

}  // namespace
}  // namespace quorate::sim
