#include "tests/sim/cluster/node_repair.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace quorate::sim {
namespace {

using std::chrono::seconds;

constexpr char kName[] = "repair";
// After so long a node without trouble has asked all others and serves.
constexpr Duration kComesUpWithin = seconds(5);
// New replicas come within this time, unless what is damaged on the disk damages them as well.
constexpr Duration kReplicasComeWithin = seconds(20);
// What only a lost disk may have had keeps its node from being drained.
constexpr Duration kLostAreGivenUpAfter = seconds(12);

client::AdminOptions Quick() {
  client::AdminOptions options;
  options.timeout = seconds(2);
  return options;
}

bool Names(const client::Partition& partition, uint64_t node_id, bool coming_only) {
  const auto is_there = [node_id](const auto& replica) { return replica.node_id == node_id; };
  return std::any_of(partition.coming.begin(), partition.coming.end(), is_there) ||
         (!coming_only && (std::ranges::any_of(partition.replicas, is_there) ||
                           std::ranges::any_of(partition.read_replicas, is_there)));
}

// A partition of which the node has a replica, or shall get one; empty: there is none.
std::string WhereNamed(const client::ClusterState& state, uint64_t node_id, bool coming_only) {
  if (Names(state.meta, node_id, coming_only)) {
    return "the meta group";
  }
  for (const client::KeyspaceInfo& keyspace : state.keyspaces) {
    for (const client::Partition& partition : keyspace.partitions) {
      if (Names(partition, node_id, coming_only)) {
        return fmt::format("{}/{}", keyspace.name, partition.partition);
      }
    }
  }
  return "";
}

}  // namespace

bool IsReplaced(const client::ClusterState& state, const client::Node& node) {
  return std::any_of(state.nodes.begin(), state.nodes.end(), [&node](const client::Node& other) {
    return other.address == node.address && other.id > node.id;
  });
}

NodeRepair::NodeRepair(SimScheduler* scheduler, SimNetwork* network, SimCluster* cluster,
                       std::function<void(const std::string&)> fail)
    : scheduler_(scheduler), network_(network), cluster_(cluster), fail_(std::move(fail)) {}

void NodeRepair::Begin() {
  scheduler_->After(seconds(1), kName, kNoNode, [this] {
    Look();
    Begin();
  });
}

void NodeRepair::Look() {
  for (uint32_t node = 1; node <= cluster_->size(); ++node) {
    const PeerSelf self = cluster_->IsRunning(node) ? cluster_->node(node)->identity() : PeerSelf();
    if (self.boot > newest_boots_[self.disk_id].boot) {
      newest_boots_[self.disk_id] = self;
    }
  }
  const DiskDamage& damage = cluster_->damage();
  if (damage.node == 0 || !damage.done || asking_) {
    return;
  }
  if (cluster_->IsRunning(damage.node)) {
    return LookAt(damage.node);
  }
  up_since_.reset();
  // Else whoever stopped it starts it.
  if (damage.undisturbed) {
    Do(cluster_->Start(damage.node));
  }
}

void NodeRepair::Do(const absl::Status& done) {
  if (!done.ok()) {
    fail_("after its disk was damaged a node did not start: " + done.ToString());
  }
}

void NodeRepair::NoteQuarantined() {
  quarantined_ += std::exchange(found_quarantined_, true) ? 0 : 1;
}

void NodeRepair::LookAt(uint32_t node) {
  if (!up_since_) {
    up_since_ = scheduler_->Now();
  }
  const HostStats figures = cluster_->node(node)->replica_host()->Stats();
  const bool is_rebuilding = std::ranges::any_of(figures.replicas, &ReplicaStats::quarantined);
  if (is_rebuilding) {
    NoteQuarantined();
  }
  if (cluster_->machine(node).paused()) {
    return;
  }
  if (!cluster_->node(node)->health().ready()) {
    if (cluster_->damage().others.empty() && !cluster_->damage().replaced) {
      return ReplaceDisk(node);
    }
    // Others miss something too, and need what this one still has. Or the disk is the new one, and
    // has lost nothing: a group may have a voter there beside the one on the old disk, and would
    // lose its majority with both.
    return StartAgain(node);
  }
  if (scheduler_->Now() - *up_since_ < kComesUpWithin) {
    return;
  }
  // A node without replicas is slow to notice that peers ignore it. Their logs say to restart it.
  const PeerSelf self = cluster_->node(node)->identity();
  const bool is_ignored = self.nonce != newest_boots_[self.disk_id].nonce;
  if (cluster_->damage().undisturbed &&
      (is_ignored || !cluster_->node(node)->readiness().ready())) {
    if (is_rebuilding && !is_ignored) {
      waits_for_ = "the replicas to be rebuilt";  // a restart would interrupt their snapshots
      return;
    }
    ++started_again_;
    return StartAgain(node);
  }
  cluster_->EndUndisturbed();
  FindLostIds(node);
}

void NodeRepair::FindLostIds(uint32_t node) {
  if (client_ == nullptr) {
    client_ =
        std::make_unique<SimClient>(scheduler_, network_, cluster_, kName, cluster_->Addresses(),
                                    scheduler_->RandomFor(kName).Next());
  }
  asking_ = true;
  // The replicas of hidden keyspaces have to be rebuilt too.
  client_->core().GetWholeState(Quick(), &hidden_, [this, node](const auto& result) {
    asking_ = false;
    const client::ClusterState& state = result.state;
    if (!result.ok()) {
      waits_for_ = "the cluster's state: " + result.status.ToString();
    }
    if (!result.ok() || !cluster_->IsRunning(node)) {
      return;
    }
    const NodeId own_id = cluster_->node(node)->identity().node_id;
    std::string to_move = "the cluster to take the node in";
    if (own_id.IsZero()) {
      // It may be in the state without knowing it: nobody can tell its new id from the lost ones.
      waits_for_ = to_move;
      return;
    }
    for (const client::Node& each : state.nodes) {
      if (each.address != SimCluster::AddressOf(node) || NodeId(each.id) == own_id) {
        continue;
      }
      if (!each.drained) {
        client_->core().DrainNode(each.id, false, Quick(), [](const auto&) {});
      } else if (!each.removed && scheduler_->Now() - *up_since_ > kLostAreGivenUpAfter &&
                 !WhereNamed(state, each.id, /*coming_only=*/false).empty()) {
        client_->core().RemoveNode(each.id, Quick(), [](const auto&) {});
      }
    }
    for (const client::Node& each : state.nodes) {
      if (each.address != SimCluster::AddressOf(node)) {
        continue;
      }
      const bool lost = NodeId(each.id) != own_id;
      to_move = WhereNamed(state, each.id, /*coming_only=*/!lost);
      if (to_move.empty() && (!lost || each.drained)) {
        continue;
      }
      if (!lost && scheduler_->Now() - *up_since_ > kReplicasComeWithin && HasDamagedTable(node)) {
        return ReplaceDisk(node);
      }
      waits_for_ = fmt::format("{} to be moved {} node {}", to_move, lost ? "off" : "to", each.id);
      return;
    }
    if (to_move.empty()) {
      return ReadAll(node);
    }
    waits_for_ = to_move;
  });
}

bool NodeRepair::HasDamagedTable(uint32_t node) const {
  const std::string& file = cluster_->damage().file;
  return file.ends_with(".sst") && cluster_->machine(node).disk().Contents(file);
}

void NodeRepair::StartAgain(uint32_t node) {
  up_since_.reset();
  cluster_->Crash(node, CrashKind::kProcess);
  Do(cluster_->Start(node));
}

void NodeRepair::ReplaceDisk(uint32_t node) {
  up_since_.reset();
  Do(cluster_->Replace(node));
}

void NodeRepair::ReadAll(uint32_t node) {
  asking_ = true;
  client_->core().ListReplicas(SimCluster::AddressOf(node), "", /*checksum=*/true, Quick(),
                               [this, node](const client::ListReplicasResult& result) {
                                 asking_ = false;
                                 OnAllRead(node, result);
                               });
}

void NodeRepair::OnAllRead(uint32_t node, const client::ListReplicasResult& result) {
  const DiskDamage& damage = cluster_->damage();
  if (!result.ok() || damage.node != node || !cluster_->IsRunning(node)) {
    return;
  }
  if (std::any_of(result.replicas.begin(), result.replicas.end(),
                  [](const client::ReplicaStatus& replica) { return !replica.fault.empty(); })) {
    NoteQuarantined();
    waits_for_ = "quarantined replicas to be built anew";
    return;
  }
  // The store would fail when it comes to rewrite such a file.
  if (HasDamagedTable(node)) {
    return ReplaceDisk(node);
  }
  // Some files are read at a start only.
  if (!damage.file.empty() && !std::exchange(tried_start_, true)) {
    return StartAgain(node);
  }
  tried_start_ = false;
  ++repaired_;
  up_since_.reset();
  found_quarantined_ = false;
  cluster_->EndDamage();
}

}  // namespace quorate::sim
