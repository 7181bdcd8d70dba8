#include "server/jobs/copy/keyspace_copies.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "server/cluster/state/cluster_state_copy.h"
#include "server/jobs/copy/copy_plan.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using kv::v1::Keyspace;

constexpr Duration kCopyPollInterval = std::chrono::milliseconds(250);
constexpr Duration kSplitCheckInterval = std::chrono::seconds(5);
// No split begins for this long after a copy has ended or a split was refused.
constexpr Duration kSplitPause = std::chrono::minutes(1);

}  // namespace

void KeyspaceCopies::Start(Executor* loop, const Clock* clock) {
  poller_.Start(loop, clock, kCopyPollInterval, [this] { Poll(); });
}

void KeyspaceCopies::Poll() {
  if (const auto view = parts_.view->Served(); view.ok() && meta_->IsLedHere()) {
    RunJobs(**view);
    if (auto command = scope_.empty() ? NextCommand(**view) : std::nullopt) {
      scope_.Spawn(parts_.partition_client->Propose(*std::move(command)));
    }
  } else {
    jobs_.clear();
  }
}

void KeyspaceCopies::RunJobs(const ClusterView& view) {
  std::map<uint64_t, CopyJob> before = std::exchange(jobs_, {});
  for (const Keyspace& keyspace : view.state().keyspaces()) {
    if (!keyspace.has_copy()) {
      continue;
    }
    const uint64_t id = keyspace.keyspace_id();
    next_split_[id] = parts_.clock->Now() + kSplitPause;
    if (auto job = before.extract(id); job && job.mapped().Runs(keyspace.copy())) {
      jobs_.insert(std::move(job));
    } else {
      jobs_.try_emplace(id, parts_, &rate_, keyspace);
    }
  }
}

std::optional<ClusterCommand> KeyspaceCopies::NextCommand(const ClusterView& view) {
  const MonotonicTime now = parts_.clock->Now();
  std::erase_if(next_split_, [now](const auto& each) { return each.second <= now; });
  // One split at a time, since the check of the disks does not know what other copies will need.
  const bool may_split = jobs_.empty();
  for (const Keyspace& keyspace : view.state().keyspaces()) {
    if (IsHidden(keyspace) && keyspace.copy().target_id() != 0) {
      return CopyStepOf(internal::v1::CopyStep::KIND_CANCEL, keyspace);
    }
    if (may_split && !IsHidden(keyspace) && keyspace.policy().split_above_bytes() != 0 &&
        next_split_.try_emplace(keyspace.keyspace_id(), now + kSplitCheckInterval).second) {
      if (auto command = PlanSplit(view, keyspace)) {
        return command;
      }
    }
  }
  return std::nullopt;
}

std::optional<ClusterCommand> KeyspaceCopies::PlanSplit(const ClusterView& view,
                                                        const Keyspace& keyspace) {
  const auto report = parts_.membership->LatestReport();
  if (report == nullptr) {
    return std::nullopt;
  }
  kv::v1::KeyspacePolicy to = keyspace.policy();
  const uint64_t bytes = DiskBytesOf(keyspace, NodeConditions(view.state(), report->observed));
  to.set_partitions(PartitionsFor(bytes, to.split_above_bytes(), to.partitions()));
  if (to.partitions() == keyspace.policy().partitions()) {
    return std::nullopt;
  }
  auto command =
      PlanCopy(view, *parts_.liveness, report->observed, parts_.clock->Now(), keyspace, to);
  LogInfo("copy/split", {{"keyspace", keyspace.name()},
                         {"partitions", to.partitions()},
                         {"error", std::string(command.status().message())}});
  if (!command.ok()) {
    next_split_[keyspace.keyspace_id()] = parts_.clock->Now() + kSplitPause;
    return std::nullopt;
  }
  return *std::move(command);
}

std::vector<kv::v1::Task> KeyspaceCopies::Tasks(const ReconcileReport& report) const {
  std::vector<kv::v1::Task> tasks;
  const SharedView view = parts_.view->Get();
  const NodeConditions nodes(view->state(), report.observed);
  for (const Keyspace& keyspace : view->state().keyspaces()) {
    if (!keyspace.has_copy()) {
      continue;
    }
    kv::v1::Task& task = tasks.emplace_back();
    task.set_kind(kv::v1::TASK_KIND_COPY);
    task.set_keyspace(std::string(RealName(keyspace.name())));
    if (const auto job = jobs_.find(keyspace.keyspace_id()); job != jobs_.end()) {
      job->second.Describe(&task);
    }
    if (const Keyspace* const target =
            FindKeyspaceById(view->state(), keyspace.copy().target_id())) {
      const uint64_t bytes = DiskBytesOf(keyspace, nodes);
      task.set_unit("bytes");
      task.set_done(std::max(task.done(), DiskBytesOf(*target, nodes)));
      task.set_left(bytes - std::min(bytes, task.done()));
      if (task.stuck()) {
        task.set_waits_for(fmt::format("{}; `kvctl keyspace alter {} --cancel` discards the copy",
                                       task.waits_for(), task.keyspace()));
      }
    }
  }
  return tasks;
}

}  // namespace quorate
