// What an owner keeps of what it is given, through a whole host on virtual time.
#include "server/quorum/owner.h"

#include <optional>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/quorum/hybrid_clock.h"
#include "server/replication/applying/sibling_set.h"
#include "server/replication/testing/test_cluster.h"
#include "server/storage/version.h"

namespace quorate::testing {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;
using std::chrono::seconds;
using ::testing::Each;
using ::testing::SizeIs;

constexpr uint64_t kOwner = 101;

class OwnerTest : public ::testing::Test {
 protected:
  OwnerTest() { Begin(); }

  void Begin(bool buffered = false) {
    ReplicaSpec spec = cluster_.SpecOf(1);
    spec.owner = true;
    spec.buffered = buffered;
    spec.self = ReplicaId(kOwner);
    spec.group = GroupOfOwner(spec.self);
    cluster_.node(1).SetReplicas({spec});
  }
  OwnerAnswer Ask(const OwnerRequest& request) {
    OwnerRequest asked = request;
    asked.set_owner(kOwner);
    std::optional<OwnerAnswer> answer;
    cluster_.scheduler.RunUntil([&] {  // it is not there yet, just after a start
      answer.reset();
      ServeOwner(cluster_.node(1).host.get(), &cluster_.scheduler, asked,
                 cluster_.scheduler.Now() + seconds(1),
                 [&answer](OwnerAnswer given) { answer = std::move(given); });
      cluster_.scheduler.RunUntil([&] { return answer.has_value(); });
      return answer->code() != static_cast<int>(absl::StatusCode::kUnavailable);
    });
    return *std::move(answer);
  }
  // Returns the stamp that is there afterwards.
  uint64_t Merge(uint64_t stamp, const std::string& value, uint64_t tie = 1) {
    OwnerRequest request;
    request.set_placement_epoch(epoch_);
    request.mutable_merge()->set_key("k");
    request.mutable_merge()->set_value(value);
    request.mutable_merge()->set_deleted(value.empty());
    request.mutable_merge()->set_version(Version::Make(1, stamp, tie).ToBytes());
    const OwnerAnswer answer = Ask(request);
    EXPECT_EQ(answer.code(), 0) << answer.message();
    return Version::FromBytes(answer.version()).value_or(Version()).stamp();
  }
  OwnerAnswer Read() {
    OwnerRequest request;
    request.mutable_read()->set_key("k");
    return Ask(request);
  }

  TestCluster cluster_{1};
  uint64_t epoch_ = 1;
};

TEST_F(OwnerTest, read_repair_never_overwrites_newer) {
  EXPECT_TRUE(Read().version().empty());
  EXPECT_EQ(Merge(20, "new"), 20);
  EXPECT_EQ(Merge(10, "old"), 20) << "and says what is there";
  EXPECT_EQ(Merge(20, "new"), 20) << "a repeat";
  EXPECT_EQ(Read().value(), "new");
}

// Method: an owner that acknowledges without fsync takes a write, and then promises to refuse an
// older placement. Oracle: the promise is on the disk, whatever becomes of the write.
TEST_F(OwnerTest, promises_of_a_buffered_owner_are_synced) {
  Begin(/*buffered=*/true);
  Merge(20, "v");
  EXPECT_TRUE(cluster_.node(1).log->HasUnsynced());
  OwnerRequest fence;
  fence.mutable_fence();
  fence.set_placement_epoch(2);
  ASSERT_EQ(Ask(fence).code(), 0);
  EXPECT_FALSE(cluster_.node(1).log->HasUnsynced());
}

// Hints are forgotten as they were when they left: one that came since stays.
TEST_F(OwnerTest, WhatIsNewerIsNotForgotten) {
  const auto forget = [this](uint64_t stamp) {
    internal::v1::Command command;
    auto& record = *command.mutable_forget()->add_records();
    record.set_key("k");
    record.set_version(Version::Make(1, stamp, 1).ToBytes());
    std::optional<absl::Status> done;
    cluster_.node(1).host->Write(
        GroupOfOwner(ReplicaId(kOwner)), std::move(command),
        {.deadline = cluster_.scheduler.Now() + seconds(1)},
        [&done](const absl::StatusOr<WriteAnswer>& answer) { done = answer.status(); });
    cluster_.scheduler.RunUntil([&] { return done.has_value(); });
    EXPECT_TRUE(done->ok()) << *done;
  };
  Merge(20, "new");
  forget(10);
  EXPECT_EQ(Read().value(), "new");
  forget(20);
  EXPECT_TRUE(Read().version().empty());
}

TEST_F(OwnerTest, equal_stamps_break_ties_alike_everywhere) {
  Merge(20, "of node 2", 2);
  Merge(20, "of node 1", 1);
  EXPECT_EQ(Read().value(), "of node 2");
  Merge(20, "of node 3", 3);
  EXPECT_EQ(Read().value(), "of node 3");
}

// Method: a key is removed, the node restarts without what it had not flushed, and the value that
// was removed arrives once more. Oracle: it stays removed.
TEST_F(OwnerTest, ADeletionIsRememberedAcrossARestart) {
  Merge(10, "value");
  Merge(20, "");
  cluster_.node(1).Stop();
  cluster_.node(1).LoseData();
  cluster_.node(1).Start();
  Begin();
  EXPECT_TRUE(Read().deleted());
  EXPECT_EQ(Merge(10, "value"), 20);
  EXPECT_TRUE(Read().deleted());
  EXPECT_EQ(Merge(30, "again"), 30);
  EXPECT_EQ(Read().value(), "again");
}

// Method: an owner is told that its partition moves, and restarts without what it had not flushed.
// Oracle: it takes nothing any more from who does not know.
TEST_F(OwnerTest, old_epoch_coordinator_refused) {
  Merge(10, "before");
  OwnerRequest fence;
  fence.mutable_fence();
  fence.set_placement_epoch(2);
  ASSERT_EQ(Ask(fence).code(), 0);
  cluster_.node(1).Stop();
  cluster_.node(1).LoseData();
  cluster_.node(1).Start();
  Begin();
  ASSERT_EQ(Read().value(), "before");
  OwnerRequest late;
  late.mutable_merge()->set_key("k");
  late.mutable_merge()->set_version(Version::Make(1, 20, 1).ToBytes());
  late.set_placement_epoch(1);
  std::optional<OwnerAnswer> answer;
  late.set_owner(kOwner);
  ServeOwner(cluster_.node(1).host.get(), &cluster_.scheduler, late,
             cluster_.scheduler.Now() + seconds(1),
             [&answer](OwnerAnswer given) { answer = std::move(given); });
  ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return answer.has_value(); }));
  EXPECT_NE(answer->code(), 0);
  EXPECT_FALSE(answer->unknown());
  EXPECT_EQ(Read().value(), "before");
  epoch_ = 2;
  EXPECT_EQ(Merge(20, "after"), 20);
}

// Method: writes are named by a coordinator whose clock is an hour ahead, and the first is
// forgotten, so that what is named within that hour may have been, too. Oracle: that is said of
// questions that are repeated, and not of the first one for a write.
TEST_F(OwnerTest, AFirstQuestionIsNotTakenForAForgottenOne) {
  const auto named_us = static_cast<uint64_t>(cluster_.scheduler.WallNow()) + 3'600'000'000;
  uint64_t sequence = 0;
  const auto write = [&](bool first_asked) {
    OwnerRequest request;
    request.set_placement_epoch(1);
    request.mutable_sibling_write()->set_key("k");
    request.mutable_sibling_write()->set_era(1);
    request.mutable_sibling_write()->set_first_asked(first_asked);
    request.mutable_request_id()->set_client_id(std::string(16, 'c'));
    request.mutable_request_id()->set_sequence(++sequence);
    request.mutable_request_id()->set_cluster_time_us(named_us);
    return Ask(request);
  };
  ASSERT_EQ(write(true).code(), 0);
  cluster_.scheduler.RunFor(std::chrono::minutes(11));
  ASSERT_EQ(write(true).code(), 0);
  EXPECT_TRUE(write(false).unknown());
  EXPECT_EQ(write(true).code(), 0);
}

// Logged, it could not be applied, and the owner would be quarantined.
TEST_F(OwnerTest, SiblingsThatCannotBeReadAreRefused) {
  OwnerRequest request;
  request.set_placement_epoch(epoch_);
  request.mutable_merge()->set_key("k");
  request.mutable_merge()->set_value("\x07");
  request.mutable_merge()->set_siblings(true);
  request.mutable_merge()->set_version(Version::Make(1, 20, 1).ToBytes());
  EXPECT_EQ(Ask(request).code(), static_cast<int>(absl::StatusCode::kInvalidArgument));
  EXPECT_EQ(Merge(30, "next"), 30) << "it goes on";
}

// Method: both are proposed before one is applied. They would be one write to whoever merges them.
TEST_F(OwnerTest, TwoWritesAboveOneStampGetTheirOwn) {
  Read();  // it serves
  int answers = 0;
  for (uint64_t sequence = 1; sequence <= 2; ++sequence) {
    OwnerRequest request;
    request.set_owner(kOwner);
    request.set_placement_epoch(1);
    request.mutable_sibling_write()->set_key("k");
    request.mutable_sibling_write()->set_value("v");
    request.mutable_sibling_write()->set_era(1);
    request.mutable_sibling_write()->set_above(
        StampFromMicros(cluster_.scheduler.WallNow() + 1'000'000));
    request.mutable_request_id()->set_client_id(std::string(16, 'c'));
    request.mutable_request_id()->set_sequence(sequence);
    ServeOwner(cluster_.node(1).host.get(), &cluster_.scheduler, request,
               cluster_.scheduler.Now() + seconds(1), [&answers](const OwnerAnswer& answer) {
                 EXPECT_EQ(answer.code(), 0) << answer.message();
                 ++answers;
               });
  }
  cluster_.scheduler.RunUntil([&] { return answers == 2; });
  const auto siblings = SiblingSet::FromRecord(Read().value());
  ASSERT_TRUE(siblings.ok()) << siblings.status();
  ASSERT_EQ(siblings->values().size(), 2u);
  EXPECT_NE(siblings->values()[0].stamp, siblings->values()[1].stamp);
}

// Method: a write comes three times while the first is on its way to the disk, as when its
// coordinator cannot know whether it was heard; somebody asks for it; and it comes once more later.
// Oracle: one log entry, and all get the same answer. Writes of siblings are no other.
TEST_F(OwnerTest, AWriteThatComesAgainIsLoggedOnce) {
  OwnerRequest merge;
  merge.mutable_merge()->set_key("k");
  merge.mutable_merge()->set_value("v");
  merge.mutable_merge()->set_version(Version::Make(1, 20, 1).ToBytes());
  OwnerRequest sibling;
  sibling.mutable_sibling_write()->set_key("s");
  sibling.mutable_sibling_write()->set_value("v");
  sibling.mutable_sibling_write()->set_era(1);
  sibling.mutable_request_id()->set_client_id(std::string(16, 'c'));
  sibling.mutable_request_id()->set_sequence(1);
  OwnerRequest asking;
  asking.mutable_read()->set_key("k");
  asking.mutable_read()->set_version_only(true);
  asking.mutable_request_id()->set_client_id(merge.merge().version());
  Read();  // it serves
  const auto entries = [this] {
    return cluster_.node(1).host->Stats().replicas.at(0).applied_index;
  };
  cluster_.scheduler.RunFor(seconds(2));
  const uint64_t before = entries();
  RecentMerges merges;
  std::vector<std::string> versions;
  const auto ask = [&](OwnerRequest request) {
    request.set_owner(kOwner);
    request.set_placement_epoch(1);
    ServeOwner(cluster_.node(1).host.get(), &cluster_.scheduler, std::move(request),
               cluster_.scheduler.Now() + seconds(1),
               [&versions](const OwnerAnswer& answer) {
                 EXPECT_EQ(answer.code(), 0) << answer.message();
                 versions.push_back(answer.version());
               },
               {.merges = &merges});
  };
  for (const OwnerRequest& write : {merge, sibling}) {
    versions.clear();
    for (int i = 0; i < 3; ++i) {
      ask(write);
    }
    if (write.has_merge()) {
      ask(asking);
    }
    ask(write);
    cluster_.scheduler.RunFor(seconds(2));
    ask(write);
    cluster_.scheduler.RunFor(seconds(2));
    EXPECT_THAT(versions, Each(versions.at(0)));
    EXPECT_THAT(versions, SizeIs(write.has_merge() ? 6 : 5));
  }
  EXPECT_EQ(entries() - before, 2u);
}

TEST_F(OwnerTest, FreshStampsFarAheadOfItsClockAreRefusedOthersAreNot) {
  OwnerRequest request;
  request.mutable_merge()->set_key("k");
  request.mutable_merge()->set_version(
      Version::Make(1, StampFromMicros(cluster_.scheduler.WallNow() + 5'000'000), 1).ToBytes());
  request.set_fresh_stamp(true);
  EXPECT_TRUE(Ask(request).out());
  EXPECT_TRUE(Read().version().empty());
  request.set_fresh_stamp(false);
  EXPECT_EQ(Ask(request).code(), 0);
}

}  // namespace
}  // namespace quorate::testing
