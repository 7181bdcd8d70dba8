#include "server/replication/raft_groups/replica_set.h"

#include <algorithm>
#include <string>

#include "server/replication/applying/recovery.h"
#include "server/replication/applying/take_over.h"
#include "server/replication/orphaned_replicas.h"
#include "server/replication/permanent_replica.h"
#include "server/runtime/log.h"
#include "server/storage/data_store.h"
#include "server/storage/log_store.h"
#include "server/storage/log_writer.h"

namespace quorate {

void ReplicaSet::Set(std::vector<ReplicaSpec> specs) {
  context_->replicas = std::max<size_t>(specs.size(), 1);
  if (context_->caches != nullptr) {
    context_->caches->SetReplicas(specs);
  }
  std::map<GroupId, ReplicaSpec> wanted;
  for (ReplicaSpec& spec : specs) {
    GroupSlot& slot = *context_->directory.FindOrMake(spec.group);
    slot.changes_ms = spec.changes_ms;
    slot.is_cache = spec.IsCache();
    slot.keyspace_id = spec.keyspace_id;
    slot.value_bytes_max = spec.value_bytes_max;
    wanted.insert_or_assign(spec.group, std::move(spec));
  }
  MutexLock lock(&mutex_);
  if (stopped_) {
    return;
  }
  bool orphans = !std::exchange(checked_orphans_, true);
  for (auto& [group, entry] : entries_) {
    const auto found = wanted.find(group);
    const bool stays = found != wanted.end() && found->second.self == entry.spec.self;
    if (stays && !entry.removing) {
      orphans |= entry.spec.moving && !found->second.moving;
      UpdateReplica(entry.spec, std::move(found->second));
      wanted.erase(found);
      continue;
    }
    entry.successor.reset();
    if (found != wanted.end()) {
      entry.successor = std::move(found->second);
      wanted.erase(found);
    }
    context_->directory.FindOrMake(group)->wanted = entry.successor.has_value();
    if (!std::exchange(entry.removing, true)) {
      BeginRemoval(entry.spec);
    }
  }
  for (auto& [group, spec] : wanted) {
    context_->directory.FindOrMake(group)->wanted = true;
    BeginReplica(spec);
    entries_[group].spec = std::move(spec);
  }
  if (orphans) {
    workers_[0]->applier().PostBackground([self = shared_from_this()] { self->RemoveOrphans(); });
  }
}

void ReplicaSet::Stop() {
  const MutexLock lock(&mutex_);
  stopped_ = true;
}

void ReplicaSet::RemoveOrphans() {
  const auto logs = context_->log->ListGroups();
  const auto stored = context_->data->ListReplicas();
  if (!logs.ok() || !stored.ok()) {
    const absl::Status& error = logs.ok() ? stored.status() : logs.status();
    LogWarning("replica/leftovers", {{"error", std::string(error.message())}});
    return;
  }
  // Read the specs after listing the stores, so that they include any replica started meanwhile.
  ReferencedReplicas named(context_->options.known_before);
  std::vector<ReplicaSpec> left;
  {
    const MutexLock lock(&mutex_);
    for (const auto& [group, entry] : entries_) {
      named.Add(entry.spec);
      if (entry.successor) {
        named.Add(*entry.successor);
      }
    }
    for (const LogGroupInfo& log : *logs) {
      // A current replica cleans up its group's old log itself.
      if (named.IsOrphan(log.replica) && !entries_.contains(log.group)) {
        left.emplace_back().group = log.group;
        left.back().self = log.replica;
        // Keep a successor from starting until the removal is done.
        entries_[log.group] = {.spec = left.back(), .removing = true, .successor = std::nullopt};
      }
    }
  }
  for (const ReplicaSpec& spec : left) {
    LogInfo("replica/leftover_removed", {{"incarnation", spec.self.value()}});
    FinishRemoval(spec);
    named.Add(spec);
  }
  for (const ReplicaId replica : *stored) {
    if (!named.IsOrphan(replica)) {
      continue;
    }
    LogInfo("replica/leftover_removed", {{"incarnation", replica.value()}});
    if (const absl::Status status = context_->data->DestroyReplica(replica); !status.ok()) {
      context_->Poison(status);
    }
  }
}

void ReplicaSet::BeginReplica(const ReplicaSpec& spec) {
  const std::shared_ptr<Worker>& worker = WorkerOf(spec.group);
  ++context_->starting;
  // Copy on the background loop, so that running replicas are not blocked.
  const auto taken_over = std::make_shared<absl::Status>();
  if (!spec.recovered_from.IsZero()) {
    worker->applier().PostBackground([self = shared_from_this(), spec, taken_over] {
      *taken_over = TakeOver(*self->context_, spec);
      if (absl::IsUnavailable(*taken_over)) {
        self->RetryTakeOverLater(spec);
      }
    });
  }
  PostInOrder(spec, [context = context_, worker, spec, taken_over] {
    auto recovered = taken_over->ok() ? RecoverReplica(*context, spec) : *taken_over;
    worker->Enqueue(Worker::Control([spec, recovered = std::move(recovered)](Worker& on) mutable {
      if (recovered.ok()) {
        on.AddGroup(spec, *std::move(recovered));
      } else {
        on.AddBroken(spec, recovered.status());
      }
    }));
  });
}

// A compaction may have held the disk space that the copy needs, or an operator may add some.
void ReplicaSet::RetryTakeOverLater(const ReplicaSpec& spec) {
  constexpr Duration kRetryInterval = std::chrono::seconds(5);
  const Runtime& runtime = context_->runtime;
  runtime.background->PostAt(
      runtime.clock->Now() + kRetryInterval, [weak = weak_from_this(), spec] {
        const std::shared_ptr<ReplicaSet> self = weak.lock();
        if (self == nullptr) {
          return;
        }
        const MutexLock lock(&self->mutex_);
        const auto found = self->entries_.find(spec.group);
        if (!self->stopped_ && found != self->entries_.end() && !found->second.removing &&
            found->second.spec.self == spec.self) {
          self->BeginReplica(found->second.spec);
        }
      });
}

void ReplicaSet::PostInOrder(const ReplicaSpec& spec, Task task) const {
  const std::shared_ptr<Worker>& worker = WorkerOf(spec.group);
  if (spec.recovered_from.IsZero()) {
    worker->applier().Post(std::move(task));
    return;
  }
  worker->applier().PostBackground(
      [worker, task = std::move(task)]() mutable { worker->applier().Post(std::move(task)); });
}

void ReplicaSet::UpdateReplica(ReplicaSpec& known, ReplicaSpec spec) const {
  if (known == spec) {
    return;
  }
  known = std::move(spec);
  PostInOrder(known, [worker = WorkerOf(known.group), spec = known] {
    worker->Enqueue(Worker::Control([spec](Worker& on) { on.UpdateGroup(spec); }));
  });
}

// Apply loop (behind the replica's start) → worker (no more proposals, votes, appends) → log writer
// (no append is under way) → apply loop (no entry of it waits, nor a page) → background, which
// removes the records. Reads that are still under way have their snapshots.
void ReplicaSet::BeginRemoval(const ReplicaSpec& spec) {
  const std::shared_ptr<Worker>& worker = WorkerOf(spec.group);
  auto finish = [self = shared_from_this(), spec] { self->FinishRemoval(spec); };
  auto after_worker = [context = context_, worker, spec, finish](Worker& on) mutable {
    on.RemoveGroup(spec.group);
    context->writer->Submit({}, [worker, replica = spec.self, finish](const absl::Status&) {
      worker->applier().Post([=] { worker->applier().RemoveAfterWork(replica, finish); });
    });
  };
  PostInOrder(spec, [worker, after_worker]() mutable {
    worker->Enqueue(Worker::Control(std::move(after_worker)));
  });
}

void ReplicaSet::FinishRemoval(const ReplicaSpec& spec) {
  // While the replica is still a member, keep its data as a last resort.
  bool keeps_data = false;
  bool makes_room = false;
  // Keep the log too if this is the group's only copy.
  bool keeps_all = IsPermanent(spec.self);
  // Only the last of many removals flushes, since every few flushes cost a compaction.
  bool is_last = true;
  {
    MutexLock lock(&mutex_);
    is_last = std::ranges::none_of(entries_, [&spec](const auto& each) {
      return each.second.removing && each.first != spec.group;
    });
    const auto found = entries_.find(spec.group);
    if (found != entries_.end() && found->second.successor) {
      makes_room = found->second.successor->discarded == spec.self;
      keeps_data = found->second.successor->Names(spec.self) && !makes_room;
      keeps_all = keeps_all || found->second.successor->recovered_from == spec.self;
    }
  }
  // Where a crash comes in between, the next start removes the rest (RemoveOrphans).
  absl::Status status;
  if (keeps_all) {
    context_->log->CloseGroup(spec.group);
  } else {
    status = context_->log->DestroyGroup(spec.group);
  }
  if (status.ok() && !keeps_data && !keeps_all) {
    status = context_->data->DestroyReplica(spec.self, /*flushes=*/is_last);
  }
  if (!status.ok()) {
    LogError("replica/not_removed",
             {{"group", spec.group.value()}, {"error", std::string(status.message())}});
    context_->Poison(status);
  } else if (makes_room) {
    context_->data->FreeSpaceOf(spec.self);
  }
  MutexLock lock(&mutex_);
  const auto found = entries_.find(spec.group);
  if (found == entries_.end() || stopped_) {
    return;
  }
  std::optional<ReplicaSpec> successor = std::move(found->second.successor);
  if (!successor) {
    entries_.erase(found);
    return;
  }
  found->second = {.spec = *successor, .removing = false, .successor = std::nullopt};
  BeginReplica(*successor);
}

}  // namespace quorate
