#include "quorate/testing/local_node.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <coroutine>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/clock.h"

namespace quorate::testing {
namespace {

using client::Condition;
using client::GetResult;
using client::Keyspace;
using client::Outcome;
using client::Reason;
using client::WriteOptions;
using client::WriteResult;
using std::chrono::milliseconds;
using std::chrono::seconds;

std::unique_ptr<LocalNode> StartNode(const std::string& data_dir = "") {
  auto node = LocalNode::Start({.data_dir = data_dir});
  EXPECT_TRUE(node.ok()) << node.status();
  return *std::move(node);
}

Keyspace NewKeyspace(LocalNode& node, const std::string& name = "orders") {
  auto keyspace = node.CreateKeyspace(name);
  EXPECT_TRUE(keyspace.ok()) << keyspace.status();
  return *std::move(keyspace);
}

// A folder for one test, gone afterwards.
class Folder {
 public:
  Folder() {
    std::string pattern = ::testing::TempDir() + "/quorate-local-node-XXXXXX";
    path_ = mkdtemp(pattern.data());
  }
  ~Folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// Threads of ours in this process, by name; those of RocksDB and gRPC stay for the process's life.
std::map<std::string, int> OurThreads() {
  std::map<std::string, int> threads;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream comm(task.path() / "comm");
    std::string name;
    std::getline(comm, name);
    for (const std::string prefix : {"worker_", "log_writer", "apply", "background", "held-answers",
                                     "client-timers", "client-poller", "grpc_clients"}) {
      if (name.starts_with(prefix)) {
        ++threads[name];
      }
    }
  }
  return threads;
}

// The kernel lists a thread for a moment after it was joined.
bool OurThreadsHaveEnded() {
  const KernelClock clock;
  const MonotonicTime until = clock.Now() + seconds(60);
  while (!OurThreads().empty()) {
    if (clock.Now() > until) {
      return false;
    }
    std::this_thread::yield();
  }
  return true;
}

// Open files below the folder.
int OpenFilesIn(const std::string& folder) {
  int open = 0;
  for (const auto& file : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code gone;
    open += std::filesystem::read_symlink(file.path(), gone).string().starts_with(folder) ? 1 : 0;
  }
  return open;
}

// Returns what `call` gives to its handler.
template <class R>
R Handled(auto call) {
  std::promise<R> promise;
  std::future<R> future = promise.get_future();
  call([done = std::move(promise)](R result) mutable { done.set_value(std::move(result)); });
  return future.get();
}

TEST(LocalNodeTest, ServesRightAfterStart) {
  const auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  const WriteResult put = orders.Put("k", "v", {.condition = Condition::IfAbsent()});
  ASSERT_TRUE(put.ok()) << put.status;
  const GetResult got = orders.Get("k");
  ASSERT_TRUE(got.ok()) << got.status;
  EXPECT_EQ(got.value, "v");
  EXPECT_EQ(got.version, put.version);
  EXPECT_TRUE(got.receipt.linearizable);
  EXPECT_EQ(orders.Put("k", "w", {.condition = Condition::IfAbsent()}).reason,
            Reason::kConditionFalse);
}

TEST(LocalNodeTest, ServesClientsOfTheApplication) {
  const auto node = StartNode();
  NewKeyspace(*node);
  auto client = client::Client::Connect({.endpoints = {node->endpoint()}});
  ASSERT_TRUE(client.ok()) << client.status();
  auto orders = (*client)->OpenKeyspace("orders", {.timeout = seconds(60)});
  ASSERT_TRUE(orders.ok()) << orders.status();
  EXPECT_TRUE(orders->Put("k", "v").ok());
  EXPECT_EQ((*client)->OpenKeyspace("absent").status().code(), absl::StatusCode::kNotFound);
}

TEST(LocalNodeTest, EachCallOnKeysHasAHandlerForm) {
  const auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  EXPECT_TRUE(
      Handled<WriteResult>([&](auto done) { orders.PutAsync("k", "1", {}, std::move(done)); }));
  const auto sum = Handled<client::IncrementResult>(
      [&](auto done) { orders.IncrementAsync("k", 2, {}, std::move(done)); });
  EXPECT_EQ(sum.value, 3) << sum;
  EXPECT_TRUE(Handled<WriteResult>(
      [&](auto done) { orders.TouchAsync("k", {.ttl = client::kTtlMax}, std::move(done)); }));
  const auto batch = Handled<client::BatchResult>([&](auto done) {
    orders.BatchAsync(client::BatchOperations().Get("k"), {}, std::move(done));
  });
  EXPECT_EQ(batch.operations.at(0).value_or("none"), "3");
  const auto page =
      Handled<client::ScanPage>([&](auto done) { orders.ScanAsync({}, {}, std::move(done)); });
  EXPECT_EQ(page.entries.size(), 1U) << page;
  EXPECT_TRUE(Handled<WriteResult>([&](auto done) {
                orders.DeleteAsync("k", {}, std::move(done));
              }).existed);
  const auto gone =
      Handled<GetResult>([&](auto done) { orders.GetAsync("k", {}, std::move(done)); });
  EXPECT_EQ(gone.exact_reason(), client::ExactReason::kKeyNotFound);
}

TEST(LocalNodeTest, WritesAndBatchesHaveFutures) {
  const auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  const client::CallFuture<WriteResult> put = orders.PutFuture("k", "v");
  EXPECT_TRUE(put.get());
  EXPECT_FALSE(put.await_suspend(std::noop_coroutine())) << "a ready future suspends nothing";
  EXPECT_EQ(orders.BatchFuture(client::BatchOperations().Get("k")).get().operations.at(0).value,
            "v");
  EXPECT_TRUE(orders.DeleteFuture("k").get().existed);
}

TEST(LocalNodeTest, AScanGoesInEitherDirection) {
  const auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  ASSERT_TRUE(orders.Put("a", "") && orders.Put("b", ""));
  for (const bool reverse : {false, true}) {
    std::string keys;
    for (const auto& entry : orders.ScanAll({}, {.reverse = reverse})) {
      keys += entry.value().key;
    }
    EXPECT_EQ(keys, reverse ? "ba" : "ab");
  }
}

TEST(LocalNodeTest, AnswersTheCallsOfAnOperator) {
  const auto node = StartNode();
  ASSERT_TRUE(node->CreateKeyspace("orders", {.partitions = 2}).ok());
  client::Client& admin = node->client();
  const std::string& address = node->endpoint();
  const client::InitResult init = admin.Init(address, /*force=*/false);
  EXPECT_TRUE(init.ok() && !init.created) << init;
  EXPECT_TRUE(admin.ListTasks());
  EXPECT_EQ(admin.ExplainPartition("orders", 0).nodes.at(0).role, "holds");
  const auto listed = Handled<client::ListReplicasResult>([&](auto done) {
    admin.ListReplicasAsync(address, "orders", /*checksum=*/true, {}, std::move(done));
  });
  EXPECT_EQ(listed.replicas.size(), 2U) << listed;
  EXPECT_TRUE(Handled<client::RunRepairResult>(
      [&](auto done) { admin.RunRepairAsync(address, "", {}, std::move(done)); }));
  EXPECT_TRUE(admin.ChangeAccess(
      client::KeyspaceRule{.keyspaces = "orders", .operations_per_second = 1000}));
  EXPECT_EQ(admin.GetAccess().rules.at(0).operations_per_second, 1000U);
}

TEST(LocalNodeTest, RefusesWhatTakesASecondNode) {
  const auto node = StartNode();
  NewKeyspace(*node);
  client::Client& admin = node->client();
  const client::PartitionMove move{
      .keyspace = "orders", .partition = 0, .from_node = 1, .to_node = 2};
  const client::PartitionRecovery recovery{
      .keyspace = "orders", .partition = 0, .from_node = 1, .incarnation = 999};
  EXPECT_EQ(admin.MovePartition(move).outcome, Outcome::kNotDone);
  EXPECT_EQ(admin.TransferLeader(node->endpoint(), move).outcome, Outcome::kNotDone);
  EXPECT_EQ(admin.RemoveNode(1).outcome, Outcome::kNotDone);
  EXPECT_EQ(admin.DrainNode(9, /*undo=*/false).outcome, Outcome::kNotDone);
  EXPECT_EQ(admin.RecoverPartition(recovery).outcome, Outcome::kNotDone);
  EXPECT_EQ(admin.RecoverCluster(node->endpoint(), {.node_id = 9}).outcome, Outcome::kNotDone);
  EXPECT_TRUE(admin.CancelMove("orders", 0));
}

TEST(LocalNodeTest, SeveralAtOnceKnowNothingOfEachOther) {
  std::vector<std::unique_ptr<LocalNode>> nodes;
  for (int i = 0; i < 4; ++i) {
    nodes.push_back(StartNode());
    const Keyspace orders = NewKeyspace(*nodes.back());
    ASSERT_TRUE(orders.Put("who", std::to_string(i)).ok());
  }
  for (int i = 0; i < 4; ++i) {
    const GetResult got = nodes[static_cast<size_t>(i)]->client().keyspace("orders").Get("who");
    EXPECT_EQ(got.value, std::to_string(i));
  }
}

TEST(LocalNodeTest, RestartKeepsDataPortAndClientInMemory) {
  const auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  ASSERT_TRUE(orders.Put("k", "v").ok());
  const std::string endpoint = node->endpoint();
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(node->Restart().ok());
    EXPECT_EQ(node->endpoint(), endpoint);
    const GetResult got = orders.Get("k", {.timeout = seconds(60)});
    EXPECT_EQ(got.value, "v") << got.status;
  }
}

TEST(LocalNodeTest, AFolderKeepsDataForTheNextNode) {
  const Folder folder;
  {
    const auto node = StartNode(folder.path());
    ASSERT_TRUE(NewKeyspace(*node).Put("k", "v").ok());
    const auto second = LocalNode::Start({.data_dir = folder.path()});
    EXPECT_EQ(second.status().code(), absl::StatusCode::kAborted) << second.status();
  }
  EXPECT_EQ(OpenFilesIn(folder.path()), 0);
  const auto node = StartNode(folder.path());
  const GetResult got = node->client().keyspace("orders").Get("k", {.timeout = seconds(60)});
  EXPECT_EQ(got.value, "v") << got.status;
}

TEST(LocalNodeTest, AFolderThatCannotBeUsedIsAnErrorThatNamesIt) {
  const auto node = LocalNode::Start({.data_dir = "/nonexistent/folder"});
  EXPECT_EQ(node.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_NE(std::string(node.status().message()).find("/nonexistent/folder"), std::string::npos);
}

TEST(LocalNodeTest, StoppedItIsUnreachableUntilRestart) {
  const auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  node->Stop();
  node->Stop();
  const WriteResult put = orders.Put("k", "v", {.timeout = milliseconds(200)});
  EXPECT_FALSE(put.ok());
  ASSERT_TRUE(node->Restart().ok());
  EXPECT_TRUE(orders.Put("k", "v", {.timeout = seconds(60)}).ok());
}

TEST(LocalNodeTest, RefusedWritesAreNotDoneAndReadsGoOn) {
  const auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  ASSERT_TRUE(orders.Put("k", "old").ok());
  node->SetFaults({.refuse_writes = true});
  for (const WriteResult& write : {orders.Put("k", "new"), orders.Delete("k")}) {
    EXPECT_EQ(write.outcome, Outcome::kNotDone);
    EXPECT_EQ(write.reason, Reason::kOverloaded) << write.status;
    EXPECT_EQ(write.attempts, 1);
  }
  EXPECT_EQ(orders.Get("k").value, "old");
  node->SetFaults({});
  EXPECT_TRUE(orders.Put("k", "new").ok());
}

TEST(LocalNodeTest, AWriteWhoseAnswerIsLostIsDoneAndARepeatLearnsIt) {
  const auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  node->SetFaults({.lose_write_answers = true});
  WriteOptions options{.timeout = milliseconds(500), .condition = Condition::IfAbsent()};
  WriteResult put;
  bool unknown = false;
  // What a slow machine does not get to in the time is not done, or unknown and never applied: then
  // once more, as the same request.
  do {
    options.timeout *= 2;
    put = orders.Put("k", "v", options);
    options.request_id = put.request_id;
    unknown = unknown || put.outcome == Outcome::kUnknown;
  } while (orders.Get("k").value != "v" && options.timeout < seconds(60));
  EXPECT_TRUE(unknown) << put.status;
  EXPECT_EQ(orders.Get("k").value, "v");
  node->SetFaults({});
  options.timeout = seconds(60);
  const WriteResult repeat = orders.Put("k", "v", options);
  ASSERT_TRUE(repeat.ok()) << repeat.status;
  EXPECT_EQ(repeat.receipt.served_by, client::ServedBy::kRequestMemory);
}

TEST(LocalNodeTest, DelayedAnswersComeLaterAndAreTheSame) {
  const auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  ASSERT_TRUE(orders.Put("k", "v").ok());
  node->SetFaults({.answer_delay = milliseconds(100)});
  const KernelClock clock;
  const MonotonicTime begin = clock.Now();
  const GetResult got = orders.Get("k");
  EXPECT_GE(clock.Now() - begin, milliseconds(100));
  EXPECT_EQ(got.value, "v") << got.status;
  node->SetFaults({.answer_delay = std::chrono::hours(1)});
  EXPECT_EQ(orders.Get("k", {.timeout = milliseconds(20)}).reason, Reason::kUnreachable);
}

// Answers held back by a fault are under way for sure, whatever the machine's speed.
TEST(LocalNodeTest, EndsWithRequestsInFlight) {
  auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  auto other = client::Client::Connect({.endpoints = {node->endpoint()}});
  ASSERT_TRUE(other.ok()) << other.status();
  const Keyspace theirs = (*other)->keyspace("orders");
  ASSERT_TRUE(theirs.Get("k", {.timeout = seconds(60)}).reason == Reason::kKeyNotFound);
  node->SetFaults({.answer_delay = std::chrono::hours(1)});
  std::promise<WriteResult> own;
  std::promise<WriteResult> their;
  orders.PutAsync("k", "v", {.timeout = seconds(60)},
                  [&](WriteResult put) { own.set_value(std::move(put)); });
  theirs.PutAsync("k", "v", {.timeout = seconds(2)},
                  [&](WriteResult put) { their.set_value(std::move(put)); });
  node.reset();
  EXPECT_NE(own.get_future().get().outcome, Outcome::kDone);
  EXPECT_NE(their.get_future().get().outcome, Outcome::kDone);
}

TEST(LocalNodeTest, AKeyspaceThatOutlivesItsClientAnswersCancelled) {
  auto node = StartNode();
  const Keyspace orders = NewKeyspace(*node);
  ASSERT_TRUE(orders.Put("k", "v").ok());
  node.reset();
  EXPECT_EQ(orders.Get("k").reason, Reason::kCancelled);
  const WriteResult put = orders.Put("k", "w");
  EXPECT_EQ(put.outcome, Outcome::kNotDone);
  EXPECT_EQ(put.reason, Reason::kCancelled);
}

TEST(LocalNodeTest, NoThreadOfOursOutlivesIt) {
  for (int i = 0; i < 3; ++i) {
    auto node = StartNode();
    const Keyspace orders = NewKeyspace(*node);
    ASSERT_TRUE(node->Restart().ok());
    // Goes through five of them, which have then told their names.
    ASSERT_TRUE(orders.Put("k", "v").ok());
    EXPECT_GE(OurThreads().size(), 5U) << ::testing::PrintToString(OurThreads())
                                       << ": the threads have other names now; mend the test";
    node.reset();
    EXPECT_TRUE(OurThreadsHaveEnded()) << ::testing::PrintToString(OurThreads());
  }
}

TEST(LocalNodeAccountsTest, ServesAnotherAccountOnlyIfInsecure) {
  constexpr uid_t kOtherAccount = 54'321;
  for (const bool insecure : {false, true}) {
    const auto node = LocalNode::Start({.insecure = insecure}).value();
    if (geteuid() != 0 || seteuid(kOtherAccount) != 0) {
      GTEST_SKIP() << "only root can act as another account";
    }
    // The client connects at its first call.
    const client::ClusterStateResult state =
        node->client().GetClusterState({.timeout = seconds(60)});
    ASSERT_EQ(seteuid(0), 0);
    EXPECT_EQ(state.ok(), insecure) << state.status;
    EXPECT_EQ(std::string(state.status.message()).contains("its own account"), !insecure);
  }
}

}  // namespace
}  // namespace quorate::testing
