#include "tools/kvctl/backup/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "tools/kvctl/backup/file_names.h"

namespace quorate::kvctl {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

absl::Time Day(int number) { return absl::UnixEpoch() + absl::Hours(24) * number; }

// A backup that began on that day, with a snapshot on each day up to `last`.
Backup BackupOfDays(FileStore& store, int first, int last) {
  Manifest manifest;
  manifest.set_format(kBackupFormat);
  const std::string text = ManifestText(manifest);
  Backup backup{.name = BackupName(Day(first), 0)};
  for (int day = first; day <= last; ++day) {
    backup.manifests.push_back(ManifestName(Day(day), text));
    EXPECT_TRUE(store.Put(PathIn(backup.name, backup.manifests.back()), text).ok());
  }
  return backup;
}

std::vector<int64_t> PrunedDays(const Retention& retention, absl::Time now = Day(100)) {
  std::string directory = testing::TempDir() + "catalog-XXXXXX";
  const auto store = OpenDirectory(mkdtemp(directory.data()));
  const std::vector<Backup> backups{BackupOfDays(*store, 1, 1), BackupOfDays(*store, 2, 9),
                                    BackupOfDays(*store, 10, 10), BackupOfDays(*store, 20, 20),
                                    BackupOfDays(*store, 99, 0)};
  std::vector<int64_t> days;
  const auto unwanted = BackupsToPrune(*store, backups, retention, now);
  for (const Backup& backup : unwanted.value()) {
    days.push_back((TimeInName(backup.name) - Day(0)) / absl::Hours(24));
  }
  std::filesystem::remove_all(directory);
  return days;
}

TEST(CatalogTest, PruningKeepsTheNewestAndWhatATimeNeeds) {
  EXPECT_THAT(PrunedDays({}), ElementsAre(1, 2, 10));
  EXPECT_THAT(PrunedDays({.keep = 3}), ElementsAre(1));
  EXPECT_THAT(PrunedDays({.keep_from = Day(50)}), ElementsAre(1, 2, 10));
  EXPECT_THAT(PrunedDays({.keep_from = Day(15)}), ElementsAre(1, 2));
  EXPECT_THAT(PrunedDays({.keep_from = Day(5)}), ElementsAre(1));
  EXPECT_THAT(PrunedDays({.keep_from = Day(0)}), IsEmpty());
  EXPECT_THAT(PrunedDays({.keep = 9}, Day(101)), ElementsAre(99)) << "it was abandoned";
}

TEST(CatalogTest, NamesCannotLeaveTheBackup) {
  for (const char* name : {"../x", "/x", "records-../x", "records-a/b", "", "manifest-.json",
                           "manifest-../../../../../../.-0123456789abcdef.json"}) {
    EXPECT_FALSE(IsRecordsName(name) || IsManifestName(name) || IsBackupName(name)) << name;
  }
  EXPECT_TRUE(IsRecordsName(RecordsName("..", Sha256Of(""))));
  EXPECT_TRUE(IsManifestName(ManifestName(Day(1), "")));
}

}  // namespace

}  // namespace quorate::kvctl
