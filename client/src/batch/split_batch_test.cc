// Large batches over one node with four partitions, which counts as a server does.
#include "client/src/batch/split_batch.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/src/client_core.h"
#include "client/src/transport/test_transport.h"
#include "common/routing_key.h"
#include "gtest/gtest.h"
#include "proto/result_status.h"

namespace quorate::client {
namespace {

class SplitBatchTest : public testing::Test {
 protected:
  static constexpr uint32_t kPartitions = 4;

  SplitBatchTest() {
    transport_.state = [](const std::string&, const kv::v1::GetClusterStateRequest&) {
      kv::v1::GetClusterStateResponse state;
      state.set_epoch(1);
      state.add_nodes()->set_node_id(1);
      state.mutable_nodes(0)->set_address("n1");
      auto* keyspace = state.add_keyspaces();
      keyspace->set_name("orders");
      for (uint32_t i = 0; i < kPartitions; ++i) {
        auto* partition = keyspace->add_partitions();
        partition->set_group_id(1 + i);
        partition->add_replicas()->set_node_id(1);
      }
      return Behaviour<kv::v1::GetClusterStateResponse>{.answer = std::move(state)};
    };
    transport_.batch = [this](const std::string&, const kv::v1::BatchRequest& request) {
      return Behaviour<kv::v1::BatchResponse>{.answer = Serve(request)};
    };
    transport_.put = [this](const std::string&, const kv::v1::PutRequest& request) {
      order_ += request.value().front();
      return Behaviour<kv::v1::PutResponse>();
    };
    options_.endpoints = {"n1"};
    options_.transport = &transport_;
    options_.clock = &time_;
    options_.executor = &loop_;
  }

  kv::v1::BatchResponse Serve(const kv::v1::BatchRequest& request) {
    kv::v1::BatchResponse response;
    size_t bytes = 0;
    for (const auto& operation : request.operations()) {
      kv::v1::BatchResult* const result = response.add_results();
      bytes += operation.put().key().size() + operation.put().value().size();
      order_ += operation.put().value().substr(0, 1);
      const std::string& key = operation.increment().key();
      if (const absl::Status refusal = refuse_(key); !refusal.ok()) {
        PutStatus(refusal, result);
      } else if (operation.has_increment()) {
        result->set_number(++counters_[key]);
      }
    }
    EXPECT_LE(static_cast<size_t>(request.operations_size()), kBatchOperationsMax);
    EXPECT_LE(bytes, kBatchBytesMax);
    return response;
  }

  static std::string KeyOfPartition(uint32_t partition, int number = 0) {
    for (int i = 0;; ++i) {
      std::string key = "key" + std::to_string(i);
      if (PartitionOfKey(key, RoutingRule::kTag, kPartitions) == partition && number-- == 0) {
        return key;
      }
    }
  }
  // Each key in turn, so many times.
  static BatchOperations Increments(const std::vector<std::string>& keys, int times) {
    BatchOperations operations;
    for (int i = 0; i < times; ++i) {
      for (const std::string& key : keys) {
        operations.Increment(key);
      }
    }
    return operations;
  }
  BatchResult Run(const BatchOperations& operations, const BatchOptions& options = {}) {
    ClientCore core(options_);
    std::optional<BatchResult> result;
    core.Batch("orders", operations, options, [&](BatchResult r) { result = std::move(r); });
    EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
    EXPECT_EQ(result.value().operations.size(), operations.all().size());
    return *std::move(result);
  }

  std::function<absl::Status(const std::string& key)> refuse_ = [](const std::string&) {
    return absl::OkStatus();
  };
  std::map<std::string, int64_t> counters_;
  std::string order_;  // first bytes of the values that were put
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  TestTransport transport_{&time_};
  ClientCoreOptions options_;
};

TEST_F(SplitBatchTest, EachKeyKeepsItsOrderAndEachWriteHasTheIdThatItWasSentWith) {
  const BatchResult result =
      Run(Increments({KeyOfPartition(0), KeyOfPartition(1), KeyOfPartition(0, 1)}, 1500));
  ASSERT_TRUE(result) << result;
  std::map<uint64_t, std::string> sent;
  for (const auto& batch : transport_.batches) {
    for (const auto& operation : batch.request.operations()) {
      sent[operation.sequence()] = operation.increment().key();
    }
  }
  EXPECT_EQ(transport_.batches.size(), 5U);
  std::set<uint64_t> told;
  const std::string second = KeyOfPartition(1);
  for (size_t i = 0; i < result.operations.size(); ++i) {
    ASSERT_EQ(result.operations[i].number, static_cast<int64_t>(i / 3 + 1)) << i;
    const uint64_t sequence = result.operations[i].request_id.value().sequence;
    ASSERT_EQ(sent.at(sequence) == second, i % 3 == 1) << i;
    told.insert(sequence);
  }
  EXPECT_EQ(told.size(), 4500U);
}

TEST_F(SplitBatchTest, SmallPartitionsShareRequests) {
  EXPECT_TRUE(Run(Increments(
      {KeyOfPartition(0), KeyOfPartition(1), KeyOfPartition(2), KeyOfPartition(3)}, 500)));
  EXPECT_EQ(transport_.batches.size(), 2U);
}

TEST_F(SplitBatchTest, BehindAFailureNothingOnItsKeyIsTried) {
  const std::string bad = KeyOfPartition(0);
  const std::string good = KeyOfPartition(0, 1);
  for (const auto outcome : {kv::v1::OUTCOME_UNKNOWN, kv::v1::OUTCOME_NOT_DONE}) {
    counters_.clear();
    refuse_ = [&](const std::string& key) {
      // The last on its key in the first part; whatever came later would be done.
      return key == bad && counters_[bad] == 511 && counters_[good] == 511
                 ? MakeError(kv::v1::REASON_INTERNAL_FAULT, outcome, "broken")
                 : absl::OkStatus();
    };
    const BatchResult result = Run(Increments({bad, good}, 1500));
    EXPECT_EQ(result.outcome,
              outcome == kv::v1::OUTCOME_UNKNOWN ? Outcome::kUnknown : Outcome::kNotDone);
    EXPECT_EQ(counters_[bad], 511);
    EXPECT_EQ(counters_[good], 1500);
    for (size_t i = 1024; i < 3000; i += 2) {
      const BatchOperationResult& behind = result.operations[i];
      ASSERT_EQ(behind.outcome, Outcome::kNotDone) << i;
      ASSERT_EQ(behind.exact_reason(), ExactReason::kInternalFault) << i;
      ASSERT_TRUE(!behind.status.ok() && behind.attempts == 0 && !behind.request_id) << i;
    }
  }
}

TEST_F(SplitBatchTest, WhatAKeyHoldsStopsNothing) {
  int refusals = 1;
  refuse_ = [&](const std::string&) {
    return refusals-- > 0 ? MakeError(kv::v1::REASON_NOT_A_NUMBER, kv::v1::OUTCOME_NOT_DONE, "text")
                          : absl::OkStatus();
  };
  EXPECT_EQ(Run(Increments({"k"}, 2000)).reason, Reason::kNotANumber);
  EXPECT_EQ(counters_["k"], 1999);
}

TEST_F(SplitBatchTest, APartitionWithoutALeaderHoldsUpNoOtherAndEndsWithTheClientsTimeout) {
  options_.default_timeout = std::chrono::milliseconds(300);
  const std::string lost = KeyOfPartition(0);
  refuse_ = [&](const std::string& key) {
    return key == lost ? MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE, "none")
                       : absl::OkStatus();
  };
  BatchOperations operations = Increments({lost, KeyOfPartition(1)}, 1100);
  operations.Increment(KeyOfPartition(0, 1));
  const MonotonicTime began = time_.Now();
  const BatchResult result = Run(operations);
  EXPECT_EQ(time_.Now() - began, options_.default_timeout);
  EXPECT_EQ(counters_[KeyOfPartition(1)], 1100);
  EXPECT_EQ(result.outcome, Outcome::kNotDone);
  EXPECT_EQ(result.operations.back().reason, Reason::kDeadline);
  EXPECT_EQ(result.operations.back().attempts, 0);
}

TEST_F(SplitBatchTest, BytesSplitItTooAndAValueThatNoBatchHoldsGoesAlone) {
  BatchOperations operations;
  operations.Put("k", std::string(3 << 20, 'a')).Put("k", std::string(3 << 20, 'b'));
  operations.Put("k", std::string(5 << 20, 'c')).Put("k", "d");
  const BatchResult result = Run(operations);
  EXPECT_TRUE(result) << result;
  EXPECT_EQ(order_, "abcd");
  ASSERT_EQ(transport_.puts.size(), 1U);
  EXPECT_EQ(result.operations[2].request_id.value().sequence, transport_.puts[0].id.sequence());
}

TEST_F(SplitBatchTest, ItsPartsDoNotOverloadTheirOwnClient) {
  options_.inflight_bytes_max = size_t{4} << 20;
  BatchOperations operations;
  for (uint32_t i = 0; i < kPartitions; ++i) {
    operations.Put(KeyOfPartition(i), std::string(3 << 20, 'v'));
  }
  EXPECT_TRUE(Run(operations));
}

TEST_F(SplitBatchTest, WhatIsAtomicIsNeverSplit) {
  EXPECT_EQ(Run(Increments({"k"}, 1025), {.atomic = true}).reason, Reason::kInvalidArgument);
  EXPECT_TRUE(transport_.batches.empty());
}

TEST_F(SplitBatchTest, AnswersThatComeAtOnceDoNotNest) {
  int depth = 0;
  int depth_max = 0;
  int ends = 0;
  SplitBatch::Spec spec;
  spec.group_of = [](std::string_view) { return uint64_t{1}; };
  spec.send = [&](const BatchOperations& part, Handler<BatchResult> done) {
    depth_max = std::max(depth_max, ++depth);
    BatchResult result;
    result.operations.resize(part.all().size());
    done(std::move(result));
    --depth;
  };
  std::make_shared<SplitBatch>(spec, Increments({"k"}, 3000), [&](const BatchResult&) {
    ++ends;
  })->Start();
  EXPECT_EQ(ends, 1);
  EXPECT_EQ(depth_max, 1);
}

}  // namespace
}  // namespace quorate::client
