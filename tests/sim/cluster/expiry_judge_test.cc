#include "tests/sim/workloads/expiry_judge.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

namespace quorate::sim {
namespace {

// Times are milliseconds, and each call takes 10. One leader keeps up all the time.
class ExpiryJudgeTest : public testing::Test {
 protected:
  ExpiryJudgeTest() {
    key_.group = 1;
    run_.reigns[1] = {Led(0, 100'000, 0)};
  }

  static Duration Ms(int ms) { return std::chrono::milliseconds(ms); }
  static Reign Led(int from, int until, int counts_from) {
    return {{Ms(from), Ms(until)}, Ms(counts_from), {{Ms(from + 400), Ms(until)}}};
  }
  ExpiryStep& Call(int at) {
    return key_.steps.emplace_back(ExpiryStep{.begin = Ms(at),
                                              .end = Ms(at + 10),
                                              .wall = {Ms(at), Ms(at + 10)},
                                              .wall_ever = Ms(at + 10)});
  }
  ExpiryStep& Put(int at, const std::string& value, int ttl) {
    ExpiryStep& step = Call(at);
    step.did = value.empty() ? ExpiryStep::Did::kTouch : ExpiryStep::Did::kSet;
    step.value = value;
    step.ttl = Ms(ttl);
    return step;
  }
  ExpiryStep& Touch(int at, int ttl) { return Put(at, "", ttl); }
  // Empty: absent.
  ExpiryStep& Saw(int at, const std::string& value) {
    ExpiryStep& step = Call(at);
    step.saw = value.empty() ? ExpiryStep::Saw::kAbsent : ExpiryStep::Saw::kPresent;
    step.seen = value;
    return step;
  }
  // Without the last step afterwards.
  std::string Verdict() {
    const std::vector<std::string> violations = JudgeExpiry(run_).violations;
    key_.steps.pop_back();
    return violations.empty() ? "right" : violations[0].substr(0, violations[0].find(':'));
  }
  std::string IfSeen(int at, const std::string& value) {
    Saw(at, value);
    return Verdict();
  }

  ExpiryRun run_;
  ExpiryKey& key_ = run_.keys["k"];
};

TEST_F(ExpiryJudgeTest, BothBoundsAreSharp) {
  for (const bool quorum : {false, true}) {
    key_ = {.quorum = quorum, .group = 1};
    Put(1000, "v", 2000);
    EXPECT_EQ(IfSeen(2970, ""), "gone early");
    EXPECT_EQ(IfSeen(2995, ""), "right");
    EXPECT_EQ(IfSeen(quorum ? 3015 : 3165, "v"), "right");
    EXPECT_EQ(IfSeen(quorum ? 3025 : 3175, "v"), "seen late");
    EXPECT_EQ(IfSeen(2000, "w"), "never written");
  }
}

TEST_F(ExpiryJudgeTest, ClockRatesExplainSoMuchAndNoMore) {
  run_.rate_min = 0.5;
  run_.rate_max = 2;
  Put(1000, "v", 2000);
  EXPECT_EQ(IfSeen(1900, ""), "gone early");
  EXPECT_EQ(IfSeen(2000, ""), "right");
  EXPECT_EQ(IfSeen(5300, "v"), "right");
  EXPECT_EQ(IfSeen(5400, "v"), "seen late");
}

TEST_F(ExpiryJudgeTest, WhatWasSeenGoneStaysGone) {
  Put(1000, "v", 2000);
  Saw(3000, "");
  EXPECT_EQ(IfSeen(3005, "v"), "right");
  EXPECT_THAT(IfSeen(3020, "v"), testing::StartsWith("seen again"));
}

TEST_F(ExpiryJudgeTest, TheLastWriteOrTouchDecides) {
  Put(1000, "v", 500);
  Touch(1200, 5000);
  EXPECT_EQ(IfSeen(2000, ""), "gone early");
  EXPECT_EQ(IfSeen(6000, "v"), "right");
  Touch(3000, 100);
  EXPECT_EQ(IfSeen(4000, "v"), "seen late");
  Put(5000, "w", 0);
  EXPECT_EQ(IfSeen(90'000, ""), "gone early");
  Saw(6000, "w").left = Ms(5);
  EXPECT_EQ(Verdict(), "a time left that no write explains");
}

TEST_F(ExpiryJudgeTest, AWriteOfUnknownOutcomeMayComeAtAnyTimeButOnce) {
  Put(1000, "v", 500).end.reset();
  EXPECT_EQ(IfSeen(1100, ""), "right");
  EXPECT_EQ(IfSeen(9000, "v"), "right");
  Saw(2000, "v");
  EXPECT_EQ(IfSeen(9000, "v"), "seen late");
}

TEST_F(ExpiryJudgeTest, AChangeOfLeaderLosesOnlyWhatTheNextCannotKnow) {
  Put(1000, "v", 5000);
  run_.reigns[1] = {Led(0, 3000, 0), Led(4000, 100'000, 1005)};
  EXPECT_EQ(IfSeen(6200, "v"), "seen late");
  run_.reigns[1][1].counts_from = Ms(3500);  // it has started then
  EXPECT_EQ(IfSeen(8600, "v"), "right");
  EXPECT_EQ(IfSeen(8700, "v"), "seen late");
  run_.keys["other"] = {
      .group = 1, .steps = {{.begin = Ms(2010), .end = Ms(2020), .did = ExpiryStep::Did::kSet}}};
  EXPECT_EQ(IfSeen(7600, "v"), "right");
  EXPECT_EQ(IfSeen(7700, "v"), "seen late");
  run_.reigns[1][1].kept_up.clear();
  EXPECT_EQ(IfSeen(90'000, "v"), "right");
}

TEST_F(ExpiryJudgeTest, AnExpiredValueHidesOlderOnesInAQuorumKeyspace) {
  key_.quorum = true;
  Put(1000, "old", 0).version = "1";
  Put(2000, "new", 100).version = "2";
  EXPECT_EQ(IfSeen(3000, ""), "right");
  Saw(3000, "old").version = "1";
  EXPECT_THAT(Verdict(), testing::StartsWith("seen again"));
}

}  // namespace
}  // namespace quorate::sim
