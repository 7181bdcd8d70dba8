// Blocking commands and cluster keyspaces, with a leader that the test plays.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <deque>

#include "server/front/resp/test_session.h"
#include "server/redis/script_digest.h"

namespace quorate::resp {
namespace {

// The keys b, c, d and a are in the partitions 0 to 3.
class PipelineTest : public testing::Test, public TestSession {
 protected:
  using Response = internal::v1::ExecuteResponse;

  PipelineTest() {
    service.execute = [this](const auto&, const auto& request, auto reply) {
      requests.push_back(request);
      open.push_back(std::move(reply));
    };
  }
  // These return what the client gets before any time passes.
  std::string Tell(std::string_view bytes = "") {
    session->Receive(bytes);
    time.RunDue();
    std::string replies(session->output());
    session->Sent(replies.size());
    return replies;
  }
  std::string Respond(size_t request, absl::StatusOr<Response> response) {
    std::exchange(open.at(request), nullptr)(std::move(response));
    return Tell();
  }
  static Response Replies(const std::string& replies, uint32_t count = 1, uint32_t next_slot = 0) {
    Response response;
    response.set_replies(replies);
    response.set_answered(count);
    response.set_next_slot(next_slot);
    return response;
  }
  static Response Blocks(uint64_t timeout_ms, Response response = {}) {
    response.set_cursor("waits");
    response.set_blocks_ms(timeout_ms);
    return response;
  }

  std::deque<Reply<Response>> open;
  const absl::Status corrupt = MakeError(kv::v1::REASON_CORRUPT, kv::v1::OUTCOME_NOT_DONE, "no");
};

TEST_F(PipelineTest, ABlockedCommandPollsAndTimesOutBeforeLaterOnesRun) {
  Tell("incr n\nblpop l 1.5\nping\nget n\n");
  EXPECT_EQ(Respond(0, Blocks(1500, Replies(":1\r\n"))), ":1\r\n");
  EXPECT_EQ(port.metrics().blocked.value(), 1);
  time.RunFor(std::chrono::milliseconds(999));
  EXPECT_EQ(requests.size(), 1U);
  time.RunFor(std::chrono::milliseconds(1));
  EXPECT_EQ(requests.at(1).cursor(), "waits");
  EXPECT_EQ(Respond(1, Blocks(1500)), "");
  time.RunFor(std::chrono::milliseconds(500));
  EXPECT_EQ(Tell(), "*-1\r\n+PONG\r\n");
  EXPECT_EQ(requests.at(2).commands(0).arguments(0) + requests.at(2).cursor(), "get");
  EXPECT_EQ(port.metrics().blocked.value(), 0);
  EXPECT_TRUE(wakeups.waiting.empty());
}

TEST_F(PipelineTest, AWakeupMayOvertakeTheResponseAndATimeoutWaitsForThePop) {
  Tell("brpoplpush l m 0.1\n");
  wakeups.waiting.at(requests.at(0).waiter().id())();
  Respond(0, Blocks(100));
  ASSERT_EQ(requests.size(), 2U);
  time.RunFor(std::chrono::seconds(1));
  ASSERT_EQ(Tell(), "");
  EXPECT_EQ(Respond(1, Replies("$1\r\nx\r\n")), "$1\r\nx\r\n");
}

TEST_F(PipelineTest, NothingIsPoppedForAClientThatLeaves) {
  for (const auto leave : {&Session::EndInput, &Session::Stop}) {
    session = Connect();
    Tell("blpop l 0\nlpop m\n");
    const size_t sent = requests.size();
    Respond(sent - 1, Blocks(0));
    (*session.*leave)();
    time.RunFor(std::chrono::seconds(3));
    EXPECT_TRUE(session->finished());
    EXPECT_EQ(Tell(), "");
    EXPECT_EQ(requests.size(), sent);
  }
}

TEST_F(PipelineTest, NoPopIsRetriedForAClientThatHasLeft) {
  Tell("blpop l 0\n");
  session->EndInput();
  Respond(0, MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE, "no"));
  time.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(requests.size(), 1U);
  EXPECT_TRUE(session->finished());
}

TEST_F(PipelineTest, BlockingCommandsWaitOutAnOutage) {
  Tell("blpop l 30\n");
  Respond(0, Blocks(30'000));
  const auto fail = [this] {
    time.RunFor(std::chrono::seconds(8));
    return Respond(requests.size() - 1,
                   MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE, "no"));
  };
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(fail(), "");
  }
  EXPECT_EQ(fail(), "*-1\r\n");

  for (const char* pop : {"blpop l 10\n", "blmpop 10 1 l left count 99\n"}) {
    Tell(pop);
    ASSERT_EQ(fail(), "");
    EXPECT_EQ(fail(), "*-1\r\n");
  }
  Tell("xread block 10 streams s 0\n");
  EXPECT_THAT(fail(), testing::StartsWith("-TRYAGAIN"));
}

TEST_F(PipelineTest, NoPopBeginsLongAfterItsTimeout) {
  Tell("brpop l 2\n");
  time.RunFor(std::chrono::seconds(4));
  EXPECT_EQ(Respond(0, Blocks(2000)), "*-1\r\n");

  const MonotonicTime began = time.Now();
  MonotonicTime deadline;
  service.execute = [&](const auto& call, const auto&, auto reply) {
    deadline = call.deadline;
    open.push_back(std::move(reply));
  };
  Tell("brpop l 2\n");
  EXPECT_EQ(std::exchange(deadline, {}) - began, std::chrono::seconds(4));
  Respond(1, Blocks(2000));
  time.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(deadline - began, std::chrono::seconds(4));
}

TEST_F(PipelineTest, APipelinedPopCountsItsTimeoutFromItsRequest) {
  Tell("brpop l 2\nllen l\n");
  time.RunFor(std::chrono::seconds(14));
  Respond(0, Blocks(2000));
  ASSERT_EQ(requests.size(), 2U);
  EXPECT_EQ(requests[1].commands(0).arguments(0), "llen");
}

TEST_F(PipelineTest, APopWaitsOutTheDebtOfARateQuota) {
  const absl::Status debt = RefusalToRetry(kv::v1::REASON_QUEUE_FULL, 9000, "later");
  Tell("brpop l 2\n");
  for (const char* reply : {"", "", "*-1\r\n"}) {
    ASSERT_EQ(Respond(requests.size() - 1, debt), reply);
    time.RunFor(std::chrono::seconds(1));
  }
}

TEST_F(PipelineTest, ACommandThatHasBegunGoesOnAlone) {
  Tell("ltrim l 500000 -1\nrpush l x\n");
  Response step;
  step.set_cursor("so far");
  Respond(0, step);
  EXPECT_EQ(requests.at(1).commands_size(), 1);
  EXPECT_THAT(Respond(1, corrupt), testing::MatchesRegex("-UNKNOWN.*-TRYAGAIN.*"));
}

TEST_F(PipelineTest, AKeyspaceThatTheNodeDoesNotKnowYetMayBeACluster) {
  Tell("auth new x\nget a\nmset a 1 b 2\n");
  EXPECT_EQ(requests.at(0).commands(0).slot(), 15495U);
  EXPECT_EQ(requests.at(0).commands_size(), 2);
}

TEST_F(PipelineTest, AFailedPollIsNotDone) {
  Tell("blpop l 0\n");
  Respond(0, Blocks(0));
  time.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(Respond(1, corrupt), "-TRYAGAIN not done: no\r\n");
  EXPECT_FALSE(session->closing());
}

TEST_F(PipelineTest, PartitionsRunAtOnceAndAMessageWaitsForThem) {
  Tell("auth cluster x\nincr b\nincr a\nping\nincr b\npublish c x\n");
  ASSERT_EQ(requests.size(), 2U);
  EXPECT_EQ(requests[1].commands(0).slot(), 15495U);
  EXPECT_EQ(Respond(1, Replies(":7\r\n")), "");
  EXPECT_EQ(Respond(0, Replies(":1\r\n:2\r\n", 2)), ":1\r\n:7\r\n+PONG\r\n:2\r\n");
  EXPECT_EQ(requests.size(), 3U);
}

TEST_F(PipelineTest, SplitsMgetAndDelAndSaysIfOnlyAPartWasDone) {
  Tell("auth cluster x\nmget b a b\n");
  Respond(0, Replies("*1\r\n+1\r\n*1\r\n+3\r\n", 2));
  EXPECT_EQ(Respond(1, Replies("*1\r\n$-1\r\n")), "*3\r\n+1\r\n$-1\r\n+3\r\n");
  Tell("del b a\n");
  Respond(2, Replies(":1\r\n"));
  EXPECT_THAT(Respond(3, corrupt), testing::StartsWith("-UNKNOWN"));
}

TEST_F(PipelineTest, OtherCommandsAndTransactionsNeedOneSlot) {
  Tell("auth cluster x\n");
  EXPECT_THAT(Tell("mset a 1 b 2\n"), testing::StartsWith("-CROSSSLOT"));
  EXPECT_THAT(Tell("multi\nincr a\nincr b\nexec\n"), testing::HasSubstr("-CROSSSLOT"));
  Tell("watch a {a}b\n");
  Respond(0, Replies("+OK\r\n"));
  EXPECT_THAT(Tell("multi\nincr b\nexec\n"), testing::HasSubstr("-CROSSSLOT"));
  EXPECT_EQ(requests.size(), 1U);
}

TEST_F(PipelineTest, AWalkGoesOnWhereTheLeaderSays) {
  Tell("auth cluster x\ndbsize\n");
  EXPECT_EQ(Respond(0, Replies(":3\r\n", 1, 8192)), "");
  EXPECT_EQ(requests.at(1).commands(0).slot(), 8192U);
  EXPECT_EQ(Respond(1, Replies(":4\r\n")), ":7\r\n");
}

TEST_F(PipelineTest, TheNodeKeepsTheScriptsThatAreInUse) {
  const auto resolve = [this](const char* keyspace, const std::vector<std::string>& words) {
    internal::v1::RedisCommand command = redis::TestRecords::Message(words);
    const std::string reply = port.scripts().Resolve(keyspace, words[0], true, &command);
    return reply.empty() ? command.arguments(1) : reply;
  };
  const std::string used = redis::Sha1Hex("used");
  resolve("a", {"script", "load", "used"});
  resolve("a", {"eval", "idle", "0"});
  for (char i = 0; i < 20; ++i) {
    resolve("a", {"eval", std::string(1 << 20, i), "0"});
    ASSERT_EQ(resolve("a", {"evalsha", used, "0"}), "used");
  }
  EXPECT_EQ(resolve("a", {"script", "exists", used, redis::Sha1Hex("idle")}), "*2\r\n:1\r\n:0\r\n");
  EXPECT_EQ(resolve("b", {"evalsha", used, "0"}), used);
  resolve("a", {"script", "flush"});
  EXPECT_EQ(resolve("a", {"evalsha", used, "0"}), used);
}

}  // namespace
}  // namespace quorate::resp
