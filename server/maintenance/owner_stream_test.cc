#include "server/maintenance/owner_stream.h"

#include <memory>
#include <set>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/exchange/test_clients.h"
#include "server/quorum/test_owner_client.h"
#include "tests/fakes/fake_log_writer.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// A partition that node 4 takes over from node 3. Reads ask one owner and writes all three: each of
// them must refuse the placement before, and any of them has all there is.
class OwnerStreamTest : public ::testing::Test, public ReplicaListener {
 protected:
  OwnerStreamTest() {
    owners_.ask = [this](NodeId node, const auto&, MonotonicTime, auto done) {
      if (silent_.contains(node)) {
        done(absl::DeadlineExceededError("silent"));
      } else {
        fenced_.insert(node);
        done(internal::v1::OwnerAnswer());
      }
    };
    pages_.ask_page = [this](NodeId node, const auto&, MonotonicTime, auto done) {
      (fenced_.contains(node) ? read_ : read_early_).insert(node);
      internal::v1::ReadPageResponse page;
      page.set_served(!unreadable_.contains(node));
      done(page);
    };
  }

  void OnSettled(GroupId group, uint64_t /*placement_epoch*/,
                 const std::vector<ReplicaId>& /*owners*/) override {
    settled_.insert(group.value());
  }

  void Move() {
    internal::v1::ClusterState state;
    state.set_epoch(1);
    kv::v1::Keyspace& keyspace = *state.add_keyspaces();
    keyspace.mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
    keyspace.mutable_policy()->set_replicas(3);
    keyspace.mutable_policy()->set_read_quorum(read_quorum_);
    keyspace.mutable_policy()->set_write_quorum(write_quorum_);
    kv::v1::PartitionPlacement& placement = *keyspace.add_partitions();
    placement.set_group_id(5);
    placement.set_epoch(7);
    const auto add = [](uint64_t node, kv::v1::ReplicaRef* replica) {
      replica->set_node_id(node);
      replica->set_incarnation(100 + node);
    };
    for (const uint64_t node : {1, 2, 3, 4}) {
      state.add_nodes()->mutable_node()->set_node_id(node);
      if (node != 4) {
        add(node, placement.add_replicas());
      }
      if (node != 3) {
        add(node, placement.add_coming());
      }
    }
    stream_.OnView(std::make_shared<ClusterView>(state, NodeId(4)));
    clock_.RunFor(std::chrono::seconds(10));
  }

  kv::v1::QuorumSize read_quorum_ = kv::v1::QUORUM_SIZE_ONE;
  kv::v1::QuorumSize write_quorum_ = kv::v1::QUORUM_SIZE_ALL;
  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  fakes::FakeReplicaHost host_{NodeId(4)};
  std::set<NodeId> silent_;      // nodes that answer nothing
  std::set<NodeId> unreadable_;  // nodes that cannot read their data
  std::set<NodeId> fenced_;      // nodes that refuse the placement before
  std::set<NodeId> read_;        // nodes whose data was asked for after that
  std::set<NodeId> read_early_;  // and before
  std::set<uint64_t> settled_;   // groups
  fakes::FakeLogWriter log_;
  absl::Status& synced_ = log_.status;  // how this node's log was synced
  fakes::FakeOwnerClient owners_;
  fakes::FakePageClient pages_;
  MetricsRegistry metrics_;
  OwnerStream stream_{{.clock = &clock_,
                       .control = &loop_,
                       .host = &host_,
                       .owners = &owners_,
                       .pages = &pages_,
                       .log = &log_,
                       .listener = this,
                       .metrics = &metrics_,
                       .bytes_per_second = 1 << 30}};
};

TEST_F(OwnerStreamTest, WhoIsDamagedNeedOnlyRefuse) {
  unreadable_ = {NodeId(1), NodeId(3)};
  Move();
  EXPECT_THAT(settled_, ElementsAre(5));
}

TEST_F(OwnerStreamTest, WaitsUntilWhatItFetchedIsOnTheDisk) {
  synced_ = absl::UnavailableError("the disk");
  Move();
  EXPECT_THAT(settled_, IsEmpty());
  synced_ = absl::OkStatus();
  clock_.RunFor(std::chrono::seconds(1));
  EXPECT_THAT(settled_, ElementsAre(5));
}

// What an owner would still take by the placement before could be written behind the reader's back.
TEST_F(OwnerStreamTest, stream_reads_only_fenced_owners) {
  silent_ = {NodeId(1)};
  Move();
  EXPECT_THAT(read_, ElementsAre(NodeId(2), NodeId(3)));
  EXPECT_THAT(read_early_, IsEmpty());
}

TEST_F(OwnerStreamTest, WaitsForAllThatAReadMayHaveAsked) {
  silent_ = {NodeId(3)};
  Move();
  EXPECT_THAT(settled_, IsEmpty());
}

// A write that two of three have stored is missing on any one of them.
TEST_F(OwnerStreamTest, OneOwnerMayLackWhatAMajorityWrote) {
  read_quorum_ = write_quorum_ = kv::v1::QUORUM_SIZE_TWO;
  unreadable_ = {NodeId(1), NodeId(3)};
  Move();
  EXPECT_THAT(settled_, IsEmpty());
  unreadable_ = {NodeId(1)};
  clock_.RunFor(std::chrono::seconds(10));
  EXPECT_THAT(settled_, ElementsAre(5));
}

TEST_F(OwnerStreamTest, WaitsForSomebodyWhoHasWhatWasWritten) {
  unreadable_ = {NodeId(1), NodeId(2), NodeId(3)};
  Move();
  EXPECT_THAT(settled_, IsEmpty());
}

}  // namespace
}  // namespace quorate
