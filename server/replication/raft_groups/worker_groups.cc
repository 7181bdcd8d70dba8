// Worker: adding, updating, removing and listing its groups.
#include <utility>

#include "server/replication/raft_groups/replica_status.h"
#include "server/replication/raft_groups/worker.h"
#include "server/replication/snapshots/snapshot_exchange.h"
#include "server/runtime/log.h"
#include "server/storage/log_store.h"

namespace quorate {
namespace {

constexpr std::string_view kWentBack =
    "this node has lost data that it acknowledged; was its disk restored?";

}  // namespace

void Worker::AddGroup(const ReplicaSpec& spec, RecoveredReplica replica) {
  if (poisoned_ || groups_.contains(spec.group)) {
    return;
  }
  if (broken_.contains(spec.group)) {
    RemoveGroup(spec.group);  // an earlier attempt failed
  }
  switch (context_->rollback_check.Judge(spec,
                                         replica.log->ConfigurationAt(replica.log->LastIndex()))) {
    case StartVerdict::kHeld:
      held_.insert_or_assign(spec.group, Held{.spec = spec, .replica = std::move(replica)});
      return;
    case StartVerdict::kRolledBack:
      AddBroken(spec, absl::DataLossError(std::string(kWentBack)));
      return;
    case StartVerdict::kActive:
      break;
  }
  auto group = std::make_shared<Group>(context_.get(), &deadlines_, &impaired_, shared_from_this(),
                                       spec, std::move(replica), now_);
  // Decrement only now, since the constructor counts a returning replica as still starting.
  --context_->starting;
  MarkDirty(*group);
  groups_.emplace(spec.group, std::move(group));
}

void Worker::AddBroken(const ReplicaSpec& spec, const absl::Status& why) {
  LogError("replica/not_started", {{"group", spec.group.value()},
                                   {"keyspace", spec.keyspace},
                                   {"partition", spec.partition},
                                   {"error", std::string(why.message())}});
  context_->damaged.AddIfDamage(spec.group, {.replica = spec.self, .silent = true}, why);
  --context_->starting;
  context_->directory.FindOrMake(spec.group)->stats.quarantined = true;
  broken_[spec.group] = {.spec = spec, .fault = std::string(why.message())};
}

void Worker::RecheckRollback() {
  // Taken out: those that must wait on are put back.
  for (auto& [id, held] : std::exchange(held_, {})) {
    AddGroup(held.spec, std::move(held.replica));
  }
  for (auto& [id, group] : groups_) {
    QuarantineIfRolledBack(*group);
  }
}

void Worker::QuarantineIfRolledBack(Group& group) {
  if (context_->rollback_check.rolled_back() &&
      context_->rollback_check.Judge(group.spec(), group.node().configuration()) ==
          StartVerdict::kRolledBack) {
    group.Quarantine(kWentBack, now_);
    MarkDirty(group);
  }
}

void Worker::RemoveGroup(GroupId group) {
  context_->damaged.Remove(group);
  context_->starting -= held_.erase(group);
  if (broken_.erase(group) > 0) {
    context_->directory.FindOrMake(group)->stats.quarantined = false;
  }
  const auto found = groups_.find(group);
  if (found == groups_.end()) {
    return;
  }
  // Its last acknowledgements leave at the end of this turn, when their sender cannot be shown.
  for (const auto& [node, messages] : after_persist_) {
    for (const internal::v1::RaftMessage& message : messages) {
      if (GroupId(message.group_id()) == group) {
        ShowToWatcher(message);
      }
    }
  }
  found->second->Stop(
      {.reason = kv::v1::REASON_WRONG_NODE, .message = "the replica here was removed"});
  found->second->awake = false;
  awake_.erase(group);
  groups_.erase(found);
  context_->snapshots->Forget(group);
  appends_.Report(group, {});
  expiries_.Report(group, std::nullopt);
}

void Worker::UpdateGroup(ReplicaSpec spec) {
  if (const auto broken = broken_.find(spec.group); broken != broken_.end()) {
    broken->second.spec = std::move(spec);
  } else if (auto held = held_.extract(spec.group); !held.empty()) {
    AddGroup(spec, std::move(held.mapped().replica));  // others may be members now
  } else if (Group* const group = Find(spec.group)) {
    group->UpdateSpec(std::move(spec));
    MarkDirty(*group);
    QuarantineIfRolledBack(*group);
  }
}

void Worker::Wake(const std::vector<QuietGroup>& groups, WakeCall call) {
  for (const QuietGroup& quiet : groups) {
    Group* const group = Find(quiet.group);
    if (group != nullptr && (group->quiet() || group->node().awaits_leader()) &&
        group->node().term().value() == quiet.term) {
      (group->*call)(now_);
      MarkDirty(*group);
    }
  }
}

void Worker::SetImpaired(ImpairedNodes nodes) {
  impaired_ = std::move(nodes);
  for (auto& [id, group] : groups_) {
    group->OnImpairedChanged(now_);
    MarkDirty(*group);
  }
}

void Worker::HandOver(const std::shared_ptr<void>& under_way) {
  for (auto& [id, group] : groups_) {
    group->HandOver(under_way, now_);
    MarkDirty(*group);
  }
}

void Worker::AppendStatus(
    std::vector<std::pair<kv::v1::ReplicaStatus, std::shared_ptr<ReplicaState>>>* to) const {
  for (const auto& [id, group] : groups_) {
    to->emplace_back(group->Status(), group->state());
  }
  for (const auto& [id, broken] : broken_) {
    to->emplace_back(NameReplica(broken.spec), nullptr).first.set_fault(broken.fault);
  }
  // Neither a role nor a fault: it waits for what its peers remember.
  for (const auto& [id, held] : held_) {
    const GroupLog& log = *held.replica.log;
    kv::v1::ReplicaStatus& status = to->emplace_back(NameReplica(held.spec), nullptr).first;
    status.set_last_index(log.LastIndex().value());
    status.set_last_term(log.TermAt(log.LastIndex()).value_or(raft::Term()).value());
  }
}

}  // namespace quorate
