#include "server/cluster/peers/peer_routes.h"

#include <chrono>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate {
namespace {

// This is node 1. Its link to node 2 is in question, and nodes 3 and 4 could relay.
class PeerRoutesTest : public ::testing::Test, public Clock {
 protected:
  static constexpr NodeId kSelf{1};
  static constexpr NodeId kPeer{2};
  static constexpr NodeId kThird{3};
  static constexpr NodeId kFourth{4};

  [[nodiscard]] MonotonicTime Now() const override { return now_; }
  [[nodiscard]] WallMicros WallNow() const override { return 0; }
  void Report(NodeId from, std::set<NodeId> hears, bool is_direct = true) {
    routes_.OnHeartbeat(kSelf, from, is_direct, std::move(hears));
  }

  MonotonicTime now_{};
  PeerRoutes routes_{this, std::chrono::seconds(1)};
};

TEST_F(PeerRoutesTest, ARelayHearsThisNodeAndIsHeardByThePeer) {
  Report(kThird, {kPeer});
  Report(kFourth, {kSelf});
  Report(kPeer, {kThird});
  EXPECT_EQ(routes_.RelayTo(kPeer), NodeId());
  Report(kPeer, {kThird, kFourth});
  EXPECT_EQ(routes_.RelayTo(kPeer), kFourth);
  Report(kPeer, {kSelf, kFourth});
  EXPECT_EQ(routes_.RelayTo(kPeer), NodeId());
}

TEST_F(PeerRoutesTest, AnEarlierVersionGetsNoRelayedMessagesAndRelaysNone) {
  Report(kThird, {kSelf, kPeer});
  Report(kPeer, {});
  EXPECT_EQ(routes_.RelayTo(kPeer), NodeId());
  Report(kThird, {});
  Report(kPeer, {kThird});
  EXPECT_EQ(routes_.RelayTo(kPeer), NodeId());
}

TEST_F(PeerRoutesTest, ARouteEndsWithItsReportsAndCountsOnlyOnceItHasLasted) {
  for (int beat = 0; beat < 4; ++beat) {
    now_ += std::chrono::milliseconds(500);
    Report(kThird, {kSelf});
    Report(kPeer, {kThird}, /*is_direct=*/false);
    EXPECT_EQ(routes_.LastingRelayTo(kPeer), beat == 3 ? kThird : NodeId()) << beat;
  }
  EXPECT_THAT(routes_.Renew(kSelf), ::testing::ElementsAre(kThird));
  now_ += std::chrono::seconds(2);
  EXPECT_THAT(routes_.Renew(kSelf), ::testing::IsEmpty());
  EXPECT_EQ(routes_.RelayTo(kPeer), NodeId());
}

TEST_F(PeerRoutesTest, HeartbeatsForASilentPeerTryEachNodeThatHearsIt) {
  Report(kThird, {kSelf});
  EXPECT_EQ(routes_.HeartbeatRelayTo(kSelf, kPeer), NodeId()) << "it is dead";
  Report(kThird, {kSelf, kPeer});
  Report(kFourth, {kSelf, kPeer});
  const NodeId first = routes_.HeartbeatRelayTo(kSelf, kPeer);
  EXPECT_EQ(routes_.Renew(kSelf).size(), 2);
  EXPECT_THAT((std::set{first, routes_.HeartbeatRelayTo(kSelf, kPeer)}),
              ::testing::ElementsAre(kThird, kFourth));
  EXPECT_EQ(routes_.RelayTo(kPeer), NodeId());
}

TEST_F(PeerRoutesTest, FewHeartbeatsFillAPacketUntilThePeerMissesThem) {
  const auto padded_of_sixteen = [this] {
    int padded = 0;
    for (int round = 0; round < 16; ++round) {
      EXPECT_EQ(routes_.Renew(kSelf).size(), 1);
      padded += routes_.PaddingFor(kSelf, kPeer) >= 1500 ? 1 : 0;
    }
    return padded;
  };
  Report(kPeer, {kSelf});
  EXPECT_EQ(padded_of_sixteen(), 2);
  Report(kPeer, {kThird});
  EXPECT_EQ(padded_of_sixteen(), 16);
}

}  // namespace
}  // namespace quorate
