// Reasons: those of errors.proto, and those that only later nodes know.
#include "client/src/transport/node_error.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/src/client_core.h"
#include "client/src/transport/test_transport.h"
#include "gtest/gtest.h"

namespace quorate::client {
namespace {

using std::chrono::milliseconds;

TEST(ExactReasonTest, EveryReasonOfTheProtoHasItsValue) {
  for (int number = 1; number <= kv::v1::Reason_MAX; ++number) {
    if (!kv::v1::Reason_IsValid(number)) {
      continue;
    }
    const auto reason = static_cast<kv::v1::Reason>(number);
    std::string word = kv::v1::Reason_Name(reason).substr(std::string("REASON_").size());
    std::transform(word.begin(), word.end(), word.begin(),
                   [](char c) { return c == '_' ? '-' : static_cast<char>(std::tolower(c)); });
    Result result;
    result.status = MakeError(reason, kv::v1::OUTCOME_NOT_DONE, "no");
    EXPECT_EQ(PrintedText(result.exact_reason()), word)
        << "add it to ExactReason, printed_text.cc, PublicReason and the retry policy";
  }
  EXPECT_EQ(Result().exact_reason(), ExactReason::kNone);
}

// Two nodes with one partition, of which n1 refuses as the test says, `refusals_` times.
class LaterReasonTest : public testing::Test {
 protected:
  LaterReasonTest() {
    transport_.state = [](const std::string&, const kv::v1::GetClusterStateRequest&) {
      kv::v1::GetClusterStateResponse state;
      state.set_epoch(1);
      auto* keyspace = state.add_keyspaces();
      keyspace->set_name("orders");
      auto* partition = keyspace->add_partitions();
      partition->set_group_id(1);
      for (uint64_t id = 1; id <= 2; ++id) {
        auto* node = state.add_nodes();
        node->set_node_id(id);
        node->set_address("n" + std::to_string(id));
        partition->add_replicas()->set_node_id(id);
      }
      return Behaviour<kv::v1::GetClusterStateResponse>{.answer = std::move(state)};
    };
    transport_.put = [this](const std::string& address, const kv::v1::PutRequest&) {
      Behaviour<kv::v1::PutResponse> answer;
      if (address == "n1" && refusals_-- > 0) {
        answer.answer = StatusOfAnswer(refusal_);
      }
      return answer;
    };
    transport_.batch = [this](const std::string&, const kv::v1::BatchRequest&) {
      kv::v1::BatchResponse response;
      *response.add_results() = refusals_-- > 0 ? refusal_ : kv::v1::BatchResult();
      return Behaviour<kv::v1::BatchResponse>{.answer = std::move(response)};
    };
  }

  void Refuse(absl::StatusCode code, int outcome = kv::v1::OUTCOME_NOT_DONE, uint32_t delay = 0) {
    refusals_ = 1;
    refusal_.set_code(static_cast<int>(code));
    refusal_.mutable_error()->set_reason(static_cast<kv::v1::Reason>(1000));
    refusal_.mutable_error()->set_outcome(static_cast<kv::v1::Outcome>(outcome));
    refusal_.mutable_error()->set_retry_delay_ms(delay);
  }
  template <class R, class Start>
  R Run(Start start) {
    std::optional<R> result;
    const MonotonicTime began = time_.Now();
    start([&](R r) { result = std::move(r); });
    EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
    took_ = time_.Now() - began;
    return result.value_or(R());
  }
  WriteResult Put() {
    return Run<WriteResult>([&](auto done) { core_.Put("orders", "k", "v", {}, done); });
  }

  kv::v1::BatchResult refusal_;
  int refusals_ = 0;
  Duration took_{};
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  TestTransport transport_{&time_};
  ClientCore core_{{.endpoints = {"n1"},
                    .transport = &transport_,
                    .clock = &time_,
                    .executor = &loop_,
                    .client_id = std::nullopt}};
};

TEST_F(LaterReasonTest, ARefusalIsToldByItsCode) {
  for (const auto& [code, reason] : std::vector<std::pair<absl::StatusCode, Reason>>{
           {absl::StatusCode::kFailedPrecondition, Reason::kRefused},
           {absl::StatusCode::kNotFound, Reason::kRefused},
           {absl::StatusCode::kAborted, Reason::kRefused},
           {absl::StatusCode::kInvalidArgument, Reason::kInvalidArgument},
           {absl::StatusCode::kPermissionDenied, Reason::kNotAuthorised},
           {absl::StatusCode::kResourceExhausted, Reason::kOverloaded},
           {absl::StatusCode::kInternal, Reason::kInternal}}) {
    Refuse(code);
    const WriteResult put = Put();
    EXPECT_EQ(put.status.code(), code);
    EXPECT_EQ(put.reason, reason) << code;
    EXPECT_EQ(put.outcome, Outcome::kNotDone) << code;
    EXPECT_EQ(put.exact_reason(), static_cast<ExactReason>(1000));
    EXPECT_EQ(put.attempts, 1) << code;
  }
}

TEST_F(LaterReasonTest, EveryOutcomeButNotDoneIsUnknown) {
  for (const int outcome : {0, 2, 7}) {
    Refuse(absl::StatusCode::kAborted, outcome);
    EXPECT_EQ(Put().outcome, Outcome::kUnknown) << outcome;
  }
}

TEST_F(LaterReasonTest, WhatIsUnavailableIsAskedOfAnotherNodeUnderTheSameId) {
  Refuse(absl::StatusCode::kUnavailable, kv::v1::OUTCOME_UNKNOWN);
  EXPECT_TRUE(Put());
  EXPECT_LT(took_, milliseconds(10));
  ASSERT_EQ(transport_.puts.size(), 2U);
  EXPECT_EQ(transport_.puts[1].address, "n2");
  EXPECT_EQ(transport_.puts[1].id.sequence(), transport_.puts[0].id.sequence());
}

TEST_F(LaterReasonTest, ItsDelayIsKept) {
  Refuse(absl::StatusCode::kResourceExhausted, kv::v1::OUTCOME_NOT_DONE, 700);
  EXPECT_TRUE(Put());
  EXPECT_GE(took_, milliseconds(700));
  EXPECT_EQ(transport_.puts.back().address, "n1");

  Refuse(absl::StatusCode::kUnavailable, kv::v1::OUTCOME_NOT_DONE, 700);
  EXPECT_TRUE(Put());
  EXPECT_GE(took_, milliseconds(700));
  EXPECT_EQ(transport_.puts.back().address, "n2");
}

TEST_F(LaterReasonTest, SoItIsInABatch) {
  const auto batch = [&] {
    return Run<BatchResult>(
        [&](auto done) { core_.Batch("orders", BatchOperations().Put("k", "v"), {}, done); });
  };
  Refuse(absl::StatusCode::kUnavailable);
  EXPECT_EQ(batch().attempts, 2);
  Refuse(absl::StatusCode::kFailedPrecondition);
  const BatchResult refused = batch();
  EXPECT_EQ(refused.reason, Reason::kRefused);
  EXPECT_EQ(refused.outcome, Outcome::kNotDone);
}

}  // namespace
}  // namespace quorate::client
