#include "server/placement/replacement_planner.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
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
std::vector<bool> Taking(const std::vector<FleetNode>& nodes, const NodeList& staying) {
  std::vector<bool> takes(staying.size());
  for (const FleetNode& each : nodes) {
    if (each.use == NodeUse::kTakes) {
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

class ReplacementPlanner {
 public:
  ReplacementPlanner(const std::vector<FleetNode>& nodes,
                     const std::vector<const PlacedKeyspace*>& keyspaces)
      : nodes_(Staying(nodes)),
        takes_(Taking(nodes, nodes_)),
        eligible_(takes_, CapacitiesOf(nodes, nodes_)),
        tree_(nodes_.nodes()),
        keyspaces_(keyspaces),
        spread_(nodes_.nodes(), tree_, takes_, &eligible_) {}

  ReplacementPlan Plan() {
    for (const PlacedKeyspace* keyspace : keyspaces_) {
      if (std::vector<OpenPartition> open = FindOpen(*keyspace); !open.empty()) {
        Place(*keyspace, std::move(open));
      }
    }
    return std::move(plan_);
  }

 private:
  // The result includes partitions whose spread a move would improve; their `from` is still empty.
  std::vector<OpenPartition> FindOpen(const PlacedKeyspace& keyspace) {
    std::vector<OpenPartition> open;
    std::vector<NodeIndex> staying;
    for (uint32_t i = 0; i < keyspace.partitions.size(); ++i) {
      const PartitionOwners& owners = keyspace.partitions[i];
      staying.clear();
      for (const NodeId owner : owners) {
        const std::optional<NodeIndex> index = nodes_.IndexOf(owner);
        if (index.has_value() &&
            std::find(staying.begin(), staying.end(), *index) == staying.end()) {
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
      } else if (spread_.CanBeBetter(staying, keyspace.BytesOf(i))) {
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
    ReplicaPlacer placer(tree_, takes_, &*loads_, &work_left_);
    for (OpenPartition& at : open) {
      const int64_t bytes = keyspace.BytesOf(at.partition);
      if (keyspace.partitions[at.partition].size() > keyspace.replicas) {
        at.surplus = DropSurplus(keyspace, at.partition);
      } else if (at.from.empty()) {
        if (const auto moved = spread_.ToExchange(at.staying, bytes, &*loads_)) {
          at.from.push_back(nodes_.IdOf(*moved));
          std::erase(at.staying, *moved);
          loads_->Remove(*moved);
        }
      }
      placer.Complete(at.staying, at.from.size(),
                      eligible_.Of(bytes, keyspace.in_need.contains(at.partition)),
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
    for (const NodeId from : open.surplus) {
      plan_.replacements.push_back(
          {.move = {.keyspace_id = keyspace.keyspace_id, .partition = open.partition, .from = from},
           .reason = MoveReason::kSurplus});
    }
    const size_t placed = completed.owners.size() - completed.staying;
    for (size_t i = 0; i < placed; ++i) {
      const NodeId from = open.from[i];
      const MoveReason lost = from.IsZero() ? MoveReason::kLacks : MoveReason::kLeaves;
      plan_.replacements.push_back(
          {.move = {.keyspace_id = keyspace.keyspace_id,
                    .partition = open.partition,
                    .from = from,
                    .to = nodes_.IdOf(completed.owners[completed.staying + i])},
           .reason = nodes_.IndexOf(from).has_value() ? MoveReason::kSpread : lost});
    }
    if (placed < open.from.size()) {
      plan_.unplaced.push_back({.keyspace_id = keyspace.keyspace_id,
                                .partition = open.partition,
                                .why = WhyUnplaced(completed)});
    }
  }

  [[nodiscard]] std::string WhyUnplaced(const CompletedPartition& completed) const {
    const std::vector<NodeIndex>& owners = completed.owners;
    // Any other node that accepts replicas must have lacked the disk space.
    size_t full = 0;
    NodeId first;
    for (NodeIndex node = 0; node < takes_.size(); ++node) {
      if (takes_[node] && std::find(owners.begin(), owners.end(), node) == owners.end()) {
        first = full++ == 0 ? nodes_.IdOf(node) : first;
      }
    }
    if (full > 0) {
      return fmt::format(
          "no node has room for a replica of it: the disk of node {}{} would be more than {} % "
          "full. Make room there, or start another node",
          first.value(), full == 1 ? "" : fmt::format(" and of {} more", full - 1),
          kDiskPercentMax);
    }
    return fmt::format(
        "it is placed on {} nodes, and no other node is available: of {} remaining nodes, "
        "{} can take replicas. Start another node, or bring back one that is down",
        owners.size(), nodes_.size(), std::count(takes_.begin(), takes_.end(), true));
  }

  const NodeList nodes_;  // the nodes that stay; replicas on others must move
  const std::vector<bool> takes_;
  EligibleNodesBySize eligible_;
  const ZoneTree tree_;
  const std::vector<const PlacedKeyspace*>& keyspaces_;
  SpreadCheck spread_;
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
