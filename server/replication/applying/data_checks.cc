#include "server/replication/applying/data_checks.h"

#include <utility>

namespace quorate {

void DataChecks::Begin(GroupId group, ReplicaId replica, uint64_t index) {
  if (context_->listeners.empty()) {
    return;
  }
  auto check = std::make_unique<Check>(Check{.report = {}, .snapshot = context_->data->Snapshot()});
  check->report.set_group_id(group.value());
  check->report.set_replica(replica.value());
  check->report.set_index(index);
  {
    const MutexLock lock(&mutex_);
    if (checks_.size() == kWaitingMax) {
      return;
    }
    checks_.push_back(std::move(check));
    if (checks_.size() > 1) {
      return;  // one is under way, and goes on to the next
    }
  }
  post_([this] { RunNext(); });
}

void DataChecks::RunNext() {
  Check* check = nullptr;
  {
    const MutexLock lock(&mutex_);
    check = checks_.front().get();  // only this loop takes it away
  }
  const ReplicaId replica(check->report.replica());
  const absl::Status status =
      context_->data->AddToChecksum(check->snapshot, replica, &check->progress);
  if (!status.ok()) {
    context_->damaged.AddIfDamage(GroupId(check->report.group_id()), {.replica = replica}, status);
  } else if (!check->progress.complete) {
    post_([this] { RunNext(); });
    return;
  } else {
    check->report.set_checksum(check->progress.sum.hash);
    check->report.set_records(check->progress.sum.keys);
    for (ReplicaListener* const listener : context_->listeners) {
      listener->OnChecked(check->report);
    }
  }
  {
    const MutexLock lock(&mutex_);
    checks_.pop_front();
    if (checks_.empty()) {
      return;
    }
  }
  post_([this] { RunNext(); });
}

void DataChecks::Close() {
  const MutexLock lock(&mutex_);
  checks_.clear();
}

}  // namespace quorate
