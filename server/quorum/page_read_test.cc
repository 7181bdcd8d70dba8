#include "server/quorum/page_read.h"

#include <atomic>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/quorum/test_owner_client.h"

namespace quorate {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

struct Item {
  std::string key;
  std::string version;
  std::string value;  // empty: removed
};

PageAnswer Page(std::initializer_list<Item> items, bool more = false) {
  PageAnswer page;
  page.more = more;
  for (const Item& item : items) {
    if (item.value.empty()) {
      page.deleted.push_back(static_cast<uint32_t>(page.entries.size()));
    }
    kv::v1::ScanEntry& entry = page.entries.emplace_back();
    entry.set_key(item.key);
    entry.set_version(item.version);
    entry.set_value(item.value);
  }
  return page;
}

std::vector<std::string> Shown(const PageAnswer& merged) {
  std::vector<std::string> shown;
  for (const kv::v1::ScanEntry& entry : merged.entries) {
    shown.push_back(entry.key() + "=" + entry.value());
  }
  return shown;
}

TEST(MergePagesTest, TheNewestOfEachKeyCountsDeletionsToo) {
  const auto merged = MergePages({Page({{"a", "1", "old"}, {"b", "5", ""}, {"c", "1", "x"}}),
                                  Page({{"a", "2", "new"}, {"b", "4", "gone"}})})
                          .value();
  EXPECT_THAT(Shown(merged), ElementsAre("a=new", "c=x"));
  EXPECT_FALSE(merged.more);
}

// An owner that stopped at b may have removed c since.
TEST(MergePagesTest, NothingIsSaidOfKeysBehindTheShortestPage) {
  const auto merged = MergePages({Page({{"a", "1", "x"}, {"b", "1", "x"}}, /*more=*/true),
                                  Page({{"a", "1", "x"}, {"c", "1", "x"}, {"d", "1", "x"}})})
                          .value();
  EXPECT_THAT(Shown(merged), ElementsAre("a=x", "b=x"));
  EXPECT_TRUE(merged.more);
  EXPECT_EQ(merged.through, "b");
}

TEST(MergePagesTest, APageOfDeletionsSaysWhereToGoOn) {
  const auto merged = MergePages({Page({{"a", "2", ""}}, /*more=*/true), Page({})}).value();
  EXPECT_THAT(Shown(merged), IsEmpty());
  EXPECT_TRUE(merged.more);
  EXPECT_EQ(merged.through, "a");
}

// What b holds there the second owner has not told.
TEST(MergePagesTest, AnOwnerThatEndedEarlyEndsThePageWhereItLooked) {
  PageAnswer early = Page({}, /*more=*/true);
  early.through = "az";
  const auto merged = MergePages({Page({{"a", "1", "x"}, {"b", "1", "x"}}), early}).value();
  EXPECT_THAT(Shown(merged), ElementsAre("a=x"));
  EXPECT_TRUE(merged.more);
  EXPECT_EQ(merged.through, "az");
}

// Three owners, nodes 1 to 3, of which two are needed; node 1 coordinates. Others may stand in.
class PageReadTest : public ::testing::Test {
 protected:
  PageReadTest() {
    context_.clock = &time_;
    context_.control = &loop_;
    context_.seems_alive = [this](NodeId node) { return !down_.contains(node); };
    context_.stand_ins = [this](const QuorumPartition&) { return stand_ins_; };
    context_.ask_page = [this](const QuorumPartition&, const QuorumPartition::Owner& owner,
                               const PageQuery&, MonotonicTime, Callback<PageAnswer> done) {
      asked_.push_back(owner.node);
      EXPECT_EQ(owner.stands_in, owner.node > NodeId(3));
      done(pages_[owner.node]);
    };
    partition_.self = NodeId(1);
    partition_.keyspace = "orders";
    partition_.partition = 5;
    partition_.read_quorum = 2;
    for (uint64_t node = 1; node <= 3; ++node) {
      partition_.owners.push_back({.replica = ReplicaId(10 + node), .node = NodeId(node)});
    }
  }

  absl::StatusOr<PageAnswer> Read() {
    std::optional<absl::StatusOr<PageAnswer>> answer;
    PageRead::Run(&context_, partition_, {.begin = "", .end = "", .limit = 10, .bytes_max = 1000},
                  time_.Now() + std::chrono::seconds(2),
                  [&](absl::StatusOr<PageAnswer> page) { answer = std::move(page); });
    time_.RunUntil([&] { return answer.has_value(); });
    return *std::move(answer);
  }

  ManualScheduler time_;
  ManualLoop loop_{&time_};
  fakes::FakeQuorumContext context_;
  QuorumPartition partition_;
  std::set<NodeId> down_;
  std::vector<NodeId> stand_ins_;
  std::map<NodeId, PageAnswer> pages_;
  std::vector<NodeId> asked_;
};

TEST_F(PageReadTest, AnAtomicPageEndsAtTheLastUnsettledKeyThatItMayHave) {
  partition_.atomic = true;
  partition_.write_quorum = 2;
  for (size_t i = 0; i <= PageRead::kUnsettledMax; ++i) {
    kv::v1::ScanEntry& entry = pages_[NodeId(1)].entries.emplace_back();
    entry.set_key(std::to_string(1000 + i));
    entry.set_version("1");
  }
  std::optional<UnsettledPage> unsettled;
  PageRead::Run(
      &context_, partition_, {.begin = "", .end = "", .limit = 1000, .bytes_max = 10'000},
      time_.Now() + std::chrono::seconds(2), [](const absl::StatusOr<PageAnswer>& /*page*/) {},
      [&](UnsettledPage page, Callback<PageAnswer> done) {
        unsettled = std::move(page);
        done(PageAnswer());
      });
  const UnsettledPage& page = unsettled.value();
  EXPECT_EQ(page.keys.size(), PageRead::kUnsettledMax);
  EXPECT_EQ(page.answer.entries.size(), PageRead::kUnsettledMax);
  EXPECT_TRUE(page.answer.more);
  EXPECT_EQ(page.answer.through, page.keys.back());
}

TEST_F(PageReadTest, TooFewOwnersAreToldBeforeAnybodyIsAsked) {
  down_ = {NodeId(2), NodeId(3)};
  stand_ins_ = {NodeId(4), NodeId(5)};  // not of a strict keyspace
  const MonotonicTime begun = time_.Now();
  const absl::Status refused = Read().status();
  EXPECT_EQ(ReasonOf(refused), kv::v1::REASON_TOO_FEW_OWNERS);
  EXPECT_TRUE(DetailOf(refused)->known_beforehand());
  EXPECT_THAT(std::string(refused.message()),
              ::testing::HasSubstr("keyspace orders, partition 5: a read needs 2 of 3 owners, 1"));
  EXPECT_EQ(time_.Now(), begun);
  EXPECT_THAT(asked_, IsEmpty());
}

TEST_F(PageReadTest, SloppyPartitionsAskStandInsForOwnersThatAreAway) {
  partition_.sloppy = true;
  pages_[NodeId(1)] = Page({{"a", "1", "old"}, {"b", "1", "x"}});
  pages_[NodeId(4)] = Page({{"a", "2", "new"}, {"b", "2", ""}});
  stand_ins_ = {NodeId(4), NodeId(5)};
  ASSERT_TRUE(Read().ok());
  EXPECT_THAT(asked_, ElementsAre(NodeId(1), NodeId(2), NodeId(3))) << "the owners are there";
  asked_.clear();
  down_ = {NodeId(2), NodeId(3)};
  const auto page = Read();
  ASSERT_TRUE(page.ok()) << page.status();
  ASSERT_EQ(page->entries.size(), 1U);
  EXPECT_EQ(page->entries[0].value(), "new");
  EXPECT_THAT(page->owners, ElementsAre(NodeId(1)));
  EXPECT_THAT(page->stand_ins, ElementsAre(NodeId(4)));
  stand_ins_.clear();
  EXPECT_EQ(ReasonOf(Read().status()), kv::v1::REASON_TOO_FEW_OWNERS);
}

// Those that stand in have only what was written meanwhile.
TEST_F(PageReadTest, WhoStandsInSparesNoOwnerThatIsThere) {
  partition_.sloppy = true;
  partition_.self = NodeId(3);
  stand_ins_ = {NodeId(4), NodeId(5)};
  pages_[NodeId(3)] = Page({{"a", "1", "x"}});
  down_ = {NodeId(1), NodeId(2)};
  auto page = Read();
  EXPECT_THAT(asked_, ElementsAre(NodeId(4), NodeId(5), NodeId(3))) << "they answer first";
  ASSERT_TRUE(page.ok()) << page.status();
  EXPECT_EQ(page->entries.size(), 1U);
  asked_.clear();
  partition_.read_quorum = 1;
  page = Read();
  EXPECT_THAT(asked_, ElementsAre(NodeId(3))) << "enough owners are there";
  ASSERT_TRUE(page.ok()) << page.status();
  EXPECT_EQ(page->entries.size(), 1U);
}

TEST_F(PageReadTest, StandInsDoNotReplaceAnOwnerThatIsBusy) {
  partition_.sloppy = true;
  stand_ins_ = {NodeId(4), NodeId(5)};
  down_ = {NodeId(1), NodeId(2)};
  pages_[NodeId(3)] = Page({{"a", "1", "x"}});
  int refusals = 3;
  context_.ask_page = [&](const QuorumPartition&, const QuorumPartition::Owner& owner,
                          const PageQuery&, MonotonicTime, Callback<PageAnswer> done) {
    !owner.stands_in&& refusals-- > 0 ? done(absl::UnavailableError("busy"))
                                      : done(pages_[owner.node]);
  };
  const auto page = Read();
  ASSERT_TRUE(page.ok()) << page.status();
  EXPECT_EQ(page->entries.size(), 1U);
}

TEST_F(PageReadTest, ADistantOwnerGetsMoreTimeForItsPage) {
  struct DistantOwners : fakes::FakeOwnerClient {
    [[nodiscard]] const RoundTrips& round_trips() const override { return trips; }
    RoundTrips trips;
  } distant;
  for (const QuorumPartition::Owner& owner : partition_.owners) {
    distant.trips.Record(owner.node, std::chrono::milliseconds(60));
  }
  distant.seems_alive = context_.seems_alive;
  distant.ask_page = [this](const QuorumPartition&, const QuorumPartition::Owner&, const PageQuery&,
                            MonotonicTime until, Callback<PageAnswer> done) {
    const MonotonicTime arrival = time_.Now() + std::chrono::milliseconds(1500);
    loop_.PostAt(std::min(arrival, until),
                 [is_late = arrival > until, reply = std::move(done)]() mutable {
                   is_late ? reply(absl::DeadlineExceededError("late")) : reply(PageAnswer());
                 });
  };
  context_.owners = &distant;
  EXPECT_EQ(Read().status(), absl::OkStatus());
}

TEST_F(PageReadTest, StandInsReplaceADamagedOwnerAtOnce) {
  partition_.sloppy = true;
  stand_ins_ = {NodeId(4), NodeId(5)};
  context_.ask_page = [&](const QuorumPartition&, const QuorumPartition::Owner& owner,
                          const PageQuery&, MonotonicTime, Callback<PageAnswer> done) {
    owner.node == NodeId(3) ? done(absl::DataLossError("damaged")) : done(PageAnswer());
  };
  for (const uint64_t dead : {1, 2}) {
    down_.emplace(dead);
    const MonotonicTime begun = time_.Now();
    const auto page = Read();
    ASSERT_TRUE(page.ok()) << page.status();
    EXPECT_EQ(page->owners.size(), 2 - dead);
    EXPECT_LT(time_.Now() - begun, std::chrono::seconds(1));
  }
}

// A get of the key says that, too.
TEST_F(PageReadTest, ARecordOfSiblingsThatCannotBeReadIsNoMissingKey) {
  partition_.siblings = true;
  pages_[NodeId(1)] = Page({{"a", "1", "\x07"}});
  EXPECT_EQ(Read().status().code(), absl::StatusCode::kDataLoss) << "one owner has the key";
  pages_[NodeId(2)] = Page({{"a", "1", ""}});
  EXPECT_EQ(Read().status().code(), absl::StatusCode::kDataLoss) << "both have it";
}

TEST_F(PageReadTest, AnAnswerLeavesNothingInMemoryUntilTheDeadline) {
  const auto held = std::make_shared<std::atomic<bool>>(false);
  bool answered = false;
  PageRead::Run(&context_, partition_,
                {.begin = "", .end = "", .limit = 10, .bytes_max = 1000, .given_up = held},
                time_.Now() + std::chrono::hours(1),
                [&](const absl::StatusOr<PageAnswer>& page) { answered = page.ok(); });
  EXPECT_TRUE(answered);
  EXPECT_EQ(held.use_count(), 1);
}

TEST(MergePagesTest, InReverseThePageEndsAtTheHighestKeyOfWhichAnOwnerHasMore) {
  const auto merged =
      MergePages({Page({{"d", "1", "x"}, {"c", "1", "x"}}, /*more=*/true),
                  Page({{"e", "1", "x"}, {"d", "2", ""}, {"a", "1", "x"}}, /*more=*/true)},
                 /*siblings=*/false, {.reverse = true})
          .value();
  ASSERT_EQ(merged.entries.size(), 2U);
  EXPECT_EQ(merged.entries[0].key() + merged.entries[1].key(), "ec");
  EXPECT_EQ(merged.through, "c");
}

}  // namespace
}  // namespace quorate
