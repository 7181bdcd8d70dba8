// Nine nodes in three regions, a client in each, and one keyspace that names its regions.
#ifndef TESTS_SIM_CLUSTER_PLACED_NODES_H_
#define TESTS_SIM_CLUSTER_PLACED_NODES_H_

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster/regional_nodes.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/workloads/regions_workload.h"
#include "tools/kvctl/admin/disaster_recovery.h"
#include "tools/kvctl/admin/health.h"

namespace quorate::sim {

class PlacedNodes : public testing::Test, protected RegionalNodes {
 protected:
  enum Region : uint8_t { kUs, kEu, kAp };
  static constexpr char kPlaced[] = "placed";
  static constexpr std::chrono::seconds kSecond{1};

  PlacedNodes() : RegionalNodes(76, 9) {
    cluster_.SetRelays(true);
    cluster_.replication().log_keep_bytes = 4096;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      cluster_.machine(machine).disk().SetSize(uint64_t{1} << 40);
    }
    Found("k", 1);
    for (const Region region : {kUs, kEu, kAp}) {
      network_.SetRegion(kRegionNames.at(region), region);
      users_.push_back(std::make_unique<SimClient>(&scheduler_, &network_, &cluster_,
                                                   kRegionNames.at(region), cluster_.Addresses(),
                                                   region, kRegionNames.at(region)));
    }
  }

  void Begin(const client::Policy& policy) {
    Create(kPlaced, policy);
    Separate();
  }
  kv::v1::Keyspace Current() { return *cluster_.NewestView()->keyspace(kPlaced); }
  uint64_t IdOn(uint32_t machine) { return cluster_.node(machine)->identity().node_id.value(); }

  client::WriteResult PutIn(Region region, const std::string& key, const std::string& value = "v",
                            const client::WriteOptions& options = {}) {
    return Await<client::WriteResult>(
        [&](auto done) { users_[region]->core().Put(kPlaced, key, value, options, done); });
  }
  client::GetResult GetIn(Region region, const std::string& key,
                          const client::ReadOptions& options = {}) {
    return Await<client::GetResult>(
        [&](auto done) { users_[region]->core().Get(kPlaced, key, options, done); });
  }
  // Returns the longest time of the call for 20 keys, once the client knows its way.
  template <class Call>
  Duration Slowest(const Call& call) {
    Duration slowest{};
    for (int i = 0; i < 40; ++i) {
      const MonotonicTime began = scheduler_.Now();
      EXPECT_EQ(call(KeyOf(i % 20)).status, absl::OkStatus());
      slowest = i < 20 ? slowest : std::max(slowest, scheduler_.Now() - began);
    }
    return slowest;
  }

  // Lists the region of each replica that a running node stores, as in "eu eu us".
  std::string Stored() {
    std::multiset<std::string> regions;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      for (size_t left = Holds(machine); left > 0; --left) {
        regions.insert(kRegionNames.at(RegionOfMachine(machine)));
      }
    }
    return fmt::format("{}", fmt::join(regions, " "));
  }
  size_t Holds(uint32_t machine) {
    return cluster_.IsRunning(machine) ? ReplicasOn(machine, kPlaced).size() : 0;
  }
  // Returns the first machine there that has a replica, or that has none.
  uint32_t MachineIn(Region region, bool with_replica = true) {
    for (const uint32_t machine : MachinesIn(region, cluster_.size())) {
      if (cluster_.IsRunning(machine) && (Holds(machine) > 0) == with_replica) {
        return machine;
      }
    }
    ADD_FAILURE() << "no such machine: " << Stored();
    return 1;
  }
  bool Eventually(const std::function<bool()>& done, Duration limit = 60 * kSecond) {
    for (const MonotonicTime end = scheduler_.Now() + limit; !done() && scheduler_.Now() < end;) {
      scheduler_.RunFor(std::chrono::milliseconds(200));
      EXPECT_THAT(judge_.Look(), testing::IsEmpty());
    }
    return done();
  }
  void AwaitStored(const std::string& regions) {
    ASSERT_TRUE(Eventually([&] { return Stored() == regions && Findings().empty(); }))
        << Stored() << Findings();
  }
  // Returns what `kvctl health` and `kvctl tasks` say, except of purges.
  std::string Findings() {
    kvctl::NodeStatuses answers;
    std::string text = std::string(kvctl::AskForHealth(link_, &answers).status.message());
    for (const kvctl::Finding& finding : kvctl::FindingsOf(answers)) {
      text += finding.health == kvctl::Health::kHealthy ? "" : "\n" + finding.text;
    }
    for (const client::ClusterTask& task : answers.tasks) {
      text += task.kind == client::ClusterTaskKind::kPurge ? "" : "\ntask: " + task.waits_for;
    }
    return text;
  }

  absl::Status Place(const client::Policy& policy) {
    kv::v1::ResizeKeyspaceRequest request;
    request.set_name(kPlaced);
    *request.mutable_regions() = RegionChangeTo(policy);
    return link_.Call(request).status();
  }
  absl::Status Move(uint32_t from, uint32_t to) {
    const client::PartitionMove move{
        .keyspace = kPlaced, .from_node = IdOn(from), .to_node = IdOn(to)};
    return Await<client::MovePartitionResult>(
               [&](auto done) { client_.core().MovePartition(move, /*cancel=*/false, {}, done); })
        .status;
  }
  absl::Status Drain(uint64_t node) {
    return Await<client::DrainNodeResult>(
               [&](auto done) { client_.core().DrainNode(node, /*undo=*/false, {}, done); })
        .status;
  }
  kvctl::Recovery RecoverAll() {
    kvctl::NodeStatuses nodes;
    EXPECT_EQ(kvctl::AskForHealth(link_, &nodes).status, absl::OkStatus());
    return kvctl::RecoverAll(link_, nodes, 0, /*dry_run=*/false);
  }
  // Returns the nodes' ids.
  std::vector<uint64_t> CrashRegion(Region region) {
    std::vector<uint64_t> ids;
    for (const uint32_t machine : MachinesIn(region, cluster_.size())) {
      ids.push_back(IdOn(machine));
      cluster_.Crash(machine, CrashKind::kPowerLoss);
    }
    scheduler_.RunFor(5 * kSecond);
    return ids;
  }
  // Cuts the links between the region's nodes and the others.
  void CutOff(Region region) {
    const Fault split{.kind = FaultKind::kSplit, .nodes = MachinesIn(region, cluster_.size())};
    ASSERT_TRUE(cluster_.Inject(split).ok());
    scheduler_.RunFor(5 * kSecond);
  }
  void Heal() { ASSERT_TRUE(cluster_.HealAll().ok()); }

  SimLink link_{&scheduler_, &client_, {.first_timeout = kTimeout, .timeout = kTimeout}};
  RegionsJudge judge_{&cluster_};
  std::vector<std::unique_ptr<SimClient>> users_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_PLACED_NODES_H_
