// A program as it was written against the client library's first headers. It must compile and mean
// what it meant: what the library gains is not used here, and where this file and the library part,
// the library is to be mended.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "quorate/client.h"
#include "quorate/explain.h"
#include "quorate/session.h"
#include "quorate/testing/local_node.h"

// Names that programs have taken.
struct Task {};
struct TaskKind {};
struct Future {};
struct Scanner {};

// Not inside the library's namespaces, as users are not.
namespace {

using namespace quorate::client;  // NOLINT: programs do that, and new names must not hide theirs
using quorate::testing::LocalNode;
using std::chrono::milliseconds;
using std::chrono::seconds;

class FirstApiTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto node = LocalNode::Start({.data_dir = ""});
    ASSERT_TRUE(node.ok()) << node.status();
    node_ = *std::move(node);
    const absl::StatusOr<Keyspace> orders = node_->CreateKeyspace("orders", {.partitions = 2});
    ASSERT_TRUE(orders.ok()) << orders.status();
    orders_ = std::make_unique<Keyspace>(*orders);
  }
  Client& client() { return node_->client(); }

  std::unique_ptr<LocalNode> node_;
  std::unique_ptr<Keyspace> orders_;
};

// A call with a handler as a value.
template <class R, class Call>
R Await(Call call) {
  std::promise<R> promise;
  call([&promise](R result) { promise.set_value(std::move(result)); });
  return promise.get_future().get();
}

TEST(FirstApiValuesTest, WhatIsNotSaidIsWhatItWas) {
  EXPECT_EQ(ClientOptions().inflight_max, 16'384U);
  EXPECT_EQ(ClientOptions().inflight_bytes_max, size_t{256} << 20);
  EXPECT_EQ(kKeyBytesMax, 4096U);
  EXPECT_EQ(kValueBytesMax, size_t{16} << 20);
  EXPECT_EQ(kBatchOperationsMax, 1024U);
  EXPECT_EQ(kBatchBytesMax, size_t{4} << 20);
  for (const auto timeout :
       {ReadOptions().timeout, WriteOptions().timeout, IncrementOptions().timeout,
        ScanOptions().timeout, BatchOptions().timeout, AdminOptions().timeout, kDefaultTimeout}) {
    EXPECT_EQ(timeout, seconds(5));
  }
  EXPECT_EQ(Policy(),
            (Policy{Replication::kDefault, 0, 0, Routing::kDefault, ReadMode::kDefault,
                    Durability::kDefault, 0, LeaseUse::kDefault, QuorumSize::kDefault,
                    QuorumSize::kDefault, false, 0, OnPartition::kDefault, Conflict::kDefault}));
  EXPECT_EQ(Explain({}).pacelc, "PC/EC");
  EXPECT_FALSE(ExplainChange({}, {.read = ReadMode::kAny}).lost.empty());
}

// Logs and scripts have them, and who stores an enumerator stores its number.
TEST(FirstApiValuesTest, NumbersAndNamesOfReasonsStay) {
  constexpr std::array kReasons = {std::pair{Reason::kNone, "none"},
                                   std::pair{Reason::kInvalidArgument, "invalid-argument"},
                                   std::pair{Reason::kKeyNotFound, "key-not-found"},
                                   std::pair{Reason::kKeyspaceNotFound, "keyspace-not-found"},
                                   std::pair{Reason::kKeyspaceExists, "keyspace-exists"},
                                   std::pair{Reason::kConditionFalse, "condition-false"},
                                   std::pair{Reason::kNotANumber, "not-a-number"},
                                   std::pair{Reason::kNumberOverflow, "number-overflow"},
                                   std::pair{Reason::kNotInitialised, "not-initialised"},
                                   std::pair{Reason::kNotAvailableYet, "not-available-yet"},
                                   std::pair{Reason::kRefused, "refused"},
                                   std::pair{Reason::kUnreachable, "unreachable"},
                                   std::pair{Reason::kDeadline, "deadline"},
                                   std::pair{Reason::kCannotServe, "cannot-serve"},
                                   std::pair{Reason::kOverloaded, "overloaded"},
                                   std::pair{Reason::kRequestIdExpired, "request-id-expired"},
                                   std::pair{Reason::kCorrupt, "corrupt"},
                                   std::pair{Reason::kNotAuthorised, "not-authorised"},
                                   std::pair{Reason::kInternal, "internal"},
                                   std::pair{Reason::kCancelled, "cancelled"}};
  int number = 0;
  for (const auto& [reason, name] : kReasons) {
    EXPECT_EQ(static_cast<int>(reason), number++) << name;
    EXPECT_EQ(ReasonName(reason), std::string_view(name));
  }
}

// What programs had to write for themselves.
namespace own {
std::ostream& operator<<(std::ostream& out, const Version& /*version*/) { return out << "mine"; }
template <class Enum, class = std::enable_if_t<std::is_enum_v<Enum>>>
std::ostream& operator<<(std::ostream& out, Enum value) {
  return out << static_cast<int>(value);
}
std::string Line() {
  std::ostringstream out;
  out << Version() << Outcome::kUnknown;
  return out.str();
}
}  // namespace own

// Without a default: one more enumerator is a warning, and for many an error.
bool MayPass(Reason reason) {
  switch (reason) {
    case Reason::kUnreachable:
    case Reason::kDeadline:
    case Reason::kCannotServe:
    case Reason::kOverloaded:
      return true;
    case Reason::kNone:
    case Reason::kInvalidArgument:
    case Reason::kKeyNotFound:
    case Reason::kKeyspaceNotFound:
    case Reason::kKeyspaceExists:
    case Reason::kConditionFalse:
    case Reason::kNotANumber:
    case Reason::kNumberOverflow:
    case Reason::kNotInitialised:
    case Reason::kNotAvailableYet:
    case Reason::kRefused:
    case Reason::kRequestIdExpired:
    case Reason::kCorrupt:
    case Reason::kNotAuthorised:
    case Reason::kInternal:
    case Reason::kCancelled:
      break;
  }
  return false;
}

TEST(FirstApiValuesTest, OwnOperatorsNamesSwitchesAndBindingsStay) {
  EXPECT_EQ(own::Line(), "mine2");
  static_assert(std::is_empty_v<Task> && std::is_empty_v<TaskKind> && std::is_empty_v<Future> &&
                std::is_empty_v<Scanner>);
  const auto [status, outcome, reason, attempts] =
      Result{absl::OkStatus(), Outcome::kNotDone, Reason::kDeadline, 2};
  EXPECT_TRUE(status.ok() && outcome == Outcome::kNotDone && MayPass(reason) && attempts == 2);
}

TEST_F(FirstApiTest, WhatConvertsToAStringIsAKeyAndCallsCanBeHandedOn) {
  EXPECT_TRUE(orders_->Put(std::filesystem::path("a") / "b", {"value", 1}).ok());
  EXPECT_TRUE(orders_->Put({'k'}, {}).ok());
  EXPECT_EQ(std::async(&Keyspace::Get, *orders_, "a/b", ReadOptions()).get().value, "v");
  const std::function<WriteResult(const Keyspace&, const std::string&, const WriteOptions&)> erase =
      &Keyspace::Delete;
  EXPECT_TRUE(erase(*orders_, "k", {}).existed);
  EXPECT_EQ(orders_->Increment("n", {}).value, 0);
}

TEST_F(FirstApiTest, PointersToMembersSpellOutTheirTypes) {
  GetResult (Keyspace::*get)(const std::string&, const ReadOptions&) const = &Keyspace::Get;
  WriteResult (Keyspace::*put)(const std::string&, const std::string&, const WriteOptions&) const =
      &Keyspace::Put;
  BatchOperations& (BatchOperations::*add)(std::string, std::string, const Condition&) =
      &BatchOperations::Put;
  absl::StatusOr<Keyspace> (Client::*open)(const std::string&, const ReadOptions&) =
      &Client::OpenKeyspace;
  const Keyspace orders = (client().*open)("orders", {}).value();
  EXPECT_TRUE((orders.*put)("a", "1", {}).ok());
  BatchOperations operations;
  EXPECT_TRUE(orders.Batch((operations.*add)("b", "2", {})).ok());
  EXPECT_EQ((orders.*get)("a", {}).value + (orders.*get)("b", {}).value, "12");
}

TEST_F(FirstApiTest, ReadsAndWritesOfOneKey) {
  const WriteResult put = orders_->Put("k", "v",
                                       {.timeout = seconds(60),
                                        .condition = Condition::IfAbsent(),
                                        .request_id = std::nullopt,
                                        .session = std::nullopt,
                                        .quorum = QuorumSize::kDefault,
                                        .context = ""});
  ASSERT_TRUE(put.ok()) << put.status;
  EXPECT_EQ(put.outcome, Outcome::kDone);
  EXPECT_EQ(put.receipt.served_by, ServedBy::kCommit);
  const GetResult got = orders_->Get("k", {.timeout = seconds(60),
                                           .read = ReadMode::kLinearizable,
                                           .staleness_bound = milliseconds(0),
                                           .session = std::nullopt,
                                           .quorum = QuorumSize::kDefault});
  EXPECT_EQ(got.value, "v");
  EXPECT_EQ(got.version, put.version);
  EXPECT_EQ(Version::FromHex(got.version.ToHex()), got.version);
  EXPECT_TRUE(got.receipt.linearizable);
  EXPECT_EQ(got.receipt.age_max_ms, 0U);
  EXPECT_TRUE(got.receipt.node_id == 1 && got.receipt.owners.empty() &&
              got.receipt.stand_ins.empty() && !got.receipt.restamped);

  const WriteResult refused = orders_->Put("k", "w", {.condition = Condition::IfAbsent()});
  EXPECT_EQ(refused.outcome, Outcome::kNotDone);
  EXPECT_EQ(refused.reason, Reason::kConditionFalse);
  EXPECT_EQ(refused.current_version, put.version);
  WriteOptions again;
  again.request_id = put.request_id;
  again.condition = Condition::IfAbsent();
  EXPECT_EQ(orders_->Put("k", "v", again).receipt.served_by, ServedBy::kRequestMemory);
  EXPECT_EQ(RequestId::Parse(put.request_id->ToString()), put.request_id);

  EXPECT_TRUE(orders_->Delete("k", {.condition = Condition::IfVersion(put.version)}).existed);
  const GetResult gone = orders_->Get("k");
  EXPECT_EQ(gone.outcome, Outcome::kNotDone);
  EXPECT_EQ(gone.reason, Reason::kKeyNotFound);
  EXPECT_FALSE(gone.status.ok());
  const IncrementResult sum =
      orders_->Increment("n", 2, {.timeout = seconds(60), .request_id = std::nullopt});
  EXPECT_EQ(sum.value, 2) << sum.status;
}

TEST_F(FirstApiTest, HandlersInsteadOfWaiting) {
  EXPECT_TRUE(Await<WriteResult>([&](Handler<WriteResult> handler) {
                orders_->PutAsync("k", "v", {}, std::move(handler));
              }).ok());
  EXPECT_EQ(Await<GetResult>([&](auto handler) { orders_->GetAsync("k", {}, handler); }).value,
            "v");
  EXPECT_TRUE(
      Await<WriteResult>([&](auto handler) { orders_->DeleteAsync("k", {}, handler); }).existed);
  EXPECT_EQ(Await<IncrementResult>([&](auto handler) {
              orders_->IncrementAsync("n", 3, {}, handler);
            }).value,
            3);
  EXPECT_TRUE(Await<BatchResult>([&](auto handler) {
                orders_->BatchAsync(BatchOperations().Get("n"), {}, handler);
              }).ok());
  EXPECT_EQ(
      Await<ScanPage>([&](auto handler) { orders_->ScanAsync({}, {}, handler); }).entries.size(),
      1U);
}

TEST_F(FirstApiTest, BatchesScansAndSessions) {
  BatchOperations operations;
  operations.Put("a{1}", "1").Put("b{1}", "2", Condition::IfAbsent()).Increment("n{1}");
  operations.Get("a{1}").Delete("c{1}").Add({.key = "b{1}"});
  ASSERT_EQ(operations.all().size(), 6U);
  for (const BatchOptions& options :
       {BatchOptions(), BatchOptions{.timeout = seconds(60), .atomic = true}}) {
    const BatchResult batch = orders_->Batch(operations, options);
    ASSERT_EQ(batch.operations.size(), 6U) << batch.status;
    // The second time b is there, and nothing is done.
    EXPECT_EQ(batch.ok(), !options.atomic) << batch.status;
    EXPECT_EQ(batch.operations[2].number, options.atomic ? 0 : 1);
  }
  ScanPage page = orders_->Scan({.prefix = "", .begin = "a", .end = "n", .routing_key = "1"},
                                {.timeout = seconds(60), .limit = 1, .page_bytes = 4096});
  ASSERT_EQ(page.entries.size(), 1U) << page.status;
  EXPECT_EQ(page.entries[0].key, "a{1}");
  page = orders_->Scan({.begin = "a", .end = "n", .routing_key = "1"},
                       {.keys_only = true, .page_token = page.next_page_token});
  ASSERT_EQ(page.entries.size(), 1U) << page.status;
  EXPECT_EQ(page.entries[0].key + page.entries[0].value, "b{1}");
  EXPECT_EQ(page.next_page_token, "");

  const Session session;
  EXPECT_TRUE(orders_->Put("s", "v", {.session = session}).ok());
  const auto restored = Session::Restore(session.Export());
  ASSERT_TRUE(restored.ok()) << restored.status();
  EXPECT_EQ(orders_->Get("s", {.read = ReadMode::kSession, .session = *restored}).value, "v");
}

TEST_F(FirstApiTest, KeyspacesAndNodes) {
  const CreateKeyspaceResult created =
      client().CreateKeyspace("more", {.replicas = 1, .partitions = 1}, {.timeout = seconds(60)});
  ASSERT_TRUE(created.ok() && created.created) << created.status;
  EXPECT_EQ(client().OpenKeyspace("more")->name(), "more");
  Policy policy = created.keyspace.policy;
  policy.value_bytes_max = 4096;
  const AlterKeyspaceResult altered =
      client().AlterKeyspace("more", policy, created.keyspace.policy_epoch);
  EXPECT_TRUE(altered.ok() && altered.changed) << altered.status;
  EXPECT_TRUE(client().DropKeyspace("more", {.dry_run = true}).ok());
  EXPECT_EQ(client().DropKeyspace("more").keyspace.name, "more");

  const ClusterStateResult state = client().GetClusterState();
  ASSERT_EQ(state.state.nodes.size(), 1U) << state.status;
  EXPECT_EQ(state.state.keyspaces.at(0).partitions.size(), 2U);
  const InitResult init = client().Init(node_->endpoint(), /*force=*/false);
  EXPECT_TRUE(init.ok() && !init.created) << init.status;
  EXPECT_TRUE(Await<NodeStatusResult>([&](auto handler) {
                client().NodeStatusAsync(node_->endpoint(), {.timeout = seconds(60)}, handler);
              }).node.ready);
  EXPECT_EQ(Await<ListReplicasResult>([&](auto handler) {
              client().ListReplicasAsync(node_->endpoint(), "orders", true, {}, handler);
            }).replicas.size(),
            2U);
  EXPECT_TRUE(Await<RunRepairResult>([&](auto handler) {
                client().RunRepairAsync(node_->endpoint(), "", {}, handler);
              }).ok());
  EXPECT_TRUE(Await<RepairStatusResult>([&](auto handler) {
                client().RepairStatusAsync(node_->endpoint(), "", {}, handler);
              }).progress.empty());
  EXPECT_TRUE(Await<ListConflictsResult>([&](auto handler) {
                client().ListConflictsAsync(node_->endpoint(), "", {}, handler);
              }).lost.empty());
}

// One node can do none of it, and says so.
TEST_F(FirstApiTest, WhatMovesReplicas) {
  const PartitionMove move{.keyspace = "orders", .partition = 0, .from_node = 1, .to_node = 2};
  const PartitionRecovery recovery{
      .keyspace = "orders", .partition = 0, .from_node = 1, .incarnation = 999};
  EXPECT_EQ(client().MovePartition(move).outcome, Outcome::kNotDone);
  EXPECT_EQ(client().TransferLeader(node_->endpoint(), move).outcome, Outcome::kNotDone);
  EXPECT_EQ(client().RemoveNode(1).outcome, Outcome::kNotDone);
  EXPECT_EQ(client().DrainNode(9, /*undo=*/false).outcome, Outcome::kNotDone);
  EXPECT_EQ(client().RecoverPartition(recovery).outcome, Outcome::kNotDone);
  EXPECT_TRUE(client().CancelMove("orders", 0).ok());
}

}  // namespace
