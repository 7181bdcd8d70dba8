#include "server/watch/watcher.h"

#include <map>
#include <optional>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "server/cluster/peers/liveness.h"
#include "server/watch/test_rows.h"

namespace quorate {
namespace {

using internal::v1::ChangesRequest;
using internal::v1::ChangesResponse;

// The test answers each poll by hand. Partition p is group p + 1, and has one replica.
class WatcherTest : public ::testing::Test, public ChangeClient {
 protected:
  static constexpr uint32_t kPartitions = 16;
  static constexpr size_t kPageBytes = 10'000;

  WatcherTest() {
    internal::v1::ClusterState state;
    kv::v1::Keyspace* const keyspace = state.add_keyspaces();
    keyspace->set_name("k");
    keyspace->set_keyspace_id(1);
    keyspace->mutable_policy()->set_partitions(kPartitions);
    for (uint32_t partition = 0; partition < kPartitions; ++partition) {
      kv::v1::PartitionPlacement* const placement = keyspace->add_partitions();
      placement->set_partition(partition);
      placement->set_group_id(partition + 1);
      placement->add_replicas()->set_node_id(2);
    }
    view_.Set(std::make_shared<ClusterView>(state, NodeId(1)));
  }

  uint64_t Ask(NodeId /*node_id*/, ChangesRequest request, Done done) override {
    polls_.emplace(++asked_, std::pair(std::move(request), std::move(done)));
    return asked_;
  }
  void Forget(uint64_t question) override { polls_.erase(question); }

  std::shared_ptr<Watcher> Open(bool from_now) {
    kv::v1::WatchRequest request;
    request.set_from_now(from_now);
    auto watcher = std::make_shared<Watcher>(
        &context_, PlanWatch("", *view_.Get()->keyspace("k"), request).value());
    EXPECT_EQ(Next(*watcher), "") << "the first message comes at once";
    return watcher;
  }
  // Nothing: none yet.
  std::optional<std::string> Next(Watcher& watcher) {
    message_.reset();
    watcher.Next([this](absl::StatusOr<kv::v1::WatchResponse> got) { message_ = std::move(got); });
    time_.RunDue();
    return Told();
  }
  std::optional<std::string> Told() {
    const std::optional<absl::StatusOr<kv::v1::WatchResponse>>& message = message_;
    if (!message) {
      return std::nullopt;
    }
    return message->ok() ? testing::EventsIn(**message) : "error";
  }
  // The oldest poll, which moves on by one stamp.
  void Answer(size_t value_bytes = 0, bool more = false,
              ChangesResponse::Result result = ChangesResponse::RESULT_SERVED) {
    auto [request, done] = std::move(polls_.extract(polls_.begin()).mapped());
    ChangesResponse answer;
    answer.set_result(result);
    *answer.mutable_cursor() = testing::PollAfter(request.cursor().stamp() + 1).cursor();
    answer.set_more(more);
    if (value_bytes != 0) {
      answer.add_events()->set_value(std::string(value_bytes, 'v'));
      answer.mutable_events(0)->set_key(std::to_string(request.group_id() - 1) + "@" +
                                        std::to_string(answer.cursor().stamp()));
    }
    done(std::move(answer));
    time_.RunDue();
  }
  void AnswerAll(size_t value_bytes = 0, bool more = false) {
    for (size_t left = polls_.size(); left > 0; --left) {
      Answer(value_bytes, more);
    }
  }

  ManualScheduler time_;
  ManualLoop loop_{&time_};
  PublishedView view_;
  Liveness liveness_{&time_, std::chrono::seconds(3)};
  WatchBudget budget_{400'000};
  Counter events_;
  Counter resets_;
  NodeId leader_;
  bool new_detour_ = false;
  std::atomic<size_t> weight_{0};
  const WatcherContext context_{.clock = &time_,
                                .loop = GatedLoop(&loop_),
                                .view = &view_,
                                .liveness = &liveness_,
                                .client = this,
                                .budget = &budget_,
                                .page_bytes = kPageBytes,
                                .events = &events_,
                                .resets = &resets_,
                                .weight = &weight_,
                                .leader_of = [this](GroupId) { return leader_; },
                                .has_new_detour = [this](NodeId) { return new_detour_; }};
  uint64_t asked_ = 0;
  std::map<uint64_t, std::pair<ChangesRequest, Done>> polls_;
  std::optional<absl::StatusOr<kv::v1::WatchResponse>> message_;
};

TEST_F(WatcherTest, StatesAreToldFourAtATimeAndReadyComesBehindTheLast) {
  const auto watcher = Open(/*from_now=*/false);
  EXPECT_EQ(polls_.size(), 4u);
  EXPECT_EQ(Next(*watcher), std::nullopt);
  for (int answers = 0; !Told() && answers < 1000; ++answers) {
    Answer();
  }
  EXPECT_EQ(Told(), "READY ");
  const auto token = DecodeWatchToken(message_.value_or(absl::UnknownError(""))->resume_token());
  for (const auto& cursor : token->cursors) {
    EXPECT_EQ(cursor.phase(), internal::v1::WatchCursor::PHASE_CHANGES);
  }
}

TEST_F(WatcherTest, WhoDoesNotReadIsNotPolledForAndLosesNothingThatWasDropped) {
  const auto watcher = Open(/*from_now=*/true);
  AnswerAll(3 * kPageBytes);
  EXPECT_TRUE(polls_.empty());
  EXPECT_LT(budget_.bytes(), 7 * kPageBytes);
  EXPECT_EQ(Next(*watcher), "0@1 1@1 ");
  AnswerAll();
  EXPECT_EQ(Next(*watcher), std::nullopt);
  EXPECT_EQ(budget_.bytes(), 0u);
  Answer();
  Answer();
  Answer(1);
  EXPECT_EQ(Told(), "2@1 ");
}

TEST_F(WatcherTest, AllWatchersTogetherAreBoundedInMemoryAndInFetches) {
  std::vector<std::shared_ptr<Watcher>> watchers;
  for (int i = 0; i < 20; ++i) {
    watchers.push_back(Open(/*from_now=*/true));
    AnswerAll(0, /*more=*/true);
  }
  for (const auto& watcher : watchers) {
    Next(*watcher);
  }
  EXPECT_EQ(polls_.size(), WatchBudget::kFetchesMax);
  AnswerAll(2 * kPageBytes);
  EXPECT_LE(budget_.bytes(), 200'000u);
  for (const auto& watcher : watchers) {
    watcher->End(absl::CancelledError(""));
  }
  EXPECT_EQ(budget_.bytes(), 0u);
  EXPECT_TRUE(polls_.empty());
}

TEST_F(WatcherTest, OnePartitionsGapResetsAllAndOpenPollsBringNothingStale) {
  const auto watcher = Open(/*from_now=*/true);
  AnswerAll();
  EXPECT_EQ(Next(*watcher), "READY ");
  EXPECT_EQ(Next(*watcher), std::nullopt);
  Answer(0, false, ChangesResponse::RESULT_GAP);
  EXPECT_EQ(Told(), "RESET ");
  EXPECT_TRUE(polls_.empty());
  EXPECT_EQ(resets_.value(), 1u);
  EXPECT_EQ(Next(*watcher), std::nullopt);
  ASSERT_EQ(polls_.size(), 4u);
  EXPECT_EQ(polls_.begin()->second.first.cursor().phase(),
            internal::v1::WatchCursor::PHASE_FIRST_PAGE);
}

TEST_F(WatcherTest, APollThatIsNeverAnsweredIsAskedAgainAndToldAsStalled) {
  const auto watcher = Open(/*from_now=*/true);
  for (int tick = 0; tick < 40; ++tick) {
    time_.RunFor(kWatchTick);
    watcher->Tick(time_.Now());
    if (Told()) {
      Next(*watcher);
    }
  }
  EXPECT_EQ(asked_, 2 * kPartitions);
  EXPECT_EQ(polls_.size(), kPartitions);
  Answer(1);
  EXPECT_EQ(message_.value_or(absl::UnknownError(""))->stalled_partitions_size(), 15);
}

TEST_F(WatcherTest, AResumedWatchCallsOnlyThePartitionsServedThatAReplicaHasServed) {
  Open(/*from_now=*/true)->End(absl::CancelledError(""));
  kv::v1::WatchRequest request;
  request.set_from_now(true);
  request.set_resume_token(message_.value_or(absl::UnknownError(""))->resume_token());
  for (const int silent : {0, 2}) {
    const auto watcher = std::make_shared<Watcher>(
        &context_, PlanWatch("", *view_.Get()->keyspace("k"), request).value());
    EXPECT_EQ(Next(*watcher), std::nullopt);
    for (int left = kPartitions; left > silent; --left) {
      Answer();
    }
    EXPECT_EQ(Told().has_value(), silent == 0);
    time_.RunFor(std::chrono::seconds(1));
    watcher->Tick(time_.Now());
    time_.RunDue();
    ASSERT_TRUE(Told().has_value());
    EXPECT_EQ(message_.value_or(absl::UnknownError(""))->stalled_partitions_size(), silent);
    watcher->End(absl::CancelledError(""));
  }
}

TEST_F(WatcherTest, APollOverABusyLinkIsWaitedFor) {
  const auto watcher = Open(/*from_now=*/true);
  for (int tick = 0; tick < 40; ++tick) {
    liveness_.HeardSlowLink(NodeId(2));
    time_.RunFor(kWatchTick);
    watcher->Tick(time_.Now());
    if (Told()) {
      Next(*watcher);
    }
  }
  EXPECT_EQ(asked_, kPartitions);
}

TEST_F(WatcherTest, APollIsRepeatedOverANewDetourUntilOneIsAnswered) {
  const auto watcher = Open(/*from_now=*/true);
  Next(*watcher);
  const auto repeated = [&] {
    const uint64_t before = asked_;
    time_.RunFor(2 * kWatchTick);
    watcher->Tick(time_.Now());
    time_.RunDue();
    return asked_ - before;
  };
  EXPECT_EQ(repeated(), 0u);
  new_detour_ = true;
  EXPECT_EQ(repeated(), kPartitions);
  Answer();
  EXPECT_EQ(repeated(), kPartitions - 1);
  EXPECT_EQ(polls_.size(), kPartitions);
}

TEST_F(WatcherTest, WhatFoundNoRoomIsFetchedAgainOnlyWhenThereIsSome) {
  const auto watcher = Open(/*from_now=*/true);
  ASSERT_TRUE(budget_.Take(200'000, 0));
  AnswerAll(3 * kPageBytes);
  for (int tick = 0; tick < 3; ++tick) {
    Next(*watcher);
    time_.RunFor(kWatchTick);
    watcher->Tick(time_.Now());
    time_.RunDue();
    ASSERT_TRUE(polls_.empty());
    if (!Told()) {
      break;
    }
  }
  budget_.Release(200'000);
  watcher->Tick(time_.Now());
  time_.RunDue();
  EXPECT_FALSE(polls_.empty());
  watcher->End(absl::CancelledError(""));
  EXPECT_EQ(budget_.bytes(), 0u);
}

TEST_F(WatcherTest, APollFollowsItsReplicaToAnotherNode) {
  const auto watcher = Open(/*from_now=*/true);
  Next(*watcher);
  internal::v1::ClusterState state = view_.Get()->state();
  state.set_epoch(2);
  state.mutable_keyspaces(0)->mutable_partitions(5)->mutable_replicas(0)->set_node_id(3);
  view_.Set(std::make_shared<ClusterView>(state, NodeId(1)));
  watcher->Tick(time_.Now());
  time_.RunDue();
  EXPECT_EQ(asked_, kPartitions + 1);
  EXPECT_EQ(polls_.rbegin()->second.first.group_id(), 6u);
}

TEST_F(WatcherTest, MessagesArePolledAgainAfterAnElectionAndEndAtAGap) {
  const auto watcher =
      std::make_shared<Watcher>(&context_, PlanMessages(*view_.Get()->keyspace("k")));
  Next(*watcher);
  AnswerAll();
  EXPECT_EQ(Next(*watcher), "READY ");
  Next(*watcher);
  const uint64_t asked = asked_;
  leader_ = NodeId(2);
  for (int ticks = 0; ticks < 2; ++ticks) {
    watcher->Tick(time_.Now());
    time_.RunDue();
    EXPECT_EQ(asked_, asked + kPartitions);
    EXPECT_EQ(polls_.size(), kPartitions);
  }
  Answer(0, /*more=*/false, ChangesResponse::RESULT_GAP);
  EXPECT_EQ(Told(), "error");
}

}  // namespace
}  // namespace quorate
