// How old reads of a replica can be, and what a session waits for; over a fake replica that follows
// node 2.
#include "server/exchange/replica_reader.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "proto/error_detail.h"
#include "server/exchange/test_clients.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr GroupId kGroup{10};
constexpr char kKey[] = "k";

class ReplicaReaderTest : public ::testing::Test {
 protected:
  ReplicaReaderTest() {
    host_.leaders[kGroup] = NodeId(2);
    host_.data[kGroup][kKey] = "old";
    host_.applied[kGroup] = 5;
    host_.versions[kGroup] = Version::Make(1, 100);
    indexes_.ask_index = [this](NodeId node, GroupId, MonotonicTime, Callback<uint64_t> done) {
      EXPECT_EQ(node, NodeId(2));
      questions_.push_back(std::move(done));
    };
  }

  struct Outcome {
    std::optional<absl::StatusOr<ReplicaRead>> read{};
    [[nodiscard]] bool ended() const { return read.has_value(); }
    [[nodiscard]] bool ok() const { return read && read->ok(); }
    [[nodiscard]] int64_t age_ms() const {
      return std::chrono::floor<milliseconds>((*read)->age.value_or(seconds(-1))).count();
    }
  };
  CallOptions Terms(Duration timeout = seconds(5)) { return {.deadline = clock_.Now() + timeout}; }
  Callback<ReplicaRead> Into(Outcome* outcome) {
    return [outcome](absl::StatusOr<ReplicaRead> read) {
      EXPECT_FALSE(outcome->read) << "answered twice";
      outcome->read = std::move(read);
    };
  }
  void GetBounded(Duration bound, Outcome* outcome, Duration timeout = seconds(5)) {
    reader_.GetBounded(kGroup, kKey, bound, Terms(timeout), Into(outcome));
  }
  // The leader answers the oldest open question.
  void Answer(absl::StatusOr<uint64_t> index) {
    ASSERT_FALSE(questions_.empty());
    auto done = std::move(questions_.front());
    questions_.erase(questions_.begin());
    done(std::move(index));
  }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  fakes::FakeReplicaHost host_{NodeId(1)};
  std::vector<Callback<uint64_t>> questions_;
  fakes::FakeReadIndexClient indexes_;
  ReplicaReader reader_{ReplicaReader::Parts{.clock = &clock_,
                                             .control = &loop_,
                                             .host = &host_,
                                             .indexes = &indexes_,
                                             .clock_drift_max = 0.01}};
};

TEST_F(ReplicaReaderTest, AnyAsksNobodyAndTellsAnAgeOnlyWhereOneIsProven) {
  host_.leaders[kGroup] = NodeId();
  Outcome first;
  reader_.GetAny(kGroup, kKey, Terms(), Into(&first));
  ASSERT_TRUE(first.ok());
  EXPECT_EQ((*first.read)->answer.value, "old");
  EXPECT_FALSE((*first.read)->age);
  EXPECT_TRUE(questions_.empty());

  host_.leaders[kGroup] = NodeId(2);
  Outcome bounded;
  GetBounded(seconds(1), &bounded);
  Answer(5);
  ASSERT_TRUE(bounded.ok());
  clock_.RunFor(seconds(100));
  Outcome later;
  reader_.GetAny(kGroup, kKey, Terms(), Into(&later));
  EXPECT_EQ(later.age_ms(), 101'000);
}

// The leader's answer is late: what was acknowledged meanwhile may be missing.
TEST_F(ReplicaReaderTest, AgeCountsFromTheQuestion) {
  Outcome first;
  GetBounded(seconds(1), &first);
  clock_.RunFor(milliseconds(400));
  Answer(5);
  ASSERT_TRUE(first.ok());
  EXPECT_EQ(first.age_ms(), 0);  // it was asked for after the read had arrived
  Outcome second;
  GetBounded(seconds(1), &second);
  ASSERT_TRUE(second.ok());
  EXPECT_EQ(second.age_ms(), 404);
  EXPECT_TRUE(questions_.empty());
}

TEST_F(ReplicaReaderTest, AsksAnewOnceTheProofIsTooOldWhateverTheClocksRate) {
  Outcome first;
  GetBounded(seconds(1), &first);
  Answer(5);
  clock_.RunFor(milliseconds(989));
  Outcome young;
  GetBounded(seconds(1), &young);
  EXPECT_TRUE(young.ok());
  // 1000 ms by a clock that may be one in a hundred slow.
  clock_.RunFor(milliseconds(2));
  Outcome old;
  GetBounded(seconds(1), &old);
  EXPECT_FALSE(old.ended());
  ASSERT_EQ(questions_.size(), 1U);
  Answer(5);
  EXPECT_EQ(old.age_ms(), 0);
}

TEST_F(ReplicaReaderTest, OneQuestionServesAllWhoWaitAndWhoCameTooLateGetsAnother) {
  Outcome first;
  Outcome second;
  Outcome strict;
  GetBounded(seconds(1), &first);
  clock_.RunFor(milliseconds(100));
  GetBounded(seconds(1), &second);
  GetBounded(milliseconds(10), &strict);
  ASSERT_EQ(questions_.size(), 1U);
  Answer(5);
  EXPECT_TRUE(first.ok());
  EXPECT_TRUE(second.ok());
  EXPECT_EQ(second.age_ms(), 101);
  EXPECT_FALSE(strict.ended());
  ASSERT_EQ(questions_.size(), 1U);
  Answer(5);
  EXPECT_TRUE(strict.ok());
  EXPECT_TRUE(questions_.empty());
}

TEST_F(ReplicaReaderTest, WhatTheLeaderNamedMustBeAppliedHere) {
  Outcome behind;
  GetBounded(seconds(1), &behind);
  Answer(6);  // the fake ends at once where the real one waits
  ASSERT_TRUE(behind.ended());
  EXPECT_EQ(ReasonOf(behind.read->status()), kv::v1::REASON_TOO_STALE);
}

TEST_F(ReplicaReaderTest, WithoutALeaderItServesUntilTheBoundAndThenSaysHowOldItIs) {
  Outcome proven;
  GetBounded(seconds(2), &proven);
  Answer(5);
  host_.leaders[kGroup] = NodeId();
  clock_.RunFor(seconds(1));
  Outcome young;
  GetBounded(seconds(2), &young);
  EXPECT_TRUE(young.ok());
  clock_.RunFor(seconds(1));
  Outcome old;
  GetBounded(seconds(2), &old);
  ASSERT_TRUE(old.ended());
  const absl::Status status = old.read->status();
  EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(OutcomeOf(status), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_NE(status.message().find("2020 ms ago"), std::string::npos) << status;
}

TEST_F(ReplicaReaderTest, ReadsEndByTheirDeadlineThoughNobodyAnswers) {
  Outcome read;
  GetBounded(seconds(1), &read, milliseconds(100));
  clock_.RunFor(milliseconds(99));
  EXPECT_FALSE(read.ended());
  clock_.RunFor(milliseconds(1));
  EXPECT_TRUE(read.ended());
  EXPECT_FALSE(read.ok());
}

TEST_F(ReplicaReaderTest, ReadsThatWereAnsweredLeaveNoTimerBehind) {
  for (int i = 0; i < 100; ++i) {
    Outcome read;
    GetBounded(milliseconds(1), &read, hours(1));
    Answer(5);
    ASSERT_TRUE(read.ok());
    clock_.RunFor(milliseconds(2));
  }
  EXPECT_EQ(clock_.waiting(), 0U);
}

TEST_F(ReplicaReaderTest, TheLeaderIsNotAskedForThoseWhoHaveGivenUp) {
  Outcome first;
  GetBounded(milliseconds(1), &first);
  clock_.RunFor(milliseconds(10));
  Outcome second;  // which the answer to that question is too old for
  GetBounded(milliseconds(1), &second, milliseconds(20));
  clock_.RunFor(milliseconds(30));
  EXPECT_TRUE(second.ended());
  Answer(5);
  EXPECT_TRUE(first.ok());
  EXPECT_TRUE(questions_.empty());
}

TEST_F(ReplicaReaderTest, ASessionWaitsForWhatItHasSeen) {
  Outcome seen;
  reader_.GetSince(kGroup, kKey, Version::Make(1, 100), Terms(), Into(&seen));
  EXPECT_TRUE(seen.ok());
  EXPECT_TRUE(questions_.empty());

  Outcome later;
  reader_.GetSince(kGroup, kKey, Version::Make(1, 101), Terms(), Into(&later));
  EXPECT_FALSE(later.ended());
  Answer(absl::UnavailableError("lost"));
  EXPECT_FALSE(later.ended());
  // It arrives by itself.
  host_.applied[kGroup] = 6;
  host_.versions[kGroup] = Version::Make(1, 101);
  host_.data[kGroup][kKey] = "new";
  clock_.RunFor(milliseconds(60));
  ASSERT_TRUE(later.ok());
  EXPECT_EQ((*later.read)->answer.value, "new");
}

TEST_F(ReplicaReaderTest, ASessionThatIsNotMetSaysSoByItsDeadline) {
  host_.leaders[kGroup] = NodeId();
  Outcome never;
  reader_.GetSince(kGroup, kKey, Version::Make(1, 101), Terms(milliseconds(300)), Into(&never));
  clock_.RunFor(milliseconds(299));
  ASSERT_TRUE(never.ended());
  EXPECT_EQ(ReasonOf(never.read->status()), kv::v1::REASON_TOO_STALE);
}

TEST_F(ReplicaReaderTest, ForgetsTheProofsOfRemovedReplicasOnly) {
  Outcome first;
  GetBounded(hours(1), &first);
  Answer(5);
  uint64_t other = 100;
  const auto has_proof_after_many_groups = [&] {
    for (int i = 0; i < 200; ++i) {
      reader_.GetBounded(GroupId(++other), kKey, hours(1), Terms(), [](const auto&) {});
    }
    Outcome any;
    reader_.GetAny(kGroup, kKey, Terms(), Into(&any));
    return any.ok() && any.age_ms() >= 0;
  };
  host_.figures.replicas.emplace_back().group = kGroup;
  EXPECT_TRUE(has_proof_after_many_groups());
  host_.figures.replicas.clear();
  EXPECT_FALSE(has_proof_after_many_groups());
}

}  // namespace
}  // namespace quorate
