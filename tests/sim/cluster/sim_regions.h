// The three regions of a simulated cluster: machines 1, 4 and 7 are in us, 2, 5 and 8 in eu, and
// 3, 6 and 9 in ap. Clients are in us, unless they are put elsewhere.
#ifndef TESTS_SIM_CLUSTER_SIM_REGIONS_H_
#define TESTS_SIM_CLUSTER_SIM_REGIONS_H_

#include <array>
#include <cstdint>
#include <string>
#include <vector>

namespace quorate::sim {

// In the order of SimNetwork's numbers for them.
inline constexpr std::array kRegionNames = {"us", "eu", "ap"};

[[nodiscard]] inline uint32_t RegionOfMachine(uint32_t machine) { return (machine - 1) % 3; }

[[nodiscard]] inline std::string ZoneOfMachine(uint32_t machine) {
  return kRegionNames.at(RegionOfMachine(machine)) + ("/" + std::to_string(machine));
}

[[nodiscard]] inline std::vector<uint32_t> MachinesIn(uint64_t region, uint32_t of_machines) {
  std::vector<uint32_t> machines;
  for (auto machine = static_cast<uint32_t>(region + 1); machine <= of_machines; machine += 3) {
    machines.push_back(machine);
  }
  return machines;
}

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_SIM_REGIONS_H_
