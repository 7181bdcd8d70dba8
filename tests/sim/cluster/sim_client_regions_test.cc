// How many requests of the C++ library take a long round trip.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "client/src/watch/watch_call.h"
#include "tests/sim/cluster/regional_nodes.h"

namespace quorate::sim {
namespace {

// The user is in us, knows only a node in ap, and names the parameter as its region.
class ClientRegionsTest : public testing::TestWithParam<const char*>, public RegionalNodes {
 protected:
  ClientRegionsTest()
      : RegionalNodes(/*seed=*/1, /*nodes=*/6),
        user_(&scheduler_, &network_, &cluster_, "user", {SimCluster::AddressOf(3)}, /*seed=*/2,
              GetParam()) {
    Found("raft", 4);
    Create("quorum", {.replication = client::Replication::kQuorum,
                      .replicas = 3,
                      .partitions = 4,
                      .read_quorum = client::QuorumSize::kOne,
                      .write_quorum = client::QuorumSize::kOne});
    WriteKeys("raft", kKeys, "v");
    // A node's first write waits for another owner, which checks its clock.
    CountSlow(kKeys, kUsToEu, [&](const std::string& key, auto done) {
      neighbour_.core().Put("quorum", key, "v", {}, done);
    });
    Separate();
    for (const char* keyspace : {"raft", "quorum"}) {
      Await<client::Result>([&](auto done) { user_.core().FindKeyspace(keyspace, {}, done); });
    }
  }

  // Returns how many of `count` calls took `limit` or longer.
  template <class Call>
  int CountSlow(int count, Duration limit, const Call& call) {
    int slow = 0;
    for (int i = 0; i < count; ++i) {
      const MonotonicTime began = user_.clock().Now();
      const auto result = Await<client::Result>([&](auto done) { call(KeyOf(i % kKeys), done); });
      EXPECT_TRUE(result.ok()) << result.status;
      slow += user_.clock().Now() - began >= limit ? 1 : 0;
    }
    return slow;
  }
  int SlowGets(const std::string& keyspace, int count, Duration limit = kUsToEu) {
    const client::ReadOptions options{.read = keyspace == "raft" ? client::ReadMode::kAny
                                                                 : client::ReadMode::kDefault};
    return CountSlow(count, limit, [&](const std::string& key, auto done) {
      user_.core().Get(keyspace, key, options, done);
    });
  }
  int SlowPuts(int count) {
    return CountSlow(count, kUsToEu, [&](const std::string& key, auto done) {
      user_.core().Put("quorum", key, "v", {}, done);
    });
  }
  // Without its region, a client may ask each distant node once, and again while it probes.
  static int SlowAtFirstMax() { return std::string(GetParam()) == "us" ? 0 : 8; }

  static constexpr int kKeys = 16;
  SimClient user_;
  SimClient neighbour_{&scheduler_,          &network_, &cluster_, "neighbour",
                       cluster_.Addresses(), 3,         "us"};
};

TEST_P(ClientRegionsTest, WritesAloneFindTheRegionAndOtherRequestsFollow) {
  EXPECT_LE(SlowPuts(kKeys), SlowAtFirstMax());
  EXPECT_EQ(SlowPuts(100), 0);
  EXPECT_EQ(SlowGets("quorum", 100), 0);
  const auto scan = [&](const std::string&, auto done) {
    user_.core().Scan("raft", {}, {.read = client::ReadMode::kAny}, done);
  };
  EXPECT_EQ(CountSlow(20, kUsToEu, scan), 0);
  const auto watch = [&](const std::string& key, auto done) {
    user_.core().Watch("raft", {.key = key}, {})->Next(done);
  };
  EXPECT_EQ(CountSlow(kKeys, kUsToEu, watch), 0);
}

TEST_P(ClientRegionsTest, ReadsLeaveTheRegionOnlyWhileItIsSilent) {
  EXPECT_LE(SlowGets("raft", kKeys), SlowAtFirstMax());
  EXPECT_EQ(SlowGets("raft", 400), 0);
  network_.CutBothWays("user", SimCluster::AddressOf(1));
  network_.CutBothWays("user", SimCluster::AddressOf(4));
  SlowGets("raft", kKeys);
  EXPECT_EQ(SlowGets("raft", 150, kToAp), 0) << "eu serves, and no read waits for us";
  network_.HealAll();
  EXPECT_LT(SlowGets("raft", 100) * kUsToEu, std::chrono::seconds(3));
  EXPECT_EQ(SlowGets("raft", 100), 0);
  EXPECT_EQ(SlowPuts(kKeys), 0);
}

INSTANTIATE_TEST_SUITE_P(Regions, ClientRegionsTest, testing::Values("us", "", "mars"));

class ClientInCutRegionTest : public testing::Test, public RegionalNodes {
 protected:
  ClientInCutRegionTest() : RegionalNodes(/*seed=*/1, /*nodes=*/12) {
    Found("raft", 4);
    for (uint32_t inside = 1; inside <= cluster_.size(); inside += 3) {
      for (uint32_t other = 1; other <= cluster_.size(); ++other) {
        if (RegionOfMachine(other) != 0) {
          network_.CutBothWays(SimCluster::AddressOf(inside), SimCluster::AddressOf(other));
        }
      }
    }
    scheduler_.RunFor(std::chrono::seconds(5));
  }

  SimClient user_{&scheduler_, &network_, &cluster_, "user", cluster_.Addresses(), 2, "us"};
};

TEST_F(ClientInCutRegionTest, AScanSoonTriesAnotherRegion) {
  const MonotonicTime began = user_.clock().Now();
  const auto page =
      Await<client::Result>([&](auto done) { user_.core().Scan("raft", {}, {}, done); });
  EXPECT_TRUE(page.ok()) << page.status;
  EXPECT_LT(user_.clock().Now() - began, std::chrono::seconds(2));
}

}  // namespace
}  // namespace quorate::sim
