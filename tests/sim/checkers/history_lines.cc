// The history format: docs/internals/formats.md.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "tests/sim/checkers/history.h"
#include "tests/sim/checkers/history_names.h"

namespace quorate::sim {
namespace {

using nlohmann::json;
using Kind = HistoryStep::Kind;
using std::chrono::nanoseconds;

constexpr std::string_view kNemesis = "nemesis";

json TextJson(const std::optional<std::string>& value) { return value ? json(*value) : json(); }

json NumberJson(const std::optional<std::string>& value) {
  const auto number = WholeNumber(value.value_or(""));
  return number ? json(*number) : TextJson(value);
}

std::optional<std::string> TextOf(const json& value) {
  if (value.is_string()) {
    return value.get<std::string>();
  }
  return value.is_number_integer() ? std::optional(value.dump()) : std::nullopt;
}

json StepJson(const HistoryStep& step, bool with_reads) {
  json value = TextJson(step.value);
  if (step.kind == Kind::kAdd) {
    value = NumberJson(step.value);
  }
  if (step.kind == Kind::kCas) {
    value = {TextJson(step.expected), TextJson(step.value)};
  }
  if (step.kind == Kind::kReadList) {
    value = step.list;
  }
  const bool is_read = step.kind == Kind::kRead || step.kind == Kind::kReadList;
  if (is_read && !with_reads) {
    value = nullptr;
  }
  return {StepName(step.kind), step.key, value};
}

json ValueJson(const HistoryEntry& entry, bool with_reads) {
  switch (entry.op) {
    case HistoryOp::kRead:
      return with_reads ? TextJson(entry.value) : json();
    case HistoryOp::kWrite:
    case HistoryOp::kAdd:
      return TextJson(entry.value);
    case HistoryOp::kDelete:
      return nullptr;
    case HistoryOp::kCas:
      return {TextJson(entry.expected), TextJson(entry.value)};
    case HistoryOp::kIncrement:
      return {entry.delta, with_reads ? NumberJson(entry.value) : json()};
    case HistoryOp::kRedis:
      return json::array({TextJson(entry.expected), with_reads ? TextJson(entry.value) : json()});
    case HistoryOp::kScan:
    case HistoryOp::kTxn:
      break;
  }
  if (entry.op == HistoryOp::kScan && !with_reads) {
    return nullptr;
  }
  json steps = json::array();
  for (const HistoryStep& step : entry.steps) {
    steps.push_back(StepJson(step, with_reads));
  }
  return steps;
}

std::string Line(const HistoryEntry& entry, const std::string& keyspace, bool is_end) {
  const bool with_reads = is_end && entry.outcome == HistoryEnd::kOk;
  json line = {{"process", entry.process},
               {"type", is_end ? EndName(entry.outcome) : "invoke"},
               {"f", OpName(entry.op)},
               {"keyspace", keyspace},
               {"key", entry.key},
               {"value", ValueJson(entry, with_reads)},
               {"time", (is_end ? entry.end : entry.begin).count()}};
  const auto add = [&line](const char* name, const std::string& value) {
    if (!value.empty()) {
      line[name] = value;
    }
  };
  add("client", entry.client);
  add("node", entry.node);
  add("session", entry.session);
  if (entry.only_tells_session) {
    line["only_told"] = true;
  }
  if (is_end) {
    add("error", entry.error);
    add("version", entry.version);
    if (entry.age) {
      line["age"] = entry.age->count();
    }
    if (entry.is_linearizable) {
      line["linearizable"] = true;
    }
    if (const auto& at = entry.position) {
      line["position"] = {at->group, at->era, at->applied_index};
    }
  }
  const bool is_told = is_end ? entry.op == HistoryOp::kRead : entry.op != HistoryOp::kRead;
  if (is_told && !entry.siblings.empty()) {
    line["siblings"] = entry.siblings;
  }
  add("after", entry.after);
  add("up_to", entry.up_to);
  if (entry.is_snapshot) {
    line["snapshot"] = true;
  }
  if (entry.is_final) {
    line["final"] = true;
  }
  return line.dump();
}

std::optional<HistoryStep> ParseStep(const json& step) {
  if (!step.is_array() || step.size() != 3 || !step[0].is_string() || !step[1].is_string()) {
    return std::nullopt;
  }
  const auto kind = NamedIn(kStepNames, step[0].get<std::string>());
  if (!kind) {
    return std::nullopt;
  }
  HistoryStep parsed{.kind = *kind, .key = step[1].get<std::string>()};
  const json& value = step[2];
  if (*kind == Kind::kCas) {
    if (!value.is_array() || value.size() != 2) {
      return std::nullopt;
    }
    parsed.expected = TextOf(value[0]);
    parsed.value = TextOf(value[1]);
  } else if (*kind == Kind::kRead && value.is_array()) {
    parsed.kind = Kind::kReadList;
    for (const json& element : value) {
      parsed.list.push_back(TextOf(element).value_or("null"));
    }
  } else {
    parsed.value = TextOf(value);
  }
  return parsed;
}

std::optional<std::vector<HistoryStep>> ParseSteps(const json& value) {
  std::vector<HistoryStep> steps;
  if (value.is_null()) {
    return steps;
  }
  if (!value.is_array()) {
    return std::nullopt;
  }
  for (const json& each : value) {
    std::optional<HistoryStep> step = ParseStep(each);
    if (!step) {
      return std::nullopt;
    }
    steps.push_back(*std::move(step));
  }
  return steps;
}

// [group, era, applied index]; false where it is anything else. There need not be one.
bool ParsePosition(const json& line, std::optional<HistoryPosition>* position) {
  const json all = line.value("position", json());
  if (all.is_null()) {
    return true;
  }
  const auto is_number = [](const json& each) { return each.is_number_unsigned(); };
  if (!all.is_array() || all.size() != 3 || !std::all_of(all.begin(), all.end(), is_number)) {
    return false;
  }
  *position = {all[0].get<uint64_t>(), all[1].get<uint32_t>(), all[2].get<uint64_t>()};
  return true;
}

bool HasSteps(HistoryOp op) { return op == HistoryOp::kScan || op == HistoryOp::kTxn; }

// Takes lines one after the other; each answers what is wrong with it.
class Reader {
 public:
  explicit Reader(History* history) : history_(history) {}

  std::string Take(const std::string& text) {
    const json line = json::parse(text, nullptr, false);
    if (!line.is_object()) {
      return "no JSON object";
    }
    if (!line.contains("time") || !line["time"].is_number_integer()) {
      return "no time";
    }
    const nanoseconds time(line["time"].get<int64_t>());
    const json process = line.value("process", json());
    if (process == kNemesis) {
      history_->AddFault({Text(line, "f"), Text(line, "value"), time});
      return "";
    }
    if (!process.is_number_unsigned()) {
      return "no process";
    }
    const auto number = process.get<uint64_t>();
    return Text(line, "type") == "invoke" ? Begin(line, number, time) : End(line, number, time);
  }

 private:
  static std::string Text(const json& line, const char* name) {
    return line.contains(name) ? TextOf(line[name]).value_or("") : "";
  }
  static std::vector<std::string> Texts(const json& line, const char* name) {
    std::vector<std::string> texts;
    const json all = line.value(name, json());
    for (const json& each : all.is_array() ? all : json::array()) {
      texts.push_back(TextOf(each).value_or("null"));
    }
    return texts;
  }
  static bool IsSet(const json& line, const char* name) {
    return line.contains(name) && line[name] == true;
  }

  std::string Begin(const json& line, uint64_t process, nanoseconds time) {
    const auto op = NamedIn(kOpNames, Text(line, "f"));
    if (!op) {
      return "unknown f";
    }
    if (under_way_.contains(process)) {
      return "the process is still at its last operation";
    }
    HistoryEntry entry{.process = process,
                       .key = Text(line, "key"),
                       .op = *op,
                       .after = Text(line, "after"),
                       .up_to = Text(line, "up_to"),
                       .is_snapshot = IsSet(line, "snapshot"),
                       .is_final = IsSet(line, "final"),
                       .siblings = Texts(line, "siblings"),
                       .session = Text(line, "session"),
                       .only_tells_session = IsSet(line, "only_told"),
                       .client = Text(line, "client"),
                       .node = Text(line, "node")};
    entry.begin = time;
    const json value = line.value("value", json());
    const bool is_pair =
        *op == HistoryOp::kCas || *op == HistoryOp::kIncrement || *op == HistoryOp::kRedis;
    if (is_pair && (!value.is_array() || value.size() != 2)) {
      return "value is no pair";
    }
    if (*op == HistoryOp::kCas || *op == HistoryOp::kRedis) {
      entry.expected = TextOf(value[0]);
      entry.value = TextOf(value[1]);
    } else if (*op == HistoryOp::kIncrement) {
      if (!value[0].is_number_integer()) {
        return "value is not by how much";
      }
      entry.delta = value[0].get<int64_t>();
    } else if (HasSteps(*op)) {
      auto steps = ParseSteps(value);
      if (!steps) {
        return "value is no list of steps";
      }
      entry.steps = *std::move(steps);
    } else {
      entry.value = TextOf(value);
    }
    under_way_[process] = history_->Invoke(std::move(entry));
    return "";
  }

  std::string End(const json& line, uint64_t process, nanoseconds time) {
    const auto end = NamedIn(kEndNames, Text(line, "type"));
    if (!end) {
      return "unknown type";
    }
    const auto begun = under_way_.extract(process);
    if (begun.empty()) {
      return "the process had begun nothing";
    }
    const size_t operation = begun.mapped();
    std::optional<HistoryPosition> position;
    if (!ParsePosition(line, &position)) {
      return "position is not [group, era, applied index]";
    }
    history_->Place(operation, position, IsSet(line, "linearizable"));
    if (*end == HistoryEnd::kFail) {
      history_->Fail(operation, time, Text(line, "error"));
    }
    if (*end == HistoryEnd::kInfo) {
      history_->Info(operation, time, Text(line, "error"));
    }
    if (*end != HistoryEnd::kOk) {
      return "";
    }
    const json age = line.value("age", json());
    history_->Tell(
        operation, Text(line, "version"),
        age.is_number_integer() ? std::optional(nanoseconds(age.get<int64_t>())) : std::nullopt,
        Texts(line, "siblings"));
    const json value = line.value("value", json());
    const HistoryOp op = history_->entries()[operation].op;
    if (HasSteps(op)) {
      auto steps = ParseSteps(value);
      if (!steps) {
        return "value is no list of steps";
      }
      history_->Ok(operation, *std::move(steps), time);
    } else if (op == HistoryOp::kIncrement || op == HistoryOp::kRedis) {
      if (!value.is_array() || value.size() != 2) {
        return "value is no pair";
      }
      history_->Ok(operation, TextOf(value[1]), time);
    } else {
      history_->Ok(operation, TextOf(value), time);
    }
    return "";
  }

  History* const history_;
  std::map<uint64_t, size_t> under_way_;  // by process
};

}  // namespace

void History::WriteJsonLines(const std::string& keyspace, std::ostream& out) const {
  std::multimap<nanoseconds, std::string> lines;
  for (const HistoryFault& fault : faults_) {
    const json line = {{"process", kNemesis},
                       {"type", EndName(HistoryEnd::kInfo)},
                       {"f", fault.what},
                       {"value", fault.value},
                       {"time", fault.time.count()}};
    lines.emplace(fault.time, line.dump());
  }
  for (const HistoryEntry& entry : entries_) {
    lines.emplace(entry.begin, Line(entry, keyspace, false));
    if (entry.outcome != HistoryEnd::kOpen) {
      lines.emplace(entry.end, Line(entry, keyspace, true));
    }
  }
  for (const auto& [time, line] : lines) {
    out << line << "\n";
  }
}

std::optional<History> History::ReadJsonLines(std::istream& in, std::string* why) {
  History history;
  Reader reader(&history);
  size_t number = 0;
  for (std::string text; std::getline(in, text);) {
    ++number;
    const std::string wrong = reader.Take(text);
    if (wrong.empty()) {
      continue;
    }
    if (why != nullptr) {
      *why = fmt::format("line {}: {}", number, wrong);
    }
    return std::nullopt;
  }
  return history;
}

}  // namespace quorate::sim
