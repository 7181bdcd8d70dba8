#include "tests/sim/cluster/draw_plan.h"

#include <algorithm>
#include <array>

#include "common/random.h"
#include "tests/sim/cluster/by_time.h"
#include "tests/sim/cluster/fault_draw.h"
#include "tests/sim/sim_scheduler.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Between two operations of all clients together. Half as many operations as with 7 ms, and a
// core-second sees half as many situations more: elections, restarts, unknown outcomes, repairs.
constexpr Duration kGap = milliseconds(14);
// After the last fault clients go on, and what it left behind meets work.
constexpr uint64_t kCalmSeconds = 10;

Knobs DrawKnobs(uint64_t seed, SeededRandom random) {
  Knobs knobs{.seed = seed};
  // More nodes than replicas: then replicas move.
  constexpr std::array<uint64_t, 10> kNodes = {3, 3, 3, 3, 3, 3, 4, 4, 4, 5};
  knobs.nodes = kNodes[UniformBelow(random, kNodes.size())];
  knobs.partitions = uint64_t{1} << UniformBelow(random, 4);
  knobs.lease = Chance(random, 0.85) ? 1 : 0;
  // Off; as nodes do by default, which lets only what no client asks for go quiet; or so short that
  // groups fall asleep between two operations.
  // These come most often, since it takes a fault in such a moment for a quiet leader to be
  // deposed.
  constexpr std::array<uint64_t, 8> kQuiet = {0, 5'000, 300, 300, 300, 25, 25, 25};
  knobs.quiet_after_ms = kQuiet[UniformBelow(random, kQuiet.size())];
  knobs.buffered = Chance(random, 0.05) ? 1 : 0;
  knobs.log_keep_bytes = Chance(random, 0.4) ? 4096 : 0;
  if (Chance(random, 0.2)) {
    knobs.election_ms = 200;
  }
  if (Chance(random, 0.1)) {
    knobs.open_writes_max = 3;
  }
  if (Chance(random, 0.4)) {
    knobs.dead_node = 1 + UniformBelow(random, knobs.nodes);
  }
  // All that a node has is sent again within seconds, as agreement after the faults demands.
  if (knobs.log_keep_bytes > 0 && Chance(random, 0.7)) {
    knobs.snapshot_rate = 128 << 10;
  }
  if (Chance(random, 0.4)) {
    knobs.repair = 0;
  }
  knobs.unrouted = Chance(random, 0.2) ? 1 : 0;
  knobs.workers = 1 + UniformBelow(random, 3);
  knobs.apply_loops = 1 + UniformBelow(random, knobs.workers);
  knobs.readers = uint64_t{1} << UniformBelow(random, 4);
  // Data beyond memory: most of it is in files, and the cache holds a few blocks at most.
  if (Chance(random, 0.3)) {
    knobs.write_buffer_bytes = 64 << 10;
    knobs.cache_bytes = Chance(random, 0.5) ? 1 : 32 << 10;
    knobs.read_delay_us = UniformBelow(random, 2000);
  }
  return knobs;
}

// Null: the workloads of the run are drawn, or all are named.
const WorkloadKind* GuestOf(const PlanOptions& options) {
  const WorkloadKind* const alone =
      options.workloads.size() == 1 ? FindWorkload(options.workloads.front()) : nullptr;
  return alone != nullptr && !alone->instead_of.empty() ? alone : nullptr;
}

// Two to four that share the clients' time by weight, and those that have their own pace.
std::vector<Operation> DrawOperations(const PlanOptions& options, const Knobs& knobs,
                                      SimScheduler* streams) {
  SeededRandom random = streams->RandomFor("workloads");
  WorkloadMix mix{.length = seconds(knobs.seconds),
                  .timeout_max = Chance(random, 0.3) ? seconds(1) : seconds(3),
                  .nodes = static_cast<uint32_t>(knobs.nodes),
                  .late_nodes = static_cast<uint32_t>(knobs.late_nodes),
                  .partitions = static_cast<uint32_t>(knobs.partitions)};
  const WorkloadKind* const guest = GuestOf(options);
  const bool drawn = options.workloads.empty() || guest != nullptr;
  std::vector<std::pair<const WorkloadKind*, uint64_t>> sharing;
  std::vector<const WorkloadKind*> chosen;
  for (const WorkloadKind& kind : WorkloadKinds()) {
    const bool named = std::find(options.workloads.begin(), options.workloads.end(), kind.name) !=
                       options.workloads.end();
    if (named ||
        (drawn && kind.share > 0 && (guest == nullptr || guest->instead_of != kind.name))) {
      chosen.push_back(&kind);
    }
  }
  uint64_t total = 0;
  for (const WorkloadKind* kind : chosen) {
    const uint64_t weight = 1 + UniformBelow(random, 4);
    if (kind->gap > Duration(0)) {
      continue;
    }
    sharing.emplace_back(kind, weight);
    total += weight;
  }
  const size_t wanted = 2 + UniformBelow(random, 3);
  while (drawn && sharing.size() > wanted) {
    const auto out = sharing.begin() + static_cast<ptrdiff_t>(UniformBelow(random, sharing.size()));
    total -= out->second;
    sharing.erase(out);
  }
  std::vector<Operation> operations;
  const auto draw = [&](const WorkloadKind& kind, Duration gap) {
    mix.gap = gap;
    std::vector<Operation> more = kind.draw(mix, streams->RandomFor(kind.name));
    operations.insert(operations.end(), std::make_move_iterator(more.begin()),
                      std::make_move_iterator(more.end()));
  };
  for (const auto& [kind, weight] : sharing) {
    draw(*kind, kGap * total / weight);
  }
  for (const WorkloadKind* kind : chosen) {
    const bool comes = !drawn || kind == guest || Chance(random, kind->share);
    if (kind->gap > Duration(0) && comes) {
      draw(*kind, kind->gap);
    }
  }
  SortByTime(&operations);
  return operations;
}

// A run for one workload is as that one wants it, but for what was said.
PlanOptions WithWhatItIsFor(const PlanOptions& said) {
  const WorkloadKind& kind = *FindWorkload(said.workloads.front());
  PlanOptions options = said;
  if (said.fault_kinds.empty()) {
    options.fault_kinds = kind.faults;
  }
  if (!kind.together_with.empty()) {
    options.workloads.emplace_back(kind.together_with);
  }
  options.settings.insert(options.settings.begin(), kind.knobs.begin(), kind.knobs.end());
  SeededRandom random = SimScheduler(said.seed).RandomFor("knobs of a workload");
  for (const auto& [name, values] : kind.drawn_knobs) {
    options.settings.emplace(options.settings.begin(), name,
                             values[UniformBelow(random, values.size())]);
  }
  return options;
}

}  // namespace

absl::StatusOr<RunPlan> DrawPlan(const PlanOptions& said) {
  for (const std::string& name : said.workloads) {
    if (FindWorkload(name) == nullptr) {
      return absl::InvalidArgumentError("no such workload: " + name);
    }
  }
  const PlanOptions options = said.workloads.size() == 1 ? WithWhatItIsFor(said) : said;
  SimScheduler streams(options.seed);
  RunPlan plan;
  plan.knobs = DrawKnobs(options.seed, streams.RandomFor("knobs"));
  for (const auto& [name, value] : options.settings) {
    if (absl::Status set = SetKnob(name, value, &plan.knobs); !set.ok()) {
      return set;
    }
  }
  const uint64_t calm = plan.knobs.seconds > 2 * kCalmSeconds ? kCalmSeconds : 0;
  auto faults = DrawFaults({.nodes = static_cast<uint32_t>(plan.knobs.nodes),
                            .partitions = static_cast<uint32_t>(plan.knobs.partitions),
                            .length = seconds(plan.knobs.seconds - calm),
                            .lease = plan.knobs.lease != 0,
                            .moves = plan.knobs.nodes > 3,
                            .buffered = plan.knobs.buffered != 0,
                            .kinds = options.fault_kinds},
                           streams.RandomFor("faults"));
  if (!faults.ok()) {
    return faults.status();
  }
  plan.faults = std::move(*faults);
  plan.operations = DrawOperations(options, plan.knobs, &streams);
  return plan;
}

}  // namespace quorate::sim
