// Transactions as functions, from the public client to the server and back.
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "quorate/lock.h"
#include "quorate/testing/local_node.h"

namespace quorate::testing {
namespace {

class LocalNodeTransactionTest : public ::testing::Test {
 protected:
  using Transaction = client::Transaction;

  void SetUp() override {
    node_ = LocalNode::Start().value();
    client_ = client::Client::Connect(
                  {.endpoints = {node_->endpoint()}, .default_timeout = std::chrono::minutes(5)})
                  .value();
    for (const char* name : {"left", "right"}) {
      ASSERT_TRUE(node_->CreateKeyspace(name, {.partitions = 4}).ok());
      ASSERT_TRUE(client_->keyspace(name).Put("k", "old").ok());
    }
  }

  std::unique_ptr<LocalNode> node_;
  std::unique_ptr<client::Client> client_;
};

TEST_F(LocalNodeTransactionTest, AFunctionReadsItsOwnWritesAndOthersSeeThemAtTheEnd) {
  const auto result = client_->Transact([&](Transaction& transaction) {
    transaction.Put("left", "k", "new");
    transaction.Delete("right", "k");
    EXPECT_TRUE(transaction.Get("right", "never").absent());
    transaction.Delete("right", "never");
    EXPECT_EQ(transaction.Get("left", "k").value, "new");
    EXPECT_TRUE(transaction.Get("right", "k").absent());
    EXPECT_EQ(client_->keyspace("left").Get("k").value, "old");
    return absl::OkStatus();
  });
  ASSERT_TRUE(result.ok()) << result.status;
  EXPECT_EQ(result.runs, 1);
  EXPECT_EQ(client_->keyspace("left").Get("k").value, "new");
  EXPECT_TRUE(client_->keyspace("right").Get("k").absent());
}

TEST_F(LocalNodeTransactionTest, TheStepsOfAFunctionAreRetriedUnderItsId) {
  const auto done = client_->Transact([](Transaction& transaction) {
    transaction.Increment("left", "sold");
    transaction.Put("right", "k", "new");
    return absl::OkStatus();
  });
  ASSERT_TRUE(done) << done;
  EXPECT_TRUE(client_->Transact(done.steps, {.request_id = done.request_id}));
  EXPECT_EQ(*client_->keyspace("left").Get("sold"), "1");
}

TEST_F(LocalNodeTransactionTest, AnotherTransactionUnderAUsedIdIsRefusedAndLeavesNoLock) {
  using Kind = client::BatchOperation::Kind;
  std::vector<client::TransactionStep> steps = {
      {.keyspace = "left", .operation = {.kind = Kind::kIncrement, .key = "sold", .delta = 1}},
      {.keyspace = "right", .operation = {.kind = Kind::kPut, .key = "k", .value = "first"}}};
  const auto first = client_->Transact(steps, {});
  ASSERT_TRUE(first.ok()) << first.status;
  steps[1].operation.value = "second";
  const auto second = client_->Transact(steps, {.request_id = first.request_id});
  EXPECT_EQ(second.status.code(), absl::StatusCode::kInvalidArgument) << second.status;
  EXPECT_EQ(client_->keyspace("right").Get("k").value, "first");
  EXPECT_EQ(client_->keyspace("left").Get("sold").value, "1");
}

TEST_F(LocalNodeTransactionTest, AnotherPutUnderTheIdOfABatchStepIsRefused) {
  auto left = client_->keyspace("left");
  const client::BatchResult first = left.Batch(client::BatchOperations().Put("k", "first"));
  ASSERT_TRUE(first.operations.at(0).ok()) << first;
  const auto id = first.operations.at(0).request_id;
  const client::WriteResult second = left.Put("k", "second", {.request_id = id});
  EXPECT_EQ(second.status.code(), absl::StatusCode::kInvalidArgument) << second.status;
  EXPECT_TRUE(left.Put("k", "first", {.request_id = id}).ok()) << "a retry is served";
  EXPECT_EQ(left.Get("k").value, "first");
}

TEST_F(LocalNodeTransactionTest, AHandlerLearnsWhichStepFailed) {
  using Kind = client::BatchOperation::Kind;
  const std::vector<client::TransactionStep> steps = {
      {.keyspace = "left", .operation = {.kind = Kind::kIncrement, .key = "sold", .delta = 1}},
      {.keyspace = "right",
       .operation = {.kind = Kind::kPut, .key = "k", .condition = {.if_absent = true}}}};
  std::promise<client::TransactionResult> promise;
  std::future<client::TransactionResult> future = promise.get_future();
  client_->TransactAsync(steps, {},
                         [done = std::move(promise)](client::TransactionResult result) mutable {
                           done.set_value(std::move(result));
                         });
  const client::TransactionResult refused = future.get();
  EXPECT_EQ(refused.reason, client::Reason::kConditionFalse);
  EXPECT_EQ(refused.failed_step, 1U);
  EXPECT_TRUE(client_->keyspace("left").Get("sold").absent());
}

TEST_F(LocalNodeTransactionTest, AFunctionRunsAgainIfWhatItReadHasChangedHoweverItEnds) {
  for (const std::string ending : {"writes", "only reads", "gives up", "checks", "errs"}) {
    for (const std::string& key : {std::string("k"), "absent while it " + ending}) {
      std::vector<std::string> seen;
      const auto result = client_->Transact([&](Transaction& transaction) {
        seen.push_back(transaction.Get("right", key).value_or(""));
        EXPECT_TRUE(seen.size() > 1 || client_->keyspace("right").Put(key, ending).ok());
        if (ending == "writes") {
          transaction.Put("left", "copy", seen.back());
        } else if (ending == "errs") {
          EXPECT_FALSE(transaction.Get("left", "").ok());
        } else if (ending == "checks") {
          transaction.Put("left", "copy", "never");
          transaction.Check("left", "k", client::Condition::IfAbsent());
        }
        return ending == "gives up" ? absl::NotFoundError(seen.back()) : absl::OkStatus();
      });
      EXPECT_EQ(result.runs, 2) << ending;
      EXPECT_EQ(seen.back(), ending);
      EXPECT_EQ(result.ok(), ending == "writes" || ending == "only reads") << result.status;
      EXPECT_EQ(result.status == absl::NotFoundError(ending), ending == "gives up");
      EXPECT_EQ(client_->keyspace("left").Get("copy").value, "writes");
    }
  }
}

TEST_F(LocalNodeTransactionTest, AnIncrementCountsOnlyIfWhatItReadStillHolds) {
  for (const char* first : {"1", "07"}) {
    ASSERT_TRUE(client_->keyspace("left").Put("n", first).ok());
    std::vector<int64_t> sums;
    const auto result = client_->Transact([&](Transaction& transaction) {
      sums.push_back(transaction.Increment("left", "n").value);
      EXPECT_TRUE(sums.size() > 1 || client_->keyspace("left").Put("n", "10").ok());
      return absl::OkStatus();
    });
    EXPECT_TRUE(result.ok()) << result.status;
    EXPECT_EQ(sums.back(), 11);
    EXPECT_EQ(client_->keyspace("left").Get("n").value, "11");
  }
}

TEST_F(LocalNodeTransactionTest, IncrementsMayAddUpToMoreThanOneDelta) {
  const auto left = client_->keyspace("left");
  ASSERT_TRUE(left.PutMany({{"n", "-5"}}, std::chrono::hours(1)).ok());
  EXPECT_TRUE(client_->Transact([](Transaction& transaction) {
    transaction.Increment("left", "n", INT64_MAX);
    return transaction.Increment("left", "n", 5).status;
  }));
  EXPECT_EQ(left.Get("n").value, std::to_string(INT64_MAX));
  EXPECT_TRUE(left.Get("n").ttl);
}

TEST_F(LocalNodeTransactionTest, AFailedReadEndsTheTransactionEvenIfTheFunctionIgnoresIt) {
  const auto result = client_->Transact([](Transaction& transaction) {
    transaction.Put("left", "k", transaction.Get("missing", "k").value_or("default"));
    return absl::OkStatus();
  });
  EXPECT_EQ(result.reason, client::Reason::kKeyspaceNotFound);
  EXPECT_EQ(client_->keyspace("left").Get("k").value, "old");
}

TEST_F(LocalNodeTransactionTest, ALockFencesWritesInAnotherKeyspace) {
  auto taken = client::Lock::Acquire(client_->keyspace("left"), "job", std::chrono::hours(1));
  ASSERT_TRUE(taken.ok()) << taken.status;
  const client::Condition held = client::Condition::IfVersion(taken.lock.token());
  const auto write = [&](const std::string& value) {
    return client_->Transact([&](Transaction& transaction) {
      transaction.Check("left", "job", held);
      transaction.Put("right", "k", value);
      return absl::OkStatus();
    });
  };
  EXPECT_TRUE(write("in time").ok());
  ASSERT_TRUE(taken.lock.Release().ok());
  EXPECT_EQ(write("too late").reason, client::Reason::kConditionFalse);
  EXPECT_EQ(client_->keyspace("right").Get("k").value, "in time");
}

TEST_F(LocalNodeTransactionTest, SixtyFourThreadsOnTenAccountsAllFinishAndLoseNothing) {
  constexpr int kThreads = 64;
  constexpr int kTransfers = 5;
  const auto add = [](Transaction& transaction, int account, int amount) {
    const std::string key = std::to_string(account % 10);
    const int balance = std::stoi(transaction.Get("left", key).value_or("0"));
    transaction.Put("left", key, std::to_string(balance + amount));
  };
  std::vector<int> expected(10);
  std::vector<std::jthread> threads;
  for (int i = 0; i < kThreads; ++i) {
    const int to = i + 1 + i / 10;
    expected[static_cast<size_t>(i % 10)] -= kTransfers;
    expected[static_cast<size_t>(to % 10)] += kTransfers;
    threads.emplace_back([&, i, to] {
      for (int transfer = 0; transfer < kTransfers; ++transfer) {
        const auto result = client_->Transact([&](Transaction& transaction) {
          add(transaction, i, -1);
          add(transaction, to, 1);
          return absl::OkStatus();
        });
        EXPECT_TRUE(result.ok()) << result.status;
      }
    });
  }
  threads.clear();
  for (size_t account = 0; account < expected.size(); ++account) {
    EXPECT_EQ(client_->keyspace("left").Get(std::to_string(account)).value,
              std::to_string(expected[account]));
  }
}

}  // namespace
}  // namespace quorate::testing
