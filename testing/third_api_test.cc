// A program that uses what the client library's headers gained in 0.3.0; first_api_test.cc and
// second_api_test.cc use the rest. It must compile and keep its meaning. If this file and the
// library disagree, fix the library.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "quorate/client.h"
#include "quorate/lock.h"
#include "quorate/testing/local_node.h"
#include "quorate/transaction.h"

// A user's program is outside the library's namespaces.
namespace third_api {
namespace {

namespace api = quorate::client;
using std::optional;
using std::string;
using std::vector;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;

// A call compiles only if the fields exist and have these types.
template <class... Expected>
void AreOfType(const auto&... fields) {
  static_assert((std::is_same_v<const Expected&, decltype(fields)> && ...));
}

TEST(ThirdApiValuesTest, ConstantsNumbersAndDefaultsStay) {
  EXPECT_EQ(api::kTransactionStepsMax, 256U);
  EXPECT_EQ(static_cast<int>(api::ExactReason::kConflict), 36);
  EXPECT_EQ(api::PrintedText(api::ExactReason::kConflict), "conflict");
  using enum api::ClusterTaskKind;
  int number = 7;
  for (const api::ClusterTaskKind kind : {kReplace, kBalance, kTransaction, kDrop, kCopy}) {
    EXPECT_EQ(static_cast<int>(kind), number++);
  }
  EXPECT_EQ(api::TransactionOptions().timeout, api::kDefaultTimeout);
  EXPECT_FALSE(api::TransactionOptions().request_id || api::LockOptions().on_wait);
  EXPECT_FALSE(api::Policy().split_above_bytes || api::PolicyKnobs().split_above_bytes);
  EXPECT_EQ(api::Altered({.split_above_bytes = 1}, {.split_above_bytes = 2}).split_above_bytes, 2U);
}

TEST(ThirdApiValuesTest, FieldsAboutTheClusterStay) {
  AreOfType<optional<uint64_t>, optional<uint64_t>>(api::Policy().split_above_bytes,
                                                    api::PolicyKnobs().split_above_bytes);
  AreOfType<bool, uint32_t, api::ClusterSettings>(
      api::Partition().pinned, api::KeyspaceInfo().backups, api::ClusterState().settings);
  const api::ClusterSettings settings{.balance = {}, .replace_after = {}, .keep_dropped = {}};
  AreOfType<optional<bool>, optional<milliseconds>, optional<milliseconds>>(
      settings.balance, settings.replace_after, settings.keep_dropped);
  const api::NodeStatus node{};
  AreOfType<uint64_t, uint64_t, uint64_t, bool>(node.failures_total, node.disk_total_bytes,
                                                node.disk_free_bytes, node.store_failed);
  AreOfType<optional<milliseconds>, vector<string>>(api::ClusterTask().time_left,
                                                    api::ListTasksResult().advice);
}

class ThirdApiTest : public ::testing::Test {
 protected:
  void SetUp() override {
    node_ = quorate::testing::LocalNode::Start().value();
    for (const char* name : {"orders", "stock"}) {
      ASSERT_TRUE(node_->CreateKeyspace(name, {.partitions = 1}).ok());
    }
    client_ =
        api::Client::Connect({.endpoints = {node_->endpoint()}, .default_timeout = minutes(1)})
            .value();
  }

  std::unique_ptr<quorate::testing::LocalNode> node_;
  std::unique_ptr<api::Client> client_;
};

TEST_F(ThirdApiTest, AFunctionIsATransactionWhoseStepsCanBeRetried) {
  const api::TransactionResult done = client_->Transact([](api::Transaction& transaction) {
    const std::string_view key = "tea";
    const api::GetResult read = transaction.Get("stock", key);
    EXPECT_TRUE(read.absent());
    transaction.Put("stock", key, "1");
    transaction.Put("orders", "17", key, hours(1));
    transaction.Delete("orders", "16");
    transaction.Check("orders", "closed", api::Condition{.if_absent = true});
    return absl::OkStatus();
  });
  ASSERT_TRUE(done) << done;
  AreOfType<optional<size_t>, int, vector<api::TransactionStep>>(done.failed_step, done.runs,
                                                                 done.steps);
  EXPECT_EQ(done.runs, 1);
  EXPECT_EQ(*client_->keyspace("orders").Get("17"), "tea");
  EXPECT_TRUE(
      client_->Transact(done.steps, {.timeout = minutes(1), .request_id = done.request_id}));
  const auto give_up = [](api::Transaction& /*transaction*/) { return absl::AbortedError("no"); };
  EXPECT_EQ(client_->Transact(give_up, {.timeout = minutes(1)}).reason, api::Reason::kRefused);
}

TEST_F(ThirdApiTest, StepsAreAppliedAllOrNone) {
  using Kind = api::BatchOperation::Kind;
  const vector<api::TransactionStep> steps = {
      {.keyspace = "stock", .operation = {.kind = Kind::kIncrement, .key = "sold", .delta = 1}},
      {"orders", {.kind = Kind::kPut, .key = "17", .condition = {.if_absent = true}}}};
  const api::BatchResult first = client_->Transact(steps);
  EXPECT_EQ(first.operations.size(), 2U) << first;
  std::promise<api::TransactionResult> promise;
  std::future<api::TransactionResult> future = promise.get_future();
  client_->TransactAsync(steps, {},
                         [done = std::move(promise)](api::TransactionResult result) mutable {
                           done.set_value(std::move(result));
                         });
  const api::TransactionResult second = future.get();
  EXPECT_EQ(second.reason, api::Reason::kConditionFalse);
  EXPECT_EQ(second.failed_step, 1U);
  EXPECT_EQ(*client_->keyspace("stock").Get("sold"), "1");
}

TEST_F(ThirdApiTest, ALockReportsItsWaitAndItsLoss) {
  const api::Keyspace orders = client_->keyspace("orders");
  api::LockResult held = api::Lock::Acquire(orders, "job", hours(1), {.value = "anna"});
  ASSERT_TRUE(held) << held;
  std::stop_source stop;
  string awaited;
  const auto on_wait = [&](const api::Result& cause, const string& holder) {
    EXPECT_EQ(cause.reason, api::Reason::kConditionFalse);
    awaited = holder;
    stop.request_stop();
  };
  EXPECT_FALSE(
      api::Lock::Acquire(orders, "job", hours(1), {.stop = stop.get_token(), .on_wait = on_wait}));
  EXPECT_EQ(awaited, "anna");
  EXPECT_FALSE(std::as_const(held.lock).lost());
  ASSERT_TRUE(orders.Delete("job"));
  held.lock.Release();
  EXPECT_TRUE(held.lock.lost());
}

}  // namespace
}  // namespace third_api
