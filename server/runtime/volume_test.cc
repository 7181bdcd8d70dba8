#include "server/runtime/volume.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>

namespace quorate {
namespace {

TEST(VolumeTest, TheProcessKnowsItsOwnVolumesOnly) {
  const VolumeSpace space = SpaceOfVolume(rocksdb::Env::Default(), testing::TempDir());
  EXPECT_GT(space.total_bytes, 0u);
  EXPECT_LE(space.free_bytes, space.total_bytes);
  EXPECT_EQ(SpaceOfVolume(nullptr, testing::TempDir() + "/no/such/folder").total_bytes, 0u);
  // A simulated disk must not be as full as the machine's.
  const rocksdb::EnvWrapper other(rocksdb::Env::Default());
  EXPECT_EQ(SpaceOfVolume(&other, testing::TempDir()).total_bytes, 0u);
}

}  // namespace
}  // namespace quorate
