#include "client/src/calls/stale_read_detector.h"

#include <functional>
#include <memory>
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
using std::chrono::seconds;
using Answer = Behaviour<kv::v1::GetResponse>;

constexpr uint64_t kWitnessedGroup = 11;

// How one get is answered.
struct Told {
  uint64_t index = 0;  // 0: without a position
  uint32_t era = 1;
  bool linearizable = true;
  bool absent = false;  // the key is
  Duration after = milliseconds(1);
  bool silent = false;
};

kv::v1::ConsistencyReceipt ReceiptWith(const Told& told) {
  kv::v1::ConsistencyReceipt receipt;
  receipt.set_served_by(told.linearizable ? kv::v1::SERVED_BY_LEADER_LEASE
                                          : kv::v1::SERVED_BY_REPLICA);
  receipt.set_node_id(2);
  receipt.set_linearizable(told.linearizable);
  if (told.index != 0) {
    receipt.set_group_id(kWitnessedGroup);
    receipt.set_era(told.era);
    receipt.set_applied_index(told.index);
  }
  return receipt;
}

class WitnessTest : public testing::Test {
 protected:
  WitnessTest() {
    transport_.state = [](const std::string&, const kv::v1::GetClusterStateRequest&) {
      kv::v1::GetClusterStateResponse state;
      state.set_cluster_id("c1");
      state.set_epoch(3);
      auto* const node = state.add_nodes();
      node->set_node_id(1);
      node->set_address("n1");
      auto* const keyspace = state.add_keyspaces();
      keyspace->set_name("orders");
      auto* const partition = keyspace->add_partitions();
      partition->set_group_id(kWitnessedGroup);
      partition->add_replicas()->set_node_id(1);
      return Behaviour<kv::v1::GetClusterStateResponse>{.answer = state};
    };
    transport_.get = [this](const std::string&, const kv::v1::GetRequest&) {
      const Told told = next_.at(asked_++);
      Answer answer{.silent = told.silent, .after = told.after};
      if (told.absent) {
        kv::v1::ErrorDetail detail;
        detail.set_reason(kv::v1::REASON_KEY_NOT_FOUND);
        detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
        *detail.mutable_receipt() = ReceiptWith(told);
        answer.answer = MakeError(detail, "absent");
      } else {
        *answer.answer->mutable_header()->mutable_receipt() = ReceiptWith(told);
      }
      return answer;
    };
    transport_.status = [this](const std::string&, const kv::v1::GetNodeStatusRequest&) {
      Behaviour<kv::v1::GetNodeStatusResponse> answer;
      answer.answer->set_cluster_id(cluster_);
      if (cluster_.empty()) {
        answer.answer = absl::UnavailableError("cut off");
      }
      return answer;
    };
    ClientCoreOptions options;
    options.endpoints = {"n1"};
    options.transport = &transport_;
    options.clock = &time_;
    options.executor = &loop_;
    options.on_breach = [this](const Breach& breach) { breaches_.push_back(breach); };
    core_ = std::make_unique<ClientCore>(options);
  }

  // One after the other, or all at the same time; and a little longer.
  void Ask(const std::vector<Told>& answers, bool together = false) {
    next_.insert(next_.end(), answers.begin(), answers.end());
    size_t ended = 0;
    for (size_t i = 0; i < answers.size(); ++i) {
      core_->Get("orders", "k", {}, [&](const GetResult&) { ++ended; });
      if (!together) {
        time_.RunUntil([&] { return ended == i + 1; });
      }
    }
    time_.RunUntil([&] { return ended == answers.size(); });
    time_.RunFor(milliseconds(100));
  }

  std::vector<Told> next_;
  size_t asked_ = 0;
  std::string cluster_ = "c1";  // empty: the node does not say
  std::vector<Breach> breaches_;
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  TestTransport transport_{&time_};
  std::unique_ptr<ClientCore> core_;
};

TEST_F(WitnessTest, ALinearizableAnswerBehindOneThatHadEndedIsTold) {
  Ask({{.index = 70}, {.index = 65}});
  ASSERT_EQ(breaches_.size(), 1u);
  EXPECT_EQ(core_->breaches(), 1u);
  const Breach& breach = breaches_[0];
  EXPECT_EQ(breach.keyspace, "orders");
  EXPECT_EQ(breach.earlier.position, (LogPosition{kWitnessedGroup, 1, 70}));
  EXPECT_EQ(breach.later.position, (LogPosition{kWitnessedGroup, 1, 65}));
  EXPECT_EQ(BreachText(breach),
            "keyspace orders, partition 0: a linearizable answer by leader-lease at node 2 (log "
            "position 65) is behind one by leader-lease at node 2 (log position 70) that had ended "
            "before");
}

TEST_F(WitnessTest, WhatAnOldReadHasShownCountsToo) {
  Ask({{.index = 70, .linearizable = false}, {.index = 65}});
  EXPECT_EQ(breaches_.size(), 1u);
}

TEST_F(WitnessTest, ThatAKeyIsAbsentIsAnAnswerLikeOthers) {
  Ask({{.index = 70, .absent = true}, {.index = 65, .absent = true}});
  EXPECT_EQ(breaches_.size(), 1u);
}

TEST_F(WitnessTest, NothingIsToldOfAnswersThatAgree) {
  Ask({{.index = 70}, {.index = 70}, {.index = 71}});
  Ask({{.index = 60, .linearizable = false}, {}, {.index = 71}});
  Ask({{.index = 3, .era = 2}, {.index = 4, .era = 2}});
  EXPECT_TRUE(breaches_.empty());
  EXPECT_EQ(core_->breaches(), 0u);
}

// Oracle: the one that ends last was asked for before the other had ended.
TEST_F(WitnessTest, AnswersThatOverlapInTimeMayComeInAnyOrder) {
  Ask({{.index = 60}});
  Ask({{.index = 65, .after = milliseconds(20)}, {.index = 70, .after = milliseconds(5)}},
      /*together=*/true);
  EXPECT_TRUE(breaches_.empty());
  Ask({{.index = 69}});
  EXPECT_EQ(breaches_.size(), 1u);
}

// Method: the first attempt is lost, and another read ends before the second one is sent.
TEST_F(WitnessTest, AnAttemptThatIsRepeatedIsHeldAgainstWhatHadEndedByThen) {
  Ask({{.index = 1}});
  next_.insert(next_.end(), {{.silent = true}, {.index = 70}, {.index = 65}});
  int ended = 0;
  for (int i = 0; i < 2; ++i) {
    core_->Get("orders", "k", {}, [&](const GetResult& result) { ended += result.ok() ? 1 : 0; });
  }
  EXPECT_TRUE(time_.RunUntil([&] { return ended == 2 && !breaches_.empty(); }));
  EXPECT_EQ(breaches_.size(), 1u);
}

TEST_F(WitnessTest, AClusterThatWasFoundedAnewContradictsNobody) {
  cluster_ = "c2";
  Ask({{.index = 70}, {.index = 3}, {.index = 4}});
  EXPECT_TRUE(breaches_.empty());
}

TEST_F(WitnessTest, NothingIsToldUntilTheClusterIsKnownToBeTheSame) {
  for (const char* const cluster : {"c2", "c1"}) {
    cluster_ = "";
    Ask({{.index = 70}, {.index = 65}, {.index = 66}});
    time_.RunFor(seconds(3));
    EXPECT_TRUE(breaches_.empty());
    cluster_ = cluster;
    Ask({{.index = 71}});
  }
  ASSERT_EQ(breaches_.size(), 1u);
  EXPECT_EQ(breaches_[0].later.position->applied_index, 65u);
  EXPECT_EQ(core_->breaches(), 2u);
}

// Method: versions go back, as the one that a touch keeps may, and the key expires.
TEST_F(WitnessTest, TouchesAndExpiredKeysAreJudgedByTheLogAlone) {
  const auto touch = [this](uint64_t index, char version) {
    transport_.touch = [=](const std::string&, const kv::v1::TouchRequest&) {
      Behaviour<kv::v1::TouchResponse> answer;
      answer.answer->mutable_header()->set_version(std::string(16, version));
      *answer.answer->mutable_header()->mutable_receipt() = ReceiptWith({.index = index});
      return answer;
    };
    core_->Touch("orders", "k", {.ttl = seconds(1)}, [](const WriteResult&) {});
    time_.RunFor(milliseconds(100));
  };
  touch(70, 'z');
  touch(71, 'a');
  Ask({{.index = 71}, {.index = 72, .absent = true}});
  EXPECT_TRUE(breaches_.empty());
  touch(71, 'z');
  EXPECT_EQ(breaches_.size(), 1u);
}

// Method: another answer in the same request is right.
TEST_F(WitnessTest, EachAnswerOfABatchIsLookedAt) {
  transport_.batch = [](const std::string&, const kv::v1::BatchRequest& request) {
    Behaviour<kv::v1::BatchResponse> answer;
    for (int i = 0; i < request.operations_size(); ++i) {
      *answer.answer->add_results()->mutable_receipt() =
          ReceiptWith({.index = i == 0 ? uint64_t{70} : uint64_t{65}});
    }
    return answer;
  };
  Ask({{.index = 68}});
  std::optional<BatchResult> result;
  core_->Batch("orders", BatchOperations().Get("a").Get("b"), {},
               [&](BatchResult ended) { result = std::move(ended); });
  EXPECT_TRUE(time_.RunUntil([&] { return result.has_value() && !breaches_.empty(); }));
  ASSERT_EQ(breaches_.size(), 1u);
  EXPECT_EQ(breaches_[0].later.position->applied_index, 65u);
}

}  // namespace
}  // namespace quorate::client
