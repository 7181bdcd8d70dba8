#include "server/redis/execution/wakeup_exchange.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/routing_key.h"

namespace quorate::redis {
namespace {

// The leader's clock may run faster than that of the client's node.
constexpr Duration kWaiterGrace = std::chrono::milliseconds(20);

WaiterTable::Client WaiterOf(const Execution& execution) {
  return {execution.request->waiter().node_id(), execution.request->waiter().id()};
}

uint64_t AwaitedKeyOf(const Execution& execution, std::string_view key) {
  return RoutingHash(key) + execution.group.value();
}

}  // namespace

WakeupExchange::WakeupExchange(const Clock* clock, PeerMessenger* messenger, uint64_t nonce)
    : clock_(clock),
      messenger_(messenger),
      table_([this](WaiterTable::Client client) { woken_.push_back(client); }),
      last_id_(nonce) {}

internal::v1::RedisWaiter WakeupExchange::Add(std::function<void()> wake) {
  internal::v1::RedisWaiter waiter;
  waiter.set_node_id(messenger_->node_id().value());
  const MutexLock lock(&own_mutex_);
  waiter.set_id(++last_id_);
  own_[last_id_] = std::move(wake);
  return waiter;
}

void WakeupExchange::Remove(uint64_t id) {
  const MutexLock lock(&own_mutex_);
  own_.erase(id);
}

void WakeupExchange::OnEnvelope(internal::v1::Envelope envelope) {
  const WaiterTable::Client client{envelope.from_node(), envelope.redis_wakeup().id()};
  if (envelope.redis_wakeup().declined()) {
    Change([&](WaiterTable& table, MonotonicTime now) { table.Remove(client, now); });
  } else if (!WakeOwn(client.second)) {
    Send(client, /*declined=*/true);
  }
}

void WakeupExchange::NoteBlocked(const Execution& execution, const Awaited& awaited) {
  const internal::v1::RedisWaiter& waiter = execution.request->waiter();
  WaiterTable::Wait wait{.type = awaited.type,
                         .group = awaited.group ? RoutingHash(*awaited.group) : waiter.id()};
  for (const std::string& key : awaited.keys) {
    wait.keys.push_back(AwaitedKeyOf(execution, key));
  }
  const uint64_t lifetime_ms = std::min<uint64_t>(
      waiter.lifetime_ms(), awaited.timeout_ms == 0 ? UINT64_MAX : awaited.timeout_ms);
  wait.until = clock_->Now() + std::chrono::milliseconds(lifetime_ms) + kWaiterGrace;
  Change([&](WaiterTable& table, MonotonicTime now) { table.Add(WaiterOf(execution), wait, now); });
}

void WakeupExchange::NoteWrite(const Execution& execution, std::string_view key, char type) {
  if (has_waiters_.load(std::memory_order_relaxed)) {
    Change([&](WaiterTable& table, MonotonicTime now) {
      table.NoteWrite(AwaitedKeyOf(execution, key), type, WaiterOf(execution), now);
    });
  }
}

void WakeupExchange::NoteAnswered(const Execution& execution) {
  if (execution.request->has_waiter()) {
    Change([&](WaiterTable& table, MonotonicTime now) { table.Remove(WaiterOf(execution), now); });
  }
}

void WakeupExchange::Change(absl::FunctionRef<void(WaiterTable&, MonotonicTime)> change) {
  const MonotonicTime now = clock_->Now();
  std::vector<WaiterTable::Client> remote;
  {
    const MutexLock lock(&table_mutex_);
    change(table_, now);
    while (!woken_.empty()) {
      for (const WaiterTable::Client& client : std::exchange(woken_, {})) {
        if (NodeId(client.first) != messenger_->node_id()) {
          remote.push_back(client);
        } else if (!WakeOwn(client.second)) {
          table_.Remove(client, now);
        }
      }
    }
    has_waiters_.store(!table_.empty(), std::memory_order_relaxed);
  }
  for (const WaiterTable::Client& client : remote) {
    Send(client, /*declined=*/false);
  }
}

bool WakeupExchange::WakeOwn(uint64_t id) {
  const MutexLock lock(&own_mutex_);
  const auto found = own_.find(id);
  if (found != own_.end()) {
    found->second();
  }
  return found != own_.end();
}

void WakeupExchange::Send(WaiterTable::Client client, bool declined) {
  internal::v1::Envelope envelope;
  envelope.mutable_redis_wakeup()->set_id(client.second);
  envelope.mutable_redis_wakeup()->set_declined(declined);
  messenger_->Send(NodeId(client.first), std::move(envelope));
}

}  // namespace quorate::redis
