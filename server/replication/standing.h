#ifndef SERVER_REPLICATION_STANDING_H_
#define SERVER_REPLICATION_STANDING_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "kv/v1/receipt.pb.h"
#include "raft/types.h"

namespace quorate {

// A replica's place in its group, as far as reads outside its worker depend on it. The worker
// publishes a new one before any message of a change leaves, so nothing has changed for as long as
// the GroupSlot has the same object.
struct Standing {
  ReplicaId replica{};
  raft::Term term{};
  // It leads, and has applied all that earlier leaders have acknowledged.
  bool leads = false;
  bool uses_lease = false;
  // A leader's other voters, or a follower's leader.
  absl::InlinedVector<std::pair<ReplicaId, NodeId>, 4> asked{};
  // How many of `asked` make a majority with this replica. If it is unset, reads cannot use the
  // ReadBarrier.
  std::optional<size_t> needed{};

  friend bool operator==(const Standing&, const Standing&) = default;
};

// Says that a majority was in the term of `standing` after a read began. The read is linearizable
// at that replica once it has applied `index`.
struct ReadPass {
  std::shared_ptr<const Standing> standing;
  raft::LogIndex index{};  // zero at a leader

  [[nodiscard]] kv::v1::ServedBy served_by() const {
    return standing->leads ? kv::v1::SERVED_BY_LEADER_READ_INDEX : kv::v1::SERVED_BY_REPLICA;
  }
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_STANDING_H_
