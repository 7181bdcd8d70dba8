// Batches whose owners answer at once, as those on the same node and those known to be too few do.
#include "server/service/quorum_batch.h"

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "server/quorum/test_owner_client.h"
#include "server/replication/applying/sibling_set.h"
#include "tests/fakes/stack_use.h"

namespace quorate {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;

constexpr int kOperations = 1000;

// Node 1 owns the one partition, with two others.
class QuorumBatchTest : public ::testing::Test {
 protected:
  QuorumBatchTest() {
    context_.seems_alive = [this](NodeId node) {
      stack_.Note();
      return !down_.contains(node);
    };
    context_.ask = [this](NodeId /*node*/, const OwnerRequest& request, MonotonicTime /*until*/,
                          Callback<OwnerAnswer> done) {
      stack_.Note();
      OwnerAnswer answer;
      if (request.has_read()) {
        ++reads_;
        answer = stored_;
      } else {
        answer.set_version(request.merge().version());
      }
      if (way_ == Duration(0)) {
        done(std::move(answer));
        return;
      }
      loop_.PostAt(clock_.Now() + way_,
                   [done = std::move(done), answer]() mutable { done(std::move(answer)); });
    };
    for (uint64_t node = 1; node <= 3; ++node) {
      partition_.owners.push_back({.replica = ReplicaId(10 + node), .node = NodeId(node)});
    }
    partition_.self = NodeId(1);
  }

  void Get(const std::string& key) { request_.add_operations()->mutable_get()->set_key(key); }
  void Put(const std::string& key) { request_.add_operations()->mutable_put()->set_key(key); }

  QuorumBatch::Results Run() {
    std::optional<QuorumBatch::Results> results;
    QuorumBatch::Start(&coordinator_, &sizes_,
                       {.keyspace_id = 5,
                        .request = request_,
                        .partitions = std::vector<QuorumPartition>(
                            static_cast<size_t>(request_.operations_size()), partition_),
                        .deadline = clock_.Now() + std::chrono::seconds(5)},
                       [&results](QuorumBatch::Results all) { results = std::move(all); });
    clock_.RunFor(std::chrono::seconds(5));
    EXPECT_TRUE(results.has_value());
    return std::move(results).value_or(QuorumBatch::Results());
  }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  std::set<NodeId> down_;
  OwnerAnswer stored_;  // what each key holds
  Duration way_{0};     // to an owner and back
  int reads_ = 0;
  fakes::StackUse stack_;
  fakes::FakeQuorumContext context_{&clock_, &loop_};
  Coordinator coordinator_{&context_, /*boot=*/1};
  QuorumPartition partition_;
  ValueSizes sizes_;
  kv::v1::BatchRequest request_;
};

TEST_F(QuorumBatchTest, GetsThatAreAnsweredAtOnceDoNotNest) {
  for (int i = 0; i < kOperations; ++i) {
    Get(fmt::format("k{}", i));
  }
  const auto results = Run();
  ASSERT_EQ(results.size(), kOperations);
  EXPECT_EQ(results.back().error().reason(), kv::v1::REASON_KEY_NOT_FOUND);
  EXPECT_LT(stack_.bytes(), fakes::kStackOfOneStep);
}

TEST_F(QuorumBatchTest, OperationsOnOneKeyDoNotNest) {
  for (int i = 0; i < kOperations; i += 2) {
    Put("k");
    Get("k");
  }
  ASSERT_EQ(Run().size(), kOperations);
  EXPECT_LT(stack_.bytes(), fakes::kStackOfOneStep);
}

TEST_F(QuorumBatchTest, SiblingsThatAreReadAtOnceDoNotNest) {
  partition_.siblings = true;
  stored_.set_value(SiblingSet().ToRecord());
  for (int i = 0; i < kOperations; ++i) {
    Get(fmt::format("k{}", i));
  }
  ASSERT_EQ(Run().size(), kOperations);
  EXPECT_LT(stack_.bytes(), fakes::kStackOfOneStep);
}

TEST_F(QuorumBatchTest, RefusalsForTooFewOwnersDoNotNest) {
  down_ = {NodeId(2), NodeId(3)};
  partition_.read_quorum = 2;
  partition_.write_quorum = 2;
  for (int i = 0; i < kOperations; i += 2) {
    Get(fmt::format("get{}", i));
    Put(fmt::format("put{}", i));
  }
  const auto results = Run();
  ASSERT_EQ(results.size(), kOperations);
  EXPECT_EQ(results.front().error().reason(), kv::v1::REASON_TOO_FEW_OWNERS);
  EXPECT_EQ(results.back().error().reason(), kv::v1::REASON_TOO_FEW_OWNERS);
  EXPECT_LT(stack_.bytes(), fakes::kStackOfOneStep);
}

// Callers go by the reason: they repeat the rest of a key only together with what was refused.
TEST_F(QuorumBatchTest, WhatStandsBehindARefusalIsRefusedForTheSameReason) {
  Put("k");
  request_.mutable_operations(0)->mutable_put()->mutable_condition()->set_if_absent(true);
  Get("k");
  Put("k");
  Get("other");
  const auto results = Run();
  ASSERT_EQ(results.size(), 4u);
  for (const size_t refused : {0, 1, 2}) {
    EXPECT_EQ(results[refused].error().reason(), kv::v1::REASON_NEEDS_RAFT) << refused;
    EXPECT_EQ(results[refused].error().outcome(), kv::v1::OUTCOME_NOT_DONE) << refused;
  }
  EXPECT_EQ(results[3].error().reason(), kv::v1::REASON_KEY_NOT_FOUND);
}

TEST_F(QuorumBatchTest, WhatStandsBehindAWriteOfUnknownOutcomeIsNotTried) {
  way_ = std::chrono::seconds(10);
  Put("k");
  Put("k");
  const auto results = Run();
  ASSERT_EQ(results.size(), 2u);
  EXPECT_EQ(results[0].error().reason(), kv::v1::REASON_TOO_FEW_OWNERS);
  EXPECT_EQ(results[0].error().outcome(), kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(results[1].error().reason(), kv::v1::REASON_TOO_FEW_OWNERS);
  EXPECT_EQ(results[1].error().outcome(), kv::v1::OUTCOME_NOT_DONE);
}

// Method: a hundred values of a megabyte, of which an answer holds four; what was refused is asked
// for again, as the client library does. Oracle: reads counted at the owners. Only the first batch
// does not know yet how large values are.
TEST_F(QuorumBatchTest, EachValueOfManyAnswersIsReadAboutOnce) {
  constexpr int kValues = 100;
  way_ = std::chrono::milliseconds(1);
  stored_.set_version(Version::Make(1, 5).ToBytes());
  stored_.set_value(std::string(1 << 20, 'x'));
  int left = kValues;
  for (int answers = 0; left > 0; ++answers) {
    ASSERT_LT(answers, 30);
    request_.clear_operations();
    for (int i = 0; i < left; ++i) {
      Get(fmt::format("k{}", i));
    }
    for (const kv::v1::BatchResult& result : Run()) {
      if (result.code() == 0) {
        --left;
      } else {
        ASSERT_EQ(result.error().reason(), kv::v1::REASON_ANSWER_TOO_LARGE);
      }
    }
  }
  EXPECT_LE(reads_, kValues * 5 / 4);
}

}  // namespace
}  // namespace quorate
