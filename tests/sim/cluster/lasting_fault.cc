#include "tests/sim/cluster/lasting_fault.h"

#include "tests/sim/cluster/by_time.h"
#include "tests/sim/cluster/sim_cluster.h"
#include "tests/sim/cluster/sim_regions.h"

namespace quorate::sim {
namespace {

// What begins it and what ends it, without their times.
struct LastingFault {
  std::vector<Fault> begin;
  std::vector<Fault> end;
};

LastingFault DrawLasting(std::string_view kind, const FaultMixOptions& options,
                         SeededRandom* random) {
  const auto node = static_cast<uint32_t>(1 + UniformBelow(*random, options.nodes));
  const Fault crash{.kind = FaultKind::kCrash, .node = node, .crash = CrashKind::kProcess};
  const Fault restart{.kind = FaultKind::kRestart, .node = node};
  if (kind == "lasting-crash") {
    // With distant owners, the nodes that stand in for the dead one may answer first.
    if (options.nodes > 3 && Chance(*random, 0.6)) {
      return {{crash, {.kind = FaultKind::kLink, .delay_ms = Trouble::kDistantMsMax}},
              {restart, {.kind = FaultKind::kLink}}};
    }
    return {{crash}, {restart}};
  }
  if (kind == "lasting-failure") {
    const bool fills = options.buffered || Chance(*random, 0.5);
    return {{{.kind = fills ? FaultKind::kFill : FaultKind::kIoError, .node = node}},
            {crash, restart}};
  }
  if (kind == "lasting-full") {
    const double kibibytes = Chance(*random, 0.5) ? 3500 : 1000;  // full, or exhausted
    return {{{.kind = FaultKind::kSqueeze, .node = node, .number = kibibytes}},
            {{.kind = FaultKind::kSqueeze, .node = node}}};
  }
  if (kind == "lasting-slow") {
    return {{{.kind = FaultKind::kSlowSync, .node = node, .delay_ms = 150}},
            {{.kind = FaultKind::kSlowSync, .node = node}}};
  }
  if (options.regions) {
    return {
        {{.kind = FaultKind::kSplit, .nodes = MachinesIn(RegionOfMachine(node), options.nodes)}},
        {{.kind = FaultKind::kHeal}}};
  }
  const auto other =
      static_cast<uint32_t>(1 + (node + UniformBelow(*random, options.nodes - 1)) % options.nodes);
  LastingFault cut{{{.kind = FaultKind::kCut, .node = node, .other = other}},
                   {{.kind = FaultKind::kHeal}}};
  if (Chance(*random, 0.5)) {
    cut.begin.push_back({.kind = FaultKind::kCut, .node = other, .other = node});
  }
  return cut;
}

void AddAt(Duration at, std::vector<Fault> more, std::vector<Fault>* faults) {
  for (Fault& fault : more) {
    fault.at = at;
    faults->push_back(std::move(fault));
  }
}

}  // namespace

void AddLastingFault(std::string_view kind, const FaultMixOptions& options, SeededRandom random,
                     std::vector<Fault>* faults) {
  using std::chrono::seconds;
  const LastingFault lasting = DrawLasting(kind, options, &random);
  Duration from = options.length + seconds(1);
  Duration until = options.length + kLastingFaultTime;
  if (kind == "lasting-cut" && !options.regions && Chance(random, 0.3)) {
    from = seconds(1);
    for (const Fault& fault : std::vector(*faults)) {
      if (fault.at > from && (fault.kind == FaultKind::kHeal || fault.kind == FaultKind::kUncut)) {
        AddAt(fault.at, lasting.begin, faults);
      }
    }
  } else if (Chance(random, 0.5)) {
    from = seconds(1);
    until = kLastingFaultTime;
    for (Fault& fault : *faults) {
      fault.at += kLastingFaultTime;
    }
  }
  AddAt(from, lasting.begin, faults);
  AddAt(until, lasting.end, faults);
  SortByTime(faults);
}

}  // namespace quorate::sim
