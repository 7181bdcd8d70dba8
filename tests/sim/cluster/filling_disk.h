#ifndef TESTS_SIM_CLUSTER_FILLING_DISK_H_
#define TESTS_SIM_CLUSTER_FILLING_DISK_H_

#include <string>

#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "tests/sim/cluster/operated_nodes.h"

namespace quorate::sim {

// Three nodes on small disks. No write of theirs may fail for lack of space.
class FillingDiskTest : public ::testing::TestWithParam<client::Replication>,
                        protected OperatedNodes {
 protected:
  static constexpr uint64_t kDiskBytes = 24 << 20;
  static constexpr size_t kValueBytes = 32 << 10;

  FillingDiskTest() : OperatedNodes(/*seed=*/72, /*nodes=*/3) {
    cluster_.SetReclaims(true);
    for (uint32_t machine = 1; machine <= 3; ++machine) {
      Disk(machine).SetSize(kDiskBytes);
    }
    FoundWith({.replication = GetParam(), .replicas = 3, .partitions = 4, .atomic = false});
    CreateKeyspace("config", 1);
    WriteKeys("config", 4, "v");
    scheduler_.RunFor(5 * kSecond);
  }
  void TearDown() override {
    for (uint32_t machine = 1; machine <= 3; ++machine) {
      EXPECT_EQ(Disk(machine).counts().writes_without_space, 0) << machine;
    }
  }

  SimDisk& Disk(uint32_t machine) { return cluster_.machine(machine).disk(); }
  void OnApplyLoops(void (SimExecutor::*call)(), uint32_t first_machine = 1) {
    for (uint32_t machine = first_machine; machine <= 3; ++machine) {
      if (cluster_.IsRunning(machine)) {
        for (Executor* const loop : cluster_.machine(machine).runtime().apply) {
          (dynamic_cast<SimExecutor&>(*loop).*call)();
        }
      }
    }
  }
  client::WriteResult PutLarge(int key) {
    return Write(kExpiring, KeyOf(key), std::string(kValueBytes, 'v'));
  }
  // Returns how many values were stored. They must leave an eighth of the disk.
  int Fill() {
    int stored = 0;
    while (stored * kValueBytes < kDiskBytes * 7 / 8 && PutLarge(stored).ok()) {
      ++stored;
    }
    EXPECT_GT(stored * kValueBytes, kDiskBytes * 6 / 10);
    const client::WriteResult refused = PutLarge(stored);
    EXPECT_EQ(refused.outcome, client::Outcome::kNotDone);
    EXPECT_EQ(DetailOf(refused.status).value_or(kv::v1::ErrorDetail()).field(), "disk")
        << refused.status;
    return stored;
  }
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_FILLING_DISK_H_
