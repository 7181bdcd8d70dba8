#include "server/redis/execution/page_sweepers.h"

#include <set>

#include "proto/keyspace_kind.h"
#include "proto/keyspace_settings.h"
#include "server/cluster/state/replica_specs.h"
#include "server/redis/execution/page_sweeper.h"

namespace quorate::redis {

void PageSweepers::OnView(std::shared_ptr<const ClusterView> view) {
  std::set<uint64_t> swept;
  for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
    if (IsRedis(keyspace.policy()) && !IsHidden(keyspace)) {
      swept.insert(keyspace.keyspace_id());
    }
  }
  auto specs = swept.empty() ? std::vector<ReplicaSpec>() : SpecsOf(view->state(), view->self());
  std::erase_if(specs, [&](const ReplicaSpec& spec) { return !swept.contains(spec.keyspace_id); });
  SetReplicas(specs);
}

void PageSweepers::SetReplicas(const std::vector<ReplicaSpec>& specs) {
  Sweepers sweepers;
  for (const ReplicaSpec& spec : specs) {
    auto& sweeper = sweepers[spec.group] = Find(spec.group);
    if (sweeper == nullptr || sweeper->spec().self != spec.self ||
        sweeper->spec().needs_load != spec.needs_load) {
      sweeper = std::make_shared<PageSweeper>(parts_, evictor_, spec);
      sweeper->Start(timers_);
    }
  }
  {
    const MutexLock lock(&mutex_);
    sweepers_.swap(sweepers);
  }
  for (const auto& [group, former] : sweepers) {
    if (Find(group) != former) {
      former->Close();
    }
  }
}

std::shared_ptr<PageSweeper> PageSweepers::Find(GroupId group) const {
  const MutexLock lock(&mutex_);
  const auto found = sweepers_.find(group);
  return found == sweepers_.end() ? nullptr : found->second;
}

}  // namespace quorate::redis
