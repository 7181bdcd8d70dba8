// Reads of a replica that is cut off from its group, and sessions that go on elsewhere.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "proto/error_detail.h"
#include "server/node.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kSpace[] = "reads";
constexpr char kReadKey[] = "k";

class ReplicaReadTest : public testing::Test, protected WholeNodes {
 protected:
  ReplicaReadTest() : WholeNodes(7, 3) {
    Found(kSpace, 1);
    EXPECT_TRUE(Write(kSpace, kReadKey, "old").ok());
    scheduler_.RunFor(seconds(1));  // all replicas have it
    const auto view = cluster_.node(1)->cluster_view();
    const GroupId group(view->keyspace(kSpace)->partitions(0).group_id());
    const NodeId leader = cluster_.node(1)->replica_host()->LeaderOf(group);
    while (cluster_.node(follower_)->identity().node_id == leader) {
      ++follower_;
    }
  }

  void CutOff(uint32_t machine) {
    for (uint32_t other = 1; other <= cluster_.size(); ++other) {
      if (other != machine) {
        network_.CutBothWays(SimCluster::AddressOf(machine), SimCluster::AddressOf(other));
      }
    }
  }

  // At this machine and no other.
  absl::StatusOr<kv::v1::GetResponse> GetAt(uint32_t machine, kv::v1::ReadMode mode,
                                            uint32_t bound_ms = 0,
                                            const kv::v1::SessionToken& token = {}) {
    kv::v1::GetRequest request;
    request.mutable_header()->set_keyspace(kSpace);
    request.mutable_header()->set_read_mode(mode);
    request.mutable_header()->set_staleness_bound_ms(bound_ms);
    request.mutable_header()->set_timeout_ms(2000);
    *request.mutable_header()->mutable_session_token() = token;
    request.set_key(kReadKey);
    auto answer = std::make_shared<std::optional<absl::StatusOr<kv::v1::GetResponse>>>();
    cluster_.node(machine)->key_value_service()->Call(
        CallContext(), request,
        [answer](absl::StatusOr<kv::v1::GetResponse> got) { *answer = std::move(got); });
    EXPECT_TRUE(scheduler_.RunUntilTrue([&] { return answer->has_value(); }, seconds(3)));
    return answer->value_or(absl::UnknownError("no answer"));
  }

  absl::StatusOr<kv::v1::ScanResponse> ScanAt(uint32_t machine, kv::v1::ReadMode mode,
                                              uint32_t bound_ms = 0) {
    kv::v1::ScanRequest request;
    request.mutable_header()->set_keyspace(kSpace);
    request.mutable_header()->set_read_mode(mode);
    request.mutable_header()->set_staleness_bound_ms(bound_ms);
    request.mutable_header()->set_timeout_ms(2000);
    auto answer = std::make_shared<std::optional<absl::StatusOr<kv::v1::ScanResponse>>>();
    cluster_.node(machine)->key_value_service()->Call(
        CallContext(), request,
        [answer](absl::StatusOr<kv::v1::ScanResponse> got) { *answer = std::move(got); });
    EXPECT_TRUE(scheduler_.RunUntilTrue([&] { return answer->has_value(); }, seconds(3)));
    return answer->value_or(absl::UnknownError("no answer"));
  }

  uint32_t follower_ = 1;
};

// Method: as with the gets below, and the same of a node that has no replica and reaches that
// follower only. Oracle: bounded pages until they are too old, then only "any"; a linearizable one
// never.
TEST_F(ReplicaReadTest, ScansOfACutOffFollowerSayHowOldTheyAre) {
  const auto proven = ScanAt(follower_, kv::v1::READ_MODE_BOUNDED, 3000);
  ASSERT_TRUE(proven.ok()) << proven.status();
  CutOff(follower_);
  EXPECT_TRUE(Write(kSpace, kReadKey, "new").ok());
  const auto bounded = ScanAt(follower_, kv::v1::READ_MODE_BOUNDED, 3000);
  ASSERT_TRUE(bounded.ok()) << bounded.status();
  ASSERT_EQ(bounded->entries_size(), 1);
  EXPECT_EQ(bounded->entries(0).value(), "old");
  EXPECT_EQ(bounded->header().receipt().served_by(), kv::v1::SERVED_BY_REPLICA);
  EXPECT_FALSE(bounded->header().receipt().linearizable());
  EXPECT_GT(bounded->header().receipt().age_max_ms(), 0U);
  EXPECT_LE(bounded->header().receipt().age_max_ms(), 3000U);

  scheduler_.RunFor(seconds(3));
  EXPECT_FALSE(ScanAt(follower_, kv::v1::READ_MODE_BOUNDED, 3000).ok());
  EXPECT_FALSE(ScanAt(follower_, kv::v1::READ_MODE_LINEARIZABLE).ok());
  const auto any = ScanAt(follower_, kv::v1::READ_MODE_ANY);
  ASSERT_TRUE(any.ok()) << any.status();
  ASSERT_EQ(any->entries_size(), 1);
  EXPECT_GT(any->header().receipt().age_max_ms(), 3000U);

  const auto elsewhere = ScanAt(follower_ == 1 ? 2 : 1, kv::v1::READ_MODE_BOUNDED, 1);
  ASSERT_TRUE(elsewhere.ok()) << elsewhere.status();
  EXPECT_EQ(elsewhere->entries(0).value(), "new");
}

class ScanElsewhereTest : public testing::Test, protected WholeNodes {
 protected:
  ScanElsewhereTest() : WholeNodes(9, 4) { Found(kSpace, 1); }
};

TEST_F(ScanElsewhereTest, ANodeWithoutAReplicaAsksOneThatHas) {
  ASSERT_TRUE(Write(kSpace, kReadKey, "v").ok());
  scheduler_.RunFor(seconds(1));
  const auto view = cluster_.node(1)->cluster_view();
  const auto& replicas = view->keyspace(kSpace)->partitions(0).replicas();
  uint32_t stranger = 0;
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    const NodeId id = cluster_.node(machine)->identity().node_id;
    if (std::none_of(replicas.begin(), replicas.end(),
                     [id](const auto& replica) { return NodeId(replica.node_id()) == id; })) {
      stranger = machine;
    }
  }
  ASSERT_NE(stranger, 0u);
  for (const client::ReadMode mode : {client::ReadMode::kAny, client::ReadMode::kBounded}) {
    SimClient beside(&scheduler_, &network_, &cluster_, "beside", {SimCluster::AddressOf(stranger)},
                     5);
    client::ScanOptions options;
    options.read = mode;
    const auto page =
        Await<client::ScanPage>([&](auto done) { beside.core().Scan(kSpace, {}, options, done); });
    ASSERT_TRUE(page.ok()) << page.status;
    ASSERT_EQ(page.entries.size(), 1u);
    EXPECT_EQ(page.receipt.served_by, client::ServedBy::kReplica);
  }
}

TEST_F(ReplicaReadTest, ACutOffFollowerServesWhatItCanStillPromise) {
  const auto proven = GetAt(follower_, kv::v1::READ_MODE_BOUNDED, 3000);
  ASSERT_TRUE(proven.ok()) << proven.status();
  EXPECT_TRUE(proven->header().receipt().linearizable()) << "it had asked the leader";
  CutOff(follower_);
  EXPECT_TRUE(Write(kSpace, kReadKey, "new").ok());
  const MonotonicTime written = scheduler_.Now();

  const auto bounded = GetAt(follower_, kv::v1::READ_MODE_BOUNDED, 3000);
  ASSERT_TRUE(bounded.ok()) << bounded.status();
  EXPECT_EQ(bounded->value(), "old");
  EXPECT_EQ(bounded->header().receipt().served_by(), kv::v1::SERVED_BY_REPLICA);
  EXPECT_FALSE(bounded->header().receipt().linearizable());
  EXPECT_LE(bounded->header().receipt().age_max_ms(), 3000U);

  // When the write is that old, nobody may miss it.
  scheduler_.RunFor(written + seconds(3) - scheduler_.Now());
  const auto late = GetAt(follower_, kv::v1::READ_MODE_BOUNDED, 3000);
  ASSERT_FALSE(late.ok()) << late->value();
  EXPECT_EQ(late.status().code(), absl::StatusCode::kUnavailable) << late.status();
  EXPECT_EQ(ReasonOf(late.status()), kv::v1::REASON_TOO_STALE);
  EXPECT_EQ(OutcomeOf(late.status()), kv::v1::OUTCOME_NOT_DONE);

  const auto any = GetAt(follower_, kv::v1::READ_MODE_ANY);
  ASSERT_TRUE(any.ok()) << any.status();
  EXPECT_EQ(any->value(), "old");
  EXPECT_GT(any->header().receipt().age_max_ms(), 3000U);

  network_.HealAll();
  scheduler_.RunFor(seconds(3));
  const auto healed = GetAt(follower_, kv::v1::READ_MODE_BOUNDED, 1);
  ASSERT_TRUE(healed.ok()) << healed.status();
  EXPECT_EQ(healed->value(), "new");
}

TEST_F(ReplicaReadTest, ASessionGoesOnInAnotherProcessAtAnotherReplica) {
  CutOff(follower_);
  client::WriteOptions options;
  options.timeout = kTimeout;
  options.session = client::Session();
  const auto written = Await<client::WriteResult>(
      [&](auto done) { client_.core().Put(kSpace, kReadKey, "new", options, done); });
  ASSERT_TRUE(written.ok()) << written.status;
  const std::string text = options.session->Export();

  // The replica that was cut off waits, and does not go back.
  const auto restored = client::Session::Restore(text);
  ASSERT_TRUE(restored.ok()) << restored.status();
  const auto leader = GetAt(follower_ == 1 ? 2 : 1, kv::v1::READ_MODE_SESSION);
  ASSERT_TRUE(leader.ok()) << leader.status();
  const kv::v1::SessionToken token = leader->header().session_token();
  const auto behind = GetAt(follower_, kv::v1::READ_MODE_SESSION, 0, token);
  ASSERT_FALSE(behind.ok()) << behind->value();
  EXPECT_EQ(ReasonOf(behind.status()), kv::v1::REASON_TOO_STALE) << behind.status();

  // A client that asks each of them.
  SimClient other(&scheduler_, &network_, &cluster_, "other", cluster_.Addresses(), 99);
  for (int i = 0; i < 6; ++i) {
    client::ReadOptions read;
    read.timeout = kTimeout;
    read.session = *restored;
    const auto got = Await<client::GetResult>(
        [&](auto done) { other.core().Get(kSpace, kReadKey, read, done); });
    ASSERT_TRUE(got.ok()) << got.status;
    EXPECT_EQ(got.value, "new");
  }

  network_.HealAll();
  const auto caught_up = GetAt(follower_, kv::v1::READ_MODE_SESSION, 0, token);
  ASSERT_TRUE(caught_up.ok()) << caught_up.status();
  EXPECT_EQ(caught_up->value(), "new");
}

// A replica is read where nothing else happens.
TEST_F(ReplicaReadTest, AnyWakesNoGroup) {
  cluster_.replication().quiet_after = milliseconds(300);
  CrashAll(CrashKind::kPowerLoss);
  StartAll();
  EXPECT_TRUE(Write(kSpace, kReadKey, "last").ok());
  const auto quiet = [this] {
    for (const ReplicaStats& each : cluster_.node(follower_)->replica_host()->Stats().replicas) {
      if (each.group.value() != 0 && !each.quiet) {
        return false;
      }
    }
    return true;
  };
  ASSERT_TRUE(scheduler_.RunUntilTrue(quiet, seconds(20)));
  for (int i = 0; i < 20; ++i) {
    const auto read = GetAt(follower_, kv::v1::READ_MODE_ANY);
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(read->value(), "last");
    scheduler_.RunFor(milliseconds(5));
    EXPECT_TRUE(quiet());
  }
}

}  // namespace
}  // namespace quorate::sim
