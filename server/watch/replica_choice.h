// Which replica a watcher asks for one partition, and what it makes of their refusals. Pure.
#ifndef SERVER_WATCH_REPLICA_CHOICE_H_
#define SERVER_WATCH_REPLICA_CHOICE_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "kv/v1/placement.pb.h"
#include "raft/types.h"

namespace quorate {

// Stays with the replica that served last, since that one has the changes in its memory. When it
// fails, goes round all that are alive, this node's first: one's gap may be none at another.
class ReplicaChoice {
 public:
  enum class Verdict : uint8_t {
    kAgain,    // after a pause
    kStalled,  // the same, and it has been so for too long to keep quiet about
    kGap,      // nobody who can be reached has the changes
  };

  // Zero: nobody is left in this round.
  [[nodiscard]] NodeId Next(const kv::v1::PartitionPlacement& placement, NodeId self,
                            absl::FunctionRef<bool(NodeId)> seems_alive) const;
  void Served(NodeId node) {
    *this = {};
    last_ = node;
  }
  void Failed(NodeId node, bool gap);
  [[nodiscard]] Verdict EndRound(raft::MonotonicTime now);

 private:
  NodeId last_;
  // In this round.
  std::vector<NodeId> failed_;
  size_t gaps_ = 0;
  bool last_refused_ = false;  // and may well have the changes
  // Of the first round of each kind.
  std::optional<raft::MonotonicTime> failing_since_;
  std::optional<raft::MonotonicTime> gap_since_;
};

}  // namespace quorate

#endif  // SERVER_WATCH_REPLICA_CHOICE_H_
