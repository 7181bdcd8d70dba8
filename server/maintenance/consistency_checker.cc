#include "server/maintenance/consistency_checker.h"

#include <algorithm>
#include <utility>

#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

constexpr size_t kChecksPerPollMax = 4;
constexpr Duration kCheckTimeout = std::chrono::seconds(2);

}  // namespace

ConsistencyChecker::ConsistencyChecker(const Parts& parts, const ConsistencyCheckOptions& options)
    : parts_(parts),
      options_(options),
      checked_(parts_.metrics->GetCounter(
          {.name = "quorate_data_checks_total",
           .help = "Checksums of raft replicas computed here for consistency checks."})),
      collector_(parts_.metrics->AddCollector(
          {.name = "quorate_differing_replicas",
           .help = "Replicas of partitions led here that failed a consistency check."},
          "gauge", [this] {
            return std::vector<Sample>{{{}, static_cast<double>(ListDiffering().size())}};
          })) {}

void ConsistencyChecker::Start() {
  ticker_.Start(parts_.control, parts_.clock, options_.poll_interval, [this] { Tick(); });
}

void ConsistencyChecker::Tick() {
  if (const auto view = parts_.view->Get(); view != nullptr) {
    for (const uint64_t group : TakeDue(*view)) {
      ProposeCheck(group);
    }
  }
}

void ConsistencyChecker::RefreshGroups(const ClusterView& view) {
  if (epoch_ == view.epoch()) {
    return;
  }
  epoch_ = view.epoch();
  std::map<uint64_t, Group> before = std::exchange(groups_, {});
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    if (IsQuorum(keyspace)) {
      continue;
    }
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      if (ReplicaOn(view.self(), placement.replicas()) == nullptr) {
        continue;
      }
      Group& group = groups_[placement.group_id()];
      if (const auto known = before.find(placement.group_id()); known != before.end()) {
        group = std::move(known->second);
      } else {
        // Spread the checks over the interval. Skip its first tenth, so that the groups of a
        // freshly loaded cluster can quiesce.
        group.due = parts_.clock->Now() +
                    options_.interval * (100 + placement.group_id() * 7919 % 900) / 1000;
      }
      group.read_replicas.clear();
      for (const kv::v1::ReplicaRef& replica : placement.read_replicas()) {
        group.read_replicas.insert(replica.incarnation());
      }
      group.replicas = static_cast<size_t>(placement.replicas_size()) + group.read_replicas.size();
    }
  }
}

std::vector<uint64_t> ConsistencyChecker::TakeDue(const ClusterView& view) {
  const MonotonicTime now = parts_.clock->Now();
  std::vector<uint64_t> due;
  const MutexLock lock(&mutex_);
  RefreshGroups(view);
  for (auto& [id, group] : groups_) {
    if (due.size() < kChecksPerPollMax && group.due <= now &&
        parts_.host->LeaderOf(GroupId(id)) == view.self()) {
      due.push_back(id);
      group.due = now + options_.interval;
    }
  }
  if (due.empty()) {
    return due;
  }
  // Do not wake a group if all replicas reported its last check and nothing was written since.
  for (const ReplicaStats& replica : parts_.host->Stats().replicas) {
    const auto group = groups_.find(replica.group.value());
    if (group != groups_.end() && group->second.index == replica.applied_index &&
        group->second.sums.size() >= group->second.replicas) {
      std::erase(due, group->first);
    }
  }
  return due;
}

void ConsistencyChecker::ProposeCheck(uint64_t group) {
  internal::v1::Command command;
  command.mutable_check();
  parts_.host->Write(
      GroupId(group), std::move(command), {.deadline = parts_.clock->Now() + kCheckTimeout},
      [this, group](const absl::StatusOr<WriteAnswer>& written) {
        const MutexLock lock(&mutex_);
        if (const auto found = groups_.find(group); !written.ok() && found != groups_.end()) {
          found->second.due = parts_.clock->Now();  // retry at the next poll
        }
      });
}

void ConsistencyChecker::OnChecked(const internal::v1::CheckReport& report) {
  checked_.Add();
  OnReport(report);
  const auto view = parts_.view->Get();
  const ClusterView::Group group =
      view == nullptr ? ClusterView::Group() : view->group(report.group_id());
  if (group.placement == nullptr) {
    return;
  }
  for (const kv::v1::ReplicaRef& replica : group.placement->replicas()) {
    if (const NodeId node_id(replica.node_id()); node_id != view->self()) {
      internal::v1::Envelope envelope;
      *envelope.mutable_check_report() = report;
      parts_.messenger->Send(node_id, std::move(envelope));
    }
  }
}

void ConsistencyChecker::OnReport(const internal::v1::CheckReport& report) {
  size_t differing = 0;
  {
    const MutexLock lock(&mutex_);
    const auto found = groups_.find(report.group_id());
    if (found == groups_.end() || report.index() < found->second.index) {
      return;
    }
    Group& group = found->second;
    if (report.index() > group.index) {
      group.index = report.index();
      group.sums.clear();
    }
    group.sums[report.replica()] = {report.checksum(), report.records()};
    differing = DifferingIn(group).size();
  }
  if (differing > 0) {
    LogError("replica/differs", {{"group", report.group_id()}, {"index", report.index()}});
  }
}

std::vector<uint64_t> ConsistencyChecker::DifferingIn(const Group& group) {
  std::map<std::pair<uint64_t, uint64_t>, size_t> votes;
  size_t voters = 0;
  for (const auto& [replica, sum] : group.sums) {
    const size_t vote = group.read_replicas.contains(replica) ? 0 : 1;
    votes[sum] += vote;
    voters += vote;
  }
  std::vector<uint64_t> differing;
  for (const auto& [replica, sum] : group.sums) {
    if (votes.size() > 1 && voters > 0 && votes[sum] * 2 <= voters) {
      differing.push_back(replica);
    }
  }
  return differing;
}

std::vector<ConsistencyChecker::Differing> ConsistencyChecker::ListDiffering() const {
  std::vector<Differing> all;
  const auto view = parts_.view->Get();
  const MutexLock lock(&mutex_);
  for (const auto& [id, group] : groups_) {
    const std::vector<uint64_t> replicas = DifferingIn(group);
    if (replicas.empty() || parts_.host->LeaderOf(GroupId(id)) != view->self()) {
      continue;
    }
    const ClusterView::Group placed = view->group(id);
    if (placed.placement == nullptr) {
      continue;
    }
    for (const auto* const list :
         {&placed.placement->replicas(), &placed.placement->read_replicas()}) {
      for (const kv::v1::ReplicaRef& replica : *list) {
        if (std::ranges::contains(replicas, replica.incarnation())) {
          all.push_back({.group = id, .node = NodeId(replica.node_id()), .index = group.index});
        }
      }
    }
  }
  return all;
}

}  // namespace quorate
