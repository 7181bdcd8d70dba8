#include "server/options/connection_limits.h"

#include <gtest/gtest.h>

namespace quorate {
namespace {

TEST(ConnectionBoundsTest, AllPortsTogetherLeaveFilesToTheStore) {
  for (const size_t files : {256U, 1024U, 4096U, 1U << 20}) {
    const ConnectionLimits bounds = ConnectionLimitsFor(1'000'000, {.open_files = files});
    EXPECT_LE(bounds.clients + bounds.peers, files - files * 3 / 16) << files;
    EXPECT_GE(bounds.peers, 32U) << files;
  }
}

TEST(ConnectionBoundsTest, RedisPortSharesTheFilesOfClients) {
  const ConnectionLimits ample = ConnectionLimitsWithRedis(10'000, {.open_files = 65536});
  EXPECT_EQ(ample.clients, 10'000U);
  EXPECT_EQ(ample.redis, 10'000U);
  const ConnectionLimits scarce = ConnectionLimitsWithRedis(10'000, {.open_files = 4096});
  EXPECT_EQ(scarce.clients, 1024U);
  EXPECT_EQ(scarce.redis, 2048U);
}

TEST(ConnectionBoundsTest, MemoryBoundsThemWithTlsOnly) {
  ConnectionResources room{.open_files = size_t{1} << 20, .memory_bytes = size_t{1} << 30};
  EXPECT_EQ(ConnectionLimitsFor(10'000, room).clients, 10'000U);
  room.has_tls = true;
  EXPECT_EQ(ConnectionLimitsFor(10'000, room).clients, 896U);
  EXPECT_EQ(ConnectionLimitsFor(10'000, room).peers, 128U);
  room.memory_bytes = 0;
  EXPECT_EQ(ConnectionLimitsFor(10'000, room).clients, 10'000U);
}

}  // namespace
}  // namespace quorate
