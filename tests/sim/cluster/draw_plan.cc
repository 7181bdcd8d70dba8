#include "tests/sim/cluster/draw_plan.h"

#include <algorithm>
#include <array>

#include "common/random.h"
#include "tests/sim/cluster/by_time.h"
#include "tests/sim/cluster/fault_draw.h"
#include "tests/sim/cluster/lasting_fault.h"
#include "tests/sim/cluster/sim_regions.h"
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
  knobs.lease = Chance(random, 0.3) ? 1 : 0;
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
  knobs.unrouted = Chance(random, 0.35) ? 1 : 0;
  knobs.workers = 1 + UniformBelow(random, 3);
  knobs.apply_loops = 1 + UniformBelow(random, knobs.workers);
  knobs.readers = uint64_t{1} << UniformBelow(random, 4);
  // Data beyond memory: most of it is in files, and the cache holds a few blocks at most.
  if (Chance(random, 0.3)) {
    knobs.write_buffer_bytes = 64 << 10;
    knobs.cache_bytes = Chance(random, 0.5) ? 1 : 32 << 10;
    knobs.read_delay_us = UniformBelow(random, 2000);
  }
  knobs.relay = Chance(random, 0.8) ? 1 : 0;
  knobs.chunk_bytes = Chance(random, 0.25) ? 4096 : 0;
  knobs.reclaims = Chance(random, 0.5) ? 1 : 0;
  return knobs;
}

using Kinds = std::vector<const WorkloadKind*>;

bool FitsSettings(const WorkloadKind& kind, const PlanOptions& options) {
  return std::ranges::none_of(kind.knobs, [&options](const auto& knob) {
    return std::ranges::any_of(options.settings, [&knob](const auto& said) {
      return said.first == knob.first && said.second != knob.second;
    });
  });
}

// Two to four that share the clients' time, and each of the others by its share.
Kinds DrawKinds(const PlanOptions& options, SeededRandom random) {
  Kinds sharing;
  Kinds paced;
  for (const WorkloadKind& kind : WorkloadKinds()) {
    const bool comes = Chance(random, kind.share) && FitsSettings(kind, options);
    if (comes && std::ranges::none_of(paced, [&kind](const WorkloadKind* other) {
          return std::ranges::count(other->excludes, kind.name) > 0;
        })) {
      (kind.gap > Duration(0) ? paced : sharing).push_back(&kind);
    }
  }
  for (const size_t wanted = 2 + UniformBelow(random, 3); sharing.size() > wanted;) {
    sharing.erase(sharing.begin() + static_cast<ptrdiff_t>(UniformBelow(random, sharing.size())));
  }
  sharing.insert(sharing.end(), paced.begin(), paced.end());
  return sharing;
}

Kinds NamedKinds(std::vector<std::string> names) {
  if (names.size() == 1) {
    const std::vector<std::string>& brought = FindWorkload(names.front())->brings;
    names.insert(names.end(), brought.begin(), brought.end());
  }
  Kinds named;
  for (const WorkloadKind& kind : WorkloadKinds()) {
    if (std::ranges::count(names, kind.name) > 0) {
      named.push_back(&kind);
    }
  }
  return named;
}

// What was said comes last, and so counts.
absl::Status SetKnobs(const Kinds& kinds, const PlanOptions& options, SeededRandom random,
                      Knobs* knobs) {
  absl::Status status;
  for (const WorkloadKind* kind : kinds) {
    for (const auto& [name, value] : kind->knobs) {
      status.Update(SetKnob(name, value, knobs));
    }
    for (const auto& [name, values] : kind->drawn_knobs) {
      status.Update(SetKnob(name, values[UniformBelow(random, values.size())], knobs));
    }
  }
  if (options.workloads.empty()) {
    // The slowest disks serve about three workloads. With more, their queues would only grow.
    knobs->read_delay_us = knobs->read_delay_us * 3 / std::max<size_t>(kinds.size(), 3);
    knobs->advice = 1;
    knobs->machines_lost = Chance(random, knobs->regions != 0 ? 0.6 : 0.25)
                               ? 1 + UniformBelow(random, knobs->nodes - 1)
                               : 0;
    knobs->recover_all = Chance(random, 0.6) ? 1 : 0;
    knobs->round_trip_ms =
        Chance(random, knobs->regions != 0 ? 0.8 : 0.1) ? 12 + UniformBelow(random, 20) : 0;
    // A watch gets one page for each round trip, and with smaller ones would only fall behind.
    if (knobs->round_trip_ms > 0 && knobs->watch_page_bytes > 0) {
      knobs->watch_page_bytes = std::max<uint64_t>(knobs->watch_page_bytes, 2000);
    }
    knobs->older_release = Chance(random, 0.15) ? 1 : 0;
  }
  for (const auto& [name, value] : options.settings) {
    status.Update(SetKnob(name, value, knobs));
  }
  return status;
}

// Returns the kind of the run's lasting fault, or "". Takes those that were named out of `kinds`.
std::string_view DrawLastingKind(bool is_mixed, SeededRandom random,
                                 std::vector<std::string>* kinds) {
  std::vector<std::string_view> allowed;
  const bool is_drawn = is_mixed && kinds->empty() && Chance(random, 0.75);
  for (const std::string_view name : kLastingFaultKinds) {
    if (std::erase(*kinds, name) > 0 || is_drawn) {
      allowed.push_back(name);
    }
  }
  return allowed.empty() ? "" : allowed[UniformBelow(random, allowed.size())];
}

std::vector<Operation> DrawOperations(const Kinds& kinds, const Knobs& knobs,
                                      SimScheduler* streams) {
  SeededRandom random = streams->RandomFor("workloads");
  WorkloadMix mix{.length = seconds(knobs.seconds),
                  .timeout_max = Chance(random, 0.3) ? seconds(1) : seconds(3),
                  .nodes = static_cast<uint32_t>(knobs.nodes),
                  .late_nodes = static_cast<uint32_t>(knobs.late_nodes),
                  .partitions = static_cast<uint32_t>(knobs.partitions)};
  std::vector<uint64_t> weights;
  uint64_t total = 0;
  for (const WorkloadKind* kind : kinds) {
    weights.push_back(1 + UniformBelow(random, 4));
    total += kind->gap > Duration(0) ? 0 : weights.back();
  }
  std::vector<Operation> operations;
  for (size_t i = 0; i < kinds.size(); ++i) {
    mix.gap = kinds[i]->gap > Duration(0) ? kinds[i]->gap : Duration(kGap * total / weights[i]);
    std::vector<Operation> more = kinds[i]->draw(mix, streams->RandomFor(kinds[i]->name));
    operations.insert(operations.end(), std::make_move_iterator(more.begin()),
                      std::make_move_iterator(more.end()));
  }
  SortByTime(&operations);
  return operations;
}

}  // namespace

absl::StatusOr<RunPlan> DrawPlan(const PlanOptions& options) {
  for (const std::string& name : options.workloads) {
    if (FindWorkload(name) == nullptr) {
      return absl::InvalidArgumentError("no such workload: " + name);
    }
  }
  SimScheduler streams(options.seed);
  const bool is_mixed = options.workloads.empty();
  const Kinds kinds =
      is_mixed ? DrawKinds(options, streams.RandomFor("mixture")) : NamedKinds(options.workloads);
  RunPlan plan;
  plan.knobs = DrawKnobs(options.seed, streams.RandomFor("knobs"));
  if (absl::Status set =
          SetKnobs(kinds, options, streams.RandomFor("knobs of a workload"), &plan.knobs);
      !set.ok()) {
    return set;
  }
  const uint64_t calm = plan.knobs.seconds > 2 * kCalmSeconds ? kCalmSeconds : 0;
  FaultMixOptions mix{
      .nodes = static_cast<uint32_t>(plan.knobs.nodes),
      .partitions = static_cast<uint32_t>(plan.knobs.partitions),
      .length = seconds(plan.knobs.seconds - calm),
      .lease = plan.knobs.lease != 0 || std::ranges::any_of(kinds, &WorkloadKind::holds_locks),
      .judges_time = std::ranges::any_of(kinds, &WorkloadKind::judges_time),
      .moves = plan.knobs.nodes > 3,
      .buffered = plan.knobs.buffered != 0,
      .regions = plan.knobs.regions != 0,
      .kinds = options.fault_kinds};
  if (mix.kinds.empty() && options.workloads.size() == 1) {
    mix.kinds = FindWorkload(options.workloads.front())->faults;
  }
  const std::string_view lasting =
      DrawLastingKind(is_mixed, streams.RandomFor("lasting kind"), &mix.kinds);
  auto faults = DrawFaults(mix, streams.RandomFor("faults"));
  if (!faults.ok()) {
    return faults.status();
  }
  plan.faults = std::move(*faults);
  for (Fault& fault : plan.faults) {
    if (mix.regions && fault.kind == FaultKind::kSplit) {
      fault.nodes = MachinesIn(RegionOfMachine(fault.nodes.front()), mix.nodes);
    }
  }
  // It is among the other faults, since its restarts would end a lasting one early.
  if (plan.knobs.older_release != 0) {
    SeededRandom random = streams.RandomFor("upgrade");
    plan.faults.push_back(
        {.at = milliseconds(UniformBelow(random, 1000 * (plan.knobs.seconds - calm))),
         .kind = FaultKind::kUpgrade});
    SortByTime(&plan.faults);
  }
  if (!lasting.empty() && mix.nodes >= 3) {
    AddLastingFault(lasting, mix, streams.RandomFor("lasting fault"), &plan.faults);
    plan.knobs.seconds += kLastingFaultTime.count();
  }
  plan.operations = DrawOperations(kinds, plan.knobs, &streams);
  return plan;
}

}  // namespace quorate::sim
