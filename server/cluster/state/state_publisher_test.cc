#include "server/cluster/state/state_publisher.h"

#include <memory>
#include <string>
#include <vector>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/state/cluster_delta.h"
#include "server/cluster/state/lineage.h"
#include "server/storage/log_store.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class StateKeeperTest : public ::testing::Test, public ViewListener {
 protected:
  StateKeeperTest() {
    runtime_.workers = {&control_};
    runtime_.log_writer = &disk_;
    keeper_ = std::make_unique<StatePublisher>(runtime_, &records_);
    keeper_->Start(std::make_shared<const SharedState>(StateOf(4)), this);
    keeper_->SetSelf(NodeId(2));
  }

  void OnView(std::shared_ptr<const ClusterView> view) override {
    adopted_.push_back(view->epoch());
    EXPECT_EQ(view->self(), NodeId(2));
    EXPECT_EQ(Stored(), view->epoch()) << "adopted before it was durable";
  }
  uint64_t Stored() {
    internal::v1::ClusterState state;
    EXPECT_TRUE(StoredState::Read(records_.LoadClusterCache().value(), &state).ok());
    return state.epoch();
  }
  static internal::v1::ClusterState StateOf(uint64_t epoch) {
    internal::v1::ClusterState state;
    state.set_epoch(epoch);
    // Large enough that changes are worth keeping.
    state.add_nodes()->mutable_node()->set_zone(std::string(1000, 'z'));
    return state;
  }
  void Offer(uint64_t epoch) { keeper_->Offer(StateOf(epoch)); }
  // Leads to StateOf(epoch).
  static internal::v1::ClusterDelta DeltaTo(uint64_t epoch) {
    internal::v1::ClusterDelta delta;
    delta.set_from_epoch(epoch - 1);
    *delta.mutable_head() = HeadOf(StateOf(epoch));
    delta.set_sum(SharedState(StateOf(epoch)).sum());
    return delta;
  }
  void Run() { time_.RunFor(std::chrono::seconds(1)); }

  ManualScheduler time_;
  ManualLoop control_{&time_};
  ManualLoop disk_{&time_};
  Runtime runtime_;
  TestFolder folder_;
  std::unique_ptr<LogStore> store_ = LogStore::Open({.path = folder_.Sub("log")}).value();
  NodeRecords records_{store_.get()};
  std::unique_ptr<StatePublisher> keeper_;
  std::vector<uint64_t> adopted_;
};

TEST_F(StateKeeperTest, WhatIsNoNewerThanTheStoredStateIsIgnored) {
  Offer(3);
  Offer(4);
  Run();
  EXPECT_THAT(adopted_, IsEmpty());
  Offer(5);
  Offer(5);
  Run();
  EXPECT_THAT(adopted_, ElementsAre(5));
}

TEST_F(StateKeeperTest, OfThoseThatComeWhileTheDiskIsBusyTheNewestIsTaken) {
  disk_.Pause();
  for (const uint64_t epoch : {5, 6, 8, 7}) {
    Offer(epoch);
  }
  Run();
  EXPECT_THAT(adopted_, IsEmpty());
  disk_.Resume();
  Run();
  EXPECT_THAT(adopted_, ElementsAre(5, 8));
}

TEST_F(StateKeeperTest, ChangesMakeAStateOfTheOneThatIsHere) {
  keeper_->OfferChanges({DeltaTo(4), DeltaTo(5), DeltaTo(6)});
  Run();
  EXPECT_THAT(adopted_, ElementsAre(6));
  EXPECT_FALSE(keeper_->needs_all());
  keeper_->OfferChanges({DeltaTo(5), DeltaTo(6)});  // sent again
  Run();
  EXPECT_THAT(adopted_, ElementsAre(6));
  EXPECT_FALSE(keeper_->needs_all());
}

TEST_F(StateKeeperTest, ChangesThatDoNotFitAreDroppedAndEverythingIsNeeded) {
  keeper_->OfferChanges({DeltaTo(6)});
  Run();
  EXPECT_THAT(adopted_, IsEmpty());
  EXPECT_TRUE(keeper_->needs_all());
  Offer(6);
  Run();
  EXPECT_THAT(adopted_, ElementsAre(6));
  EXPECT_FALSE(keeper_->needs_all());
  // The epoch fits, but the state here is not the one that the sender had: its disk went back, say.
  internal::v1::ClusterDelta strange = DeltaTo(7);
  strange.set_sum(strange.sum() + 1);
  keeper_->OfferChanges({strange});
  Run();
  EXPECT_THAT(adopted_, ElementsAre(6));
  EXPECT_TRUE(keeper_->needs_all());
}

TEST_F(StateKeeperTest, ChangesAreHandedOnUntilAWholeStateCame) {
  keeper_->OfferChanges({DeltaTo(5), DeltaTo(6)});
  Run();
  EXPECT_EQ(keeper_->ChangesBetween(4, 6).size(), 2u);
  EXPECT_EQ(keeper_->ChangesBetween(5, 6).size(), 1u);
  Offer(8);
  Run();
  EXPECT_THAT(keeper_->ChangesBetween(5, 6), IsEmpty());
  EXPECT_THAT(keeper_->ChangesBetween(5, 8), IsEmpty());
}

TEST_F(StateKeeperTest, AStateOfAnotherHistoryIsNeitherStoredNorAdopted) {
  Offer(5);
  internal::v1::ClusterState other = StateOf(9);
  other.add_descent()->set_first_epoch(5);
  other.mutable_descent(0)->set_origin(77);
  keeper_->Offer(other);
  Run();
  EXPECT_THAT(adopted_, ElementsAre(5));
  EXPECT_FALSE(keeper_->RefusalOf(MarkOf(other)).ok());
  Offer(6);
  Run();
  EXPECT_THAT(adopted_, ElementsAre(5, 6)) << "its epoch hides no news";
}

TEST_F(StateKeeperTest, ChangesFromAnotherStateOfTheSameEpochAreNotKept) {
  const uint64_t sum = SharedState(StateOf(4)).sum();
  keeper_->Offer(std::make_shared<const SharedState>(StateOf(5)), {DeltaTo(5)}, sum);
  Run();
  EXPECT_EQ(keeper_->ChangesBetween(4, 5).size(), 1u);
  keeper_->Offer(std::make_shared<const SharedState>(StateOf(6)), {DeltaTo(6)}, sum);
  Run();
  EXPECT_THAT(adopted_, ElementsAre(5, 6));
  EXPECT_THAT(keeper_->ChangesBetween(5, 6), IsEmpty());
}

TEST_F(StateKeeperTest, AfterAStopNobodyIsTold) {
  disk_.Pause();
  Offer(5);
  Run();
  keeper_->Stop();
  disk_.Resume();
  Run();
  EXPECT_THAT(adopted_, IsEmpty());
  EXPECT_EQ(Stored(), 5u) << "what was under way is written";
}

}  // namespace
}  // namespace quorate
