#include "server/exchange/peer_rpc.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/peers/envelope_checksum.h"
#include "tests/fakes/fake_log_writer.h"

namespace quorate {
namespace {

using internal::v1::Envelope;
using internal::v1::ReadIndexRequest;
using internal::v1::ReadIndexResponse;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class EnvelopeRecorder final : public PeerNetwork {
 public:
  void Send(const std::string& /*address*/, std::string bytes) override {
    EXPECT_TRUE(
        sent.emplace_back().ParseFromString(std::string(VerifyEnvelopeChecksum(bytes).value())));
  }
  void SetReceiver(Receiver /*receiver*/) override {}

  std::vector<Envelope> sent;
};

// The PeerRpc is on node 1, and the test plays node 2.
class PeerRpcTest : public ::testing::Test {
 protected:
  using Rpc =
      PeerRpc<&Envelope::mutable_read_index_request, &Envelope::mutable_read_index_response>;
  static constexpr uint64_t kNonce = 700;

  PeerRpcTest() {
    messenger_.SetSelf({.cluster_id = "", .node_id = NodeId(1), .address = "one", .disk_id = ""});
    EXPECT_TRUE(addresses_
                    .Admit({.node_id = NodeId(2),
                            .disk_id = "d",
                            .boot = 1,
                            .nonce = 1,
                            .address = "two",
                            .durable_batch = 0})
                    .ok());
  }

  Callback<ReadIndexResponse> Record(const std::string& name) {
    return [this, name](absl::StatusOr<ReadIndexResponse> answer) {
      ended_.push_back(name + " " +
                       (answer.ok() ? std::to_string(answer->index())
                                    : absl::StatusCodeToString(answer.status().code())));
    };
  }
  void Call(const std::string& name, Duration timeout) {
    ReadIndexRequest request;
    request.set_group_id(5);
    rpc_.Call(NodeId(2), std::move(request), clock_.Now() + timeout, Record(name));
  }
  [[nodiscard]] const ReadIndexRequest& Sent(size_t index) const {
    return network_.sent.at(index).read_index_request();
  }
  void Respond(uint64_t number, uint64_t index) {
    Envelope envelope;
    envelope.mutable_read_index_response()->set_rpc_id(number);
    envelope.mutable_read_index_response()->set_index(index);
    rpc_.Receive(std::move(envelope), [](auto&&...) { ADD_FAILURE() << "served a response"; });
  }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  EnvelopeRecorder network_;
  AddressBook addresses_{{}};
  fakes::FakeLogWriter log_;
  PeerMessenger messenger_{&network_, &addresses_, &log_};
  Rpc rpc_{&clock_, &loop_, &messenger_, kNonce};
  std::vector<std::string> ended_;
};

TEST_F(PeerRpcTest, MatchesResponsesByNumberAndIgnoresDuplicatesAndStrays) {
  Call("a", seconds(1));
  Call("b", seconds(1));
  EXPECT_EQ(Sent(0).rpc_id(), kNonce + 1);
  EXPECT_EQ(Sent(0).group_id(), 5U);
  Respond(1, 99);
  Respond(Sent(1).rpc_id(), 20);
  Respond(Sent(1).rpc_id(), 21);
  Respond(Sent(0).rpc_id(), 10);
  EXPECT_THAT(ended_, ElementsAre("b 20", "a 10"));
  EXPECT_EQ(clock_.waiting(), 0U);
}

TEST_F(PeerRpcTest, FailsAtTheDeadlineWithoutResending) {
  Call("a", seconds(2));
  EXPECT_EQ(Sent(0).timeout_ms(), 2000U);
  clock_.RunFor(seconds(1));
  EXPECT_THAT(ended_, IsEmpty());
  clock_.RunFor(seconds(1));
  Respond(Sent(0).rpc_id(), 10);
  EXPECT_THAT(ended_, ElementsAre("a DEADLINE_EXCEEDED"));
  EXPECT_THAT(network_.sent, SizeIs(1));
}

TEST_F(PeerRpcTest, SendsNothingWithLessThanAMillisecondLeft) {
  Call("a", std::chrono::microseconds(999));
  Call("b", seconds(-1));
  EXPECT_THAT(ended_, ElementsAre("a DEADLINE_EXCEEDED", "b DEADLINE_EXCEEDED"));
  EXPECT_THAT(network_.sent, IsEmpty());
}

TEST_F(PeerRpcTest, BothEndsCapTheTimeout) {
  Call("a", seconds(61));
  EXPECT_EQ(Sent(0).timeout_ms(), 60'000U);
  ReadIndexRequest request;
  request.set_timeout_ms(UINT32_MAX);
  EXPECT_EQ(rpc_.DeadlineOf(request), clock_.Now() + seconds(60));
}

TEST_F(PeerRpcTest, RefusesCallsAtTheLimitUntilOneEnds) {
  for (size_t i = 0; i < Rpc::kOpenMax; ++i) {
    rpc_.OpenUnbounded(nullptr);
  }
  Call("a", seconds(1));
  EXPECT_THAT(network_.sent, IsEmpty());
  Respond(rpc_.OpenUnbounded(Record("unbounded")), 10);
  rpc_.Cancel(kNonce + 1);
  Call("b", seconds(1));
  EXPECT_THAT(network_.sent, SizeIs(1));
  EXPECT_THAT(ended_, ElementsAre("a RESOURCE_EXHAUSTED", "unbounded 10"));
}

TEST_F(PeerRpcTest, CancelledCallKeepsNoCallbackOrTimer) {
  Call("a", seconds(1));
  const uint64_t number = Sent(0).rpc_id();
  rpc_.Cancel(number);
  rpc_.SetTimer(number, clock_.Now() + seconds(1), [] {});
  Respond(number, 10);
  EXPECT_THAT(ended_, IsEmpty());
  EXPECT_EQ(clock_.waiting(), 0U);
}

TEST_F(PeerRpcTest, CallbackMayCallAgain) {
  Respond(rpc_.OpenUnbounded([this](const auto&) { Call("b", seconds(1)); }), 10);
  Respond(Sent(0).rpc_id(), 20);
  EXPECT_THAT(ended_, ElementsAre("b 20"));
}

TEST_F(PeerRpcTest, ResponderRepliesToTheCallerAfterTheRpcIsDestroyed) {
  Envelope envelope;
  envelope.set_from_node(2);
  envelope.mutable_read_index_request()->set_rpc_id(33);
  envelope.mutable_read_index_request()->set_timeout_ms(2000);
  absl::AnyInvocable<void(ReadIndexResponse)> reply;
  auto rpc = std::make_unique<Rpc>(&clock_, &loop_, &messenger_, kNonce);
  rpc->Receive(std::move(envelope), [&](const ReadIndexRequest& request, Rpc::Responder responder) {
    EXPECT_EQ(rpc->DeadlineOf(request), clock_.Now() + seconds(2));
    reply = std::move(responder);
  });
  rpc.reset();
  ReadIndexResponse answer;
  answer.set_index(10);
  reply(answer);
  ASSERT_THAT(network_.sent, SizeIs(1));
  EXPECT_EQ(network_.sent[0].to_node(), 2U);
  EXPECT_EQ(network_.sent[0].read_index_response().rpc_id(), 33U);
  EXPECT_EQ(network_.sent[0].read_index_response().index(), 10U);
}

}  // namespace
}  // namespace quorate
