#include "tests/sim/cluster/raft_observer.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "raft/raft_core.h"
#include "server/cluster/state/state_lookup.h"
#include "server/replication/applying/replica_state.h"
#include "server/replication/raft_groups/raft_codec.h"

namespace quorate::sim {
namespace {

// Of all that happens on a node only these move a core or the applied state.
bool TouchesReplicas(std::string_view event) { return event == "worker" || event == "apply"; }

// How often a node's queues are looked at: at one in so many of its events.
constexpr uint64_t kEventsBetweenBounds = 256;

// What its claims are; entries are left out, since nothing is claimed of them that disks show.
absl::StatusOr<raft::Message> ClaimsOf(const internal::v1::RaftMessage& wire) {
  if (wire.has_append_request()) {
    return raft::Message{.from = ReplicaId(wire.from()),
                         .to = ReplicaId(wire.to()),
                         .term = raft::Term(wire.term()),
                         .body = raft::AppendRequest(),
                         .life = wire.power_losses(),
                         .cured = wire.power_losses_recovered()};
  }
  auto decoded = DecodeRaftMessage(wire);
  if (!decoded.ok()) {
    return decoded.status();
  }
  return std::move(decoded->message);
}

}  // namespace

RaftObserver::RaftObserver(SimCluster* cluster) : cluster_(cluster), machines_(cluster->size()) {
  cluster_->replication().watch_messages =
      [this](const internal::v1::RaftMessage& message, const raft::RaftNode& sender,
             const raft::LogStorage& log) { OnMessage(message, sender, log); };
}

RaftObserver::~RaftObserver() { cluster_->replication().watch_messages = nullptr; }

void RaftObserver::AfterEvent() {
  if (lives_ != cluster_->lives()) {
    lives_ = cluster_->lives();
    for (uint32_t machine = 1; machine <= cluster_->size(); ++machine) {
      LookAt(machine);
    }
  } else if (const auto& event = cluster_->scheduler().last();
             event.node != kNoNode && TouchesReplicas(event.label)) {
    LookAt(event.node);
    if (cluster_->scheduler().events() % kEventsBetweenBounds == 0) {
      CheckBounds(event.node);
    }
  }
  for (Group* const group : changed_) {
    CheckGroup(group);
  }
  changed_.clear();
}

void RaftObserver::LookAt(uint32_t machine) {
  shown_.clear();
  ReplicaHost* const host =
      cluster_->IsRunning(machine) ? cluster_->node(machine)->replica_host() : nullptr;
  if (host != nullptr) {
    host->Inspect([this, machine](const ReplicaSpec& spec, const raft::RaftNode& replica,
                                  const raft::LogStorage& log,
                                  const internal::v1::ReplicaMeta& applied) {
      Watched* const watched = Find(machine, spec);
      shown_.push_back(watched);
      if (watched->view.node != &replica) {
        OnNewLife(spec, replica, watched);
      }
      Look(watched, replica, log, applied);
    });
  }
  std::vector<Watched*>& before = machines_[machine - 1];
  if (before == shown_) {
    return;
  }
  for (Watched* const watched : before) {
    if (std::find(shown_.begin(), shown_.end(), watched) == shown_.end()) {
      OnGone(watched);
    }
  }
  before = shown_;
}

// Nearly always the one that stood at this place the last time.
RaftObserver::Watched* RaftObserver::Find(uint32_t machine, const ReplicaSpec& spec) {
  const std::vector<Watched*>& before = machines_[machine - 1];
  if (shown_.size() < before.size() && before[shown_.size()]->id == spec.self) {
    return before[shown_.size()];
  }
  Group& group = groups_[spec.group];
  group.id = spec.group;
  Watched& watched = group.replicas[spec.self];
  watched.group = &group;
  watched.id = spec.self;
  watched.machine = machine;
  return &watched;
}

void RaftObserver::OnGone(Watched* watched) {
  const Signature& last = watched->signature;
  if (last.role == raft::Role::kLeader && last.joint && !cluster_->IsRunning(watched->machine)) {
    ++joints_interrupted_;
  }
  watched->view = {.id = watched->id};
  watched->signature = {};
  if (last.joint) {
    FindJointLeader();
  }
}

void RaftObserver::FindJointLeader() {
  joint_leader_ = 0;
  for (const std::vector<Watched*>& replicas : machines_) {
    for (const Watched* const watched : replicas) {
      const Signature& signature = watched->signature;
      if (signature.role == raft::Role::kLeader && signature.joint) {
        joint_leader_ = watched->machine;
      }
    }
  }
}

void RaftObserver::Look(Watched* watched, const raft::RaftNode& replica,
                        const raft::LogStorage& log, const internal::v1::ReplicaMeta& applied) {
  const raft::RaftCore& core = replica.core();
  const Signature now{core.role_state().role(),
                      core.role_state().term(),
                      core.role_state().voted_for(),
                      core.log().last_index(),
                      core.disk().persisted(),
                      core.log().commit(),
                      core.quiet(),
                      !core.configuration().outgoing.empty()};
  // A snapshot leaves nothing behind the place where the log begins anew.
  const raft::LogIndex compacted = core.log().compacted_index();
  if (compacted > watched->compacted && now.last > compacted) {
    ++truncations_;
  }
  watched->compacted = compacted;
  if (applied.applied_index() != watched->applied.value()) {
    CheckApplied(watched, applied);
    watched->view.applied = watched->applied;
    NoteChange(watched->group, /*only_applied=*/true);
  }
  watched->view.disk = &log;
  if (now == watched->signature) {
    return;
  }
  watched->view.changed = true;
  NoteSignature(watched, now);
  // Messages leave only for what is durable, so this bounds every claim.
  watched->claimed = core.disk().durable();
  watched->claimed_persisted = core.disk().persisted();
  NoteChange(watched->group, /*only_applied=*/false);
}

void RaftObserver::NoteChange(Group* group, bool only_applied) {
  group->changed |= !only_applied;
  if (!std::exchange(group->listed, true)) {
    changed_.push_back(group);
  }
}

void RaftObserver::NoteSignature(Watched* watched, const Signature& now) {
  const Signature before = std::exchange(watched->signature, now);
  if (now.joint || before.joint) {
    FindJointLeader();
  }
  if (now.role != raft::Role::kLeader) {
    return;
  }
  if (now.quiet != before.quiet) {
    ++(now.quiet ? rests_ : wakes_);
  }
  if (before.role == raft::Role::kLeader) {
    return;
  }
  ++elections_;
  for (const auto& [id, other] : watched->group->replicas) {
    if (&other != watched && other.view.node != nullptr &&
        other.signature.role == raft::Role::kLeader && other.signature.quiet) {
      ++quiet_leaders_deposed_;
    }
  }
}

void RaftObserver::OnNewLife(const ReplicaSpec& spec, const raft::RaftNode& replica,
                             Watched* watched) {
  Group* const group = watched->group;
  watched->view = {.id = watched->id, .node = &replica};
  watched->signature = {};
  watched->applied = {};
  watched->compacted = replica.core().log().compacted_index();
  const DiskDamage& damage = cluster_->damage();
  const bool may_have_lost = damage.hidden && damage.done && damage.node == watched->machine;
  if (may_have_lost && spec.owner) {
    // Its log is its own, and what is left of it is all there is. Others have the writes.
    group->invariants = nullptr;
    group->hashes.clear();
    group->reported = 0;
  }
  if (group->invariants == nullptr) {
    raft::Configuration configuration;
    for (const auto& [member, node] : spec.members) {
      // A move may have begun before the first replica of the group was started.
      if (spec.owner || !std::binary_search(spec.joined.begin(), spec.joined.end(), member)) {
        configuration.voters.push_back(member);
      }
    }
    std::sort(configuration.voters.begin(), configuration.voters.end());
    group->invariants =
        std::make_unique<raft::Invariants>(configuration, /*states_are_hashed=*/true);
  }
  group->invariants->OnStart(spec.self, replica.core().applies().applied());
  if (may_have_lost) {
    // It may speak before all have answered what they remember, of which the first may know least.
    group->invariants->OnLoss(spec.self);
    return;
  }
  const raft::HardState& durable = replica.core().disk().durable();
  const auto complain = [&](const std::string& what) {
    violations_.push_back(fmt::format("durable_promise: group {} replica {} {}", spec.group.value(),
                                      spec.self.value(), what));
  };
  if (durable.term < watched->claimed.term) {
    complain(fmt::format("came back in term {}, had been in {}", durable.term.value(),
                         watched->claimed.term.value()));
  } else if (durable.term == watched->claimed.term) {
    if (!watched->claimed.voted_for.IsZero() && durable.voted_for != watched->claimed.voted_for) {
      complain(fmt::format("forgot its vote in term {}", durable.term.value()));
    }
    // Unless a snapshot's data came without its log, which then began anew behind it; or power was
    // lost where not all is synced.
    const raft::RaftLog& log = replica.core().log();
    if (durable.life == watched->claimed.life && log.last_index() < watched->claimed_persisted &&
        log.last_index() != log.compacted_index()) {
      complain(fmt::format("came back with a log that ends at {}, had been durable up to {}",
                           replica.core().log().last_index().value(),
                           watched->claimed_persisted.value()));
    }
  }
}

void RaftObserver::OnMessage(const internal::v1::RaftMessage& message, const raft::RaftNode& sender,
                             const raft::LogStorage& log) {
  const auto group = groups_.find(GroupId(message.group_id()));
  if (group == groups_.end() || group->second.invariants == nullptr) {
    return;
  }
  const absl::StatusOr<raft::Message> claims = ClaimsOf(message);
  if (!claims.ok()) {
    violations_.push_back("a node sends what no node takes: " + claims.status().ToString());
    return;
  }
  ++messages_checked_;
  // Not in the event in which its life begins: what is remembered is of the one before.
  const auto watched = group->second.replicas.find(ReplicaId(message.from()));
  if (watched != group->second.replicas.end() && watched->second.view.node == &sender) {
    group->second.invariants->OnSendWithinStep(watched->second.view);
  }
  group->second.invariants->OnSend(*claims, log, sender.core().disk().durable());
  TakeViolations(&group->second);
}

// Replicas apply in batches of their own sizes and hardly ever stand at equal indexes, so each is
// held to what the committed entries themselves come to.
void RaftObserver::CheckApplied(Watched* watched, const internal::v1::ReplicaMeta& applied) {
  watched->applied = raft::LogIndex(applied.applied_index());
  Group& group = *watched->group;
  if (group.hashes.empty()) {
    // A group that is older than this observer goes on from what it finds.
    group.first_hash = applied.applied_index();
    group.hashes.push_back(applied.applied_hash());
  }
  if (applied.applied_index() < group.first_hash) {
    return;
  }
  const auto fail = [&](const std::string& what) {
    violations_.push_back(fmt::format("state_machine_safety: group {} replica {} {} {}",
                                      group.id.value(), watched->id.value(), what,
                                      applied.applied_index()));
  };
  while (group.first_hash + group.hashes.size() <= applied.applied_index()) {
    const raft::Entry* const next =
        group.invariants->CommittedEntry(raft::LogIndex(group.first_hash + group.hashes.size()));
    if (next == nullptr) {
      return fail("applied what is not committed, up to");
    }
    group.hashes.push_back(ReplicaState::RollingHash(group.hashes.back(), *next));
  }
  ++states_checked_;
  if (group.hashes[applied.applied_index() - group.first_hash] != applied.applied_hash()) {
    fail("is in another state than its log says, at");
  }
}

void RaftObserver::CheckGroup(Group* group) {
  const bool changed = std::exchange(group->changed, false);
  group->listed = false;
  std::vector<raft::ReplicaView> views;
  views.reserve(group->replicas.size());
  for (auto& [replica, watched] : group->replicas) {
    raft::ReplicaView& view = watched.view;
    if (view.node != nullptr) {
      view.now = cluster_->machine(watched.machine).clock().Reading();
    }
    views.push_back(view);
    if (changed) {
      view.changed = false;
    }
  }
  changed ? group->invariants->Check(views, MonotonicTime())
          : group->invariants->CheckLeases(views, MonotonicTime());
  TakeViolations(group);
}

bool RaftObserver::LeaseMayFail(GroupId group) const {
  const auto view = cluster_->NewestView();
  if (!has_unbounded_drift_ || group.IsZero() || view == nullptr) {
    return false;
  }
  const kv::v1::Keyspace* const keyspace = FindGroupPlace(view->state(), group.value()).keyspace;
  return keyspace == nullptr || keyspace->policy().lease() != kv::v1::LEASE_USE_OFF;
}

void RaftObserver::TakeViolations(Group* group) {
  const auto& found = group->invariants->violations();
  for (; group->reported < found.size(); ++group->reported) {
    const std::string& violation = found[group->reported];
    if (!violation.starts_with("lease_") || !LeaseMayFail(group->id)) {
      violations_.push_back(fmt::format("group {}: {}", group->id.value(), violation));
    }
  }
}

void RaftObserver::CheckBounds(uint32_t machine) {
  if (!cluster_->IsRunning(machine)) {
    return;
  }
  const ReplicaHost* const host = cluster_->node(machine)->replica_host();
  if (host == nullptr) {
    return;
  }
  const ReplicaHost::Options& bounds = cluster_->replication();
  const HostStats figures = host->Stats();
  const auto check = [&](const char* what, uint64_t is, uint64_t max) {
    if (is <= max) {
      return;
    }
    violations_.push_back(
        fmt::format("bounded: node {} has {} {}, the bound is {}", machine, is, what, max));
  };
  check("bytes of writes waiting", figures.pending_write_bytes, bounds.pending_write_bytes_max);
  const size_t exempt = (has_transactions_ ? TransactionTable::kRecordsMax : 0) +
                        (has_repartitionings_ ? cluster_->size() : 0);
  for (const ReplicaStats& replica : figures.replicas) {
    check("writes open in a group", replica.open_writes, bounds.pending_writes_max + exempt);
    // The newest entry keeps all its rows, which can be more than a lowered limit allows.
    check("request rows in a group", replica.request_rows,
          std::max(bounds.request_rows_max, ReplicaHost::Options().request_rows_max));
  }
}

uint64_t RaftObserver::committed_entries() const {
  uint64_t sum = 0;
  for (const auto& [id, group] : groups_) {
    sum += group.invariants->LastCommitted().value();
  }
  return sum;
}

}  // namespace quorate::sim
