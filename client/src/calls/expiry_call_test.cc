// Ttls, touches, checks and conditions on values, over one node that answers as the test says.
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/src/client_core.h"
#include "client/src/transport/test_transport.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "proto/result_status.h"
#include "quorate/explain.h"

namespace quorate::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

absl::Status JudgedAs(kv::v1::Reason reason, const std::optional<std::string>& met = {}) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(reason);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  if (met) {
    detail.set_current_value(*met);
  }
  return MakeError(detail, "judged");
}

class ExpiryCallTest : public testing::Test {
 protected:
  using Kind = BatchOperation::Kind;

  ExpiryCallTest() {
    transport_.state = [](const std::string&, const kv::v1::GetClusterStateRequest&) {
      kv::v1::GetClusterStateResponse state;
      state.set_cluster_id("c1");
      state.set_epoch(3);
      state.set_cluster_time_us(1'000'000);
      state.add_nodes()->set_node_id(1);
      state.mutable_nodes(0)->set_address("n1");
      state.add_keyspaces()->set_name("orders");
      auto* const partition = state.mutable_keyspaces(0)->add_partitions();
      partition->set_group_id(10);
      partition->add_replicas()->set_node_id(1);
      return Behaviour<kv::v1::GetClusterStateResponse>{.answer = state};
    };
    Serve(&transport_.put, &puts_);
    Serve(&transport_.remove, &deletes_);
    Serve(&transport_.touch, &touches_);
    Serve(&transport_.increment, &increments_);
    transport_.batch = [this](const std::string&, const kv::v1::BatchRequest& request) {
      Behaviour<kv::v1::BatchResponse> answer;
      for (int i = 0; i < request.operations_size(); ++i) {
        auto* const result = answer.answer->add_results();
        if (const absl::Status status = step_(i); !status.ok()) {
          PutStatus(status, result);
        }
      }
      return Judge(std::move(answer));
    };
    Connect(ClientOptions().inflight_bytes_max);
  }

  void Connect(size_t inflight_bytes_max) {
    ClientCoreOptions options;
    options.endpoints = {"n1"};
    options.transport = &transport_;
    options.clock = &time_;
    options.executor = &loop_;
    options.inflight_bytes_max = inflight_bytes_max;
    core_ = std::make_unique<ClientCore>(options);
  }
  template <class Request, class Response>
  void Serve(std::function<Behaviour<Response>(const std::string&, const Request&)>* rule,
             std::vector<Request>* sent) {
    *rule = [this, sent](const std::string&, const Request& request) {
      sent->push_back(request);
      return Judge(Behaviour<Response>());
    };
  }
  template <class Response>
  Behaviour<Response> Judge(Behaviour<Response> answer) {
    if (!error_.ok()) {
      answer.answer = error_;
    }
    answer.silent = silences_-- > 0;
    return answer;
  }

  template <class R, class StartFunction>
  R Await(StartFunction start) {
    std::optional<R> result;
    start([&](R ended) { result = std::move(ended); });
    EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
    return result.value_or(R());
  }
  WriteResult Put(const WriteOptions& options, const std::string& value = "v") {
    return Await<WriteResult>([&](auto done) { core_->Put("orders", "k", value, options, done); });
  }
  WriteResult Delete(const WriteOptions& options) {
    return Await<WriteResult>([&](auto done) { core_->Delete("orders", "k", options, done); });
  }
  WriteResult Touch(const WriteOptions& options) {
    return Await<WriteResult>([&](auto done) { core_->Touch("orders", "k", options, done); });
  }
  IncrementResult Increment(const IncrementOptions& options) {
    return Await<IncrementResult>(
        [&](auto done) { core_->Increment("orders", "k", 1, options, done); });
  }
  BatchResult Batch(const BatchOperations& operations, const BatchOptions& options = {}) {
    return Await<BatchResult>(
        [&](auto done) { core_->Batch("orders", operations, options, done); });
  }
  CreateKeyspaceResult Create(const Policy& policy) {
    return Await<CreateKeyspaceResult>(
        [&](auto done) { core_->CreateKeyspace("new", policy, {}, done); });
  }
  static void ExpectInvalid(const Result& result, const std::string& field) {
    EXPECT_EQ(result.outcome, Outcome::kNotDone) << result;
    EXPECT_EQ(result.attempts, 0) << result;
    EXPECT_THAT(PrintedText(result), HasSubstr("(invalid-argument): " + field + ":"));
  }

  absl::Status error_;  // of every request
  int silences_ = 0;    // so many answers are lost
  std::function<absl::Status(int position)> step_ = [](int) { return absl::OkStatus(); };
  std::vector<kv::v1::PutRequest> puts_;
  std::vector<kv::v1::DeleteRequest> deletes_;
  std::vector<kv::v1::TouchRequest> touches_;
  std::vector<kv::v1::IncrementRequest> increments_;
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  TestTransport transport_{&time_};
  std::unique_ptr<ClientCore> core_;
};

TEST_F(ExpiryCallTest, NoTtlNeverAndATimeAreThreeRequests) {
  EXPECT_TRUE(Put({}).ok());
  EXPECT_TRUE(Put({.ttl = kNeverExpires}).ok());
  EXPECT_TRUE(Put({.ttl = seconds(30)}).ok());
  ASSERT_EQ(puts_.size(), 3u);
  EXPECT_FALSE(puts_[0].has_ttl_ms());
  EXPECT_TRUE(puts_[1].has_ttl_ms());
  EXPECT_EQ(puts_[2].ttl_ms(), 30'000u);
  EXPECT_TRUE(Increment({.ttl = kTtlMax}).ok());
  EXPECT_EQ(increments_.at(0).ttl_ms(), 3'155'760'000'000u);
  EXPECT_TRUE(Delete({.condition = Condition::IfValue("")}).ok());
  EXPECT_TRUE(deletes_.at(0).condition().has_if_value()) << "an empty value is a value";
}

// Oracle: the attempt without an answer may have met a node that accepted it.
TEST_F(ExpiryCallTest, ARefusalDoesNotSettleAnAttemptThatWasLost) {
  error_ = JudgedAs(kv::v1::REASON_NOT_AVAILABLE_YET);
  silences_ = 1;
  EXPECT_EQ(Put({.timeout = seconds(60), .ttl = seconds(1)}).outcome, Outcome::kUnknown);
}

TEST_F(ExpiryCallTest, OnlyTheNodeCanRefuseATouchWithoutATtl) {
  error_ = InvalidField("ttl_ms", "the keyspace has none");
  EXPECT_EQ(Touch({}).reason, Reason::kInvalidArgument);
  EXPECT_FALSE(touches_.at(0).has_ttl_ms());
}

TEST_F(ExpiryCallTest, ATouchIsRepeatedUnderItsIdAndAnAbsentKeySettlesIt) {
  silences_ = 1;
  error_ = JudgedAs(kv::v1::REASON_KEY_NOT_FOUND);
  const WriteResult touched = Touch({.timeout = seconds(60), .ttl = seconds(9)});
  EXPECT_EQ(touched.outcome, Outcome::kNotDone);
  EXPECT_TRUE(touched.absent());
  ASSERT_EQ(touches_.size(), 2u);
  for (const kv::v1::TouchRequest& sent : touches_) {
    EXPECT_EQ(sent.ttl_ms(), 9000u);
    EXPECT_NE(sent.header().request_id().sequence(), 0u);
    EXPECT_EQ(sent.header().request_id().sequence(),
              touched.request_id.value_or(RequestId()).sequence);
  }
}

TEST_F(ExpiryCallTest, WhatMakesNoSenseIsNotSent) {
  ExpectInvalid(Create({.ttl = seconds(-1)}), "policy.ttl");
  ExpectInvalid(Put({.ttl = milliseconds(-1)}), "ttl");
  ExpectInvalid(Touch({.ttl = kTtlMax + milliseconds(1)}), "ttl");
  ExpectInvalid(Increment({.ttl = milliseconds(-1)}), "ttl");
  ExpectInvalid(Delete({.ttl = seconds(1)}), "ttl");
  ExpectInvalid(Put({.condition = {.if_absent = true, .if_value = "v"}}), "condition");
  ExpectInvalid(Delete({.condition = {.if_version = Version(), .if_present = true}}), "condition");
  ExpectInvalid(Touch({.condition = Condition::IfAbsent(), .ttl = seconds(1)}), "condition");
  ExpectInvalid(Put({.condition = Condition::IfValue("v")}, std::string(kValueBytesMax, 'v')),
                "condition.if_value");
  const auto atomic = [this](const BatchOperation& operation) {
    return Batch(BatchOperations().Get("a").Add(operation), {.atomic = true});
  };
  ExpectInvalid(atomic({.kind = Kind::kCheck, .key = "k"}), "operations[1].condition");
  ExpectInvalid(atomic({.kind = Kind::kIncrement, .key = "k", .condition = Condition::IfPresent()}),
                "operations[1].condition");
  ExpectInvalid(atomic({.kind = Kind::kIncrement, .key = "k", .condition = {.if_absent = true}}),
                "operations[1].condition");
  ExpectInvalid(atomic({.kind = Kind::kGet, .key = "k", .condition = Condition::IfPresent()}),
                "operations[1].condition");
  ExpectInvalid(atomic({.kind = Kind::kGet, .key = "k", .condition = Condition::IfAbsent()}),
                "operations[1].condition");
  ExpectInvalid(atomic({.kind = Kind::kDelete, .key = "k", .ttl = seconds(1)}),
                "operations[1].ttl");
  ExpectInvalid(atomic({.kind = Kind::kCheck,
                        .key = "k",
                        .condition = Condition::IfValue(std::string(kBatchBytesMax, 'v'))}),
                "operations");
  ExpectInvalid(Batch(BatchOperations().Check("k", Condition::IfPresent())), "operations[0].kind");
}

TEST_F(ExpiryCallTest, AFalseConditionTellsTheValueThoughItBeEmpty) {
  for (const auto& met : std::vector<std::optional<std::string>>{"old", "", std::nullopt}) {
    error_ = JudgedAs(kv::v1::REASON_CONDITION_FALSE, met);
    EXPECT_EQ(Put({.condition = Condition::IfValue("x")}).current_value, met);
    step_ = [error = std::exchange(error_, absl::OkStatus())](int) { return error; };
    const BatchResult batch = Batch(BatchOperations().Delete("k", Condition::IfValue("x")));
    EXPECT_EQ(batch.operations.at(0).current_value, met);
  }
}

TEST_F(ExpiryCallTest, ABatchOfChecksAloneEndsAsAWriteDoes) {
  silences_ = 1000;
  const BatchResult result =
      Batch(BatchOperations().Check("k", Condition::IfPresent()).Get("k"), {.atomic = true});
  EXPECT_EQ(result.outcome, Outcome::kUnknown);
  EXPECT_TRUE(result.request_id.has_value());
  EXPECT_TRUE(transport_.batches.at(0).request.operations(0).check().condition().if_present());
}

TEST_F(ExpiryCallTest, AnAbsentKeyFailsABatchThatTouchesItAndNotOneThatGetsIt) {
  step_ = [](int i) { return i == 1 ? JudgedAs(kv::v1::REASON_KEY_NOT_FOUND) : absl::OkStatus(); };
  EXPECT_TRUE(Batch(BatchOperations().Put("a", "1").Get("k")).ok());
  const BatchOperations touching = BatchOperations().Put("a", "1").Touch("k", seconds(1));
  EXPECT_EQ(Batch(touching).outcome, Outcome::kNotDone);
  step_ = [](int i) {
    return JudgedAs(i == 1 ? kv::v1::REASON_KEY_NOT_FOUND : kv::v1::REASON_BATCH_NOT_APPLIED);
  };
  EXPECT_EQ(Batch(touching, {.atomic = true}).reason, Reason::kKeyNotFound);
}

TEST_F(ExpiryCallTest, TouchesThatWereTooMuchGoOnUnderTheirIds) {
  step_ = [](int i) {
    return i == 0 ? absl::OkStatus() : JudgedAs(kv::v1::REASON_ANSWER_TOO_LARGE);
  };
  const BatchResult result =
      Batch(BatchOperations().Touch("a", seconds(1)).Touch("b", std::nullopt).Put("b", "1"));
  EXPECT_TRUE(result.ok()) << result;
  ASSERT_EQ(transport_.batches.size(), 3u);
  const kv::v1::BatchRequest& second = transport_.batches[1].request;
  EXPECT_EQ(second.operations(0).touch().key(), "b");
  EXPECT_FALSE(second.operations(0).touch().has_ttl_ms());
  EXPECT_EQ(second.operations(0).sequence(),
            transport_.batches[0].request.operations(1).sequence());
}

TEST_F(ExpiryCallTest, ValuesOfConditionsSplitABatch) {
  const Condition half = Condition::IfValue(std::string(kBatchBytesMax / 2, 'v'));
  const Condition whole = Condition::IfValue(std::string(kBatchBytesMax, 'v'));
  const BatchResult result =
      Batch(BatchOperations()
                .Delete("a", half)
                .Delete("b", half)
                .Delete("c", whole)
                .Touch("d", seconds(2), whole)
                .PutWithTtl("e", std::string(kBatchBytesMax, 'v'), seconds(3)));
  EXPECT_TRUE(result.ok()) << result;
  ASSERT_EQ(transport_.batches.size(), 2u);
  EXPECT_EQ(deletes_.at(0).key(), "c");
  EXPECT_EQ(touches_.at(0).ttl_ms(), 2000u);
  EXPECT_EQ(touches_.at(0).condition().if_value().size(), kBatchBytesMax);
  EXPECT_EQ(puts_.at(0).ttl_ms(), 3000u);
}

TEST_F(ExpiryCallTest, ValuesOfConditionsCountAsBytesInFlight) {
  Connect(/*inflight_bytes_max=*/1000);
  const Condition large = Condition::IfValue(std::string(600, 'v'));
  silences_ = 1;
  core_->Delete("orders", "first", {.condition = large}, [](const WriteResult&) {});
  EXPECT_EQ(Touch({.condition = large, .ttl = seconds(1)}).reason, Reason::kOverloaded);
  EXPECT_EQ(Batch(BatchOperations().Delete("k", large)).reason, Reason::kOverloaded);
  time_.RunFor(seconds(10));
}

TEST(ExplainTtlTest, SaysWhenRecordsGoAndWhatAChangeTakes) {
  EXPECT_EQ(Explain({}).expiry, "");
  EXPECT_EQ(Explain({.ttl = kNeverExpires}).expiry, "");
  EXPECT_THAT(Explain({.ttl = seconds(1800)}).expiry, HasSubstr("after 30 min, whatever wall"));
  EXPECT_THAT(Explain({.replication = Replication::kQuorum, .ttl = milliseconds(1500)}).expiry,
              HasSubstr("after 1500 ms, by the wall clocks"));
  EXPECT_THAT(ExplainChange({}, {.ttl = seconds(90)}).lost,
              ElementsAre("a write that names no ttl stays until it is deleted"));
  EXPECT_THAT(ExplainChange({.ttl = seconds(1)}, {.ttl = seconds(90)}).gained,
              ElementsAre("a write that names no ttl stays for 90 s"));
  EXPECT_EQ(PrintedText(BatchOperation::Kind::kTouch) + PrintedText(BatchOperation::Kind::kCheck),
            "touchcheck");
}

}  // namespace
}  // namespace quorate::client
