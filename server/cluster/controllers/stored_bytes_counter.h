// Counts the keys and values of this node's replicas, where a quota asks for it.
#ifndef SERVER_CLUSTER_CONTROLLERS_STORED_BYTES_COUNTER_H_
#define SERVER_CLUSTER_CONTROLLERS_STORED_BYTES_COUNTER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/mutex.h"
#include "raft/types.h"
#include "server/cluster/state/node_conditions.h"
#include "server/runtime/runtime.h"

namespace quorate {

class DataStore;

// It reads them: the size of files tells nothing of a deletion until RocksDB happens to compact,
// which in a keyspace that takes no more writes may be never. On the background loop, of whose time
// it takes a tenth; a page of each replica in turn, so that a large one holds up no small one. One
// in which nothing was applied or has expired since is not read again.
//
// Owned by the QuotaController, and outlives the loops. Any thread.
class StoredBytesCounter {
 public:
  struct Replica {
    ReplicaId id;
    // Of a quorum keyspace, which keeps what has expired until the next purge.
    bool keeps_expired = false;
  };

  // `data` outlives it.
  StoredBytesCounter(const Runtime& runtime, const DataStore* data)
      : clock_(runtime.clock), background_(runtime.background), data_(data) {}

  // Has each of these counted once more unless it is being counted, and forgets all others.
  void Count(const std::vector<Replica>& replicas) ABSL_LOCKS_EXCLUDED(mutex_);
  // Of those that were counted to their end at least once.
  [[nodiscard]] ReplicaBytes Counted() const ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Sum {
    uint64_t bytes = 0;
    // What it holds for: as of when the counting began, and until the first of its records expires.
    uint64_t applied_index = 0;
    uint64_t until_us = UINT64_MAX;
  };
  struct Known {
    std::optional<Sum> last;
    bool is_counted_now = false;
  };
  struct Counting {
    Replica replica;
    std::optional<Sum> last;
    std::string next_key{};  // empty: it has not begun
    Sum sum{};
  };

  void Step() ABSL_LOCKS_EXCLUDED(mutex_);
  // True: the replica has more. Else `last` is what counts.
  [[nodiscard]] bool AddPage(Counting* counting) const;

  const Clock* const clock_;
  Executor* const background_;
  const DataStore* const data_;
  mutable Mutex mutex_;
  bool stepping_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<ReplicaId, Known> known_ ABSL_GUARDED_BY(mutex_);
  std::deque<Counting> turns_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_STORED_BYTES_COUNTER_H_
