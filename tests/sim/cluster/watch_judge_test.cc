// The judge of watches, shown histories that are wrong in one way each.
#include "tests/sim/workloads/watch_judge.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sim {
namespace {

// The log of one partition. Version N is acknowledged at second N; watches begin at 2.5 s.
//   1 put a, 2 put b, 3 put a, 4 put c and d in an atomic batch, 5 delete b, 6 put e, 7 delete e
class WatchJudgeTest : public testing::Test {
 protected:
  using Kind = client::WatchEvent::Kind;
  using Events = std::vector<client::WatchEvent>;

  WatchJudgeTest() {
    for (const Events& entry : log_) {
      for (const client::WatchEvent& event : entry) {
        const MonotonicTime end = At(1000 * event.version.bytes.back());
        const bool deletes = event.kind == Kind::kDelete;
        run_.writes.push_back({.key = event.key,
                               .deletes = deletes,
                               .value = deletes ? std::nullopt : std::optional(event.value),
                               .begin = end - std::chrono::milliseconds(10),
                               .end = end,
                               .version = event.version});
      }
    }
    run_.data = {{"a", "v3", V(3)}, {"c", "v4", V(4)}, {"d", "v4", V(4)}};
  }

  static MonotonicTime At(int ms) { return MonotonicTime() + std::chrono::milliseconds(ms); }
  static client::Version V(uint8_t number) {
    client::Version version;
    version.bytes.back() = number;
    return version;
  }
  static client::WatchEvent Event(Kind kind, const std::string& key = "", uint8_t version = 0) {
    client::WatchEvent event;
    event.kind = kind;
    event.key = key;
    event.version = V(version);
    event.value = kind == Kind::kPut || kind == Kind::kPresent ? "v" + std::to_string(version) : "";
    return event;
  }
  static client::WatchEvent Put(const std::string& key, uint8_t version) {
    return Event(Kind::kPut, key, version);
  }
  static client::WatchEvent Present(const std::string& key, uint8_t version, int as_of) {
    client::WatchEvent event = Event(Kind::kPresent, key, version);
    event.as_of = V(static_cast<uint8_t>(as_of));
    return event;
  }

  // All violations of `told_`, in one text.
  std::string Wrong() {
    WatchRun run = run_;
    SeenWatch& watch = run.watches.emplace_back(watch_);
    for (const Events& events : told_) {
      const bool resets = !events.empty() && events.front().kind == Kind::kReset;
      watch.messages.push_back(
          {.asked = At(2500), .at = At(resets ? 7500 : 2600), .events = events, .token = "token"});
    }
    std::string all;
    for (const std::string& violation : JudgeWatches(run).violations) {
      all += violation + "\n";
    }
    return all;
  }
  void ExpectWrong(const std::string& what) { EXPECT_THAT(Wrong(), testing::HasSubstr(what)); }
  // Behind version 4.
  void ResetTo(Events state) {
    run_.resets_allowed = true;
    state.insert(state.begin(), Event(Kind::kReset));
    state.push_back(Event(Kind::kReady));
    told_.resize(3);
    told_.push_back(std::move(state));
  }

  const std::vector<Events> log_ = {{Put("a", 1)},
                                    {Put("b", 2)},
                                    {Put("a", 3)},
                                    {Put("c", 4), Put("d", 4)},
                                    {Event(Kind::kDelete, "b", 5)},
                                    {Put("e", 6)},
                                    {Event(Kind::kDelete, "e", 7)}};
  std::vector<Events> told_ = {{Present("a", 1, 2), Present("b", 2, 2), Event(Kind::kReady)},
                               log_[2],
                               log_[3],
                               log_[4],
                               log_[5],
                               log_[6]};
  SeenWatch watch_{.name = "watch", .to_the_end = true};
  WatchRun run_;
};

TEST_F(WatchJudgeTest, TheLogItselfIsRight) { EXPECT_EQ(Wrong(), ""); }

TEST_F(WatchJudgeTest, EachMessageIsMissed) {
  const std::vector<Events> all = told_;
  for (size_t lost = 0; lost < all.size(); ++lost) {
    told_ = all;
    told_[lost].clear();
    EXPECT_NE(Wrong(), "") << lost;
  }
}

TEST_F(WatchJudgeTest, APutAndItsDeletionAreMissedThoughTheCopyIsRight) {
  told_.resize(4);
  ExpectWrong("never told: e");
  watch_.to_the_end = false;
  EXPECT_EQ(Wrong(), "");
}

TEST_F(WatchJudgeTest, AGapIsSeenInAWatchThatWasStopped) {
  watch_.to_the_end = false;
  told_[2].pop_back();
  ExpectWrong("never told: d");
}

TEST_F(WatchJudgeTest, NothingComesTwiceOrOutOfOrder) {
  std::swap(told_[2], told_[3]);
  ExpectWrong("out of order");
  told_[2] = told_[1];
  ExpectWrong("told twice");
}

TEST_F(WatchJudgeTest, AnAtomicBatchIsNotTorn) {
  told_[2].pop_back();
  told_[3].insert(told_[3].begin(), Put("d", 4));
  ExpectWrong("one log entry in two messages");
}

TEST_F(WatchJudgeTest, ValuesAreThoseWritten) {
  told_[1][0].value = "other";
  ExpectWrong("is not what was written");
}

TEST_F(WatchJudgeTest, AWriteOfUnknownOutcomeExplainsOneChange) {
  watch_.to_the_end = false;
  told_.push_back({Put("f", 8)});
  ExpectWrong("invented: f");
  run_.writes.push_back({.key = "f", .value = "v8"});
  EXPECT_EQ(Wrong(), "");
  told_.push_back(told_.back());
  told_.back()[0].version = V(9);
  ExpectWrong("invented: f");
}

TEST_F(WatchJudgeTest, WhatWasNeverCommittedIsFoundInTheEnd) {
  run_.writes.push_back({.key = "f", .value = "v8"});
  told_.push_back({Put("f", 8)});
  ExpectWrong("its copy has what is gone: f");
}

TEST_F(WatchJudgeTest, OnlyKeysWithATtlExpire) {
  told_.push_back({Event(Kind::kExpire, "d", 8)});
  run_.data = {{"a", "v3", V(3)}, {"c", "v4", V(4)}};
  ExpectWrong("invented: d");
  run_.may_expire = {"d"};
  EXPECT_EQ(Wrong(), "");
}

TEST_F(WatchJudgeTest, AStateHasAllThatWasAcknowledged) {
  told_[0] = {Present("a", 1, 1), Event(Kind::kReady), Put("b", 2)};
  ExpectWrong("a stale state");
  told_[0] = {Present("b", 2, 2), Event(Kind::kReady)};
  ExpectWrong("missing in the state: a");
  told_[0] = {Present("a", 1, 3), Present("b", 2, 3), Event(Kind::kReady)};
  ExpectWrong("not the state as of its position");
}

TEST_F(WatchJudgeTest, AResetGoesNotBackAndIsNotAlwaysAllowed) {
  ResetTo({Present("a", 1, 2), Present("b", 2, 2)});
  ExpectWrong("a stale state");
  ResetTo({Present("a", 3, 7), Present("c", 4, 7)});
  ExpectWrong("missing in the state: d");
  ResetTo({Present("a", 3, 7), Present("c", 4, 7), Present("d", 4, 7)});
  EXPECT_EQ(Wrong(), "");
  run_.resets_allowed = false;
  ExpectWrong("a reset, though");
}

TEST_F(WatchJudgeTest, AWatchFromNowTellsAllThatIsNewAndNothingElse) {
  watch_.from_now = true;
  told_[0] = {Event(Kind::kReady)};
  EXPECT_EQ(Wrong(), "");
  told_[1].clear();
  ExpectWrong("never told: a");
  told_[1] = {Put("b", 2), Put("a", 3)};
  ExpectWrong("from before its beginning");
}

TEST_F(WatchJudgeTest, OnlyItsRangeIsToldAndDemanded) {
  watch_.range.key = "a";
  ExpectWrong("outside of its range");
  told_ = {{Present("a", 1, 2), Event(Kind::kReady)}, log_[2]};
  EXPECT_EQ(Wrong(), "");
}

}  // namespace
}  // namespace quorate::sim
