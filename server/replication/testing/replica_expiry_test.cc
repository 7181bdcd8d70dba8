// Records that expire, touches and conditions through whole hosts on virtual time.
#include <chrono>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/replication/applying/replica_state.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate {
namespace {

using internal::v1::Command;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::MakeRequestId;
using testing::TestCluster;

class ReplicaExpiryTest : public ::testing::Test {
 protected:
  static constexpr Duration kLateMax = milliseconds(110);

  explicit ReplicaExpiryTest(size_t nodes = 3) : cluster_(nodes) { cluster_.Begin(); }

  static Command PutOf(const std::string& key, Duration ttl) {
    Command command;
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_value("v");
    command.mutable_put()->set_ttl_ms(static_cast<uint64_t>(ttl / milliseconds(1)));
    return command;
  }
  static Command TouchOf(const std::string& key, Duration ttl) {
    Command command;
    command.mutable_touch()->set_key(key);
    command.mutable_touch()->set_ttl_ms(static_cast<uint64_t>(ttl / milliseconds(1)));
    return command;
  }
  WriteAnswer Write(const Command& command) {
    const auto answer = cluster_.Await(cluster_.Write(cluster_.Leader(), command));
    EXPECT_TRUE(answer.ok()) << answer.status();
    return answer.value_or(WriteAnswer());
  }
  ReadAnswer Read(const std::string& key) {
    const auto answer = cluster_.Await(cluster_.Get(cluster_.Leader(), key));
    EXPECT_TRUE(answer.ok()) << answer.status();
    return answer.value_or(ReadAnswer());
  }
  // Behind the back of the group, which a read would wake.
  bool Has(uint64_t node, const std::string& key) {
    return cluster_.node(node).data->Get(ReplicaId(100 + node), key).value().has_value();
  }
  uint64_t Applied() { return cluster_.Status(cluster_.Leader(), false).at(0).applied_index(); }
  MonotonicTime Now() { return cluster_.scheduler.Now(); }
  void RunTo(MonotonicTime when) { cluster_.scheduler.RunFor(when - Now()); }
  void ExpectToGo(const std::string& key, MonotonicTime due, Duration late_max = kLateMax) {
    RunTo(due - milliseconds(1));
    EXPECT_TRUE(Has(cluster_.Leader(), key)) << "early";
    RunTo(due + late_max);
    EXPECT_FALSE(Has(cluster_.Leader(), key)) << "late";
  }

  // Makes 20,000 keys due together, "z1" to "z5" last, and returns once their removal has begun.
  void BeginMassExpiry() {
    Command batch;
    const auto add = [&](const std::string& key, Duration ttl) {
      *batch.mutable_batch()->add_steps()->mutable_put() = PutOf(key, ttl).put();
    };
    for (int i = 0; i < 20'000; ++i) {
      add(i >= 1 && i <= 5 ? "z" + std::to_string(i) : std::to_string(i), seconds(1));
    }
    add("z6", seconds(9));
    Write(batch);
    ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return !Has(1, "0"); }));
  }

  TestCluster cluster_;
};

TEST_F(ReplicaExpiryTest, ARecordGoesOnTimeOnAllReplicasThoughTheGroupIsQuiet) {
  const MonotonicTime sent = Now();
  Write(PutOf("a", seconds(20)));
  Write(PutOf("stays", seconds(0)));
  RunTo(sent + seconds(5));
  EXPECT_NEAR(static_cast<double>(Read("a").ttl_ms), 15'000, 10);
  EXPECT_EQ(Read("stays").ttl_ms, 0u);
  ExpectToGo("a", sent + seconds(20));
  ASSERT_TRUE(cluster_.AwaitConvergence());
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_FALSE(Has(node, "a"));
    EXPECT_TRUE(Has(node, "stays"));
  }
  const uint64_t applied = Applied();
  cluster_.scheduler.RunFor(minutes(11));
  EXPECT_EQ(Applied(), applied) << "without records that expire nothing is logged";
}

TEST_F(ReplicaExpiryTest, TheLastWriteSaysWhenAKeyGoes) {
  const MonotonicTime sent = Now();
  for (const char* key : {"longer", "shorter", "never", "touched"}) {
    Write(PutOf(key, seconds(2)));
  }
  const std::string version = Read("touched").version;
  Write(PutOf("longer", seconds(3)));
  Write(PutOf("shorter", seconds(1)));
  Write(PutOf("never", seconds(0)));
  EXPECT_EQ(Write(TouchOf("touched", seconds(4))).result.version(), version);
  EXPECT_EQ(Read("touched").version, version);
  EXPECT_EQ(Read("touched").value, "v");
  ExpectToGo("shorter", sent + seconds(1));
  ExpectToGo("longer", sent + seconds(3));
  ExpectToGo("touched", sent + seconds(4));
  EXPECT_TRUE(Has(1, "never"));
}

TEST_F(ReplicaExpiryTest, TheNextLeaderCountsFromTheLastCommand) {
  cluster_.scheduler.RunFor(seconds(10));
  const MonotonicTime sent = Now();
  Write(PutOf("a", seconds(20)));
  RunTo(sent + seconds(10));
  cluster_.node(1).Stop();
  cluster_.AwaitLeader(1);
  ExpectToGo("a", sent + seconds(20));
}

TEST_F(ReplicaExpiryTest, ALeaderTellsTheTimeToASuccessorThatHasJustStarted) {
  const MonotonicTime sent = Now();
  Write(PutOf("a", seconds(100)));
  cluster_.node(1).Stop();
  cluster_.AwaitLeader(1);
  RunTo(sent + seconds(50));
  cluster_.node(1).Start();
  RunTo(sent + seconds(90));
  ASSERT_EQ(cluster_.Leader(), 1u);
  ExpectToGo("a", sent + seconds(100));
}

TEST_F(ReplicaExpiryTest, ARestartOfAllForgetsTenMinutesAtMost) {
  const MonotonicTime sent = Now();
  Write(PutOf("a", minutes(12)));
  RunTo(sent + minutes(11));
  for (uint64_t node = 1; node <= 3; ++node) {
    cluster_.node(node).Stop();
  }
  for (uint64_t node = 1; node <= 3; ++node) {
    cluster_.node(node).Start();
  }
  ExpectToGo("a", sent + minutes(12), minutes(1) + seconds(1));
}

TEST_F(ReplicaExpiryTest, ManyThatAreDueTogetherGoInFewCommands) {
  Command batch;
  for (int i = 0; i < 1000; ++i) {
    *batch.mutable_batch()->add_steps()->mutable_put() = PutOf(std::to_string(i), seconds(1)).put();
  }
  const MonotonicTime sent = Now();
  Write(batch);
  const uint64_t applied = Applied();
  ExpectToGo("999", sent + seconds(1));
  EXPECT_EQ(Applied() - applied, 4u) << "16, 64, 256 and the rest";
}

TEST_F(ReplicaExpiryTest, ARepeatGetsTheFirstAnswerWithoutTheValueMet) {
  const uint64_t time_us = cluster_.node(1).host->ClusterTimeMicros();
  Command touch = TouchOf("a", seconds(1));
  *touch.mutable_request_id() = MakeRequestId('c', 1, time_us);
  EXPECT_TRUE(Write(touch).result.absent());
  Write(PutOf("a", seconds(0)));
  EXPECT_TRUE(Write(touch).result.absent());

  Command guarded;
  *guarded.mutable_request_id() = MakeRequestId('c', 2, time_us);
  guarded.mutable_batch()->set_atomic(true);
  kv::v1::BatchCheck& check = *guarded.mutable_batch()->add_steps()->mutable_check();
  check.set_key("a");
  check.mutable_condition()->set_if_value("other");
  EXPECT_EQ(Write(guarded).result.steps(0).met_value(), "v");
  const WriteAnswer again = Write(guarded);
  EXPECT_TRUE(again.result.steps(0).condition_false());
  EXPECT_FALSE(again.result.steps(0).has_met_value());
}

TEST_F(ReplicaExpiryTest, NothingIsLoggedWhileTheClusterAwaitsItsUpgrade) {
  Write(PutOf("a", seconds(1)));
  cluster_.node(1).host->SetFeatureLevel(kFeatureLevelOldest - 1);
  const uint64_t applied = Applied();
  const absl::Status refused = cluster_.Await(cluster_.Write(1, PutOf("b", seconds(0)))).status();
  EXPECT_EQ(ReasonOf(refused), kv::v1::REASON_NO_LEADER);
  EXPECT_EQ(OutcomeOf(refused), kv::v1::OUTCOME_NOT_DONE);
  cluster_.scheduler.RunFor(seconds(5));
  EXPECT_EQ(Applied(), applied);
  cluster_.node(1).host->SetFeatureLevel(kFeatureLevelOldest);
  cluster_.scheduler.RunFor(seconds(5));
  EXPECT_FALSE(Has(1, "a"));
}

TEST_F(ReplicaExpiryTest, ReadsDoNotSeeRecordsThatWaitForTheirRemoval) {
  BeginMassExpiry();
  EXPECT_FALSE(cluster_.node(1).host->TryLeaseGet(GroupId(TestCluster::kGroup), "z1"));
  EXPECT_TRUE(cluster_.node(1).host->TryLeaseGet(GroupId(TestCluster::kGroup), "z6"));
  EXPECT_FALSE(Read("z1").found);
  PageQuery query{.begin = "", .end = "", .limit = 10, .bytes_max = 1000};
  const PageAnswer page = cluster_.Await(cluster_.ReadPage(1, query)).value();
  ASSERT_EQ(page.entries.size(), 1u);
  EXPECT_EQ(page.entries[0].key(), "z6");
  query.for_watch = true;
  EXPECT_EQ(cluster_.Await(cluster_.ReadPage(1, query)).value().entries.size(), 10u)
      << "a watch gets their events later";
  EXPECT_TRUE(Has(1, "z1")) << "the removal had not got so far";
}

TEST_F(ReplicaExpiryTest, WritesDoNotSeeRecordsThatWaitForTheirRemoval) {
  BeginMassExpiry();
  EXPECT_TRUE(Write(TouchOf("z1", seconds(5))).result.absent());
  Command atomic;
  internal::v1::BatchCommand& batch = *atomic.mutable_batch();
  batch.set_atomic(true);
  batch.add_steps()->set_get("z2");
  kv::v1::BatchCheck& check = *batch.add_steps()->mutable_check();
  check.set_key("z3");
  check.mutable_condition()->set_if_absent(true);
  batch.add_steps()->mutable_increment()->set_key("z4");
  const WriteAnswer answer = Write(atomic);
  EXPECT_FALSE(answer.result.steps(0).has_value());
  EXPECT_TRUE(answer.result.steps(2).has_number());
  EXPECT_TRUE(Has(1, "z5")) << "the removal had not got so far";
  cluster_.scheduler.RunFor(seconds(2));
  ASSERT_TRUE(cluster_.AwaitConvergence());
  EXPECT_FALSE(Has(2, "z5"));
  EXPECT_TRUE(Has(2, "z4"));
}

// A replica that replays entries of 0.2.0 must decide as the replicas that applied them then.
TEST(ReplayedExpiryTest, CommandsOfLowerLevelsStillSeeOverdueRecords) {
  internal::v1::ReplicaMeta meta;
  meta.set_next_due_us(1'000'000);
  meta.set_age_us(60'000'000);
  const ReplicaState state({}, meta, DeduplicationTable({}, {}));
  Command touch;
  touch.mutable_touch()->set_key("a");
  touch.set_feature_level(15);
  EXPECT_FALSE(state.FindsOverdue(touch));
  touch.set_feature_level(16);
  EXPECT_TRUE(state.FindsOverdue(touch));
}

class OnlyReplicaExpiryTest : public ReplicaExpiryTest {
 protected:
  OnlyReplicaExpiryTest() : ReplicaExpiryTest(1) {}
};

TEST_F(OnlyReplicaExpiryTest, ACrashForgetsATwentiethOfTheTtlAtMost) {
  const MonotonicTime sent = Now();
  Write(PutOf("a", seconds(100)));
  RunTo(sent + seconds(60));
  cluster_.node(1).Stop();
  cluster_.node(1).Start();
  ExpectToGo("a", sent + seconds(100), seconds(5));
}

// The leader has had no turn for an ExpireCommand.
TEST_F(OnlyReplicaExpiryTest, AWriteDoesNotSeeARecordThatIsASecondOverdue) {
  Write(PutOf("a", seconds(5)));
  Write(PutOf("b", seconds(7)));
  const auto overdue = cluster_.Write(1, TouchOf("a", seconds(5)), minutes(1));
  const auto in_time = cluster_.Write(1, TouchOf("b", seconds(5)), minutes(1));
  cluster_.node(1).clock.JumpAfterNextLook(milliseconds(6100));
  (void)cluster_.node(1).clock.Now();
  EXPECT_TRUE(cluster_.Await(overdue).value().result.absent());
  EXPECT_FALSE(cluster_.Await(in_time).value().result.absent());
}

}  // namespace
}  // namespace quorate
