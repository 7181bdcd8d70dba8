#include "server/cluster/state/stored_state.h"

#include <memory>
#include <string>
#include <vector>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/state/cluster_delta.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/drawn_changes.h"
#include "server/cluster/state/meta_group.h"
#include "server/cluster/state/state_publisher.h"
#include "server/storage/data_store.h"
#include "server/storage/faulty_file_system.h"
#include "server/storage/log_store.h"
#include "server/storage/replica_snapshot.h"
#include "server/storage/staged_snapshot.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;

ClusterState StateInText(const std::string& text) {
  ClusterState state;
  EXPECT_EQ(StoredState::Read(text, &state).status(), absl::OkStatus());
  return state;
}

size_t PartsInText(const std::string& text) {
  std::vector<std::string_view> parts;
  return StateRow::Of(text, &parts) ? parts.size() : 0;
}

// One life of a node with a replica of the meta group, on what the folder holds.
struct VoterLife : ViewListener {
  VoterLife(const TestFolder& folder, ReplicaId meta_replica)
      : replica(meta_replica),
        log(LogStore::Open({.path = folder.Sub("log"), .env = env.get()}).value()),
        data(DataStore::Open({.path = folder.Sub("data")}).value()) {
    runtime.workers = {&control};
    runtime.log_writer = &disk;
    ClusterState state;
    const StoredState stored = StoredState::Read(Cache(), &state).value();
    adopted = state.epoch();
    keeper = std::make_unique<StatePublisher>(runtime, &records, stored);
    keeper->Start(adopted == 0 ? nullptr : std::make_shared<const SharedState>(state), this);
    meta = std::make_unique<MetaGroup>(keeper.get());
    meta->RestoreCluster(Data());
  }

  void OnView(std::shared_ptr<const ClusterView> view) override { adopted = view->epoch(); }
  [[nodiscard]] std::string Cache() const { return records.LoadClusterCache().value(); }
  [[nodiscard]] std::string Data() const { return data->LoadClusterState(replica).value(); }
  void Store(const std::string& text) {
    ApplyBatch batch;
    batch.PutClusterState(replica, text);
    batch.PutMeta(replica, {});
    ASSERT_TRUE(data->Apply(batch).ok());
  }
  void Apply(const internal::v1::ClusterCommand& command) {
    std::string text;
    ASSERT_TRUE(meta->ApplyCluster(command, &text).ok());
    Store(text);
    Run();
  }
  void Run() { time.RunFor(std::chrono::seconds(1)); }

  ReplicaId replica;
  ManualScheduler time;
  ManualLoop control{&time};
  ManualLoop disk{&time};
  Runtime runtime;
  std::shared_ptr<FaultyFileSystem> files = std::make_shared<FaultyFileSystem>();
  std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(files);
  std::unique_ptr<LogStore> log;
  std::unique_ptr<DataStore> data;
  NodeRecords records{log.get()};
  std::unique_ptr<StatePublisher> keeper;
  std::unique_ptr<MetaGroup> meta;
  uint64_t adopted = 0;
};

class StoredStateTest : public ::testing::Test {
 protected:
  // On a folder as 0.1.0 leaves it.
  void Begin() {
    changes_ = std::make_unique<fakes::DrawnChanges>(/*seed=*/3);
    for (int i = 0; i < 100; ++i) {
      (void)changes_->Next();
    }
    Restart();
    voter_->Store(Truth());
    ASSERT_TRUE(voter_->records.SaveClusterCache(Truth()).ok());
    Restart();
  }
  void Restart() {
    voter_.reset();
    voter_ = std::make_unique<VoterLife>(folder_, ReplicaId(1));
    voter_->Run();
  }
  [[nodiscard]] std::string Truth() const { return changes_->state().SerializeAsString(); }
  void ChangeUntilThereAreDeltas() {
    for (int i = 0; i < 50 && PartsInText(voter_->Data()) < 3; ++i) {
      voter_->Apply(changes_->Next());
    }
    ASSERT_GE(PartsInText(voter_->Data()), 3u);
  }

  TestFolder folder_;
  std::unique_ptr<fakes::DrawnChanges> changes_;
  std::unique_ptr<VoterLife> voter_;
};

TEST_F(StoredStateTest, BothStoresHoldEachStateByteForByte) {
  Begin();
  int bases = 0;
  for (int i = 0; i < 200; ++i) {
    voter_->Apply(changes_->Next());
    if (i % 23 == 0) {
      Restart();
    }
    for (const std::string& text : {voter_->Cache(), voter_->Data()}) {
      ASSERT_EQ(StateInText(text).SerializeAsString(), Truth()) << "change " << i;
    }
    bases += PartsInText(voter_->Cache()) == 1 ? 1 : 0;
    ASSERT_EQ(voter_->Cache(), voter_->Data());
  }
  EXPECT_GT(bases, 5);
  EXPECT_LT(bases, 100);
}

TEST_F(StoredStateTest, AStartGoesOnWithTheRowThatItFinds) {
  Begin();
  StoredState never_restarted;
  for (int i = 0; i < 15; ++i) {
    const auto command = changes_->Next();
    voter_->Apply(command);
    const auto delta = voter_->keeper->ChangesBetween(voter_->adopted - 1, voter_->adopted);
    const bool is_base = never_restarted.Write(changes_->state(), delta).size() > Truth().size();
    EXPECT_EQ(PartsInText(voter_->Cache()) == 1, is_base) << "change " << i;
    Restart();
  }
}

TEST_F(StoredStateTest, WhatWasAdoptedOutlivesAPowerLoss) {
  Begin();
  for (int life = 1; life <= 8; ++life) {
    for (int i = 0; i < life; ++i) {
      voter_->Apply(changes_->Next());
    }
    const uint64_t adopted = voter_->adopted;
    EXPECT_EQ(adopted, changes_->state().epoch());
    voter_->files->FailSyncs();
    voter_->Apply(changes_->Next());
    EXPECT_EQ(voter_->adopted, adopted);
    voter_->files->CutPower();
    voter_.reset();
    voter_ = std::make_unique<VoterLife>(folder_, ReplicaId(1));
    EXPECT_GE(voter_->adopted, adopted);
    voter_->Run();
  }
}

TEST_F(StoredStateTest, ChangesThatCameWhileTheDiskWasBusyAreAllStored) {
  Begin();
  for (int i = 0; i < 40; ++i) {
    voter_->disk.Pause();
    for (int waiting = 0; waiting <= i % 4; ++waiting) {
      voter_->Apply(changes_->Next());
    }
    if (i % 5 == 4) {  // and between them a state that came whole
      const auto command = changes_->Next();
      voter_->keeper->Offer(changes_->state());
      voter_->Apply(command);
      voter_->Apply(changes_->Next());
    }
    voter_->disk.Resume();
    voter_->Run();
    ASSERT_EQ(StateInText(voter_->Cache()).SerializeAsString(), Truth()) << "round " << i;
  }
}

TEST_F(StoredStateTest, AReplicaGoesOnFromASnapshotOfARow) {
  Begin();
  ChangeUntilThereAreDeltas();
  const TestFolder other_folder;
  VoterLife other(other_folder, ReplicaId(2));
  const auto chunk = voter_->data->ReadReplica(ReplicaId(1)).value()->Next().value();
  const auto staged = other.data->StageSnapshot(other.replica).value();
  ASSERT_TRUE(staged->Add(chunk.content).ok());
  ASSERT_TRUE(staged->Finish(chunk.stream_checksum).ok());
  ASSERT_TRUE(other.data->InstallSnapshot(*staged).ok());
  other.meta->RestoreCluster(other.Data());
  for (int i = 0; i < 20; ++i) {
    const auto command = changes_->Next();
    voter_->Apply(command);
    other.Apply(command);
    ASSERT_EQ(other.Data(), voter_->Data());
  }
  EXPECT_EQ(StateInText(other.Cache()).SerializeAsString(), Truth());
}

TEST_F(StoredStateTest, ADeltaThatDoesNotGoOnIsNamedAndNothingIsAppliedBehindIt) {
  Begin();
  StateRow row;
  voter_->Store(row.Begin(Truth()));
  const uint64_t epoch = changes_->state().epoch();
  (void)changes_->Next();
  const auto command = changes_->Next();
  const auto delta = DeltaOf(command, changes_->state()).value_or(internal::v1::ClusterDelta());
  voter_->Store(row.Append({delta.SerializeAsString()}));
  ClusterState state;
  const absl::Status read = StoredState::Read(voter_->Data(), &state).status();
  EXPECT_TRUE(absl::IsDataLoss(read));
  EXPECT_THAT(read.ToString(), ::testing::HasSubstr("change 1 of 1 does not go on from epoch " +
                                                    std::to_string(epoch)));
  Restart();
  std::string text;
  EXPECT_FALSE(voter_->meta->ApplyCluster(changes_->Next(), &text).ok());
  EXPECT_EQ(text, "");
}

}  // namespace
}  // namespace quorate
