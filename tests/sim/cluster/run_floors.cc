#include "tests/sim/cluster/run_floors.h"

#include <algorithm>
#include <string_view>

#include "fmt/format.h"

namespace quorate::sim {
namespace {

// What a run must have seen to count. Reads and writes apart: a store that refuses every write
// still reads well.
constexpr uint64_t kSecondsMin = 60;
constexpr uint64_t kOkMin = 2000;
constexpr uint64_t kOkOfEachMin = 500;
// Of a run with few operations, as of one workload alone, a third and an eighth of them are enough.
constexpr uint64_t kPlannedPerOkOfAll = 3;
constexpr uint64_t kPlannedPerOkOfEach = 8;
// One read and one write for so many operations that a workload was to do, each workload by itself:
// a store that refuses all transactions still takes single writes.
constexpr uint64_t kPlannedPerOkMin = 50;

}  // namespace

std::vector<std::string> ShortfallsOf(
    const RunPlan& plan, const std::map<std::string, std::unique_ptr<Workload>>& workloads,
    uint64_t faults) {
  std::vector<std::string> shortfalls;
  const auto demand = [&shortfalls](std::string_view what, uint64_t seen, uint64_t least) {
    if (seen < least) {
      shortfalls.push_back(
          fmt::format("too little happened to show anything: {} {}, {} needed", seen, what, least));
    }
  };
  uint64_t reads = 0;
  uint64_t writes = 0;
  std::map<std::string, uint64_t> planned;
  std::map<std::string, uint64_t> may_write;  // an operator mostly looks
  for (const Operation& operation : plan.operations) {
    ++planned[operation.workload];
    may_write[operation.workload] += operation.words.front() == "look" ? 0 : 1;
  }
  for (const auto& [name, workload] : workloads) {
    const Tally& tally = workload->tally();
    reads += tally.reads_ok;
    writes += tally.writes_ok;
    const uint64_t least = std::max<uint64_t>(planned[name] / kPlannedPerOkMin, 1);
    demand("reads that were ok in " + name, tally.reads_ok, least);
    demand("writes that were ok in " + name, tally.writes_ok,
           std::max<uint64_t>(may_write[name] / kPlannedPerOkMin, 1));
  }
  demand("virtual seconds", plan.knobs.seconds, kSecondsMin);
  const uint64_t all = plan.operations.size();
  const uint64_t of_each = std::min(kOkOfEachMin, all / kPlannedPerOkOfEach);
  demand("operations that were ok", reads + writes, std::min(kOkMin, all / kPlannedPerOkOfAll));
  demand("reads that were ok", reads, of_each);
  demand("writes that were ok", writes, of_each);
  demand("faults", faults, kFaultsMin);
  return shortfalls;
}

}  // namespace quorate::sim
