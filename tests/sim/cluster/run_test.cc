#include "tests/sim/cluster/run.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "tests/sim/checkers/check_history.h"
#include "tests/sim/cluster/draw_plan.h"

namespace quorate::sim {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

RunPlan SmallLoad() {
  return *DrawPlan(
      {.seed = 1, .settings = {{"nodes", 3}, {"buffered", 0}}, .workloads = {"register"}});
}

// Method: runs in which nothing went wrong, but in which what was to be seen could not be. Oracle:
// they fail, and say what is missing.
TEST(RunTest, NemesisThatInjectsNothingPassesNoRun) {
  RunPlan plan = SmallLoad();
  plan.faults.clear();
  EXPECT_THAT(sim::Run(plan, {}).failures, ElementsAre(HasSubstr("0 faults, 5 needed")));
  EXPECT_THAT(sim::Run(plan, {.floors = false}).failures, IsEmpty());
}

TEST(RunTest, WorkloadWithoutWritesPassesNoRun) {
  RunPlan plan = SmallLoad();
  std::erase_if(plan.operations,
                [](const Operation& operation) { return operation.words.front() != "read"; });
  EXPECT_THAT(sim::Run(plan, {}).failures, testing::Contains(HasSubstr("0 writes that were ok")));
}

TEST(RunTest, OneWorkloadThatDidNothingPassesNoRun) {
  RunPlan plan = *DrawPlan(
      {.seed = 1, .settings = {{"nodes", 3}, {"buffered", 0}}, .workloads = {"register", "bank"}});
  std::erase_if(plan.operations, [](const Operation& operation) {
    return operation.workload == "bank" && operation.words.front() != "scan";
  });
  EXPECT_THAT(sim::Run(plan, {}).failures,
              ElementsAre(HasSubstr("0 writes that were ok in bank, ")));
}

// As when an outage takes all opening deposits.
TEST(RunTest, BankThatIsFoundEmptyIsFilled) {
  RunPlan plan = *DrawPlan(
      {.seed = 1, .settings = {{"nodes", 3}, {"buffered", 0}}, .workloads = {"register", "bank"}});
  ASSERT_GT(
      std::erase_if(plan.operations,
                    [](const Operation& operation) { return operation.words[0] == "deposit"; }),
      0u);
  EXPECT_THAT(sim::Run(plan, {}).failures, IsEmpty());
}

TEST(RunTest, SituationThatIsNotReachedPassesNoRun) {
  const auto plan = ParsePlan("set seconds 1\nexpect crashes 2\nat 0.5s crash 1 power\n");
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_THAT(sim::Run(*plan, {.floors = false}).failures,
              ElementsAre(HasSubstr("1 crashes instead of 2")));
}

TEST(RunTest, OperationThatMakesNoSenseEndsTheRun) {
  const auto plan = ParsePlan("set seconds 1\nat 0.5s op register 1 100ms sing k1\n");
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_THAT(sim::Run(*plan, {.floors = false}).failures,
              ElementsAre(HasSubstr("no such operation")));
}

// What each checker finds in the lines of a history, by kind.
std::map<std::string, CheckResult> CheckLines(const std::string& lines) {
  std::istringstream in(lines);
  std::string why;
  const std::optional<History> history = History::ReadJsonLines(in, &why);
  EXPECT_TRUE(history.has_value()) << why;
  std::map<std::string, CheckResult> results;
  if (!history) {
    return results;
  }
  for (KindResult& each : CheckHistory(*history)) {
    results[each.kind] = std::move(each.result);
  }
  return results;
}

// Makes one answer another one. False where the line is no answer of that kind.
bool Falsify(const std::string& kind, nlohmann::json* line) {
  const std::string f = (*line)["f"];
  const std::string key = (*line)["key"];
  nlohmann::json& value = (*line)["value"];
  if (kind == "counter") {
    if (f != "increment") {
      return false;
    }
    value[1] = 1'000'000;
  } else if (kind == "register") {
    if (f != "read" || key.starts_with("counter")) {
      return false;
    }
    value = "written by nobody";
  } else if (kind == "set") {
    if (f != "scan" || !key.starts_with("set") || value.empty()) {
      return false;
    }
    value.erase(value.begin());
  } else {
    const std::map<std::string, std::string> tags = {
        {"append", "{lists"}, {"bank", "{bank"}, {"pair", "{pair"}};
    const auto reads = [](const nlohmann::json& step) { return step[0] == "r"; };
    if (f != "txn" || !std::all_of(value.begin(), value.end(), reads)) {
      return false;
    }
    nlohmann::json& seen = value[0][2];
    if (!value[0][1].get<std::string>().starts_with(tags.at(kind)) || seen.empty()) {
      return false;
    }
    seen = kind == "append" ? nlohmann::json::array() : nlohmann::json("12345");
  }
  return true;
}

// With the last answer of that kind falsified.
std::string WithOneFalse(const std::string& lines, const std::string& kind) {
  for (size_t end = lines.size(); end > 0;) {
    const size_t before = lines.rfind('\n', end - 2);
    const size_t begin = before == std::string::npos ? 0 : before + 1;
    nlohmann::json line = nlohmann::json::parse(lines.substr(begin, end - begin));
    if (line["type"] == "ok" && Falsify(kind, &line)) {
      return lines.substr(0, begin) + line.dump() + lines.substr(end - 1);
    }
    end = begin;
  }
  ADD_FAILURE() << "no answer of kind " << kind;
  return lines;
}

// Method: all workloads that have a history, for a few seconds with faults. Oracle: the checkers
// find the written lines right, each kind by itself, and wrong once one answer of that kind is
// another.
TEST(RunTest, HistoryIsWrittenForTheCheckers) {
  const std::vector<std::string> kinds = {"append", "bank", "counter", "pair", "register", "set"};
  const RunPlan plan =
      *DrawPlan({.seed = 1, .settings = {{"nodes", 3}, {"seconds", 8}}, .workloads = kinds});
  std::ostringstream out;
  ASSERT_THAT(sim::Run(plan, {.floors = false, .history = &out}).failures, IsEmpty());
  const std::string lines = out.str();
  EXPECT_THAT(lines, HasSubstr(R"("process":"nemesis")"));
  EXPECT_THAT(lines, HasSubstr(R"("final":true)"));
  const auto results = CheckLines(lines);
  for (const std::string& kind : kinds) {
    ASSERT_TRUE(results.contains(kind)) << kind;
    EXPECT_TRUE(results.at(kind).ok) << kind << ": " << results.at(kind).explanation;
    EXPECT_GT(results.at(kind).operations, 20U) << kind;
  }
  for (const std::string& kind : kinds) {
    const CheckResult wrong = CheckLines(WithOneFalse(lines, kind)).at(kind);
    EXPECT_FALSE(wrong.ok) << kind;
    EXPECT_TRUE(wrong.decided) << kind << ": " << wrong.explanation;
  }
}

}  // namespace
}  // namespace quorate::sim
