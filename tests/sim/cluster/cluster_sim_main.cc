// Runs one simulated cluster and prints a report, the last line as JSON.
//
//   cluster_sim --seed 7 [--set KNOB=NUMBER]… [--kind FAULT,…] [--workload NAME,…]
//   cluster_sim --plan FILE           what --print-plan printed, or what is left of it
//
//   --print-plan    prints the run as text instead of running it
//   --trace         tells faults, elections and operations as they happen, and a timeline
//   --history FILE  writes what all clients saw there, for history_check
//   (docs/internals/formats.md)
//   --log           the nodes' log lines
//   --floors off    a run in which little happened may pass; so with --plan, unless "on" is said
//   --expect EVENT  fails where this was counted not once
#include <fstream>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "server/runtime/log.h"
#include "tests/sim/cluster/draw_plan.h"
#include "tests/sim/cluster/plan_words.h"
#include "tests/sim/cluster/run.h"
#include "tests/sim/determinism.h"

namespace {

using quorate::sim::PlanOptions;

struct Arguments {
  PlanOptions plan;
  std::string plan_file;     // empty: drawn
  std::string history_file;  // empty: none
  std::vector<quorate::sim::ExpectedEvent> expected;
  std::optional<bool> floors;
  bool print_plan = false;
  bool trace = false;
  bool log = false;
};

std::vector<std::string> SplitAtCommas(const std::string& text) {
  std::vector<std::string> parts;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream, part, ',');) {
    parts.push_back(part);
  }
  return parts;
}

// "nodes=4".
bool ReadSetting(const std::string& text, PlanOptions* plan) {
  const size_t equals = text.find('=');
  if (equals == std::string::npos) {
    return false;
  }
  const auto value = quorate::sim::ParseNumber(std::string_view(text).substr(equals + 1));
  if (value.ok()) {
    plan->settings.emplace_back(text.substr(0, equals), *value);
  }
  return value.ok();
}

// Of an option that takes a value. False when there is no such option or value.
bool ReadOption(const std::string& name, const std::string& value, Arguments* arguments) {
  if (name == "--seed") {
    const auto seed = quorate::sim::ParseNumber(value);
    arguments->plan.seed = seed.value_or(0);
    return seed.ok();
  }
  if (name == "--set") {
    return ReadSetting(value, &arguments->plan);
  }
  if (name == "--kind") {
    arguments->plan.fault_kinds = SplitAtCommas(value);
  } else if (name == "--workload") {
    arguments->plan.workloads = SplitAtCommas(value);
  } else if (name == "--plan") {
    arguments->plan_file = value;
  } else if (name == "--history") {
    arguments->history_file = value;
  } else if (name == "--floors") {
    arguments->floors = value != "off";
  } else if (name == "--expect") {
    arguments->expected.push_back({value});
  } else {
    return false;
  }
  return !value.empty();
}

bool ReadArguments(const std::vector<std::string>& words, Arguments* arguments) {
  for (size_t i = 0; i < words.size(); ++i) {
    if (words[i] == "--print-plan") {
      arguments->print_plan = true;
    } else if (words[i] == "--trace") {
      arguments->trace = true;
    } else if (words[i] == "--log") {
      arguments->log = true;
    } else if (i + 1 == words.size() || !ReadOption(words[i], words[i + 1], arguments)) {
      std::cerr << "not understood: " << words[i] << "\n";
      return false;
    } else {
      ++i;
    }
  }
  return true;
}

absl::StatusOr<std::string> ReadPlan(const Arguments& arguments) {
  if (arguments.plan_file.empty()) {
    const auto plan = DrawPlan(arguments.plan);
    if (!plan.ok()) {
      return plan.status();
    }
    return ToText(*plan);
  }
  std::ifstream file(arguments.plan_file);
  std::stringstream content;
  content << file.rdbuf();
  if (!file) {
    return absl::NotFoundError(arguments.plan_file + " cannot be read");
  }
  return content.str();
}

}  // namespace

int main(int argc, char** argv) {
  quorate::sim::EnsureDeterministicAddresses(argv);
  Arguments arguments;
  if (!ReadArguments({argv + 1, argv + argc}, &arguments)) {
    return 2;
  }
  const auto text = ReadPlan(arguments);
  if (text.ok() && arguments.print_plan) {
    std::cout << *text;
    return 0;
  }
  // What is drawn goes through its text too, so that the text is the run.
  auto plan = text.ok() ? quorate::sim::ParsePlan(*text) : text.status();
  if (!plan.ok()) {
    std::cerr << std::string(plan.status().message()) << "\n";
    return 2;
  }
  plan->expected.insert(plan->expected.end(), arguments.expected.begin(), arguments.expected.end());
  if (arguments.log) {
    quorate::SetLogLevel(quorate::LogLevel::kInfo);
  }
  if (!arguments.log) {
    quorate::SetLogSink([](quorate::LogLevel, const std::string&) {});
  }
  quorate::sim::RunOptions options{.floors =
                                       arguments.floors.value_or(arguments.plan_file.empty())};
  if (arguments.trace) {
    options.trace = [](const std::string& line) { std::cout << line << "\n"; };
  }
  std::ofstream history;
  if (!arguments.history_file.empty()) {
    history.open(arguments.history_file);
    options.history = &history;
  }
  const quorate::sim::RunReport report = quorate::sim::Run(*plan, options);
  if (options.history != nullptr && !history.flush()) {
    std::cerr << arguments.history_file << " cannot be written\n";
    return 2;
  }
  for (const std::string& failure : report.failures) {
    std::cout << "FAILED: " << failure << "\n";
  }
  const nlohmann::json line = {{"seed", plan->knobs.seed},
                               {"hash", report.hash},
                               {"virtual_seconds", report.virtual_seconds},
                               {"failures", report.failures},
                               {"counts", report.counts}};
  std::cout << line.dump() << std::endl;
  return report.failures.empty() ? 0 : 1;
}
