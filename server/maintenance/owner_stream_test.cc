#include "server/maintenance/owner_stream.h"

#include <algorithm>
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

struct MeasuredOwners : fakes::FakeOwnerClient {
  [[nodiscard]] const RoundTrips& round_trips() const override { return measured; }
  RoundTrips measured;
};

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
  MeasuredOwners owners_;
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

TEST_F(OwnerStreamTest, ReadsTheNearestOwnersEvenIfTheyRefuseAtFirst) {
  read_quorum_ = write_quorum_ = kv::v1::QUORUM_SIZE_TWO;
  owners_.measured.Record(NodeId(1), std::chrono::milliseconds(150));
  owners_.seems_alive = [](NodeId) { return true; };
  silent_ = {NodeId(3)};
  loop_.PostAt(clock_.Now() + std::chrono::seconds(1), [this] { silent_.clear(); });
  Move();
  EXPECT_THAT(read_, ElementsAre(NodeId(2), NodeId(3)));
}

TEST_F(OwnerStreamTest, TurnsToADistantOwnerIfANearOneKeepsFailing) {
  read_quorum_ = write_quorum_ = kv::v1::QUORUM_SIZE_TWO;
  owners_.measured.Record(NodeId(1), std::chrono::milliseconds(150));
  owners_.seems_alive = [](NodeId) { return true; };
  unreadable_ = {NodeId(3)};
  Move();
  EXPECT_THAT(settled_, ElementsAre(5));
}

// Only node 1 can be read. It has a record of 64 KiB for each key of one byte; odd ones are
// deleted.
class OwnerPagesTest : public OwnerStreamTest {
 protected:
  OwnerPagesTest() {
    host_.leaders[GroupOfOwner(ReplicaId(104))] = NodeId(4);
    pages_.ask_page = [this](NodeId node, const auto& request, MonotonicTime, auto done) {
      auto page = node == NodeId(1) ? PageFor(request) : internal::v1::ReadPageResponse();
      const MonotonicTime at =
          clock_.Now() + owners_.measured.To(node) + page.entries_size() * record_time_;
      loop_.PostAt(at, [page = std::move(page), done = std::move(done)]() mutable {
        done(std::move(page));
      });
    };
  }
  internal::v1::ReadPageResponse PageFor(const internal::v1::ReadPageRequest& request) {
    page_bytes_max_ = std::max(page_bytes_max_, request.page_bytes());
    internal::v1::ReadPageResponse page;
    page.set_served(serves_(++requests_));
    int key = request.begin().empty() ? 0 : request.begin()[0] + 1;
    const uint32_t entries = std::min(request.page_bytes() >> 16, page_entries_max_);
    for (uint32_t i = 0; i < entries && key < kRecords; ++i, ++key) {
      kv::v1::ScanEntry& entry = *page.add_entries();
      entry.set_key(std::string(1, static_cast<char>(key)));
      entry.set_value(std::string((64 << 10) - 1, 'v'));
      if (key % 2 == 1) {
        page.add_deleted(i);
      }
    }
    page.set_more(key < kRecords);
    return page;
  }
  void ExpectEachRecordOnce() {
    int key = 0;
    for (const internal::v1::Command& command : host_.written) {
      EXPECT_LE(command.merges().merges_size(), 4);
      for (const auto& merge : command.merges().merges()) {
        ASSERT_EQ(merge.key()[0], key);
        EXPECT_EQ(merge.deleted(), key % 2 == 1);
        ++key;
      }
    }
    EXPECT_EQ(key, kRecords);
    EXPECT_THAT(settled_, ElementsAre(5));
  }

  static constexpr int kRecords = 120;
  std::function<bool(int request)> serves_ = [](int) { return true; };
  Duration record_time_{};
  int requests_ = 0;
  uint32_t page_entries_max_ = kRecords;
  uint32_t page_bytes_max_ = 0;
};

TEST_F(OwnerPagesTest, StaySmallOnALan) {
  Move();
  ExpectEachRecordOnce();
  EXPECT_EQ(page_bytes_max_, 256u << 10);
}

TEST_F(OwnerPagesTest, GrowToTheLimitOnALongLink) {
  owners_.measured.Record(NodeId(1), std::chrono::milliseconds(150));
  Move();
  ExpectEachRecordOnce();
  EXPECT_EQ(page_bytes_max_, 4u << 20);
}

TEST_F(OwnerPagesTest, StaySmallOnANarrowLink) {
  owners_.measured.Record(NodeId(1), std::chrono::milliseconds(150));
  record_time_ = std::chrono::milliseconds(100);
  Move();
  EXPECT_EQ(page_bytes_max_, 256u << 10);
}

TEST_F(OwnerPagesTest, GrowByWhatHasArrived) {
  owners_.measured.Record(NodeId(1), std::chrono::milliseconds(150));
  page_entries_max_ = 1;
  Move();
  EXPECT_GT(requests_, 10);
  EXPECT_EQ(page_bytes_max_, 256u << 10);
}

TEST_F(OwnerPagesTest, ARefusedWriteOrPageLeavesNoGap) {
  owners_.measured.Record(NodeId(1), std::chrono::milliseconds(150));
  serves_ = [this](int request) {
    if (request == 3) {
      host_.errors.push_back(absl::ResourceExhaustedError("the disk is full"));
    }
    return request != 6;
  };
  Move();
  ExpectEachRecordOnce();
}

}  // namespace
}  // namespace quorate
