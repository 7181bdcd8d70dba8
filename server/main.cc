// kvd runs one node as a process. It wires up the components, reports startup errors, and stops
// cleanly on SIGTERM or SIGINT. SIGHUP reopens the log file.
#include <fmt/format.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <system_error>
#include <thread>

#include "absl/synchronization/mutex.h"
#include "common/event_loop.h"
#include "common/grpc_log.h"
#include "common/local_accounts.h"
#include "common/random.h"
#include "common/status_macros.h"
#include "proto/cluster_settings.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/cluster_view.h"
#include "server/entry/request_entry.h"
#include "server/front/grpc/grpc_server.h"
#include "server/front/http/http_data_server.h"
#include "server/front/http/http_ready_check.h"
#include "server/front/http/http_server.h"
#include "server/front/resp/server.h"
#include "server/node.h"
#include "server/options/connection_limits.h"
#include "server/options/kvd_options.h"
#include "server/redis/scripts/lua_runner.h"
#include "server/runtime/audit_files.h"
#include "server/runtime/grpc_completion_loop.h"
#include "server/runtime/log.h"
#include "server/runtime/peer_transport_grpc.h"
#include "server/runtime/process_memory.h"
#include "server/runtime/process_stats.h"
#include "server/runtime/production_runtime.h"
#include "server/runtime/tls/node_tls.h"

namespace quorate {
namespace {

constexpr int kExitRefused = 1;
constexpr int kExitUsage = 2;
// Requests in flight have this long to end after SIGTERM.
constexpr Duration kGraceTime = std::chrono::seconds(1);
// Clients then have this long to read their responses and close their streams.
constexpr Duration kDrainTime = std::chrono::seconds(5);
// Before that, local leaders have this long to transfer leadership.
constexpr Duration kHandOverTime = std::chrono::seconds(2);
// A shutdown that takes longer is hung, since no disk is that slow, and is aborted. A supervisor
// can safely kill the process sooner.
constexpr Duration kStopTime = std::chrono::seconds(60);
// How often readiness is polled before and after the node becomes ready.
constexpr Duration kStartingInterval = std::chrono::milliseconds(100);
constexpr Duration kReadyInterval = std::chrono::milliseconds(500);

// Waiting for a signal on a thread of its own keeps handlers out of the program. Blocked before any
// thread starts, so that all inherit it.
sigset_t BlockSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  return signals;
}

// RocksDB and connections need many files; the soft limit is often 1024.
void RaiseFileLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
    return;
  }
  limit.rlim_cur = limit.rlim_max;
  if (setrlimit(RLIMIT_NOFILE, &limit) != 0) {
    LogWarning("kvd/file_limit", {{"problem", "cannot be raised"}});
  }
}

size_t OpenFilesMax() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY ? SIZE_MAX
                                                                                  : limit.rlim_cur;
}

// Returns gRPC's share of the memory limit, which is also that of the Redis port.
size_t NetworkBytes(size_t memory_limit) {
  constexpr size_t kLeast = size_t{64} << 20;
  constexpr size_t kMost = size_t{512} << 20;
  return memory_limit == 0 ? kMost : std::clamp(memory_limit / 8, kLeast, kMost);
}

ConnectionLimits LimitConnections(const KvdOptions& options, const NodeSize& size) {
  const ConnectionResources resources{.open_files = OpenFilesMax(),
                                      .memory_bytes = size.memory_limit_bytes,
                                      .has_tls = options.tls != TlsMode::kOff};
  const ConnectionLimits bounds =
      options.resp.empty() ? ConnectionLimitsFor(options.connections_max, resources)
                           : ConnectionLimitsWithRedis(options.connections_max, resources);
  if (bounds.clients < options.connections_max) {
    LogWarning("kvd/connections_limited", {{"connections_max", bounds.clients},
                                           {"wanted", options.connections_max},
                                           {"open_files", resources.open_files},
                                           {"memory_limit_bytes", resources.memory_bytes}});
  }
  return bounds;
}

// The HTTP data port gets a share of the client connection limit.
HttpConnectionLimits HttpDataLimits(const KvdOptions& options, size_t connections_max) {
  HttpConnectionLimits limits;
  limits.connections_max = std::clamp<size_t>(connections_max / 4, 1, limits.connections_max);
  limits.client_timeout = options.slow_reader_timeout;
  return limits;
}

void LimitClientPort(const KvdOptions& options, const ConnectionLimits& connections, size_t memory,
                     GrpcServerOptions* port) {
  port->network_bytes_max = NetworkBytes(memory);
  port->connections_max = connections.clients;
  port->slow_reader_timeout = options.slow_reader_timeout;
  LogInfo("kvd/bounds", {{"memory_limit_bytes", memory},
                         {"network_bytes_max", port->network_bytes_max},
                         {"connections_max", port->connections_max},
                         {"peer_connections_max", connections.peers}});
}

void WarnOfTightMemory(const KvdOptions& options, const NodeSize& size) {
  if (size.memory_limit_bytes != 0 && size.memory_limit_bytes < (size_t{128} << 20)) {
    LogWarning("kvd/memory_limit_too_low",
               {{"what",
                 "below 128 MiB the program alone can reach the limit, and it then refuses all "
                 "writes: raise --memory-limit-bytes"}});
  }
  if (const size_t wanted = options.cache_bytes.value_or(0); size.cache_bytes < wanted) {
    LogWarning("kvd/cache_limited", {{"cache_bytes", size.cache_bytes},
                                     {"wanted", wanted},
                                     {"memory_limit_bytes", size.memory_limit_bytes}});
  }
}

// Prints to standard error, even if the log goes to a file.
int Refuse(int code, const absl::Status& status) {
  std::fputs(fmt::format("kvd: {}\n", std::string(status.message())).c_str(), stderr);
  return code;
}

// Takes `rights` from a file or directory, if it exists. Fails if it stays open to everybody.
absl::Status Withdraw(const std::filesystem::path& path, mode_t rights) {
  struct stat found{};
  if (stat(path.c_str(), &found) != 0 || (found.st_mode & rights) == 0 ||
      chmod(path.c_str(), found.st_mode & ALLPERMS & ~rights) == 0 ||
      (found.st_mode & S_IRWXO) == 0) {
    return absl::OkStatus();
  }
  return absl::PermissionDeniedError(
      fmt::format("every account may use {}, and kvd cannot change that: make kvd's account its "
                  "owner, or accept it with --insecure",
                  path.string()));
}

// The umask makes new files private. This closes those that an older release or a copy left open.
// It leaves the data directory itself alone, which may be a mount point that belongs to root.
absl::Status CloseFilesToOthers(const KvdOptions& options) {
  absl::Status status;
  for (const char* name : {"log", "data", "audit"}) {
    status.Update(Withdraw(std::filesystem::path(options.data_dir) / name, S_IRWXG | S_IRWXO));
  }
  // The group's rights stay here, since they also limit the ACL that admits a log shipper.
  std::error_code error;
  for (std::filesystem::directory_iterator file(options.audit_dir, error), end; file != end;
       file.increment(error)) {
    if (file->path().extension() == ".jsonl") {
      status.Update(Withdraw(file->path(), S_IRWXO));
    }
  }
  return options.insecure ? absl::OkStatus() : status;
}

NodeOptions ToNodeOptions(const KvdOptions& options, const NodeSize& size, RequestEntry* entry,
                          AuditLog* audit) {
  NodeOptions node;
  node.data_dir = options.data_dir;
  node.client_address = options.advertise;
  node.peer_address = options.advertise_peer;
  node.http_address = options.advertise_http;
  node.resp_address = options.advertise_resp;
  node.resp_keyspace = options.resp_keyspace;
  node.join = options.join;
  node.peer_addresses = options.peer_addresses;
  node.zone = options.zone;
  node.weight = options.weight;
  node.default_replicas = options.default_replicas;
  node.first_settings = FirstSettings();
  node.cache_bytes = size.cache_bytes;
  node.log_cache_bytes = size.log_cache_bytes;
  node.use_table_bytes = size.use_table_bytes;
  node.write_buffer_bytes = size.write_buffer_bytes;
  node.compaction_jobs = size.compaction_jobs;
  node.ballast_bytes_max = options.ballast_bytes_max;
  node.replication.log_keep_bytes = options.log_keep_bytes;
  node.replication.log_age_max = options.log_age_max;
  node.replication.log_bytes_max = options.log_bytes_max;
  node.replication.snapshot_bytes_per_second = options.snapshot_bytes_per_second;
  node.replication.snapshots_max = options.snapshots_max;
  node.replication.request_memory_bytes = size.request_memory_bytes;
  node.watches.feed_bytes_max = std::min(node.watches.feed_bytes_max, size.watch_bytes);
  node.watches.event_bytes_max = std::min(node.watches.event_bytes_max, size.watch_bytes);
  node.scripts = redis::NewLuaRunner;
  node.entry = entry;
  node.requires_tls = options.tls == TlsMode::kRequire;
  node.requires_auth = options.requires_auth;
  node.audit = audit;
  node.version = QUORATE_VERSION;
  for (const KvdSetting& setting : SettingsOf(options, size)) {
    kv::v1::NodeSetting& reported = node.settings.emplace_back();
    reported.set_name(setting.name);
    reported.set_value(setting.value);
    reported.set_source(setting.source);
  }
  return node;
}

// The components of a running kvd in dependency order: later members are destroyed first.
class Process {
 public:
  explicit Process(const KvdOptions& options)
      : options_(options),
        size_(
            SizeNode(options, {.cores = AvailableCores(), .memory_bytes = AvailableMemoryBytes()})),
        connections_(LimitConnections(options, size_)),
        runtime_({.workers = size_.workers, .readers = options.readers}),
        process_metrics_(AddProcessMetrics(*runtime_.runtime().metrics)),
        audit_writer_("audit", runtime_.runtime().clock),
        audit_(
            {.folder = options.audit_dir.empty() ? options.data_dir + "/audit" : options.audit_dir},
            {.clock = runtime_.runtime().clock,
             .writer = &audit_writer_,
             .timers = runtime_.runtime().workers[0],
             .metrics = runtime_.runtime().metrics.get()}),
        reclaimer_("reclaimer", runtime_.runtime().clock),
        grpc_(size_.grpc_threads, "grpc", &runtime_.runtime()) {
    entry_.emplace(EntryOptions(), runtime_.runtime().clock);
  }
  // Stops the loops before destroying the objects that use them, even after a failed start.
  ~Process() {
    if (peers_) {
      peers_->SetReceiver(nullptr);
    }
    reclaimer_.Stop();
    runtime_.Stop();
    audit_writer_.Stop();
  }
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // An error names the cause and a remedy. After an error, only destruction is allowed.
  absl::Status Start();
  // Polls readiness and the TLS files until a signal arrives. Returns an error if the node may no
  // longer run with its options.
  absl::Status RunUntil(const sigset_t& signals);
  void Stop();

 private:
  absl::Status StartNode();
  // These return null if the port is off.
  absl::StatusOr<std::unique_ptr<HttpDataServer>> ListenForHttpData();
  absl::StatusOr<std::unique_ptr<resp::Server>> ListenForRedis();
  [[nodiscard]] resp::PortOptions RedisPortOptions();
  [[nodiscard]] RequestEntryOptions EntryOptions();
  [[nodiscard]] GrpcServerOptions ClientPortOptions();
  void PostUnlessPending(std::atomic<bool>* is_pending, std::function<void()> task);
  void FollowReadiness();
  void HandOver();

  const KvdOptions options_;
  const NodeSize size_;
  ConnectionLimits connections_;       // `clients` less those of --http-data
  std::optional<RequestEntry> entry_;  // it outlives the loops, whose tasks hold requests
  std::atomic<bool> is_returning_memory_{false};
  std::atomic<bool> is_dropping_caches_{false};
  ProductionRuntime runtime_;
  const std::vector<std::shared_ptr<void>> process_metrics_;
  EventLoop audit_writer_;
  AuditFiles audit_;
  EventLoop reclaimer_;
  std::unique_ptr<NodeTls> tls_;
  std::unique_ptr<LocalAccounts> accounts_;  // null if a caller's account does not matter
  GrpcCompletionLoop grpc_;                  // for clients and peers
  std::unique_ptr<GrpcPeerTransport> peers_;
  std::unique_ptr<Node> node_;
  std::vector<std::unique_ptr<Front>> fronts_;
  std::unique_ptr<HttpServer> http_;
  std::optional<std::string> logged_readiness_;
};

absl::Status Process::Start() {
  WarnOfTightMemory(options_, size_);
  const Clock* clock = runtime_.runtime().clock;
  ASSIGN_OR_RETURN(tls_, NodeTls::Open(options_.tls.value_or(TlsMode::kOff), options_.tls_paths,
                                       clock, runtime_.runtime().metrics.get()));
  if (!options_.insecure && !options_.requires_auth) {
    ASSIGN_OR_RETURN(accounts_, LocalAccounts::Open(options_.allowed_accounts));
  }
  RETURN_IF_ERROR(options_.audit_dir.empty() ? absl::OkStatus() : audit_.Prepare());
  ASSIGN_OR_RETURN(peers_, GrpcPeerTransport::Start({.listen = options_.peer_listen,
                                                     .connections_max = connections_.peers,
                                                     .loop = &grpc_,
                                                     .tls = tls_.get(),
                                                     .accounts = accounts_.get(),
                                                     .metrics = runtime_.runtime().metrics},
                                                    clock));
  runtime_.SetNetwork(peers_.get());

  // Bind first, to report a port conflict before touching the data directory. Serving starts later.
  ASSIGN_OR_RETURN(http_, HttpServer::Listen(options_.http, clock, tls_.get()));
  ASSIGN_OR_RETURN(auto http_data, ListenForHttpData());
  ASSIGN_OR_RETURN(auto redis_port, ListenForRedis());

  RETURN_IF_ERROR(StartNode());

  auto clients = GrpcServer::Start(ClientPortOptions(), &*entry_, node_->key_value_service(),
                                   node_->admin_service());
  if (!clients.ok()) {
    node_->Stop();
    return clients.status();
  }
  fronts_.push_back(*std::move(clients));
  if (http_data) {
    http_data->Start(node_->key_value_service(), node_->watch_service(), &*entry_);
    fronts_.push_back(std::move(http_data));
  }
  if (redis_port) {
    redis_port->Start(RedisPortOptions());
    fronts_.push_back(std::move(redis_port));
  }
  http_->Start(
      {.readiness = [this] { return node_->readiness(); },
       .health = [this] { return node_->health(); },
       .metrics = [this] { return runtime_.runtime().metrics->Expose(); },
       .authorize = [this](auto caller) { return node_->AuthorizeMetrics(std::move(caller)); }});
  return absl::OkStatus();
}

absl::Status Process::StartNode() {
  RETURN_IF_ERROR(CloseFilesToOthers(options_));
  NodeOptions node = ToNodeOptions(options_, size_, &*entry_, &audit_);
  node.reclaimer = &reclaimer_;
  node_ = std::make_unique<Node>(runtime_.runtime(), std::move(node));
  return node_->Start();
}

absl::StatusOr<std::unique_ptr<HttpDataServer>> Process::ListenForHttpData() {
  if (options_.http_data.empty()) {
    return nullptr;
  }
  const HttpConnectionLimits limits = HttpDataLimits(options_, connections_.clients);
  ASSIGN_OR_RETURN(auto server,
                   HttpDataServer::Listen(options_.http_data, limits, runtime_.runtime().clock,
                                          tls_.get(), accounts_.get()));
  connections_.clients = std::max<size_t>(connections_.clients - limits.connections_max, 1);
  LogInfo("kvd/http_data",
          {{"listen", options_.http_data}, {"connections_max", limits.connections_max}});
  return server;
}

absl::StatusOr<std::unique_ptr<resp::Server>> Process::ListenForRedis() {
  if (options_.resp.empty()) {
    return nullptr;
  }
  LogInfo("kvd/resp", {{"listen", options_.resp},
                       {"keyspace", options_.resp_keyspace},
                       {"connections_max", connections_.redis}});
  return resp::Server::Listen({.listen = options_.resp,
                               .threads = size_.grpc_threads,
                               .connections_max = connections_.redis,
                               .client_timeout = options_.slow_reader_timeout,
                               .tls = tls_.get(),
                               .accounts = accounts_.get()});
}

resp::PortOptions Process::RedisPortOptions() {
  return {.service = node_->key_value_service(),
          .entry = &*entry_,
          .view = [this] { return node_->cluster_view(); },
          .node = node_->redis_services(),
          .cluster_time_us = [this] { return node_->replica_host()->ClusterTimeMicros(); },
          .seed = KernelSeed(),
          .keyspace = options_.resp_keyspace,
          .requires_auth = options_.requires_auth,
          .redirects = options_.resp_redirects,
          .buffer_bytes_max = NetworkBytes(size_.memory_limit_bytes) / 2,
          .version = QUORATE_VERSION};
}

GrpcServerOptions Process::ClientPortOptions() {
  GrpcServerOptions options{
      .listen = options_.listen, .loop = &grpc_, .tls = tls_.get(), .accounts = accounts_.get()};
  // Authentication needs this mode, which does not change while the node runs.
  options.authenticates_first = options_.tls == TlsMode::kRequire;
  options.watches = node_->watch_service();
  LimitClientPort(options_, connections_, size_.memory_limit_bytes, &options);
  return options;
}

RequestEntryOptions Process::EntryOptions() {
  RequestEntryOptions options{.limits = AdmissionLimits::For(size_.memory_limit_bytes),
                              .memory_bytes = ResidentBytes};
  options.observe.registry = runtime_.runtime().metrics;
  options.observe.slow_request = std::chrono::milliseconds(options_.slow_request_ms);
  options.observe.keyspace_exists = [this](const std::string& name) {
    const auto view = node_->cluster_view();
    return view != nullptr && view->keyspace(name) != nullptr;
  };
  options.drop_caches = [this](bool is_lasting) {
    PostUnlessPending(&is_dropping_caches_, [this, is_lasting] {
      node_->FreeMemory();
      runtime_.FlushThreadCaches();
      if (is_lasting) {
        node_->EmptyBlockCache();
      }
    });
  };
  options.return_memory = [this] { PostUnlessPending(&is_returning_memory_, ReturnFreeMemory); };
  return options;
}

// The background loop may be busy for minutes, and must not find a pile of these afterwards.
void Process::PostUnlessPending(std::atomic<bool>* is_pending, std::function<void()> task) {
  if (!is_pending->exchange(true)) {
    runtime_.runtime().background->Post([is_pending, run = std::move(task)] {
      run();
      *is_pending = false;
    });
  }
}

void Process::FollowReadiness() {
  const NodeReadiness now = node_->readiness();
  if (logged_readiness_ == now.Reason()) {
    return;
  }
  for (const auto& front : fronts_) {
    front->SetServing(now.ready());
  }
  if (now.ready()) {
    const PeerSelf identity = node_->identity();
    LogInfo("kvd/ready", {{"node_id", identity.node_id.value()},
                          {"cluster_id", HexId(identity.cluster_id)},
                          {"boot", identity.boot},
                          {"listen", options_.listen},
                          {"http", options_.http},
                          {"peer_listen", options_.peer_listen}});
  } else {
    LogInfo("kvd/not_ready", {{"reason", now.Reason()}});
  }
  logged_readiness_ = now.Reason();
}

absl::Status Process::RunUntil(const sigset_t& signals) {
  int signal = -1;
  while (signal < 0) {
    // Authentication may have been enabled while this node was down, based on its old TLS mode.
    if (const auto view = node_->cluster_view()) {
      RETURN_IF_ERROR(CheckTlsOfNode(view->access(), tls_->mode() == TlsMode::kRequire));
    }
    FollowReadiness();
    tls_->Refresh();
    const Duration pause = logged_readiness_ == "" ? kReadyInterval : kStartingInterval;
    const timespec interval = {0, std::chrono::nanoseconds(pause).count()};
    signal = sigtimedwait(&signals, nullptr, &interval);
    if (signal == SIGHUP) {
      const absl::Status reopened = ReopenLog();
      LogInfo("kvd/log_reopened", {{"result", reopened.ToString()}});
      signal = -1;
    }
  }
  LogInfo("kvd/stopping", {{"signal", signal}});
  return absl::OkStatus();
}

// Transfers leadership, so that clients need not wait for elections.
void Process::HandOver() {
  auto done = std::make_shared<std::promise<void>>();
  auto future = done->get_future();
  node_->HandOverLeadership([done] { done->set_value(); });
  const bool in_time = future.wait_for(kHandOverTime) == std::future_status::ready;
  LogInfo("kvd/handed_over", {{"in_time", in_time}});
}

void Process::Stop() {
  for (const auto& front : fronts_) {
    front->SetServing(false);
    // Watches never end by themselves. Their clients can resume on other nodes meanwhile.
    front->EndWatches();
  }
  HandOver();
  http_.reset();
  // The node ends open requests after the grace time, and those answers leave while the ports
  // drain.
  std::vector<std::future<void>> drains;
  for (const auto& front : fronts_) {
    drains.push_back(std::async(std::launch::async, &Front::Drain, front.get(), kDrainTime));
  }
  const auto grace_ends = std::chrono::steady_clock::now() + kGraceTime;
  for (const auto& drain : drains) {
    drain.wait_until(grace_ends);
  }
  node_->Stop();
  std::ranges::for_each(drains, &std::future<void>::get);
  fronts_.clear();
}

// Exits the process if shutdown hangs. The data directory is crash-safe at every instant.
void LimitStopTime() {
  std::thread([] {
    std::this_thread::sleep_for(kStopTime);
    std::fputs("kvd: shutdown took too long and was aborted\n", stderr);
    std::_Exit(kExitRefused);
  }).detach();
}

// For health checks of containers and supervisors: the reason on standard error.
int CheckReady(const KvdOptions& options) {
  if (absl::Status status = CheckReadyOverHttp(options.http); !status.ok()) {
    return Refuse(kExitRefused, status);
  }
  std::fputs("ready\n", stdout);
  return 0;
}

int Run(const KvdCommand& command) {
  const KvdOptions& options = command.options;
  const sigset_t signals = BlockSignals();
  umask(S_IRWXG | S_IRWXO);
  if (absl::Status status = StartLog({.level = options.log_level, .file = options.log_file});
      !status.ok()) {
    return Refuse(kExitRefused, status);
  }
  RaiseFileLimit();
  LogInfo("kvd/starting", {{"version", QUORATE_VERSION},
                           {"data_dir", options.data_dir},
                           {"pid", getpid()},
                           {"insecure", options.insecure}});
  for (const std::string& variable : command.ignored_environment) {
    LogWarning("kvd/variable_ignored", {{"variable", variable}, {"reason", "names no option"}});
  }
  auto process = std::make_unique<Process>(options);
  if (absl::Status status = process->Start(); !status.ok()) {
    return Refuse(kExitRefused, status);
  }
  const absl::Status ran = process->RunUntil(signals);
  LimitStopTime();
  process->Stop();
  process.reset();
  LogInfo("kvd/stopped");
  return ran.ok() ? 0 : Refuse(kExitRefused, ran);
}

int Main(const std::vector<std::string>& arguments, const Environment& environment) {
  const auto command = ParseKvdCommandLine(arguments, environment);
  if (!command.ok()) {
    return Refuse(kExitUsage, command.status());
  }
  switch (command->action) {
    case KvdCommand::Action::kHelp:
      std::fputs(KvdHelp().c_str(), stdout);
      return 0;
    case KvdCommand::Action::kVersion:
      std::fputs("kvd " QUORATE_VERSION "\n", stdout);
      return 0;
    case KvdCommand::Action::kSampleConfig:
      std::fputs(KvdSampleConfig().c_str(), stdout);
      return 0;
    case KvdCommand::Action::kCheckReady:
      return CheckReady(command->options);
    case KvdCommand::Action::kRun:
      break;
  }
  return Run(*command);
}

Environment ReadEnvironment() {
  Environment environment;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string text = *entry;
    const size_t equals = text.find('=');
    if (equals != std::string::npos) {
      environment[text.substr(0, equals)] = text.substr(equals + 1);
    }
  }
  return environment;
}

}  // namespace
}  // namespace quorate

// jemalloc reads this at the start. By default it returns each block from 8 MiB on to the kernel at
// once, and the page faults then cost more than copying a large value does.
extern "C" const char* malloc_conf;
const char* malloc_conf = "oversize_threshold:0";

int main(int argc, char** argv) {
  // gRPC's locks; Debian's build looks for lock-order cycles at every one and aborts on a finding.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  quorate::SilenceGrpcLog();
  // Other engines give each queue sockets of its own, those too that nobody polls.
  setenv("GRPC_POLL_STRATEGY", "epoll1", 1);
  return quorate::Main(std::vector<std::string>(argv + 1, argv + argc), quorate::ReadEnvironment());
}
