// How long the client waits for slow nodes, and how soon it leaves dead ones.
#include "client/src/calls/attempt_timeouts.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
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

class PatienceTest : public testing::Test {
 protected:
  PatienceTest() {
    transport_.state = [this](const std::string&, const kv::v1::GetClusterStateRequest&) {
      return Behaviour<kv::v1::GetClusterStateResponse>{.answer = State()};
    };
    transport_.get = [this](const std::string& address, const kv::v1::GetRequest& request) {
      asked_.push_back(address);
      return get_(address, request);
    };
    transport_.status = [this](const std::string& address, const kv::v1::GetNodeStatusRequest&) {
      ++status_asked_;
      return Behaviour<kv::v1::GetNodeStatusResponse>{.silent = dead_from_.contains(address) &&
                                                                time_.Now() >= dead_from_[address]};
    };
    Connect();
  }

  void Connect() {
    ClientCoreOptions options;
    options.endpoints = {"n1", "n2", "n3"};
    options.transport = &transport_;
    options.clock = &time_;
    options.executor = &loop_;
    core_ = std::make_unique<ClientCore>(options);
  }
  [[nodiscard]] kv::v1::GetClusterStateResponse State() const {
    kv::v1::GetClusterStateResponse state;
    state.set_cluster_id("c1");
    state.set_epoch(3);
    auto* const keyspace = state.add_keyspaces();
    keyspace->set_name("orders");
    keyspace->mutable_policy()->set_replication(replication_);
    for (uint32_t i = 0; i < partitions_; ++i) {
      auto* const partition = keyspace->add_partitions();
      partition->set_partition(i);
      partition->set_group_id(11 + i);
      for (uint64_t id = 1; id <= 3; ++id) {
        partition->add_replicas()->set_node_id(id);
      }
    }
    for (uint64_t id = 1; id <= 3; ++id) {
      auto* const node = state.add_nodes();
      node->set_node_id(id);
      node->set_address("n" + std::to_string(id));
    }
    return state;
  }
  // Until when this client's link is at work, which takes one request after the other.
  Duration Upload(size_t bytes, size_t bytes_per_second) {
    link_free_at_ =
        std::max(link_free_at_, time_.Now()) + milliseconds(bytes * 1000 / bytes_per_second);
    return link_free_at_ - time_.Now() + milliseconds(1);
  }
  static absl::Status NotLeader(uint64_t leader) {
    kv::v1::ErrorDetail detail;
    detail.set_reason(kv::v1::REASON_NOT_LEADER);
    detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
    detail.mutable_leader()->set_node_id(leader);
    return MakeError(detail, "not the leader");
  }

  GetResult Get(Duration timeout = seconds(10)) {
    std::optional<GetResult> result;
    const MonotonicTime began = time_.Now();
    core_->Get("orders", "k", {.timeout = timeout}, [&](GetResult got) { result = got; });
    EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
    took_ = time_.Now() - began;
    return result.value_or(GetResult());
  }

  kv::v1::Replication replication_ = kv::v1::REPLICATION_RAFT;
  uint32_t partitions_ = 1;
  MonotonicTime link_free_at_{};
  std::function<Answer(const std::string&, const kv::v1::GetRequest&)> get_;
  std::map<std::string, MonotonicTime> dead_from_;
  std::vector<std::string> asked_;
  int status_asked_ = 0;
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  TestTransport transport_{&time_};
  std::unique_ptr<ClientCore> core_;
  Duration took_{};
};

TEST_F(PatienceTest, ALeaderThatLivesIsWaitedForAndAskedOnce) {
  get_ = [](const std::string&, const auto&) { return Answer{.after = milliseconds(2700)}; };
  const GetResult result = Get();
  EXPECT_TRUE(result.ok()) << result.status;
  EXPECT_EQ(asked_, std::vector<std::string>{"n1"});
  EXPECT_EQ(took_, milliseconds(2701)) << "and the state's";
}

TEST_F(PatienceTest, WhateverTheTimeoutASlowReadEndsWell) {
  get_ = [](const std::string& address, const auto&) {
    return address == "n1" ? Answer{.after = seconds(9)} : Answer{.answer = NotLeader(1)};
  };
  EXPECT_TRUE(Get(seconds(10)).ok());
  EXPECT_EQ(took_, milliseconds(9001)) << "the first answer counts, though it was asked again";
}

TEST_F(PatienceTest, ADeadNodeIsLeftAfterASecond) {
  dead_from_["n1"] = time_.Now();
  get_ = [](const std::string& address, const auto&) { return Answer{.silent = address == "n1"}; };
  EXPECT_TRUE(Get().ok());
  EXPECT_LE(took_, milliseconds(1010));
}

// Method: the node lives when it is asked, and dies a little later.
TEST_F(PatienceTest, ANodeThatDiesWhileItIsWaitedForIsLeftAsSoon) {
  dead_from_["n1"] = time_.Now() + milliseconds(1200);
  get_ = [](const std::string& address, const auto&) { return Answer{.silent = address == "n1"}; };
  EXPECT_TRUE(Get().ok());
  EXPECT_LE(took_, milliseconds(1200 + 1010));
}

// Nobody answers questions about its status, but it serves others all the time.
TEST_F(PatienceTest, AnswersToOthersShowThatANodeLives) {
  transport_.status = nullptr;
  get_ = [](const std::string&, const kv::v1::GetRequest& request) {
    return Answer{.after = request.key() == "k" ? milliseconds(2500) : milliseconds(1)};
  };
  std::function<void(const GetResult&)> others = [&](const GetResult&) {
    loop_.PostAt(time_.Now() + milliseconds(10),
                 [&] { core_->Get("orders", "other", {.timeout = seconds(1)}, others); });
  };
  others({});
  EXPECT_TRUE(Get().ok());
  EXPECT_EQ(took_, milliseconds(2501));
}

// Oracle: a quorum keyspace's read goes to the next owner while the first one is at work, and ends
// with whichever is first.
TEST_F(PatienceTest, WhatOthersCanDoTooIsAskedOfTwoAndTheFirstAnswerCounts) {
  replication_ = kv::v1::REPLICATION_QUORUM;
  for (const int second_ms : {1, 5000}) {
    asked_.clear();
    Connect();  // one that has not measured anybody
    get_ = [second_ms](const std::string& address, const auto&) {
      return Answer{.after = milliseconds(address == "n1" ? 1500 : second_ms)};
    };
    EXPECT_TRUE(Get().ok());
    EXPECT_EQ(asked_, (std::vector<std::string>{"n1", "n2"}));
    EXPECT_LE(took_, milliseconds(second_ms == 1 ? 1010 : 1510));
  }
}

TEST_F(PatienceTest, ALargeWriteIsSentOnceHoweverLongItTakes) {
  transport_.put = [](const std::string&, const kv::v1::PutRequest&) {
    return Behaviour<kv::v1::PutResponse>{.after = seconds(50)};
  };
  std::optional<WriteResult> result;
  core_->Put("orders", "k", std::string(size_t{1} << 20, 'v'), {.timeout = seconds(60)},
             [&](WriteResult put) { result = std::move(put); });
  EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
  EXPECT_TRUE(result->ok()) << result->status;
  EXPECT_EQ(transport_.puts.size(), 1u);
  EXPECT_GE(transport_.puts[0].timeout_ms, 50'000u) << "the node has the time, too";
}

TEST_F(PatienceTest, ALargeBatchIsSentOnceHoweverSmallItsShares) {
  partitions_ = 64;
  transport_.batch = [this](const std::string&, const kv::v1::BatchRequest& request) {
    Behaviour<kv::v1::BatchResponse> answer{.after = Upload(request.ByteSizeLong(), 1'000'000)};
    for (int i = 0; i < request.operations_size(); ++i) {
      answer.answer->add_results();
    }
    return answer;
  };
  BatchOperations operations;
  for (int i = 0; i < 200; ++i) {
    operations.Put(std::to_string(i), std::string(20'000, 'v'));
  }
  std::optional<BatchResult> result;
  core_->Batch("orders", operations, {.timeout = seconds(60)},
               [&](BatchResult ended) { result = std::move(ended); });
  EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
  EXPECT_TRUE(result->ok()) << result->status;
  int sent = 0;
  for (const auto& batch : transport_.batches) {
    sent += batch.request.operations_size();
  }
  EXPECT_EQ(sent, 200);
}

// As an import does it: 25 MB in flight over 50 Mbit/s.
TEST_F(PatienceTest, WritesBehindOthersOfTheirClientAreSentOnce) {
  transport_.put = [this](const std::string&, const kv::v1::PutRequest& request) {
    return Behaviour<kv::v1::PutResponse>{.after = Upload(request.ByteSizeLong(), 6'250'000)};
  };
  constexpr size_t kWrites = 250;
  size_t done = 0;
  for (size_t i = 0; i < kWrites; ++i) {
    core_->Put("orders", std::to_string(i), std::string(100'000, 'v'), {.timeout = seconds(60)},
               [&](const WriteResult& put) { done += put.ok() ? 1 : 0; });
  }
  EXPECT_TRUE(time_.RunUntil([&] { return done == kWrites; }));
  EXPECT_EQ(transport_.puts.size(), kWrites);
}

// Its followers stand still, say. Oracle: how many attempts have time left at the node when another
// one comes.
TEST_F(PatienceTest, ALeaderThatIsStuckHoldsFewAttemptsOfAWrite) {
  std::vector<MonotonicTime> over_at;
  std::ptrdiff_t most = 0;
  transport_.put = [&](const std::string& address, const kv::v1::PutRequest& request) {
    if (address != "n1") {
      return Behaviour<kv::v1::PutResponse>{.answer = NotLeader(1)};
    }
    over_at.push_back(time_.Now() + milliseconds(request.header().timeout_ms()));
    most = std::max(most, std::count_if(over_at.begin(), over_at.end(),
                                        [&](MonotonicTime over) { return over > time_.Now(); }));
    return Behaviour<kv::v1::PutResponse>{.silent = true};
  };
  std::optional<WriteResult> result;
  core_->Put("orders", "k", "value", {.timeout = seconds(60)},
             [&](WriteResult put) { result = std::move(put); });
  EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
  EXPECT_EQ(result->outcome, Outcome::kUnknown);
  EXPECT_GE(over_at.size(), 5u);
  EXPECT_LE(most, 3);
}

// Method: the first attempt's answer ends the write while the transport reads the second one.
TEST_F(PatienceTest, ALateAnswerLeavesWhatIsBeingSentAsItIs) {
  std::optional<WriteResult> result;
  std::vector<std::string> read;
  transport_.put = [&](const std::string&, const kv::v1::PutRequest& request) {
    if (transport_.puts.size() == 2) {
      EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
    }
    read.push_back(request.value());
    return Behaviour<kv::v1::PutResponse>{.after = milliseconds(3500)};
  };
  core_->Put("orders", "k", "value", {}, [&](WriteResult put) { result = std::move(put); });
  EXPECT_TRUE(time_.RunUntil([&] { return read.size() == 2; }));
  EXPECT_TRUE(result->ok()) << result->status;
  EXPECT_EQ(read, (std::vector<std::string>{"value", "value"}));
}

// Method: the thread that sends is held up for longer than any attempt is waited for.
TEST_F(PatienceTest, NothingIsCutOffWhileItIsBeingSent) {
  transport_.put = [&](const std::string&, const kv::v1::PutRequest&) {
    if (transport_.puts.size() == 1) {
      time_.RunFor(milliseconds(4800));
    }
    EXPECT_EQ(transport_.puts.size(), 1u);
    return Behaviour<kv::v1::PutResponse>{};
  };
  std::optional<WriteResult> result;
  core_->Put("orders", "k", "value", {.timeout = seconds(60)},
             [&](WriteResult put) { result = std::move(put); });
  EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
  EXPECT_TRUE(result->ok()) << result->status;
  EXPECT_EQ(transport_.puts.size(), 1u);
}

TEST_F(PatienceTest, ALargeWriteToADeadNodeGoesToAnotherInTime) {
  dead_from_["n1"] = time_.Now();
  transport_.put = [](const std::string& address, const kv::v1::PutRequest&) {
    return Behaviour<kv::v1::PutResponse>{.silent = address == "n1"};
  };
  std::optional<WriteResult> result;
  const MonotonicTime began = time_.Now();
  core_->Put("orders", "k", std::string(size_t{1} << 20, 'v'), {},
             [&](WriteResult put) { result = std::move(put); });
  EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
  EXPECT_TRUE(result->ok()) << result->status;
  EXPECT_LE(time_.Now() - began, milliseconds(1200));
}

TEST_F(PatienceTest, NobodyIsAskedForMoreWhileAllAnswerSoon) {
  get_ = [](const std::string&, const auto&) { return Answer{.after = milliseconds(3)}; };
  for (int i = 0; i < 1000; ++i) {
    EXPECT_TRUE(Get().ok());
  }
  EXPECT_EQ(status_asked_, 0);
}

// Nodes answer everything after `latency_`, and none while they are frozen.
class ShortTimeoutTest : public PatienceTest {
 protected:
  ShortTimeoutTest() {
    transport_.state = [this](const std::string& address, const auto&) {
      auto state = State();
      state.add_leaders()->set_group_id(11);
      state.mutable_leaders(0)->set_node_id(leader_);
      return Behaviour<kv::v1::GetClusterStateResponse>{.answer = state, .after = Delay(address)};
    };
    transport_.status = [this](const std::string& address, const auto&) {
      ++status_asked_;
      return Behaviour<kv::v1::GetNodeStatusResponse>{.after = Delay(address)};
    };
    get_ = [this](const std::string& address, const kv::v1::GetRequest& request) {
      Answer answer{.after = Delay(address)};
      if (replication_ == kv::v1::REPLICATION_RAFT && address != "n" + std::to_string(leader_) &&
          request.header().read_mode() != kv::v1::READ_MODE_ANY) {
        answer.answer = NotLeader(leader_);
      }
      return answer;
    };
  }
  Duration Delay(const std::string& address) {
    return std::max(latency_, frozen_until_[address] - time_.Now());
  }

  uint64_t leader_ = 1;
  Duration latency_ = milliseconds(1);
  std::map<std::string, MonotonicTime> frozen_until_;
};

TEST_F(ShortTimeoutTest, AFirstCallGetsPastAnyFrozenNode) {
  replication_ = kv::v1::REPLICATION_QUORUM;
  for (const int timeout_ms : {50, 200, 1000}) {
    for (const char* frozen : {"n1", "n2", "n3"}) {
      frozen_until_ = {{frozen, time_.Now() + seconds(60)}};
      Connect();
      EXPECT_TRUE(Get(milliseconds(timeout_ms)).ok()) << frozen << " " << timeout_ms;
    }
  }
}

TEST_F(ShortTimeoutTest, AFrozenLeaderIsLeftForItsSuccessor) {
  ASSERT_TRUE(Get().ok());
  frozen_until_["n1"] = time_.Now() + seconds(60);
  leader_ = 3;
  EXPECT_TRUE(Get(milliseconds(50)).ok());
  EXPECT_TRUE(Get(milliseconds(50)).ok());
  EXPECT_EQ(asked_, (std::vector<std::string>{"n1", "n1", "n2", "n3", "n3"}));
}

TEST_F(ShortTimeoutTest, ALeaderThatPausesIsWaitedFor) {
  frozen_until_["n1"] = time_.Now() + milliseconds(170);
  EXPECT_TRUE(Get(milliseconds(200)).ok());
  EXPECT_EQ(asked_.size(), 1U);
}

TEST_F(ShortTimeoutTest, ASlowClusterIsAskedOnce) {
  replication_ = kv::v1::REPLICATION_QUORUM;
  latency_ = milliseconds(95);
  EXPECT_TRUE(Get(milliseconds(200)).ok()) << "with the state";
  latency_ = milliseconds(1);
  get_ = [](const std::string&, const auto&) { return Answer{.after = milliseconds(170)}; };
  EXPECT_TRUE(Get(milliseconds(200)).ok());
  EXPECT_EQ(asked_.size(), 2U);
}

TEST_F(ShortTimeoutTest, ASlowNodeIsProbedAtMostTwiceASecond) {
  latency_ = milliseconds(40);
  for (int call = 0; call < 25; ++call) {
    ASSERT_TRUE(Get(milliseconds(200)).ok());
  }
  EXPECT_LE(status_asked_, 2);
}

TEST_F(ShortTimeoutTest, ANodeThatWasLeftIsUsedOnceItAnswers) {
  ASSERT_TRUE(Get().ok());
  frozen_until_["n1"] = time_.Now() + milliseconds(50);
  bool done = false;
  core_->Get("orders", "k", {.timeout = milliseconds(200), .read = ReadMode::kAny},
             [&](const GetResult& got) { done = got.ok(); });
  ASSERT_TRUE(time_.RunUntil([&] { return done; }));
  EXPECT_EQ(asked_.back(), "n2");
  EXPECT_TRUE(Get(milliseconds(200)).ok());
}

}  // namespace
}  // namespace quorate::client
