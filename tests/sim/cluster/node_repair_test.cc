// Disks that lost or garbled what they held, one at a time, and the operator who makes it good.
#include "tests/sim/cluster/node_repair.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::seconds;

constexpr char kRepairedKeyspace[] = "repaired";
constexpr int kKeysBefore = 30;

// A second base of fixtures, beside gtest's.
class RepairedNodes : protected WholeNodes {
 protected:
  RepairedNodes() : WholeNodes(/*seed=*/1, /*nodes=*/3) {
    cluster_.replication().log_keep_bytes = 4 << 10;  // so that there are sorted files
    Found(kRepairedKeyspace, 4);
    scheduler_.SetAfterEvent([this] { cluster_.CollectArmedCrashes(); });
    scheduler_.RunFor(seconds(5));  // the meta group gets its three voters
    for (int i = 0; i < 8; ++i) {
      WriteKeys(kRepairedKeyspace, kKeysBefore, std::string(100, 'o'));
    }
    WriteKeys(kRepairedKeyspace, kKeysBefore, "before");
    // What a log held becomes a sorted file at the next start.
    cluster_.Crash(2, CrashKind::kProcess);
    EXPECT_TRUE(cluster_.Start(2).ok());
    scheduler_.RunFor(seconds(2));
    repair_.Begin();
  }
  ~RepairedNodes() { scheduler_.SetAfterEvent(nullptr); }

  void Inject(const std::string& line) {
    const auto fault = ParseFault("at 0s " + line);
    ASSERT_TRUE(fault.ok()) << fault.status();
    const absl::Status injected = cluster_.Inject(*fault);
    EXPECT_TRUE(injected.ok()) << injected;
  }
  [[nodiscard]] uint64_t Met(const std::string& kind) const {
    const auto found = cluster_.counts().injected.find(kind);
    return found == cluster_.counts().injected.end() ? 0 : found->second;
  }
  bool AwaitRepaired() {
    return scheduler_.RunUntilTrue([this] { return cluster_.damage().node == 0; }, seconds(90));
  }

  NodeRepair repair_{&scheduler_, &network_, &cluster_,
                     [](const std::string& what) { ADD_FAILURE() << what; }};
};

struct DamageCase {
  std::string line;
  bool down = false;  // the node, when it is damaged
};
void PrintTo(const DamageCase& damage, std::ostream* out) { *out << damage.line; }

// Method: a node's disk is damaged while clients write, and nothing is done but what the operator
// does. Oracle: all is whole again, and then one of the other nodes can be missed: every
// acknowledged write is read.
class NodeRepairTest : public testing::TestWithParam<DamageCase>, protected RepairedNodes {};

TEST_P(NodeRepairTest, AllIsMadeGoodAndNothingIsLost) {
  if (GetParam().down) {
    cluster_.Crash(2, CrashKind::kPowerLoss);
  }
  Inject(GetParam().line);
  ASSERT_EQ(cluster_.damage().node, 2u);
  WriteKeys(kRepairedKeyspace, kKeysBefore, "meanwhile");
  scheduler_.RunFor(seconds(3));
  const absl::Status started = cluster_.Start(2);
  ASSERT_TRUE(started.ok()) << started;
  ASSERT_TRUE(AwaitRepaired());
  cluster_.Crash(1, CrashKind::kPowerLoss);
  ExpectKeys(kRepairedKeyspace, kKeysBefore, "meanwhile");
}

std::vector<DamageCase> DamageCases() {
  return {{"corrupt 2 log/CURRENT cut 0.500", true},
          {"corrupt 2 log/*.sst zeroed 0.500", true},
          {"corrupt 2 data/*.sst turned 0.500", true},
          {"corrupt 2 data/*.sst zeroed 0.500", false},
          {"corrupt 2 data/MANIFEST-* cut 0.900", true},
          {"corrupt 2 log/*.log cut 0.000"},
          {"corrupt 2 log/*.log cut 0.700"},
          {"corrupt 2 log/*.log turned 0.300"},
          {"lie-sync 2 worst 2000"},
          {"lie-sync 2 holes 2000"}};
}
INSTANTIATE_TEST_SUITE_P(Damages, NodeRepairTest, testing::ValuesIn(DamageCases()));

class DamageBudgetTest : public testing::Test, protected RepairedNodes {};

TEST_F(DamageBudgetTest, OneDiskAtATime) {
  Inject("corrupt 2 data/IDENTITY turned 0.500");
  Inject("corrupt 3 data/IDENTITY turned 0.500");
  EXPECT_EQ(cluster_.damage().node, 2u);
  EXPECT_EQ(Met("corrupt"), 1u);
  ASSERT_TRUE(AwaitRepaired());
  Inject("corrupt 3 data/IDENTITY turned 0.500");
  EXPECT_EQ(cluster_.damage().node, 3u);
}

// A second empty disk would be a second loss, while groups still count on what the first one had.
TEST_F(DamageBudgetTest, ANewDiskIsKeptThoughAnFsyncFailsOnIt) {
  Inject("corrupt 2 data/IDENTITY turned 0.500");
  ASSERT_TRUE(cluster_.Replace(2).ok());
  const auto own_id = [this] { return cluster_.node(2)->identity().node_id; };
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return !own_id().IsZero(); }, seconds(30)));
  const NodeId joined_as = own_id();
  Inject("fail-sync 2 1");
  ASSERT_TRUE(
      scheduler_.RunUntilTrue([this] { return !cluster_.node(2)->health().ready(); }, seconds(30)));
  ASSERT_EQ(cluster_.damage().node, 2u);
  ASSERT_TRUE(AwaitRepaired());
  EXPECT_EQ(cluster_.counts().nodes_replaced, 1u);
  EXPECT_EQ(own_id().value(), joined_as.value());
  ExpectKeys(kRepairedKeyspace, kKeysBefore, "before");
}

TEST_F(DamageBudgetTest, NothingElseGoesWrongWhileOnlyOthersKnowWhatIsLost) {
  Inject("isolate 1");
  Inject("corrupt 2 log/*.log cut 0.500");
  EXPECT_TRUE(network_.CanPass(SimCluster::AddressOf(1), SimCluster::AddressOf(3)));
  Inject("crash 1 power");
  Inject("isolate 1");
  EXPECT_TRUE(cluster_.HoldsBack(*ParseFault("at 0s isolate 1")));
  EXPECT_FALSE(cluster_.HoldsBack(*ParseFault("at 0s restart 1")));
  EXPECT_TRUE(cluster_.IsRunning(1));
  EXPECT_TRUE(network_.CanPass(SimCluster::AddressOf(1), SimCluster::AddressOf(3)));
  ASSERT_TRUE(
      scheduler_.RunUntilTrue([this] { return !cluster_.damage().undisturbed; }, seconds(30)));
  Inject("crash 1 power");
  EXPECT_FALSE(cluster_.IsRunning(1));
}

// Method: every node loses a record of another partition, of its data or of its log. Oracle: what
// is read meanwhile is right or refused; all is whole in the end, and nothing is lost.
TEST_F(DamageBudgetTest, EachNodeIsDamagedInAnotherPartition) {
  for (const std::string store : {"data", "log"}) {
    Inject("corrupt-each " + store + "/*.sst");
    EXPECT_GT(cluster_.damage().node, 0u) << store;
    EXPECT_EQ(cluster_.damage().others.size(), 2u) << store;
    StartAll();
    for (int i = 0; i < kKeysBefore; ++i) {
      const client::GetResult read = Read(kRepairedKeyspace, KeyOf(i), seconds(1));
      EXPECT_TRUE(!read.ok() || read.value == ValueOf("before", i)) << i;
    }
    ASSERT_TRUE(AwaitRepaired()) << store;
    ExpectKeys(kRepairedKeyspace, kKeysBefore, "before");
  }
  EXPECT_EQ(repair_.repaired(), 6u);
  EXPECT_GT(repair_.quarantined(), 0u);
}

// A disk whose end nobody remembers is no disk that may be cut.
TEST_F(DamageBudgetTest, WhatOnlyOthersKnowIsNotLostWhileOneIsDown) {
  cluster_.Crash(1, CrashKind::kPowerLoss);
  Inject("corrupt 2 log/*.log cut 0.500");
  Inject("lie-sync 2 worst 500");
  EXPECT_EQ(cluster_.damage().node, 0u);
}

}  // namespace
}  // namespace quorate::sim
