#include "tools/kvctl/backup/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/retention.h"
#include "tools/kvctl/backup/snapshot_choice.h"

namespace quorate::kvctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

absl::Time Day(int number) { return absl::UnixEpoch() + absl::Hours(24) * number; }
int64_t DayOf(const std::string& name) { return (TimeInName(name) - Day(0)) / absl::Hours(24); }

// A backup with a snapshot on each day. Each letter is a keyspace, a capital one that has failed,
// and "q" is a quorum keyspace.
struct MadeUp {
  int first_day = 0;
  std::vector<std::string> days{"a"};
  std::string cluster = "aa";
  std::string named{};
  std::string excluded{};
};

class CatalogTest : public ::testing::Test {
 protected:
  ~CatalogTest() override { std::filesystem::remove_all(directory_); }

  // Returns the path of the last manifest.
  std::string Add(const MadeUp& made) {
    const std::string backup = BackupName(Day(made.first_day), 0);
    Manifest manifest;
    manifest.set_cluster_id(made.cluster);
    for (const char letter : made.named) {
      manifest.add_names(std::string(1, letter));
    }
    made.excluded.empty() ? void() : manifest.add_excluded(made.excluded);
    int day = made.first_day;
    for (const std::string& letters : made.days) {
      manifest.set_time(TimeText(Day(day)));
      manifest.clear_keyspaces();
      for (const char letter : letters) {
        SavedKeyspace& saved = *manifest.add_keyspaces();
        saved.set_name(std::string(1, static_cast<char>(letter | ' ')));
        saved.set_failure(letter < 'a' ? "it is down" : "");
        saved.set_full(day == made.first_day);
        saved.set_copied_bytes(1);
        saved.set_scanned_from(TimeText(Day(made.first_day)));
        saved.mutable_policy()->set_partitions(1);
        saved.mutable_policy()->set_replication(saved.name() == "q" ? kv::v1::REPLICATION_QUORUM
                                                                    : kv::v1::REPLICATION_RAFT);
        saved.add_partitions()->set_keys_done(true);
      }
      const std::string text = ManifestText(manifest).value();
      manifest.set_previous(ManifestName(Day(day++), text));
      EXPECT_TRUE(store_->Put(PathIn(backup, manifest.previous()), text).ok());
    }
    return PathIn(backup, manifest.previous());
  }
  std::vector<int64_t> Pruned(const Retention& retention, int today = 100) {
    std::vector<int64_t> days;
    const PrunePlan plan = PlanPruning(*store_, retention, [today] { return Day(today); }).value();
    std::ranges::transform(plan.unwanted, std::back_inserter(days), DayOf);
    return days;
  }
  // Returns the keyspaces with the days of their snapshots, and then the warnings; or the error.
  std::string Chosen(const Wanted& wanted, const std::string& target = "aa") {
    const auto choice = ChooseSnapshots(*store_, wanted, target, [] { return Day(100); });
    if (!choice.ok()) {
      return choice.status().ToString();
    }
    std::string text;
    for (const Snapshot& snapshot : choice->snapshots) {
      for (const SavedKeyspace& saved : snapshot.manifest.keyspaces()) {
        text += saved.name() + std::to_string(DayOf(snapshot.name));
      }
    }
    for (const auto& [name, why] : choice->missing) {
      text += " without " + name;
    }
    return text + (choice->warnings.empty() ? "" : " with a warning");
  }
  static Retention KeepDays(int days) { return {.keep_for = absl::Hours(24) * days}; }

  std::string directory_ = testing::TempDir() + "catalog-XXXXXX";
  const std::unique_ptr<FileStore> store_ = OpenDirectory(mkdtemp(directory_.data()));
};

TEST_F(CatalogTest, PruningKeepsTheNewestAndWhatATimeNeeds) {
  Add({1});
  Add({2, std::vector<std::string>(8, "a")});
  Add({10});
  Add({20});
  ASSERT_TRUE(store_->Put(PathIn(BackupName(Day(99), 0), "records-a"), "").ok());
  EXPECT_THAT(Pruned({}), ElementsAre(1, 2, 10));
  EXPECT_THAT(Pruned({.keep = 3}), ElementsAre(1));
  EXPECT_THAT(Pruned(KeepDays(1), 21), ElementsAre(1, 2, 10));
  EXPECT_THAT(Pruned(KeepDays(5), 20), ElementsAre(1, 2));
  EXPECT_THAT(Pruned(KeepDays(15), 20), ElementsAre(1));
  EXPECT_THAT(Pruned(KeepDays(15), 100), ElementsAre(1)) << "the clock may be ahead";
  EXPECT_THAT(Pruned(KeepDays(20), 20), IsEmpty());
  EXPECT_THAT(Pruned({.keep = 9}, 101), ElementsAre(99)) << "it was abandoned";
  EXPECT_THAT(Pruned({.keep = 9, .cluster = "a"}, 101), IsEmpty()) << "it may be another cluster's";
}

TEST_F(CatalogTest, ABackupThatLeftOutAKeyspaceIsNoCopyOfIt) {
  Add({1, {"ab"}});
  Add({2, {"a"}});
  Add({3, {"aB"}});
  EXPECT_THAT(Pruned({.keep = 2}), IsEmpty());
  EXPECT_THAT(Pruned(KeepDays(1), 3), IsEmpty());
  Add({4, {"a"}});
  EXPECT_THAT(Pruned({}), ElementsAre(1, 2, 3)) << "it was dropped";
}

TEST_F(CatalogTest, ClustersAreToldApart) {
  Add({.first_day = 1, .cluster = "bb"});
  EXPECT_EQ(Chosen({}), "a1");
  Add({2});
  Add({.first_day = 3, .cluster = "bb"});
  EXPECT_EQ(Chosen({}), "a2");
  EXPECT_THAT(Chosen({.at = Day(1)}), HasSubstr("--cluster bb"));
  EXPECT_THAT(Chosen({}, "new"), HasSubstr("--cluster aa"));
  EXPECT_EQ(Chosen({.cluster = "b"}), "a3");
  EXPECT_EQ(Chosen({.at = Day(3), .at_names_snapshot = true}, "new"), "a3");
  EXPECT_EQ(Chosen({.backup = BackupName(Day(1), 0)}), "a1");
  EXPECT_THAT(Pruned({}), ElementsAre(1));
  EXPECT_THAT(Pruned({.cluster = "a"}), IsEmpty());
}

TEST_F(CatalogTest, TheNewestCopyOfAQuorumKeyspaceIsRestoredAndKept) {
  Add({1, {"aq", "aq", "aq"}});
  EXPECT_THAT(Chosen({}), HasSubstr("lacks the writes to q after 1970-01-02"));
  EXPECT_EQ(Chosen({.accepts_older = true}), "a3q3 with a warning");
  EXPECT_EQ(Chosen({.keyspace = "a"}), "a3");
  EXPECT_EQ(Chosen({.at = Day(1)}), "a1q1");
  Add({2, {"aq"}});
  EXPECT_EQ(Chosen({}), "a3q2");
  EXPECT_EQ(Chosen({.keyspace = "q"}), "q2");
  EXPECT_THAT(Pruned({}), IsEmpty());
}

TEST_F(CatalogTest, AnIncompleteBackupReplacesOnlyWhatItHas) {
  Add({1, {"ab", "ab", "aB"}});
  Add({4, {"aB"}});
  Add({5, {"aBC"}});
  EXPECT_THAT(Chosen({}), HasSubstr("--accept-older"));
  EXPECT_EQ(Chosen({.accepts_older = true}), "a5b2 without c with a warning");
  EXPECT_EQ(Chosen({.keyspace = "b"}), "b2 with a warning");
  EXPECT_EQ(Chosen({.one_moment = true}), "a5 without b without c");
  EXPECT_THAT(Pruned({}), ElementsAre(4));
  Add({6, {"ab"}});
  EXPECT_THAT(Pruned({}), ElementsAre(1, 4, 5));
}

TEST_F(CatalogTest, BackupsOfSomeKeyspacesAddToThoseOfAll) {
  Add({1, {"abd", "ab"}});
  Add({.first_day = 3, .named = "a"});
  EXPECT_THAT(Chosen({}), HasSubstr("--one-moment"));
  EXPECT_EQ(Chosen({.accepts_older = true}), "a3b2 with a warning");
  EXPECT_EQ(Chosen({.one_moment = true}), "a2b2");
  EXPECT_EQ(Chosen({.keyspace = "d"}), "d1");
  Add({.first_day = 4, .excluded = "b"});
  EXPECT_EQ(Chosen({}), "a4 with a warning");
  Add({.first_day = 5, .named = "a"});
  EXPECT_THAT(Pruned({}), ElementsAre(3));
}

TEST_F(CatalogTest, AKeyspaceThatWasTakenOffTheListIsNotRestored) {
  Add({.first_day = 1, .days = {"q"}, .named = "q"});
  Add({.first_day = 2, .days = {"ab"}, .named = "ab"});
  Add({.first_day = 3, .named = "a"});
  EXPECT_EQ(Chosen({.accepts_older = true}), "a3b2q1 with a warning");
  Add({.first_day = 4, .named = "a"});
  EXPECT_EQ(Chosen({}), "a4q1 with a warning");
}

TEST_F(CatalogTest, TheFutureIsNotTakenForTheNewest) {
  Add({99});
  Add({130});
  EXPECT_THAT(Chosen({}), HasSubstr("--at now"));
  EXPECT_EQ(Chosen({.at = Day(100)}), "a99");
  EXPECT_THAT(Chosen({.at = Day(101)}), HasSubstr("time zone"));
  EXPECT_THAT(Pruned({}), IsEmpty());
}

TEST_F(CatalogTest, DamageStopsARestoreOnlyIfItMayHideTheNewestCopy) {
  ASSERT_TRUE(store_->Put(Add({1, {"a", "a"}}), "cut").ok());
  EXPECT_THAT(Chosen({}), HasSubstr("--at 1970-01-02T23:59:59.999Z"));
  EXPECT_EQ(Chosen({.at = Day(2) - absl::Milliseconds(1)}), "a1");
  Add({3});
  EXPECT_EQ(Chosen({}), "a3");
}

TEST(FileNamesTest, NamesCannotLeaveTheBackup) {
  for (const char* name : {"../x", "/x", "records-../x", "records-a/b", "", "manifest-.json",
                           "manifest-../../../../../../.-0123456789abcdef.json"}) {
    EXPECT_FALSE(IsRecordsName(name) || IsManifestName(name) || IsBackupName(name)) << name;
  }
  EXPECT_TRUE(IsRecordsName(RecordsName("..", Sha256Of(""))));
  EXPECT_TRUE(IsManifestName(ManifestName(Day(1), "")));
}

}  // namespace

}  // namespace quorate::kvctl
