#include "tests/sim/checkers/redis.h"

#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <vector>

#include "tests/sim/checkers/check_history.h"
#include "tests/sim/checkers/redis_model.h"

namespace quorate::sim {
namespace {

struct RedisLine {
  std::string request;
  std::string reply;
  std::string session{};
  // By default each line ends before the next begins, 10 ms later.
  int begin_ms = 0;
  int end_ms = 0;
};

// The history passes through its file format.
std::string RedisVerdict(const std::vector<RedisLine>& lines) {
  History history;
  for (const RedisLine& line : lines) {
    const size_t number = history.entries().size();
    const int begin_ms = line.end_ms > 0 ? line.begin_ms : 10 * static_cast<int>(number);
    history.Invoke({.process = number,
                    .op = HistoryOp::kRedis,
                    .expected = line.request,
                    .session = line.session,
                    .begin = std::chrono::milliseconds(begin_ms)});
    EndRedisRequest(&history, number, line.reply,
                    std::chrono::milliseconds(line.end_ms > 0 ? line.end_ms : begin_ms + 5));
  }
  std::stringstream file;
  history.WriteJsonLines("redis", file);
  const CheckResult result = CheckHistory(History::ReadJsonLines(file).value()).at(0).result;
  return result.ok ? "right" : result.decided ? "wrong" : "not decided";
}

// The lines are right, and wrong if the last has `wrong_reply`.
void ExpectRightButNot(const std::string& wrong_reply, std::vector<RedisLine> lines) {
  EXPECT_EQ(RedisVerdict(lines), "right") << lines.back().request;
  lines.back().reply = wrong_reply;
  EXPECT_EQ(RedisVerdict(lines), "wrong") << lines.back().request << " = " << wrong_reply;
}

TEST(RedisCheckerTest, AnAcknowledgedWriteAppliesOnce) {
  ExpectRightButNot("nil", {{"SET a 5", "+OK"}, {"GET a", "5"}});
  ExpectRightButNot("77", {{"APPEND a 7", ":1"}, {"GETDEL a", "7"}});
  ExpectRightButNot(":2", {{"INCR a", ":2", "", 0, 9}, {"INCR a", ":1", "", 1, 9}});
  ExpectRightButNot("nil", {{"SET a 5 NX", "+OK"}});
}

TEST(RedisCheckerTest, ARefusedWriteNeverApplies) {
  ExpectRightButNot("1", {{"INCR a", "-TRYAGAIN no leader"}, {"GET a", "nil"}});
  ExpectRightButNot("1", {{"EVAL INCR a , GET a", "*2|-OOM full|nil"}, {"GET a", "nil"}});
}

TEST(RedisCheckerTest, AnUnknownWriteAppliesAtMostOnceAndAfterItWasSent) {
  ExpectRightButNot("2", {{"INCR a", "-UNKNOWN"}, {"GET a", "nil"}, {"GET a", "1"}});
  ExpectRightButNot("nil", {{"INCR a", ""}, {"GET a", "1"}, {"GET a", "1"}});
  ExpectRightButNot("1", {{"INCR a", "", "", 5, 9}, {"GET a", "nil", "", 1, 2}});
}

TEST(RedisCheckerTest, APipelineKeepsItsOrder) {
  ExpectRightButNot("nil", {{"INCR a", ":1", "s", 0, 9}, {"GET a", "1", "s", 0, 9}});
  ExpectRightButNot("21", {{"APPEND a 1", "", "s"}, {"APPEND a 2", "", "s"}, {"GET a", "12"}});
}

TEST(RedisCheckerTest, TransactionsAndScriptsAreAtomic) {
  ExpectRightButNot("*3|1|nil|nil", {{"EXEC INCR a , INCR b", "*2|:1|:1", "", 0, 99},
                                     {"MGET a b c", "*3|1|1|nil"}});
  ExpectRightButNot("*3|1|nil|nil", {{"EVAL INCR a , INCR b", ""}, {"MGET a b c", "*3|1|1|nil"}});
  ExpectRightButNot("*2|5|nil", {{"SET a 5 PX 1", "+OK"}, {"EVAL GET a , GET a", "*2|5|5"}});
}

TEST(RedisCheckerTest, AKeyExpiresOnceAndNeverEarly) {
  ExpectRightButNot("nil", {{"SET a 5 PX 16", "+OK"}, {"GET a", "5"}});
  ExpectRightButNot("5", {{"SET a 5 PX 15", "+OK"}, {"GET a", "nil"}, {"GET a", "nil"}});
  ExpectRightButNot("nil", {{"SET a 5 PX 1", "+OK"}, {"PERSIST a", ":1"}, {"GET a", "5"}});
  ExpectRightButNot(":0", {{"SET a 5 PX 99", "+OK"}, {"RENAME a b", "+OK"}, {"PERSIST b", ":1"}});
}

TEST(RedisCheckerTest, ExecNeverSucceedsAfterAChange) {
  const RedisLine watch = {"WATCH a", "+OK", "s"};
  const RedisLine aborted = {"EXEC GET a", kRedisAborted, "s"};
  ExpectRightButNot("*1|nil", {watch, {"INCR a", ":1"}, {"GETDEL a", "1"}, aborted});
  ExpectRightButNot("*1|nil", {{"SET a 5 PX 1", "+OK"}, watch, {"GET a", "5"}, aborted});
  EXPECT_EQ(RedisVerdict({watch, {"INCR b", ":1"}, {"EXEC GET a", "*1|nil", "s"}}), "right");
  // The first EXEC may fail without cause, and ends the WATCH.
  ExpectRightButNot(kRedisAborted, {watch, aborted, {"EXEC GET a", "*1|nil", "s"}});
}

TEST(RedisCheckerTest, WhatItCannotJudgeIsNotRight) {
  EXPECT_EQ(RedisVerdict({{"GET d", "nil"}}), "not decided");
  std::vector<RedisLine> lines(65, {"INCR a", ""});
  lines.push_back({"GET a", "1"});
  EXPECT_EQ(RedisVerdict(lines), "not decided");
}

// The model answers 100 drawn requests, which overlap. Ten in a row lose their reply, and about
// half of those do not run.
std::vector<RedisLine> DrawnRedisLines(SeededRandom random) {
  RedisModel model;
  std::vector<RedisLine> lines;
  for (int now_ms = 100; lines.size() < 100; now_ms += 5) {
    const std::string text = SplitText(DrawRedisPipelines(random), " ; ").front();
    const RedisRequest request = RedisRequest::Parse(text).value();
    const bool is_lost = lines.size() / 10 == 5;
    for (RedisModel::Key& key : model.keys) {
      key = key.due <= std::chrono::milliseconds(now_ms) ? RedisModel::Key() : key;
    }
    RedisModel next = model;
    std::ostringstream reply;
    if (request.kind != RedisRequest::Kind::kPlain) {
      reply << '*' << request.commands.size();
    }
    for (const RedisRequest::Command& command : request.commands) {
      bool changed = false;
      reply << (reply.str().empty() ? "" : "|")
            << next.Run(command, std::chrono::milliseconds(now_ms), &changed);
    }
    model = is_lost && Chance(random, 0.5) ? model : next;
    const auto some_ms = [&random] { return static_cast<int>(UniformBelow(random, 12)); };
    lines.push_back({text, is_lost ? "" : reply.str(), "", now_ms - some_ms(), now_ms + some_ms()});
  }
  return lines;
}

TEST(RedisCheckerTest, DrawnHistoriesAreRight) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    EXPECT_EQ(RedisVerdict(DrawnRedisLines(SeededRandom(seed))), "right") << seed;
  }
}

TEST(RedisRequestTest, TakesAReplyOnlyWhenItIsComplete) {
  const RedisRequest request = RedisRequest::Parse("EXEC MGET a b c").value();
  std::string input;
  for (const char byte : std::string("+OK\r\n+QUEUED\r\n*1\r\n*3\r\n$-1\r\n$-1\r\n$1\r\n5\r\n")) {
    EXPECT_EQ(request.TakeReply(&input), std::nullopt);
    input += byte;
  }
  EXPECT_EQ(request.TakeReply(&input), "*1|*3|nil|nil|5");
  EXPECT_EQ(input, "");
}

}  // namespace
}  // namespace quorate::sim
