#include "tests/sim/workloads/reign_watch.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "proto/feature_level.h"
#include "raft/raft_core.h"
#include "raft/raft_node.h"
#include "server/replication/raft_groups/write_pause.h"

namespace quorate::sim {
namespace {

constexpr Duration kWatchStep = std::chrono::milliseconds(5);
// Longer than kExpiryLateMax takes on the slowest clock that is drawn.
constexpr Duration kKeptUpMin = std::chrono::milliseconds(350);
constexpr size_t kPauseBytesMax = 256;  // larger entries are not worth parsing

}  // namespace

void ReignWatch::AfterEvent(Duration now) {
  const auto& event = cluster_->scheduler().last();
  const std::string_view label = event.label;
  if (lives_ != cluster_->lives()) {
    lives_ = cluster_->lives();
    for (uint32_t machine = 1; machine <= cluster_->size(); ++machine) {
      LookAt(machine, now);
    }
  } else if (event.node != kNoNode && (label == "worker" || label == "apply")) {
    LookAt(event.node, now);
  }
  // An overloaded worker appends nothing meanwhile, so its log does not show that it is behind.
  if (label == "worker" && event.taken > kExpiryCommitMax) {
    busy_until_[event.node] = std::max(busy_until_[event.node], now + event.taken);
  }
  if (clock_changes_ != cluster_->counts().clock_changes) {
    clock_changes_ = cluster_->counts().clock_changes;
    NoteRates();
  }
  has_old_nodes_ |= cluster_->replication().feature_level < kStopsCountFrom;
  if (clock_changes_ == 0 && !has_old_nodes_) {
    run_->stops_count_until = now;
  }
  if (now >= next_step_) {
    next_step_ = now + kWatchStep;
    for (auto& [group, leader] : leaders_) {
      NoteKeepingUp(group, &leader, now);
    }
  }
}

void ReignWatch::LookAt(uint32_t machine, Duration now) {
  ReplicaHost* const host =
      cluster_->IsRunning(machine) ? cluster_->node(machine)->replica_host() : nullptr;
  std::set<uint64_t> shown;
  if (host != nullptr) {
    host->Inspect([&](const ReplicaSpec& spec, const raft::RaftNode& replica,
                      const raft::LogStorage& /*log*/, const internal::v1::ReplicaMeta& applied) {
      if (spec.keyspace_id == 0) {
        return;
      }
      const raft::RaftStatus status = replica.Status();
      shown.insert(spec.group.value());
      const bool leads = replica.role() == raft::Role::kLeader;
      const Replica& known = machines_[machine - 1][spec.group.value()];
      Note(spec.group.value(), machine,
           {.life = {cluster_->machine(machine).disk().life(), &replica},
            .term = replica.term().value(),
            .last = status.last_index.value(),
            .last_term = replica.core().log().last_term().value(),
            .persisted = status.persisted_index.value(),
            .applied = applied.applied_index(),
            .leads = leads,
            .hands_over = status.transfer_target != ReplicaId(),
            .stalled = cluster_->machine(machine).paused(),
            .held_until = leads ? HeldUntil(machine, known, replica.core().log().unstable(), now)
                                : known.held_until},
           now);
    });
  }
  std::erase_if(machines_[machine - 1],
                [&](const auto& replica) { return !shown.contains(replica.first); });
}

// A leader's new entries are still in memory, so this reads no disk and does not change the run.
Duration ReignWatch::HeldUntil(uint32_t machine, const Replica& known, const raft::UnstableLog& log,
                               Duration now) const {
  using internal::v1::PauseCommand;
  Duration until = known.held_until;
  for (uint64_t index = std::max(known.last, log.base().value()) + 1;
       index <= log.last_index().value(); ++index) {
    const raft::Entry& entry = log.At(raft::LogIndex(index));
    internal::v1::Command command;
    if (entry.kind != raft::EntryKind::kCommand || entry.payload->size() > kPauseBytesMax ||
        !command.ParseFromString(*entry.payload)) {
      continue;
    }
    if (command.pause().kind() == PauseCommand::KIND_HOLD) {
      until = now + VirtualTimeOf(machine, WritePause::kLongest);
    } else if (command.pause().kind() == PauseCommand::KIND_RELEASE) {
      until = now;
    }
  }
  return until;
}

void ReignWatch::Note(uint64_t group, uint32_t machine, Replica shown, Duration now) {
  Replica& known = machines_[machine - 1][group];
  // Who is elected appends one entry of its own.
  const bool appended = shown.leads && !known.leads
                            ? shown.last > known.last + 1
                            : shown.last != known.last || shown.last_term != known.last_term ||
                                  shown.persisted != known.persisted;
  shown.appended_at =
      appended || known.stalled || shown.life != known.life ? now : known.appended_at;
  known = shown;
  if (!shown.leads) {
    return;
  }
  Leader& leader = leaders_[group];
  if (shown.term > leader.term) {
    leader = {.term = shown.term, .machine = machine, .keeps_up_since = now};
    run_->reigns[group].push_back({.led = {now, now}, .counts_from = shown.appended_at});
  }
}

void ReignWatch::NoteKeepingUp(uint64_t group, Leader* leader, Duration now) {
  if (leader->machine == 0) {
    return;
  }
  const std::map<uint64_t, Replica>& replicas = machines_[leader->machine - 1];
  const auto found = replicas.find(group);
  if (found == replicas.end() || !found->second.leads || found->second.term != leader->term) {
    return;
  }
  const Replica& replica = found->second;
  Reign& reign = run_->reigns[group].back();
  reign.led.until = now;
  // Looks come with events, which may be rare: a late one counts against the leader.
  const bool slow = now - leader->awaited_since > kExpiryCommitMax && leader->awaited != 0;
  if (replica.applied >= leader->awaited) {
    leader->awaited = replica.applied >= replica.last ? 0 : replica.last;
    leader->awaited_since = now;
  }
  if (slow || now < busy_until_[leader->machine] || replica.hands_over ||
      now < replica.held_until || !cluster_->IsWell(leader->machine)) {
    leader->keeps_up_since = now;
  }
  const Duration from = leader->keeps_up_since + kKeptUpMin;
  if (now < from) {
    return;
  }
  if (reign.kept_up.empty() || reign.kept_up.back().from != from) {
    reign.kept_up.push_back({from, now});
  }
  reign.kept_up.back().until = now;
}

Duration ReignWatch::VirtualTimeOf(uint32_t machine, Duration on_its_clock) const {
  const SimClock& clock = cluster_->machine(machine).clock();
  return clock.ToVirtual(clock.Reading() + on_its_clock) - cluster_->scheduler().Now();
}

void ReignWatch::NoteRates() {
  constexpr Duration kSecond = std::chrono::seconds(1);
  for (uint32_t machine = 1; machine <= cluster_->size(); ++machine) {
    const Duration takes = VirtualTimeOf(machine, kSecond);
    const double rate = static_cast<double>(kSecond.count()) / static_cast<double>(takes.count());
    run_->rate_min = std::min(run_->rate_min, rate);
    run_->rate_max = std::max(run_->rate_max, rate);
  }
}

TimeSpan ReignWatch::Walls() const {
  TimeSpan walls{Duration::max(), Duration::min()};
  for (uint32_t machine = 1; machine <= cluster_->size(); ++machine) {
    const Duration wall = std::chrono::microseconds(cluster_->machine(machine).clock().WallNow());
    walls = {std::min(walls.from, wall), std::max(walls.until, wall)};
  }
  return walls;
}

}  // namespace quorate::sim
