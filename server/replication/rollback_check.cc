#include "server/replication/rollback_check.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "server/storage/log_store.h"

namespace quorate {
namespace {

using Members = std::vector<std::pair<ReplicaId, NodeId>>;

const Members& Others(const ReplicaSpec& spec) {
  return spec.owner ? spec.other_owners : spec.members;
}

// A former member has no known node, so it never counts as having answered.
bool HasAnswered(const StartFacts& facts, const ReplicaSpec& spec, ReplicaId replica) {
  const Members& others = Others(spec);
  return replica == spec.self || std::any_of(others.begin(), others.end(), [&](const auto& member) {
           return member.first == replica && facts.answered.contains(member.second);
         });
}

bool MajorityAnswered(const StartFacts& facts, const ReplicaSpec& spec,
                      const std::vector<ReplicaId>& replicas) {
  const auto answered = std::count_if(replicas.begin(), replicas.end(), [&](ReplicaId replica) {
    return HasAnswered(facts, spec, replica);
  });
  return static_cast<size_t>(answered) > replicas.size() / 2;
}

std::vector<ReplicaId> AllOf(const ReplicaSpec& spec) {
  std::vector<ReplicaId> all;
  if (spec.owner) {
    all.push_back(spec.self);
  }
  for (const auto& [replica, node] : Others(spec)) {
    all.push_back(replica);
  }
  return all;
}

}  // namespace

StartVerdict DecideStart(const StartFacts& facts, const ReplicaSpec& spec,
                         const raft::Configuration& configuration) {
  const std::vector<ReplicaId> members = AllOf(spec);
  const bool alone = configuration.outgoing.empty() && members == std::vector<ReplicaId>{spec.self};
  if (spec.self < facts.first_sound && !alone) {
    return StartVerdict::kRolledBack;
  }
  const bool voters_answered =
      !spec.owner && MajorityAnswered(facts, spec, configuration.voters) &&
      (configuration.outgoing.empty() || MajorityAnswered(facts, spec, configuration.outgoing));
  const bool region_answered =
      spec.region_owners.size() > 1 && MajorityAnswered(facts, spec, spec.region_owners);
  return facts.first_start || voters_answered || region_answered ||
                 MajorityAnswered(facts, spec, members)
             ? StartVerdict::kActive
             : StartVerdict::kHeld;
}

RollbackCheck RollbackCheck::Of(LogStore* log, bool held) {
  if (!held) {
    return RollbackCheck(true, std::numeric_limits<uint64_t>::max(), ReplicaId());
  }
  const NodeRecords records(log);
  const auto identity = records.LoadIdentity();
  const bool first_start = !identity.ok() || !identity->has_value() || (*identity)->boot <= 1;
  // The node has already read both records, and would have stopped on an error.
  const RolledBackDisk known = records.LoadRolledBack().value_or(RolledBackDisk());
  return RollbackCheck(first_start, log->DurableBatch(), known.first_sound);
}

}  // namespace quorate
