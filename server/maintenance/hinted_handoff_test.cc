#include "server/maintenance/hinted_handoff.h"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/testing/manual_loops.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/state/replica_specs.h"
#include "server/quorum/test_owner_client.h"
#include "server/storage/byte_codec.h"
#include "server/storage/version.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr uint64_t kHintedGroup = 5;
constexpr NodeId kStandIn{4};

// Node 4 keeps hints for a partition of nodes 1 to 3. What it holds is what the test puts there:
// forgotten hints stay.
class HintKeeperTest : public ::testing::Test {
 protected:
  HintKeeperTest() {
    SetView(1, /*purge_floor=*/0);
    host_.leaders[HintGroup()] = kStandIn;
    context_.ask = [this](NodeId node, const auto& request, MonotonicTime, auto done) {
      Ask(node, request, std::move(done));
    };
    context_.seems_alive = [this](NodeId node) { return owners_alive_ && !down_.contains(node); };
  }

  void SetView(uint64_t epoch, uint64_t purge_floor, bool sloppy = true) {
    internal::v1::ClusterState state;
    state.set_epoch(epoch);
    kv::v1::Keyspace& keyspace = *state.add_keyspaces();
    keyspace.set_keyspace_id(1);
    keyspace.set_purge_floor(purge_floor);
    keyspace.mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
    keyspace.mutable_policy()->set_replicas(3);
    keyspace.mutable_policy()->set_on_partition(sloppy ? kv::v1::ON_PARTITION_SLOPPY
                                                       : kv::v1::ON_PARTITION_STRICT);
    kv::v1::PartitionPlacement& placement = *keyspace.add_partitions();
    placement.set_group_id(kHintedGroup);
    placement.set_epoch(1);
    for (uint64_t node = 1; node <= kStandIn.value(); ++node) {
      state.add_nodes()->mutable_node()->set_node_id(node);
      if (NodeId(node) == kStandIn) {
        continue;
      }
      placement.add_replicas()->set_node_id(node);
      placement.mutable_replicas()->rbegin()->set_incarnation(100 + node);
    }
    view_.Set(std::make_shared<ClusterView>(state, kStandIn));
  }
  void Begin(const HintOptions& options = {}) {
    store_.emplace(
        HintStore::Parts{.clock = &clock_, .host = &host_, .view = &view_, .metrics = &metrics_},
        options.bytes_max);
    keeper_.emplace(HintedHandoff::Parts{.context = &context_,
                                         .store = &*store_,
                                         .host = &host_,
                                         .view = &view_,
                                         .metrics = &metrics_},
                    options);
    keeper_->Start();
  }

  static GroupId HintGroup() { return GroupOfOwner(HintOwnerOf(kStandIn)); }
  // Each of 12 bytes.
  void Keep(int count) {
    for (int i = 0; i < count; ++i) {
      std::string record;
      AppendBigEndian<8>(&record, kHintedGroup);
      host_.data[HintGroup()][record + fmt::format("k{:02}", i)] = "v";
    }
  }
  // As a coordinator asks it to stand in for an owner.
  absl::StatusCode Take(size_t bytes) {
    internal::v1::OwnerRequest request;
    request.set_group_id(kHintedGroup);
    request.set_placement_epoch(1);
    request.mutable_merge()->set_key("t");
    request.mutable_merge()->set_value(std::string(bytes - 1, 'v'));
    request.mutable_merge()->set_version(Version::Make(1, ++taken_).ToBytes());
    auto code = absl::StatusCode::kUnknown;
    store_->Serve(std::move(request), clock_.Now() + seconds(1),
                  [&code](const internal::v1::OwnerAnswer& answer) {
                    code = static_cast<absl::StatusCode>(answer.code());
                  });
    return code;
  }

  void Ask(NodeId node, const internal::v1::OwnerRequest& request,
           Callback<internal::v1::OwnerAnswer> done) {
    ++questions_;
    internal::v1::OwnerAnswer answer;
    if (request.has_merge()) {
      brought_.insert(request.merge().key());
      owners_[node].insert(request.merge().key());
      answer.set_version(request.merge().version());
    } else if (owners_[node].contains(request.read().key())) {
      answer.set_version(request.request_id().client_id());
    }
    done(std::move(answer));
  }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  fakes::FakeReplicaHost host_{kStandIn};
  PublishedView view_;
  MetricsRegistry metrics_;
  bool owners_alive_ = true;
  std::set<NodeId> down_;
  std::set<std::string> brought_;                     // keys
  std::map<NodeId, std::set<std::string>> owners_{};  // what each has
  int questions_ = 0;
  uint64_t taken_ = 0;
  fakes::FakeQuorumContext context_{&clock_, &loop_};
  std::optional<HintStore> store_;
  std::optional<HintedHandoff> keeper_;
};

// Method: a hint comes to light after all tombstones of its time are gone, among them that
// of its key perhaps. Oracle: no owner gets it, and it is forgotten. With the floor below it, it is
// brought.
TEST_F(HintKeeperTest, late_hint_below_floor_refused) {
  Keep(1);
  SetView(1, /*purge_floor=*/UINT64_MAX);
  Begin();
  clock_.RunFor(seconds(10));
  EXPECT_THAT(brought_, IsEmpty());
  ASSERT_THAT(host_.written, SizeIs(1));
  EXPECT_THAT(host_.written[0].forget().records(), SizeIs(1));
  SetView(2, /*purge_floor=*/0);
  clock_.RunFor(seconds(1));
  EXPECT_THAT(brought_, ElementsAre("k00"));
}

TEST_F(HintKeeperTest, WhatWouldBeTooMuchIsRefusedAndNotKept) {
  Begin({.bytes_max = 100});
  EXPECT_EQ(Take(60), absl::StatusCode::kOk);
  EXPECT_EQ(Take(41), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(Take(40), absl::StatusCode::kOk) << "what was refused takes no room";
  EXPECT_EQ(Take(1), absl::StatusCode::kResourceExhausted);
  EXPECT_THAT(host_.written, SizeIs(2));
}

TEST_F(HintKeeperTest, WhatTheStoreRefusedTakesNoRoomForLong) {
  Begin({.bytes_max = 100});
  host_.leaders[HintGroup()] = NodeId();
  EXPECT_NE(Take(60), absl::StatusCode::kOk);
  host_.leaders[HintGroup()] = kStandIn;
  clock_.RunFor(seconds(5));
  EXPECT_EQ(Take(100), absl::StatusCode::kOk);
}

// Method: a look at all hints takes seconds, and others are taken meanwhile that it does not see.
// Oracle: they count all the same when it has ended.
TEST_F(HintKeeperTest, WhatIsTakenDuringALookCounts) {
  owners_alive_ = false;
  Keep(65);  // one more than is read at once: 780 bytes
  Begin({.bytes_max = 1000, .bytes_per_second = 100});
  clock_.RunFor(seconds(1));
  EXPECT_EQ(Take(200), absl::StatusCode::kOk);
  clock_.RunFor(seconds(8));
  EXPECT_EQ(keeper_->hints(), 65u) << "the look has not ended";
  EXPECT_EQ(Take(200), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(Take(20), absl::StatusCode::kOk);
}

// Method: one owner is down for ten minutes. Oracle: the others get what is kept, once, and are not
// asked again; it gets everything when it is back, and only then is it forgotten.
TEST_F(HintKeeperTest, AnOwnerThatIsDownCostsNothingUntilItIsBack) {
  down_ = {NodeId(3)};
  Keep(65);
  Begin();
  clock_.RunFor(seconds(10));
  EXPECT_THAT(owners_[NodeId(1)], SizeIs(65));
  EXPECT_THAT(owners_[NodeId(2)], SizeIs(65));
  const int questions = questions_;
  clock_.RunFor(std::chrono::minutes(10));
  host_.figures.replicas = {{.group = HintGroup(), .applied_index = 1}};  // one more came
  Keep(66);
  clock_.RunFor(seconds(10));
  EXPECT_EQ(questions_ - questions, 4)
      << "two owners were asked whether they have it, and given it";
  EXPECT_THAT(host_.written, IsEmpty());
  down_.clear();
  clock_.RunFor(seconds(2));
  EXPECT_THAT(owners_[NodeId(3)], SizeIs(66));
  size_t forgotten = 0;
  for (const auto& command : host_.written) {
    forgotten += command.forget().records_size();
  }
  EXPECT_GE(forgotten, 66u);
}

// Method: a hint is on its way to the disk, somebody asks whether it came, and the keyspace leaves
// `sloppy` before it is stored. Oracle: neither is told that it is there, since nobody looks for
// hints of the keyspace any more.
TEST_F(HintKeeperTest, WhatIsStoredAfterTheKeyspaceLeftSloppyCountsForNobody) {
  Begin();
  internal::v1::OwnerRequest merge;
  merge.set_group_id(kHintedGroup);
  merge.set_placement_epoch(1);
  internal::v1::OwnerRequest has_it_come = merge;
  merge.mutable_merge()->set_key("t");
  merge.mutable_merge()->set_version(Version::Make(1, 20).ToBytes());
  has_it_come.mutable_read()->set_key("t");
  has_it_come.mutable_request_id()->set_client_id(merge.merge().version());
  std::vector<internal::v1::OwnerAnswer> answers;
  host_.disk_stalls = true;
  for (const internal::v1::OwnerRequest& request : {merge, has_it_come}) {
    store_->Serve(
        request, clock_.Now() + seconds(1),
        [&answers](const internal::v1::OwnerAnswer& answer) { answers.push_back(answer); });
  }
  ASSERT_THAT(answers, IsEmpty());
  SetView(2, /*purge_floor=*/0, /*sloppy=*/false);
  host_.DiskGoesOn();
  ASSERT_THAT(answers, SizeIs(2));
  for (const internal::v1::OwnerAnswer& answer : answers) {
    EXPECT_EQ(answer.code(), static_cast<int>(absl::StatusCode::kUnavailable));
    EXPECT_TRUE(answer.unknown());
  }
}

TEST_F(HintKeeperTest, OwnersGetThemNoFasterThanTheyMay) {
  Keep(65);
  Begin({.bytes_per_second = 100});
  clock_.RunFor(seconds(7));
  EXPECT_THAT(brought_, SizeIs(64)) << "768 bytes";
  clock_.RunFor(seconds(1));
  EXPECT_THAT(brought_, SizeIs(65));
}

// Method: the bytes of a page take a second, and silent owners hold up the first page for two.
// Oracle: between the second and the third a second passes all the same.
TEST_F(HintKeeperTest, ALookThatWasHeldUpGoesNoFasterAfterwards) {
  bool silent = true;
  std::vector<Callback<internal::v1::OwnerAnswer>> unanswered;
  context_.ask = [&](NodeId node, const auto& request, MonotonicTime, auto done) {
    if (silent) {
      unanswered.push_back(std::move(done));
    } else {
      Ask(node, request, std::move(done));
    }
  };
  Keep(129);
  Begin({.bytes_per_second = 768});
  clock_.RunFor(std::chrono::milliseconds(1500));
  silent = false;
  clock_.RunFor(seconds(1));
  EXPECT_THAT(brought_, SizeIs(64));
  clock_.RunFor(seconds(1));
  EXPECT_THAT(brought_, SizeIs(65));
}

}  // namespace
}  // namespace quorate
