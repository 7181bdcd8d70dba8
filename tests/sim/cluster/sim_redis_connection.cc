#include "tests/sim/cluster/sim_redis_connection.h"

#include <map>
#include <utility>

#include "server/front/resp/session.h"

namespace quorate::sim {

// The Redis port of one process. It ends just before its node.
struct SimRedisPort {
  struct Accepted {
    std::shared_ptr<SimRedisConnection> connection;
    std::unique_ptr<resp::Session> session;
  };

  SimRedisPort(resp::PortOptions options, Executor* its_loop)
      : shared(std::move(options)), loop(its_loop) {}
  ~SimRedisPort() {
    for (const auto& [id, each] : accepted) {
      each.connection->scheduler_->After(
          std::chrono::milliseconds(1), "connection reset", kNoNode,
          [connection = each.connection] { connection->Arrive("", /*is_last=*/true); });
    }
  }

  resp::Port shared;
  Executor* const loop;
  uint64_t last_id = 0;
  std::map<uint64_t, Accepted> accepted;
};

SimRedisConnection::SimRedisConnection(SimScheduler* scheduler, SimNetwork* network,
                                       SimCluster* cluster, std::string client, uint32_t node)
    : scheduler_(scheduler),
      network_(network),
      client_(std::move(client)),
      server_(SimCluster::AddressOf(node)) {
  std::shared_ptr<SimRedisPort>& port = cluster->redis_port(node);
  if (port == nullptr) {
    const SimServer server = cluster->Resolve(server_);
    port = std::make_shared<SimRedisPort>(
        resp::PortOptions{
            .service = cluster->node(node)->key_value_service(),
            .entry = server.entry.get(),
            .view = [process = cluster->node(node)] { return process->cluster_view(); },
            .node = cluster->node(node)->redis_services(),
            .seed = scheduler->RandomFor("redis port", node).Next()},
        cluster->machine(node).runtime().workers.back());
  }
  port_ = port;
  id_ = ++port->last_id;
}

void SimRedisConnection::Send(std::string bytes) {
  if (const auto port = port_.lock()) {
    port->accepted[id_].connection = shared_from_this();
  }
  const size_t size = bytes.size();
  Deliver(size, [this, bytes = std::move(bytes), number = requests_sent_++](SimRedisPort& port) {
    if (number != requests_arrived_) {
      return;
    }
    ++requests_arrived_;
    std::unique_ptr<resp::Session>& session = port.accepted.at(id_).session;
    if (session == nullptr) {
      session = std::make_unique<resp::Session>(
          &port.shared, port.loop, Credentials{.address = client_}, [this, &port] { Flush(port); });
    }
    port.shared.options().entry->Tick();
    session->Receive(bytes);
    Flush(port);
  });
}

void SimRedisConnection::Close() {
  closed_ = true;
  Deliver(0, [this](SimRedisPort& port) { port.accepted.erase(id_); });
}

void SimRedisConnection::Deliver(size_t bytes, std::function<void(SimRedisPort&)> task) {
  const auto run = [self = shared_from_this(), task = std::move(task)] {
    if (const auto port = self->port_.lock(); port && port->accepted.contains(self->id_)) {
      task(*port);
    }
  };
  const auto post = [this, run] {
    if (const auto port = port_.lock()) {
      port->loop->Post(run);
    }
  };
  network_->Deliver(client_, server_, post, bytes);
}

void SimRedisConnection::Flush(SimRedisPort& port) {
  resp::Session& session = *port.accepted.at(id_).session;
  std::string bytes;
  while (!session.output().empty()) {
    bytes += session.output();
    session.Sent(session.output().size());
  }
  if (bytes.empty() && !session.finished()) {
    return;
  }
  network_->Deliver(
      server_, client_,
      [self = shared_from_this(), bytes, is_last = session.finished(), number = replies_sent_++] {
        if (number == self->replies_arrived_) {
          ++self->replies_arrived_;
          self->Arrive(bytes, is_last);
        }
      },
      bytes.size());
}

void SimRedisConnection::Arrive(const std::string& bytes, bool is_last) {
  if (!closed_) {
    input += bytes;
    closed_ = is_last;
    on_change();
  }
}

}  // namespace quorate::sim
