#include "server/jobs/backup/retention_timers.h"

#include <algorithm>
#include <chrono>

#include "server/cluster/state/cluster_state_hidden.h"

namespace quorate {

void RetentionTimers::Poll(const ClusterView& view) {
  const MonotonicTime now = clock_->Now();
  const std::map<Key, Timer> before = std::exchange(timers_, {});
  std::vector<internal::v1::ClusterCommand> due;
  const auto time = [&](const Key& key, uint64_t keep_ms) {
    const auto known = before.find(key);
    const bool runs = known != before.end() && known->second.keep_ms == keep_ms;
    const Timer& timer = timers_[key] = runs ? known->second : Timer{keep_ms, now};
    const uint64_t step_ms = std::min(keep_ms, kCountDownStepMs);
    if (now - timer.since >= std::chrono::milliseconds(step_ms)) {
      internal::v1::CountDown& count = *due.emplace_back().mutable_count_down();
      count.set_keyspace_id(key.first);
      count.set_job_id(key.second);
      count.set_from_ms(keep_ms);
      count.set_to_ms(keep_ms - step_ms);
    }
  };
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    if (IsKept(keyspace)) {
      time({keyspace.keyspace_id(), 0}, keyspace.keep_ms());
    }
    for (const kv::v1::BackupJob& job : keyspace.backups()) {
      time({keyspace.keyspace_id(), job.job_id()}, job.keep_ms());
    }
  }
  if (!due.empty() && scope_.empty() && meta_->IsLedHere()) {
    scope_.Spawn(ProposeAll(std::move(due)));
  }
}

Coroutine<> RetentionTimers::ProposeAll(std::vector<internal::v1::ClusterCommand> commands) {
  for (internal::v1::ClusterCommand& command : commands) {
    CO_TRY(partition_client_->Propose(std::move(command)));
  }
  co_return absl::OkStatus();
}

}  // namespace quorate
