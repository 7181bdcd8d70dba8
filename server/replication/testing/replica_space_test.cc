// What a leader takes, and keeps in its log, while disks are short of space.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "raft/raft_node.h"
#include "server/replication/applying/request.h"
#include "server/replication/testing/test_cluster.h"
#include "server/storage/disk_space.h"
#include "server/storage/fake_volume.h"
#include "server/storage/test_folder.h"

namespace quorate::testing {
namespace {

using std::chrono::seconds;

// Node 1 leads five replicas. Its DiskSpace watches idle stores, so only the test changes its room.
class ReplicaSpaceTest : public ::testing::Test {
 protected:
  ReplicaSpaceTest() {
    space_.Start(log_->rocks(), data_->rocks());
    cluster_.node(1).Stop();
    cluster_.node(1).space = &space_;
    cluster_.node(1).Start();
    cluster_.Begin();
  }
  ~ReplicaSpaceTest() override { cluster_.node(1).Stop(); }

  void SetFreeUnits(uint64_t units) {
    volume_.free_units = units;
    space_.Refresh();
    cluster_.scheduler.RunFor(seconds(2));
  }
  void Impair(const std::vector<uint64_t>& nodes, const Impairment& impairment) {
    ImpairedNodes impaired;
    for (const uint64_t node : nodes) {
      impaired[NodeId(node)] = impairment;
    }
    cluster_.node(1).host->SetImpaired(impaired);
    cluster_.scheduler.RunFor(seconds(2));
  }
  static internal::v1::Command Pop() {
    internal::v1::Command command;
    command.mutable_effects()->set_id(1);
    command.mutable_effects()->set_adds_no_data(true);
    auto* const page = command.mutable_effects()->add_records();
    page->set_key("page");
    page->set_value(std::string(10'000, 'v'));
    return command;
  }
  absl::Status Write(const internal::v1::Command& command) {
    return cluster_.Await(cluster_.Write(1, command)).status();
  }
  void PutUnits(int units) {
    const std::string value(FakeVolume::kUnit / 4, 'v');
    for (int i = 0; i < 4 * units; ++i) {
      ASSERT_TRUE(cluster_.Await(cluster_.Put(1, {.key = "k", .value = value})).ok());
    }
    ASSERT_TRUE(cluster_.node(1).data->Flush().ok());
    cluster_.scheduler.RunFor(seconds(3));
  }
  raft::RaftStatus Leader() {
    raft::RaftStatus status;
    cluster_.node(1).host->Inspect([&](const ReplicaSpec&, const raft::RaftNode& node, const auto&,
                                       const auto&) { status = node.Status(); });
    return status;
  }

  TestCluster cluster_{5};
  TestFolder folder_;
  ManualLoop loop_{&cluster_.scheduler};
  FakeVolume volume_;
  DiskSpace space_{volume_.RuntimeWith(&cluster_.scheduler, &loop_), {.folder = folder_.Sub("")}};
  std::unique_ptr<LogStore> log_ =
      LogStore::Open({.path = folder_.Sub("log"), .space = &space_}).value();
  std::unique_ptr<DataStore> data_ =
      DataStore::Open({.path = folder_.Sub("data"), .space = &space_}).value();
};

// The followers run out of room, so a leader still leads, but commits no command.
class UnloggedExpiryTest : public ReplicaSpaceTest {
 protected:
  UnloggedExpiryTest() {
    StopAll();
    StartAll();
    for (const auto& [key, ttl_ms] : {std::pair("due", 20'000), {"later", 900'000}, {"stays", 0}}) {
      internal::v1::Command put;
      put.mutable_put()->set_key(key);
      put.mutable_put()->set_ttl_ms(ttl_ms);
      EXPECT_TRUE(cluster_.Await(cluster_.Write(cluster_.Leader(), put)).ok());
    }
  }
  ~UnloggedExpiryTest() override { StopAll(); }

  void StopAll() {
    for (uint64_t id = 1; id <= cluster_.size(); ++id) {
      cluster_.node(id).Stop();
    }
  }
  void StartAll() {
    for (uint64_t id = 1; id <= cluster_.size(); ++id) {
      TestNode& node = cluster_.node(id);
      node.space = &space_;
      node.wall_clock_of = [this](NodeId) {
        return WallBounds{cluster_.scheduler.WallNow(), cluster_.scheduler.WallNow()};
      };
      node.Start();
    }
    cluster_.AwaitLeader();
  }
  absl::StatusOr<ReadAnswer> Get(const std::string& key) {
    return cluster_.Await(cluster_.Get(cluster_.Leader(), key));
  }
  absl::Status ReadPageFrom(const std::string& begin) {
    return cluster_
        .Await(cluster_.ReadPage(cluster_.Leader(),
                                 {.begin = begin, .end = "", .limit = 9, .bytes_max = 999}))
        .status();
  }
};

TEST_F(UnloggedExpiryTest, OnlyReadsOfOverdueRecordsFail) {
  SetFreeUnits(0);
  EXPECT_TRUE(Get("due").value().found);
  cluster_.scheduler.RunFor(seconds(20));
  EXPECT_EQ(Get("due").status().message(), ExpiryNotLogged().message);
  EXPECT_EQ(ReadPageFrom("").message(), ExpiryNotLogged().message);
  EXPECT_FALSE(
      cluster_.node(cluster_.Leader()).host->TryLeaseGet(GroupId(TestCluster::kGroup), "due"));
  EXPECT_TRUE(Get("later").value().found);
  EXPECT_TRUE(ReadPageFrom("later").ok());
  SetFreeUnits(FakeVolume().free_units);
  cluster_.scheduler.RunFor(seconds(10));
  EXPECT_FALSE(Get("due").value().found);
}

TEST_F(UnloggedExpiryTest, AfterAStopOnlyRecordsWithoutATtlAreServed) {
  StopAll();
  SetFreeUnits(0);
  cluster_.scheduler.RunFor(seconds(60));
  StartAll();
  EXPECT_TRUE(Get("stays").value().found);
  EXPECT_EQ(Get("due").status().message(), ExpiryNotLogged().message);
  EXPECT_FALSE(
      cluster_.node(cluster_.Leader()).host->TryUnconfirmedView(GroupId(TestCluster::kGroup)));
  SetFreeUnits(FakeVolume().free_units);
  cluster_.scheduler.RunFor(seconds(10));
  EXPECT_FALSE(Get("due").value().found);
  EXPECT_TRUE(Get("later").value().found);
}

TEST_F(ReplicaSpaceTest, PopsHaveOneRateWhicheverDisksAreShortOfSpace) {
  const auto taken_of_twenty = [this](uint64_t own_units, DiskLevel others) {
    SetFreeUnits(own_units);
    Impair({2, 3, 4}, {.disk = {.level = others}, .write_bytes_max = 128 << 10});
    std::vector<PendingAnswer<WriteAnswer>> pops(20);
    std::ranges::generate(pops, [this] { return cluster_.Write(1, Pop()); });
    return std::ranges::count_if(pops, [this](auto& pop) { return cluster_.Await(pop).ok(); });
  };
  EXPECT_EQ(taken_of_twenty(128, DiskLevel::kHasRoom), 20);
  EXPECT_EQ(taken_of_twenty(128, DiskLevel::kFull), 9);
  EXPECT_EQ(taken_of_twenty(30, DiskLevel::kFull), 9);
  EXPECT_EQ(taken_of_twenty(30, DiskLevel::kHasRoom), 9);
}

TEST_F(ReplicaSpaceTest, MessagesLeaveRoomForPops) {
  internal::v1::Command announced_pop = Pop();
  announced_pop.mutable_effects()->add_messages()->set_channel("news");
  internal::v1::Command publish = announced_pop;
  publish.mutable_effects()->clear_records();
  SetFreeUnits(14);
  EXPECT_TRUE(Write(publish).ok());
  SetFreeUnits(13);
  EXPECT_EQ(ReasonOf(Write(publish)), kv::v1::REASON_QUEUE_FULL);
  SetFreeUnits(11);
  EXPECT_TRUE(Write(announced_pop).ok());
}

TEST_F(ReplicaSpaceTest, TheLogGivesUpOnlyTheFollowerThatIsFarBehind) {
  SetFreeUnits(19);  // it keeps one unit, or four for a follower
  const raft::LogIndex far = Leader().last_index;
  cluster_.node(5).writer->Hold();
  PutUnits(3);
  EXPECT_LE(Leader().compacted_index, far);
  const raft::LogIndex near = Leader().last_index;
  cluster_.node(4).writer->Hold();
  PutUnits(3);
  EXPECT_EQ(Leader().compacted_index, near);
}

TEST_F(ReplicaSpaceTest, TheRoomOfAFollowerThatTakesNoEntriesDoesNotCount) {
  SetFreeUnits(19);
  cluster_.Isolate(5);
  PutUnits(3);
  Impair({2, 3}, {.disk = {.level = DiskLevel::kExhausted, .lasting = true}});
  EXPECT_EQ(ReasonOf(Write(Pop())), kv::v1::REASON_QUEUE_FULL) << "it is silent";
  cluster_.node(5).background_loop->Pause();
  cluster_.Heal(5);
  cluster_.scheduler.RunFor(seconds(2));
  ASSERT_TRUE(Leader().followers.back().awaits_snapshot);
  EXPECT_EQ(ReasonOf(Write(Pop())), kv::v1::REASON_QUEUE_FULL);
  cluster_.node(5).background_loop->Resume();
  ASSERT_TRUE(cluster_.AwaitConvergence());
  cluster_.scheduler.RunFor(seconds(60));
  EXPECT_TRUE(Write(Pop()).ok()) << "the silence of a quiet group does no harm";
}

}  // namespace
}  // namespace quorate::testing
