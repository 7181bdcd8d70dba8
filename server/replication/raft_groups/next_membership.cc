#include "server/replication/raft_groups/next_membership.h"

#include <algorithm>
#include <iterator>

namespace quorate {

std::optional<raft::Configuration> NextMembership(const raft::Configuration& now,
                                                  const std::vector<ReplicaId>& target,
                                                  uint64_t epoch,
                                                  const std::vector<ReplicaId>& read_replicas) {
  if (target.size() == 1 && now.outgoing == target && now.epoch < epoch) {
    return raft::Configuration{
        .voters = target, .outgoing = {}, .learners = read_replicas, .epoch = epoch};
  }
  if (!now.outgoing.empty() || now.epoch > epoch) {
    return std::nullopt;
  }
  raft::Configuration next;
  next.epoch = epoch;
  std::set_difference(target.begin(), target.end(), now.voters.begin(), now.voters.end(),
                      std::back_inserter(next.learners));
  if (std::includes(now.learners.begin(), now.learners.end(), next.learners.begin(),
                    next.learners.end())) {
    next.learners.clear();
    next.voters = target;
  } else {
    next.voters = now.voters;
  }
  next.learners.insert(next.learners.end(), read_replicas.begin(), read_replicas.end());
  std::ranges::sort(next.learners);
  if (next == now) {
    return std::nullopt;
  }
  return next;
}

}  // namespace quorate
