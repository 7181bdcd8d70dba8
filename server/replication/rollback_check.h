// After a start, keeps a replica out of its group while a disk rollback may have erased its votes
// or acknowledgements.
#ifndef SERVER_REPLICATION_ROLLBACK_CHECK_H_
#define SERVER_REPLICATION_ROLLBACK_CHECK_H_

#include <algorithm>
#include <cstdint>
#include <set>

#include "common/mutex.h"
#include "raft/config.h"
#include "server/replication/replica_health.h"
#include "server/replication/replica_spec.h"
#include "server/storage/node_records.h"

namespace quorate {

class LogStore;

enum class StartVerdict : uint8_t {
  kHeld,        // neither votes nor acknowledges until more peers have answered
  kActive,      // takes part normally
  kRolledBack,  // has lost durable state, and never takes part again
};

struct StartFacts {
  // The data directory is new, so nothing can have been lost.
  bool first_start = false;
  // The peers that have reported what they remember of this node.
  std::set<NodeId> answered{};
  // If not zero, the disk was rolled back, and replicas with a lower id have lost state.
  ReplicaId first_sound{};
};

// A replica is held until a majority has answered, counting its own node. That is a majority of
// each voter set in `configuration` (the last in its log), or of the spec's members or quorum
// owners. Members suffice because an outdated log may name a single voter that is gone for good,
// while the others wait for this replica's vote. A sole voter has nobody to ask and is not held. A
// sole member runs even after a rollback, since it has all that is left of the group. With regional
// quorums, a majority of the owners in its region is enough, so that a cut-off region can serve.
//
// This can miss a rollback: of three nodes, the one that remembers may be down. Doing better would
// make a restart wait for all peers. A late answer that reveals a rollback still takes effect.
[[nodiscard]] StartVerdict DecideStart(const StartFacts& facts, const ReplicaSpec& spec,
                                       const raft::Configuration& configuration);

// Collects the peers' answers since this node started. Thread-safe.
class RollbackCheck {
 public:
  // Reads the initial state from disk; call it before anything is appended to `log`. If `held` is
  // false, the check is disabled.
  static RollbackCheck Of(LogStore* log, bool held);
  // `batch` is the log's last durable batch at start-up. `first_sound` comes from a rollback that
  // an earlier run detected.
  RollbackCheck(bool first_start, uint64_t batch, ReplicaId first_sound)
      : held_batch_(batch), batch_(batch) {
    facts_.first_start = first_start;
    facts_.first_sound = first_sound;
  }

  [[nodiscard]] bool rolled_back() const {
    const MutexLock lock(&mutex_);
    return !facts_.first_sound.IsZero();
  }
  [[nodiscard]] StartVerdict Judge(const ReplicaSpec& spec,
                                   const raft::Configuration& configuration) const {
    const MutexLock lock(&mutex_);
    return DecideStart(facts_, spec, configuration);
  }
  // Records a peer's answer. Returns true if it reveals a rollback, or a larger one than was known.
  bool Take(const PeerMemory& memory) {
    const MutexLock lock(&mutex_);
    facts_.answered.insert(memory.node);
    if (memory.batch <= held_batch_) {
      return false;
    }
    // Peers may remember different moments, so keep the maximum of each field.
    const bool news = memory.batch > batch_ || memory.first_unused > facts_.first_sound;
    batch_ = std::max(batch_, memory.batch);
    facts_.first_sound = std::max(facts_.first_sound, memory.first_unused);
    return news;
  }
  // Returns the detected rollback, which the caller stores for later starts.
  [[nodiscard]] RolledBackDisk Found() const {
    const MutexLock lock(&mutex_);
    return {.batch = batch_, .first_sound = facts_.first_sound};
  }

 private:
  mutable Mutex mutex_;
  const uint64_t held_batch_;
  uint64_t batch_ ABSL_GUARDED_BY(mutex_);  // the highest remembered
  StartFacts facts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_ROLLBACK_CHECK_H_
