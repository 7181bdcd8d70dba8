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
  static constexpr std::chrono::milliseconds kOnTime{400};
  static constexpr std::chrono::milliseconds kLate{600};

  [[nodiscard]] MonotonicTime Now() const override { return now_; }
  [[nodiscard]] WallMicros WallNow() const override { return 0; }
  void Report(NodeId from, std::set<NodeId> hears, bool is_direct = true) {
    routes_.OnHeartbeat(kSelf, from, is_direct, std::move(hears));
  }
  void CutLinkFromPeer() {
    Report(kPeer, {kSelf});
    now_ += std::chrono::seconds(2);
    Report(kPeer, {kSelf}, /*is_direct=*/false);
  }
  // Delivers the peer's next heartbeat, and returns whether this node then reports hearing it.
  bool IsHeardAfter(Duration gap, bool has_detour) {
    now_ += gap;
    Report(kPeer, {kSelf});
    if (has_detour) {
      Report(kPeer, {kSelf}, /*is_direct=*/false);
    }
    return !routes_.Renew(kSelf).empty();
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

TEST_F(PeerRoutesTest, ALinkThatWasCutIsMendedOnlyOnceItsHeartbeatsComeOnTime) {
  CutLinkFromPeer();
  for (int beat = 0; beat < 40; ++beat) {
    EXPECT_FALSE(IsHeardAfter(beat % 4 == 3 ? kLate : kOnTime, /*has_detour=*/true)) << beat;
  }
  for (int beat = 1; beat < 12; ++beat) {
    EXPECT_EQ(IsHeardAfter(kOnTime, /*has_detour=*/true), beat >= 10) << beat;
  }
  EXPECT_TRUE(IsHeardAfter(kLate, /*has_detour=*/true));
}

TEST_F(PeerRoutesTest, ALossyLinkIsUsedAgainWhenItsDetourFails) {
  CutLinkFromPeer();
  EXPECT_FALSE(IsHeardAfter(kLate, /*has_detour=*/false));
  EXPECT_TRUE(IsHeardAfter(kLate, /*has_detour=*/false));
}

TEST_F(PeerRoutesTest, APeerThatWasPausedIsHeardAtOnce) {
  Report(kPeer, {kSelf});
  EXPECT_TRUE(IsHeardAfter(std::chrono::seconds(10), /*has_detour=*/true));
}

TEST_F(PeerRoutesTest, FewHeartbeatsFillAPacketUntilThePeerMissesThem) {
  const auto filled_of_64 = [this](size_t mtu_bytes) {
    int filled = 0;
    for (int round = 0; round < 64; ++round) {
      EXPECT_EQ(routes_.Renew(kSelf).size(), 1);
      filled += routes_.PaddingFor(kSelf, kPeer) >= mtu_bytes ? 1 : 0;
    }
    return filled;
  };
  Report(kPeer, {kSelf});
  EXPECT_EQ(filled_of_64(1500), 8);
  EXPECT_EQ(filled_of_64(9000), 1);
  Report(kPeer, {kThird});
  EXPECT_EQ(filled_of_64(9000), 64);
  Report(kPeer, {});
  EXPECT_EQ(filled_of_64(9000), 1) << "it hears nobody, so no relay would help";
}

}  // namespace
}  // namespace quorate
