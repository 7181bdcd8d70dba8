#include "tests/sim/cluster/run_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tests/sim/cluster/by_time.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

struct KnobName {
  std::string_view name;
  uint64_t Knobs::* value;
  uint64_t min;
  uint64_t max;
};
constexpr std::array kKnobNames = {
    KnobName{"seed", &Knobs::seed, 0, UINT64_MAX},
    KnobName{"nodes", &Knobs::nodes, 1, 9},
    KnobName{"late_nodes", &Knobs::late_nodes, 0, 6},
    KnobName{"partitions", &Knobs::partitions, 1, 64},
    KnobName{"seconds", &Knobs::seconds, 1, 86'400},
    KnobName{"lease", &Knobs::lease, 0, 1},
    KnobName{"quiet_after_ms", &Knobs::quiet_after_ms, 0, 3'600'000},
    KnobName{"buffered", &Knobs::buffered, 0, 1},
    KnobName{"log_keep_bytes", &Knobs::log_keep_bytes, 0, uint64_t{1} << 40},
    KnobName{"snapshot_rate", &Knobs::snapshot_rate, 0, uint64_t{1} << 40},
    KnobName{"election_ms", &Knobs::election_ms, 0, 60'000},
    KnobName{"open_writes_max", &Knobs::open_writes_max, 0, 1'000'000},
    KnobName{"write_buffer_bytes", &Knobs::write_buffer_bytes, 64 << 10, uint64_t{1} << 30},
    KnobName{"workers", &Knobs::workers, 1, 16},
    KnobName{"apply_loops", &Knobs::apply_loops, 1, 16},
    KnobName{"readers", &Knobs::readers, 1, 64},
    KnobName{"cache_bytes", &Knobs::cache_bytes, 0, uint64_t{1} << 30},
    KnobName{"read_delay_us", &Knobs::read_delay_us, 0, 1'000'000},
    KnobName{"open_bytes_max", &Knobs::open_bytes_max, 0, uint64_t{1} << 40},
    KnobName{"dead_node", &Knobs::dead_node, 0, 9},
    KnobName{"repair", &Knobs::repair, 0, 1},
    KnobName{"unrouted", &Knobs::unrouted, 0, 1},
    KnobName{"changes_ms", &Knobs::changes_ms, 0, uint64_t{1} << 40},
    KnobName{"watch_feed_bytes", &Knobs::watch_feed_bytes, 0, uint64_t{1} << 30},
    KnobName{"watch_page_bytes", &Knobs::watch_page_bytes, 0, uint64_t{1} << 20},
    KnobName{"relay", &Knobs::relay, 0, 1},
    KnobName{"round_trip_ms", &Knobs::round_trip_ms, 0, 1000},
    KnobName{"regions", &Knobs::regions, 0, 1},
    KnobName{"request_rows_max", &Knobs::request_rows_max, 0, 1'000'000},
    KnobName{"chunk_bytes", &Knobs::chunk_bytes, 0, uint64_t{1} << 20},
    KnobName{"reclaims", &Knobs::reclaims, 0, 1},
    KnobName{"older_release", &Knobs::older_release, 0, 1},
    KnobName{"advice", &Knobs::advice, 0, 1},
    KnobName{"machines_lost", &Knobs::machines_lost, 0, 8},
    KnobName{"recover_all", &Knobs::recover_all, 0, 1},
    KnobName{"lying_log_syncs", &Knobs::lying_log_syncs, 0, 1},
};

absl::Status ParseLine(std::string_view line, RunPlan* plan) {
  if (line.starts_with("at ")) {
    // The third word tells an operation from a fault; looked at without taking the line apart,
    // since plans have thousands of them.
    const size_t third = line.find(' ', 3);
    if (third != std::string_view::npos && line.substr(third).starts_with(" op ")) {
      auto operation = ParseOperation(line);
      if (operation.ok()) {
        plan->operations.push_back(std::move(*operation));
      }
      return operation.status();
    }
    auto fault = ParseFault(line);
    if (fault.ok()) {
      plan->faults.push_back(*fault);
    }
    return fault.status();
  }
  const std::vector<std::string> words = WordsOf(line);
  if (words.size() >= 2 && words.size() <= 3 && words[0] == "expect") {
    const auto times = words.size() == 3 ? ParseNumber(words[2]) : 1;
    plan->expected.push_back({words[1], times.value_or(0)});
    return times.status();
  }
  if (words.size() != 3 || words[0] != "set") {
    return absl::InvalidArgumentError(
        "expected 'set KNOB NUMBER', 'expect EVENT [TIMES]' or 'at …'");
  }
  const auto value = ParseNumber(words[2]);
  return value.ok() ? SetKnob(words[1], *value, &plan->knobs) : value.status();
}

}  // namespace

absl::Status SetKnob(std::string_view name, uint64_t value, Knobs* knobs) {
  const auto* const knob = std::find_if(kKnobNames.begin(), kKnobNames.end(),
                                        [&](const KnobName& each) { return each.name == name; });
  if (knob == kKnobNames.end()) {
    return absl::InvalidArgumentError("no such knob: " + std::string(name));
  }
  if (value < knob->min || value > knob->max) {
    return absl::InvalidArgumentError(
        fmt::format("{} is from {} to {}, not {}", name, knob->min, knob->max, value));
  }
  knobs->*(knob->value) = value;
  return absl::OkStatus();
}

std::string ToText(const RunPlan& plan) {
  std::string text;
  for (const KnobName& knob : kKnobNames) {
    text += fmt::format("set {} {}\n", knob.name, plan.knobs.*(knob.value));
  }
  for (const ExpectedEvent& event : plan.expected) {
    text += fmt::format("expect {} {}\n", event.name, event.times);
  }
  auto operation = plan.operations.begin();
  const auto operations_until = [&](Duration end) {
    for (; operation != plan.operations.end() && operation->at < end; ++operation) {
      text += ToText(*operation) + "\n";
    }
  };
  for (const Fault& fault : plan.faults) {
    operations_until(fault.at);
    text += ToText(fault) + "\n";
  }
  operations_until(Duration::max());
  return text;
}

absl::StatusOr<RunPlan> ParsePlan(std::string_view text) {
  RunPlan plan;
  for (int number = 1; !text.empty(); ++number) {
    const size_t end = text.find('\n');
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    if (line.empty() || line.front() == '#') {
      continue;
    }
    if (absl::Status parsed = ParseLine(line, &plan); !parsed.ok()) {
      return absl::InvalidArgumentError(
          fmt::format("line {}: {}", number, std::string(parsed.message())));
    }
  }
  SortByTime(&plan.faults);
  SortByTime(&plan.operations);
  return plan;
}

}  // namespace quorate::sim
