#include "server/replication/raft_groups/membership_driver.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "server/replication/raft_groups/log_truncation.h"
#include "server/replication/raft_groups/next_membership.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

constexpr Duration kReportInterval = std::chrono::seconds(1);

}  // namespace

bool AwaitsFirstData(const ReplicaSpec& spec, const raft::Configuration& configuration,
                     bool has_applied) {
  // Clients prefer a read replica at once, so it waits for the log up to its own admission.
  return spec.IsReadReplica(spec.self)
             ? !has_applied || std::ranges::count(configuration.learners, spec.self) == 0
             : !has_applied && std::ranges::binary_search(spec.joined, spec.self);
}

bool HasStrayed(const ReplicaSpec& spec, const raft::Configuration& configuration) {
  // A higher epoch: it is the spec that is behind.
  return !spec.moving && !spec.target_voters.empty() &&
         configuration.epoch <= spec.placement_epoch &&
         (configuration.voters != spec.target_voters ||
          configuration.learners != spec.ReadReplicaIds() || !configuration.outgoing.empty());
}

bool MembershipDriver::Drive(const ReplicaSpec& spec, uint64_t log_bytes, raft::RaftNode* node,
                             MonotonicTime now) {
  const bool leads = node->role() == raft::Role::kLeader;
  // A sole voter whose move is cancelled may have lost leadership because the others are silent.
  const bool alone = spec.target_voters == std::vector<ReplicaId>{spec.self};
  const bool drives =
      spec.moving ? leads || alone : leads && HasStrayed(spec, node->configuration());
  if (!drives || spec.target_voters.empty()) {
    return false;
  }
  const raft::RaftStatus status = node->Status();
  const auto next = NextMembership(status.configuration, spec.target_voters, spec.placement_epoch,
                                   spec.ReadReplicaIds());
  if (next) {
    const auto is_new = [&](ReplicaId learner) {
      return spec.IsReadReplica(learner)
                 ? std::ranges::count(status.configuration.learners, learner) == 0
                 : spec.moving;
    };
    if (std::ranges::any_of(next->learners, is_new) &&
        WouldBeSentWhole(status.compacted_index, log_bytes)) {
      return false;
    }
    if (node->ProposeConfiguration(*next, now).ok()) {
      LogInfo("replica/membership_changes", {{"group", spec.group.value()},
                                             {"epoch", spec.placement_epoch},
                                             {"voters", next->voters.size()},
                                             {"learners", next->learners.size()}});
    }
    return false;
  }
  const bool settled = spec.moving && leads && status.configuration.outgoing.empty() &&
                       status.configuration.epoch == spec.placement_epoch &&
                       status.configuration_index <= status.commit;
  if (!settled || (reported_at_ && now - *reported_at_ < kReportInterval)) {
    return false;
  }
  reported_at_ = now;
  return true;
}

}  // namespace quorate
