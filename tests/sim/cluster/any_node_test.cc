// Requests of a client that knows one node and neither routes nor repeats.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "proto/error_detail.h"
#include "server/service/forwarding/request_exchange.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

// One partition on three of four nodes.
class AnyNodeTest : public testing::Test, protected WholeNodes {
 protected:
  using Sum = absl::StatusOr<kv::v1::IncrementResponse>;
  using Awaited = std::shared_ptr<std::optional<Sum>>;

  AnyNodeTest() : WholeNodes(23, 4) {
    Found("k", 1);
    EXPECT_TRUE(Write("k", "n", "0").ok());
    scheduler_.RunFor(std::chrono::seconds(2));
    leader_ = Leader();
    other_ = leader_ % 4 + 1;
  }

  uint32_t Leader() {
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      Node* node = cluster_.node(machine);
      const GroupId group(node->cluster_view()->keyspace("k")->partitions(0).group_id());
      if (node->replica_host()->LeaderOf(group) == node->identity().node_id) {
        return machine;
      }
    }
    return 0;
  }
  static std::string PeerOf(uint32_t machine) { return SimCluster::AddressOf(machine); }

  // Without a request id, so that each time it is served counts.
  Awaited BeginIncrement(uint32_t machine) {
    kv::v1::IncrementRequest request;
    request.mutable_header()->set_keyspace("k");
    request.mutable_header()->set_timeout_ms(20'000);
    request.set_key("n");
    request.set_delta(1);
    auto sum = std::make_shared<std::optional<Sum>>();
    cluster_.node(machine)->key_value_service()->Call(
        {}, request, [sum](Sum answer) { *sum = std::move(answer); });
    return sum;
  }
  absl::StatusOr<kv::v1::GetResponse> Get(uint32_t machine) {
    kv::v1::GetRequest request;
    request.mutable_header()->set_keyspace("k");
    request.set_key("n");
    return Await<absl::StatusOr<kv::v1::GetResponse>>(
        [&](auto done) { cluster_.node(machine)->key_value_service()->Call({}, request, done); });
  }
  Sum Within(Duration most, const Awaited& sum) {
    scheduler_.RunUntilTrue([&] { return sum->has_value(); }, most);
    return sum->value_or(absl::UnknownError("no answer in time"));
  }
  Sum Increment(uint32_t machine) {
    return Within(std::chrono::seconds(3), BeginIncrement(machine));
  }
  // Forty at once, over a link that takes a megabyte in 20 ms.
  template <class Request, class Response = ResponseOf<Request>>
  void Flood(Request request) {
    network_.SetDefaultRule({.bytes_per_second = 50'000'000});
    request.mutable_header()->set_keyspace("k");
    request.set_key("large");
    const auto reasons = std::make_shared<std::multiset<kv::v1::Reason>>();
    for (int i = 0; i < 40; ++i) {
      cluster_.node(other_)->key_value_service()->Call(
          {}, request, [reasons](const absl::StatusOr<Response>& answer) {
            reasons->insert(ReasonOf(answer.status()));
          });
    }
    ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return reasons->size() == 40; }, kTimeout));
    EXPECT_GE(reasons->count(kv::v1::REASON_UNSPECIFIED), 16u) << "done";
    EXPECT_EQ(
        reasons->count(kv::v1::REASON_UNSPECIFIED) + reasons->count(kv::v1::REASON_QUEUE_FULL),
        40u);
    EXPECT_LE(network_.counts().queue_bytes_peak, RequestExchange::kQueuedBytesMax + (2 << 20));
  }

  uint32_t leader_ = 0;
  uint32_t other_ = 0;
};

TEST_F(AnyNodeTest, EachNodeServesAndLeavesNoTimer) {
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    const size_t timers = cluster_.node(machine)->call_timers();
    const Sum sum = Increment(machine);
    ASSERT_TRUE(sum.ok()) << sum.status();
    EXPECT_EQ(sum->value(), machine);
    EXPECT_EQ(cluster_.node(machine)->call_timers(), timers);
  }
  EXPECT_EQ(cluster_.Sum("quorate_requests_passed_total"), 3u);
}

TEST_F(AnyNodeTest, EachReplicaServesLinearizableGetsItself) {
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    const Sum sum = Increment(leader_);
    const auto read = Get(machine);
    ASSERT_TRUE(sum.ok() && read.ok()) << read.status();
    EXPECT_EQ(read->value(), std::to_string(sum->value()));
    EXPECT_TRUE(read->header().receipt().linearizable());
    EXPECT_EQ(read->header().receipt().node_id(),
              IdOf(ReplicasOn(machine, "k").empty() ? leader_ : machine));
  }
}

TEST_F(AnyNodeTest, ALeaderWhoseClocksStoodStillServesNoOldValue) {
  ASSERT_TRUE(Get(leader_).ok());
  const MonotonicTime thaws = scheduler_.Now() + std::chrono::seconds(15);
  cluster_.machine(leader_).Freeze(thaws - scheduler_.Now());
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    network_.Cut(PeerOf(machine), PeerOf(leader_));
  }
  ASSERT_TRUE(Write("k", "n", "new").ok());
  scheduler_.RunUntil(thaws + std::chrono::microseconds(1));
  const auto read = Get(leader_);
  EXPECT_TRUE(!read.ok() || read->value() == "new") << read->value();
}

TEST_F(AnyNodeTest, ARequestThatArrivesAgainIsServedOnceAlsoByTheNextLife) {
  network_.SetRule(PeerOf(other_), PeerOf(leader_),
                   {.duplicate = 1, .replay = 1, .replay_delay_max = std::chrono::seconds(60)});
  for (int i = 0; i < 50; ++i) {
    ASSERT_TRUE(Increment(other_).ok());
  }
  cluster_.Crash(leader_, CrashKind::kProcess);
  ASSERT_TRUE(cluster_.Start(leader_).ok());
  scheduler_.RunFor(std::chrono::seconds(30));
  ASSERT_EQ(Leader(), leader_) << "it leads again while half of them are still to come";
  scheduler_.RunFor(std::chrono::seconds(31));
  EXPECT_EQ(Read("k", "n").value, "50");
}

TEST_F(AnyNodeTest, NothingIsSentToALeaderWhoseProcessIsGone) {
  cluster_.Crash(leader_, CrashKind::kProcess);
  const Sum sum = Increment(other_);
  EXPECT_TRUE(sum.ok()) << sum.status();
}

TEST_F(AnyNodeTest, WhenTheLeaderFallsSilentOneWriteIsUnknownWithinTwoSecondsAndTheNextIsDone) {
  network_.Isolate(PeerOf(leader_));
  const Sum lost = Within(std::chrono::seconds(2), BeginIncrement(other_));
  EXPECT_EQ(ReasonOf(lost.status()), kv::v1::REASON_LEADER_LOST) << lost.status();
  EXPECT_EQ(OutcomeOf(lost.status()), kv::v1::OUTCOME_UNKNOWN);
  const Sum next = Increment(other_);
  EXPECT_TRUE(next.ok()) << next.status();
}

TEST_F(AnyNodeTest, ALeaderThatStartsAnewIsNotWaitedFor) {
  network_.Cut(PeerOf(other_), PeerOf(leader_));
  const Awaited sum = BeginIncrement(other_);
  scheduler_.RunFor(std::chrono::milliseconds(50));
  cluster_.Crash(leader_, CrashKind::kProcess);
  ASSERT_TRUE(cluster_.Start(leader_).ok());
  EXPECT_EQ(ReasonOf(Within(std::chrono::seconds(1), sum).status()), kv::v1::REASON_LEADER_LOST);
}

TEST_F(AnyNodeTest, ARequestThatIsLateIsSentAnewAndNotServedWhenItComes) {
  network_.SetRule(
      PeerOf(other_), PeerOf(leader_),
      {.delay_min = std::chrono::seconds(5), .delay_max = std::chrono::seconds(5), .reorder = 1});
  const Awaited sum = BeginIncrement(other_);
  scheduler_.RunFor(std::chrono::milliseconds(50));
  network_.SetRule(PeerOf(other_), PeerOf(leader_), {});
  const Sum done = Within(std::chrono::seconds(2), sum);
  EXPECT_TRUE(done.ok()) << done.status();
  scheduler_.RunFor(std::chrono::seconds(6));
  EXPECT_EQ(Read("k", "n").value, "1");
}

TEST_F(AnyNodeTest, AnAnswerThatIsLostIsUnknownWithinTwoSeconds) {
  network_.SetRule(PeerOf(leader_), PeerOf(other_), {.loss = 1});
  const Awaited sum = BeginIncrement(other_);
  scheduler_.RunFor(std::chrono::milliseconds(200));
  network_.SetRule(PeerOf(leader_), PeerOf(other_), {});
  const Sum lost = Within(std::chrono::seconds(2), sum);
  EXPECT_EQ(ReasonOf(lost.status()), kv::v1::REASON_LEADER_LOST) << lost.status();
  EXPECT_EQ(OutcomeOf(lost.status()), kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(Read("k", "n").value, "1");
}

TEST_F(AnyNodeTest, ALeaderThatIsSlowIsWaitedFor) {
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    cluster_.machine(machine).disk().SetExtraLogSync(std::chrono::milliseconds(1500));
  }
  const MonotonicTime began = scheduler_.Now();
  const Sum sum = Within(std::chrono::seconds(10), BeginIncrement(other_));
  EXPECT_TRUE(sum.ok()) << sum.status();
  EXPECT_GT(scheduler_.Now() - began, std::chrono::milliseconds(1300)) << "there was a reminder";
}

TEST_F(AnyNodeTest, ANodeThatStopsEndsWhatItHasPassedOn) {
  network_.Cut(PeerOf(other_), PeerOf(leader_));
  const Awaited sum = BeginIncrement(other_);
  scheduler_.RunFor(std::chrono::milliseconds(50));
  cluster_.Stop(other_, CrashKind::kProcess);
  const Sum ended = Within(std::chrono::seconds(3), sum);
  EXPECT_EQ(ReasonOf(ended.status()), kv::v1::REASON_SHUTTING_DOWN) << ended.status();
  EXPECT_EQ(OutcomeOf(ended.status()), kv::v1::OUTCOME_UNKNOWN);
}

TEST_F(AnyNodeTest, LargeWritesDoNotFillTheQueueThatRaftNeeds) {
  kv::v1::PutRequest request;
  request.mutable_value()->resize(1'000'000);
  Flood(request);
}

TEST_F(AnyNodeTest, NorDoLargeAnswersToSmallRequests) {
  // A follower would serve the gets itself.
  for (int i = 0; i < 4 && !ReplicasOn(other_, "k").empty(); ++i) {
    other_ = other_ % 4 + 1;
  }
  ASSERT_TRUE(Write("k", "large", std::string(1'000'000, 'v')).ok());
  Flood(kv::v1::GetRequest());
}

}  // namespace
}  // namespace quorate::sim
