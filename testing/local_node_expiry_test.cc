// Expiry and conditions, from the public client to the server and back. Real clocks: what shall not
// expire has an hour, and what shall is waited for.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "common/clock.h"
#include "quorate/testing/local_node.h"

namespace quorate::testing {
namespace {

using client::BatchOperations;
using client::BatchResult;
using client::Condition;
using client::kNeverExpires;
using client::Outcome;
using client::Reason;
using client::WriteResult;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;

class LocalNodeExpiryTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto node = LocalNode::Start();
    ASSERT_TRUE(node.ok()) << node.status();
    node_ = *std::move(node);
    client_ =
        client::Client::Connect({.endpoints = {node_->endpoint()}, .default_timeout = minutes(1)})
            .value();
  }

  client::Keyspace Create(const client::Policy& policy = {.partitions = 1}) {
    const auto created = node_->CreateKeyspace("leases", policy);
    EXPECT_TRUE(created.ok()) << created.status();
    return client_->keyspace("leases");
  }
  // To the nearest hour; -1: it does not expire.
  static int64_t HoursOf(std::optional<milliseconds> ttl) {
    return ttl ? std::chrono::round<hours>(*ttl).count() : -1;
  }
  bool AwaitAbsent(const client::Keyspace& keyspace, const std::string& key) {
    const auto give_up = clock_.Now() + minutes(1);
    while (!keyspace.Get(key).absent() && clock_.Now() < give_up) {
    }
    return keyspace.Get(key).absent();
  }

  KernelClock clock_;
  std::unique_ptr<LocalNode> node_;
  std::unique_ptr<client::Client> client_;
};

TEST_F(LocalNodeExpiryTest, AKeyGoesAfterItsTtlAndNotBeforeAndThatIsNoBreach) {
  const client::Keyspace leases = Create();
  ASSERT_TRUE(leases.Put("stays", "v", {.ttl = hours(1)}).ok());
  const auto begun = clock_.Now();
  ASSERT_TRUE(leases.Put("goes", "v", {.ttl = milliseconds(300)}).ok());
  EXPECT_TRUE(AwaitAbsent(leases, "goes"));
  EXPECT_GE(clock_.Now() - begun, milliseconds(297));
  EXPECT_TRUE(leases.Get("stays").ok());
  const WriteResult touched = leases.Touch("goes", {.ttl = hours(1)});
  EXPECT_TRUE(touched.absent() && touched.outcome == Outcome::kNotDone) << touched;
  EXPECT_EQ(client_->breaches(), 0u);
}

TEST_F(LocalNodeExpiryTest, ATouchKeepsValueAndVersionAndEveryReadTellsTheTimeLeft) {
  const client::Keyspace leases = Create();
  const WriteResult put = leases.Put("k", "v");
  EXPECT_EQ(HoursOf(leases.Get("k").ttl), -1);
  const client::Session session;
  const WriteResult touched = leases.Touch(
      "k", {.condition = Condition::IfVersion(put.version), .session = session, .ttl = hours(2)});
  ASSERT_TRUE(touched.ok()) << touched;
  EXPECT_EQ(touched.version, put.version);
  const client::GetResult got = leases.Get("k", {.session = session});
  EXPECT_TRUE(got.value == "v" && got.version == put.version) << got;
  EXPECT_EQ(HoursOf(got.ttl), 2);
  EXPECT_EQ(HoursOf(leases.Scan({}).entries.at(0).ttl), 2);
  EXPECT_EQ(HoursOf(leases.Batch(BatchOperations().Get("k")).operations.at(0).ttl), 2);
  const BatchResult atomic =
      leases.Batch(BatchOperations().Get("k").Touch("k", hours(3)), {.atomic = true});
  EXPECT_EQ(HoursOf(atomic.operations.at(0).ttl), 2) << atomic;
  EXPECT_EQ(HoursOf(leases.Get("k").ttl), 3);
  EXPECT_TRUE(leases.TouchFuture("k", {.ttl = kNeverExpires}).get().ok());
  const WriteResult repeated = leases.Touch("k", {.condition = Condition::IfVersion(put.version),
                                                  .request_id = touched.request_id,
                                                  .ttl = hours(2)});
  EXPECT_TRUE(repeated.ok()) << repeated;
  EXPECT_EQ(HoursOf(leases.Get("k").ttl), -1) << "a repeat does nothing";
}

TEST_F(LocalNodeExpiryTest, AnIncrementSetsATtlOnlyWhereItCreatesTheKey) {
  const client::Keyspace leases = Create();
  EXPECT_EQ(leases.Increment("n", 1, {.ttl = hours(1)}).value, 1);
  EXPECT_EQ(leases.Increment("n", 1, {.ttl = hours(5)}).value, 2);
  EXPECT_EQ(HoursOf(leases.Get("n").ttl), 1);
}

TEST_F(LocalNodeExpiryTest, AKeyspacesTtlStaysThroughOtherChangesUntilItIsRemoved) {
  const client::Keyspace leases = Create({.partitions = 1, .ttl = hours(4)});
  ASSERT_TRUE(leases.Put("usual", "v").ok());
  ASSERT_TRUE(leases.Put("kept", "v", {.ttl = kNeverExpires}).ok());
  EXPECT_EQ(HoursOf(leases.Get("usual").ttl), 4);
  EXPECT_EQ(HoursOf(leases.Get("kept").ttl), -1);
  const auto ttl_after = [](const client::AlterKeyspaceResult& altered) {
    EXPECT_TRUE(altered.ok()) << altered;
    const client::KeyspaceInfo& info = altered.keyspace;
    return HoursOf(info.change ? info.change->to.ttl : info.policy.ttl);
  };
  EXPECT_EQ(ttl_after(client_->AlterKeyspace("leases", {.replicas = 1, .partitions = 1}, 0)), 4);
  EXPECT_EQ(ttl_after(client_->AlterKnobs("leases", {.ttl = kNeverExpires})), -1);
}

TEST_F(LocalNodeExpiryTest, ConditionsOnValuesAndChecksGuardWrites) {
  const client::Keyspace leases = Create();
  EXPECT_EQ(leases.Put("{a}lock", "me", {.condition = Condition::IfPresent()}).reason,
            Reason::kConditionFalse);
  ASSERT_TRUE(leases.Put("{a}lock", "me").ok());
  const WriteResult deleted = leases.Delete("{a}lock", {.condition = Condition::IfValue("you")});
  // The answer to a repeat has no value.
  EXPECT_TRUE(deleted.current_value == "me" || deleted.attempts > 1) << deleted;
  const auto guarded = [&](const std::string& holder) {
    return leases.Batch(
        BatchOperations().Put("{a}data", holder).Check("{a}lock", Condition::IfValue(holder)),
        {.atomic = true});
  };
  EXPECT_TRUE(guarded("me").ok());
  const BatchResult refused = guarded("you");
  EXPECT_EQ(refused.exact_reason(), client::ExactReason::kConditionFalse);
  EXPECT_TRUE(refused.operations.at(1).current_value == "me" || refused.attempts > 1);
  const BatchResult absent = leases.Batch(
      BatchOperations().Put("{a}data", "x").Touch("{a}none", hours(1)), {.atomic = true});
  EXPECT_EQ(absent.reason, Reason::kKeyNotFound) << absent;
  EXPECT_EQ(leases.Get("{a}data").value, "me");
}

TEST_F(LocalNodeExpiryTest, ABatchTouchesMoreThanOneRequestMay) {
  const client::Keyspace leases = Create();
  BatchOperations touches;
  for (int i = 0; i < 18; ++i) {
    ASSERT_TRUE(leases.Put(std::to_string(i), std::string(size_t{1} << 20, 'v')).ok());
    touches.Touch(std::to_string(i), hours(1));
  }
  const BatchResult result = leases.Batch(touches.Get("17"));
  ASSERT_TRUE(result.ok()) << result;
  EXPECT_GT(result.operations.at(17).attempts, 1);
  EXPECT_EQ(HoursOf(result.operations.back().ttl), 1);
}

TEST_F(LocalNodeExpiryTest, KeysOfQuorumKeyspacesExpireAndCannotBeTouched) {
  const client::Keyspace leases =
      Create({.replication = client::Replication::kQuorum, .partitions = 1});
  ASSERT_TRUE(leases.Put("stays", "v", {.ttl = hours(1)}).ok());
  ASSERT_TRUE(leases.Put("goes", "v", {.ttl = milliseconds(50)}).ok());
  EXPECT_TRUE(AwaitAbsent(leases, "goes"));
  EXPECT_EQ(HoursOf(leases.Get("stays").ttl), 1);
  const WriteResult touched = leases.Touch("stays", {.ttl = hours(2)});
  EXPECT_EQ(touched.exact_reason(), client::ExactReason::kNeedsRaft);
  EXPECT_EQ(touched.outcome, Outcome::kNotDone);
}

}  // namespace
}  // namespace quorate::testing
