#include "server/front/resp/session.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/front/resp/test_session.h"
#include "server/replication/no_space.h"

namespace quorate::resp {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class SessionTest : public testing::Test, public TestSession {
 protected:
  // Returns the first word of each line of the replies.
  std::string Words(std::string_view bytes) {
    const std::string replies = Ask(bytes);
    std::string words;
    for (size_t at = 0; at < replies.size(); at = replies.find('\n', at) + 1) {
      words += (at == 0 ? "" : " ") + replies.substr(at, replies.find_first_of(" \r", at) - at);
    }
    return words;
  }
  void FailWith(absl::Status error, int times = INT32_MAX) {
    fault = [error = std::move(error), times](const auto&) mutable {
      return times-- > 0 ? error : absl::OkStatus();
    };
  }
  // The first put fails as unknown, and the others end with `later`.
  void LoseFirstPut(absl::Status later = absl::OkStatus()) {
    service.put = [this, later = std::move(later)](const auto&, const auto& request, auto reply) {
      puts.push_back(request);
      const absl::Status error = puts.size() == 1 ? lost : later;
      error.ok() ? reply(kv::v1::PutResponse()) : reply(error);
    };
  }
  static std::string Repeated(std::string_view text, size_t times) {
    std::string all;
    for (size_t i = 0; i < times; ++i) {
      all += text;
    }
    return all;
  }

  const absl::Status no_leader =
      MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE, "no");
  const absl::Status lost = MakeError(kv::v1::REASON_LEADER_LOST, kv::v1::OUTCOME_UNKNOWN, "lost");
  std::vector<kv::v1::PutRequest> puts;
};

TEST_F(SessionTest, SendsAPipelineAsOneRequestAndKeepsItsOrder) {
  for (const int most : {1024, 1}) {
    answered_max = most;
    requests.clear();
    EXPECT_EQ(Words("set a 1\nping\nnope\nmulti\nincr a\nexec\nselect 1\nget a\nselect 0\nget a\n"),
              "+OK +PONG -ERR +OK +QUEUED *1 :2 +OK $-1 +OK $1 2");
    EXPECT_EQ(requests.size(), most == 1 ? 4U : 1U);
  }
  EXPECT_EQ(requests.back().access(), internal::v1::REDIS_ACCESS_READ);
  EXPECT_EQ(port.metrics().input_bytes.value() + port.metrics().output_bytes.value(), 0);
}

TEST_F(SessionTest, HasOneRequestOfBoundedSizeInFlight) {
  session->Receive(Repeated("incr a\n", 1500));
  session->Receive("keys *\nget a\n");
  ASSERT_EQ(requests.size(), 1U);
  EXPECT_EQ(requests[0].commands_size(), 1024);
  EXPECT_THAT(Words(""), testing::EndsWith(":1500 *1 $1 a $4 1500"));
  EXPECT_EQ(requests.size(), 4U);
}

TEST_F(SessionTest, HelloAuthAndResetAffectOnlyLaterCommands) {
  EXPECT_THAT(Words("get a\nhello 3 auth other x\nget a\nreset\nget a\nhello 4\n"),
              testing::MatchesRegex(".-1 %7 .* _ .RESET .-1 -NOPROTO"));
  ASSERT_EQ(requests.size(), 3U);
  EXPECT_EQ(requests[1].header().keyspace(), "other");
  EXPECT_EQ(requests[2].header().keyspace(), "redis");
}

TEST_F(SessionTest, SelectWithinMultiLastsOnlyIfExecSucceeds) {
  EXPECT_EQ(Words("watch a\nset a 0\nmulti\nselect 1\nexec\nget a\n"),
            "+OK +OK +OK +QUEUED *-1 $1 0");
  EXPECT_EQ(Words("multi\nselect 1\nset a 1\nexec\nget a\nselect 0\nget a\n"),
            "+OK +QUEUED +QUEUED *2 +OK +OK $1 1 +OK $1 0");
}

TEST_F(SessionTest, ReadsAreLinearizableWhileKeysAreWatched) {
  Ask("watch a\nget a\n");
  EXPECT_EQ(requests.back().header().read_mode(), kv::v1::READ_MODE_LINEARIZABLE);
  Ask("unwatch\nget a\n");
  EXPECT_EQ(requests.back().header().read_mode(), kv::v1::READ_MODE_UNSPECIFIED);
}

TEST_F(SessionTest, ExecFailsAfterAFailedWatch) {
  FailWith(no_leader);
  EXPECT_EQ(Words("watch a\n"), "-TRYAGAIN");
  FailWith(absl::OkStatus());
  EXPECT_EQ(Words("multi\nincr a\nexec\n"), "+OK +QUEUED *-1");
  EXPECT_EQ(Words("watch" + Repeated(" a", kWatchedKeysMax + 1) + "\nmulti\nexec\n"),
            "-ERR +OK *-1");
  EXPECT_EQ(Words("multi\nincr a\nexec\n"), "+OK +QUEUED *1 :1");
}

TEST_F(SessionTest, MultiThatIsWrongOrTooLargeRunsNothing) {
  EXPECT_EQ(Words("multi\nincr a\nget\nincr a\nexec\nexec\n"),
            "+OK +QUEUED -ERR +QUEUED -EXECABORT -ERR");
  const std::string set =
      "*3\r\n$3\r\nset\r\n$1\r\na\r\n$1000000\r\n" + std::string(1'000'002, 'x');
  EXPECT_THAT(Words("multi\n" + Repeated(set, 18) + "exec\n"),
              testing::EndsWith("+QUEUED -ERR -EXECABORT"));
  EXPECT_TRUE(requests.empty());
}

TEST_F(SessionTest, ShortOverloadOnlyDelays) {
  const MonotonicTime begun = time.Now();
  FailWith(RefusalToRetry(kv::v1::REASON_QUEUE_FULL, 700, "busy"), 3);
  EXPECT_EQ(Words("incr a\n"), ":1");
  EXPECT_EQ(time.Now() - begun, std::chrono::milliseconds(2100));
}

TEST_F(SessionTest, WaitingCommandsDoNotOvertakeARefusedOne) {
  FailWith(RefusalToRetry(kv::v1::REASON_QUEUE_FULL, 6000, "busy"), 1);
  session->Receive("incr a\n");
  EXPECT_EQ(Words("incr a\nping\nmulti\nincr a\nexec\nincr"),
            "-TRYAGAIN -TRYAGAIN +PONG +OK +QUEUED -TRYAGAIN");
  EXPECT_EQ(Words(" a\nincr a\n"), "-TRYAGAIN :1");
  EXPECT_FALSE(session->finished());
}

TEST_F(SessionTest, UnknownOutcomeIsNotRetriedAndEndsTheSession) {
  FailWith(lost, 1);
  session->Receive("incr a\nget a\n");
  EXPECT_EQ(Words("incr b\n"), "-UNKNOWN -TRYAGAIN -TRYAGAIN");
  EXPECT_TRUE(session->finished());
  EXPECT_EQ(Words("incr c\n"), "");
  EXPECT_EQ(requests.size(), 1U);
}

TEST_F(SessionTest, ReadBesideAWriteWhoseReplyIsLostMayBeTriedAgain) {
  FailWith(MakeError(kv::v1::REASON_ANSWER_TOO_LARGE, kv::v1::OUTCOME_UNKNOWN, "large"), 1);
  EXPECT_EQ(Words("incr a\nget a\n"), "-UNKNOWN -TRYAGAIN");
}

TEST_F(SessionTest, SingleReadPassesPipelinesThatFillTheLimitForReads) {
  std::vector<std::unique_ptr<Session>> others(101);
  for (auto& other : others) {
    other = Connect();
    other->Receive("get a\nget b\nget c\nget d\nget e\nget f\nget g\nget h\n");
  }
  EXPECT_EQ(requests.size(), 100U);
  session->Receive("get a\n");
  EXPECT_EQ(requests.size(), 101U);
}

TEST_F(SessionTest, StopEndsAPartlyAnsweredPipeline) {
  answered_max = 1;
  session->Receive("incr a\nincr a\nincr a\n");
  session->Stop();
  EXPECT_EQ(Words(""), ":1 -TRYAGAIN -TRYAGAIN");
  EXPECT_TRUE(session->finished());
}

TEST_F(SessionTest, StopEndsAWriteThatWaitsForItsRetry) {
  FailWith(no_leader, 1);
  session->Receive("incr a\n");
  time.RunDue();
  session->Stop();
  EXPECT_EQ(Words(""), "-TRYAGAIN");
  EXPECT_EQ(requests.size(), 1U);
}

TEST_F(SessionTest, StopLetsAFlushFinish) {
  service.execute = [this](const auto&, const auto& request, auto reply) {
    internal::v1::ExecuteResponse begun;
    begun.set_cursor("half");
    reply(request.cursor() == "half" ? Execute(request) : begun);
  };
  session->Receive("flushdb\nincr a\n");
  session->Stop();
  EXPECT_EQ(Words(""), "+OK -TRYAGAIN");
}

TEST_F(SessionTest, HalfDoneFlushIsUnknown) {
  service.execute = [this](const auto&, const auto& request, auto reply) {
    internal::v1::ExecuteResponse begun;
    begun.set_cursor("half");
    request.cursor() == "half" ? reply(no_leader) : reply(begun);
  };
  EXPECT_EQ(Words("flushdb\n"), "-UNKNOWN");
}

TEST_F(SessionTest, FullKeyspaceAndMissingGrantFailOnlyTheCommandsConcerned) {
  const auto allow = [this](internal::v1::RedisAccess most, kv::v1::Reason reason) {
    fault = [=](const auto& request) {
      return request.access() > most ? MakeError(reason, kv::v1::OUTCOME_NOT_DONE, "no")
                                     : absl::OkStatus();
    };
    return Words("set a 1\ndel a\nget a\n");
  };
  EXPECT_EQ(allow(internal::v1::REDIS_ACCESS_WRITE, kv::v1::REASON_QUOTA_EXCEEDED), "-OOM :0 $-1");
  EXPECT_EQ(allow(internal::v1::REDIS_ACCESS_READ, kv::v1::REASON_QUOTA_EXCEEDED), "-OOM -OOM $-1");
  EXPECT_EQ(allow(internal::v1::REDIS_ACCESS_READ, kv::v1::REASON_NO_GRANT), "-NOPERM -NOPERM $-1");
}

TEST_F(SessionTest, ADeleteDoesNotFailWithAValueThatWaitsForDiskSpace) {
  fault = [](const auto& request) {
    return request.access() == internal::v1::REDIS_ACCESS_STORE
               ? NoSpaceError(NodeId(1), /*is_lasting=*/false, /*takes_deletes=*/true)
               : absl::OkStatus();
  };
  EXPECT_EQ(Words("set a 1\ndel a\nget a\n"), "-OOM :0 $-1");
}

TEST_F(SessionTest, ExpireThatDoesNotFitFailsAlone) {
  fault = [](const auto& request) {
    return request.access() != internal::v1::REDIS_ACCESS_READ &&
                   request.SerializeAsString().find("expire") != std::string::npos
               ? MakeError(kv::v1::REASON_QUOTA_EXCEEDED, kv::v1::OUTCOME_NOT_DONE, "no")
               : absl::OkStatus();
  };
  EXPECT_EQ(Words("del a\nexpire b 1\ndel c\nget a\ndel d\n"), ":0 -OOM :0 $-1 :0");
}

TEST_F(SessionTest, SendsLessAgainIfLittleIsAnswered) {
  answered_max = 1;
  std::string commands;
  std::string expected = "$-1";
  for (int i = 100; i < 200; ++i) {
    commands += "getset a " + std::to_string(i) + "\n";
    expected += " $3 " + std::to_string(i);
  }
  EXPECT_EQ(Words(commands + "get a\n"), expected);
  EXPECT_EQ(requests[1].commands_size(), 16);
}

TEST_F(SessionTest, LargeRepliesToWritesStayWithinTheBuffers) {
  Ask("setrange a 1000000 x\n");
  std::vector<std::unique_ptr<Session>> others(20);
  for (auto& other : others) {
    (other = Connect())->Receive("getex a\n");
  }
  time.RunDue();
  EXPECT_LT(port.metrics().output_bytes.value(), int64_t{2 * kBufferBytes});
  EXPECT_TRUE(others.back()->output().starts_with("-UNKNOWN"));
}

TEST_F(SessionTest, EveryEndAnswersTheWriteInFlightFirst) {
  const auto end = [this](std::string_view later, void (Session::*how)() = nullptr) {
    session = Connect();
    session->Receive("set a 1\n");
    session->Receive(later);
    if (how != nullptr) {
      (*session.*how)();
    }
    EXPECT_FALSE(session->finished());
    std::string words = Words("");
    EXPECT_TRUE(session->finished());
    return words;
  };
  EXPECT_EQ(end("incr a\n", &Session::Stop), "+OK -TRYAGAIN");
  EXPECT_EQ(end("incr a\nincr", &Session::EndInput), "+OK :2");
  EXPECT_EQ(end("quit\nincr a\n"), "+OK +OK");
  EXPECT_EQ(end("*x\r\nincr a\n"), "+OK -ERR");
  EXPECT_EQ(end("POST / HTTP/1.1\r\nincr a\n"), "+OK -ERR");
}

TEST_F(SessionTest, MayBeDestroyedWithARequestInFlight) {
  Reply<internal::v1::ExecuteResponse> held;
  service.execute = [&held](const auto&, const auto&, auto reply) { held = std::move(reply); };
  session->Receive("incr a\n");
  session = nullptr;
  held(lost);
  EXPECT_EQ(time.waiting(), 0U);
  EXPECT_EQ(port.metrics().input_bytes.value(), 0);
}

TEST_F(SessionTest, ItsEndCancelsAllCallsInFlight) {
  std::vector<std::shared_ptr<std::atomic<bool>>> flags;
  service.get = [&flags](const auto& call, const auto&, auto) { flags.push_back(call.given_up); };
  session->Receive("auth raft x\nmget a b\n");
  session = nullptr;
  EXPECT_TRUE(*flags.at(0) && *flags.at(1));
}

TEST_F(SessionTest, ClientThatNeverReadsHoldsBoundedMemory) {
  const std::string echo = "*2\r\n$4\r\necho\r\n$10000\r\n" + std::string(10'002, 'x');
  size_t sent = 0;
  for (; sent < 1000 && session->wants_input(); ++sent) {
    session->Receive(echo);
  }
  EXPECT_NEAR(port.metrics().input_bytes.value(), kBufferBytes * 0.5, 20'000);
  EXPECT_LT(port.metrics().output_bytes.value(), 300'000);
  EXPECT_EQ(Ask("").size(), sent * 10'010);
}

TEST_F(SessionTest, FullBuffersHoldBackLargeUsersFirst) {
  Ask("setrange large 100000 x\n");
  port.metrics().input_bytes.Add(kBufferBytes + 1);
  port.metrics().output_bytes.Add(kBufferBytes / 2 + 1);
  EXPECT_EQ(Words("get large\n"), "-TRYAGAIN");
  EXPECT_EQ(Words("incr a\n"), ":1");
  port.metrics().output_bytes.Add(kBufferBytes / 2);
  EXPECT_EQ(Words("incr a\n"), "-TRYAGAIN");
  EXPECT_TRUE(session->wants_input());
  session->Receive(std::string(kSmallBufferBytes, 'x'));
  EXPECT_FALSE(session->wants_input());
}

TEST_F(SessionTest, LargeRepliesDoNotPileUpBeforeTheLoop) {
  std::vector<Reply<internal::v1::ExecuteResponse>> held;
  service.execute = [&held](const auto&, const auto&, auto reply) {
    held.push_back(std::move(reply));
  };
  std::vector<std::unique_ptr<Session>> sessions;
  while (sessions.size() < 20) {
    sessions.emplace_back(Connect())->Receive("get a\n");
  }
  internal::v1::ExecuteResponse large;
  large.set_replies(std::string(kBufferBytes / 4, 'x'));
  for (auto& reply : held) {
    reply(large);
  }
  EXPECT_LT(entry.admission().UsageOf(RequestKind::kRead).bytes, 3 * kBufferBytes);
}

TEST_F(SessionTest, ClientsSeeAndKillOnlyThoseOfTheirKeyspace) {
  const auto same = Connect();
  const auto other = Connect();
  same->Receive("client setname same\n");
  other->Receive("hello 2 auth raft x setname other\n");
  EXPECT_THAT(Ask("client list\n"),
              testing::AllOf(HasSubstr("name=same"), testing::Not(HasSubstr("other"))));
  EXPECT_EQ(Words("client kill type normal\n"), ":1");
  EXPECT_TRUE(same->finished());
  EXPECT_FALSE(other->finished() || session->finished());
}

TEST_F(SessionTest, ToolsLearnTheBudgetOfACache) {
  internal::v1::ClusterState state = view->state();
  state.mutable_keyspaces(0)->mutable_policy()->set_evict(kv::v1::EVICTION_LFU);
  state.mutable_keyspaces(0)->mutable_policy()->set_budget_bytes(77);
  view = std::make_shared<ClusterView>(std::move(state), NodeId(1));
  EXPECT_THAT(Ask("info MEMORY\n"), HasSubstr("maxmemory:77\r\nmaxmemory_policy:allkeys-lfu\r\n"));
  EXPECT_EQ(Words("config get maxm*ry\nconfig set maxmemory 77\nconfig set maxmemory 1\n"),
            "*2 $9 maxmemory $2 77 +OK -ERR");
  EXPECT_EQ(Words("command getkeys mset a 1 b 2\n"), "*2 $1 a $1 b");
}

TEST_F(SessionTest, TheParametersOfEncodingsKeepTheirDefaults) {
  EXPECT_EQ(Words("config set set-max-intset-entries 1\nconfig get set-max-*\n"),
            "+OK *2 $22 set-max-intset-entries $3 512");
}

TEST_F(SessionTest, ServesWhatTheCommandTablePromises) {
  for (const redis::CommandSpec& spec : redis::CommandTable()) {
    session = Connect();
    Ask("auth raft x\n");
    const std::string reply =
        Ask(fmt::format("{}{}\n", spec.name, Repeated(" 0", std::abs(spec.arity) - 1)));
    EXPECT_NE(reply, "-ERR syntax error\r\n") << spec.name;
    if (spec.group != "transactions" && !spec.name.ends_with("unsubscribe") &&
        !reply.starts_with("-ERR unknown subcommand")) {
      EXPECT_EQ(reply.find("--routing redis") == std::string::npos,
                spec.Has(redis::CommandSpec::kAnyKeyspace))
          << spec.name;
    }
  }
}

TEST_F(SessionTest, NativeRaftWriteIsRetriedUnderOneId) {
  LoseFirstPut();
  EXPECT_EQ(Words("auth raft x\nset a 1 ex 2\nset a 1\n"), "+OK +OK +OK");
  ASSERT_EQ(puts.size(), 3U);
  EXPECT_EQ(puts[0].ttl_ms(), 2000U);
  EXPECT_EQ(puts[0].SerializeAsString(), puts[1].SerializeAsString());
  EXPECT_NE(puts[1].header().request_id().sequence(), puts[2].header().request_id().sequence());
}

TEST_F(SessionTest, NativeExpiryTimeCountsFromTheAgreedClock) {
  service.put = [this](const auto&, const auto& request, auto reply) {
    puts.push_back(request);
    reply(kv::v1::PutResponse());
  };
  agreed_ahead_us = 4'000'000'000'000'000 - time.WallNow();
  EXPECT_EQ(Words("auth raft x\nset a 1 exat 4000000060\n"), "+OK +OK");
  ASSERT_EQ(puts.size(), 1U);
  EXPECT_GT(puts[0].ttl_ms(), 59'000U);
  EXPECT_LE(puts[0].ttl_ms(), 60'000U);
}

TEST_F(SessionTest, NativeWriteStaysUnknownIfItsRetriesAreRefused) {
  LoseFirstPut(no_leader);
  EXPECT_EQ(Words("auth raft x\nset a 1\n"), "+OK -UNKNOWN");
}

TEST_F(SessionTest, NativeWriteRenewsAnExpiredIdUnlessItMayBeApplied) {
  const absl::Status expired =
      MakeError(kv::v1::REASON_REQUEST_ID_EXPIRED, kv::v1::OUTCOME_UNKNOWN, "old");
  service.put = [&](const auto&, const auto& request, auto reply) {
    puts.push_back(request);
    puts.size() == 1 ? reply(expired) : reply(kv::v1::PutResponse());
  };
  EXPECT_EQ(Words("auth raft x\nset a 1\n"), "+OK +OK");
  ASSERT_EQ(puts.size(), 2U);
  EXPECT_NE(puts[0].header().request_id().sequence(), puts[1].header().request_id().sequence());
  puts.clear();
  LoseFirstPut(expired);
  EXPECT_EQ(Words("set a 1\n"), "-UNKNOWN");
  EXPECT_EQ(puts.size(), 2U);
}

TEST_F(SessionTest, UnknownQuorumWriteIsNeverRepeated) {
  LoseFirstPut();
  EXPECT_EQ(Words("auth quorum x\nset a 1\n"), "+OK -UNKNOWN");
  EXPECT_EQ(puts.size(), 1U);
}

TEST_F(SessionTest, NativeReadCarriesTheTokenOfEarlierWrites) {
  service.put = [](const auto&, const auto&, auto reply) {
    kv::v1::PutResponse response;
    response.mutable_header()->mutable_session_token()->add_entries()->set_version("v");
    reply(response);
  };
  service.get = [](const auto&, const auto& request, auto reply) {
    kv::v1::GetResponse response;
    response.set_value(std::to_string(request.header().session_token().entries_size()));
    reply(response);
  };
  EXPECT_EQ(Words("auth raft x\nset a 1\nget a\nauth quorum x\nget a\n"), "+OK +OK $1 1 +OK $1 0");
}

TEST_F(SessionTest, OtherKeyspacesRefuseWhatTheyCannotKeep) {
  LoseFirstPut();
  EXPECT_EQ(Words("auth raft x\nmulti\nset a 1\nexec\nselect 1\nset a 1 keepttl\n"),
            "+OK +OK +QUEUED -ERR -ERR -ERR");
  EXPECT_THAT(Ask("auth siblings x\nset a 1\n"), StartsWith("+OK\r\n-ERR Redis clients cannot"));
  EXPECT_TRUE(puts.empty());
}

}  // namespace
}  // namespace quorate::resp
