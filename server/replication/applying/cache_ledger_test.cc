#include "server/replication/applying/cache_ledger.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "server/replication/applying/expiry_index.h"
#include "server/replication/applying/key_writes.h"
#include "server/replication/applying/test_replica_data.h"

namespace quorate {
namespace {

class CacheLedgerTest : public ::testing::Test {
 protected:
  ReplicaData NextEntry(uint64_t elapsed_us = 0) {
    replica_.age_us += elapsed_us;
    ReplicaData data = replica_.data();
    data.transactions = &transactions_;
    data.cache = &ledger_.emplace(CacheLedger::Parts{data.store, data.batch, data.replica, &meta_});
    internal::v1::Command command;
    command.set_elapsed_us(elapsed_us);
    EXPECT_TRUE(data.cache->Begin(command, data.age_us, transactions_).ok());
    return data;
  }
  void Put(const std::string& key, const std::string& value, uint64_t due_us, uint64_t stamp = 1) {
    const ReplicaData data = NextEntry();
    ExpiryIndex(data).Add(due_us, key);
    data.Put(key, {.version = Version::Make(1, stamp), .value = value, .expiry_us = due_us});
  }
  size_t Rows() {
    replica_.Commit();
    const ReplicaData data = replica_.data();
    return data.store.ReadExpiryRows(data.replica, {.through_us = UINT64_MAX, .rows_max = 9})
        ->rows.size();
  }
  uint64_t ExpireAfter(uint64_t elapsed_us) {
    replica_.Commit();
    return ExpiryIndex(NextEntry(elapsed_us)).Expire(9).value();
  }

  testing::TestReplicaData replica_;
  TransactionTable transactions_;
  internal::v1::ReplicaMeta meta_;
  std::optional<CacheLedger> ledger_;
};

TEST_F(CacheLedgerTest, CountsEachKeyOnceAndKeepsOnlyItsCurrentRow) {
  Put("a", "12345", 10);
  Put("a", "1", 20);
  Put("a", "123", 20);
  Put("bb", "", 30);
  EXPECT_EQ(Rows(), 2);
  EXPECT_EQ(meta_.cached_bytes(), 6);
  NextEntry().Remove("bb");
  NextEntry().Remove("bb");
  EXPECT_EQ(Rows(), 1);
  EXPECT_EQ(meta_.cached_keys(), 1);
  EXPECT_EQ(ExpireAfter(20), 1);
  EXPECT_EQ(meta_.cached_bytes(), 0);
}

TEST_F(CacheLedgerTest, OnlyAnIdleGroupSearchesFarForTheNextRow) {
  Put("a", "", 10);
  Put("a", "", 60'000'000);
  EXPECT_EQ(ExpireAfter(10), 0);
  EXPECT_EQ(replica_.next_due_us, 2'000'010);
  EXPECT_EQ(ExpireAfter(2'000'000), 0);
  EXPECT_EQ(replica_.next_due_us, 60'000'000);
  EXPECT_EQ(ExpireAfter(60'000'000), 1);
  EXPECT_EQ(replica_.next_due_us, 0);
}

TEST_F(CacheLedgerTest, EvictionSparesKeysThatWereWrittenTouchedOrLocked) {
  internal::v1::EvictCommand command;
  for (const char* key : {"cold", "written", "touched", "locked", "deleted"}) {
    Put(key, "v", 10);
    auto* const victim = command.add_victims();
    victim->set_key(key);
    victim->set_version(Version::Make(1, 1).ToBytes());
    victim->set_due_us(10);
  }
  Put("written", "v", 10, /*stamp=*/2);
  Put("touched", "v", 20);
  NextEntry().Remove("deleted");
  internal::v1::TransactionRecord prepared;
  prepared.mutable_transaction()->set_kind(internal::v1::TransactionCommand::KIND_PREPARE);
  prepared.mutable_batch()->add_steps()->set_get("locked");
  transactions_.Add(1, prepared);
  EXPECT_EQ(KeyWrites(NextEntry()).Evict(command)->number(), 1);
  EXPECT_FALSE(replica_.Read("cold"));
  EXPECT_EQ(meta_.cached_keys(), 3);
  EXPECT_EQ(Rows(), 3);
}

}  // namespace
}  // namespace quorate
