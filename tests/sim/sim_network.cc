#include "tests/sim/sim_network.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "server/runtime/peer_transport_grpc.h"

namespace quorate::sim {
namespace {

// Room that a frame leaves around one envelope (peer_stream_grpc.cc).
constexpr size_t kFrameOverhead = 64;
// What is on the link for less needs no event of its own.
constexpr Duration kMoment = std::chrono::milliseconds(1);

Duration TimeOf(const LinkRule& rule, size_t bytes) {
  if (rule.bytes_per_second == 0) {
    return Duration::zero();
  }
  const double seconds = static_cast<double>(bytes) / static_cast<double>(rule.bytes_per_second);
  return Duration(static_cast<int64_t>(seconds * 1e9));
}

}  // namespace

PeerLimits PeerLimits::OfProduction() {
  static const GrpcPeerTransportOptions options;
  return {.message_bytes_max = options.receive_bytes_max - kFrameOverhead,
          .queue_bytes_max = options.queue_bytes_max};
}

SimNetwork::SimNetwork(SimScheduler* scheduler) : scheduler_(scheduler) {}

uint32_t SimNetwork::NumberOf(const std::string& address) {
  const auto [found, is_new] =
      numbers_.try_emplace(address, static_cast<uint32_t>(endpoints_.size()));
  if (is_new) {
    endpoints_.push_back({.name = address, .held = {}, .unsent = {}});
  }
  return found->second;
}

SimNetwork::Link& SimNetwork::LinkOf(uint32_t from, uint32_t to) {
  std::vector<std::unique_ptr<Link>>& links = endpoints_[from].links;
  if (links.size() <= to) {
    links.resize(to + 1);
  }
  if (links[to] == nullptr) {
    const std::string name = endpoints_[from].name + ">" + endpoints_[to].name;
    links[to] = std::make_unique<Link>(Link{.random = scheduler_->RandomFor(name)});
  }
  return *links[to];
}

void SimNetwork::SetRule(const std::string& from, const std::string& to, const LinkRule& rule) {
  LinkOf(NumberOf(from), NumberOf(to)).rule = rule;
  BeginAnew(NumberOf(from), NumberOf(to));
}

void SimNetwork::ClearRule(const std::string& from, const std::string& to) {
  LinkOf(NumberOf(from), NumberOf(to)).rule.reset();
  BeginAnew(NumberOf(from), NumberOf(to));
}

void SimNetwork::SetDefaultRule(const LinkRule& rule) {
  default_rule_ = rule;
  BeginAllAnew();
}

void SimNetwork::SetClientRule(const LinkRule& rule) {
  client_rule_ = rule;
  BeginAllAnew();
}

void SimNetwork::ClearClientRule() {
  client_rule_.reset();
  BeginAllAnew();
}

void SimNetwork::Cut(const std::string& from, const std::string& to) {
  LinkOf(NumberOf(from), NumberOf(to)).cut = true;
}

void SimNetwork::Heal(const std::string& from, const std::string& to) {
  LinkOf(NumberOf(from), NumberOf(to)).cut = false;
}

void SimNetwork::CutBothWays(const std::string& a, const std::string& b) {
  Cut(a, b);
  Cut(b, a);
}

void SimNetwork::HealBothWays(const std::string& a, const std::string& b) {
  Heal(a, b);
  Heal(b, a);
}

void SimNetwork::Isolate(const std::string& address) {
  endpoints_[NumberOf(address)].isolated = true;
}

void SimNetwork::HealAll() {
  for (Endpoint& endpoint : endpoints_) {
    endpoint.isolated = false;
    for (const std::unique_ptr<Link>& link : endpoint.links) {
      if (link != nullptr) {
        link->cut = false;
      }
    }
  }
}

bool SimNetwork::Passes(uint32_t from, uint32_t to, const Link& link) const {
  if (from == to) {
    return true;
  }
  return !RuleOf(from, to, link).cut && !link.cut && !endpoints_[from].isolated &&
         !endpoints_[to].isolated;
}

bool SimNetwork::CanPass(const std::string& from, const std::string& to) const {
  const auto sender = numbers_.find(from);
  const auto receiver = numbers_.find(to);
  if (sender == numbers_.end() || receiver == numbers_.end()) {
    return !default_rule_.cut;
  }
  const auto& links = endpoints_[sender->second].links;
  const bool known = receiver->second < links.size() && links[receiver->second] != nullptr;
  const Link unknown{.random = SeededRandom(0)};
  return Passes(sender->second, receiver->second, known ? *links[receiver->second] : unknown);
}

std::vector<std::string> SimNetwork::Clients() const {
  std::vector<std::string> clients;
  for (const Endpoint& endpoint : endpoints_) {
    if (endpoint.node == kNoNode) {
      clients.push_back(endpoint.name);
    }
  }
  return clients;
}

const LinkRule& SimNetwork::RuleOf(uint32_t from, uint32_t to, const Link& link) const {
  if (link.rule) {
    return *link.rule;
  }
  const bool with_client = endpoints_[from].node == kNoNode || endpoints_[to].node == kNoNode;
  return with_client && client_rule_ ? *client_rule_ : default_rule_;
}

bool SimNetwork::IsUp(const std::string& address) const {
  const auto found = numbers_.find(address);
  return found != numbers_.end() && endpoints_[found->second].up;
}

void SimNetwork::Stop(const std::string& address) {
  Endpoint& endpoint = endpoints_[NumberOf(address)];
  endpoint.up = false;
  endpoint.paused = false;
  endpoint.port = nullptr;
  endpoint.armed_sends = 0;
  ++endpoint.life;
  for (const std::unique_ptr<Link>& link : endpoint.links) {
    if (link != nullptr) {
      Disconnect(*link);
    }
  }
  const uint32_t number = NumberOf(address);
  for (Endpoint& other : endpoints_) {
    if (other.links.size() > number && other.links[number] != nullptr) {
      Disconnect(*other.links[number]);
    }
  }
  const std::vector<Task> never_received = std::exchange(endpoint.held, {});
  const std::vector<Task> never_sent = std::exchange(endpoint.unsent, {});
  counts_.lost += never_received.size() + never_sent.size();
}

void SimNetwork::Start(const std::string& address, uint32_t node) {
  Endpoint& endpoint = endpoints_[NumberOf(address)];
  endpoint.node = node;
  endpoint.up = true;
}

void SimNetwork::Pause(const std::string& address) { endpoints_[NumberOf(address)].paused = true; }

void SimNetwork::Resume(const std::string& address) {
  const uint32_t number = NumberOf(address);
  Endpoint& endpoint = endpoints_[number];
  endpoint.paused = false;
  for (Task& send : std::exchange(endpoint.unsent, {})) {
    send();
  }
  for (Task& task : std::exchange(endpoint.held, {})) {
    scheduler_->After(Duration::zero(), "network/held", endpoint.node,
                      [this, number, life = endpoint.life, waiting = std::move(task)]() mutable {
                        Arrive(number, number, life, std::move(waiting));
                      });
  }
}

void SimNetwork::ArmSend(const std::string& address, uint64_t messages,
                         std::function<void()> at_send) {
  Endpoint& endpoint = endpoints_[NumberOf(address)];
  endpoint.armed_sends = messages;
  endpoint.at_send = std::move(at_send);
}

void SimNetwork::SendInTime(uint32_t from, Task send) {
  Endpoint& endpoint = endpoints_[from];
  if (endpoint.paused) {
    ++counts_.held_at_sender;
    endpoint.unsent.push_back(std::move(send));
  } else if (scheduler_->taken() > Duration::zero() && endpoint.node != kNoNode) {
    scheduler_->After(scheduler_->taken(), "network/leave", endpoint.node,
                      [this, from, life = endpoint.life, later = std::move(send)]() mutable {
                        if (endpoints_[from].life == life) {
                          SendInTime(from, std::move(later));
                        }
                      });
  } else {
    send();
  }
}

bool SimNetwork::LostOnSend(uint32_t from, uint32_t to, Link& link, const LinkRule& rule) {
  // Drawn in every case, so that a cut does not shift all later draws.
  const bool unlucky = Chance(link.random, rule.loss);
  // Who is down refuses the connection.
  if (!unlucky && endpoints_[to].up && Passes(from, to, link)) {
    return false;
  }
  ++counts_.lost;
  return true;
}

bool SimNetwork::Dropped(const Connection* connection, size_t bytes) {
  const bool too_large = bytes > limits_.message_bytes_max;
  const bool full = connection->queue_bytes + bytes > limits_.queue_bytes_max;
  counts_.too_large += too_large ? 1 : 0;
  counts_.queue_full += !too_large && full ? 1 : 0;
  return too_large || full;
}

void SimNetwork::Transmit(uint32_t from, uint32_t to, Connection* connection, size_t bytes,
                          Leave leave) {
  Link& link = LinkOf(from, to);
  const MonotonicTime now = scheduler_->Now();
  const MonotonicTime left =
      std::max(now, connection->busy_until) + TimeOf(RuleOf(from, to, link), bytes);
  if (connection->queue.empty() && left <= now + kMoment) {
    connection->busy_until = left;
    return leave(left);
  }
  connection->queue.push_back({.bytes = bytes, .leave = std::move(leave)});
  if (connection->queue.size() == 1) {
    return BeginFirst(from, to, connection, std::max(now, connection->busy_until));
  }
  connection->queue_bytes += bytes;
  counts_.queue_bytes_peak = std::max(counts_.queue_bytes_peak, connection->queue_bytes);
}

void SimNetwork::BeginFirst(uint32_t from, uint32_t to, Connection* connection,
                            MonotonicTime begin) {
  Link& link = LinkOf(from, to);
  if (connection->queue.empty()) {
    return;
  }
  const auto busy = std::count_if(link.connections.begin(), link.connections.end(),
                                  [](const Connection& each) { return !each.queue.empty(); });
  connection->busy_until =
      begin + busy * TimeOf(RuleOf(from, to, link), connection->queue.front().bytes);
  scheduler_->At(connection->busy_until, "network/left", endpoints_[from].node,
                 [this, from, to, connection, plan = ++connection->plans] {
                   EndFirst(from, to, connection, plan);
                 });
}

void SimNetwork::EndFirst(uint32_t from, uint32_t to, Connection* connection, uint64_t plan) {
  if (connection->plans != plan || connection->queue.empty()) {
    return;
  }
  Waiting first = std::move(connection->queue.front());
  connection->queue.pop_front();
  if (!connection->queue.empty()) {
    connection->queue_bytes -= connection->queue.front().bytes;
  }
  first.leave(scheduler_->Now());
  BeginFirst(from, to, connection, scheduler_->Now());
}

void SimNetwork::BeginAnew(uint32_t from, uint32_t to) {
  for (Connection& connection : LinkOf(from, to).connections) {
    BeginFirst(from, to, &connection, scheduler_->Now());
  }
}

void SimNetwork::BeginAllAnew() {
  for (uint32_t from = 0; from < endpoints_.size(); ++from) {
    for (uint32_t to = 0; to < endpoints_[from].links.size(); ++to) {
      if (endpoints_[from].links[to] != nullptr) {
        BeginAnew(from, to);
      }
    }
  }
}

void SimNetwork::Disconnect(Link& link) {
  for (Connection& connection : link.connections) {
    ++connection.plans;
    connection.busy_until = {};
    connection.queue_bytes = 0;
    const std::deque<Waiting> never_sent = std::exchange(connection.queue, {});
  }
}

MonotonicTime SimNetwork::ArrivalTime(uint32_t from, uint32_t to, Connection* connection,
                                      MonotonicTime left, bool keep_order) {
  Link& link = LinkOf(from, to);
  const LinkRule& rule = RuleOf(from, to, link);
  MonotonicTime arrival = left + UniformDuration(link.random, rule.delay_min, rule.delay_max) +
                          delays_[{endpoints_[from].region, endpoints_[to].region}];
  if (rule.delay_mean != Duration::zero()) {
    arrival +=
        std::chrono::ceil<Duration>(rule.delay_mean * -std::log1p(-UniformUnit(link.random)));
  }
  if (!keep_order) {
    return arrival;
  }
  connection->last_arrival = std::max(connection->last_arrival, arrival);
  return connection->last_arrival;
}

void SimNetwork::Schedule(MonotonicTime arrival, uint32_t from, uint32_t to, Task task) {
  const Endpoint& endpoint = endpoints_[to];
  scheduler_->At(arrival, "network/arrive", endpoint.node,
                 [this, from, to, life = endpoint.life, message = std::move(task)]() mutable {
                   Arrive(from, to, life, std::move(message));
                 });
}

void SimNetwork::Arrive(uint32_t from, uint32_t to, uint64_t life, Task task) {
  Endpoint& endpoint = endpoints_[to];
  if (!endpoint.up || endpoint.life != life || !Passes(from, to, LinkOf(from, to))) {
    ++counts_.lost;
    return;
  }
  if (endpoint.paused) {
    endpoint.held.push_back(std::move(task));
    return;
  }
  task();
}

void SimNetwork::Deliver(const std::string& from, const std::string& to, Task task, size_t bytes) {
  const uint32_t sender = NumberOf(from);
  const uint32_t receiver = NumberOf(to);
  SendInTime(sender, [this, sender, receiver, bytes, message = std::move(task)]() mutable {
    DeliverNow(sender, receiver, bytes, std::move(message));
  });
}

void SimNetwork::DeliverNow(uint32_t from, uint32_t to, size_t bytes, Task task) {
  Link& link = LinkOf(from, to);
  if (LostOnSend(from, to, link, RuleOf(from, to, link))) {
    return;
  }
  Connection* const connection = link.Of(PeerConnection::kMain);
  Transmit(from, to, connection, bytes,
           [this, from, to, connection, message = std::move(task)](MonotonicTime left) mutable {
             Schedule(ArrivalTime(from, to, connection, left, /*keep_order=*/true), from, to,
                      std::move(message));
           });
}

void SimNetwork::SendDatagram(uint32_t from, uint32_t to, Connection* connection, std::string bytes,
                              bool replayed) {
  Link& link = LinkOf(from, to);
  const LinkRule& rule = RuleOf(from, to, link);
  const bool reorder = replayed || Chance(link.random, rule.reorder);
  const bool duplicate = Chance(link.random, rule.duplicate);
  // Drawn only where asked for, so that runs without them are what they were.
  if (rule.replay > 0 && !replayed && Chance(link.random, rule.replay)) {
    ++counts_.replayed;
    scheduler_->After(UniformDuration(link.random, Duration::zero(), rule.replay_delay_max),
                      "network/replay", endpoints_[from].node,
                      [this, from, to, connection, copy = bytes]() mutable {
                        SendDatagram(from, to, connection, std::move(copy), /*replayed=*/true);
                      });
  }
  if (LostOnSend(from, to, link, rule) || Dropped(connection, bytes.size())) {
    return;
  }
  if (rule.flip > 0 && !bytes.empty() && Chance(link.random, rule.flip)) {
    ++counts_.flipped;
    const uint64_t bit = UniformBelow(link.random, bytes.size() * 8);
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << (bit % 8)));
  }
  const size_t size = bytes.size();
  Leave leave = [this, from, to, connection, reorder, duplicate,
                 message = std::move(bytes)](MonotonicTime left) mutable {
    const MonotonicTime arrival = ArrivalTime(from, to, connection, left, !reorder);
    if (duplicate) {
      ScheduleCopy(arrival, from, to, message);
    }
    Schedule(arrival, from, to, [this, to, arrived = std::move(message)]() mutable {
      Receive(to, std::move(arrived));
    });
  };
  Transmit(from, to, connection, size, std::move(leave));
}

void SimNetwork::ScheduleCopy(MonotonicTime arrival, uint32_t from, uint32_t to, std::string copy) {
  Link& link = LinkOf(from, to);
  const Duration later =
      UniformDuration(link.random, Duration::zero(), RuleOf(from, to, link).duplicate_delay_max);
  Schedule(arrival + later, from, to,
           [this, to, message = std::move(copy)]() mutable { Receive(to, std::move(message)); });
}

void SimNetwork::Receive(uint32_t to, std::string bytes) {
  Port* const port = endpoints_[to].port;
  if (port == nullptr || port->receiver_ == nullptr) {
    return;
  }
  const std::shared_ptr<PeerNetwork::Receiver> receiver = port->receiver_;
  (*receiver)(std::move(bytes));
}

SimNetwork::Port::Port(SimNetwork* network, const std::string& address)
    : network_(network),
      address_(network->NumberOf(address)),
      life_(network->endpoints_[address_].life) {
  network_->endpoints_[address_].port = this;
}

SimNetwork::Port::~Port() {
  Endpoint& endpoint = network_->endpoints_[address_];
  if (endpoint.port == this) {
    endpoint.port = nullptr;
  }
}

void SimNetwork::Port::Send(const std::string& address, std::string bytes) {
  SendOn(PeerConnection::kMain, address, std::move(bytes));
}

void SimNetwork::Port::SendOn(PeerConnection connection, const std::string& address,
                              std::string bytes) {
  Endpoint& own = network_->endpoints_[address_];
  if (!own.up || own.life != life_) {
    return;
  }
  if (own.armed_sends > 0 && --own.armed_sends == 0) {
    return std::exchange(own.at_send, nullptr)();
  }
  const uint32_t to = network_->NumberOf(address);
  network_->SendInTime(address_, [network = network_, from = address_, to, connection,
                                  message = std::move(bytes)]() mutable {
    network->SendDatagram(from, to, network->LinkOf(from, to).Of(connection), std::move(message),
                          /*replayed=*/false);
  });
}

PeerNetwork::LinkState SimNetwork::Port::LinkStateOf(const std::string& address) const {
  const uint32_t to = network_->NumberOf(address);
  Link& link = network_->LinkOf(address_, to);
  const Connection& bulk = *link.Of(PeerConnection::kBulk);
  const size_t waiting = bulk.queue.empty() ? 0 : bulk.queue.front().bytes + bulk.queue_bytes;
  return {.queued_bytes = link.Of(PeerConnection::kMain)->queue_bytes + bulk.queue_bytes,
          .slow = TimeOf(network_->RuleOf(address_, to, link), waiting) >=
                  std::chrono::milliseconds(250),
          .broken = !network_->IsUp(address)};
}

void SimNetwork::Port::SetReceiver(Receiver receiver) {
  receiver_ = receiver ? std::make_shared<Receiver>(std::move(receiver)) : nullptr;
}

}  // namespace quorate::sim
