#ifndef SERVER_STORAGE_FAKE_VOLUME_H_
#define SERVER_STORAGE_FAKE_VOLUME_H_

#include <rocksdb/env.h>

#include <atomic>
#include <cstdint>
#include <string>

#include "server/runtime/disk_state.h"
#include "server/runtime/runtime.h"
#include "server/runtime/volume.h"

namespace quorate {

// Real files, on a volume whose free space the test sets.
struct FakeVolume final : rocksdb::EnvWrapper, SizedVolumes {
  static constexpr uint64_t kUnit = DiskUnitFor(0);

  FakeVolume() : EnvWrapper(Default()) {}
  [[nodiscard]] VolumeSpace SpaceAt(const std::string& /*directory*/) const override {
    return {.total_bytes = kDiskUnitsInCapacity * kUnit, .free_bytes = free_units * kUnit};
  }
  // Returns what a DiskSpace on this volume needs.
  Runtime RuntimeWith(Clock* clock, Executor* loop) {
    Runtime runtime;
    runtime.clock = clock;
    runtime.log_writer = runtime.background = loop;
    runtime.env = this;
    return runtime;
  }

  std::atomic<uint64_t> free_units = kDiskUnitsInCapacity;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_FAKE_VOLUME_H_
