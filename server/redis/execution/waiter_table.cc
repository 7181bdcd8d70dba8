#include "server/redis/execution/waiter_table.h"

#include "server/redis/stored_key.h"

namespace quorate::redis {

void WaiterTable::Add(Client client, Wait wait, MonotonicTime now) {
  EraseOverdue(now);
  const auto known = rows_.find(client);
  const uint64_t arrival = known == rows_.end() ? ++arrivals_ : known->second.arrival;
  Erase(client);
  if (keys_ + wait.keys.size() > kKeysMax) {
    return;
  }
  keys_ += wait.keys.size();
  for (const uint64_t key : wait.keys) {
    queued_[{{key, wait.type, wait.group}, arrival}] = client;
  }
  by_end_.emplace(wait.until, client);
  rows_[client] = {.wait = std::move(wait), .arrival = arrival};
}

void WaiterTable::NoteWrite(uint64_t key, char type, Client writer, MonotonicTime now) {
  EraseOverdue(now);
  if (const auto own = rows_.find(writer); own != rows_.end()) {
    Dequeue(own->second);
    if (own->second.woken_by == key) {
      own->second.woken_by.reset();
    }
  }
  auto next = queued_.lower_bound({{key, 0, 0}, 0});
  while (next != queued_.end() && std::get<0>(next->first.first) == key) {
    const Queue queue = next->first.first;
    // XREADGROUP fails when its stream goes.
    if (const char awaited = std::get<1>(queue); awaited == type || awaited == kStreamType) {
      WakeOldest(queue);
    }
    next = queued_.upper_bound({queue, UINT64_MAX});
  }
}

void WaiterTable::Remove(Client client, MonotonicTime now) {
  const auto known = rows_.find(client);
  if (known == rows_.end()) {
    return;
  }
  const Row row = known->second;
  Erase(client);
  EraseOverdue(now);
  if (row.woken_by) {
    WakeOldest({*row.woken_by, row.wait.type, row.wait.group});
  }
}

void WaiterTable::Dequeue(const Row& row) {
  for (const uint64_t key : row.wait.keys) {
    queued_.erase({{key, row.wait.type, row.wait.group}, row.arrival});
  }
}

void WaiterTable::Erase(Client client) {
  if (const auto row = rows_.extract(client); !row.empty()) {
    Dequeue(row.mapped());
    by_end_.erase({row.mapped().wait.until, client});
    keys_ -= row.mapped().wait.keys.size();
  }
}

void WaiterTable::EraseOverdue(MonotonicTime now) {
  while (!by_end_.empty() && by_end_.begin()->first < now) {
    Erase(by_end_.begin()->second);
  }
}

void WaiterTable::WakeOldest(const Queue& queue) {
  const auto oldest = queued_.lower_bound({queue, 0});
  if (oldest == queued_.end() || oldest->first.first != queue) {
    return;
  }
  const Client client = oldest->second;
  Row& row = rows_.at(client);
  row.woken_by = std::get<0>(queue);
  Dequeue(row);
  wake_(client);
}

}  // namespace quorate::redis
