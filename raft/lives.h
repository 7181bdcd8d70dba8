// Power-loss recovery for replicas that do not fsync their entries. Each power loss starts a new
// *life* (HardState::life). The replica is then *returning*: it may lack entries that it
// acknowledged. It is *cured* once a leader has caught it up. lives.cc has the safety argument.
#ifndef RAFT_LIVES_H_
#define RAFT_LIVES_H_

#include <cstdint>

#include "raft/message.h"
#include "raft/progress.h"
#include "raft/types.h"

namespace quorate::raft {

// ---- The returning replica.

// Returns true if the replica may neither vote nor lead. Pass the durable hard state, because a
// cure counts only once it is on disk.
[[nodiscard]] inline bool IsReturning(const HardState& durable) {
  return durable.life > durable.cured;
}
// Applies a cure from the current leader, whose log the local one matches up to `commit`.
void TakeCure(const Cure& cure, LogIndex commit, HardState* held);

// ---- The leader, which tracks each follower's life in its Progress.

enum class LifeChange : uint8_t {
  kNone,
  kStale,      // the message predates a power loss and must be ignored
  kCured,      // a new life that is already cured; earlier acknowledgements no longer count
  kReturning,  // a new life that may lack entries; the leader must append one at cure_index
};
// Updates `follower` from the life in its message. `next` is the leader's next log index.
LifeChange UpdateLife(const Message& message, LogIndex next, Progress* follower);
// Returns the cure to put in a heartbeat. It is empty until the entry at cure_index is committed.
[[nodiscard]] Cure CureFor(const Progress& follower, LogIndex commit);

}  // namespace quorate::raft

#endif  // RAFT_LIVES_H_
