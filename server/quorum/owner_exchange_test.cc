#include "server/quorum/owner_exchange.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/state/replica_specs.h"
#include "server/storage/version.h"
#include "tests/fakes/fake_log_writer.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;
using std::chrono::seconds;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr uint64_t kOwnedGroup = 5;
constexpr uint64_t kOwnerHere = 101;
constexpr uint64_t kOtherGroup = 6;
constexpr uint64_t kOtherOwnerHere = 102;
// Requests of one partition that are served at once: half of those of all.
constexpr uint64_t kServedOfOne = 4097;

class CountingNetwork final : public PeerNetwork {
 public:
  void Send(const std::string& address, std::string /*bytes*/) override { sent.push_back(address); }
  void SetReceiver(Receiver /*receiver*/) override {}

  std::vector<std::string> sent;
};

// Node 1 owns two partitions. Its disk stands still when the test says so.
class OwnerExchangeTest : public ::testing::Test {
 protected:
  OwnerExchangeTest() {
    messenger_.SetSelf({.cluster_id = "", .node_id = NodeId(1), .address = "", .disk_id = ""});
    internal::v1::ClusterState state;
    kv::v1::Keyspace& keyspace = *state.add_keyspaces();
    keyspace.mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
    for (const auto& [group, owner] :
         {std::pair{kOwnedGroup, kOwnerHere}, {kOtherGroup, kOtherOwnerHere}}) {
      kv::v1::PartitionPlacement& placement = *keyspace.add_partitions();
      placement.set_group_id(group);
      placement.set_epoch(1);
      placement.add_replicas()->set_node_id(1);
      placement.mutable_replicas(0)->set_incarnation(owner);
      host_.leaders[GroupOfOwner(ReplicaId(owner))] = NodeId(1);
    }
    view_.Set(std::make_shared<ClusterView>(state, NodeId(1)));
  }

  static OwnerRequest ToOwner() {
    OwnerRequest request;
    request.set_group_id(kOwnedGroup);
    request.set_owner(kOwnerHere);
    request.set_placement_epoch(1);
    return request;
  }
  static OwnerRequest Merge(uint64_t stamp) {
    OwnerRequest request = ToOwner();
    request.mutable_merge()->set_key("k");
    request.mutable_merge()->set_version(Version::Make(1, stamp, 1).ToBytes());
    return request;
  }
  static OwnerRequest Read() {
    OwnerRequest request = ToOwner();
    request.mutable_read()->set_key("k");
    return request;
  }
  // By this node itself.
  void Ask(OwnerRequest request) {
    exchange_.Ask(NodeId(1), std::move(request), clock_.Now() + seconds(2),
                  [this](absl::StatusOr<OwnerAnswer> answer) {
                    ASSERT_TRUE(answer.ok()) << answer.status();
                    answers_.push_back(*std::move(answer));
                  });
  }
  void AskAsNode2(OwnerRequest request, uint64_t question) {
    internal::v1::Envelope envelope;
    envelope.set_from_node(2);
    envelope.set_from_address("node 2");
    request.set_rpc_id(question);
    request.set_timeout_ms(2000);
    *envelope.mutable_owner_request() = std::move(request);
    exchange_.OnEnvelope(std::move(envelope));
  }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  fakes::FakeReplicaHost host_{NodeId(1)};
  PublishedView view_;
  CountingNetwork network_;
  AddressBook addresses_{{}};
  fakes::FakeLogWriter log_;
  PeerMessenger messenger_{&network_, &addresses_, &log_};
  std::vector<OwnerAnswer> answers_;
  Runtime runtime_{.clock = &clock_, .workers = {&loop_}, .boot_id = ""};
  PageExchange pages_{runtime_, &messenger_, &host_, /*replicas=*/nullptr, &view_, /*nonce=*/7};
  OwnerExchange exchange_{runtime_,
                          &messenger_,
                          &pages_,
                          &host_,
                          &view_,
                          /*conflicts=*/nullptr,
                          /*hints=*/nullptr,
                          /*nonce=*/7};
};

TEST_F(OwnerExchangeTest, ARefusedPageTellsADamagedOwnerFromAStartingOne) {
  QuorumPartition partition;
  partition.group = kOwnedGroup;
  partition.placement_epoch = 1;
  host_.errors = {absl::DataLossError("damaged"), absl::UnavailableError("starting")};
  for (const auto code : {absl::StatusCode::kDataLoss, absl::StatusCode::kUnavailable}) {
    absl::Status status;
    exchange_.AskPage(partition, {.replica = ReplicaId(kOwnerHere), .node = NodeId(1)}, {},
                      clock_.Now() + seconds(2),
                      [&](const absl::StatusOr<PageAnswer>& page) { status = page.status(); });
    EXPECT_EQ(status.code(), code);
  }
}

// Method: this node asks itself to store something, and then whether it has it, while its disk
// stands still. Oracle: both are answered by their deadline, once, and nobody takes it for refused.
TEST_F(OwnerExchangeTest, AskingItselfEndsByTheDeadlineWhateverItsDiskDoes) {
  host_.disk_stalls = true;
  Ask(Merge(20));
  OwnerRequest has_it_come = Read();
  has_it_come.mutable_request_id()->set_client_id(Merge(20).merge().version());
  Ask(std::move(has_it_come));
  clock_.RunFor(seconds(1));
  EXPECT_THAT(answers_, IsEmpty());
  clock_.RunFor(seconds(1));
  ASSERT_THAT(answers_, SizeIs(2));
  for (const OwnerAnswer& answer : answers_) {
    EXPECT_NE(answer.code(), 0);
    EXPECT_TRUE(answer.unknown());
  }
  host_.DiskGoesOn();
  EXPECT_THAT(answers_, SizeIs(2));
  EXPECT_THAT(host_.written, SizeIs(1)) << "it is stored all the same";
}

// Method: another node asks for as many writes of a partition as are served at once, and the disk
// stands still. Oracle: another partition is served; this one's reads are again as soon as nobody
// waits for the writes, and nobody is told of them any more.
TEST_F(OwnerExchangeTest, WhatNobodyWaitsForTakesNoPlaceFromOthers) {
  host_.disk_stalls = true;
  for (uint64_t question = 1; question <= kServedOfOne; ++question) {
    AskAsNode2(Merge(question), question);
  }
  OwnerRequest of_other = Read();
  of_other.set_group_id(kOtherGroup);
  of_other.set_owner(kOtherOwnerHere);
  Ask(std::move(of_other));
  ASSERT_THAT(answers_, SizeIs(1));
  EXPECT_EQ(answers_[0].code(), 0) << answers_[0].message();
  answers_.clear();
  Ask(Read());
  ASSERT_THAT(answers_, SizeIs(1));
  EXPECT_EQ(answers_[0].code(), static_cast<int>(absl::StatusCode::kResourceExhausted));
  clock_.RunFor(seconds(2));
  Ask(Read());
  ASSERT_THAT(answers_, SizeIs(2));
  EXPECT_EQ(answers_[1].code(), 0) << answers_[1].message();
  host_.DiskGoesOn();
  EXPECT_THAT(network_.sent, IsEmpty());
  AskAsNode2(Merge(1), kServedOfOne + 1);
  EXPECT_THAT(network_.sent, SizeIs(1)) << "who asks in time is told";
}

// The coordinator has told its client that the write was not done.
TEST_F(OwnerExchangeTest, ADuplicateOfARefusedWriteIsNotStoredLater) {
  OwnerRequest ahead = Merge(StampFromMicros(clock_.WallNow() + 5'000'000));
  ahead.set_fresh_stamp(true);
  AskAsNode2(ahead, 1);
  ASSERT_THAT(network_.sent, SizeIs(1));
  clock_.RunFor(seconds(5));
  AskAsNode2(ahead, 1);
  EXPECT_THAT(host_.written, IsEmpty());
  AskAsNode2(ahead, 2);
  EXPECT_THAT(host_.written, SizeIs(1)) << "a new request is served";
}

}  // namespace
}  // namespace quorate
