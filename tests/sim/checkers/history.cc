#include "tests/sim/checkers/history.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cstddef>

#include "tests/sim/checkers/history_names.h"

namespace quorate::sim {
namespace {

std::string Show(const std::optional<std::string>& value) { return value.value_or("absent"); }

// Of a long list its end, which is what changes.
std::string Show(const std::vector<std::string>& list) {
  constexpr size_t kShownMax = 12;
  const size_t hidden = list.size() > kShownMax ? list.size() - kShownMax : 0;
  return fmt::format(
      "[{}{}]", hidden > 0 ? fmt::format("({} more) ", hidden) : "",
      fmt::join(list.begin() + static_cast<std::ptrdiff_t>(hidden), list.end(), " "));
}

std::string Describe(const HistoryStep& step, bool is_ok) {
  switch (step.kind) {
    case HistoryStep::Kind::kRead:
      return is_ok ? fmt::format("read {} = {}", step.key, Show(step.value)) : "read " + step.key;
    case HistoryStep::Kind::kReadList:
      return is_ok ? fmt::format("read {} = {}", step.key, Show(step.list)) : "read " + step.key;
    case HistoryStep::Kind::kCas:
      return fmt::format("cas {} {} -> {}", step.key, Show(step.expected), Show(step.value));
    case HistoryStep::Kind::kWrite:
    case HistoryStep::Kind::kAppend:
    case HistoryStep::Kind::kAdd:
      break;
  }
  return fmt::format("{} {} {}", StepName(step.kind), step.key, Show(step.value));
}

std::string WhatIt(const HistoryEntry& entry) {
  const bool is_ok = entry.outcome == HistoryEnd::kOk;
  std::string what = fmt::format("{} {}", OpName(entry.op), entry.key);
  switch (entry.op) {
    case HistoryOp::kRead:
      return is_ok ? what + " = " + Show(entry.value) : what;
    case HistoryOp::kWrite:
      return what + " = " + Show(entry.value);
    case HistoryOp::kDelete:
      return what;
    case HistoryOp::kCas:
      return what + fmt::format(" {} -> {}", Show(entry.expected), Show(entry.value));
    case HistoryOp::kIncrement:
      what += fmt::format(" by {}", entry.delta);
      return is_ok ? what + " = " + Show(entry.value) : what;
    case HistoryOp::kAdd:
      return what + " " + Show(entry.value);
    case HistoryOp::kRedis:
      return fmt::format("{}: {} = {}", what, Show(entry.expected), entry.value.value_or("?"));
    case HistoryOp::kScan:
    case HistoryOp::kTxn:
      break;
  }
  std::vector<std::string> steps;
  for (const HistoryStep& step : entry.steps) {
    steps.push_back(Describe(step, is_ok));
  }
  if (entry.key.empty()) {
    what = OpName(entry.op);
  }
  if (steps.empty()) {
    return what;
  }
  return fmt::format("{} ({})", what, fmt::join(steps, ", "));
}

}  // namespace

size_t History::Invoke(uint64_t process, const std::string& key, HistoryOp op,
                       std::optional<std::string> expected, std::optional<std::string> value,
                       std::chrono::nanoseconds now) {
  return Invoke({.process = process,
                 .key = key,
                 .op = op,
                 .expected = std::move(expected),
                 .value = std::move(value),
                 .begin = now});
}

size_t History::Invoke(HistoryEntry entry) {
  entry.is_final |= is_final_;
  entries_.push_back(std::move(entry));
  return entries_.size() - 1;
}

void History::Ok(size_t operation, std::optional<std::string> read, std::chrono::nanoseconds now) {
  HistoryEntry& entry = entries_.at(operation);
  if (entry.op == HistoryOp::kRead || entry.op == HistoryOp::kIncrement ||
      entry.op == HistoryOp::kRedis) {
    entry.value = std::move(read);
  }
  entry.outcome = HistoryEnd::kOk;
  entry.end = now;
}

void History::Ok(size_t operation, std::vector<HistoryStep> steps, std::chrono::nanoseconds now) {
  HistoryEntry& entry = entries_.at(operation);
  entry.steps = std::move(steps);
  entry.outcome = HistoryEnd::kOk;
  entry.end = now;
}

void History::Tell(size_t operation, std::string version,
                   std::optional<std::chrono::nanoseconds> age, std::vector<std::string> siblings) {
  HistoryEntry& entry = entries_.at(operation);
  entry.version = std::move(version);
  entry.age = age;
  if (entry.op == HistoryOp::kRead) {
    entry.siblings = std::move(siblings);
  }
}

void History::Place(size_t operation, std::optional<HistoryPosition> position,
                    bool is_linearizable) {
  HistoryEntry& entry = entries_.at(operation);
  entry.position = position;
  entry.is_linearizable = is_linearizable;
}

void History::Fail(size_t operation, std::chrono::nanoseconds now, std::string error) {
  HistoryEntry& entry = entries_.at(operation);
  entry.outcome = HistoryEnd::kFail;
  entry.end = now;
  entry.error = std::move(error);
}

void History::Info(size_t operation, std::chrono::nanoseconds now, std::string error) {
  Fail(operation, now, std::move(error));
  entries_.at(operation).outcome = HistoryEnd::kInfo;
}

void History::Add(const History& others) {
  uint64_t last = 0;
  for (const HistoryEntry& entry : entries_) {
    last = std::max(last, entry.process);
  }
  for (const HistoryEntry& entry : others.entries_) {
    entries_.push_back(entry);
    entries_.back().process += last;
  }
  faults_.insert(faults_.end(), others.faults_.begin(), others.faults_.end());
}

std::string Describe(const HistoryEntry& entry) {
  const auto in_seconds = [](std::chrono::nanoseconds time) {
    return std::chrono::duration<double>(time).count();
  };
  std::string text =
      fmt::format("{} by {}{}{}, {:.4f} s – {:.4f} s, {}", WhatIt(entry), entry.process,
                  entry.client.empty() ? "" : " at ", entry.client, in_seconds(entry.begin),
                  in_seconds(entry.end), EndName(entry.outcome));
  if (!entry.version.empty()) {
    text += ", version " + entry.version;
  }
  if (entry.age) {
    text += fmt::format(", at most {} s old", in_seconds(*entry.age));
  }
  if (!entry.session.empty()) {
    text += ", session " + entry.session;
  }
  if (entry.is_linearizable) {
    text += ", linearizable";
  }
  if (const auto& at = entry.position) {
    text += fmt::format(", at {} of group {}", at->applied_index, at->group);
    if (at->era > 0) {
      text += fmt::format(" in era {}", at->era);
    }
  }
  return text;
}

std::optional<int64_t> WholeNumber(std::string_view text) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) {
    return std::nullopt;
  }
  return number;
}

}  // namespace quorate::sim
