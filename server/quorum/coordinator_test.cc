// Coordinators among owners that are silent, slow, behind, or have clocks of their own.
#include "server/quorum/coordinator.h"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/quorum/coordinator_fixture.h"

namespace quorate::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr WallMicros kHour = 3'600'000'000;

// Liveness is told by the clock, which goes on while the owners are put into a row.
TEST_F(CoordinatorTest, WhoFallsSilentMeanwhileIsAskedOnce) {
  int looks = 0;
  context_.seems_alive = [&looks](NodeId node) { return node == NodeId(1) || ++looks % 2 == 0; };
  ASSERT_TRUE(Write("v1").ok());
  time_.RunFor(seconds(1));
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(OwnerOn(node).merges, 1) << node;
  }
}

TEST_F(CoordinatorTest, ServesWithAMinoritySilent) {
  OwnerOn(3).silent = true;
  const auto written = Write("v1");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_THAT(written->stored_by.owners, ElementsAre(NodeId(1), NodeId(2)));
  OwnerOn(3).silent = false;
  OwnerOn(1).silent = true;
  const auto read = Read();
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->value, "v1");
  EXPECT_THAT(read->served_by.owners, ElementsAre(NodeId(2), NodeId(3)));
}

TEST_F(CoordinatorTest, strict_refused_before_anything_is_sent) {
  OwnerOn(2).alive = false;
  OwnerOn(3).alive = false;
  const MonotonicTime before = time_.Now();
  const auto written = Write("v1");
  EXPECT_EQ(ReasonOf(written.status()), kv::v1::REASON_TOO_FEW_OWNERS);
  EXPECT_EQ(OutcomeOf(written.status()), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_TRUE(DetailOf(written.status())->known_beforehand());
  EXPECT_THAT(std::string(written.status().message()),
              HasSubstr("keyspace orders, partition 5: a write needs 2 of 3 owners, 1 can be"));
  EXPECT_EQ(time_.Now(), before);
  EXPECT_EQ(ValueOn(1), "");
}

TEST_F(CoordinatorTest, failed_write_may_surface) {
  ASSERT_TRUE(Write("v1").ok());
  OwnerOn(2).silent = true;
  OwnerOn(3).deaf_ear = true;
  const auto written = Write("v2");
  EXPECT_EQ(ReasonOf(written.status()), kv::v1::REASON_TOO_FEW_OWNERS);
  EXPECT_EQ(OutcomeOf(written.status()), kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(ValueOn(3), "v2");
  const absl::Status unread = Read().status();
  EXPECT_EQ(OutcomeOf(unread), kv::v1::OUTCOME_NOT_DONE) << "reads change nothing";
  EXPECT_FALSE(DetailOf(unread)->known_beforehand()) << "they may answer the next one";
}

// Method: an owner misses a write, and a read of the others finds it. Oracle: it has the value soon
// after, though nobody waits for that.
TEST_F(CoordinatorTest, ReadsMendOwnersThatAreBehind) {
  OwnerOn(1).silent = true;
  ASSERT_TRUE(Write("v1").ok());
  OwnerOn(1).silent = false;
  ASSERT_EQ(Read()->value, "v1");
  time_.RunFor(milliseconds(10));
  EXPECT_EQ(ValueOn(1), "v1");
}

// Method: a write reaches one owner only. Oracle: once a read has shown it, no later read shows
// less, whomever that asks (Attiya, Bar-Noy, Dolev 1995).
TEST_F(CoordinatorTest, overlapping_reads_never_go_back_when_atomic) {
  partition_.atomic = true;
  ASSERT_TRUE(Write("old").ok());
  OwnerOn(2).silent = true;
  OwnerOn(3).silent = true;
  EXPECT_FALSE(Write("new", milliseconds(300)).ok());
  // It could not learn the last version, so nothing was stored: as if its coordinator had died
  // in the middle of the second round instead.
  OwnerOn(1).values["k"].set_value("new");
  OwnerOn(1).values["k"].set_version(
      Version::Make(1, StampFromMicros(time_.WallNow()) + 1, 1).ToBytes());
  OwnerOn(2).silent = false;
  ASSERT_EQ(Read()->value, "new");
  EXPECT_EQ(ValueOn(2), "new") << "the read answered before a majority had stored its value";
  OwnerOn(1).silent = true;
  OwnerOn(3).silent = false;
  EXPECT_EQ(Read()->value, "new");
}

TEST_F(CoordinatorTest, AtomicWritesFollowWhatIsStoredWhateverTheClocksSay) {
  partition_.atomic = true;
  ASSERT_TRUE(Write("v1").ok());
  time_.wall_offset_us -= kHour;
  ASSERT_TRUE(Write("v2").ok());
  EXPECT_EQ(Read()->value, "v2");
  const auto deleted = Write("");
  ASSERT_TRUE(deleted.ok());
  EXPECT_TRUE(deleted->existed);
  EXPECT_FALSE(Read()->found);
  EXPECT_FALSE(Write("")->existed);
}

// Method: one owner stores an atomic delete, and the others refuse it for a newer placement.
// Oracle: it goes on there, and does not take its own tombstone for the key's state.
TEST_F(CoordinatorTest, AnAtomicDeleteThatIsSentAgainReportsWhatItFoundFirst) {
  partition_.atomic = true;
  ASSERT_TRUE(Write("v1").ok());
  time_.RunFor(milliseconds(10));
  context_.ask = [this](NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
                        Callback<internal::v1::OwnerAnswer> done) {
    owners_[node].refuses =
        node != NodeId(1) && request.has_merge() && request.placement_epoch() == 1;
    Ask(node, std::move(request), until, std::move(done));
  };
  context_.renewed = [](QuorumPartition partition) {
    return std::exchange(partition.placement_epoch, 2) == 1 ? std::optional(partition)
                                                            : std::nullopt;
  };
  EXPECT_TRUE(Write("").value().existed);
  EXPECT_FALSE(Write("").value().existed);
}

// Method: between the two rounds of an atomic write the owners get a newer value. Oracle: the write
// is done all the same, as one that came before that value. A second version would put it above a
// value that others may have read by then.
TEST_F(CoordinatorTest, atomic_stamp_never_changes_in_phase_two) {
  partition_.atomic = true;
  ASSERT_TRUE(Write("v1").ok());
  time_.RunFor(milliseconds(10));
  const Version newer = Version::Make(1, StampFromMicros(time_.WallNow() + kHour), 9);
  // The first round takes 2 ms, and the second one's questions are under way for 1 ms more.
  loop_.PostAt(time_.Now() + std::chrono::microseconds(2500), [this, newer] {
    for (uint64_t node = 2; node <= 3; ++node) {
      EXPECT_EQ(OwnerOn(node).merges, 1) << "the second round has been here";
      OwnerOn(node).values["k"].set_version(newer.ToBytes());
      OwnerOn(node).values["k"].set_value("newer");
    }
  });
  const auto written = Write("v2");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_LT(written->version, newer) << "the first round has seen it";
  EXPECT_FALSE(written->restamped);
  time_.RunFor(milliseconds(10));
  EXPECT_EQ(OwnerOn(2).merges, 2);
  EXPECT_EQ(Read()->value, "newer");
}

// Method: a coordinator is cut off when it has learned the last version, so that its own reaches no
// owner, or one. Oracle: nobody knows what became of that write, and others go on. What one owner
// has may take its place at any later time, and keeps it then.
TEST_F(CoordinatorTest, abd_writer_crash_between_phases) {
  partition_.atomic = true;
  ASSERT_TRUE(Write("v1").ok());
  for (const bool one_hears : {false, true}) {
    time_.RunFor(seconds(1));
    loop_.PostAt(time_.Now() + std::chrono::microseconds(1500), [this, one_hears] {
      for (auto& [node, owner] : owners_) {
        owner.silent = node != NodeId(3) || !one_hears;
      }
      OwnerOn(3).deaf_ear = true;
    });
    EXPECT_EQ(OutcomeOf(Write("half", milliseconds(300)).status()), kv::v1::OUTCOME_UNKNOWN);
    for (auto& [node, owner] : owners_) {
      owner.silent = owner.deaf_ear = false;
    }
    EXPECT_EQ(ValueOn(3), one_hears ? "half" : "v1");
    EXPECT_EQ(ValueOn(1), "v1");
  }
  time_.wall_offset_us -= kHour;  // the next version is below the one that owner 3 has
  ASSERT_TRUE(Write("next").ok());
  const auto read_without = [this](uint64_t node) {
    OwnerOn(node).silent = true;
    const auto read = Read();
    OwnerOn(node).silent = false;
    return read.ok() ? read->value : std::string(read.status().message());
  };
  EXPECT_EQ(read_without(3), "next");
  EXPECT_EQ(read_without(1), "half");
  EXPECT_EQ(read_without(3), "half");
}

// Method: two nodes write at once, after both have learned the same last version, which is ahead of
// their clocks. Oracle: both give the next stamp, but not the same version, and all owners keep the
// same value.
TEST_F(CoordinatorTest, abd_equal_counters) {
  partition_.atomic = true;
  ASSERT_TRUE(Write("v1").ok());
  time_.RunFor(milliseconds(10));
  time_.wall_offset_us -= kHour;
  std::map<NodeId, Coordinator> writers;
  std::vector<Version> versions;
  for (const uint64_t node : {2, 3}) {
    QuorumPartition partition = partition_;
    partition.self = NodeId(node);
    writers.try_emplace(partition.self, &context_, /*boot=*/1)
        .first->second.Write(partition, {.key = "k", .value = std::to_string(node)},
                             time_.Now() + seconds(2), [&](absl::StatusOr<QuorumWrite> written) {
                               ASSERT_TRUE(written.ok()) << written.status();
                               versions.push_back(written->version);
                             });
  }
  ASSERT_TRUE(time_.RunUntil([&] { return versions.size() == 2; }));
  EXPECT_EQ(versions[0].stamp(), versions[1].stamp());
  EXPECT_NE(versions[0], versions[1]);
  time_.RunFor(milliseconds(10));
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(ValueOn(node), "3") << node;
  }
}

// Method: the coordinator's clock is an hour behind when it overwrites. Oracle: its write wins all
// the same, and the receipt says how.
TEST_F(CoordinatorTest, blind_write_after_an_acknowledged_one_is_not_lost_to_its_clock) {
  ASSERT_TRUE(Write("v1").ok());
  time_.wall_offset_us -= kHour;
  const auto written = Write("v2");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_TRUE(written->restamped);
  EXPECT_EQ(Read()->value, "v2");
}

// Method: two owners acknowledged the last write, and the third missed it and still has the one
// before. A coordinator beside that one, whose clock is behind both, writes to all three. Oracle:
// its write wins.
TEST_F(CoordinatorTest, write_to_more_owners_is_above_what_fewer_acknowledged) {
  const auto set = [this](uint64_t node, const std::string& value, WallMicros ahead) {
    OwnerOn(node).values["k"].set_value(value);
    OwnerOn(node).values["k"].set_version(
        Version::Make(1, StampFromMicros(time_.WallNow() + ahead), 9).ToBytes());
  };
  partition_.self = NodeId(3);
  ASSERT_TRUE(
      Write("first").ok());  // from then on a node asks itself at once, and hears itself first
  set(1, "acknowledged", kHour);
  set(2, "acknowledged", kHour);
  set(3, "before", kHour / 2);
  partition_.write_quorum = 3;
  const auto written = Write("later");
  ASSERT_TRUE(written.ok()) << written.status();
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(ValueOn(node), "later") << node;
  }
}

// Method: the first write was acknowledged by owners 1 and 3, the second by 2 and 3; then owner 3's
// node was removed, and the partition has two owners left. A coordinator whose clock is behind both
// writes, and hears of the first one before the second. Oracle: its write is above both.
TEST_F(CoordinatorTest, RemovedOwnersCountWhereAWriteMustBeAboveEarlierOnes) {
  ASSERT_TRUE(Write("v1").ok());
  time_.RunFor(milliseconds(10));
  const auto set = [this](uint64_t node, const std::string& value, WallMicros ahead) {
    OwnerOn(node).values["k"].set_value(value);
    OwnerOn(node).values["k"].set_version(
        Version::Make(1, StampFromMicros(time_.WallNow() + ahead), 9).ToBytes());
  };
  set(1, "first", kHour);
  set(2, "second", 2 * kHour);
  partition_.owners.pop_back();
  const auto written = Write("third");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_TRUE(written->restamped);
  EXPECT_EQ(Read()->value, "third");
  EXPECT_EQ(ValueOn(2), "third");
}

// Method: a value has a stamp an hour ahead, and only the owner that is silent now has it beside
// another; a client that had read it writes by a coordinator whose clock is right, and one owner is
// enough. Oracle: its write wins everywhere.
TEST_F(CoordinatorTest, causal_write_beats_fast_clock) {
  partition_.write_quorum = 1;
  const Version ahead = Version::Make(1, StampFromMicros(time_.WallNow() + kHour), 9);
  OwnerOn(3).values["k"].set_version(ahead.ToBytes());
  OwnerOn(3).silent = true;
  QuorumValue value{.key = "k", .value = "later", .follows = ahead};
  std::optional<absl::StatusOr<QuorumWrite>> written;
  coordinator_.Write(partition_, std::move(value), time_.Now() + seconds(1),
                     [&](absl::StatusOr<QuorumWrite> answer) { written = std::move(answer); });
  ASSERT_TRUE(time_.RunUntil([&] { return written.has_value(); }));
  ASSERT_TRUE(written->ok()) << written->status();
  EXPECT_GT((*written)->version, ahead);
}

// Method: tombstones up to a stamp are gone everywhere, and the coordinator's clock is
// behind it. Oracle: what it writes is above that all the same, deletions too, which others may
// stand against.
TEST_F(CoordinatorTest, late_put_below_purge_floor_restamped) {
  partition_.floor = StampFromMicros(time_.WallNow() + kHour);
  const auto written = Write("v1");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_GT(written->version.stamp(), partition_.floor);
}

// Method: one owner has not removed a tombstone yet that is gone on the others. Oracle: a read does
// not put it back there.
TEST_F(CoordinatorTest, late_read_repair_below_floor_refused) {
  partition_.read_quorum = 3;
  ASSERT_TRUE(Write("v1").ok());
  ASSERT_TRUE(Write("").ok());
  const std::string mark = OwnerOn(1).values["k"].version();
  partition_.floor = partition_.purged = Version::FromBytes(mark)->stamp();
  OwnerOn(2).values.clear();
  EXPECT_FALSE(Read()->found);
  time_.RunFor(milliseconds(10));
  EXPECT_EQ(OwnerOn(2).values["k"].version(), "");
  partition_.purged = 0;
  EXPECT_FALSE(Read()->found);
  time_.RunFor(milliseconds(10));
  EXPECT_EQ(OwnerOn(2).values["k"].version(), mark);
}

// Method: the coordinator's clock jumps an hour ahead. Oracle: nothing is stored under such a
// stamp, on its own node neither, and the answer says that nothing was done. Otherwise no later
// write of another node could replace it for an hour.
TEST_F(CoordinatorTest, far_future_stamp_refused) {
  ASSERT_TRUE(Write("v1").ok());
  time_.wall_offset_us += kHour;
  for (uint64_t node = 2; node <= 3; ++node) {
    OwnerOn(node).clock_ahead = -kHour;
  }
  const auto written = Write("v2");
  EXPECT_EQ(OutcomeOf(written.status()), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_THAT(std::string(written.status().message()), HasSubstr("clock is ahead"));
  EXPECT_EQ(ValueOn(1), "v1");
}

// Method: all owners are needed, and two take three seconds. Oracle: each is given the write once,
// and it is done as soon as they have it.
TEST_F(CoordinatorTest, ASlowOwnerIsWaitedForAndLogsAWriteOnce) {
  partition_.write_quorum = 3;
  OwnerOn(2).disk = OwnerOn(3).disk = seconds(3);
  const MonotonicTime begun = time_.Now();
  const auto written = Write("v1", seconds(10));
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_LT(time_.Now() - begun, milliseconds(3010));
  time_.RunFor(seconds(10));
  for (uint64_t node = 2; node <= 3; ++node) {
    EXPECT_EQ(OwnerOn(node).entries, 1) << node;
    EXPECT_EQ(OwnerOn(node).merges, 1) << "it was only asked for: " << node;
  }
}

TEST_F(CoordinatorTest, WhatWasLostOnItsWayIsSentAgain) {
  partition_.write_quorum = 3;
  OwnerOn(2).silent = true;
  loop_.PostAt(time_.Now() + milliseconds(100), [this] { OwnerOn(2).silent = false; });
  const auto written = Write("v1", seconds(1));
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_EQ(OwnerOn(2).merges, 1);
}

// Method: an owner is silent for twenty seconds, and the first write that it is sent afterwards is
// lost, too. Oracle: that costs no more than any other loss.
TEST_F(CoordinatorTest, ALossAfterALongSilenceIsNoticedAsSoonAsAnother) {
  partition_.write_quorum = 3;
  const MonotonicTime back = time_.Now() + seconds(20);
  int sent = 0;
  context_.ask = [&](NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
                     Callback<internal::v1::OwnerAnswer> done) {
    if (node == NodeId(2)) {
      OwnerOn(2).silent = time_.Now() < back || (request.has_merge() && sent++ == 0);
    }
    Ask(node, std::move(request), until, std::move(done));
  };
  const auto written = Write("v1", std::chrono::minutes(2));
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_EQ(sent, 2);
  EXPECT_LT(time_.Now() - back, seconds(4));
}

// Memory for an hour is what it would cost: clients are many, and their timeouts long.
TEST_F(CoordinatorTest, WhatHasEndedLeavesNoTimerUntilItsDeadline) {
  context_.ask = [this](NodeId node, const internal::v1::OwnerRequest& request, MonotonicTime,
                        Callback<internal::v1::OwnerAnswer> done) {
    loop_.Post([done = std::move(done), given = Serve(owners_[node], request)]() mutable {
      done(std::move(given));
    });
  };
  ASSERT_TRUE(Write("v", std::chrono::hours(1)).ok());
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(Read(std::chrono::hours(1)).ok());
  }
  time_.RunFor(Duration::zero());  // answers that were not needed any more
  EXPECT_EQ(time_.waiting(), 0U);
}

// The slowest answers are spared.
TEST_F(CoordinatorTest, ReadsRaceAnOwnerThatIsSlowerThanMost) {
  LatencyTracker times;
  context_.read_times = &times;
  ASSERT_TRUE(Write("v1").ok());
  for (int i = 0; i < 128; ++i) {
    ASSERT_TRUE(Read().ok());
  }
  OwnerOn(2).way = milliseconds(200);
  const MonotonicTime begun = time_.Now();
  const auto read = Read();
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_THAT(read->served_by.owners, ElementsAre(NodeId(1), NodeId(3)));
  EXPECT_LT(time_.Now() - begun, milliseconds(10));
}

// Nodes 4 and 5 own nothing of it.
class SloppyPartitionTest : public CoordinatorTest {
 protected:
  SloppyPartitionTest() {
    partition_.sloppy = true;
    context_.stand_ins = [this](const QuorumPartition&) { return stand_ins_; };
  }
  void Lose(uint64_t node) {
    OwnerOn(node).silent = true;
    OwnerOn(node).alive = false;
  }
  std::vector<NodeId> stand_ins_{NodeId(4), NodeId(5)};
};

TEST_F(SloppyPartitionTest, StandInsTakeWhatOwnersCannot) {
  auto written = Write("v0");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_THAT(written->stored_by.stand_ins, ElementsAre()) << "all owners are there";
  Lose(2);
  Lose(3);
  written = Write("v1");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_THAT(written->stored_by.owners, ElementsAre(NodeId(1)));
  EXPECT_THAT(written->stored_by.stand_ins, ElementsAre(NodeId(4)));
  EXPECT_EQ(ValueOn(4), "v1");
  // Whoever reads asks the same stand-ins, and finds it even without the owner that has it.
  OwnerOn(1).refuses = true;
  const auto read = Read();
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->value, "v1");
  EXPECT_THAT(read->served_by.owners, ElementsAre());
}

TEST_F(SloppyPartitionTest, WithoutAnybodyToStandInItIsRefused) {
  Lose(2);
  Lose(3);
  stand_ins_.clear();
  const auto written = Write("v1", milliseconds(500));
  EXPECT_EQ(ReasonOf(written.status()), kv::v1::REASON_TOO_FEW_OWNERS) << written.status();
}

// Method: two owners are alive, and slower than anybody's patience. Oracle: they are waited for, by
// reads too. What others kept for them, the next read would miss.
TEST_F(SloppyPartitionTest, ASlowOwnerIsNoDeadOne) {
  OwnerOn(2).disk = OwnerOn(3).disk = milliseconds(700);
  const auto written = Write("v1");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_THAT(written->stored_by.stand_ins, ElementsAre());
  OwnerOn(2).way = OwnerOn(3).way = milliseconds(100);
  const auto read = Read();
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_THAT(read->served_by.stand_ins, ElementsAre());
  EXPECT_EQ(ValueOn(4) + ValueOn(5), "");
}

// Method: two owners die just before a write, and are missed three seconds later.
TEST_F(SloppyPartitionTest, AWriteThatWaitsGetsStandInsOnceOwnersAreMissed) {
  ASSERT_TRUE(Write("v0").ok());
  OwnerOn(2).silent = OwnerOn(3).silent = true;
  const MonotonicTime begun = time_.Now();
  loop_.PostAt(begun + seconds(3), [this] { OwnerOn(2).alive = OwnerOn(3).alive = false; });
  const auto written = Write("v1", seconds(10));
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_THAT(written->stored_by.stand_ins, ElementsAre(NodeId(4)));
  EXPECT_LT(time_.Now() - begun, seconds(4));
}

TEST_F(SloppyPartitionTest, AnOwnerAndItsStandInCountAsOne) {
  partition_.write_quorum = 3;
  stand_ins_ = {NodeId(4)};
  OwnerOn(2).alive = false;  // so it seems
  OwnerOn(2).way = milliseconds(100);
  OwnerOn(3).silent = true;
  const auto written = Write("v1", milliseconds(900));
  ASSERT_FALSE(written.ok());
  EXPECT_EQ(OutcomeOf(written.status()), kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(ValueOn(2), "v1");
  EXPECT_EQ(ValueOn(4), "v1");
}

// Method: what stands in for two owners has a later version than the coordinator's clock gives.
// Oracle: the write gets a later one still, and does not wait for the owners until its time is
// over.
TEST_F(SloppyPartitionTest, AStandInsLaterVersionIsAnOwners) {
  time_.wall_offset_us += kHour;
  Lose(2);
  Lose(3);
  OwnerOn(1).refuses = true;
  ASSERT_TRUE(Write("v1").ok());
  OwnerOn(1).refuses = false;
  time_.wall_offset_us -= kHour;
  const auto written = Write("v2");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_TRUE(written->restamped);
  EXPECT_EQ(ValueOn(4), "v2");
}

// Oracle: an answer, and at once.
TEST_F(SloppyPartitionTest, WhereAllRefuseForGoodNobodyWaits) {
  ASSERT_TRUE(Write("v1").ok());
  time_.wall_offset_us += kHour;
  for (uint64_t node = 1; node <= 5; ++node) {
    OwnerOn(node).clock_ahead = -kHour;
  }
  const MonotonicTime begun = time_.Now();
  EXPECT_EQ(OutcomeOf(Write("v2").status()), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_LT(time_.Now() - begun, seconds(1));
}

TEST_F(SloppyPartitionTest, AScanThatMustSeeAllWritesReadsOwnersOnlyOnceNoNodeHasAHint) {
  partition_.hint_holders = {NodeId(4), NodeId(5)};
  absl::StatusOr<PageAnswer> hints = PageAnswer();
  hints->entries.emplace_back().set_key("k");
  int owners_asked = 0;
  context_.ask_page = [&](const QuorumPartition&, const QuorumPartition::Owner& owner,
                          const PageQuery&, MonotonicTime, Callback<PageAnswer> done) {
    owners_asked += owner.stands_in ? 0 : 1;
    done(owner.node == NodeId(5) ? hints : PageAnswer());
  };
  const auto scan = [this] {
    std::optional<absl::Status> status;
    coordinator_.ReadPage(partition_, {.begin = "", .end = "", .limit = 10, .bytes_max = 1000},
                          time_.Now() + seconds(2),
                          [&](const absl::StatusOr<PageAnswer>& page) { status = page.status(); });
    time_.RunUntil([&] { return status.has_value(); });
    return status.value();
  };
  EXPECT_THAT(std::string(scan().message()), HasSubstr("node 5 has not shown"));
  hints = absl::DeadlineExceededError("silence");
  EXPECT_EQ(ReasonOf(scan()), kv::v1::REASON_TOO_FEW_OWNERS);
  hints = PageAnswer();
  OwnerOn(5).alive = false;
  EXPECT_THAT(std::string(scan().message()), HasSubstr("node 5 cannot be reached"));
  EXPECT_EQ(owners_asked, 0);
  OwnerOn(5).alive = true;
  EXPECT_TRUE(scan().ok());
}

// Owner 3 leaves and node 4 comes: both sets have nodes 1 and 2.
class MovingPartitionTest : public CoordinatorTest {
 protected:
  MovingPartitionTest() {
    partition_.moving = true;
    constexpr uint32_t kBoth = QuorumPartition::kCurrent | QuorumPartition::kComing;
    partition_.owners[0].sets = kBoth;
    partition_.owners[1].sets = kBoth;
    partition_.owners.push_back(
        {.replica = ReplicaId(20), .node = NodeId(4), .sets = QuorumPartition::kComing});
    OwnerOn(4) = {};
  }
};

TEST_F(MovingPartitionTest, pending_owner_receives_writes) {
  ASSERT_TRUE(Write("v1").ok());
  time_.RunFor(milliseconds(10));
  EXPECT_EQ(ValueOn(4), "v1");
}

// Method: of the common owners one is silent, so that each side needs the one that only it has.
// Oracle: an operation ends only when both sides have enough.
TEST_F(MovingPartitionTest, read_in_both_epoch_needs_both_sets) {
  ASSERT_TRUE(Write("v1").ok());
  OwnerOn(2).silent = true;
  ASSERT_TRUE(Write("v2").ok());
  EXPECT_EQ(Read()->value, "v2");
  OwnerOn(4).silent = true;
  EXPECT_FALSE(Read(milliseconds(300)).ok()) << "two of the present owners are there";
  EXPECT_EQ(OutcomeOf(Write("v3", milliseconds(300)).status()), kv::v1::OUTCOME_UNKNOWN);
  OwnerOn(4).silent = false;
  OwnerOn(3).silent = true;
  EXPECT_FALSE(Read(milliseconds(300)).ok()) << "two of the coming owners are there";
}

// Nobody is asked again any more then, and the deadline must not find the operation gone.
TEST_F(CoordinatorTest, RefusedJustBeforeTheDeadlineIsAnsweredAllTheSame) {
  for (auto& [node, owner] : owners_) {
    owner.refuses = true;
  }
  for (int millis = 5; millis < 3000; millis += 35) {
    EXPECT_FALSE(Read(milliseconds(millis)).ok());
  }
}

// Method: a write is stored on its coordinator, whose answer takes long, while the others refuse it
// for good. Oracle: unknown. Told as not done, it was written a second time, and the first value
// came back.
TEST_F(CoordinatorTest, WhatIsStillUnderWayWhenOthersRefuseIsUnknown) {
  ASSERT_TRUE(Write("v1").ok());
  for (uint64_t node = 2; node <= 3; ++node) {
    OwnerOn(node).clock_ahead = -kHour;
  }
  OwnerOn(1).deaf_ear = true;
  EXPECT_EQ(OutcomeOf(Write("v2").status()), kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(ValueOn(1), "v2");
}

// Method: the owners are fenced, and the coordinator learns of the cutover before or while it sends
// a write. Oracle: not done, so that it can be retried, unless an owner has it or has not answered.
TEST_F(CoordinatorTest, AWriteThatAllOwnersRefuseAtACutoverIsNotDone) {
  ASSERT_TRUE(Write("v1").ok());
  time_.RunFor(milliseconds(10));
  MonotonicTime cutover;
  context_.renewed = [&](QuorumPartition partition) {
    partition.gone = true;
    return time_.Now() >= cutover ? std::optional(partition) : std::nullopt;
  };
  const auto outcome = [&](Duration until_cutover) {
    cutover = time_.Now() + until_cutover;
    const absl::Status status = Write("v2", seconds(10)).status();
    EXPECT_EQ(ReasonOf(status), kv::v1::REASON_NO_LEADER) << status;
    EXPECT_LT(time_.Now() - cutover, seconds(2));
    return OutcomeOf(status);
  };
  OwnerOn(1).refuses = OwnerOn(2).refuses = OwnerOn(3).refuses = true;
  OwnerOn(3).way = milliseconds(40);
  for (int millis = 0; millis < 1000; millis += 30) {
    EXPECT_EQ(outcome(milliseconds(millis)), kv::v1::OUTCOME_NOT_DONE) << millis;
  }
  OwnerOn(3).refuses = false;
  EXPECT_EQ(outcome(Duration::zero()), kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(ValueOn(3), "v2");
  OwnerOn(3).silent = true;
  EXPECT_EQ(outcome(Duration::zero()), kv::v1::OUTCOME_UNKNOWN);
}

// Method: a write's first version reaches owner 3, where reads may have seen it. The owners refuse
// the second, because the keyspace has become atomic. Oracle: unknown, and nothing more is sent.
TEST_F(CoordinatorTest, ARestampedWriteDoesNotGoOnUnderAnAtomicPolicy) {
  OwnerOn(3).silent = true;
  ASSERT_TRUE(Write("v1").ok());
  OwnerOn(3).silent = false;
  time_.wall_offset_us -= kHour;
  int sent_when_atomic = 0;
  context_.ask = [&](NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
                     Callback<internal::v1::OwnerAnswer> done) {
    sent_when_atomic += request.placement_epoch() == 2 ? 1 : 0;
    if (request.placement_epoch() == 2 || request.merge().earlier().empty()) {
      Ask(node, std::move(request), until, std::move(done));
      return;
    }
    internal::v1::OwnerAnswer refusal;
    refusal.set_code(static_cast<int>(absl::StatusCode::kFailedPrecondition));
    done(std::move(refusal));
  };
  context_.renewed = [](QuorumPartition partition) {
    partition.atomic = partition.linearizable = true;
    return std::exchange(partition.placement_epoch, 2) == 1 ? std::optional(partition)
                                                            : std::nullopt;
  };
  EXPECT_EQ(OutcomeOf(Write("v2").status()), kv::v1::OUTCOME_UNKNOWN);
  time_.RunFor(seconds(1));
  EXPECT_EQ(sent_when_atomic, 0);
  EXPECT_EQ(ValueOn(3), "v2");
  EXPECT_EQ(ValueOn(1) + ValueOn(2), "v1v1");
}

// Method: a write was stored below an earlier one and is sent again above it, when the owners
// refuse that; the partition is placed otherwise by now, purged up to later stamps, and has too few
// owners. Oracle: unknown, since the first version is there.
TEST_F(CoordinatorTest, WhatWasStoredBeforeItsSecondVersionWasRefusedIsUnknown) {
  ASSERT_TRUE(Write("v1").ok());
  time_.wall_offset_us -= kHour;
  loop_.PostAt(time_.Now() + 3 * OwnerOn(2).way / 2, [this] {
    for (auto& [node, owner] : owners_) {
      owner.refuses = true;
      owner.alive = node == NodeId(1);
    }
  });
  const MonotonicTime placed = time_.Now() + milliseconds(20);  // by then all have refused
  context_.renewed = [this, placed](const QuorumPartition& before) {
    if (before.placement_epoch > 1 || time_.Now() < placed) {
      return std::optional<QuorumPartition>();
    }
    QuorumPartition renewed = before;
    renewed.placement_epoch = 2;
    renewed.floor = StampFromMicros(time_.WallNow() + 3 * kHour);
    return std::optional(renewed);
  };
  EXPECT_EQ(OutcomeOf(Write("v2").status()), kv::v1::OUTCOME_UNKNOWN);
}

}  // namespace
}  // namespace quorate::testing
