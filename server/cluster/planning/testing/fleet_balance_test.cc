// Balancing, repair and replica counts on fleets without nodes, as time passes.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/planning/balancing.h"
#include "server/cluster/planning/node_timers.h"
#include "server/cluster/planning/reconciler.h"
#include "server/cluster/planning/testing/fleet.h"
#include "server/cluster/state/state_lookup.h"
#include "server/placement/load_bounds.h"

namespace quorate::fakes {
namespace {

using internal::v1::ClusterCommand;
using kv::v1::PartitionPlacement;
using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::HasSubstr;

constexpr int64_t kMiB = 1 << 20;

// A fleet with a meta leader's timers. It checks each step that the reconciler takes.
class TimedFleet {
 public:
  void Join(int nodes, const std::string& zone = "") {
    for (; nodes > 0; --nodes) {
      ASSERT_TRUE(fleet.Join(zone, 1));
    }
  }
  void Create(uint32_t partitions, uint32_t replicas, kv::v1::KeyspacePolicy policy = {}) {
    policy.set_partitions(partitions);
    policy.set_replicas(replicas);
    ASSERT_TRUE(fleet.Create(policy));
  }
  void Set(bool balance, Duration replace_after) {
    ClusterCommand command;
    command.mutable_change_settings()->set_balance(balance);
    command.mutable_change_settings()->set_replace_after_ms(replace_after /
                                                            std::chrono::milliseconds(1));
    ASSERT_TRUE(fleet.Apply(command).ok());
  }
  void Resize(uint32_t replicas) {
    ClusterCommand command;
    command.mutable_resize_keyspace()->set_keyspace_id(1);
    command.mutable_resize_keyspace()->set_replicas(replicas);
    command.mutable_resize_keyspace()->set_policy_epoch(First().policy_epoch());
    ASSERT_TRUE(fleet.Apply(command).ok());
  }
  void SetLife(uint64_t node, NodeLife life) { ASSERT_TRUE(fleet.SetLife(NodeId(node), life)); }

  NodeObservations Observe() {
    NodeObservations observed = fleet.Sights();
    timers.AddTo(fleet.state(), now_, &observed);
    return observed;
  }
  // Returns the number of steps.
  size_t Round(Duration time, GroupsGo go = GroupsGo::kAll) {
    now_ += time;
    fleet.NodesReport();
    const std::vector<ClusterCommand> steps = NextSteps(fleet.state(), Observe());
    for (const ClusterCommand& step : steps) {
      Apply(step);
    }
    fleet.GroupsGoOn(go);
    fleet.MeasureDisks();
    return steps.size();
  }
  size_t Pass(Duration time) {
    size_t steps = 0;
    for (const MonotonicTime end = now_ + time; now_ < end;) {
      steps += Round(seconds(5));
    }
    return steps;
  }
  // Runs with stable nodes until all timers have run out and nothing happens any more.
  void Settle(SeededRandom* random = nullptr) {
    left_.clear();
    copies = 0;
    for (int quiet = 0, rounds = 0; quiet < 3; ++rounds) {
      ASSERT_LT(rounds, 600) << "moves do not end";
      const auto go = random == nullptr || quiet > 0
                          ? GroupsGo::kAll
                          : static_cast<GroupsGo>(UniformBelow(*random, 3));
      quiet = Round(minutes(6), go) == 0 ? quiet + 1 : 0;
    }
  }

  [[nodiscard]] const kv::v1::Keyspace& First() const { return fleet.state().keyspaces(0); }
  [[nodiscard]] std::map<std::pair<uint64_t, uint64_t>, int64_t> ByKeyspaceAndNode() const {
    std::map<std::pair<uint64_t, uint64_t>, int64_t> held;
    for (const kv::v1::Keyspace& keyspace : fleet.state().keyspaces()) {
      for (const PartitionPlacement& placement : keyspace.partitions()) {
        for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
          ++held[{keyspace.keyspace_id(), replica.node_id()}];
        }
      }
    }
    return held;
  }
  [[nodiscard]] int64_t HeldBy(uint64_t node) const { return ByKeyspaceAndNode()[{1, node}]; }
  // Returns the nodes that are outside their bounds over all keyspaces. Leaders may be one off,
  // since the share of each keyspace comes first.
  std::string Outliers() {
    const NodeObservations observed = Observe();
    std::string text;
    for (const PlannedLoad& load :
         BalancePlanFor(fleet.state(), observed, DiskCapacities(fleet.state(), observed)).loads) {
      if (load.replicas < load.least || load.replicas > load.most ||
          load.leaders + 1 < LeastFor(load.leader_share) ||
          load.leaders > MostFor(load.leader_share) + 1) {
        text +=
            fmt::format("node {} holds {} of {:.1f} and leads {} of {:.1f}; ", load.node_id.value(),
                        load.replicas, load.fair_share, load.leaders, load.leader_share);
      }
    }
    return text;
  }

  Fleet fleet;
  NodeTimers timers;
  int64_t copies = 0;  // since Settle began

 private:
  // The sums of the squares of the zones' counts, for two levels.
  template <class Replicas>
  std::pair<int, int> Unevenness(const Replicas& replicas) const {
    std::map<std::string, int> regions;
    std::map<std::string, int> zones;
    std::pair<int, int> sums;
    for (const kv::v1::ReplicaRef& replica : replicas) {
      const std::string& zone = FindNode(fleet.state(), NodeId(replica.node_id()))->node().zone();
      sums.first += 2 * regions[zone.substr(0, zone.find('/'))]++ + 1;
      sums.second += 2 * zones[zone]++ + 1;
    }
    return sums;
  }

  void Apply(const ClusterCommand& step) {
    ASSERT_TRUE(fleet.Apply(step).ok()) << step.ShortDebugString();
    if (!step.has_begin_move() || step.begin_move().group_id() == 0) {
      return;
    }
    const FleetGroup group = fleet.GroupOf(step.begin_move().group_id());
    const PartitionPlacement& move = group.placement;
    EXPECT_TRUE(fleet.CanEnd(group)) << move.ShortDebugString();
    copies += step.begin_move().to_nodes_size();
    for (const uint64_t node : step.begin_move().to_nodes()) {
      EXPECT_FALSE(left_.contains({move.group_id(), node})) << "undone: " << move.DebugString();
    }
    for (const kv::v1::ReplicaRef& replica : move.replicas()) {
      if (ReplicaOn(NodeId(replica.node_id()), move.coming()) != nullptr) {
        continue;
      }
      left_.emplace(move.group_id(), replica.node_id());
      if (fleet.IsWhole(replica)) {
        EXPECT_LE(Unevenness(move.coming()), Unevenness(move.replicas())) << move.DebugString();
      }
    }
  }

  MonotonicTime now_;
  std::set<std::pair<uint64_t /*group*/, uint64_t /*node*/>> left_;
};

kv::v1::KeyspacePolicy QuorumPolicy() {
  kv::v1::KeyspacePolicy policy;
  policy.set_replication(kv::v1::REPLICATION_QUORUM);
  return policy;
}

// Returns the fewest copies that lead from one distribution to the other.
int64_t Inflow(std::map<std::pair<uint64_t, uint64_t>, int64_t> before, const TimedFleet& after) {
  int64_t inflow = 0;
  for (const auto& [place, held] : after.ByKeyspaceAndNode()) {
    inflow += std::max<int64_t>(held - before[place], 0);
  }
  return inflow;
}

// Founds a fleet of `nodes`, grows it by up to as many, and then loses one.
void GrowAndLose(uint64_t seed, uint64_t nodes, uint64_t partitions_log_max) {
  SCOPED_TRACE(fmt::format("seed {}, {} nodes", seed, nodes));
  SeededRandom random(seed);
  TimedFleet timed;
  const uint64_t zones = UniformBelow(random, 7);
  const uint64_t weight_max = seed % 3 == 0 ? 4 : 1;
  const auto join = [&](uint64_t count) {
    for (; count > 0; --count) {
      const uint64_t zone = zones == 0 ? 0 : timed.fleet.state().nodes_size() % zones;
      timed.fleet.Join(fmt::format("r{}/z{}", zone % 3, zone),
                       static_cast<uint32_t>(1 + UniformBelow(random, weight_max)));
    }
  };
  join(nodes);
  timed.Set(true, minutes(5));
  for (uint64_t keyspaces = 1 + UniformBelow(random, 4); keyspaces > 0; --keyspaces) {
    timed.Create(1u << UniformBelow(random, partitions_log_max + 1),
                 nodes >= 5 && Chance(random, 0.2) ? 5 : 3,
                 Chance(random, 0.3) ? QuorumPolicy() : kv::v1::KeyspacePolicy());
  }
  timed.Settle();
  const auto before = timed.ByKeyspaceAndNode();
  join(1 + UniformBelow(random, nodes));
  timed.Settle(&random);
  EXPECT_LE(4 * timed.copies, 5 * Inflow(before, timed));
  EXPECT_EQ(timed.Outliers(), "");
  const uint64_t dead = 1 + UniformBelow(random, nodes);
  timed.SetLife(dead, NodeLife::kGone);
  timed.Settle(&random);
  EXPECT_EQ(timed.HeldBy(dead), 0);
}

TEST(FleetBalanceTest, DrawnFleetsEvenOutWithFewMovesAndUndoNone) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    GrowAndLose(seed, 3 + seed % 12, 6);
  }
}

TEST(FleetBalanceTest, SoDoFleetsOfUpTo300Nodes) {
  GrowAndLose(1, 50, 10);
  GrowAndLose(33, 150, 10);  // its leaders change for ever if a pass ends amid a chain
  GrowAndLose(4, 300, 10);
}

// Six nodes and one keyspace of 16 partitions, at rest and with both settings on.
class SixNodesTest : public ::testing::Test, protected TimedFleet {
 protected:
  void SetUp() override {
    Join(6);
    Create(16, 3);
    Set(true, minutes(5));
    Settle();
  }
};

TEST_F(SixNodesTest, ARollingRestartAndAFlappingNodeMoveNothing) {
  for (uint64_t node = 1; node <= 6; ++node) {
    SetLife(node, NodeLife::kSilent);
    EXPECT_EQ(Pass(minutes(4)), 0);
    SetLife(node, NodeLife::kUp);
    EXPECT_EQ(Pass(minutes(2)), 0);
  }
  for (int flap = 0; flap < 20; ++flap) {
    SetLife(2, flap % 2 == 0 ? NodeLife::kGone : NodeLife::kUp);
    EXPECT_EQ(Pass(flap % 2 == 0 ? minutes(4) : seconds(5)), 0);
  }
}

TEST_F(SixNodesTest, BalancingWaitsForAMinuteAndTakesOneMoveOfANode) {
  Join(1);
  EXPECT_EQ(Pass(seconds(60)), 0);
  EXPECT_EQ(Round(seconds(5), GroupsGo::kNone), 1);
  EXPECT_EQ(Round(seconds(5), GroupsGo::kNone), 0);
}

TEST_F(SixNodesTest, ANewNodeGetsTheReplicasOfASilentOneAndNoOthers) {
  const int64_t held = HeldBy(3);
  SetLife(3, NodeLife::kGone);
  Join(1);
  EXPECT_EQ(Pass(minutes(5)), 0);
  Settle();
  EXPECT_EQ(HeldBy(3), 0);
  EXPECT_LE(4 * copies, 5 * held);
}

TEST_F(SixNodesTest, AFailedStoreIsReplacedToo) {
  SetLife(3, NodeLife::kFailed);
  Settle();
  EXPECT_EQ(HeldBy(3), 0);
}

TEST_F(SixNodesTest, RepairLowersTheNumberOfVotersOnlyFromFiveToThree) {
  SetLife(1, NodeLife::kGone);
  Settle();
  EXPECT_EQ(fleet.state().meta_replicas_size(), 5);
  SetLife(2, NodeLife::kGone);
  Settle();
  EXPECT_EQ(HeldBy(1) + HeldBy(2), 0);
  EXPECT_EQ(fleet.state().meta_replicas_size(), 3);
  EXPECT_EQ(ReplicaOn(NodeId(1), fleet.state().meta_replicas()), nullptr);
  EXPECT_EQ(ReplicaOn(NodeId(2), fleet.state().meta_replicas()), nullptr);
}

TEST(FleetBalanceTest, RepairLeavesThreeNodesTheirThreeVoters) {
  TimedFleet timed;
  timed.Join(3);
  timed.Set(true, minutes(5));
  timed.Settle();
  timed.SetLife(3, NodeLife::kGone);
  timed.Pass(minutes(20));
  EXPECT_EQ(timed.fleet.state().meta_replicas_size(), 3);
}

TEST_F(SixNodesTest, WithAThirdSilentAnOperatorDecides) {
  for (const uint64_t node : {1, 2, 6}) {
    SetLife(node, NodeLife::kGone);
  }
  EXPECT_EQ(Pass(minutes(20)), 0);
  SetLife(2, NodeLife::kUp);
  EXPECT_EQ(Pass(minutes(20)), 0);
  SetLife(1, NodeLife::kUp);
  EXPECT_EQ(Pass(minutes(4)), 0) << "the pause does not count";
  SetLife(1, NodeLife::kGone);
  EXPECT_EQ(Pass(seconds(10)), 0);
  SetLife(1, NodeLife::kUp);
  EXPECT_GT(Pass(minutes(2)), 0) << "a flapping node must not prevent repair";
}

TEST_F(SixNodesTest, ANodeThatWasReplacedCountsForNothingUnderTheNextMetaLeader) {
  SetLife(6, NodeLife::kGone);
  Settle();
  timers = {};
  EXPECT_EQ(Pass(minutes(2)), 0);
  ASSERT_TRUE(fleet.Drain(NodeId(5), true));
  Pass(minutes(2));
  EXPECT_EQ(fleet.state().meta_replicas_size(), 3);
}

TEST_F(SixNodesTest, APinHoldsAgainstBalancingButNotAgainstRepair) {
  Join(1);
  const kv::v1::Keyspace keyspace = First();
  for (const PartitionPlacement& placement : keyspace.partitions()) {
    ClusterCommand command;
    command.mutable_begin_move()->set_group_id(placement.group_id());
    command.mutable_begin_move()->set_placement_epoch(placement.epoch());
    command.mutable_begin_move()->add_leaving(placement.replicas(0).incarnation());
    command.mutable_begin_move()->add_to_nodes(7);
    command.mutable_begin_move()->set_pin(true);
    ASSERT_TRUE(fleet.Apply(command).ok());
  }
  EXPECT_EQ(Pass(minutes(3)), 0);
  ClusterCommand unpin;
  unpin.mutable_unpin_partition()->set_group_id(First().partitions(0).group_id());
  ASSERT_TRUE(fleet.Apply(unpin).ok());
  Settle();
  EXPECT_EQ(HeldBy(7), 15);
  SetLife(7, NodeLife::kGone);
  Settle();
  EXPECT_EQ(HeldBy(7), 0);
}

TEST_F(SixNodesTest, AFullDiskShedsUntilItIsAt85PercentAndNoneFillsBeyond80) {
  fleet.SetData(1, 20 * kMiB);
  for (uint64_t node = 1; node <= 6; ++node) {
    fleet.SetVolume(NodeId(node), 1000 * kMiB, node == 1 ? 800 * kMiB : node == 2 ? 680 * kMiB : 0);
  }
  const int64_t before = fleet.disks().Uses(fleet.state()).at(NodeId(2)).used;
  Settle();
  const auto disks = fleet.disks().Uses(fleet.state());
  EXPECT_LE(disks.at(NodeId(1)).used, 850 * kMiB);
  EXPECT_GT(disks.at(NodeId(1)).used, 830 * kMiB);
  EXPECT_LE(disks.at(NodeId(2)).used, std::max(before, 800 * kMiB));
}

TEST_F(SixNodesTest, NodesOnOneFullVolumeShedNothing) {
  fleet.SetData(1, kMiB);
  for (uint64_t node = 1; node <= 6; ++node) {
    fleet.SetVolume(NodeId(node), 100'000 * kMiB, 90'000 * kMiB);
  }
  EXPECT_EQ(Pass(minutes(3)), 0);
}

TEST_F(SixNodesTest, AReplicaCountGoesUpAndDownAndDropsSilentReplicasFirst) {
  Resize(5);
  Settle();
  EXPECT_EQ(copies, 32);
  SetLife(4, NodeLife::kSilent);
  Resize(1);
  Pass(minutes(2));
  EXPECT_EQ(HeldBy(4), 0);
  for (const PartitionPlacement& placement : First().partitions()) {
    EXPECT_EQ(placement.replicas_size(), 1);
  }
}

TEST_F(SixNodesTest, NoReplicaIsDroppedUntilThoseThatStayAreKnownToBeHealthy) {
  Resize(1);
  NodeObservations observed = Observe();
  for (auto& [node, seen] : observed) {
    seen.reported = false;
  }
  EXPECT_TRUE(NextSteps(fleet.state(), observed).empty());
}

TEST(FleetBalanceTest, DroppingReplicasKeepsOneInEachZone) {
  TimedFleet timed;
  timed.Join(1, "a");
  timed.Join(2, "b");
  timed.Join(4, "c");
  timed.Create(16, 7);
  timed.Resize(3);
  timed.Settle();
  EXPECT_EQ(timed.copies, 0);
  EXPECT_EQ(timed.HeldBy(1), 16);
  EXPECT_EQ(timed.HeldBy(2), 8);
}

TEST(FleetBalanceTest, WithoutSettingsNothingMovesForANewNodeOrADeadOne) {
  TimedFleet timed;
  timed.Join(6);
  timed.Create(16, 3);
  timed.Settle();
  timed.Join(3);
  EXPECT_EQ(timed.Pass(minutes(10)), 0);
  timed.SetLife(6, NodeLife::kGone);
  EXPECT_EQ(timed.Pass(minutes(10)), 0);
}

TEST(FleetBalanceTest, RepairGivesUpNoOwnerOfABufferedPartition) {
  TimedFleet timed;
  timed.Join(4);
  kv::v1::KeyspacePolicy policy = QuorumPolicy();
  policy.set_durability(kv::v1::DURABILITY_BUFFERED);
  timed.Create(4, 3, policy);
  timed.Set(true, minutes(5));
  timed.Settle();
  timed.SetLife(4, NodeLife::kGone);
  timed.Settle();
  EXPECT_EQ(timed.HeldBy(4), 3);
  EXPECT_THAT(HeldUp(timed.fleet.state(), timed.Observe()).at(0).why, HasSubstr("node remove"));
  ASSERT_TRUE(timed.fleet.Remove(NodeId(4)));
  timed.Settle();
  EXPECT_EQ(timed.HeldBy(4), 0);
}

TEST(FleetBalanceTest, LeadersSpreadFromOneNodeOverManyPasses) {
  TimedFleet timed;
  timed.Join(1);
  timed.Create(256, 1);
  timed.Join(2);
  timed.Set(true, minutes(5));
  timed.Resize(3);
  timed.Settle();
  std::map<uint64_t, int> led;
  for (const PartitionPlacement& placement : timed.First().partitions()) {
    ++led[placement.replicas(0).node_id()];
  }
  EXPECT_THAT((std::vector{led[1], led[2], led[3]}), ::testing::UnorderedElementsAre(85, 85, 86));
}

TEST(FleetBalanceTest, AfterGrowthTheReplicasOfAnyDeadNodeCanGoWhereTheyAreNeeded) {
  for (uint64_t dead = 1; dead <= 6; ++dead) {
    TimedFleet timed;
    timed.Join(3);
    for (int keyspace = 0; keyspace < 4; ++keyspace) {
      timed.Create(16, 3);
    }
    timed.Join(3);
    timed.Set(true, minutes(5));
    timed.Settle();
    const auto before = timed.ByKeyspaceAndNode();
    timed.SetLife(dead, NodeLife::kGone);
    timed.Settle();
    EXPECT_LE(10 * timed.copies, 11 * Inflow(before, timed)) << dead;
  }
}

TEST(FleetBalanceTest, KeyspacesOfOnePartitionAreBalancedTogether) {
  TimedFleet timed;
  timed.Join(3);
  for (int keyspace = 0; keyspace < 20; ++keyspace) {
    timed.Create(1, 3);
  }
  timed.Join(3);
  timed.Set(true, minutes(5));
  timed.Settle();
  EXPECT_EQ(timed.Outliers(), "");
  EXPECT_EQ(timed.copies, 27);
}

}  // namespace
}  // namespace quorate::fakes
