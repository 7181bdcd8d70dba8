// Whole nodes on volumes of a size: what moves fills no disk, and goes on once there is room.
#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>

#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/state_lookup.h"
#include "server/runtime/volume.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

// A machine's environment, with a volume around its files.
class SizedEnv final : public rocksdb::EnvWrapper, public SizedVolumes {
 public:
  explicit SizedEnv(SimRuntime* machine) : EnvWrapper(&machine->env()), disk_(machine->disk()) {
    file_system_ = target()->GetFileSystem();
    system_clock_ = target()->GetSystemClock();
  }

  // So that `room` bytes more make it 80 % full.
  void LeaveRoom(int64_t room) { others_ = kTotal * 4 / 5 - room - OfFiles(); }
  [[nodiscard]] int64_t Room() const { return kTotal * 4 / 5 - others_ - OfFiles(); }

  [[nodiscard]] VolumeSpace SpaceAt(const std::string& /*folder*/) const override {
    return {.total_bytes = kTotal,
            .free_bytes = static_cast<uint64_t>(kTotal - others_ - OfFiles())};
  }

 private:
  static constexpr int64_t kTotal = 50 << 20;

  [[nodiscard]] int64_t OfFiles() const {
    int64_t bytes = 0;
    for (const std::string& path : disk_.Paths()) {
      const InodePtr file = disk_.Find(disk_.life(), path);
      bytes += file == nullptr ? 0 : static_cast<int64_t>(file->bytes.size());
    }
    return bytes;
  }

  const SimDisk& disk_;
  int64_t others_ = 0;
};

// A base before WholeNodes: they outlive the nodes.
struct SizedEnvs {
  std::map<uint32_t, std::unique_ptr<SizedEnv>> volumes;
};

// Four nodes, each with twelve of sixteen partitions. Without one of them each needs four more.
class DiskRoomTest : public testing::Test, protected SizedEnvs, protected WholeNodes {
 protected:
  static constexpr int kRoomKeys = 1024;
  static constexpr int64_t kRoomValueBytes = 4096;
  static constexpr int64_t kPartitionBytes = kRoomKeys * kRoomValueBytes / 16;

  DiskRoomTest() : WholeNodes(1, 4) {
    cluster_.replication().log_keep_bytes = 4096;
    cluster_.SetWriteBuffer(64 << 10);
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      SimRuntime& runtime = cluster_.machine(machine);
      volumes[machine] = std::make_unique<SizedEnv>(&runtime);
      const_cast<Runtime&>(runtime.runtime()).env = volumes[machine].get();
    }
    Found("rooms", 16);
  }

  int HeldBy(uint32_t machine, const std::string& keyspace = "rooms") {
    const auto view = cluster_.node(1)->cluster_view();
    const auto& partitions = view->keyspace(keyspace)->partitions();
    return static_cast<int>(std::count_if(
        partitions.begin(), partitions.end(),
        [&](const auto& at) { return ReplicaOn(NodeIdOf(machine), at.replicas()) != nullptr; }));
  }
  int HeldUp() {
    double sum = 0;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      sum += cluster_.machine(machine).runtime().metrics->Sum("quorate_partitions_held_up");
    }
    return static_cast<int>(sum);
  }
};

TEST_F(DiskRoomTest, WhatMovesFillsNoDiskAndGoesOnOnceThereIsRoom) {
  const std::string value(kRoomValueBytes, 'v');
  WriteKeys("rooms", kRoomKeys, value);
  scheduler_.RunFor(std::chrono::seconds(12));
  ASSERT_EQ(HeldBy(3), 12);
  volumes[3]->LeaveRoom(kPartitionBytes * 3 / 2);
  scheduler_.RunFor(std::chrono::seconds(2));
  const auto drained = Await<client::DrainNodeResult>(
      [&](auto done) { client_.core().DrainNode(IdOf(4), false, {}, done); });
  ASSERT_TRUE(drained.ok()) << drained.status;
  int64_t least_room = volumes[3]->Room();
  for (int tenths = 0; tenths < 300; ++tenths) {
    scheduler_.RunFor(std::chrono::milliseconds(100));
    least_room = std::min(least_room, volumes[3]->Room());
  }
  EXPECT_GE(least_room, 0);
  EXPECT_EQ(HeldBy(1) + HeldBy(2), 32) << "what has room is not held up";
  EXPECT_GT(HeldBy(3), 12);
  EXPECT_GT(HeldBy(4), 0);
  EXPECT_EQ(HeldUp(), HeldBy(4));

  volumes[3]->LeaveRoom(kPartitionBytes * 8);
  scheduler_.RunFor(std::chrono::seconds(15));
  EXPECT_EQ(HeldBy(4), 0);
  EXPECT_EQ(HeldUp(), 0);
  ExpectKeys("rooms", 32, value);
}

TEST_F(DiskRoomTest, ANewKeyspaceAvoidsAFullDiskAndIsMadeWhereAllAreFull) {
  volumes[2]->LeaveRoom(-(2 << 20));
  scheduler_.RunFor(std::chrono::seconds(2));
  CreateKeyspace("beside", 4);
  for (auto& [machine, volume] : volumes) {
    volume->LeaveRoom(-(2 << 20));
  }
  scheduler_.RunFor(std::chrono::seconds(2));
  CreateKeyspace("among", 4);
  scheduler_.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(HeldBy(2, "beside"), 0);
  EXPECT_GE(HeldBy(2, "among"), 3);
}

TEST_F(DiskRoomTest, ANewKeyspaceAvoidsAFailedStore) {
  cluster_.machine(4).disk().SetWriteError(DiskError::kNoSpace);
  for (int key = 0; key < 32; ++key) {
    (void)Write("rooms", KeyOf(key), "some of them meet that disk");
  }
  scheduler_.RunFor(std::chrono::seconds(2));
  ASSERT_FALSE(cluster_.node(4)->health().ready());
  CreateKeyspace("beside", 4);
  scheduler_.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(HeldBy(4, "beside"), 0);
}

}  // namespace
}  // namespace quorate::sim
