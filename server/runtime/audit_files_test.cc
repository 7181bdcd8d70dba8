#include "server/runtime/audit_files.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "common/testing/manual_loops.h"

namespace quorate {
namespace {

class AuditFilesTest : public testing::Test {
 protected:
  ~AuditFilesTest() override { std::filesystem::remove_all(folder_); }

  [[nodiscard]] std::string TextOf(const std::string& name) const {
    std::ifstream file(folder_ + "/" + name);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  void Write(AuditKind kind, const std::string& line) {
    files_.Append(kind, line);
    scheduler_.RunDue();
  }
  [[nodiscard]] double Lost() const { return metrics_.Sum("quorate_audit_lines_lost_total"); }

  const std::string folder_ = testing::TempDir() + "audit-" + std::to_string(getpid());
  ManualScheduler scheduler_;
  ManualLoop writer_{&scheduler_};
  MetricsRegistry metrics_;
  AuditFiles files_{
      {.folder = folder_, .file_bytes_max = 10, .old_files_max = 1, .waiting_bytes_max = 8},
      &writer_,
      &metrics_};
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
    files_.Append(AuditKind::kData, "data");
  }
  Write(AuditKind::kAdmin, "admin");
  EXPECT_EQ(TextOf("admin.jsonl"), "admin\n");
  EXPECT_EQ(Lost(), 3);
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
