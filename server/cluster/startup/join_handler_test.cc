#include "server/cluster/startup/join_handler.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

using ::testing::HasSubstr;

class DoorkeeperTest : public ::testing::Test {
 protected:
  DoorkeeperTest() { node_.Publish(/*epoch=*/5, /*nodes=*/2); }

  // From a machine that has no node id yet.
  static internal::v1::Envelope Request() {
    internal::v1::Envelope request;
    request.set_from_address(fakes::AddressOf(3));
    request.set_disk_id(fakes::DiskOf(3));
    request.mutable_join_request()->mutable_node()->set_disk_id(fakes::DiskOf(3));
    return request;
  }
  // The only answer since the last call.
  internal::v1::JoinResponse Answer() {
    const auto sent = node_.network.Take();
    EXPECT_EQ(sent.size(), 1u);
    return sent.empty() ? internal::v1::JoinResponse() : sent[0].envelope.join_response();
  }
  void Ask(const internal::v1::Envelope& request) {
    join_handler_.OnRequest(request, node_.view.Get().get());
    node_.time.RunFor(std::chrono::seconds(1));
  }

  fakes::TestNode node_{2};
  JoinHandler join_handler_{node_.runtime,
                            {.own = node_.own.get(),
                             .messenger = &node_.messenger,
                             .addresses = &node_.addresses,
                             .meta = &node_.meta}};
};

TEST_F(DoorkeeperTest, WhereTheMetaGroupIsNotLedItSaysWhoLeadsIt) {
  Ask(Request());
  EXPECT_EQ(Answer().leader_peer_address(), fakes::AddressOf(1));
  EXPECT_TRUE(node_.host.proposed.empty());
}

TEST_F(DoorkeeperTest, ANodeIsToldItsIdOnceTheStateHasIt) {
  node_.host.leaders[kMetaGroup] = NodeId(2);
  Ask(Request());
  Ask(Request());
  EXPECT_EQ(node_.host.proposed.size(), 1u) << "its change is under way";
  EXPECT_TRUE(node_.network.Take().empty());
  join_handler_.OnView(*node_.view.Get());
  EXPECT_TRUE(node_.network.Take().empty()) << "another change came first";
  node_.Publish(/*epoch=*/6, /*nodes=*/3);
  join_handler_.OnView(*node_.view.Get());
  EXPECT_EQ(Answer().node_id(), 3u);
}

TEST_F(DoorkeeperTest, AMemberThatTheStateHasLostGetsNoSecondId) {
  node_.host.leaders[kMetaGroup] = NodeId(2);
  internal::v1::Envelope member = Request();
  member.set_from_node(3);
  Ask(member);
  EXPECT_TRUE(node_.host.proposed.empty());
}

TEST_F(DoorkeeperTest, WhoBelongsToAnotherClusterIsRefusedByName) {
  internal::v1::Envelope stranger = Request();
  stranger.set_cluster_id(std::string(kIdBytes, 'X'));
  Ask(stranger);
  EXPECT_THAT(Answer().refused(), HasSubstr(HexId(stranger.cluster_id())));
}

TEST_F(DoorkeeperTest, WhomTheStateWillNeverTakeIsToldWhy) {
  node_.host.leaders[kMetaGroup] = NodeId(2);
  node_.host.errors = {absl::InvalidArgumentError("its address is taken")};
  Ask(Request());
  EXPECT_EQ(Answer().refused(), "its address is taken");
  node_.host.errors = {absl::UnavailableError("no leader")};
  Ask(Request());
  EXPECT_TRUE(node_.network.Take().empty()) << "it asks again";
}

}  // namespace
}  // namespace quorate
