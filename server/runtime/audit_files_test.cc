#include "server/runtime/audit_files.h"

#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "common/testing/manual_loops.h"

namespace {
int syncs_done = 0;
bool syncs_fail = false;
}  // namespace

// It replaces the C library's in this program, since a sync leaves no other trace.
extern "C" int fdatasync(int fildes) {
  if (syncs_fail) {
    errno = EIO;
    return -1;
  }
  ++syncs_done;
  return static_cast<int>(syscall(SYS_fdatasync, fildes));
}

namespace quorate {
namespace {

class AuditFilesTest : public testing::Test {
 protected:
  AuditFilesTest() {
    syncs_done = 0;
    syncs_fail = false;
  }
  ~AuditFilesTest() override { std::filesystem::remove_all(folder_); }

  [[nodiscard]] std::string TextOf(const std::string& name) const {
    std::ifstream file(folder_ + "/" + name);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  void Write(AuditKind kind, const std::string& line) {
    files_.Append(kind, line, nullptr);
    scheduler_.RunDue();
  }
  [[nodiscard]] double Lost() const { return metrics_.Sum("quorate_audit_lines_lost_total"); }

  const std::string folder_ = testing::TempDir() + "audit-" + std::to_string(getpid());
  ManualScheduler scheduler_;
  ManualLoop writer_{&scheduler_};
  ManualLoop timers_{&scheduler_};
  MetricsRegistry metrics_;
  AuditFiles files_{
      {.folder = folder_, .file_bytes_max = 10, .old_files_max = 1, .waiting_bytes_max = 8},
      {.clock = &scheduler_, .writer = &writer_, .timers = &timers_, .metrics = &metrics_}};
};

TEST_F(AuditFilesTest, EachKindIsRotatedByItself) {
  Write(AuditKind::kAdmin, "{%v}");
  for (const char* line : {"first.", "second", "third."}) {
    Write(AuditKind::kData, line);
  }
  EXPECT_EQ(TextOf("admin.jsonl"), "{%v}\n");
  EXPECT_EQ(TextOf("data.1.jsonl") + TextOf("data.jsonl") + TextOf("data.2.jsonl"),
            "second\nthird.\n");
  EXPECT_EQ(std::filesystem::status(folder_).permissions(), std::filesystem::perms::owner_all);
}

TEST_F(AuditFilesTest, ASlowDiskLosesLinesOfTheKindThatFloodsAndCountsThem) {
  for (int i = 0; i < 5; ++i) {
    files_.Append(AuditKind::kData, "data", nullptr);
  }
  Write(AuditKind::kAdmin, "admin");
  EXPECT_EQ(TextOf("admin.jsonl"), "admin\n");
  EXPECT_EQ(Lost(), 3);
}

TEST_F(AuditFilesTest, AWaiterGoesOnOnceItsLineIsSynced) {
  Write(AuditKind::kData, "data");
  std::string seen;
  for (const char* line : {"first.", "second"}) {  // the second rotates the file
    files_.Append(AuditKind::kAdmin, line,
                  [&] { seen += std::to_string(syncs_done) + TextOf("admin.jsonl"); });
  }
  scheduler_.RunDue();
  EXPECT_EQ(seen, "1first.\n2second\n");
  EXPECT_EQ(Lost(), 0);
  EXPECT_EQ(scheduler_.waiting(), 0U);
}

TEST_F(AuditFilesTest, AHungDiskHoldsAWaiterForALimitedTimeAndIsCounted) {
  int answers = 0;
  writer_.Pause();
  files_.Append(AuditKind::kAdmin, "fills it", [&] { ++answers; });
  files_.Append(AuditKind::kAdmin, "dropped", [&] { ++answers; });
  scheduler_.RunFor(AuditFileOptions().sync_wait_max - std::chrono::milliseconds(1));
  EXPECT_EQ(answers, 1);
  scheduler_.RunFor(std::chrono::milliseconds(2));
  EXPECT_EQ(answers, 2);
  writer_.Resume();
  scheduler_.RunDue();
  EXPECT_EQ(TextOf("admin.jsonl"), "fills it\n");
  EXPECT_EQ(answers, 2);
  EXPECT_EQ(Lost(), 2);
}

TEST_F(AuditFilesTest, AFailedSyncIsCountedAndHoldsNobody) {
  syncs_fail = true;
  bool is_answered = false;
  files_.Append(AuditKind::kAdmin, "admin", [&] { is_answered = true; });
  scheduler_.RunDue();
  EXPECT_TRUE(is_answered);
  EXPECT_EQ(Lost(), 1);
}

TEST_F(AuditFilesTest, GoesOnWhenItCanWriteAgain) {
  std::ofstream(folder_) << "in the way";
  EXPECT_FALSE(files_.Prepare().ok());
  Write(AuditKind::kAdmin, "lost");
  std::filesystem::remove(folder_);
  ASSERT_TRUE(files_.Prepare().ok());
  std::ofstream(folder_ + "/admin.jsonl") << "cu";
  Write(AuditKind::kAdmin, "kept");
  EXPECT_EQ(TextOf("admin.jsonl"), "cu\nkept\n");
  EXPECT_EQ(Lost(), 1);
}

}  // namespace
}  // namespace quorate
