#include "server/maintenance/owner_stream.h"

#include <algorithm>

#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/former_owners.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/runtime/log.h"
#include "server/storage/log_writer.h"

namespace quorate {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;
using internal::v1::ReadPageRequest;
using internal::v1::ReadPageResponse;
using Replicas = google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>;

constexpr Duration kAnswerTimeout = std::chrono::seconds(2);
constexpr Duration kPauseAfterFailure = std::chrono::milliseconds(200);
constexpr Duration kSettledEvery = std::chrono::seconds(1);
constexpr uint64_t kPageEntries = 256;
constexpr uint32_t kPageBytes = 256u << 10;

bool IsIn(const Replicas& replicas, uint64_t owner) {
  return std::any_of(replicas.begin(), replicas.end(), [owner](const kv::v1::ReplicaRef& replica) {
    return replica.incarnation() == owner;
  });
}

}  // namespace

void OwnerStream::OnView(std::shared_ptr<const ClusterView> view) {
  std::map<uint64_t, SharedTask> before = std::exchange(tasks_, {});
  for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
    if (!IsQuorum(keyspace)) {
      continue;
    }
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      SharedTask task = TaskOf(*view, keyspace, placement);
      if (task == nullptr) {
        continue;
      }
      const auto old = before.find(task->group);
      // As many sources: none of them was removed since.
      if (old != before.end() && old->second->epoch == task->epoch &&
          old->second->sources.size() == task->sources.size()) {
        tasks_.insert(before.extract(old));
        continue;
      }
      tasks_.emplace(task->group, task);
      Go(task);
    }
  }
  for (const auto& [group, task] : before) {
    task->replaced = true;
  }
}

OwnerStream::SharedTask OwnerStream::TaskOf(const ClusterView& view,
                                            const kv::v1::Keyspace& keyspace,
                                            const kv::v1::PartitionPlacement& placement) {
  // Each change of the state asks this of all partitions, and few of them move.
  if (placement.coming().empty()) {
    return nullptr;
  }
  auto task = std::make_shared<Task>();
  for (const kv::v1::ReplicaRef& replica : placement.coming()) {
    task->coming.emplace_back(replica.incarnation());
    if (NodeId(replica.node_id()) == view.self() &&
        !IsIn(placement.replicas(), replica.incarnation())) {
      task->self = ReplicaId(replica.incarnation());
    }
  }
  if (task->self.IsZero()) {
    return nullptr;
  }
  std::sort(task->coming.begin(), task->coming.end());
  task->group = placement.group_id();
  task->epoch = placement.epoch();
  task->siblings = KeepsSiblings(keyspace.policy());
  for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
    // One on a node that was removed counts as having refused, and what it alone had is lost.
    const internal::v1::NodeRecord* node = view.node(NodeId(replica.node_id()));
    if (node == nullptr || !node->node().removed()) {
      task->sources.push_back({.node = NodeId(replica.node_id()), .owner = replica.incarnation()});
    }
  }
  if (!WasCancelled(placement)) {
    const FormerOwnersNeeded needed =
        FormerOwnersNeededBy(keyspace, placement, task->sources.size());
    task->to_read = needed.to_read;
    task->to_refuse = needed.to_refuse;
  }
  return task;
}

bool OwnerStream::IsEnough(const Task& task) {
  const auto only_quarantined =
      std::count_if(task.quarantined.begin(), task.quarantined.end(),
                    [&task](uint64_t owner) { return !task.fenced.contains(owner); });
  return task.read.size() >= task.to_read &&
         task.fenced.size() + static_cast<size_t>(only_quarantined) >= task.to_refuse;
}

void OwnerStream::OnControl(const SharedTask& task, absl::AnyInvocable<void()> call) {
  parts_.control->Post([task, call = std::move(call)]() mutable {
    if (!task->replaced) {
      call();
    }
  });
}

void OwnerStream::Later(const SharedTask& task, Duration pause,
                        void (OwnerStream::*call)(const SharedTask&)) {
  parts_.control->PostAt(parts_.clock->Now() + pause, [this, task, call] {
    if (!task->replaced) {
      (this->*call)(task);
    }
  });
}

void OwnerStream::Go(const SharedTask& task) {
  if (IsEnough(*task)) {
    // The placement after this one rests on what was fetched.
    parts_.log->Sync([this, task](const absl::Status& synced) {
      OnControl(task, [this, task, ok = synced.ok()] {
        ok ? Settle(task) : Later(task, kPauseAfterFailure, &OwnerStream::Go);
      });
    });
    return;
  }
  if (task->read.size() + task->quarantined.size() == task->sources.size()) {
    // Until one of them is made whole, or given up with its node.
    task->quarantined.clear();
    Later(task, kPauseAfterFailure, &OwnerStream::Go);
    return;
  }
  const auto is_known = [&task](uint64_t owner) {
    return task->read.contains(owner) || task->quarantined.contains(owner);
  };
  while (is_known(task->sources[task->next].owner)) {
    task->next = (task->next + 1) % task->sources.size();
  }
  // How far another source was read says nothing of this one.
  task->begin.clear();
  Fence(task);
}

void OwnerStream::Skip(const SharedTask& task) {
  task->next = (task->next + 1) % task->sources.size();
  Later(task, kPauseAfterFailure, &OwnerStream::Go);
}

void OwnerStream::Fence(const SharedTask& task) {
  const Source& source = task->sources[task->next];
  OwnerRequest request;
  request.mutable_fence();
  request.set_owner(source.owner);
  request.set_group_id(task->group);
  request.set_placement_epoch(task->epoch);
  parts_.owners->Ask(source.node, std::move(request), parts_.clock->Now() + kAnswerTimeout,
                     [this, task](const absl::StatusOr<OwnerAnswer>& answer) {
                       const bool fenced = answer.ok() && answer->code() == 0;
                       const bool quarantined = answer.ok() && answer->out();
                       OnControl(task, [this, task, fenced, quarantined] {
                         const uint64_t owner = task->sources[task->next].owner;
                         if (quarantined) {
                           task->quarantined.insert(owner);
                         }
                         if (fenced) {
                           task->fenced.insert(owner);
                           ReadPage(task);
                         } else {
                           Skip(task);
                         }
                       });
                     });
}

void OwnerStream::ReadPage(const SharedTask& task) {
  const Source& source = task->sources[task->next];
  ReadPageRequest request;
  request.set_group_id(GroupOfOwner(ReplicaId(source.owner)).value());
  request.set_partition_group_id(task->group);
  request.set_placement_epoch(task->epoch);
  request.set_begin(task->begin);
  request.set_limit(kPageEntries);
  request.set_page_bytes(kPageBytes);
  parts_.pages->Ask(source.node, std::move(request), parts_.clock->Now() + kAnswerTimeout,
                    [this, task](absl::StatusOr<ReadPageResponse> page) {
                      const bool served = page.ok() && page->served();
                      OnControl(task, [this, task, served, page = std::move(page)]() mutable {
                        served ? Merge(task, *std::move(page)) : Skip(task);
                      });
                    });
}

void OwnerStream::Merge(const SharedTask& task, ReadPageResponse page) {
  if (page.entries().empty()) {
    OnMerged(task, "", false);
    return;
  }
  // Before the keys go into the command.
  const std::string last_key = page.entries().rbegin()->key();
  // One command for the page: where the queue is short so many writes would never all get in.
  internal::v1::Command command;
  for (int i = 0; i < page.entries_size(); ++i) {
    kv::v1::ScanEntry& entry = *page.mutable_entries(i);
    internal::v1::MergeCommand& merge = *command.mutable_merges()->add_merges();
    merge.set_key(std::move(*entry.mutable_key()));
    merge.set_value(std::move(*entry.mutable_value()));
    merge.set_version(std::move(*entry.mutable_version()));
    merge.set_deleted(
        std::binary_search(page.deleted().begin(), page.deleted().end(), static_cast<uint32_t>(i)));
    merge.set_expiry_us(entry.expiry_us());
    merge.set_siblings(task->siblings);
    merge.set_placement_epoch(task->epoch);
  }
  parts_.host->Write(
      GroupOfOwner(task->self), std::move(command),
      {.deadline = parts_.clock->Now() + kAnswerTimeout},
      [this, task, last_key, more = page.more()](const absl::StatusOr<WriteAnswer>& written) {
        const bool stored = written.ok() && !written->result.fenced();
        OnControl(task, [this, task, stored, last_key, more] {
          if (stored) {
            OnMerged(task, last_key, more);
          } else {
            Later(task, kPauseAfterFailure, &OwnerStream::ReadPage);  // the same page
          }
        });
      });
}

void OwnerStream::OnMerged(const SharedTask& task, const std::string& last_key, bool more) {
  if (more) {
    task->begin = last_key + '\0';
    ReadPage(task);
    return;
  }
  task->read.insert(task->sources[task->next].owner);
  Go(task);
}

void OwnerStream::Settle(const SharedTask& task) {
  LogInfo("owner_stream/complete", {{"group", task->group}, {"owner", task->self.value()}});
  parts_.listener->OnSettled(GroupId(task->group), task->epoch, task->coming);
  Later(task, kSettledEvery, &OwnerStream::Settle);
}

}  // namespace quorate
