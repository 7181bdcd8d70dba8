#ifndef SERVER_SERVICE_FORWARDING_LEADER_SEARCH_H_
#define SERVER_SERVICE_FORWARDING_LEADER_SEARCH_H_

#include <chrono>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "raft/types.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Returns true if the request was certainly not done and another node might serve it.
[[nodiscard]] bool IsForAnotherNode(const absl::Status& refusal);
// Returns the leader hint in a follower's error, or zero.
[[nodiscard]] NodeId LeaderNamedIn(const absl::Status& refusal);

// Picks the next node to forward to. A round tries each node once: the hinted leader first, then
// the replicas in order. It backs off between rounds to let an election finish. It does no I/O.
class LeaderSearch {
 public:
  // No round starts after this time, or after half of the request's timeout. If this node is the
  // one that is cut off, the client then has time to try another.
  static constexpr Duration kTimeMax = std::chrono::seconds(2);
  static constexpr Duration kPauseFirst = std::chrono::milliseconds(25);
  static constexpr Duration kPauseMax = std::chrono::milliseconds(200);

  // If neither field is set, the search is over.
  struct Step {
    NodeId ask{};
    Duration pause{};
  };

  // `first` is the node to try first, if one has just served this partition.
  LeaderSearch(MonotonicTime now, MonotonicTime deadline, NodeId first = {});

  // Records an error that satisfies IsForAnotherNode.
  void Refused(NodeId by, absl::Status refusal);
  [[nodiscard]] Step Next(const std::vector<NodeId>& replicas,
                          absl::FunctionRef<bool(NodeId)> reaches, MonotonicTime now);

  // Returns the last recorded error, or OK.
  [[nodiscard]] const absl::Status& refusal() const { return refusal_; }

 private:
  MonotonicTime until_;
  int pauses_ = 0;
  NodeId leader_hint_;
  absl::Status refusal_;
  // The nodes tried in this round.
  std::vector<NodeId> asked_;
  bool saw_transient_ = false;  // this round met a transient failure
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_LEADER_SEARCH_H_
