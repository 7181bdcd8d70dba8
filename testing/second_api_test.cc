// A program that uses what the client library's headers gained in 0.2.0; first_api_test.cc uses the
// rest. It must compile and keep its meaning. If this file and the library disagree, fix the
// library.
#include <gtest/gtest.h>

#include <chrono>
#include <coroutine>
#include <cstdint>
#include <future>
#include <initializer_list>
#include <memory>
#include <optional>
#include <ranges>
#include <sstream>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "quorate/access.h"
#include "quorate/breach.h"
#include "quorate/call_future.h"
#include "quorate/client.h"
#include "quorate/credentials.h"
#include "quorate/explain.h"
#include "quorate/lock.h"
#include "quorate/scanned_entries.h"
#include "quorate/testing/local_node.h"
#include "quorate/watch.h"

// A user's program is outside the library's namespaces.
namespace second_api {
namespace {

namespace api = quorate::client;
using std::optional;
using std::string;
using std::vector;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using Ids = vector<uint64_t>;
using Ttl = optional<milliseconds>;

// A call compiles only if the fields exist and have these types.
template <class... Expected>
void HaveTypes(const auto&... fields) {
  static_assert((std::is_same_v<const Expected&, decltype(fields)> && ...));
}

template <class Enum>
void ExpectNumberedFromZero(std::initializer_list<Enum> values) {
  int number = 0;
  for (const Enum value : values) {
    EXPECT_EQ(static_cast<int>(value), number++);
  }
}

// Returns what `call` gives to its handler.
template <class R>
R Handled(auto call) {
  std::promise<R> promise;
  std::future<R> future = promise.get_future();
  call([done = std::move(promise)](R result) mutable { done.set_value(std::move(result)); });
  return future.get();
}

TEST(SecondApiValuesTest, ConstantsAndDefaultsStay) {
  EXPECT_EQ(api::kNeverExpires, milliseconds(0));
  EXPECT_EQ(api::kTtlMax, hours(24 * 36'525));
  EXPECT_EQ(api::kLockTtlMin, milliseconds(100));
  EXPECT_EQ(api::kLockTtlMax, hours(24));
  EXPECT_EQ(api::kLockNameBytesMax, 1024U);
  EXPECT_EQ(api::ClientOptions().default_timeout, milliseconds(5000));
  EXPECT_FALSE(api::ClientOptions().short_lived || api::ScanOptions().reverse);
  EXPECT_FALSE(api::WriteOptions().ttl || api::IncrementOptions().ttl || api::BatchOperation().ttl);
  EXPECT_FALSE(api::Policy().ttl || api::Policy().changes || api::LockOptions().wait_max);
  EXPECT_FALSE(api::Condition().if_present || api::Condition().if_value);
  const api::WatchOptions watch;
  EXPECT_FALSE(watch.from_now || watch.fail_on_gap || watch.keys_only || watch.give_up_after);
  EXPECT_FALSE(api::ClusterRecovery().accept_loss);
  EXPECT_TRUE(api::RequireNames().required);
}

TEST(SecondApiValuesTest, NumbersOfExactReasonsStay) {
  using enum api::ExactReason;
  ExpectNumberedFromZero({kNone,
                          kInvalidField,
                          kKeyNotFound,
                          kKeyspaceNotFound,
                          kKeyspaceExists,
                          kConditionFalse,
                          kNotInitialised,
                          kWrongCluster,
                          kNotAvailableYet,
                          kTokenOfOlderEra,
                          kNotLeader,
                          kNoLeader,
                          kWrongNode,
                          kStaleEpoch,
                          kLeaderLost,
                          kShuttingDown,
                          kStorePoisoned,
                          kDeadline,
                          kQueueFull,
                          kLogFull,
                          kRequestIdExpired,
                          kCorrupt,
                          kInternalFault,
                          kMemoryPressure,
                          kBatchNotApplied,
                          kAnswerTooLarge,
                          kNotANumber,
                          kNumberOverflow,
                          kTooFewOwners,
                          kNeedsRaft,
                          kTooStale,
                          kTooManySiblings,
                          kChangesGone,
                          kNoName,
                          kNoGrant,
                          kQuotaExceeded});
}

TEST(SecondApiValuesTest, NumbersOfKindsAndRightsStay) {
  using enum api::ClusterTaskKind;
  using enum api::WatchEvent::Kind;
  using Kind = api::BatchOperation::Kind;
  ExpectNumberedFromZero({kUnspecified, kMove, kRebuild, kDrain, kPolicyChange, kPurge, kHeldUp});
  ExpectNumberedFromZero({kPut, kDelete, kExpire, kPresent, kReady, kReset});
  ExpectNumberedFromZero(
      {Kind::kGet, Kind::kPut, Kind::kDelete, Kind::kIncrement, Kind::kTouch, Kind::kCheck});
  ExpectNumberedFromZero(
      {api::Right::kNone, api::Right::kRead, api::Right::kWrite, api::Right::kAdmin});
  ExpectNumberedFromZero({api::Audit::kNone, api::Audit::kWrites, api::Audit::kAll});
}

TEST(SecondApiValuesTest, ValuesCanBePrinted) {
  std::ostringstream out;
  const auto print = [&out](const auto&... values) { ((out << values << ' '), ...); };
  print(api::Outcome::kNotDone, api::Reason::kDeadline, api::ExactReason::kNoGrant,
        api::ServedBy::kCommit, api::ReadMode::kAny, api::QuorumSize::kAll, api::Replication::kRaft,
        api::Routing::kWhole, api::Durability::kBuffered, api::LeaseUse::kDefault,
        api::OnPartition::kSloppy, api::Conflict::kSiblings, api::ReplicaRole::kLeader,
        api::ClusterTaskKind::kMove, api::BatchOperation::Kind::kTouch,
        api::WatchEvent::Kind::kReady);
  EXPECT_EQ(out.str(),
            "not-done deadline no-grant commit any all raft whole buffered default sloppy siblings "
            "leader move touch ready ");
  EXPECT_EQ(api::PrintedValue(api::Version()).text, api::Version().ToHex());
  EXPECT_EQ(api::PrintedText(api::RequestId()), api::RequestId().ToString());
  EXPECT_NE(api::PrintedText(api::Result()), "");
  api::Receipt receipt;
  receipt.position = api::LogPosition{.group_id = 1, .era = 2, .applied_index = 3};
  EXPECT_TRUE(receipt.position == (api::LogPosition{1, 2, 3}));
  EXPECT_NE(
      api::BreachText(
          {.keyspace = "orders", .partition = 0, .earlier = receipt, .later = receipt, .count = 1}),
      "");
}

TEST(SecondApiValuesTest, FieldsAboutTheClusterStay) {
  const api::NodeStatus node{};
  HaveTypes<uint64_t, bool, optional<milliseconds>, vector<api::NodeSetting>>(
      node.line, node.leads_meta, node.clock_offset, node.settings);
  const api::NodeSetting setting{};
  HaveTypes<string, string, string>(setting.name, setting.value, setting.source);
  HaveTypes<bool, optional<api::ReplicaSize>>(api::PeerView().other_history,
                                              api::ReplicaStatus().size);
  const api::ReplicaSize size{};
  HaveTypes<uint64_t, uint64_t, bool>(size.keys, size.bytes, size.exact);
  const api::DrainNodeResult drain{};
  HaveTypes<vector<api::PartitionName>, uint64_t>(drain.last_copies, drain.last_copies_total);
  HaveTypes<string, uint32_t>(api::PartitionName().keyspace, api::PartitionName().partition);
  const api::ClusterTask task{};
  HaveTypes<api::ClusterTaskKind, string, optional<uint32_t>, Ids, Ids>(
      task.kind, task.keyspace, task.partition, task.from_nodes, task.to_nodes);
  HaveTypes<uint64_t, uint64_t, string, milliseconds, milliseconds, string, bool>(
      task.done, task.left, task.unit, task.age, task.idle, task.waits_for, task.stuck);
  const api::NodeExplanation place{};
  HaveTypes<uint64_t, string, string, string>(place.node_id, place.zone, place.role, place.why);
}

TEST(SecondApiValuesTest, ChangesOfAccessStay) {
  const string token = api::NewToken("shop");
  const vector<api::AccessChange> changes = {
      api::CreateUser{.name = "shop", .token = token},
      api::DropUser{.name = "shop"},
      api::AddToken{.token = token},
      api::DropToken{.user = "shop", .token_id = api::IdOfToken(token)},
      api::SetGrant{.user = "shop", .grant = {.keyspaces = "*", .right = api::Right::kRead}},
      api::RequireNames{.required = false},
      api::KeyspaceRule{.keyspaces = "*"}};
  for (size_t i = 0; i < changes.size(); ++i) {
    EXPECT_EQ(changes[i].index(), i);
  }
  const api::UserInfo user{};
  HaveTypes<string, vector<api::Grant>, vector<string>>(user.name, user.grants, user.token_ids);
  const api::KeyspaceLimits limits{};
  HaveTypes<api::KeyspaceRule, optional<uint64_t>, bool>(limits.rule, limits.stored_bytes,
                                                         limits.full);
}

class SecondApiTest : public ::testing::Test {
 protected:
  void SetUp() override {
    node_ = quorate::testing::LocalNode::Start().value();
    ASSERT_TRUE(
        node_->CreateKeyspace("orders", {.partitions = 1, .ttl = hours(48), .changes = hours(1)})
            .ok());
    const auto on_retry = [](const api::Retry& retry) {
      HaveTypes<absl::Status, nanoseconds, nanoseconds>(retry.cause, retry.spent, retry.left);
    };
    const api::ClientOptions options{.endpoints = {node_->endpoint()},
                                     .on_breach = [](const api::Breach& /*breach*/) {},
                                     .short_lived = false,
                                     .default_timeout = minutes(1),
                                     .on_retry = on_retry};
    const api::Credentials none{.ca_file = "", .cert_file = "", .key_file = "", .token_file = ""};
    client_ = api::Client::Connect(options, none).value();
  }
  api::Keyspace orders() { return client_->keyspace("orders"); }

  std::unique_ptr<quorate::testing::LocalNode> node_;
  std::unique_ptr<api::Client> client_;
};

TEST_F(SecondApiTest, HandlesTakeStringViews) {
  const api::KeyspaceHandle handle = orders();
  const std::string_view key = "k";
  EXPECT_TRUE(handle.Put(key, std::string_view("1")));
  EXPECT_EQ(handle.Increment(key).value_or(0), 2);
  EXPECT_EQ(orders().Increment("k").value, 3);
  EXPECT_EQ(*handle.Get(key), "3");
  EXPECT_TRUE(handle.Delete(key));
  EXPECT_TRUE(Handled<api::WriteResult>(
      [&](auto done) { handle.PutAsync(key, "1", {}, std::move(done)); }));
  EXPECT_TRUE(Handled<api::IncrementResult>(
      [&](auto done) { handle.IncrementAsync(key, 1, {}, std::move(done)); }));
  EXPECT_TRUE(
      Handled<api::WriteResult>([&](auto done) { handle.DeleteAsync(key, {}, std::move(done)); }));
  const auto gone =
      Handled<api::GetResult>([&](auto done) { handle.GetAsync(key, {}, std::move(done)); });
  EXPECT_TRUE(!gone && gone.absent());
  EXPECT_EQ(gone.value_or("none"), "none");
  EXPECT_EQ(gone.exact_reason(), api::ExactReason::kKeyNotFound);
  EXPECT_EQ(client_->breaches(), 0U);
}

TEST_F(SecondApiTest, CallsReturnFutures) {
  const api::CallFuture<api::WriteResult> put = orders().PutFuture("k", "1");
  EXPECT_TRUE(put.wait_for(minutes(2)) && put.ready() && put.await_ready() && put.await_resume());
  EXPECT_FALSE(put.await_suspend(std::noop_coroutine()));
  EXPECT_EQ(orders().IncrementFuture("k").get().value, 2);
  EXPECT_EQ(orders().GetFuture("k").get().value, "2");
  EXPECT_TRUE(orders().TouchFuture("k", {.ttl = hours(1)}).get());
  EXPECT_TRUE(orders().BatchFuture(api::BatchOperations().Get("k")).get());
  EXPECT_EQ(orders().ScanFuture({}).get().entries.size(), 1U);
  EXPECT_TRUE(orders().DeleteFuture("k").get().existed);
}

TEST_F(SecondApiTest, WritesTakeTtlsAndConditions) {
  EXPECT_TRUE(orders().Increment("k", 1, {.ttl = hours(2)}));
  EXPECT_EQ(std::chrono::round<hours>(orders().Get("k").ttl.value()), hours(2));
  EXPECT_TRUE(orders().Touch("k", {.condition = api::Condition::IfPresent(), .ttl = hours(1)}));
  EXPECT_TRUE(Handled<api::WriteResult>(
      [&](auto done) { orders().TouchAsync("k", {.ttl = api::kNeverExpires}, std::move(done)); }));
  EXPECT_FALSE(orders().Get("k").ttl);
  EXPECT_EQ(orders().Put("k", "3", {.condition = api::Condition::IfValue("2")}).current_value, "1");

  api::BatchOperations operations;
  operations.Check("k", {.if_present = false, .if_value = "1"}).PutWithTtl("{k}2", "2", hours(1));
  operations.Touch("k", hours(3)).Get("k");
  EXPECT_EQ(operations.all().at(0).bytes(), 2U);
  const api::BatchOperationResult got =
      orders().Batch(operations, {.atomic = true}).operations.at(3);
  EXPECT_EQ(got.value_or("none"), "1");
  HaveTypes<optional<string>, Ttl, Ttl>(got.current_value, got.ttl, api::ScanEntry().ttl);
}

TEST_F(SecondApiTest, AScanIsARange) {
  static_assert(std::ranges::input_range<api::ScannedEntries>);
  EXPECT_TRUE(orders().Put("a", "") && orders().Put("b", ""));
  api::ScannedEntries entries = orders().ScanAll({}, {.reverse = true});
  string keys;
  for (const absl::StatusOr<api::ScanEntry>& entry : entries) {
    keys += entry.value().key;
  }
  EXPECT_EQ(keys, "ba");
  EXPECT_TRUE(entries.result());
  EXPECT_EQ(orders().ScanAll().begin()->value().key, "a");
}

TEST_F(SecondApiTest, WatchesDeliverAndResume) {
  static_assert(std::ranges::input_range<api::Watch>);
  const api::WatchRange range{.key = "k", .prefix = "", .begin = "", .end = "", .routing_key = ""};
  api::Watch watch;
  watch = orders().Watch(range, {.from_now = true, .give_up_after = minutes(1)});
  api::WatchUpdate ready = watch.Next();
  while (ready && ready.events.empty()) {
    ready = watch.Next();
  }
  ASSERT_TRUE(ready) << ready;
  HaveTypes<vector<api::WatchEvent>, vector<uint32_t>, string, api::Result>(
      ready.events, ready.stalled_partitions, watch.resume_token(), watch.result());
  watch.Cancel();
  EXPECT_EQ(watch.NextFor(minutes(1)).value().reason, api::Reason::kCancelled);

  const api::WatchEvent put{.kind = api::WatchEvent::Kind::kPut,
                            .key = "k",
                            .value = "v",
                            .version = orders().Put("k", "v").version,
                            .partition = 0,
                            .as_of = {}};
  watch = orders().Watch(range, {.from_now = false,
                                 .resume_token = ready.resume_token,
                                 .fail_on_gap = true,
                                 .keys_only = false,
                                 .give_up_after = minutes(1)});
  EXPECT_EQ(watch.begin()->value(), put);
  api::Subscription subscription;
  subscription = orders().WatchAsync(range, {}, [](api::WatchUpdate /*update*/) {});
  subscription.Cancel();
}

TEST_F(SecondApiTest, LocksAndElectionsHaveOneHolder) {
  api::Lock lock;
  lock = api::Lock::Acquire(
             orders(), "job", hours(1),
             {.value = "anna", .wait_max = minutes(1), .on_lost = [] {}, .stop = std::stop_token()})
             .lock;
  ASSERT_TRUE(lock.held());
  EXPECT_GT(lock.held_for(), nanoseconds(0));
  EXPECT_EQ(lock.key(), "job");
  EXPECT_EQ(lock.KeyBeside("last"), "{job}/last");
  EXPECT_TRUE(lock.Commit(api::BatchOperations().Put("{job}/last", "monday")));
  const api::Election election(orders(), "job", hours(1));
  const api::LockResult refused = election.Campaign("ben", {.wait_max = nanoseconds(0)});
  EXPECT_EQ(refused.reason, api::Reason::kConditionFalse);
  EXPECT_EQ(refused.holder, "anna");
  EXPECT_EQ(election.Leader().version, lock.token());
  EXPECT_EQ(election.Observe().begin()->value().value, "anna");
  EXPECT_TRUE(lock.Release());
  EXPECT_TRUE(lock.WaitUntilLost(minutes(1)));
}

TEST_F(SecondApiTest, KnobsAndRulesChangeAKeyspace) {
  const api::PolicyKnobs knobs{.replication = {},
                               .replicas = {},
                               .partitions = {},
                               .routing = {},
                               .read = {},
                               .durability = {},
                               .value_bytes_max = 4096,
                               .lease = {},
                               .read_quorum = {},
                               .write_quorum = {},
                               .atomic = {},
                               .staleness_bound_ms = {},
                               .on_partition = {},
                               .conflict = {},
                               .ttl = hours(1),
                               .changes = {}};
  const api::Policy from = client_->AlterKnobs("orders", knobs).from;
  EXPECT_EQ(from.ttl, hours(48));
  EXPECT_EQ(api::Altered(from, knobs).ttl, hours(1));
  EXPECT_FALSE(api::Explain(from).expiry.empty() || api::Explain(from).changes.empty());

  const api::ChangeAccessResult set =
      client_->ChangeAccess(api::KeyspaceRule{.keyspaces = "orders",
                                              .operations_per_second = 1000,
                                              .bytes_per_second = 1 << 20,
                                              .stored_bytes = 1 << 30,
                                              .audit = api::Audit::kNone});
  EXPECT_TRUE(set) << set;
  HaveTypes<bool, optional<api::UserInfo>, Ids, Ids>(set.changed, set.user, set.behind.unreached,
                                                     set.behind.busy);
  const api::AccessResult access = client_->GetAccess();
  EXPECT_EQ(access.rules.at(0).operations_per_second, 1000U);
  HaveTypes<string, bool, vector<api::UserInfo>, vector<api::KeyspaceLimits>, api::NodesBehind>(
      access.caller, access.names_required, access.users, access.limits, access.behind);
}

TEST_F(SecondApiTest, CallsForOperatorsAnswer) {
  const api::ListTasksResult tasks = client_->ListTasks();
  EXPECT_TRUE(tasks) << tasks;
  HaveTypes<vector<api::ClusterTask>, uint64_t>(tasks.tasks, tasks.left_out);
  const api::ExplainPartitionResult explained = client_->ExplainPartition("orders", 0);
  EXPECT_EQ(explained.nodes.at(0).role, "holds");
  HaveTypes<api::Partition, string>(explained.partition, explained.outlook);
  const string address = node_->endpoint();
  const api::RecoverClusterResult refused =
      client_->RecoverCluster(address, {.node_id = 9, .line = 0, .accept_loss = false});
  EXPECT_EQ(refused.outcome, api::Outcome::kNotDone);
  HaveTypes<uint64_t, bool, Ids>(refused.line, refused.changed, refused.missing_nodes);
  EXPECT_TRUE(Handled<api::NodeStatusResult>(
      [&](auto done) { client_->NodeSettingsAsync(address, {}, std::move(done)); }));
  EXPECT_TRUE(Handled<api::ListReplicasResult>(
      [&](auto done) { client_->ReplicaSizesAsync(address, "orders", {}, std::move(done)); }));
}

}  // namespace
}  // namespace second_api
