#include "quorate/testing/local_node.h"

#include <rocksdb/env.h>

#include <chrono>
#include <utility>

#include "client/src/wait.h"
#include "common/event_loop.h"
#include "common/local_accounts.h"
#include "common/mutex.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/front/grpc/grpc_server.h"
#include "server/node.h"
#include "server/runtime/free_port.h"
#include "server/runtime/log.h"
#include "server/runtime/production_runtime.h"
#include "testing/faulty_key_value_service.h"

namespace quorate::testing {
namespace {

// The data directory in the in-memory file system.
constexpr char kInMemoryDataDir[] = "/local-node";
// A test's data is small, and a process may hold many nodes.
constexpr size_t kCacheBytes = size_t{8} << 20;
// Requests under way have this long to end when the node stops.
constexpr Duration kDrainTime = std::chrono::seconds(1);
constexpr Duration kStartTime = std::chrono::seconds(30);
constexpr Duration kReadinessInterval = std::chrono::milliseconds(1);
// Another process may be quicker to take a port that was free.
constexpr int kPortsTried = 10;

// The only node of its cluster has nobody to talk to.
class NoNetwork final : public PeerNetwork {
 public:
  void Send(const std::string& /*address*/, std::string /*bytes*/) override {}
  void SetReceiver(Receiver /*receiver*/) override {}
};

// One run of the node, from start to stop. Members are in dependency order.
struct RunningNode {
  explicit RunningNode(rocksdb::Env* env) : runtime({.workers = 1}), seams(runtime.runtime()) {
    seams.network = &network;
    if (env != nullptr) {
      seams.env = env;
    }
  }
  ~RunningNode();
  RunningNode(const RunningNode&) = delete;
  RunningNode& operator=(const RunningNode&) = delete;

  absl::Status Start(const std::string& data_dir, const std::string& endpoint,
                     const FaultSwitch* faults, const LocalAccounts* accounts);
  // Makes it the first node of a cluster, unless it belongs to one.
  absl::Status InitCluster();

  NoNetwork network;
  ProductionRuntime runtime;
  Runtime seams;
  EventLoop holder{"held-answers", runtime.runtime().clock};
  RequestEntry entry{{}, seams.clock};
  std::unique_ptr<Node> node;
  std::unique_ptr<FaultyKeyValueService> key_value;
  std::unique_ptr<GrpcServer> server;
};

absl::Status RunningNode::Start(const std::string& data_dir, const std::string& endpoint,
                                const FaultSwitch* faults, const LocalAccounts* accounts) {
  NodeOptions options;
  options.data_dir = data_dir;
  options.client_address = endpoint;
  // Never dialled; it only has to be there.
  options.peer_address = endpoint;
  options.http_address = endpoint;
  options.cache_bytes = kCacheBytes;
  options.entry = &entry;
  options.version = QUORATE_VERSION;
  node = std::make_unique<Node>(seams, std::move(options));
  RETURN_IF_ERROR(node->Start());
  key_value = std::make_unique<FaultyKeyValueService>(node->key_value_service(), faults,
                                                      seams.clock, &holder);
  ASSIGN_OR_RETURN(server,
                   GrpcServer::Start(
                       {.listen = endpoint, .accounts = accounts, .watches = node->watch_service()},
                       &entry, key_value.get(), node->admin_service()));
  return absl::OkStatus();
}

absl::Status RunningNode::InitCluster() {
  if (!node->identity().cluster_id.empty()) {
    return absl::OkStatus();
  }
  // Bypass the client, which sends Init only once and could fail on a slow connection.
  CallContext context;
  context.deadline = seams.clock->Now() + kStartTime;
  return client::Wait<absl::Status>([&](client::Handler<absl::Status> done) {
    node->admin_service()->Call(
        context, kv::v1::InitRequest(),
        [done = std::move(done)](const absl::StatusOr<kv::v1::InitResponse>& answer) mutable {
          done(answer.status());
        });
  });
}

RunningNode::~RunningNode() {
  // What a fault holds back would keep the server waiting for its answers.
  holder.Stop();
  if (server != nullptr) {
    server->Drain(kDrainTime);
  }
  if (node != nullptr) {
    node->Stop();
  }
  server.reset();
  runtime.Stop();
}

}  // namespace

struct LocalNode::Parts {
  absl::Status StartNode();
  absl::Status StartOnFreePort();
  absl::Status BecomeReady();

  // Null if the real file system is used. It must outlive the node.
  std::unique_ptr<rocksdb::Env> memory;
  std::string data_dir;
  std::string endpoint;
  FaultSwitch faults;
  std::unique_ptr<LocalAccounts> accounts;  // null if it serves all
  std::unique_ptr<RunningNode> running;
  std::unique_ptr<client::Client> client;
};

absl::Status LocalNode::Parts::StartNode() {
  running = std::make_unique<RunningNode>(memory.get());
  absl::Status status = running->Start(data_dir, endpoint, &faults, accounts.get());
  if (!status.ok()) {
    running.reset();
  }
  return status;
}

absl::Status LocalNode::Parts::StartOnFreePort() {
  absl::Status status;
  for (int i = 0; i < kPortsTried; ++i) {
    ASSIGN_OR_RETURN(const auto port, FreeLoopbackPort());
    endpoint = fmt::format("127.0.0.1:{}", port);
    status = StartNode();
    // A retry can only help if the port was taken. Errors of the data directory have other codes
    // (server/storage/store_options.h).
    if (status.ok() || status.code() != absl::StatusCode::kAlreadyExists) {
      return status;
    }
  }
  return status;
}

absl::Status LocalNode::Parts::BecomeReady() {
  RETURN_IF_ERROR(running->InitCluster());
  // There is no notification of readiness, and a few polls are enough.
  Mutex mutex;
  CondVar never;
  const MutexLock lock(&mutex);
  const MonotonicTime until = running->seams.clock->Now() + kStartTime;
  for (NodeReadiness now = running->node->readiness(); !now.ready();
       now = running->node->readiness()) {
    if (running->seams.clock->Now() > until) {
      return absl::DeadlineExceededError(
          fmt::format("the node did not get ready: {}", now.Reason()));
    }
    never.WaitFor(&mutex, kReadinessInterval);
  }
  running->server->SetServing(true);
  return absl::OkStatus();
}

LocalNode::LocalNode(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

LocalNode::~LocalNode() {
  parts_->client.reset();
  parts_->running.reset();
}

absl::StatusOr<std::unique_ptr<LocalNode>> LocalNode::Start(const LocalNodeOptions& options) {
  // Refusals that a test asks for are warnings to an operator, and noise in the test's output.
  SetLogLevel(LogLevel::kError);
  auto parts = std::make_unique<Parts>();
  parts->data_dir = options.data_dir;
  if (options.data_dir.empty()) {
    parts->memory.reset(rocksdb::NewMemEnv(rocksdb::Env::Default()));
    parts->data_dir = kInMemoryDataDir;
  }
  if (!options.insecure) {
    auto accounts = LocalAccounts::Open({});
    if (!accounts.ok()) {
      return absl::UnavailableError(
          "the kernel does not tell which account a connection comes from: allow AF_NETLINK "
          "sockets, or serve every account with LocalNodeOptions::insecure");
    }
    parts->accounts = *std::move(accounts);
  }
  RETURN_IF_ERROR(parts->StartOnFreePort());
  ASSIGN_OR_RETURN(parts->client, client::Client::Connect({.endpoints = {parts->endpoint}}));
  // Owned from here on, so that an error takes it down in order.
  std::unique_ptr<LocalNode> node(new LocalNode(std::move(parts)));
  RETURN_IF_ERROR(node->parts_->BecomeReady());
  return node;
}

const std::string& LocalNode::endpoint() const { return parts_->endpoint; }

client::Client& LocalNode::client() { return *parts_->client; }

absl::StatusOr<client::Keyspace> LocalNode::CreateKeyspace(const std::string& name,
                                                           client::Policy policy) {
  if (policy.replicas == 0) {
    policy.replicas = 1;
  }
  const client::CreateKeyspaceResult created =
      parts_->client->CreateKeyspace(name, policy, {.timeout = kStartTime});
  if (!created.ok()) {
    return created.status;
  }
  return parts_->client->keyspace(name);
}

void LocalNode::SetFaults(const Faults& faults) { parts_->faults.Set(faults); }

void LocalNode::Stop() { parts_->running.reset(); }

absl::Status LocalNode::Restart() {
  Stop();
  RETURN_IF_ERROR(parts_->StartNode());
  absl::Status status = parts_->BecomeReady();
  if (!status.ok()) {
    Stop();
  }
  return status;
}

}  // namespace quorate::testing
