#include "server/runtime/process_memory.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <vector>

namespace quorate {
namespace {

constexpr size_t kMiB = size_t{1} << 20;

void Write(const std::string& path, const std::string& text) {
  std::filesystem::create_directories(std::filesystem::path(path).parent_path());
  std::ofstream(path) << text;
}

TEST(ProcessMemoryTest, ResidentBytesFollowWhatIsTouched) {
  const size_t before = ResidentBytes();
  ASSERT_GT(before, kMiB);
  std::vector<char> touched(64 * kMiB, 'x');
  EXPECT_GE(ResidentBytes(), before + 48 * kMiB) << touched[kMiB];
}

TEST(ProcessMemoryTest, ThereIsAtLeastSomeMemory) { EXPECT_GT(AvailableMemoryBytes(), 64 * kMiB); }

TEST(ProcessMemoryTest, LowestControlGroupLimitCounts) {
  const std::string root = testing::TempDir() + "/process_memory_test";
  std::filesystem::remove_all(root);
  Write(root + "/pod/memory.max", "1000000\n");
  Write(root + "/pod/box/memory.max", "max\n");
  EXPECT_EQ(ControlGroupLimit(root, "0::/pod/box\n"), 1'000'000U);
  EXPECT_EQ(ControlGroupLimit(root, "0::/\n"), 0U);
  EXPECT_EQ(ControlGroupLimit(root, ""), 0U);
  EXPECT_EQ(ControlGroupLimit(root, "no colon\n"), 0U);
  // As a container sees it: its own group is the root, the path is the host's.
  Write(root + "/memory.max", "500000\n");
  EXPECT_EQ(ControlGroupLimit(root, "0::/of/the/host\n"), 500'000U);
  Write(root + "/pod/memory.high", "400000\n");
  EXPECT_EQ(ControlGroupLimit(root, "0::/pod/box\n"), 400'000U);
  // Version 1.
  Write(root + "/memory/a/memory.limit_in_bytes", "7000\n");
  EXPECT_EQ(ControlGroupLimit(root, "4:cpu:/a\n7:memory:/a\n"), 7000U);
  std::filesystem::remove_all(root);
}

TEST(ProcessMemoryTest, LowestQuotaOfProcessorsCountsRoundedUp) {
  const std::string root = testing::TempDir() + "/process_cores_test";
  Write(root + "/pod/cpu.max", "250000 100000\n");
  Write(root + "/pod/box/cpu.max", "max 100000\n");
  EXPECT_EQ(ControlGroupCores(root, "0::/pod/box\n"), 3U);
  EXPECT_EQ(ControlGroupCores(root, "0::/\n"), 0U);
  // Version 1.
  Write(root + "/cpu/a/cpu.cfs_quota_us", "50000\n");
  Write(root + "/cpu/a/cpu.cfs_period_us", "100000\n");
  Write(root + "/cpu/cpu.cfs_quota_us", "-1\n");
  Write(root + "/cpu/cpu.cfs_period_us", "100000\n");
  EXPECT_EQ(ControlGroupCores(root, "4:cpu,cpuacct:/a\n"), 1U);
  EXPECT_EQ(ControlGroupCores(root, "3:cpuset:/a\n4:cpu,cpuacct:/\n"), 0U);
  std::filesystem::remove_all(root);
}

TEST(ProcessMemoryTest, PagesAheadAreThereAndKeepTheirBytes) {
  auto* const memory = static_cast<char*>(
      mmap(nullptr, kMiB, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
  madvise(memory, kMiB, MADV_NOHUGEPAGE);
  const bool can_populate = madvise(memory, 0, MADV_POPULATE_WRITE) == 0;
  memory[kMiB / 2] = 'a';
  PagePrefaulter().Expect(memory + kMiB / 2, 10);
  const auto page = static_cast<size_t>(getpagesize());
  std::vector<unsigned char> resident(kMiB / page);
  EXPECT_EQ(mincore(memory, kMiB, resident.data()), 0);
  EXPECT_EQ(static_cast<size_t>(std::ranges::count(resident, 1)) * page,
            can_populate ? kMiB / 8 : page);
  EXPECT_EQ(memory[kMiB / 2], 'a');
  munmap(memory, kMiB);
}

}  // namespace
}  // namespace quorate
