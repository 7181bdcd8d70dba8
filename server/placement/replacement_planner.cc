#include "server/placement/replacement_planner.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "server/placement/eligible_nodes.h"
#include "server/placement/load_counter.h"
#include "server/placement/node_list.h"
#include "server/placement/node_loads.h"
#include "server/placement/replica_placer.h"
#include "server/placement/spread_check.h"
#include "server/placement/zone_tree.h"
#include "server/placement/zone_use.h"

namespace quorate {
namespace {

// Exchanges that all searches for chains of one plan may look at; some tenths of a second.
constexpr uint64_t kReplacementWorkMax = 10'000'000;

// Without the nodes that leave: these have no share in anything.
std::vector<PlacementNode> Staying(const std::vector<FleetNode>& nodes) {
  std::vector<PlacementNode> staying;
  for (const FleetNode& each : nodes) {
    if (each.use != NodeUse::kLeaves) {
      staying.push_back(each.node);
    }
  }
  return staying;
}

// Which of them may get replicas.
std::vector<bool> Taking(const std::vector<FleetNode>& nodes, const NodeList& staying,
                         const std::string& region) {
  std::vector<bool> takes(staying.size());
  for (const FleetNode& each : nodes) {
    if (each.use == NodeUse::kTakes && each.node.IsIn(region)) {
      takes[*staying.IndexOf(each.node.node_id)] = true;
    }
  }
  return takes;
}

std::vector<NodeCapacity> CapacitiesOf(const std::vector<FleetNode>& nodes,
                                       const NodeList& staying) {
  std::vector<NodeCapacity> capacities(staying.size());
  for (const FleetNode& each : nodes) {
    if (each.use != NodeUse::kLeaves) {
      capacities[*staying.IndexOf(each.node.node_id)] = each.capacity;
    }
  }
  return capacities;
}

// A partition with replicas to place.
struct OpenPartition {
  uint32_t partition = 0;
  std::vector<NodeIndex> staying{};
  // The node that each one replaces, or zero for a missing replica. Missing replicas come first,
  // because there may be too few targets for all.
  std::vector<NodeId> from{};
  std::vector<NodeId> surplus{};  // the replicas to drop; then none is placed
};

// The nodes that may take the replicas of one region, or of keyspaces that name none.
struct Candidates {
  Candidates(const std::vector<FleetNode>& fleet, const NodeList& staying, const ZoneTree& tree,
             const std::string& region)
      : takes(Taking(fleet, staying, region)),
        eligible(takes, CapacitiesOf(fleet, staying)),
        spread(staying.nodes(), tree, takes, &eligible) {}

  const std::vector<bool> takes;
  EligibleNodesBySize eligible;
  SpreadCheck spread;
};

class ReplacementPlanner {
 public:
  ReplacementPlanner(const std::vector<FleetNode>& nodes,
                     const std::vector<const PlacedKeyspace*>& keyspaces)
      : fleet_(nodes), nodes_(Staying(nodes)), tree_(nodes_.nodes()), keyspaces_(keyspaces) {}

  ReplacementPlan Plan() {
    for (const PlacedKeyspace* keyspace : keyspaces_) {
      if (std::vector<OpenPartition> open = FindOpen(*keyspace); !open.empty()) {
        Place(*keyspace, std::move(open));
      }
    }
    return std::move(plan_);
  }

 private:
  Candidates& CandidatesFor(const PlacedKeyspace& keyspace) {
    return candidates_.try_emplace(keyspace.region, fleet_, nodes_, tree_, keyspace.region)
        .first->second;
  }

  // The result includes partitions whose spread a move would improve; their `from` is still empty.
  std::vector<OpenPartition> FindOpen(const PlacedKeyspace& keyspace) {
    std::vector<OpenPartition> open;
    std::vector<NodeIndex> staying;
    SpreadCheck& spread = CandidatesFor(keyspace).spread;
    for (uint32_t i = 0; i < keyspace.partitions.size(); ++i) {
      const PartitionOwners& owners = keyspace.partitions[i];
      staying.clear();
      for (const NodeId owner : owners) {
        const std::optional<NodeIndex> index = nodes_.IndexOf(owner);
        if (index.has_value() && !std::ranges::contains(staying, *index)) {
          staying.push_back(*index);
        }
      }
      if (owners.size() > keyspace.replicas) {
        open.push_back({.partition = i});
      } else if (staying.size() < keyspace.replicas) {
        OpenPartition& at = open.emplace_back(OpenPartition{.partition = i, .staying = staying});
        at.from.resize(keyspace.replicas - owners.size());
        std::copy_if(owners.begin(), owners.end(), std::back_inserter(at.from),
                     [this](NodeId owner) { return !nodes_.IndexOf(owner).has_value(); });
      } else if (!staying.empty() && spread.CanBeBetter(staying, keyspace.BytesOf(i))) {
        open.push_back({.partition = i, .staying = staying});
      }
    }
    return open;
  }

  void Place(const PlacedKeyspace& keyspace, std::vector<OpenPartition> open) {
    if (!loads_.has_value()) {
      loads_.emplace(counter_.Of(keyspaces_));
    }
    loads_->BeginKeyspace(counter_.Of({&keyspace}));
    Candidates& candidates = CandidatesFor(keyspace);
    ReplicaPlacer placer(tree_, candidates.takes, &*loads_, &work_left_);
    for (OpenPartition& at : open) {
      const int64_t bytes = keyspace.BytesOf(at.partition);
      if (keyspace.partitions[at.partition].size() > keyspace.replicas) {
        at.surplus = DropSurplus(keyspace, at.partition);
      } else if (at.from.empty()) {
        if (const auto moved = candidates.spread.ToExchange(at.staying, bytes, &*loads_)) {
          at.from.push_back(nodes_.IdOf(*moved));
          std::erase(at.staying, *moved);
          loads_->Remove(*moved);
        }
      }
      placer.Complete(at.staying, at.from.size(),
                      candidates.eligible.Of(bytes, keyspace.in_need.contains(at.partition)),
                      [] { return 0; });
    }
    placer.Balance();
    for (size_t i = 0; i < open.size(); ++i) {
      AddToPlan(keyspace, open[i], placer.partitions()[i]);
    }
  }

  std::vector<NodeId> DropSurplus(const PlacedKeyspace& keyspace, uint32_t partition) {
    std::vector<NodeId> dropped;
    for (PartitionOwners owners = keyspace.partitions[partition];
         owners.size() > keyspace.replicas;) {
      ZoneUse use(tree_);
      for (const NodeId owner : owners) {
        if (const auto index = nodes_.IndexOf(owner)) {
          use.Add(*index);
        }
      }
      const auto rank = [&](NodeId owner) {
        return std::pair(!keyspace.unfit.contains({partition, owner}),
                         nodes_.IndexOf(owner).has_value());
      };
      const auto first = std::ranges::min_element(owners, [&](NodeId a, NodeId b) {
        const auto at_a = nodes_.IndexOf(a);
        const auto at_b = nodes_.IndexOf(b);
        if (rank(a) != rank(b) || !at_a || !at_b) {
          return rank(a) < rank(b);
        }
        const auto crowding = use.Compare(*at_a, *at_b);
        return crowding > 0 || (crowding == 0 && loads_->PrefersToGive(*at_a, *at_b));
      });
      if (const auto index = nodes_.IndexOf(*first)) {
        loads_->Remove(*index);
      }
      dropped.push_back(*first);
      owners.erase(first);
    }
    return dropped;
  }

  void AddToPlan(const PlacedKeyspace& keyspace, const OpenPartition& open,
                 const CompletedPartition& completed) {
    const auto add = [&](NodeId from, NodeId to, MoveReason reason) {
      plan_.replacements.push_back(
          {.move = keyspace.MoveOf(open.partition, from, to), .reason = reason});
    };
    for (const NodeId from : open.surplus) {
      add(from, NodeId(), MoveReason::kSurplus);
    }
    const size_t placed = completed.owners.size() - completed.staying;
    for (size_t i = 0; i < placed; ++i) {
      const NodeId from = open.from[i];
      const MoveReason lost = from.IsZero() ? MoveReason::kLacks : MoveReason::kLeaves;
      add(from, nodes_.IdOf(completed.owners[completed.staying + i]),
          nodes_.IndexOf(from).has_value() ? MoveReason::kSpread : lost);
    }
    if (placed < open.from.size()) {
      plan_.unplaced.push_back({.keyspace_id = keyspace.keyspace_id,
                                .partition = open.partition,
                                .why = WhyUnplaced(keyspace, completed),
                                .region = keyspace.region,
                                .of_read_replica = keyspace.of_read_replicas});
    }
  }

  [[nodiscard]] std::string WhyUnplaced(const PlacedKeyspace& keyspace,
                                        const CompletedPartition& completed) {
    const std::vector<bool>& takes = CandidatesFor(keyspace).takes;
    const std::vector<NodeIndex>& owners = completed.owners;
    const std::string where = keyspace.region.empty() ? "" : " in region " + keyspace.region;
    const char* const what = keyspace.of_read_replicas ? "a read replica" : "a replica";
    // Any other node that accepts replicas must have lacked the disk space.
    size_t full = 0;
    NodeId first;
    for (NodeIndex node = 0; node < takes.size(); ++node) {
      if (takes[node] && !std::ranges::contains(owners, node)) {
        first = full++ == 0 ? nodes_.IdOf(node) : first;
      }
    }
    if (full > 0) {
      return fmt::format(
          "no node{} has room for {} of it: the disk of node {}{} would be more than {} % "
          "full. Make room there, or start another node",
          where, what, first.value(), full == 1 ? "" : fmt::format(" and of {} more", full - 1),
          kDiskPercentMax);
    }
    if (!keyspace.region.empty()) {
      return fmt::format(
          "no other node{} can take {} of it. Start a node there, bring back one that is down, or "
          "change the keyspace's regions",
          where, what);
    }
    return fmt::format(
        "it is placed on {} nodes, and no other node is available: of {} remaining nodes, "
        "{} can take replicas. Start another node, or bring back one that is down",
        owners.size(), nodes_.size(), std::count(takes.begin(), takes.end(), true));
  }

  const std::vector<FleetNode>& fleet_;
  const NodeList nodes_;  // the nodes that stay; replicas on others must move
  const ZoneTree tree_;
  const std::vector<const PlacedKeyspace*>& keyspaces_;
  std::map<std::string /*region*/, Candidates> candidates_;
  std::optional<NodeLoads> loads_;  // counted only once something is to be placed
  LoadCounter counter_{nodes_};
  uint64_t work_left_ = kReplacementWorkMax;
  ReplacementPlan plan_;
};

}  // namespace

ReplacementPlan PlanReplacements(const std::vector<FleetNode>& nodes,
                                 const std::vector<PlacedKeyspace>& keyspaces) {
  return ReplacementPlanner(nodes, SortedById(keyspaces)).Plan();
}

}  // namespace quorate
