#ifndef TESTS_SIM_CLUSTER_REGIONAL_NODES_H_
#define TESTS_SIM_CLUSTER_REGIONAL_NODES_H_

#include <chrono>
#include <string>

#include "tests/sim/cluster/sim_regions.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {

// Whole nodes in the three regions of sim_regions.h.
class RegionalNodes : public WholeNodes {
 protected:
  static constexpr Duration kUsToEu = std::chrono::milliseconds(60);
  static constexpr Duration kToAp = std::chrono::milliseconds(150);
  // What disks and the network within a region may add.
  static constexpr Duration kLocal = std::chrono::milliseconds(25);

  RegionalNodes(uint64_t seed, uint32_t nodes) : WholeNodes(seed, nodes) {
    for (uint32_t machine = 1; machine <= nodes; ++machine) {
      network_.SetRegion(SimCluster::AddressOf(machine), RegionOfMachine(machine));
      cluster_.SetZone(machine, ZoneOfMachine(machine));
    }
  }

  // Starts the delays, and waits until the nodes have measured them.
  void Separate(Duration us_to_eu = kUsToEu, Duration to_ap = kToAp) {
    network_.SetRoundTrip(0, 1, us_to_eu);
    network_.SetRoundTrip(0, 2, to_ap);
    network_.SetRoundTrip(1, 2, to_ap);
    scheduler_.RunFor(std::chrono::seconds(20));
  }
  // Call Found first.
  void Create(const std::string& name, const client::Policy& policy) {
    const auto created = Await<client::CreateKeyspaceResult>(
        [&](auto done) { client_.core().CreateKeyspace(name, policy, {}, done); });
    EXPECT_TRUE(created.ok()) << created.status;
  }
  [[nodiscard]] GroupId GroupOf(const std::string& keyspace, int partition = 0) const {
    return GroupId(cluster_.NewestView()->keyspace(keyspace)->partitions(partition).group_id());
  }
  // Returns its machine, or 0.
  uint32_t LeaderOf(GroupId group) {
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      Node* const node = cluster_.node(machine);
      if (node != nullptr && node->replica_host()->LeaderOf(group) == node->identity().node_id) {
        return machine;
      }
    }
    return 0;
  }
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_REGIONAL_NODES_H_
