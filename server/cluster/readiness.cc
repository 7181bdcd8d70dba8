#include "server/cluster/readiness.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "proto/keyspace_kind.h"
#include "proto/keyspace_settings.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/peer_routes.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

// No client waits for a hidden keyspace. A read replica's leader is in another region, and it never
// campaigns, so it does not notice when it has none.
bool SaysNothingOfService(const ClusterView* view, GroupId group) {
  const ClusterView::Group place =
      view == nullptr ? ClusterView::Group() : view->group(group.value());
  return place.keyspace != nullptr &&
         (IsHidden(*place.keyspace) ||
          ReplicaOn(view->self(), place.placement->read_replicas()) != nullptr);
}

// Returns whether the node is in contact with no other, although its region has more.
bool IsCutFromItsRegion(const ClusterView* view, const PeerRoutes* routes) {
  const internal::v1::NodeRecord* const own = view == nullptr ? nullptr : view->node(view->self());
  if (own == nullptr || routes == nullptr ||
      !(routes->IsIsolated() || routes->IsUnheard(view->self()))) {
    return false;
  }
  return std::ranges::any_of(view->state().nodes(), [&](const internal::v1::NodeRecord& other) {
    return other.node().node_id() != own->node().node_id() && !other.node().drained() &&
           RegionOfZone(other.node().zone()) == RegionOfZone(own->node().zone());
  });
}

// Returns the Raft groups in which the node votes, except those of hidden keyspaces.
std::vector<GroupId> GroupsWithVote(const ClusterView& view) {
  std::vector<GroupId> groups;
  if (ReplicaOn(view.self(), view.state().meta_replicas()) != nullptr) {
    groups.push_back(kMetaGroup);
  }
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    if (IsHidden(keyspace) || IsQuorum(keyspace)) {
      continue;
    }
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      if (ReplicaOn(view.self(), placement.replicas()) != nullptr) {
        groups.emplace_back(placement.group_id());
      }
    }
  }
  return groups;
}

}  // namespace

void Readiness::Start(Executor* loop, AskIndex ask) {
  comparing_.StartAt(loop, parts_.clock->Now(),
                     [this, ask = std::move(ask)]() -> PeriodicTask::NextRun {
                       if (CompareWithLeaders(ask)) {
                         return std::nullopt;
                       }
                       return parts_.clock->Now() + kCatchUpInterval;
                     });
}

bool Readiness::CompareWithLeaders(const AskIndex& ask) {
  const auto view = parts_.view->Served();
  if (!view.ok()) {
    return false;
  }
  const HostStats stats = parts_.host->Stats();
  const MonotonicTime now = parts_.clock->Now();
  {
    const MutexLock lock(&mutex_);
    std::erase_if(targets_, [now](const auto& each) { return each.second.until < now; });
    for (const ReplicaStats& replica : stats.replicas) {
      const auto target = targets_.find(replica.group);
      if (target != targets_.end() && replica.applied_index >= target->second.index &&
          !replica.returning) {
        caught_up_.insert(replica.group);
        targets_.erase(target);
      }
    }
  }
  const std::vector<GroupId> behind = VotersBehind(**view);
  for (const GroupId group : behind) {
    const NodeId leader = parts_.host->LeaderOf(group);
    {
      const MutexLock lock(&mutex_);
      if (leader.IsZero() || targets_.size() >= kTargetsMax ||
          !targets_.try_emplace(group).second) {
        continue;
      }
    }
    ask(leader, group, now + kAskTimeout, std::bind_front(&Readiness::OnIndex, this, group));
  }
  return behind.empty();
}

void Readiness::OnIndex(GroupId group, const absl::StatusOr<uint64_t>& index) {
  const MutexLock lock(&mutex_);
  if (index.ok()) {
    targets_[group] = {.index = *index, .until = parts_.clock->Now() + kCatchUpWithin};
  } else {
    targets_.erase(group);
  }
}

std::vector<GroupId> Readiness::VotersBehind(const ClusterView& view) const {
  const MutexLock lock(&mutex_);
  if (all_caught_up_) {
    return {};
  }
  std::vector<GroupId> groups;
  for (const GroupId group : GroupsWithVote(view)) {
    if (!caught_up_.contains(group) && parts_.host->LeaderOf(group) != view.self()) {
      groups.push_back(group);
    }
  }
  all_caught_up_ = groups.empty();
  return groups;
}

std::optional<NodeReadiness::Cause> Readiness::CatchingUp(const ClusterView& view) const {
  const size_t behind = VotersBehind(view).size();
  if (behind == 0) {
    return std::nullopt;
  }
  return Cause{
      .what = fmt::format("{} of the replicas here have not caught up since the start", behind),
      .fix = "wait; if it stays, see `kvctl health`"};
}

std::optional<NodeReadiness::Cause> Readiness::StoreFailure() const {
  const absl::Status health = parts_.host->StoreHealth();
  if (health.ok()) {
    return std::nullopt;
  }
  // What RocksDB found damaged it will find again after a restart.
  const bool damaged = absl::IsDataLoss(health);
  return Cause{.what = fmt::format("the store failed: {}", health.ToString()),
               .fix = damaged ? "move the node's data directory away, start it empty and drain its "
                                "old id (kvctl node drain)"
                              : "fix the disk and restart the node"};
}

NodeReadiness Readiness::Health() const {
  NodeReadiness health;
  if (auto poison = StoreFailure()) {
    health.causes.push_back(*std::move(poison));
  }
  return health;
}

NodeReadiness Readiness::Get() const {
  NodeReadiness readiness = Health();
  const auto view = parts_.view->ForRouting();
  if (!view.ok()) {
    readiness.causes.push_back({.what = std::string(view.status().message()), .fix = ""});
    return readiness;
  }
  const internal::v1::NodeRecord* const node = (*view)->node((*view)->self());
  if (node != nullptr && node->node().removed()) {
    readiness.causes.push_back(
        {.what = "the node was removed from the cluster (kvctl node remove)",
         .fix = "wipe its data directory and start it: it joins as a new node"});
    return readiness;
  }
  if (!readiness.ready()) {
    return readiness;  // its replicas lack leaders because of the store, not the network
  }
  if (const absl::Status upgraded = parts_.view->CheckUpgraded(**view); !upgraded.ok()) {
    readiness.causes.push_back({.what = std::string(upgraded.message()), .fix = ""});
  }
  const auto diverged = parts_.meta == nullptr ? std::nullopt : parts_.meta->Divergence();
  const auto starting = WaitingFor(**view).or_else([&] { return CatchingUp(**view); });
  for (const auto& cause : {diverged, starting, LostContact()}) {
    if (cause) {
      readiness.causes.push_back(*cause);
    }
  }
  if (node != nullptr) {
    readiness.predecessor = Predecessor(**view, node->node());
  }
  return readiness;
}

std::optional<NodeReadiness::Cause> Readiness::Predecessor(const ClusterView& view,
                                                           const kv::v1::Node& own) const {
  const MutexLock lock(&mutex_);
  if (is_rebuilt_) {
    return std::nullopt;
  }
  for (const auto& [holder, count] : ReplicaCounts(view.state())) {
    const internal::v1::NodeRecord* const other = view.node(holder);
    if (holder < view.self() && other != nullptr && other->node().address() == own.address()) {
      return Cause{.what = fmt::format("node {} had this address, and {} of its replicas are not "
                                       "rebuilt yet",
                                       holder.value(), count),
                   .fix = fmt::format("see `kvctl tasks`, or begin with `kvctl node drain {}`",
                                      holder.value())};
    }
  }
  is_rebuilt_ = true;
  return std::nullopt;
}

std::optional<NodeReadiness::Cause> Readiness::WaitingFor(const ClusterView& view) const {
  {
    const MutexLock lock(&mutex_);
    if (led_once_) {
      return std::nullopt;
    }
  }
  const std::vector<ReplicaSpec> specs = SpecsOf(view.state(), view.self());
  const std::map<GroupId, NodeId> leaders = parts_.host->Leaders();
  size_t leaderless = 0;
  for (const ReplicaSpec& spec : specs) {
    const auto found = leaders.find(spec.group);
    const bool lacks_leader = found == leaders.end() || found->second.IsZero();
    leaderless += lacks_leader && !SaysNothingOfService(&view, spec.group) ? 1 : 0;
  }
  if (leaderless == 0) {
    const MutexLock lock(&mutex_);
    led_once_ = true;
    return std::nullopt;
  }
  return Cause{
      .what = fmt::format("{} of {} replicas here have not found their leader since the start",
                          leaderless, specs.size()),
      .fix = "wait a few seconds; if it stays, start the cluster's other nodes (`kvctl status`)"};
}

std::optional<NodeReadiness::Cause> Readiness::LostContact() const {
  const MonotonicTime now = parts_.clock->Now();
  const MutexLock lock(&mutex_);
  if (!next_poll_ || now >= *next_poll_) {
    next_poll_ = now + kScanInterval;
    const auto view = parts_.view->Get();
    size_t sound = 0;
    size_t leaderless = 0;
    for (const ReplicaStats& replica : parts_.host->Stats().replicas) {
      if (!replica.quarantined && !SaysNothingOfService(view.get(), replica.group)) {
        ++sound;
        leaderless += replica.leader_node.IsZero() ? 1 : 0;
      }
    }
    const bool has_leaders = 2 * leaderless <= sound;
    // A node without replicas would otherwise stay ready while all that it forwards times out.
    is_only_unheard_ =
        has_leaders && view != nullptr && parts_.routes != nullptr &&
        (parts_.routes->IsUnheard(view->self()) ||
         (sound == 0 && view->state().nodes_size() > 1 && parts_.routes->IsIsolated()));
    if (has_leaders && !is_only_unheard_) {
      leaderless_since_.reset();
    } else if (!leaderless_since_) {
      leaderless_since_ = now;
    }
  }
  // Until every replica has had a leader, WaitingFor reports the problem.
  if (!led_once_ || !leaderless_since_ || now - *leaderless_since_ < kContactLostAfter) {
    return std::nullopt;
  }
  if (is_only_unheard_) {
    return Cause{
        .what = "no other node hears this one: it has lost contact with its cluster",
        .fix = "see peer_messenger/dropped in their logs, or fix the network to their peer ports"};
  }
  return Cause{.what = fmt::format("most replicas here have had no leader for {} s or more: the "
                                   "node has lost contact with its cluster",
                                   kContactLostAfter / std::chrono::seconds(1)),
               .fix =
                   "start the nodes that are down (`kvctl status`), or fix the network between the "
                   "nodes' peer ports",
               .is_lost_contact = !IsCutFromItsRegion(parts_.view->Get().get(), parts_.routes)};
}

}  // namespace quorate
