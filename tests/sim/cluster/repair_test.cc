// Owners of quorum partitions become equal by themselves.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "fmt/format.h"
#include "server/node.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kRepaired[] = "repaired";

class RepairTest : public testing::Test, protected WholeNodes {
 protected:
  RepairTest() : WholeNodes(17, 4) { Found("first", 1); }

  uint64_t SumOn(uint32_t machine) {
    const auto replicas = ReplicasOn(machine, kRepaired);
    return replicas.size() == 1 ? replicas[0].checksum : 0;
  }
  void CreateRepaired() {
    client::Policy policy;
    policy.replication = client::Replication::kQuorum;
    policy.partitions = 1;
    policy.read_quorum = policy.write_quorum = client::QuorumSize::kOne;
    ASSERT_TRUE(Await<client::CreateKeyspaceResult>([&](auto done) {
                  client_.core().CreateKeyspace(kRepaired, policy, {}, done);
                }).ok());
    scheduler_.RunFor(seconds(2));
  }
  // One key after the other, until the test ends.
  void WriteOn(int writer, int number) {
    client_.core().Put(kRepaired, fmt::format("{}/{}", writer, number), "v", {},
                       [this, writer, number](const client::WriteResult& /*written*/) {
                         if (writing_) {
                           WriteOn(writer, number + 1);
                         }
                       });
  }
  // Of keys, in the present lives of all nodes.
  uint64_t PagesRead() {
    uint64_t pages = 0;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      pages +=
          cluster_.machine(machine)
              .runtime()
              .metrics
              ->CounterFamily({.name = "quorate_reads_total", .help = "", .labels = {"served_by"}})
              .With({"page"})
              .value();
    }
    return pages;
  }

  bool writing_ = true;
};

// Method: the only node that a new owner could come to is down, so the move stays open. Oracle: the
// owner that was away when something was written gets it all the same.
TEST_F(RepairTest, OwnersBecomeEqualWhileAMoveIsOpen) {
  CreateRepaired();
  std::vector<uint32_t> owners;
  uint32_t other = 0;
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    ReplicasOn(machine, kRepaired).empty() ? void(other = machine) : owners.push_back(machine);
  }
  ASSERT_EQ(owners.size(), 3u);
  client::PartitionMove move{
      .keyspace = kRepaired, .partition = 0, .from_node = IdOf(owners[2]), .to_node = IdOf(other)};
  cluster_.Crash(owners[1], CrashKind::kPowerLoss);
  WriteKeys(kRepaired, 10, "v");
  const auto moved = Await<client::MovePartitionResult>(
      [&](auto done) { client_.core().MovePartition(move, /*cancel=*/false, {}, done); });
  ASSERT_TRUE(moved.ok()) << moved.status;
  cluster_.Crash(other, CrashKind::kPowerLoss);
  ASSERT_TRUE(cluster_.Start(owners[1]).ok());
  scheduler_.RunFor(seconds(15));
  const auto view = cluster_.node(owners[0])->cluster_view();
  EXPECT_GT(view->keyspace(kRepaired)->partitions(0).coming_size(), 0) << "the move is through";
  EXPECT_NE(SumOn(owners[1]), 0u);
  EXPECT_EQ(SumOn(owners[1]), SumOn(owners[0]));
}

// A request starts a sweep within 500 ms, which then waits 800 ms for the other owner.
TEST_F(RepairTest, ARequestDuringASweepCausesAnother) {
  CreateRepaired();
  const std::string owner = SimCluster::AddressOf(ReplicasOn(1, kRepaired).empty() ? 2 : 1);
  network_.SetDefaultRule({.delay_min = milliseconds(400), .delay_max = milliseconds(400)});
  uint64_t total = 0;
  const auto bytes_sent_for = [&](int requests) {
    for (int i = 0; i < requests; ++i) {
      client_.core().RunRepair(owner, kRepaired, {}, [](const auto& /*result*/) {});
      scheduler_.RunFor(milliseconds(600));
    }
    scheduler_.RunFor(seconds(6));
    const auto status = Await<client::RepairStatusResult>(
        [&](auto done) { client_.core().GetRepairStatus(owner, kRepaired, {}, done); });
    const uint64_t before = total;
    total = status.progress.at(0).bytes + status.progress.at(1).bytes;
    return total - before;
  };
  bytes_sent_for(1);  // after this, no periodic sweep is due
  const uint64_t two_sweeps = bytes_sent_for(1);
  EXPECT_GT(bytes_sent_for(2), two_sweeps * 5 / 4);
}

// Method: eight clients write all the time over links of up to 50 ms, so that some write is on its
// way to some owner at every moment. Oracle: nobody reads a key to compare owners. Then one owner
// misses writes, and gets them while the clients go on: for that a few pages of keys are read.
TEST_F(RepairTest, WhatIsOnItsWayIsNotSearchedFor) {
  CreateRepaired();
  network_.SetDefaultRule({.delay_min = milliseconds(5), .delay_max = milliseconds(50)});
  for (int writer = 0; writer < 8; ++writer) {
    WriteOn(writer, 0);
  }
  scheduler_.RunFor(seconds(5));
  const uint64_t before = PagesRead();
  scheduler_.RunFor(seconds(20));
  EXPECT_EQ(PagesRead(), before);

  uint32_t owner = 1;
  while (ReplicasOn(owner, kRepaired).empty()) {
    ++owner;
  }
  cluster_.Crash(owner, CrashKind::kProcess);
  scheduler_.RunFor(seconds(5));
  ASSERT_TRUE(cluster_.Start(owner).ok());
  const uint64_t started = PagesRead();
  scheduler_.RunFor(seconds(50));
  EXPECT_GT(cluster_.Sum("quorate_repair_keys_total"), 100U);
  EXPECT_GT(PagesRead(), started);
  EXPECT_LT(PagesRead(), started + 40);
  writing_ = false;
  scheduler_.RunFor(seconds(5));
}

}  // namespace
}  // namespace quorate::sim
