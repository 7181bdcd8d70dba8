// This test is node 1, which serves nothing itself. Partition 0 lies on nodes 2 and 3, partition 1
// on nodes 3 and 2; they answer when and as the test says.
#include "server/service/forwarding/forwarding_service.h"

#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/entry/admission.h"
#include "server/service/batch_result.h"
#include "server/service/key_value_service.h"
#include "server/service/validate.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

class AnyNodeServiceTest : public testing::Test, public ForwardingClient {
 public:
  [[nodiscard]] bool Reaches(NodeId node_id) const override { return !silent_.contains(node_id); }
  void Ask(NodeId node_id, internal::v1::ForwardedRequest request, MonotonicTime /*deadline*/,
           Callback<internal::v1::ForwardedResponse> done) override {
    asked_.push_back(
        {.node = node_id.value(), .request = std::move(request), .done = std::move(done)});
  }

 protected:
  struct Asked {
    uint64_t node = 0;
    internal::v1::ForwardedRequest request;
    Callback<internal::v1::ForwardedResponse> done;
  };

  AnyNodeServiceTest() {
    SetLevel(kFeatureLevelOldest);
    context_.clock = &clock_;
    context_.control = &loop_;
    context_.host = &host_;
    context_.view = &view_;
    put_.mutable_header()->set_keyspace("k");
    put_.set_key(Key(0));
    *batch_.mutable_header() = put_.header();
  }

  void SetLevel(uint32_t level) {
    internal::v1::ClusterState state;
    for (const uint64_t id : {1, 2, 3}) {
      kv::v1::Node* node = state.add_nodes()->mutable_node();
      node->set_node_id(id);
      node->set_feature_level(id == 3 ? level : kFeatureLevelOldest);
    }
    kv::v1::Keyspace* keyspace = state.add_keyspaces();
    keyspace->set_name("k");
    keyspace->mutable_policy()->set_partitions(2);
    keyspace->mutable_policy()->set_value_bytes_max(1 << 20);
    for (const uint32_t i : {0, 1}) {
      kv::v1::PartitionPlacement* placement = keyspace->add_partitions();
      placement->set_partition(i);
      placement->set_group_id(10 + i);
      placement->add_replicas()->set_node_id(2 + i);
      placement->add_replicas()->set_node_id(3 - i);
    }
    view_.Set(std::make_shared<const ClusterView>(state, NodeId(1)));
  }
  static std::string Key(uint32_t partition) {
    for (int i = 0;; ++i) {
      std::string key = fmt::format("key{}", i);
      if (PartitionOfKey(key, RoutingRule::kTag, 2) == partition) {
        return key;
      }
    }
  }

  void Put(const CallContext& call = {}) {
    put_status_.reset();
    service_.Call(call, put_, [this](const absl::StatusOr<kv::v1::PutResponse>& answer) {
      EXPECT_FALSE(put_status_.has_value());
      put_status_ = answer.status();
    });
  }
  [[nodiscard]] absl::Status PutStatus() const {
    return put_status_.value_or(absl::UnknownError("no answer"));
  }
  void AddGet(uint32_t partition) {
    batch_.add_operations()->mutable_get()->set_key(Key(partition));
  }
  void AddPut(uint32_t partition) {
    batch_.add_operations()->mutable_put()->set_key(Key(partition));
  }
  void Batch() {
    service_.Call({}, batch_, [this](const absl::StatusOr<kv::v1::BatchResponse>& answer) {
      ASSERT_TRUE(answer.ok()) << answer.status();
      for (const kv::v1::BatchResult& result : answer->results()) {
        results_.push_back(result.code() == 0 ? "done"
                                              : kv::v1::Reason_Name(result.error().reason()) + " " +
                                                    kv::v1::Outcome_Name(result.error().outcome()));
      }
    });
  }

  // The oldest question.
  Asked Take() {
    if (asked_.empty()) {
      ADD_FAILURE() << "nobody was asked";
      return {.request = {}, .done = [](const absl::StatusOr<internal::v1::ForwardedResponse>&) {}};
    }
    Asked asked = std::move(asked_.front());
    asked_.pop_front();
    return asked;
  }
  // These answer it, and tell whom it was for.
  uint64_t Serve(size_t value_bytes = 1) {
    Asked asked = Take();
    internal::v1::ForwardedResponse answer;
    for (const kv::v1::BatchOperation& operation : asked.request.batch().operations()) {
      answer.mutable_batch()->add_results()->mutable_value()->resize(
          operation.has_get() ? value_bytes : 0);
    }
    asked.done(std::move(answer));
    return asked.node;
  }
  uint64_t Refuse(kv::v1::Reason reason, kv::v1::Outcome outcome = kv::v1::OUTCOME_NOT_DONE,
                  uint64_t named = 0) {
    kv::v1::ErrorDetail detail;
    detail.set_reason(reason);
    detail.set_outcome(outcome);
    detail.mutable_leader()->set_node_id(named);
    Asked asked = Take();
    asked.done(MakeError(detail, "no"));
    return asked.node;
  }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  fakes::FakeReplicaHost host_{NodeId(1)};
  PublishedView view_;
  ServiceContext context_;
  NodeKeyValueService here_{&context_};
  ForwardingService service_{&here_,
                             {.clock = &clock_, .control = &loop_, .view = &view_, .client = this}};
  std::set<NodeId> silent_;
  std::deque<Asked> asked_;
  kv::v1::PutRequest put_;
  std::optional<absl::Status> put_status_;
  kv::v1::BatchRequest batch_;
  std::vector<std::string> results_;
};

TEST_F(AnyNodeServiceTest, FindsTheLeaderAndRemembersIt) {
  Put();
  EXPECT_EQ(Refuse(kv::v1::REASON_NOT_LEADER, kv::v1::OUTCOME_NOT_DONE, 3), 2u);
  EXPECT_EQ(Serve(), 3u);
  EXPECT_TRUE(PutStatus().ok()) << PutStatus();
  Put();
  EXPECT_EQ(Serve(), 3u);
}

TEST_F(AnyNodeServiceTest, WhoRoutesIsRefusedWithAHint) {
  put_.mutable_header()->set_placement_epoch(1);
  Put();
  EXPECT_EQ(ReasonOf(PutStatus()), kv::v1::REASON_WRONG_NODE);
  EXPECT_TRUE(asked_.empty());
}

TEST_F(AnyNodeServiceTest, NothingIsServedOrForwardedWhileANodeIsNotUpgraded) {
  view_.RequireLevel(kFeatureLevelOldest);
  SetLevel(kFeatureLevelOldest - 1);
  Put();
  EXPECT_EQ(ReasonOf(PutStatus()), kv::v1::REASON_NO_LEADER);
  EXPECT_THAT(std::string(PutStatus().message()), testing::HasSubstr("waits for node 3:"));
  EXPECT_TRUE(asked_.empty());
}

TEST_F(AnyNodeServiceTest, AWriteThatMayHaveBeenDoneGoesToNobodyElse) {
  Put();
  Refuse(kv::v1::REASON_LEADER_LOST, kv::v1::OUTCOME_UNKNOWN);
  EXPECT_TRUE(asked_.empty());
  EXPECT_EQ(ReasonOf(PutStatus()), kv::v1::REASON_LEADER_LOST);
  EXPECT_EQ(OutcomeOf(PutStatus()), kv::v1::OUTCOME_UNKNOWN);
}

TEST_F(AnyNodeServiceTest, SaysWhoIsSilentWhenNobodyServes) {
  silent_ = {NodeId(2), NodeId(3)};
  Put();
  clock_.RunFor(LeaderSearch::kTimeMax);
  EXPECT_EQ(OutcomeOf(PutStatus()), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_EQ(PutStatus().code(), absl::StatusCode::kUnavailable) << "gRPC's retries go by it";
  EXPECT_THAT(std::string(PutStatus().message()), testing::HasSubstr("node 3 is out of reach"));
  EXPECT_EQ(clock_.waiting(), 0u);
}

TEST_F(AnyNodeServiceTest, ReportsAFailedLeaderHintAsPossiblyOutOfDate) {
  silent_ = {NodeId(3)};
  Put();
  while (clock_.RunUntil([this] { return !asked_.empty(); })) {
    Refuse(kv::v1::REASON_NOT_LEADER, kv::v1::OUTCOME_NOT_DONE, 3);
  }
  EXPECT_THAT(std::string(PutStatus().message()),
              testing::HasSubstr("names node 3 as its leader, which may be out of date"));
}

TEST_F(AnyNodeServiceTest, TheSearchEndsWithItsAsker) {
  CallContext call;
  call.given_up = std::make_shared<std::atomic<bool>>(false);
  Put(call);
  *call.given_up = true;
  Refuse(kv::v1::REASON_NO_LEADER);
  EXPECT_TRUE(asked_.empty());
  EXPECT_EQ(OutcomeOf(PutStatus()), kv::v1::OUTCOME_NOT_DONE);
}

TEST_F(AnyNodeServiceTest, AStuckPartitionElsewhereTakesOnlyItsShareOfTheDoor) {
  AdmissionLimits limits;
  limits.writes.requests_max = 16;
  Admission admission(limits);
  std::deque<AdmissionTicket> tickets;
  while (tickets.emplace_back(&admission, RequestKind::kWrite).Enter(1).ok()) {
    CallContext call;
    call.ticket = &tickets.back();
    Put(call);
    if (put_status_) {
      break;
    }
  }
  EXPECT_EQ(ReasonOf(PutStatus()), kv::v1::REASON_QUEUE_FULL);
  EXPECT_LT(asked_.size(), 12u);
}

TEST_F(AnyNodeServiceTest, WhatIsUnknownOrMarkedAsTooNewIsRefusedBeforeAnythingIsDone) {
  put_.mutable_header()->set_fence(kLevelMark + kFeatureLevelOldest + 1);
  Put();
  EXPECT_EQ(ReasonOf(PutStatus()), kv::v1::REASON_NOT_AVAILABLE_YET);
  put_.mutable_header()->set_fence(kLevelMark + kFeatureLevelOldest);
  Put();
  EXPECT_EQ(Serve(), 2u);
  kv::v1::PutRequest::GetReflection()->MutableUnknownFields(&put_)->AddVarint(77, 1);
  Put();
  EXPECT_EQ(ReasonOf(PutStatus()), kv::v1::REASON_INVALID_FIELD);
  EXPECT_TRUE(asked_.empty());
}

TEST_F(AnyNodeServiceTest, WritesOfABatchKeepTheirRequestIdsInItsParts) {
  kv::v1::RequestId* id = batch_.mutable_header()->mutable_request_id();
  id->set_client_id(std::string(16, 'c'));
  id->set_sequence(100);
  AddPut(1);
  AddPut(0);
  AddPut(1);
  Batch();
  ASSERT_EQ(asked_.size(), 2u);
  EXPECT_EQ(SequenceOf(asked_[0].request.batch(), 0), 101u);
  EXPECT_EQ(SequenceOf(asked_[1].request.batch(), 1), 102u);
  EXPECT_EQ(Serve(), 2u);
  EXPECT_EQ(Serve(), 3u);
  EXPECT_THAT(results_, testing::ElementsAre("done", "done", "done"));
}

TEST_F(AnyNodeServiceTest, PartsForOneNodeTravelTogetherAndOnlyReadsAreAskedAgain) {
  silent_ = {NodeId(3)};
  AddPut(0);
  AddGet(0);
  AddGet(1);
  Batch();
  ASSERT_EQ(asked_.size(), 1u);
  EXPECT_EQ(asked_[0].request.batch().operations_size(), 2) << "the second stage waits";
  silent_ = {NodeId(2)};
  Refuse(kv::v1::REASON_LEADER_LOST, kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(Serve(), 3u);
  EXPECT_THAT(results_, testing::ElementsAre("REASON_LEADER_LOST OUTCOME_UNKNOWN",
                                             "REASON_LEADER_LOST OUTCOME_NOT_DONE", "done"));
}

TEST_F(AnyNodeServiceTest, NoWriteOvertakesAReadThatDidNotFitTheAnswer) {
  AddGet(0);
  AddGet(1);
  AddPut(1);
  Batch();
  Serve(kBatchBytesMax - 1);
  Serve(2);
  EXPECT_TRUE(asked_.empty());
  EXPECT_THAT(results_, testing::ElementsAre("done", "REASON_ANSWER_TOO_LARGE OUTCOME_NOT_DONE",
                                             "REASON_ANSWER_TOO_LARGE OUTCOME_NOT_DONE"));
}

// Method: the other write of its stage has to be asked of a second node.
TEST_F(AnyNodeServiceTest, NoReadOvertakesAWriteWhoseIdHasExpired) {
  AddPut(0);
  AddPut(0);
  AddGet(0);
  Batch();
  internal::v1::ForwardedResponse answer;
  *answer.mutable_batch()->add_results() = RefusedResult(
      MakeError(kv::v1::REASON_REQUEST_ID_EXPIRED, kv::v1::OUTCOME_UNKNOWN, "too old"));
  *answer.mutable_batch()->add_results() =
      RefusedResult(MakeError(kv::v1::REASON_NOT_LEADER, kv::v1::OUTCOME_NOT_DONE, "elsewhere"));
  Take().done(std::move(answer));
  Serve();
  EXPECT_TRUE(asked_.empty());
  EXPECT_THAT(results_, testing::ElementsAre("REASON_REQUEST_ID_EXPIRED OUTCOME_UNKNOWN", "done",
                                             "REASON_REQUEST_ID_EXPIRED OUTCOME_NOT_DONE"));
}

}  // namespace
}  // namespace quorate
