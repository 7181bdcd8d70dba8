#include "tests/sim/checkers/check_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <sstream>
#include <string>
#include <vector>

namespace quorate::sim {
namespace {

using std::chrono::nanoseconds;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Step = HistoryStep;

// Everything there is, one after the other: each operation begins at a multiple of 10 and takes 5.
class EveryKind : public ::testing::Test {
 protected:
  EveryKind() {
    Simple({.key = "k", .op = HistoryOp::kWrite, .value = "v", .node = "n2"});
    Simple({.key = "k", .op = HistoryOp::kRead}, "v");
    Simple({.key = "c", .op = HistoryOp::kIncrement, .delta = 5}, "5");
    Simple({.key = "c", .op = HistoryOp::kRead}, "5");
    Simple({.key = "s", .op = HistoryOp::kAdd, .value = "e"});
    Steps({.key = "s", .op = HistoryOp::kScan, .after = "a", .up_to = "f", .is_snapshot = true},
          {Step::Read("e", "")});
    Txn({Step::ReadList("l"), Step::Append("l", "1")});
    Txn({Step::ReadList("l", {"1"})});
    const size_t failed = Begin({.op = HistoryOp::kTxn, .steps = {Step::ReadList("l")}});
    history_.Fail(failed, nanoseconds(now_ + 5), "no-leader");
    Txn({Step::Add("alice", 7), Step::Add("bob", 3)});
    Txn({Step::Add("alice", -7), Step::Add("bob", 7)});
    Steps({.key = "accounts", .op = HistoryOp::kScan, .is_snapshot = true},
          {Step::Read("alice", "0"), Step::Read("bob", "10")});
    Txn({Step::Cas("p1", std::nullopt, "x"), Step::Cas("p2", std::nullopt, "x")});
    history_.AddFault({"partition", "1,2|3", nanoseconds(now_)});
    history_.BeginFinal();
    Txn({Step::Read("p1", "x"), Step::Read("p2", "x")});
    Txn({Step::Read("alice", "0"), Step::Read("bob", "10")});
    history_.Fail(history_.Invoke(9, "k", HistoryOp::kCas, "a", "b", nanoseconds(now_)),
                  nanoseconds(now_ + 1), "mismatch");
    history_.Invoke(10, "k", HistoryOp::kDelete, std::nullopt, std::nullopt, nanoseconds(now_));
  }

  size_t Begin(HistoryEntry entry) {
    entry.process = 1;
    entry.begin = nanoseconds(now_ += 10);
    return history_.Invoke(std::move(entry));
  }
  void Simple(HistoryEntry entry, std::optional<std::string> read = std::nullopt) {
    const size_t begun = Begin(std::move(entry));
    history_.Ok(begun, std::move(read), nanoseconds(now_ + 5));
  }
  void Steps(HistoryEntry entry, std::vector<Step> steps) {
    const size_t begun = Begin(std::move(entry));
    history_.Ok(begun, std::move(steps), nanoseconds(now_ + 5));
  }
  void Txn(const std::vector<Step>& steps) {
    Steps({.op = HistoryOp::kTxn, .steps = steps}, steps);
  }
  static std::string Lines(const History& history) {
    std::ostringstream out;
    history.WriteJsonLines("ks", out);
    return out.str();
  }
  static std::vector<std::string> Results(const History& history) {
    std::vector<std::string> lines;
    for (const KindResult& each : CheckHistory(history)) {
      lines.push_back(Describe(each));
    }
    return lines;
  }

  int now_ = 0;
  History history_;
};

TEST_F(EveryKind, IsCheckedByItsOwnChecker) {
  EXPECT_THAT(
      Results(history_),
      ElementsAre("append: right, 2 operations on 1 keys", "bank: right, 2 operations on 2 keys",
                  "counter: right, 2 operations on 1 keys", "pair: right, 2 operations on 1 keys",
                  "register: right, 2 operations on 1 keys", "set: right, 2 operations on 1 keys"));
}

TEST_F(EveryKind, IsReadBackAsItWasWritten) {
  const std::string lines = Lines(history_);
  std::istringstream in(lines);
  std::string why;
  const std::optional<History> read = History::ReadJsonLines(in, &why);
  ASSERT_TRUE(read.has_value()) << why;
  EXPECT_EQ(Lines(*read), lines);
  EXPECT_EQ(Results(*read), Results(history_));
  ASSERT_EQ(read->entries().size(), history_.entries().size());
  for (size_t i = 0; i < read->entries().size(); ++i) {
    EXPECT_EQ(Describe(read->entries()[i]), Describe(history_.entries()[i]));
    EXPECT_EQ(read->entries()[i].is_final, history_.entries()[i].is_final);
  }
  EXPECT_THAT(lines, HasSubstr(R"("value":[["r","l",[]],["append","l","1"]])"));
  EXPECT_THAT(lines, HasSubstr(R"("error":"mismatch")"));
  EXPECT_THAT(lines, HasSubstr(R"({"f":"partition","process":"nemesis",)"));
}

TEST_F(EveryKind, IsNoticedWhereItIsWrong) {
  Txn({Step::ReadList("l")});
  Simple({.key = "c", .op = HistoryOp::kRead}, "4");
  const std::vector<std::string> results = Results(history_);
  EXPECT_THAT(results[0], HasSubstr("append: G-single against real time"));
  EXPECT_THAT(results[2], HasSubstr("counter: c: a read"));
  EXPECT_THAT(results[4], HasSubstr("register: right"));
}

// Of whatever kind an answer is, it is held to those before it.
TEST_F(EveryKind, IsHeldToItsPosition) {
  const auto place = [this](uint64_t applied) {
    history_.Place(history_.entries().size() - 1, {{7, 2, applied}}, /*is_linearizable=*/true);
  };
  Simple({.key = "c", .op = HistoryOp::kRead}, "5");
  place(20);
  Txn({Step::ReadList("l", {"1"})});
  place(20);
  EXPECT_THAT(Results(history_), Contains("positions: right, 2 operations on 2 keys"));
  std::istringstream in(Lines(history_));
  const std::optional<History> read = History::ReadJsonLines(in);
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->entries().back().position, history_.entries().back().position);
  EXPECT_TRUE(read->entries().back().is_linearizable);
  place(19);
  EXPECT_THAT(Results(history_), Contains(HasSubstr("positions: an answer went back in its log")));
}

TEST(CheckHistoryTest, WhereNothingTookEffectNothingIsDecided) {
  History history;
  history.Fail(history.Invoke({.key = "k", .op = HistoryOp::kWrite, .value = "v"}), nanoseconds(1));
  const std::vector<KindResult> results = CheckHistory(history);
  ASSERT_EQ(results.size(), 1U);
  EXPECT_FALSE(results[0].result.ok);
  EXPECT_FALSE(results[0].result.decided);
}

TEST_F(EveryKind, LinesThatAreNotUnderstoodAreNamed) {
  const auto why = [](const std::string& line) {
    std::istringstream in("{\"process\":\"nemesis\",\"time\":1}\n" + line);
    std::string found;
    EXPECT_FALSE(History::ReadJsonLines(in, &found).has_value()) << line;
    return found;
  };
  EXPECT_EQ(why("read k"), "line 2: no JSON object");
  EXPECT_EQ(why(R"({"process":1})"), "line 2: no time");
  EXPECT_EQ(why(R"({"process":"x","time":1})"), "line 2: no process");
  EXPECT_EQ(why(R"({"process":1,"time":1,"type":"ok"})"), "line 2: the process had begun nothing");
  const std::string read = R"({"process":1,"time":1,"f":"read","type":)";
  EXPECT_EQ(why(read + "\"invoke\"}\n" + read + R"("ok","position":[1,2]})"),
            "line 3: position is not [group, era, applied index]");
  const std::string txn = R"({"process":1,"time":1,"type":"invoke","f":"txn","value":)";
  EXPECT_EQ(why(txn + "7}"), "line 2: value is no list of steps");
  EXPECT_EQ(why(txn + R"([["jump","x",1]]})"), "line 2: value is no list of steps");
}

}  // namespace
}  // namespace quorate::sim
