#ifndef SERVER_REDIS_EXECUTION_WAITER_TABLE_H_
#define SERVER_REDIS_EXECUTION_WAITER_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "common/executor.h"

namespace quorate::redis {

// The blocked clients that a leader knows, and which of them a write wakes. Of those that compete
// for a key's elements, that is the oldest. Its pop is a write again, which wakes the next if
// elements are left. Keys and groups are hashes, since a needless wake-up does no harm.
//
// It does no I/O, and is not thread-safe.
class WaiterTable {
 public:
  using Client = std::pair<uint64_t, uint64_t>;  // its node and its id
  struct Wait {
    std::vector<uint64_t> keys{};
    char type = 0;
    uint64_t group = 0;
    MonotonicTime until{};
  };
  // It holds this many keys of all clients. Further clients notice elements only when they poll.
  static constexpr size_t kKeysMax = 65536;

  // `wake` must not call the table.
  explicit WaiterTable(std::function<void(Client)> wake) : wake_(std::move(wake)) {}

  // A client that is known keeps its place in the queues.
  void Add(Client client, Wait wait, MonotonicTime now);
  // `type` is that of the key now, or 0 if it is gone. `writer` is the client that wrote it.
  void NoteWrite(uint64_t key, char type, Client writer, MonotonicTime now);
  // Passes on a wake-up that the client has not used.
  void Remove(Client client, MonotonicTime now);

  [[nodiscard]] bool empty() const { return rows_.empty(); }

 private:
  struct Row {
    Wait wait{};
    uint64_t arrival = 0;
    std::optional<uint64_t> woken_by{};
  };
  using Queue = std::tuple<uint64_t, char, uint64_t>;  // a key, a type and a group

  void Dequeue(const Row& row);
  void Erase(Client client);
  void EraseOverdue(MonotonicTime now);
  void WakeOldest(const Queue& queue);

  const std::function<void(Client)> wake_;
  std::map<Client, Row> rows_;
  std::map<std::pair<Queue, uint64_t>, Client>
      queued_;  // by arrival; without those that were woken
  std::set<std::pair<MonotonicTime, Client>> by_end_;
  size_t keys_ = 0;
  uint64_t arrivals_ = 0;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_WAITER_TABLE_H_
