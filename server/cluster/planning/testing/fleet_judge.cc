#include "server/cluster/planning/testing/fleet_judge.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <utility>

#include "fmt/format.h"
#include "server/cluster/planning/testing/zone_oracle.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate::fakes {

using internal::v1::ClusterCommand;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;
using Replicas = google::protobuf::RepeatedPtrField<ReplicaRef>;

namespace {

std::string NodesOf(const Replicas& replicas) {
  std::string nodes;
  for (const ReplicaRef& replica : replicas) {
    nodes += fmt::format("{}{}", nodes.empty() ? "" : " ", replica.node_id());
  }
  return nodes;
}

std::string Describe(const FleetGroup& group) {
  std::string text = group.keyspace == nullptr ? "the meta group"
                                               : fmt::format("{}/{}", group.keyspace->name(),
                                                             group.placement.partition());
  text += fmt::format(" on {}", NodesOf(group.placement.replicas()));
  if (group.placement.coming_size() > 0) {
    text += fmt::format(" -> {}", NodesOf(group.placement.coming()));
  }
  return text;
}

bool IsIn(const ReplicaRef& replica, const Replicas& replicas) {
  return std::any_of(replicas.begin(), replicas.end(), [&replica](const ReplicaRef& other) {
    return other.incarnation() == replica.incarnation();
  });
}

int MetaVotersWantedBy(const Fleet& fleet) {
  const auto staying = std::count_if(fleet.state().nodes().begin(), fleet.state().nodes().end(),
                                     [](const auto& record) { return !record.node().drained(); });
  return staying >= 5 ? 5 : staying >= 3 ? 3 : 1;
}

// The fleet's nodes, and one group's among them.
class Places {
 public:
  using Nodes = ZoneOracle::Nodes;

  explicit Places(const Fleet& fleet)
      : fleet_(fleet), zones_(fleet.state()), disks_(fleet.disks().Uses(fleet.state())) {
    const NodeObservations observed = fleet.Sights();
    for (const internal::v1::NodeRecord& record : fleet.state().nodes()) {
      const NodeId node_id(record.node().node_id());
      if (record.node().drained()) {
        drained_ |= ZoneOracle::Of(node_id);
      } else if (fleet.IsUp(node_id)) {
        taking_ |= ZoneOracle::Of(node_id);
      } else if (!observed.at(node_id).gone && !observed.at(node_id).disk.failed) {
        silent_ |= ZoneOracle::Of(node_id);
      }
    }
  }

  [[nodiscard]] const ZoneOracle& zones() const { return zones_; }
  [[nodiscard]] Nodes taking() const { return taking_; }    // up, and not drained
  [[nodiscard]] Nodes silent() const { return silent_; }    // for seconds, and not drained
  [[nodiscard]] Nodes drained() const { return drained_; }  // or removed

  // Null: it tells nothing of its disk.
  [[nodiscard]] const DiskUse* DiskOf(NodeId node) const {
    return disks_.contains(node) ? &disks_.at(node) : nullptr;
  }
  [[nodiscard]] int64_t BytesOf(const FleetGroup& group) const {
    return fleet_.disks().BytesOf(group.keyspace, group.placement);
  }
  // Of all nodes, those that have room for so much, however old the measurement.
  [[nodiscard]] Nodes WithRoom(int64_t bytes) const {
    Nodes nodes = ~Nodes{0};
    for (const auto& [node, disk] : disks_) {
      nodes &= 5 * (disk.used_at_worst + bytes) <= 4 * disk.total ? nodes : ~ZoneOracle::Of(node);
    }
    return nodes;
  }
  [[nodiscard]] Nodes WithRoomFor(const FleetGroup& group) const {
    return WithRoom(BytesOf(group));
  }
  // Those that have to take a replica of it where no other one does.
  [[nodiscard]] Nodes AtWorstFor(const FleetGroup& group) const {
    return BytesOf(group) == 0 ? taking_ : taking_ & WithRoomFor(group);
  }
  // Where its replicas may be for the sake of zones: those with room, and where they are.
  [[nodiscard]] Nodes Betters(const FleetGroup& group) const {
    return taking_ & (WithRoomFor(group) | Of(group.placement.replicas()));
  }

  [[nodiscard]] static Nodes Of(const Replicas& replicas) {
    Nodes nodes = 0;
    for (const ReplicaRef& replica : replicas) {
      nodes |= ZoneOracle::Of(NodeId(replica.node_id()));
    }
    return nodes;
  }
  // Of those that are there and whole, and could leave without harm.
  [[nodiscard]] Nodes Whole(const Replicas& replicas) const {
    Nodes nodes = 0;
    for (const ReplicaRef& replica : replicas) {
      nodes |= fleet_.IsWhole(replica) ? ZoneOracle::Of(NodeId(replica.node_id())) : 0;
    }
    return nodes;
  }

 private:
  const Fleet& fleet_;
  ZoneOracle zones_;
  std::map<NodeId, DiskUse> disks_;
  Nodes taking_ = 0;
  Nodes silent_ = 0;
  Nodes drained_ = 0;
};

// Whoever came stands where the group, with those that stay, can be the least uneven. Where several
// are to come one after the other, that is asked of all of them together.
bool IsWellPlaced(const Places& places, const FleetGroup& group) {
  const PartitionPlacement& placement = group.placement;
  ZoneOracle::Nodes newcomers = 0;
  for (const ReplicaRef& replica : placement.coming()) {
    newcomers |=
        IsIn(replica, placement.replicas()) ? 0 : ZoneOracle::Of(NodeId(replica.node_id()));
  }
  const ZoneOracle::Nodes stay = Places::Of(placement.coming()) & ~newcomers & ~places.drained();
  const int now = placement.coming_size();
  const int in_the_end =
      group.keyspace == nullptr ? now : static_cast<int>(group.keyspace->policy().replicas());
  for (const ZoneOracle::Nodes free : {places.taking(), places.taking() | places.silent()}) {
    for (const int size : {now, in_the_end}) {
      const ZoneOracle::Nodes with_room = (free & places.WithRoomFor(group)) | newcomers;
      const int possible = std::min(size, ZoneOracle::Count(stay | with_room));
      if (places.zones().Best(stay | newcomers, free, possible) <=
          places.zones().Best(stay, with_room, possible)) {
        return true;
      }
    }
  }
  return false;
}

// With the replica that comes there now. Beyond the bound only what is empty or leaves its node a
// guest on the volume, or up to 90 % what has too few copies; and only where no other node is known
// to have room.
bool FillsDisk(const Places& places, const FleetGroup& group, NodeId node, bool rebuilt) {
  const DiskUse* const disk = places.DiskOf(node);
  if (disk == nullptr || 5 * disk->used <= 4 * disk->total) {
    return false;
  }
  const bool empty = places.BytesOf(group) == 0;
  if (rebuilt) {
    return !empty && disk->used > disk->total;
  }
  const ZoneOracle::Nodes others = places.taking() & places.WithRoomFor(group) &
                                   ~Places::Of(group.placement.replicas()) &
                                   ~Places::Of(group.placement.coming());
  for (uint64_t other = 1; others >> other != 0; ++other) {
    if ((others & ZoneOracle::Of(NodeId(other))) != 0 && places.DiskOf(NodeId(other)) != nullptr) {
      return true;
    }
  }
  const Replicas& had = group.placement.replicas();
  const bool in_need =
      !empty && (had.size() < static_cast<int>(group.keyspace->policy().replicas()) ||
                 (Places::Of(had) & places.drained() & ~places.Whole(had)) != 0);
  if (in_need && 10 * disk->used <= 9 * disk->total) {
    return false;
  }
  return !empty && (100 * disk->own > disk->total || disk->used > disk->total);
}

void JudgeBegun(const internal::v1::BeginMove& begin, std::set<uint64_t>* moved, const Fleet& fleet,
                Findings* findings) {
  const FleetGroup group = fleet.GroupOf(begin.group_id());
  const PartitionPlacement& placement = group.placement;
  if (!fleet.CanEnd(group)) {
    findings->push_back({Fault::kBegunInVain, Describe(group)});
  }
  if (std::any_of(begin.leaving().begin(), begin.leaving().end(),
                  [moved](uint64_t leaving) { return moved->contains(leaving); })) {
    findings->push_back({Fault::kMovedTwice, Describe(group)});
  }
  bool rebuilt = false;
  for (const ReplicaRef& coming : placement.coming()) {
    if (IsIn(coming, placement.replicas())) {
      continue;
    }
    if (ReplicaOn(NodeId(coming.node_id()), placement.replicas()) != nullptr) {
      rebuilt = true;  // in its place: that was no move
    } else {
      moved->insert(coming.incarnation());
    }
  }
  const Places places(fleet);
  for (const uint64_t node : begin.to_nodes()) {
    if (FillsDisk(places, group, NodeId(node), rebuilt)) {
      findings->push_back({Fault::kFillsDisk, Describe(group)});
    }
  }
  if (begin.to_nodes_size() > 0 && !rebuilt && !IsWellPlaced(places, group)) {
    findings->push_back({Fault::kPlacedBadly, Describe(group)});
  }
  if (group.keyspace == nullptr && placement.coming_size() < placement.replicas_size() &&
      placement.coming_size() < MetaVotersWantedBy(fleet)) {
    findings->push_back({Fault::kMetaVoters, "it shrinks: " + Describe(group)});
  }
}

// An open move may wait for who may come back, or for another node, if a cancel has nobody to
// return to.
bool MayWait(const Fleet& fleet, const Places& places, const FleetGroup& group) {
  if (!fleet.CanChange(group)) {
    return true;
  }
  const PartitionPlacement& placement = group.placement;
  if (std::all_of(placement.replicas().begin(), placement.replicas().end(),
                  [&](const ReplicaRef& replica) {
                    return IsIn(replica, placement.coming()) || fleet.IsWhole(replica);
                  })) {
    return false;
  }
  const ZoneOracle::Nodes nodes = Places::Of(placement.replicas()) | Places::Of(placement.coming());
  const bool anybody_free = (places.AtWorstFor(group) & ~nodes) != 0;
  return std::none_of(
      placement.coming().begin(), placement.coming().end(), [&](const ReplicaRef& replica) {
        const NodeId node_id(replica.node_id());
        return anybody_free && !IsIn(replica, placement.replicas()) && !fleet.IsUp(node_id) &&
               FindNode(fleet.state(), node_id)->node().drained();
      });
}

void JudgeMeta(const Fleet& fleet, const Places& places, Findings* findings) {
  const FleetGroup group = fleet.GroupOf(kMetaGroup.value());
  const Replicas& voters = group.placement.replicas();
  if (group.placement.coming_size() > 0) {
    if (!MayWait(fleet, places, group)) {
      findings->push_back({Fault::kStuck, Describe(group)});
    }
    return;
  }
  if (!fleet.CanChange(group)) {
    return;
  }
  const ZoneOracle::Nodes nodes = Places::Of(voters);
  const ZoneOracle::Nodes free = places.taking() & ~nodes;
  const int wanted = MetaVotersWantedBy(fleet);
  int possible =
      std::min(wanted, ZoneOracle::Count(nodes & ~places.drained()) + ZoneOracle::Count(free));
  possible -= possible % 2 == 0 ? 1 : 0;
  const bool drained = (nodes & places.drained()) != 0;
  if (voters.size() < possible || voters.size() > wanted || (drained && free != 0)) {
    findings->push_back(
        {Fault::kMetaVoters, fmt::format("{}, {} wanted", Describe(group), wanted)});
  } else if (!drained &&
             places.zones().Of(nodes) > places.zones().Best(nodes & ~places.Whole(voters),
                                                            places.Betters(group), voters.size())) {
    findings->push_back({Fault::kMetaBadlySpread, Describe(group)});
  }
}

// One that could be rebuilt: the others can do without it, and there is somebody to copy.
bool AnyCurable(const Fleet& fleet, const Places& places, const FleetGroup& group) {
  const Replicas& replicas = group.placement.replicas();
  return replicas.size() > 2 &&
         std::any_of(replicas.begin(), replicas.end(), [&](const ReplicaRef& replica) {
           const NodeId node_id(replica.node_id());
           return fleet.IsUp(node_id) && !fleet.IsWhole(replica) &&
                  (places.AtWorstFor(group) & ZoneOracle::Of(node_id)) != 0 &&
                  fleet.CanDoWithout(group, replica);
         });
}

void JudgePartition(const Fleet& fleet, const Places& places, const FleetGroup& group,
                    Findings* findings) {
  const auto found = [&](Fault fault) { findings->push_back({fault, Describe(group)}); };
  if (group.placement.coming_size() > 0) {
    if (!MayWait(fleet, places, group)) {
      found(Fault::kStuck);
    }
    return;
  }
  if (!fleet.CanChange(group)) {
    return;
  }
  const Replicas& replicas = group.placement.replicas();
  const ZoneOracle::Nodes nodes = Places::Of(replicas);
  const ZoneOracle::Nodes free = places.AtWorstFor(group) & ~nodes;
  const auto wanted = static_cast<int>(group.keyspace->policy().replicas());
  // Two voters tolerate no more than one does.
  int possible = std::min(wanted, replicas.size() + ZoneOracle::Count(free));
  possible -= possible < wanted && possible % 2 == 0 ? 1 : 0;
  if (AnyCurable(fleet, places, group)) {
    found(Fault::kLeftDamaged);
  }
  if (replicas.size() < possible) {
    found(Fault::kLacksReplicas);
  } else if ((nodes & places.drained()) != 0) {
    if (free != 0) {
      found(Fault::kLeftOnDrained);
    }
  } else if (places.zones().Of(nodes) > places.zones().Best(nodes & ~places.Whole(replicas),
                                                            places.Betters(group),
                                                            replicas.size())) {
    found(Fault::kBadlySpread);
  }
}

// How much of `partitions` partitions each node should hold: by weight, and none twice.
std::map<uint64_t, double> FairShares(std::map<uint64_t, double> weights, double partitions,
                                      double replicas) {
  std::map<uint64_t, double> shares;
  double left = partitions * replicas;
  for (bool any_full = true; any_full;) {
    any_full = false;
    double sum = 0;
    for (const auto& [node, weight] : weights) {
      sum += weight;
    }
    const double each = left / sum;
    for (auto at = weights.begin(); at != weights.end();) {
      shares[at->first] = std::min(partitions, at->second * each);
      if (at->second * each > partitions) {
        left -= partitions;
        at = weights.erase(at);
        any_full = true;
      } else {
        ++at;
      }
    }
    any_full = any_full && !weights.empty();
  }
  return shares;
}

}  // namespace

std::string NameOf(Fault fault) {
  static const std::map<Fault, std::string> names = {
      {Fault::kLacksReplicas, "lacks replicas"},
      {Fault::kLeftOnDrained, "left on a drained node"},
      {Fault::kLeftDamaged, "left damaged"},
      {Fault::kBadlySpread, "badly spread"},
      {Fault::kPlacedBadly, "placed badly"},
      {Fault::kMovedTwice, "moved twice"},
      {Fault::kStuck, "stuck"},
      {Fault::kBegunInVain, "begun in vain"},
      {Fault::kMajorityLost, "majority lost"},
      {Fault::kMetaVoters, "wrong meta voters"},
      {Fault::kMetaBadlySpread, "meta group badly spread"},
      {Fault::kRefused, "refused"},
      {Fault::kRestless, "restless"},
      {Fault::kFillsDisk, "fills a disk"},
      {Fault::kTooManyMoves, "too many moves"},
      {Fault::kUneven, "uneven"},
  };
  return names.at(fault);
}

Findings ApplyAndJudge(const ClusterCommand& step, std::set<uint64_t>* moved, Fleet* fleet) {
  Findings findings;
  const uint64_t group_id =
      step.has_begin_move() ? step.begin_move().group_id() : step.cancel_move().group_id();
  const FleetGroup before = fleet->GroupOf(group_id);
  const bool served = fleet->IsServing(before);
  const uint64_t epoch = fleet->state().epoch();
  const absl::Status status = fleet->Apply(step);
  if (fleet->state().epoch() == epoch) {
    return {{Fault::kRefused, fmt::format("{}: {}: {}", Describe(before), step.ShortDebugString(),
                                          status.ToString())}};
  }
  const FleetGroup after = fleet->GroupOf(group_id);
  if (served && !fleet->IsServing(after) && fleet->IsOfRaft(after)) {
    findings.push_back({Fault::kMajorityLost, Describe(after)});
  }
  if (step.has_begin_move()) {
    JudgeBegun(step.begin_move(), moved, *fleet, &findings);
  } else if (std::any_of(before.placement.coming().begin(), before.placement.coming().end(),
                         [&](const ReplicaRef& replica) {
                           return moved->contains(replica.incarnation()) &&
                                  !IsIn(replica, before.placement.replicas());
                         })) {
    findings.push_back({Fault::kMovedTwice, "turned back: " + Describe(after)});
  }
  return findings;
}

bool AreDisksTight(const Fleet& fleet) {
  int64_t largest = 0;
  for (const kv::v1::Keyspace& keyspace : fleet.state().keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      largest = std::max(largest, fleet.disks().BytesOf(&keyspace, placement));
    }
  }
  const Places places(fleet);
  return ((places.taking() | places.silent()) & ~places.WithRoom(largest)) != 0;
}

Findings JudgeRest(const Fleet& fleet) {
  Findings findings;
  const Places places(fleet);
  JudgeMeta(fleet, places, &findings);
  for (const FleetGroup& group : fleet.Groups()) {
    if (group.keyspace != nullptr) {
      JudgePartition(fleet, places, group, &findings);
    }
  }
  return findings;
}

Findings JudgeNewKeyspace(const Fleet& fleet) {
  if (const Places places(fleet); (places.taking() & ~places.WithRoom(0)) != 0) {
    return {};
  }
  const auto& keyspaces = fleet.state().keyspaces();
  const auto youngest = std::max_element(
      keyspaces.begin(), keyspaces.end(),
      [](const auto& a, const auto& b) { return a.keyspace_id() < b.keyspace_id(); });
  std::map<uint64_t, double> weights;
  std::string zone;
  for (const internal::v1::NodeRecord& record : fleet.state().nodes()) {
    if (!record.node().drained() && fleet.IsUp(NodeId(record.node().node_id()))) {
      if (!weights.empty() && record.node().zone() != zone) {
        return {};
      }
      zone = record.node().zone();
      weights[record.node().node_id()] = std::max<uint32_t>(record.node().weight(), 1);
    }
  }
  std::map<uint64_t, int> held;
  for (const PartitionPlacement& placement : youngest->partitions()) {
    for (const ReplicaRef& replica : placement.replicas()) {
      ++held[replica.node_id()];
    }
  }
  Findings findings;
  for (const auto& [node, share] :
       FairShares(weights, youngest->policy().partitions(), youngest->policy().replicas())) {
    const double least = std::floor(0.95 * share + 1e-9);
    const double most = std::ceil(1.10 * share - 1e-9);
    if (held[node] < least || held[node] > most) {
      findings.push_back(
          {Fault::kUneven, fmt::format("node {} holds {} of {}, which should be {} to {}", node,
                                       held[node], youngest->name(), least, most)});
    }
  }
  return findings;
}

}  // namespace quorate::fakes
