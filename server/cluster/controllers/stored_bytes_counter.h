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
#include "server/cluster/planning/node_conditions.h"
#include "server/runtime/runtime.h"

namespace quorate {

class DataStore;

// Sums the key and value bytes of local replicas for storage quotas. It scans them, because file
// sizes reflect a deletion only after compaction, which may never happen once writes are refused.
// It uses a tenth of the background loop's time and reads replicas round-robin, a page at a time,
// so that a large one delays no small one. It skips replicas with no writes or expiries since the
// last scan.
//
// Owned by the QuotaController, and outlives the loops. Thread-safe.
class StoredBytesCounter {
 public:
  struct Replica {
    ReplicaId id;
    // True in quorum keyspaces, which keep expired records until the next purge.
    bool keeps_expired = false;
  };

  // `data` must outlive this object.
  StoredBytesCounter(const Runtime& runtime, const DataStore* data)
      : clock_(runtime.clock), background_(runtime.background), data_(data) {}

  // Schedules a scan of each replica that is not being scanned, and forgets unlisted replicas.
  void Count(const std::vector<Replica>& replicas) ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns the sizes of the replicas that have been fully scanned at least once.
  [[nodiscard]] ReplicaBytes Counted() const ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Sum {
    uint64_t bytes = 0;
    // The sum is valid for the index at which the scan began, until its first record expires.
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
    std::string next_key{};  // empty before the first page
    Sum sum{};
  };

  void Step() ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns true if more pages remain. Otherwise `last` holds the result.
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
