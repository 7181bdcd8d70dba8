// PlanReplacements over drawn fleets, each answer held against an enumeration of all sets of nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <random>
#include <set>
#include <string>

#include "server/placement/planner_oracle.h"
#include "server/placement/replacement_planner.h"

namespace quorate {
namespace {

using testing::IsEmpty;

constexpr uint64_t kFleets = 4000;

struct DrawnFleet {
  std::vector<FleetNode> nodes{};
  std::vector<PlacedKeyspace> keyspaces{};
};

NodeUse DrawUse(std::mt19937_64& random) {
  const uint64_t draw = random() % 10;
  return draw < 7 ? NodeUse::kTakes : draw < 8 ? NodeUse::kKeeps : NodeUse::kLeaves;
}

std::string DrawZone(std::mt19937_64& random, size_t levels) {
  std::string zone;
  for (size_t level = 0; level < levels && random() % 12 != 0; ++level) {
    zone += (level > 0 ? "/" : "") + std::string(1, static_cast<char>('a' + random() % 3));
  }
  return zone;
}

// Replicas lie anywhere, badly spread, on nodes that leave, and some are lacking.
DrawnFleet DrawFleet(uint64_t seed) {
  std::mt19937_64 random(seed);
  DrawnFleet fleet;
  const size_t levels = random() % 4;
  const uint64_t count = 2 + random() % 8;
  for (uint64_t id = 1; id <= count; ++id) {
    fleet.nodes.push_back({.node = {.node_id = NodeId(id),
                                    .zone = DrawZone(random, levels),
                                    .weight = static_cast<uint32_t>(1 + random() % 3)},
                           .use = DrawUse(random)});
  }
  for (uint64_t id = 1; id <= 1 + random() % 3; ++id) {
    PlacedKeyspace keyspace{
        .keyspace_id = id, .replicas = static_cast<uint32_t>(1 + random() % 7), .partitions = {}};
    const size_t partitions = size_t{1} << (random() % 4);
    while (keyspace.partitions.size() < partitions) {
      std::vector<uint64_t> numbers(count + 1);  // the last one is of a node that is not there
      for (uint64_t i = 0; i <= count; ++i) {
        numbers[i] = i + 1;
      }
      std::shuffle(numbers.begin(), numbers.end(), random);
      const size_t there = random() % 4 == 0 ? random() % keyspace.replicas : keyspace.replicas;
      numbers.resize(std::min(numbers.size(), there));
      keyspace.partitions.push_back(OwnersOn(numbers));
    }
    fleet.keyspaces.push_back(std::move(keyspace));
  }
  return fleet;
}

// One partition of a fleet, seen without any planner.
class PartitionView {
 public:
  PartitionView(const std::vector<FleetNode>& nodes, const PartitionOwners& owners) {
    for (const FleetNode& each : nodes) {
      nodes_.push_back(each.node);
      const bool is_there =
          std::find(owners.begin(), owners.end(), each.node.node_id) != owners.end();
      if (is_there && each.use != NodeUse::kLeaves) {
        staying_.push_back(each.node.node_id);
      }
      if (is_there && each.use == NodeUse::kKeeps) {
        pinned_.push_back(each.node.node_id);
      }
      if (each.use == NodeUse::kTakes) {
        taking_.push_back(each.node);
      }
    }
  }

  [[nodiscard]] const PartitionOwners& staying() const { return staying_; }
  [[nodiscard]] size_t FreePlaces() const {
    return std::count_if(taking_.begin(), taking_.end(), [this](const PlacementNode& node) {
      return std::find(staying_.begin(), staying_.end(), node.node_id) == staying_.end();
    });
  }
  [[nodiscard]] std::vector<uint64_t> UnevennessOf(const PartitionOwners& owners) const {
    return Unevenness(nodes_, owners);
  }
  // The least uneven owners of that number that include all of `kept`.
  [[nodiscard]] std::vector<uint64_t> BestWith(const PartitionOwners& kept, size_t size) const {
    std::vector<uint64_t> best;
    for (const PartitionOwners& owners : Completions(kept, size)) {
      const auto unevenness = UnevennessOf(owners);
      best = best.empty() ? unevenness : std::min(best, unevenness);
    }
    return best;
  }
  // Of replicas that have to be copied to a best spread of that number beside what is pinned.
  [[nodiscard]] size_t FewestCopies(size_t size) const {
    const auto best = BestWith(pinned_, size);
    size_t fewest = size;
    for (const PartitionOwners& owners : Completions(pinned_, size)) {
      if (UnevennessOf(owners) == best) {
        fewest = std::min<size_t>(
            fewest, std::count_if(owners.begin(), owners.end(), [this](NodeId owner) {
              return std::find(staying_.begin(), staying_.end(), owner) == staying_.end();
            }));
      }
    }
    return fewest;
  }

 private:
  [[nodiscard]] std::vector<PartitionOwners> Completions(const PartitionOwners& kept,
                                                         size_t size) const {
    std::vector<PlacementNode> others;
    for (const PlacementNode& node : taking_) {
      if (std::find(kept.begin(), kept.end(), node.node_id) == kept.end()) {
        others.push_back(node);
      }
    }
    std::vector<PartitionOwners> sets =
        AllSets(others, static_cast<uint32_t>(size - std::min(size, kept.size())));
    for (PartitionOwners& set : sets) {
      set.insert(set.end(), kept.begin(), kept.end());
    }
    return sets;
  }

  std::vector<PlacementNode> nodes_;
  std::vector<PlacementNode> taking_;
  PartitionOwners staying_;
  PartitionOwners pinned_;
};

using PartitionId = std::pair<uint64_t, uint32_t>;

void CarryOut(const ReplicaMove& move, std::vector<PlacedKeyspace>* keyspaces) {
  PartitionOwners& owners = (*keyspaces)[move.keyspace_id - 1].partitions[move.partition];
  ASSERT_EQ(std::count(owners.begin(), owners.end(), move.to), 0) << "two on a node";
  ASSERT_EQ(std::count(owners.begin(), owners.end(), move.from), move.from.IsZero() ? 0 : 1);
  std::erase(owners, move.from);
  owners.push_back(move.to);
}

// Every partition got what it must, no more, and where it is the least uneven.
void ExpectBestMends(const DrawnFleet& fleet, const ReplacementPlan& plan) {
  std::map<PartitionId, std::vector<PlannedReplacement>> mends;
  for (const PlannedReplacement& mend : plan.replacements) {
    mends[{mend.move.keyspace_id, mend.move.partition}].push_back(mend);
  }
  std::set<PartitionId> unplaced;
  for (const Unplaced& each : plan.unplaced) {
    unplaced.emplace(each.keyspace_id, each.partition);
  }
  std::vector<PlacedKeyspace> after = fleet.keyspaces;
  for (const PlannedReplacement& mend : plan.replacements) {
    CarryOut(mend.move, &after);
  }
  for (const PlacedKeyspace& keyspace : fleet.keyspaces) {
    for (uint32_t i = 0; i < keyspace.partitions.size(); ++i) {
      const PartitionOwners& owners = keyspace.partitions[i];
      const PartitionView view(fleet.nodes, owners);
      const size_t wanted = std::max<size_t>(keyspace.replicas, owners.size());
      const size_t missing = wanted - view.staying().size();
      const auto& own = mends[{keyspace.keyspace_id, i}];
      ASSERT_EQ(unplaced.contains({keyspace.keyspace_id, i}), view.FreePlaces() < missing);
      if (missing == 0) {
        const auto before = view.UnevennessOf(owners);
        const bool is_best = view.FewestCopies(wanted) == 0;
        ASSERT_EQ(own.size(), is_best ? 0u : 1u);
        if (!is_best) {
          ASSERT_EQ(own[0].reason, MoveReason::kSpread);
          ASSERT_LT(view.UnevennessOf(after[keyspace.keyspace_id - 1].partitions[i]), before);
        }
        continue;
      }
      ASSERT_EQ(own.size(), std::min(missing, view.FreePlaces()));
      PartitionOwners completed = view.staying();
      for (const PlannedReplacement& mend : own) {
        ASSERT_EQ(mend.reason, mend.move.from.IsZero() ? MoveReason::kLacks : MoveReason::kLeaves);
        completed.push_back(mend.move.to);
      }
      ASSERT_EQ(view.UnevennessOf(completed), view.BestWith(view.staying(), completed.size()));
    }
  }
}

TEST(MendPropertyTest, EachPartitionGetsItsLeastUnevenCompletion) {
  for (uint64_t seed = 1; seed <= kFleets; ++seed) {
    const DrawnFleet fleet = DrawFleet(seed);
    const ReplacementPlan plan = PlanReplacements(fleet.nodes, fleet.keyspaces);
    for (const PlannedReplacement& mend : plan.replacements) {
      ASSERT_EQ(fleet.nodes[mend.move.to.value() - 1].use, NodeUse::kTakes) << "seed " << seed;
    }
    ExpectBestMends(fleet, plan);
    if (HasFatalFailure()) {
      FAIL() << "seed " << seed;
    }
  }
}

// Some of each plan, in any order; then planned anew.
TEST(MendPropertyTest, CarriedOutInPartsItEndsAndNothingMovesTwice) {
  size_t copies = 0;
  size_t needed = 0;
  for (uint64_t seed = 1; seed <= kFleets; ++seed) {
    DrawnFleet fleet = DrawFleet(seed);
    for (const PlacedKeyspace& keyspace : fleet.keyspaces) {
      for (const PartitionOwners& owners : keyspace.partitions) {
        const PartitionView view(fleet.nodes, owners);
        const size_t wanted = std::max<size_t>(keyspace.replicas, owners.size());
        needed += view.FewestCopies(std::min(wanted, view.staying().size() + view.FreePlaces()));
      }
    }
    std::mt19937_64 random(seed);
    std::set<std::pair<PartitionId, NodeId>> arrived;
    ReplacementPlan plan = PlanReplacements(fleet.nodes, fleet.keyspaces);
    for (; !plan.replacements.empty(); plan = PlanReplacements(fleet.nodes, fleet.keyspaces)) {
      std::shuffle(plan.replacements.begin(), plan.replacements.end(), random);
      plan.replacements.resize(1 + random() % plan.replacements.size());
      for (const PlannedReplacement& mend : plan.replacements) {
        const PartitionId partition(mend.move.keyspace_id, mend.move.partition);
        ASSERT_FALSE(arrived.contains({partition, mend.move.from})) << "seed " << seed;
        ASSERT_TRUE(arrived.emplace(partition, mend.move.to).second) << "seed " << seed;
        CarryOut(mend.move, &fleet.keyspaces);
        ++copies;
      }
      ASSERT_FALSE(HasFatalFailure()) << "seed " << seed;
    }
    ExpectBestMends(fleet, plan);
    ASSERT_FALSE(HasFatalFailure()) << "seed " << seed;
  }
  std::printf("%zu replicas copied until all was well, %zu needed\n", copies, needed);
  EXPECT_EQ(copies, needed);
}

TEST(MendPropertyTest, OrderOfItsInputDoesNotMatter) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    DrawnFleet fleet = DrawFleet(seed);
    const ReplacementPlan plan = PlanReplacements(fleet.nodes, fleet.keyspaces);
    std::mt19937_64 random(seed);
    std::shuffle(fleet.nodes.begin(), fleet.nodes.end(), random);
    std::reverse(fleet.keyspaces.begin(), fleet.keyspaces.end());
    ASSERT_EQ(PlanReplacements(fleet.nodes, fleet.keyspaces).replacements, plan.replacements)
        << "seed " << seed;
  }
}

}  // namespace
}  // namespace quorate
