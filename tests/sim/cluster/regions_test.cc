// What requests cost in round trips between regions, for a client that sends all to one node.
#include <algorithm>
#include <memory>
#include <optional>

#include "tests/sim/cluster/regional_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class RegionsTest : public testing::Test, protected RegionalNodes {
 protected:
  explicit RegionsTest(client::LeaseUse lease = {}) : RegionalNodes(76, 6) {
    cluster_.SetRelays(true);
    EXPECT_EQ(FoundCluster(&scheduler_, &cluster_, &client_, "k",
                           {.replicas = 3, .partitions = 1, .lease = lease}),
              absl::OkStatus());
  }

  void CreateQuorum(const std::string& name, client::QuorumSize size,
                    client::Conflict conflict = {}) {
    Create(name, {.replication = client::Replication::kQuorum,
                  .partitions = 8,
                  .read_quorum = size,
                  .write_quorum = size,
                  .atomic = false,
                  .conflict = conflict});
  }
  template <class Request>
  Duration TimeOf(uint32_t machine, const std::string& keyspace, Request request) {
    request.mutable_header()->set_keyspace(keyspace);
    const MonotonicTime began = scheduler_.Now();
    const auto answer = Await<absl::StatusOr<ResponseOf<Request>>>(
        [&](auto done) { cluster_.node(machine)->key_value_service()->Call({}, request, done); });
    EXPECT_TRUE(answer.ok() || answer.status().message() == "no such key")
        << keyspace << ": " << answer.status();
    return scheduler_.Now() - began;
  }
  // Sends the request for many keys, with a pause before each.
  template <class Request = kv::v1::GetRequest>
  Duration Slowest(uint32_t machine, const std::string& keyspace, Request request = {},
                   Duration pause = milliseconds(1)) {
    Duration slowest{};
    for (int i = 0; i < 30; ++i) {
      scheduler_.RunFor(pause);
      request.set_key(KeyOf(i));
      slowest = std::max(slowest, TimeOf(machine, keyspace, request));
    }
    return slowest;
  }
};

TEST_F(RegionsTest, WeakReadsStayInTheRegion) {
  Create("any", {.partitions = 8, .read = client::ReadMode::kAny});
  CreateQuorum("one", client::QuorumSize::kOne);
  Separate();
  for (const char* keyspace : {"any", "one"}) {
    EXPECT_LT(Slowest(1, keyspace), kLocal) << keyspace;
    EXPECT_LT(TimeOf(1, keyspace, kv::v1::ScanRequest()), kLocal) << keyspace;
  }
}

TEST_F(RegionsTest, AMajorityIsTheNearestOne) {
  CreateQuorum("q", client::QuorumSize::kQuorum);
  Separate();
  EXPECT_LT(Slowest(1, "q"), kUsToEu + kLocal);
  EXPECT_LT(Slowest(1, "q", kv::v1::PutRequest()), kUsToEu + kLocal);
}

TEST_F(RegionsTest, WritesForOneOwnerStayInTheRegion) {
  CreateQuorum("one", client::QuorumSize::kOne);
  CreateQuorum("siblings", client::QuorumSize::kOne, client::Conflict::kSiblings);
  Separate();
  kv::v1::PutRequest put;
  EXPECT_LT(Slowest(3, "siblings", put), kLocal);
  Slowest(3, "one", put);  // another owner checks a node's first stamp
  put.set_ttl_ms(60'000);
  EXPECT_LT(Slowest(3, "one", put), kLocal);
}

TEST_F(RegionsTest, SteadyBoundedReadsNeverWaitForTheLeader) {
  Separate();
  kv::v1::GetRequest get;
  get.mutable_header()->set_staleness_bound_ms(1000);
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    Slowest(machine, "k", get);
    EXPECT_LT(Slowest(machine, "k", get, milliseconds(100)), kLocal) << machine;
  }
}

class LeaseInRegionsTest : public RegionsTest {
 protected:
  LeaseInRegionsTest() : RegionsTest(client::LeaseUse::kOn) {}
};

TEST_F(LeaseInRegionsTest, ADistantLeaderKeepsItsLeaseForTenMinutesAfterARead) {
  Separate();
  const uint32_t leader = LeaderOf(GroupOf("k"));
  EXPECT_GE(Slowest(leader, "k"), kUsToEu);
  EXPECT_LT(Slowest(leader, "k", {}, seconds(21)), kLocal);
  scheduler_.RunFor(seconds(610));
  EXPECT_GE(Slowest(leader, "k"), kUsToEu);
}

TEST_F(RegionsTest, ACutOffRegionServesWeakReadsAndStaysReadyLocally) {
  Create("any", {.partitions = 8, .read = client::ReadMode::kAny});
  Separate();
  const auto cut = [this](uint32_t a, uint32_t b) {
    network_.CutBothWays(SimCluster::AddressOf(a), SimCluster::AddressOf(b));
  };
  for (const uint32_t other : {1U, 2U, 4U, 5U}) {
    cut(3, other);
    cut(6, other);
  }
  scheduler_.RunFor(seconds(20));
  EXPECT_LT(Slowest(3, "any"), kLocal);
  EXPECT_TRUE(cluster_.node(3)->readiness().causes.at(0).is_lost_contact);
  cut(3, 6);
  scheduler_.RunFor(seconds(20));
  EXPECT_FALSE(cluster_.node(3)->readiness().causes.at(0).is_lost_contact);
}

TEST_F(RegionsTest, RequestsOutlastVeryLongRoundTrips) {
  CreateQuorum("q", client::QuorumSize::kQuorum);
  const Duration trip = milliseconds(550);
  Separate(trip, trip);
  EXPECT_LT(Slowest(1, "q"), trip + kLocal);
  kv::v1::GetRequest get;
  get.mutable_header()->set_staleness_bound_ms(5000);
  const uint32_t follower = LeaderOf(GroupOf("k")) % 3 + 1;
  Slowest(follower, "k", get);
  EXPECT_LT(Slowest(follower, "k", get), kLocal);
}

TEST_F(RegionsTest, ADistantPreferredLeaderReturnsUnderWrites) {
  Create("busy", {.partitions = 8});
  Separate();
  int partition = 0;
  while (partition < 7 && LeaderOf(GroupOf("busy", partition)) != 3) {
    ++partition;
  }
  const GroupId group = GroupOf("busy", partition);
  ASSERT_EQ(LeaderOf(group), 3U);
  cluster_.Crash(3, CrashKind::kProcess);
  scheduler_.RunFor(seconds(5));
  ASSERT_TRUE(cluster_.Start(3).ok());
  const uint32_t other = LeaderOf(group);
  ASSERT_NE(RegionOfMachine(other), 2U);
  internal::v1::Command put;
  put.mutable_put()->set_key("key");
  for (int i = 0; i < 1000 && LeaderOf(group) != 3; ++i) {
    cluster_.node(other)->replica_host()->Write(group, put, {.deadline = MonotonicTime::max()},
                                                [](const auto&) {});
    scheduler_.RunFor(milliseconds(20));
  }
  EXPECT_EQ(LeaderOf(group), 3U);
}

}  // namespace
}  // namespace quorate::sim
