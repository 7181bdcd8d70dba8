#include "server/options/node_size.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "server/options/kvd_options.h"

namespace quorate {
namespace {

constexpr size_t kGibibyte = size_t{1} << 30;

// Returns workers, gRPC threads and compaction jobs, and then cache and write buffer in MiB.
std::array<size_t, 5> SizeWith(std::vector<std::string> flags, const MachineSize& machine) {
  flags.insert(flags.end(), {"--data-dir", "/data"});
  const NodeSize size = SizeNode(ParseKvdOptions(flags, {}, "", "").value().options, machine);
  return {size.workers, size.grpc_threads, size.compaction_jobs, size.cache_bytes >> 20,
          size.write_buffer_bytes >> 20};
}

TEST(NodeSizeTest, FollowsTheMachineUnlessOptionsAreGiven) {
  using Size = std::array<size_t, 5>;
  const MachineSize large{32, 128 * kGibibyte};
  EXPECT_EQ(SizeWith({}, {1, kGibibyte / 8}), (Size{1, 1, 1, 8, 2}));
  EXPECT_EQ(SizeWith({}, {2, 2 * kGibibyte}), (Size{1, 1, 1, 256, 64}));
  EXPECT_EQ(SizeWith({}, large), (Size{10, 8, 8, 18336, 256}));
  EXPECT_EQ(SizeWith({}, {256, 2 * kGibibyte}), (Size{16, 16, 8, 256, 65}));
  EXPECT_EQ(SizeWith({"--memory-limit-bytes", "0"}, large), SizeWith({}, large));
  EXPECT_EQ(SizeWith({"--cores", "2", "--memory-limit-bytes", "1GiB"}, large),
            (Size{1, 1, 1, 192, 46}));
  EXPECT_EQ(SizeWith({"--workers", "2", "--grpc-threads", "3", "--cache-bytes", "0"}, large),
            (Size{2, 3, 8, 0, 128}));
}

TEST(NodeSizeTest, CacheThatWouldStopAllWritesIsLowered) {
  const auto cache_within = [](const char* limit) {
    return SizeWith({"--cache-bytes", "1GiB", "--memory-limit-bytes", limit}, {2, kGibibyte})[3];
  };
  EXPECT_EQ(cache_within("0"), 1024);
  EXPECT_EQ(cache_within("2GiB"), 1024);
  EXPECT_EQ(cache_within("1GiB"), 468);
  EXPECT_EQ(cache_within("128MiB"), 8);
  const std::vector<std::string> flags = {"--data-dir", "/data", "--cache-bytes", "1GiB"};
  const KvdOptions options = ParseKvdOptions(flags, {}, "", "").value().options;
  const auto settings = SettingsOf(options, SizeNode(options, {1, kGibibyte / 8}));
  EXPECT_EQ(std::ranges::find(settings, "cache-bytes", &KvdSetting::name)->value, "8MiB");
}

TEST(NodeSizeTest, CacheAndWriteBuffersLeaveRoomBelowTheLimit) {
  for (size_t memory = kGibibyte / 4; memory < 4096 * kGibibyte; memory += memory / 8) {
    const NodeSize size = SizeNode({}, {64, memory});
    EXPECT_LE(size.cache_bytes + 7 * size.write_buffer_bytes, size.memory_limit_bytes / 100 * 52)
        << memory;
  }
}

}  // namespace
}  // namespace quorate
