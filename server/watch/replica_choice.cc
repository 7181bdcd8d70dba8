#include "server/watch/replica_choice.h"

#include <algorithm>
#include <utility>

#include "server/watch/watch_loop.h"

namespace quorate {

NodeId ReplicaChoice::Next(const kv::v1::PartitionPlacement& placement, NodeId self,
                           absl::FunctionRef<bool(NodeId)> seems_alive,
                           const RoundTrips& trips) const {
  NodeId best;
  int best_rank = 0;
  for (const auto* replicas :
       {&placement.replicas(), &placement.read_replicas(), &placement.coming()}) {
    for (const kv::v1::ReplicaRef& replica : *replicas) {
      const NodeId node(replica.node_id());
      const int rank = node == last_ ? 3 : (node == self ? 2 : 1);
      // An incoming replica may be far behind.
      const bool is_nearer =
          rank == best_rank && replicas != &placement.coming() && trips.To(node) < trips.To(best);
      if ((rank > best_rank || is_nearer) && !std::ranges::contains(failed_, node) &&
          seems_alive(node)) {
        best = node;
        best_rank = rank;
      }
    }
  }
  return best;
}

NodeId ReplicaChoice::NextForMessages(const kv::v1::PartitionPlacement& placement, NodeId self,
                                      absl::FunctionRef<bool(NodeId)> seems_alive,
                                      NodeId leader) const {
  const NodeId leading =
      Next(placement, self, [&](NodeId node) { return node == leader && seems_alive(node); });
  const NodeId next = leading.IsZero() ? Next(placement, self, seems_alive) : leading;
  const bool asks_last =
      next.IsZero() && gaps_ != 0 && std::ranges::count(failed_, last_) == 0 && seems_alive(last_);
  return asks_last ? last_ : next;
}

void ReplicaChoice::Failed(NodeId node, bool gap) {
  failed_.push_back(node);
  gaps_ += gap ? 1 : 0;
  last_refused_ = last_refused_ || (node == last_ && !gap);
}

ReplicaChoice::Verdict ReplicaChoice::EndRound(raft::MonotonicTime now) {
  const bool all_have_gaps = gaps_ == failed_.size();
  const Duration timeout =
      std::exchange(last_refused_, false) ? 2 * kWatchGracePeriod : kWatchGracePeriod;
  failed_.clear();
  failing_since_ = failing_since_.value_or(now);
  // A gap never counts as a stall: that would end the stream, and the next would restart the wait.
  if (std::exchange(gaps_, 0) != 0) {
    gap_since_ = gap_since_.value_or(now);
    return all_have_gaps || now - *gap_since_ >= timeout ? Verdict::kGap : Verdict::kAgain;
  }
  return now - *failing_since_ >= kWatchGracePeriod ? Verdict::kStalled : Verdict::kAgain;
}

}  // namespace quorate
