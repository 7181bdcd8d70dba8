// Whom to ask next for a request that a node could not serve. Pure.
#ifndef SERVER_SERVICE_FORWARDING_LEADER_SEARCH_H_
#define SERVER_SERVICE_FORWARDING_LEADER_SEARCH_H_

#include <chrono>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "raft/types.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Whether the request was certainly not done, for a reason that another node may not have.
[[nodiscard]] bool IsForAnotherNode(const absl::Status& refusal);
// Whom a follower named in its refusal; zero: nobody.
[[nodiscard]] NodeId LeaderNamedIn(const absl::Status& refusal);

// Goes in rounds, in each of which a node is asked once: the leader that the last one named, else
// the partition's replicas in their order. Between rounds it pauses, for an election to end.
class LeaderSearch {
 public:
  // Rounds begin for so long, and in the first half of the request's time only: where this node is
  // the one that is cut off, the client has the rest for another.
  static constexpr Duration kTimeMax = std::chrono::seconds(2);
  static constexpr Duration kPauseFirst = std::chrono::milliseconds(25);
  static constexpr Duration kPauseMax = std::chrono::milliseconds(200);

  // Neither: the search is over.
  struct Step {
    NodeId ask{};
    Duration pause{};
  };

  // `first`: whom to begin with, where somebody has just served.
  LeaderSearch(MonotonicTime now, MonotonicTime deadline, NodeId first = {});

  // `refusal` is for another node.
  void Refused(NodeId by, absl::Status refusal);
  [[nodiscard]] Step Next(const std::vector<NodeId>& replicas,
                          absl::FunctionRef<bool(NodeId)> reaches, MonotonicTime now);

  // The last one; OK: there was none.
  [[nodiscard]] const absl::Status& refusal() const { return refusal_; }

 private:
  MonotonicTime until_;
  Duration pause_ = kPauseFirst;
  NodeId named_;
  absl::Status refusal_;
  // Of this round.
  std::vector<NodeId> asked_;
  bool may_pass_ = false;  // something stood in the way that goes by itself
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_LEADER_SEARCH_H_
