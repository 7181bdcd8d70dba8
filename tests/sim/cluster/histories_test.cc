// Cluster states of another history: of a data folder that went back in time, and of a meta group
// that was recovered (RecoverCluster).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/cluster/state/state_lookup.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

constexpr int kHistoryKeys = 24;

class Histories : protected WholeNodes {
 protected:
  // By path; nothing: a folder.
  using FolderCopy = std::map<std::string, std::optional<std::string>>;

  Histories(uint64_t seed, uint32_t machines, uint32_t replicas) : WholeNodes(seed, machines) {
    const absl::Status founded =
        FoundCluster(&scheduler_, &cluster_, &client_, "old", EightOf(replicas));
    EXPECT_TRUE(founded.ok()) << founded;
    WriteKeys("old", kHistoryKeys, "o");
    scheduler_.RunFor(seconds(5));  // the meta group grows
  }

  static client::Policy EightOf(uint32_t replicas) {
    client::Policy policy;
    policy.replicas = replicas;
    policy.partitions = 8;
    return policy;
  }
  absl::Status Create(const std::string& name, uint32_t replicas) {
    return Await<client::CreateKeyspaceResult>([&](auto done) {
             client_.core().CreateKeyspace(name, EightOf(replicas), {.timeout = seconds(10)}, done);
           })
        .status;
  }
  const internal::v1::ClusterState& StateOn(uint32_t machine) {
    return cluster_.node(machine)->cluster_view()->state();
  }
  std::string NotReady(uint32_t machine) {
    std::string text;
    for (const auto& cause : cluster_.node(machine)->readiness().causes) {
      text += cause.what + ": " + cause.fix + "\n";
    }
    return text;
  }
  uint64_t RecordsOn(uint32_t machine, const std::string& keyspace) {
    uint64_t records = 0;
    for (const client::ReplicaStatus& replica : ReplicasOn(machine, keyspace)) {
      records += replica.records;
    }
    return records;
  }
  void Kill(uint32_t machine) { cluster_.Crash(machine, CrashKind::kPowerLoss); }
  void Boot(uint32_t machine) {
    ASSERT_TRUE(cluster_.Start(machine).ok());
    scheduler_.RunFor(seconds(6));
  }
  void Restart(uint32_t machine) {
    Kill(machine);
    Boot(machine);
  }

  FolderCopy CopyFolder(uint32_t machine) {
    Kill(machine);
    FolderCopy copy;
    for (const std::string& path : cluster_.machine(machine).disk().Paths()) {
      copy[path] = cluster_.machine(machine).disk().Contents(path);
    }
    Boot(machine);
    return copy;
  }
  // The node is down afterwards.
  void PutBack(uint32_t machine, const FolderCopy& copy) {
    Kill(machine);
    SimDisk& disk = cluster_.machine(machine).disk();
    cluster_.machine(machine).Restart();
    disk.Empty(cluster_.machine(machine).data_directory());
    for (const auto& [path, bytes] : copy) {
      InodePtr file;
      if (!bytes) {
        disk.MakeDurableDirectory(path);
      } else if (disk.Create(disk.life(), path, &file) == DiskError::kOk) {
        disk.SetContents(path, *bytes);
        disk.SyncDirectory(disk.life(), SimDisk::ParentOf(path));
      }
    }
  }
};

// Method: of two nodes the first is the meta group's only voter. Its folder is copied, a keyspace
// is made and written, and the copy is put back. Oracle: what node 2 has of that keyspace stays.
class OldCopyTest : public testing::Test, protected Histories {
 protected:
  OldCopyTest() : Histories(1, 2, 1) {
    const FolderCopy copy = CopyFolder(1);
    EXPECT_TRUE(Create("new", 1).ok());
    WriteKeys("new", kHistoryKeys, "n");
    records_ = RecordsOn(2, "new");
    EXPECT_GT(records_, 0u);
    epoch_ = StateOn(2).epoch();
    PutBack(1, copy);
  }
  void ExpectNothingDeleted() {
    EXPECT_NE(FindKeyspace(StateOn(2), "new"), nullptr);
    EXPECT_EQ(RecordsOn(2, "new"), records_);
  }
  void ExpectBackByRecovery() {
    const auto recovered = RecoverAt(2);
    ASSERT_TRUE(recovered.ok()) << recovered.status;
    scheduler_.RunFor(seconds(5));
    EXPECT_EQ(StateOn(1).SerializeAsString(), StateOn(2).SerializeAsString());
    EXPECT_TRUE(Create("newer", 1).ok());
    ExpectNothingDeleted();
  }

  uint64_t records_ = 0;
  uint64_t epoch_ = 0;
};

TEST_F(OldCopyTest, AnOnlyVoterThatHearsOfWhatItLostChangesNothing) {
  Boot(1);
  Restart(1);
  Restart(2);
  EXPECT_FALSE(Create("forked", 1).ok());
  EXPECT_LE(StateOn(1).epoch(), epoch_);
  EXPECT_EQ(StateOn(2).epoch(), epoch_);
  EXPECT_THAT(NotReady(1), HasSubstr("went back in time"));
  ExpectNothingDeleted();
  ExpectBackByRecovery();
}

TEST_F(OldCopyTest, WhatItChangedWhileItWasAloneConvincesNobody) {
  Kill(2);
  Boot(1);
  while (StateOn(1).epoch() <= epoch_ + 1 && !HasFailure()) {
    Restart(1);
  }
  Boot(2);
  EXPECT_EQ(StateOn(2).epoch(), epoch_);
  EXPECT_THAT(NotReady(1), HasSubstr("another history"));
  ExpectNothingDeleted();
  ExpectBackByRecovery();
}

TEST_F(OldCopyTest, NorDoesAKeyspaceThatGotTheSameNumbersAndThatStaysToo) {
  Kill(2);
  Boot(1);
  ASSERT_TRUE(Create("forked", 1).ok());
  ASSERT_TRUE(Create("forked-too", 1).ok());
  WriteKeys("forked", kHistoryKeys, "f");
  Boot(2);
  ExpectNothingDeleted();
  ASSERT_TRUE(RecoverAt(2).ok());
  scheduler_.RunFor(seconds(5));
  ExpectNothingDeleted();
  EXPECT_THAT(NotReady(1), HasSubstr("gave this node partition 0 of forked"));
  EXPECT_EQ(RecordsOn(1, "forked"), static_cast<uint64_t>(kHistoryKeys));
}

class LostMetaGroupTest : public testing::TestWithParam<uint64_t>, protected Histories {
 protected:
  LostMetaGroupTest() : Histories(GetParam(), 3, 3) {
    EXPECT_EQ(StateOn(1).meta_replicas_size(), 3);
    scheduler_.RunFor(seconds(10));  // and goes quiet
  }
  bool AllHoldOneState() {
    return scheduler_.RunUntilTrue(
        [&] {
          return StateOn(1).meta_replicas_size() == 3 && StateOn(1).meta_coming().empty() &&
                 StateOn(1).SerializeAsString() == StateOn(2).SerializeAsString() &&
                 StateOn(1).SerializeAsString() == StateOn(3).SerializeAsString();
        },
        seconds(30));
  }
  void KillAllButSurvivor() { CrashAll(CrashKind::kPowerLoss, /*but=*/survivor_); }

  // The leader, and each follower.
  const uint32_t survivor_ = static_cast<uint32_t>(GetParam());
  const uint32_t second_ = 1 + survivor_ % 3;
  const uint32_t third_ = 1 + second_ % 3;
};

TEST_P(LostMetaGroupTest, IsNotRecoveredWhileItHasAMajority) {
  Kill(second_);
  scheduler_.RunFor(seconds(5));
  EXPECT_THAT(std::string(RecoverAt(survivor_).status.message()), HasSubstr("is not lost"));
  EXPECT_EQ(StateOn(survivor_).line(), 0u);
}

TEST_P(LostMetaGroupTest, GoesOnFromOneNodeAndGrowsOnNewOnes) {
  const uint64_t lost[] = {IdOf(second_), IdOf(third_)};
  KillAllButSurvivor();
  scheduler_.RunFor(seconds(4));
  const auto recovered = RecoverAt(survivor_);
  ASSERT_TRUE(recovered.ok()) << recovered.status;
  EXPECT_THAT(recovered.missing_nodes, testing::UnorderedElementsAreArray(lost));
  const auto again = RecoverAt(survivor_);
  EXPECT_TRUE(again.ok() && !again.changed && again.line == 1) << again.status;
  RecoverPartitionsAt(survivor_, "old");
  ExpectKeys("old", kHistoryKeys, "o");
  for (const uint64_t node : lost) {
    const auto removed = Await<client::DrainNodeResult>(
        [&](auto done) { client_.core().RemoveNode(node, {.timeout = seconds(20)}, done); });
    ASSERT_TRUE(removed.ok()) << removed.status;
  }
  ASSERT_TRUE(cluster_.Replace(second_).ok());
  ASSERT_TRUE(cluster_.Replace(third_).ok());
  scheduler_.RunFor(seconds(30));
  ASSERT_TRUE(AllHoldOneState());
  Kill(survivor_);
  scheduler_.RunFor(seconds(4));
  ExpectKeys("old", kHistoryKeys, "o");
  EXPECT_TRUE(Create("new", 1).ok()) << "the new voters have the state";
}

TEST_P(LostMetaGroupTest, VotersThatWereOnlyAwayFollowThoughTheyMadeChanges) {
  network_.Isolate(SimCluster::AddressOf(survivor_));
  Restart(second_);
  network_.HealAll();
  network_.CutBothWays(SimCluster::AddressOf(survivor_), SimCluster::AddressOf(second_));
  network_.CutBothWays(SimCluster::AddressOf(survivor_), SimCluster::AddressOf(third_));
  ASSERT_GT(StateOn(second_).epoch(), StateOn(survivor_).epoch());
  ASSERT_TRUE(RecoverAt(survivor_).ok());
  network_.HealAll();
  scheduler_.RunFor(seconds(5));
  ASSERT_TRUE(AllHoldOneState());
  EXPECT_EQ(StateOn(second_).line(), 1u);
  ExpectKeys("old", kHistoryKeys, "o");
  EXPECT_TRUE(Create("new", 3).ok());
}

TEST_P(LostMetaGroupTest, WhatOnlyTheLostChangesMadeIsKeptAndASecondRecoveryGoesOnFromIt) {
  Kill(survivor_);
  scheduler_.RunFor(seconds(5));
  ASSERT_TRUE(Create("unseen", 1).ok());
  WriteKeys("unseen", kHistoryKeys, "u");
  KillAllButSurvivor();
  Boot(survivor_);
  ASSERT_TRUE(RecoverAt(survivor_).ok());
  StartAll();
  scheduler_.RunFor(seconds(40));
  EXPECT_THAT(NotReady(second_), HasSubstr("of unseen"));
  EXPECT_EQ(StateOn(survivor_).meta_coming_size(), 0) << "they are no targets";
  const auto second = RecoverAt(second_);
  ASSERT_TRUE(second.ok()) << second.status;
  EXPECT_EQ(second.line, 2u);
  scheduler_.RunFor(seconds(5));
  ASSERT_TRUE(AllHoldOneState());
  ExpectKeys("unseen", kHistoryKeys, "u");
  ExpectKeys("old", kHistoryKeys, "o");
}

INSTANTIATE_TEST_SUITE_P(Survivors, LostMetaGroupTest, testing::Values(1, 2, 3));

// Method: a move reaches the group's log but cannot be finished, and the cluster is recovered at
// the one node that never heard of it. Oracle: the group gets the voters that the state names.
class LostMoveTest : public testing::Test, protected Histories {
 protected:
  LostMoveTest() : Histories(1, 5, 3) { scheduler_.RunFor(seconds(10)); }

  uint32_t MachineOf(uint64_t node) {
    uint32_t machine = 1;
    while (IdOf(machine) != node) {
      ++machine;
    }
    return machine;
  }
  std::vector<uint64_t> VotersOn(uint32_t machine) {
    for (const client::ReplicaStatus& replica : ReplicasOn(machine, "old")) {
      if (replica.partition == 0) {
        return replica.voters;
      }
    }
    return {};
  }
};

TEST_F(LostMoveTest, TheGroupGoesBackToTheVotersThatTheStateNames) {
  const kv::v1::PartitionPlacement placement = StateOn(1).keyspaces(0).partitions(0);
  const uint64_t from = placement.replicas(2).node_id();
  uint64_t to = 1;
  while (ReplicaOn(NodeId(to), placement.replicas()) != nullptr) {
    ++to;
  }
  const uint32_t stays = MachineOf(placement.replicas(0).node_id());
  const uint32_t leaves = MachineOf(from);
  const uint32_t comes = MachineOf(to);
  const std::vector<uint64_t> voters = VotersOn(stays);
  Kill(leaves);
  scheduler_.RunFor(seconds(4));
  const auto moved = Await<client::MovePartitionResult>([&](auto done) {
    client_.core().MovePartition(
        {.keyspace = "old", .partition = 0, .from_node = from, .to_node = to}, false, {}, done);
  });
  ASSERT_TRUE(moved.ok()) << moved.status;
  scheduler_.RunFor(seconds(5));
  ASSERT_NE(VotersOn(stays), voters);
  WriteKeys("old", kHistoryKeys, "since");
  CrashAll(CrashKind::kPowerLoss);
  Boot(leaves);
  ASSERT_TRUE(RecoverAt(leaves).ok());
  StartAll();
  Kill(comes);
  scheduler_.RunFor(seconds(20));
  EXPECT_EQ(VotersOn(stays), voters);
  EXPECT_EQ(VotersOn(leaves), voters);
  ExpectKeys("old", kHistoryKeys, "since");
}

class RecoveryCrashTest : public testing::TestWithParam<uint64_t>, protected Histories {
 protected:
  RecoveryCrashTest() : Histories(1, 3, 3) {}
};

// Method: power is lost at the n-th change of the disk from when the recovery is asked for. Oracle:
// after a start a repeat ends it, on the same line.
TEST_P(RecoveryCrashTest, ARepeatEndsWhatAPowerLossCutShort) {
  CrashAll(CrashKind::kPowerLoss, /*but=*/2);
  scheduler_.RunFor(seconds(5));
  cluster_.machine(2).ArmCrashAtDiskOperation(GetParam());
  scheduler_.SetAfterEvent([this] { cluster_.CollectArmedCrashes(); });
  RecoverAt(2);
  scheduler_.SetAfterEvent(nullptr);
  ASSERT_FALSE(cluster_.IsRunning(2)) << "the recovery has fewer steps";
  Boot(2);
  const auto recovered = RecoverAt(2);
  ASSERT_TRUE(recovered.ok()) << recovered.status;
  EXPECT_EQ(recovered.line, 1u);
  EXPECT_TRUE(Create("new", 1).ok());
  EXPECT_NE(FindKeyspace(StateOn(2), "old"), nullptr);
}

INSTANTIATE_TEST_SUITE_P(Steps, RecoveryCrashTest, testing::Range<uint64_t>(1, 13));

}  // namespace
}  // namespace quorate::sim
