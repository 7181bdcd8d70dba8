#ifndef TESTS_SIM_CLUSTER_REGIONAL_NODES_H_
#define TESTS_SIM_CLUSTER_REGIONAL_NODES_H_

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <string>

#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {

// Whole nodes in three regions: machines 1, 4 and 7 are in us, like the client, 2, 5 and 8 in eu,
// and 3, 6 and 9 in ap.
class RegionalNodes : public WholeNodes {
 protected:
  static constexpr Duration kUsToEu = std::chrono::milliseconds(60);
  static constexpr Duration kToAp = std::chrono::milliseconds(150);

  RegionalNodes(uint64_t seed, uint32_t nodes) : WholeNodes(seed, nodes) {
    constexpr std::array kNames = {"us", "eu", "ap"};
    for (uint32_t machine = 1; machine <= nodes; ++machine) {
      network_.SetRegion(SimCluster::AddressOf(machine), RegionOf(machine));
      cluster_.SetZone(machine, fmt::format("{}/{}", kNames.at(RegionOf(machine)), machine));
    }
  }

  static uint32_t RegionOf(uint32_t machine) { return (machine - 1) % 3; }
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
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_REGIONAL_NODES_H_
