#include "server/transactions/keyspace_eraser.h"

#include <chrono>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/planning/early_purge.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

constexpr Duration kDropStuckAfter = std::chrono::seconds(10);
constexpr Duration kEarlyPurgeInterval = std::chrono::seconds(1);
// Lets the disks report the space that one purge has freed, before the next is considered.
constexpr Duration kEarlyPurgePause = std::chrono::seconds(15);
// A silent node gets `replace_after` to come back, or this if that is never.
constexpr Duration kSilentNodeWait = std::chrono::minutes(5);

}  // namespace

absl::StatusOr<std::optional<internal::v1::ClusterCommand>> PlanPurge(
    const internal::v1::ClusterState& state, const kv::v1::PurgeKeyspaceRequest& request) {
  internal::v1::ClusterCommand command;
  bool only_waits = !request.accept_loss();
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    const Erasure erasure = RulesOf(keyspace).erasure;
    if (erasure == Erasure::kWithCopy && keyspace.name() == request.name()) {
      return InvalidField("name", fmt::format("is a copy that is under way: `kvctl keyspace alter "
                                              "{} --cancel` discards it",
                                              RealName(keyspace.name())));
    }
    if ((erasure == Erasure::kByPurge || erasure == Erasure::kAfterKeeping) &&
        (keyspace.name() == request.name() || RealName(keyspace.name()) == request.name())) {
      command.mutable_erase_keyspaces()->add_keyspace_ids(keyspace.keyspace_id());
      only_waits = only_waits && IsBeingErased(keyspace);
    }
  }
  if (!command.has_erase_keyspaces()) {
    return std::nullopt;
  }
  if (only_waits && !request.dry_run()) {
    return InvalidField(
        "accept_loss",
        fmt::format("is needed: not all partitions of {} have confirmed that their transactions "
                    "are finished, so one may stay half applied in other keyspaces. `kvctl "
                    "tasks` says what the drop waits for",
                    request.name()));
  }
  command.mutable_erase_keyspaces()->set_after_transactions(!request.accept_loss());
  return command;
}

void KeyspaceEraser::Poll() {
  std::map<uint64_t, Job> before = std::exchange(jobs_, {});
  const auto view = parts_.view->Get();
  if (view == nullptr || !parts_.meta->IsLedHere()) {
    awaited_.reset();
    return;
  }
  if (purges_.empty()) {
    PurgeUnneeded(*view);
  }
  for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
    if (!IsBeingErased(keyspace)) {
      continue;
    }
    const uint64_t id = keyspace.keyspace_id();
    if (!jobs_.insert(before.extract(id)).inserted) {
      Job job{.name = keyspace.name(),
              .since = parts_.clock->Now(),
              .partitions = static_cast<size_t>(keyspace.partitions_size()),
              .scope = CoroutineScope(parts_.control)};
      for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
        // A quorum keyspace has no transactions, even if it had some before its switch.
        if (!IsQuorum(keyspace)) {
          job.open.emplace(placement.group_id());
        }
      }
      jobs_.emplace(id, std::move(job));
    }
    if (Job& job = jobs_.at(id); job.scope.empty()) {
      job.scope.Spawn(Erase(id, &job));
    }
  }
}

void KeyspaceEraser::PurgeUnneeded(const ClusterView& view) {
  internal::v1::ClusterCommand command;
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    if (ParentIdOf(keyspace) != 0 && !IsBeingErased(keyspace) &&
        FindKeyspaceById(view.state(), ParentIdOf(keyspace)) == nullptr) {
      command.mutable_erase_keyspaces()->add_keyspace_ids(keyspace.keyspace_id());
    }
  }
  if (const uint64_t in_the_way = NextToPurgeEarly(view); in_the_way != 0) {
    command.mutable_erase_keyspaces()->add_keyspace_ids(in_the_way);
  }
  if (command.has_erase_keyspaces()) {
    command.mutable_erase_keyspaces()->set_after_transactions(true);
    purges_.Spawn(parts_.partition_client->Propose(std::move(command)));
  }
}

uint64_t KeyspaceEraser::NextToPurgeEarly(const ClusterView& view) {
  const MonotonicTime now = parts_.clock->Now();
  const auto report = membership_->LatestReport();
  if (now < next_early_purge_ || report == nullptr) {
    return 0;
  }
  next_early_purge_ = now + kEarlyPurgeInterval;
  const auto awaited = std::exchange(awaited_, std::nullopt);
  const auto early = NextEarlyPurge(view, report->observed);
  if (!early) {
    return 0;
  }
  const uint64_t id = early->keyspace->keyspace_id();
  if (early->rests_on_silence) {
    const uint64_t after_ms = view.state().settings().replace_after_ms();
    const MonotonicTime since = awaited && awaited->first == id ? awaited->second : now;
    awaited_ = {id, since};
    if (now - since < (after_ms == 0 ? kSilentNodeWait : std::chrono::milliseconds(after_ms))) {
      return 0;
    }
  }
  LogWarning("keyspace/purged_early", {{"keyspace", early->keyspace->name()}, {"why", early->why}});
  next_early_purge_ = now + kEarlyPurgePause;
  return id;
}

Coroutine<> KeyspaceEraser::Erase(uint64_t keyspace_id, Job* job) {
  const std::vector<GroupId> open(job->open.begin(), job->open.end());
  CO_TRY(ForEachIndex(open.size(), PartitionClient::kParallelMax,
                      [&](size_t i) { return Close(open[i], job); }));
  internal::v1::ClusterCommand command;
  command.mutable_erase_keyspaces()->add_keyspace_ids(keyspace_id);
  co_return co_await parts_.partition_client->Propose(std::move(command));
}

Coroutine<> KeyspaceEraser::Close(GroupId group, Job* job) {
  const internal::v1::AttemptId none;
  const auto closed = co_await parts_.partition_client->SendStep(
      group, internal::v1::TransactionCommand::KIND_CLOSE, none,
      parts_.clock->Now() + PartitionClient::kTimeout);
  if (closed.ok() && !HasCommitRecord(*closed)) {
    job->open.erase(group);
    co_return absl::OkStatus();
  }
  job->why = closed.ok() ? parts_.partition_client->NameOf(group) + " has transactions to finish"
                         : std::string(closed.status().message());
  co_return absl::UnavailableError(job->why);
}

std::vector<kv::v1::Task> KeyspaceEraser::Tasks() const {
  std::vector<kv::v1::Task> tasks;
  for (const auto& [id, job] : jobs_) {
    const Duration age = parts_.clock->Now() - job.since;
    kv::v1::Task& task = tasks.emplace_back();
    task.set_kind(kv::v1::TASK_KIND_DROP);
    task.set_keyspace(std::string(RealName(job.name)));
    task.set_done(job.partitions - job.open.size());
    task.set_left(job.open.size());
    task.set_unit("partitions");
    task.set_age_ms(static_cast<uint64_t>(age / std::chrono::milliseconds(1)));
    task.set_stuck(age >= kDropStuckAfter);
    task.set_waits_for(!task.stuck() ? "its partitions finish their transactions"
                                     : fmt::format("{}. If the nodes are gone for good: `kvctl "
                                                   "keyspace purge {} --accept-loss`",
                                                   job.why, job.name));
  }
  return tasks;
}

}  // namespace quorate
