// Each fault of a schedule, on whole nodes: it meets whom it names, and after HealAll nothing of it
// is left.
#include <gtest/gtest.h>

#include <string>

#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kFaultyKeyspace[] = "faulty";

// A second base of fixtures, beside gtest's.
class FaultyNodes : protected WholeNodes {
 protected:
  FaultyNodes() : WholeNodes(/*seed=*/1, /*nodes=*/4) {
    Found(kFaultyKeyspace, 2);
    scheduler_.RunFor(seconds(5));  // the meta group gets its three voters
    scheduler_.SetAfterEvent([this] { cluster_.CollectArmedCrashes(); });
  }
  ~FaultyNodes() { scheduler_.SetAfterEvent(nullptr); }

  void Inject(const std::string& line) {
    const auto fault = ParseFault("at 0s " + line);
    ASSERT_TRUE(fault.ok()) << fault.status();
    const absl::Status injected = cluster_.Inject(*fault);
    EXPECT_TRUE(injected.ok()) << injected;
  }
  uint64_t Met(const std::string& line) {
    const auto& injected = cluster_.counts().injected;
    const auto found = injected.find(line.substr(0, line.find(' ')));
    return found == injected.end() ? 0 : found->second;
  }
};

class FaultInjectionTest : public testing::Test, protected FaultyNodes {};
class EachFaultTest : public testing::TestWithParam<const char*>, protected FaultyNodes {};

TEST_P(EachFaultTest, MeetsSomebodyAndIsHealed) {
  const std::string line = GetParam();
  if (line.starts_with("restart-crash")) {
    cluster_.Crash(2, CrashKind::kPowerLoss);
  }
  Inject(line);
  EXPECT_EQ(Met(line), 1u);
  for (int i = 0; i < 10; ++i) {
    Write(kFaultyKeyspace, KeyOf(i), "meanwhile", milliseconds(500));
  }
  const absl::Status healed = cluster_.HealAll();
  ASSERT_TRUE(healed.ok()) << healed;
  scheduler_.RunFor(seconds(4));
  WriteKeys(kFaultyKeyspace, 10, "after");
  ExpectKeys(kFaultyKeyspace, 10, "after");
  const uint64_t lost = network_.counts().lost;
  scheduler_.RunFor(seconds(2));
  EXPECT_EQ(network_.counts().lost, lost);
  for (uint32_t node = 1; node <= cluster_.size(); ++node) {
    EXPECT_TRUE(cluster_.IsRunning(node));
  }
}

INSTANTIATE_TEST_SUITE_P(
    AllFaults, EachFaultTest,
    testing::Values("crash 2 power", "crash leader:1 worst", "crash 2 holes", "crash-at-disk 2 17",
                    "crash-at-send 2 17", "stop 2 power", "restart-crash 2 17", "isolate leader:0",
                    "strand 2", "split 1,2", "bridge 3", "ring 3,1,4,2", "chain 3,1,4,2", "cut 1 3",
                    "pause leader:0", "stall-read leader:0 7 900", "stall-sync 2 1 900",
                    "freeze leader:0 2000", "link 0.200 50", "link-of 1 3 1.000 0",
                    "client-link 0.100 50", "flip 0.1000", "replay 0.1000", "bandwidth 50000",
                    "wall 2 -3600", "wall-rate 2 1.50000", "rate 2 1.00400", "fail-sync 2 1",
                    "slow-sync 2 700", "fill leader:0", "io-error 2", "read-error 2 1.000",
                    "rename-error 2", "corrupt 2 data/CURRENT turned 0.500"));

TEST_F(FaultInjectionTest, TheLeaderIsWhoeverLeadsThen) {
  for (int i = 0; i < 3; ++i) {
    Inject("crash leader:0 power");
    scheduler_.RunFor(seconds(4));
    int down = 0;
    for (uint32_t node = 1; node <= 4; ++node) {
      down += cluster_.IsRunning(node) ? 0 : 1;
    }
    EXPECT_EQ(down, 1) << "the next leader is another node";
    ASSERT_TRUE(cluster_.HealAll().ok());
    scheduler_.RunFor(seconds(2));
  }
  EXPECT_EQ(Met("crash"), 3u);
}

TEST_F(FaultInjectionTest, WhatFindsNobodyIsPassedOver) {
  Inject("crash 9 power");
  Inject("crash leader:7 power");
  Inject("crash 2 power");
  Inject("crash 2 power");
  Inject("pause 2");
  EXPECT_EQ(Met("crash"), 1u);
  EXPECT_EQ(Met("pause"), 0u);
}

TEST_F(FaultInjectionTest, StrandedClientsSeeOneNodeOnly) {
  Inject("strand 1");
  const std::vector<std::string> clients = network_.Clients();
  ASSERT_FALSE(clients.empty());
  for (size_t i = 0; i < clients.size(); ++i) {
    for (uint32_t node = 1; node <= 4; ++node) {
      EXPECT_EQ(network_.CanPass(clients[i], SimCluster::AddressOf(node)),
                (i % 2 == 1) == (node == 1));
    }
  }
}

}  // namespace
}  // namespace quorate::sim
