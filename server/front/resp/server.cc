#include "server/front/resp/server.h"

#include <sys/socket.h>
#include <unistd.h>

#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "common/periodic_task.h"
#include "common/status_macros.h"
#include "server/front/resp/connection.h"
#include "server/runtime/grpc_acceptor.h"
#include "server/runtime/run_and_wait.h"

namespace quorate::resp {
namespace {

// The acceptor learns late which connections have ended, so its own limit must be this much higher.
constexpr size_t kSpareAcceptorEntries = 65536;

// One loop and its connections. Other threads call it.
class ConnectionLoop {
 public:
  ConnectionLoop(const ServerOptions& options, Port* port, size_t number)
      : context_{.port = port,
                 .loop = &loop_,
                 .tls = options.tls,
                 .accounts = options.accounts,
                 .client_timeout = options.client_timeout,
                 .closed = [this](uint64_t key) { loop_.Post([this, key] { Remove(key); }); }},
        loop_("resp_" + std::to_string(number), &port->clock(),
              [this](uint64_t key, uint32_t events) { connections_.at(key)->OnReady(events); }) {}

  // Call it before the destructor.
  void Clear() {
    RunAndWait(&loop_, [this] { RemoveAll(); });
  }

  void Add(int descriptor) {
    loop_.Post([this, descriptor] {
      ++last_key_;
      connections_[last_key_] = std::make_unique<Connection>(&context_, last_key_, descriptor);
      ticker_.StartAt(&loop_, NextTick(), [this]() -> PeriodicTask::NextRun {
        ForEach(&Connection::Tick);
        return connections_.empty() ? std::nullopt : std::optional(NextTick());
      });
    });
  }

  void BeginDrain(MonotonicTime deadline) {
    loop_.Post([this, deadline] {
      draining_ = true;
      ForEach(&Connection::Stop);
      loop_.PostAt(connections_.empty() ? MonotonicTime() : deadline, [this] { RemoveAll(); });
    });
  }
  void AwaitDrain() { drained_.Wait(); }

 private:
  [[nodiscard]] MonotonicTime NextTick() const {
    return context_.port->clock().Now() + Connection::kTickInterval;
  }
  void ForEach(void (Connection::*method)()) {
    for (const auto& [key, connection] : connections_) {
      (*connection.*method)();
    }
  }
  void Remove(uint64_t key) {
    context_.port->metrics().connections.Add(-static_cast<int64_t>(connections_.erase(key)));
    if (draining_ && connections_.empty()) {
      drained_.Open();
    }
  }
  void RemoveAll() {
    context_.port->metrics().connections.Add(-std::ssize(connections_));
    connections_.clear();
    drained_.Open();
  }

  const Connection::Context context_;
  absl::flat_hash_map<uint64_t, std::unique_ptr<Connection>> connections_;
  uint64_t last_key_ = 0;
  PeriodicTask ticker_;
  bool draining_ = false;
  Latch drained_;
  SocketLoop loop_;  // last, so that its thread ends first
};

class ServerImpl final : public Server {
 public:
  ServerImpl(ServerOptions options, std::unique_ptr<GrpcAcceptor> acceptor)
      : options_(std::move(options)), acceptor_(std::move(acceptor)) {}
  ~ServerImpl() override {
    acceptor_ = nullptr;
    // No loop ends before this, since each may deal out messages for the others' subscribers.
    for (const auto& loop : loops_) {
      loop->Clear();
    }
  }

  [[nodiscard]] int port() const override { return acceptor_->port(); }

  void Start(PortOptions options) override {
    options.number = port();
    options.connections_max = options_.connections_max;
    port_ = std::make_unique<Port>(std::move(options));
    while (loops_.size() < options_.threads) {
      loops_.push_back(std::make_unique<ConnectionLoop>(options_, port_.get(), loops_.size()));
    }
    acceptor_->Start([this](int /*listener*/, int descriptor) { Take(descriptor); });
  }

  void EndWatches() override {}

  void Drain(Duration grace) override {
    acceptor_->Stop();
    for (const auto& loop : loops_) {
      loop->BeginDrain(port_->clock().Now() + grace);
    }
    for (const auto& loop : loops_) {
      loop->AwaitDrain();
    }
  }

 private:
  void Take(int descriptor) {
    const Port::Metrics& metrics = port_->metrics();
    if (static_cast<size_t>(metrics.connections.value()) >= options_.connections_max) {
      constexpr std::string_view kFull = "-ERR max number of clients reached\r\n";
      metrics.refused.Add();
      send(descriptor, kFull.data(), kFull.size(), MSG_NOSIGNAL);
      close(descriptor);
      return;
    }
    metrics.connections.Add(1);
    metrics.accepted.Add();
    loops_[metrics.accepted.value() % loops_.size()]->Add(descriptor);
  }

  const ServerOptions options_;
  std::unique_ptr<Port> port_;
  std::vector<std::unique_ptr<ConnectionLoop>> loops_;
  std::unique_ptr<GrpcAcceptor> acceptor_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> Server::Listen(const ServerOptions& options) {
  ASSIGN_OR_RETURN(auto acceptor,
                   GrpcAcceptor::Listen(options.listen, "--resp",
                                        options.connections_max + kSpareAcceptorEntries));
  return std::make_unique<ServerImpl>(options, std::move(acceptor));
}

}  // namespace quorate::resp
