// Plays drawn histories of fleets, or one from a file, and shrinks what fails.
//
//   fleet_soak 1 10000      these seeds
//   fleet_soak FILE         a history as fleet_history.h describes it; "-": from standard input
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <iterator>
#include <map>
#include <string>

#include "server/cluster/planning/testing/fleet_history.h"

namespace quorate::fakes {
namespace {

// How many of a kind are shrunk: each takes hundreds of runs.
constexpr int kShownOfEach = 3;

int PlayFile(const std::string& path) {
  std::ifstream file(path);
  std::istream& from = path == "-" ? std::cin : file;
  const std::string text{std::istreambuf_iterator<char>(from), {}};
  const Findings findings = Play(HistoryOf(text));
  for (const Finding& finding : findings) {
    std::cout << NameOf(finding.fault) << ": " << finding.what << "\n";
  }
  return findings.empty() ? EXIT_SUCCESS : EXIT_FAILURE;
}

int PlaySeeds(uint64_t first, uint64_t last) {
  std::map<Fault, int> failed;
  MoveTally tally;
  for (uint64_t seed = first; seed <= last; ++seed) {
    const FleetHistory history = DrawHistory(seed);
    const Findings findings = Play(history, {}, &tally);
    if (findings.empty() || ++failed[findings.back().fault] > kShownOfEach) {
      continue;
    }
    const Fault fault = findings.back().fault;
    const FleetHistory small = Shrink(history, fault);
    std::cout << "seed " << seed << ": " << NameOf(fault) << "\n" << TextOf(small);
    for (const Finding& finding : Play(small)) {
      std::cout << "  " << NameOf(finding.fault) << ": " << finding.what << "\n";
    }
    std::cout << std::endl;
  }
  int all = 0;
  for (const auto& [fault, times] : failed) {
    std::cout << NameOf(fault) << ": " << times << "\n";
    all += times;
  }
  std::cout << "replicas copied with room: " << tally.with_room.made << ", fewest "
            << tally.with_room.fewest << "; with tight disks: " << tally.with_tight_disks.made
            << ", fewest " << tally.with_tight_disks.fewest << "\n";
  std::cout << last - first + 1 << " fleets, " << all << " failed\n";
  return all == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace
}  // namespace quorate::fakes

int main(int count, char** words) {
  if (count == 2) {
    return quorate::fakes::PlayFile(words[1]);
  }
  if (count == 3) {
    return quorate::fakes::PlaySeeds(std::strtoull(words[1], nullptr, 10),
                                     std::strtoull(words[2], nullptr, 10));
  }
  std::cerr << "usage: fleet_soak FIRST_SEED LAST_SEED | fleet_soak FILE\n";
  return 2;
}
