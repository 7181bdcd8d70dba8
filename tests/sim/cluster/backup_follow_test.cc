// A backup that goes on with the changes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/sim/cluster/backed_up_nodes.h"

namespace quorate::sim {
namespace {

TEST_F(BackupTest, FollowingWritesNothingWhileNothingChanges) {
  kvctl::BackupWriter writer = Writer({"three"}, /*follows=*/true);
  ASSERT_TRUE(writer.Save().ok());
  const size_t files = store_.files.size();
  EXPECT_FALSE(writer.Save().value().changed);
  EXPECT_EQ(store_.files.size(), files);
}

TEST_F(BackupTest, ChangesThatAreGoneBeginANewFullBackup) {
  WriteKeys("three", 2, "v");
  kvctl::BackupWriter writer = Writer({"three"}, /*follows=*/true);
  ASSERT_TRUE(writer.Save().ok());
  kv::v1::RegisterBackupRequest end;
  end.set_job_id(writer.kept_job());
  end.set_end(true);
  ASSERT_TRUE(link_.Call(end).ok());
  scheduler_.RunFor(5 * kSecond);
  EXPECT_TRUE(Transact({{"three", {.kind = Kind::kDelete, .key = "k0"}}}).ok());
  const auto saved = writer.Save();
  ASSERT_TRUE(saved.ok()) << saved.status();
  EXPECT_THAT(saved->snapshot.manifest.previous(), ::testing::IsEmpty());
  ASSERT_TRUE(Restore("three", "copy").ok());
  EXPECT_TRUE(Read("copy", "k0").absent());
}

TEST_F(BackupTest, FollowingResumesItsOwnBackupAndNotALaterOne) {
  const std::string own = Writer({"three"}, /*follows=*/true).Save()->snapshot.backup;
  ASSERT_TRUE(Save({"three"}).ok());
  EXPECT_EQ(Writer({"three"}, /*follows=*/true).Save()->snapshot.backup, own);
}

TEST_F(BackupTest, ABackupThatWasPrunedWhileItFollowedBeginsAgain) {
  kvctl::BackupWriter writer = Writer({"three"}, /*follows=*/true);
  ASSERT_TRUE(writer.Save().ok());
  const auto pruned = store_.files;
  EXPECT_TRUE(Write("three", "later", "1").ok());
  ASSERT_TRUE(writer.Save().ok());
  std::erase_if(store_.files, [&pruned](const auto& file) { return pruned.contains(file.first); });
  ASSERT_TRUE(writer.Save().ok());
  ASSERT_TRUE(Restore("three", "copy").ok());
  EXPECT_EQ(Read("copy", "k").value, "0");
}

TEST_F(BackupTest, FollowingGoesOnWithoutAKeyspaceAndTakesItUpAgain) {
  kvctl::BackupWriter writer = Writer({"b", "c", "three"}, /*follows=*/true);
  ASSERT_TRUE(writer.Save().ok());
  EXPECT_TRUE(Write("c", "before", "1").ok());
  const uint32_t away = LeaderOf("c");
  cluster_.Crash(away, CrashKind::kProcess);
  EXPECT_TRUE(Write("b", "meanwhile", "1").ok());
  for (const auto& saved : {Writer({"b", "c"}).Save(), writer.Save(), writer.Save()}) {
    EXPECT_THAT(kvctl::MissingIn(saved.value().snapshot.manifest),
                ::testing::ElementsAre(::testing::Key("c")));
  }
  Revive(away);
  ASSERT_TRUE(Restore("b", "b2").ok());
  EXPECT_EQ(Read("b2", "meanwhile").value, "1");
  EXPECT_FALSE(writer.Save().value().snapshot.manifest.keyspaces(1).full());
  ASSERT_TRUE(Restore("c", "c2").ok());
  EXPECT_EQ(Read("c2", "before").value, "1");
}

TEST_F(BackupTest, FollowingRestartsAfterOneOfItsKeyspacesWasDropped) {
  ASSERT_TRUE(Writer({"a", "three"}, /*follows=*/true).Save().ok());
  Drop("a");
  for (int others = 0; others < 9; ++others) {
    ASSERT_TRUE(Save({"b"}).ok());
  }
  EXPECT_TRUE(Writer({"a", "three"}, /*follows=*/true).Save().ok());
  EXPECT_TRUE(absl::IsNotFound(Save({"a", "three"})));
  EXPECT_TRUE(absl::IsNotFound(Writer({"typo", "three"}, /*follows=*/true).Save().status()));
}

TEST_F(BackupTest, ManyFilesBeginANewFullBackup) {
  kvctl::BackupWriter writer(
      &link_, &store_, {.names = {"three"}, .follow_for = absl::Hours(1), .followed_files_max = 4});
  const std::string first = writer.Save().value().snapshot.backup;
  WriteKeys("three", 1, "v");
  EXPECT_EQ(writer.Save().value().snapshot.backup, first);
  EXPECT_NE(writer.Save().value().snapshot.backup, first);
}

TEST_F(BackupTest, AResumedSnapshotNoticesThatItsFilesAreGone) {
  kvctl::BackupWriter writer = Writer({"three"}, /*follows=*/true);
  ASSERT_TRUE(writer.Save().ok());
  const auto before = store_.files;
  WriteKeys("three", 20, std::string(200, 'v'));
  store_.fails = [](const std::string& path) { return path.find("manifest") != std::string::npos; };
  ASSERT_FALSE(writer.Save().ok());
  store_.fails = [](const auto& /*path*/) { return false; };
  std::erase_if(store_.files, [&](const auto& file) {
    return file.first.ends_with(".zst") && !before.contains(file.first);
  });
  ASSERT_TRUE(writer.Save().ok());
  ASSERT_TRUE(Restore("three", "copy").ok());
  ExpectKeys("copy", 20, std::string(200, 'v'));
}

}  // namespace
}  // namespace quorate::sim
