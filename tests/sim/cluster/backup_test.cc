// Snapshots, loads and kept drops, one promise at a time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "proto/error_detail.h"
#include "tests/sim/cluster/backed_up_nodes.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/restore.h"
#include "tools/kvctl/backup/retention.h"

namespace quorate::sim {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST_F(BackupTest, WritesWaitForASecondIfTheCoordinatorIsGone) {
  internal::v1::Command hold;
  hold.mutable_pause()->set_kind(internal::v1::PauseCommand::KIND_HOLD);
  const MonotonicTime began = scheduler_.Now();
  Log("three", hold);
  EXPECT_TRUE(Read("three", "k", kBriefly).ok());
  EXPECT_TRUE(Write("three", "k", "1").ok());
  EXPECT_GT(scheduler_.Now() - began, milliseconds(900));
  EXPECT_LT(scheduler_.Now() - began, milliseconds(1100));
}

TEST_F(BackupTest, APartitionThatIsDownPausesNoOther) {
  const kv::v1::TakeSnapshotRequest request = SnapshotRequest({"a", "c"});
  cluster_.Crash(LeaderOf("c"), CrashKind::kProcess);
  Duration longest{};
  link_.meanwhile = [&] {
    const MonotonicTime began = scheduler_.Now();
    EXPECT_TRUE(Transact({Add("b"), Add("a")}).ok());
    longest = std::max(longest, scheduler_.Now() - began);
  };
  EXPECT_TRUE(Transact({Add("b"), Add("a")}).ok());  // the meta group has a leader again
  EXPECT_THAT(std::string(link_.Call(request).status().message()), HasSubstr("partition 0 of c"));
  EXPECT_LT(longest, milliseconds(200));
}

TEST_F(BackupTest, NoSnapshotIsTakenWhileATransactionIsHalfApplied) {
  const uint32_t primary = LeavePrepared({Add("b")});
  const auto stuck = Snapshot({"b"});
  ASSERT_TRUE(stuck.ok()) << stuck.status();
  EXPECT_THAT(stuck->failure(), HasSubstr("partition 0 of b: it has an unfinished transaction"));
  Revive(primary);
  EXPECT_THAT(Snapshot({"b"}).value().failure(), IsEmpty());
}

TEST_F(BackupTest, ASnapshotDoesNotCountIfAnEntryGetsBetweenHoldAndRelease) {
  internal::v1::Command probe;
  probe.mutable_pause();
  const uint32_t leader = LeaderOf("a");
  bool stopped = false;
  const std::function<void()> intrude = [&] {
    cluster_.node(leader)->replica_host()->Write(
        GroupOf("a"), probe, {.deadline = MonotonicTime::max()}, [](const auto&) {});
    if (!stopped) {
      scheduler_.After(std::chrono::microseconds(500), "probe", kNoNode, intrude);
    }
  };
  intrude();
  EXPECT_THAT(Snapshot({"a", "three"}).value().failure(), HasSubstr("5 attempts"));
  stopped = true;
  scheduler_.RunFor(kSecond);
}

TEST_F(BackupTest, RecordsKeepTheirStampsAndTtlsUnderANewEra) {
  WriteKeys("three", 3, "v");
  SetTtl("k0", 5 * kSecond);
  SetTtl("k1", 5 * kSecond);
  kvctl::BackupWriter writer = Writer({"three"}, /*follows=*/true);
  ASSERT_TRUE(writer.Save().ok());
  SetTtl("k1", hours(1));
  SetTtl("k2", minutes(2));
  scheduler_.RunFor(minutes(1));
  ASSERT_TRUE(writer.Save().ok());
  const client::Version before = Read("three", "k1").version;
  scheduler_.RunFor(minutes(2));

  ASSERT_TRUE(Restore("three", "timely").ok());
  EXPECT_TRUE(Read("timely", "k2").absent());
  EXPECT_GT(Read("timely", "k1").ttl, minutes(56));
  EXPECT_LT(Read("timely", "k1").ttl, minutes(57) + kSecond);

  ASSERT_TRUE(Restore("three", "copy", {.freezes_ttls = true}).ok());
  EXPECT_TRUE(Read("copy", "k0").absent());
  const client::GetResult touched = Read("copy", "k1");
  EXPECT_EQ(touched.value, "v1");
  EXPECT_GT(touched.ttl, minutes(58));
  EXPECT_GT(touched.version, before);
  EXPECT_EQ(touched.version.ToHex().substr(6), before.ToHex().substr(6));
  EXPECT_GT(Read("copy", "k2").ttl, 55 * kSecond);
  EXPECT_LT(Read("copy", "k2").ttl, 65 * kSecond);
}

TEST_F(BackupTest, VersionsAreAboveThoseThatTheSourceMayHaveGivenSince) {
  ASSERT_TRUE(Save({"three"}).ok());
  ASSERT_TRUE(kvctl::Restore(&link_, &store_, {.as = "copy", .era_above = 500}).ok());
  EXPECT_GT(View()->keyspace("copy")->era(), 100'500);
}

TEST_F(BackupTest, PruningCountsNoDamagedBackup) {
  const auto pruned = [this] {
    return kvctl::PlanPruning(store_, {}, [this] { return link_.WallNow(); })->unwanted.size();
  };
  ASSERT_TRUE(Save({"three"}).ok());
  const auto newest = Writer({"three"}).Save();
  ASSERT_TRUE(newest.ok());
  const kvctl::Snapshot& snapshot = newest->snapshot;
  EXPECT_EQ(pruned(), 1);
  for (const std::string& name : {snapshot.manifest.keyspaces(0).files(0).name(), snapshot.name}) {
    store_.files.at(snapshot.backup + "/" + name).pop_back();
    EXPECT_EQ(pruned(), 0) << name;
  }
}

TEST_F(BackupTest, SnapshotsFromBeforeADropAreRestoredAndNotPruned) {
  kvctl::BackupWriter writer = Writer({"three"}, /*follows=*/true);
  ASSERT_TRUE(writer.Save().ok());
  Drop("three");
  ASSERT_TRUE(writer.Save().ok());
  link_.SleepUntil(link_.Now() + kSecond);
  const std::string empty = kvctl::BackupName(link_.WallNow(), 0);
  kvctl::Manifest manifest = writer.Save().value().snapshot.manifest;
  manifest.clear_previous();
  const std::string text = *kvctl::ManifestText(manifest);
  store_.files[kvctl::PathIn(empty, kvctl::ManifestName(link_.WallNow(), text))] = text;

  EXPECT_THAT(kvctl::PlanPruning(store_, {}, [this] { return link_.WallNow(); })->unwanted,
              IsEmpty());
  ASSERT_TRUE(Restore("", "").ok());
  EXPECT_EQ(Read("three", "k").value, "0");
}

TEST_F(BackupTest, BackupAndRestoreResumeBehindTheirLastFiles) {
  WriteKeys("three", 100, std::string(200, 'v'));
  SimLink slow(&scheduler_, &client_, {.bytes_per_second = 8000});
  const kvctl::BackupWriter::Options options{.names = {"three"}, .file_bytes = 2000};
  store_.fails = [this](const auto& /*path*/) { return store_.files.size() == 8; };
  const MonotonicTime began = scheduler_.Now();
  ASSERT_FALSE(kvctl::BackupWriter(&slow, &store_, options).Save().ok());
  EXPECT_GT(scheduler_.Now() - began, kSecond) << "the byte rate";
  EXPECT_TRUE(absl::IsNotFound(Restore("three", "copy")));
  const auto first_files = store_.files;
  store_.fails = [](const auto& /*path*/) { return false; };
  const auto saved = kvctl::BackupWriter(&slow, &store_, options).Save();
  ASSERT_TRUE(saved.ok());
  const auto& files = saved->snapshot.manifest.keyspaces(0).files();
  EXPECT_TRUE(first_files.contains(saved->snapshot.backup + "/" + files[0].name()));

  store_.fails = [&](const std::string& path) { return path.ends_with(files.rbegin()->name()); };
  ASSERT_FALSE(kvctl::Restore(&slow, &store_, {.keyspace = "three", .as = "copy"}).ok());
  EXPECT_EQ(Read("copy", "k0").reason, client::Reason::kKeyspaceNotFound);
  EXPECT_EQ(Await<client::CreateKeyspaceResult>([&](auto done) {
              client_.core().CreateKeyspace("copy", {.partitions = 1}, {}, done);
            }).reason,
            client::Reason::kKeyspaceExists);
  // A newer snapshot must not take the place of the one that is half restored.
  store_.fails = [](const auto& /*path*/) { return false; };
  EXPECT_TRUE(Write("three", "k0", "later").ok());
  ASSERT_TRUE(Save({"three"}).ok());
  int record_files_read = 0;
  store_.fails = [&](const std::string& path) {
    record_files_read += path.ends_with(".zst") ? 1 : 0;
    return false;
  };
  ASSERT_TRUE(Restore("three", "copy").ok());
  EXPECT_LT(record_files_read, 4);
  ExpectKeys("copy", 100, std::string(200, 'v'));
}

TEST_F(BackupTest, ALateLoadUndoesNothingAndNoReplicaServesAPart) {
  kv::v1::BeginRestoreRequest begin;
  begin.set_name("copy");
  begin.set_source("test");
  begin.mutable_policy()->set_partitions(1);
  kv::v1::LoadRecordsRequest load;
  load.set_keyspace("copy");
  load.set_keyspace_id(link_.Call(begin).value().keyspace_id());
  const auto put = [&](uint64_t after, uint64_t number, const std::string& value) {
    load.set_after(after);
    load.set_through(number);
    load.clear_records();
    kv::v1::StoredRecord& record = *load.add_records();
    record.set_key("k");
    record.set_value(value);
    record.set_version(Version::Make(1, uint64_t{1} << 63).ToBytes());
    record.set_number(number);
    return link_.Call(load).value().loaded();
  };
  EXPECT_EQ(put(0, 1, "first"), 1);
  EXPECT_EQ(put(1, 2, "second"), 2);
  EXPECT_EQ(put(0, 1, "first"), 2);
  EXPECT_EQ(put(5, 6, "after a gap"), 2);

  groups_["copy"] =
      GroupId(FindKeyspaceById(View()->state(), load.keyspace_id())->partitions(0).group_id());
  const auto read = [&] {
    return Await<absl::StatusOr<ReadAnswer>>([&](auto done) {
      cluster_.node(LeaderOf("copy"))
          ->replica_host()
          ->GetApplied(GroupOf("copy"), "k", 0, {.deadline = MonotonicTime::max()}, done);
    });
  };
  EXPECT_EQ(ReasonOf(read().status()), kv::v1::REASON_TOO_STALE);
  load.clear_records();
  load.set_after(2);
  load.set_through(kAllLoaded);
  ASSERT_TRUE(link_.Call(load).ok());
  EXPECT_EQ(read().value().value, "second");
  // The stamp from the far future was lowered, and later writes are above it.
  EXPECT_LT(read().value().version,
            Version::Make(View()->state().era(), uint64_t{1} << 62).ToBytes());
  EXPECT_GE(read().value().partition_version.ToBytes(), read().value().version);
}

TEST_F(BackupTest, AQuorumKeyspaceIsReadAtEnoughOwnersAndRestoredToAll) {
  cluster_.SetRepair(false);
  client::Policy policy{
      .replication = client::Replication::kQuorum, .replicas = 5, .partitions = 1};
  policy.read_quorum = policy.write_quorum = client::QuorumSize::kOne;
  Create("q", policy);
  scheduler_.RunFor(kSecond);
  const uint32_t away = LeaderOf("a");
  cluster_.Crash(away, CrashKind::kProcess);
  WriteKeys("q", 5, "v");
  EXPECT_THAT(std::string(Save({"q"}).message()), HasSubstr("needs 5 of its owners"));
  ASSERT_TRUE(cluster_.Start(away).ok());
  kvctl::BackupWriter writer = Writer({"a", "q"}, /*follows=*/true);
  ASSERT_TRUE(writer.Save().ok());

  cluster_.Crash(away, CrashKind::kProcess);
  EXPECT_TRUE(writer.Save().ok());
  EXPECT_FALSE(writer.Save().ok()) << "it follows nothing any more";
  EXPECT_THAT(std::string(Restore("q", "copy").message()), HasSubstr("needs all owners"));
  ASSERT_TRUE(cluster_.Start(away).ok());
  ASSERT_TRUE(Restore("q", "copy").ok());
  scheduler_.RunFor(kSecond);
  EXPECT_EQ(ReplicasOn(away, "copy").at(0).records, 5);
}

TEST_F(BackupTest, AKeyspaceThatIsCreatedDuringTheCopyIsInTheSnapshot) {
  store_.fails = [this](const auto& /*path*/) {
    if (View()->keyspace("late") == nullptr) {
      Create("late", {.replicas = 1, .partitions = 1});
      EXPECT_TRUE(Transact({Add("a", "k", -1), Add("late")}).ok());
      scheduler_.RunFor(kSecond);
    }
    return false;
  };
  ASSERT_TRUE(Save({}).ok());
  ASSERT_TRUE(Restore("late", "copy").ok());
  EXPECT_EQ(Read("copy", "k").value, "1");
}

TEST_F(BackupTest, NoFrozenTtlEndsWhileARestoreIsUnfinished) {
  SetTtl("k", minutes(1));
  Create("z", {.replicas = 1, .partitions = 1});
  EXPECT_TRUE(Write("z", "k", "0").ok());
  ASSERT_TRUE(Save({"three", "z"}).ok());
  Drop("z");
  Drop("three");
  store_.fails = [](const std::string& path) {
    return path.find("records-z") != std::string::npos;
  };
  ASSERT_FALSE(Restore("", "", {.freezes_ttls = true}).ok());
  scheduler_.RunFor(minutes(2));
  store_.fails = [](const auto& /*path*/) { return false; };
  ASSERT_TRUE(Restore("", "", {.freezes_ttls = true}).ok());
  EXPECT_GT(Read("three", "k").ttl, 50 * kSecond);
  scheduler_.RunFor(minutes(1));
  EXPECT_TRUE(Read("three", "k").absent());
}

TEST_F(BackupTest, TtlsEndOnTimeAfterAResumeThatSkipsTheirFiles) {
  SetTtl("k", minutes(3));
  Create("z", {.replicas = 1, .partitions = 1});
  EXPECT_TRUE(Write("z", "k", "0").ok());
  ASSERT_TRUE(Save({"three", "z"}).ok());
  Drop("z");
  Drop("three");
  store_.fails = [](const std::string& path) {
    return path.find("records-z") != std::string::npos;
  };
  ASSERT_FALSE(Restore("", "").ok());
  scheduler_.RunFor(minutes(2));
  store_.fails = [](const auto& /*path*/) { return false; };
  ASSERT_TRUE(Restore("", "").ok());
  EXPECT_GT(Read("three", "k").ttl, 30 * kSecond);
  EXPECT_LT(Read("three", "k").ttl, 61 * kSecond);
}

TEST_F(BackupTest, ABackupThatSavedNothingLeavesNoJob) {
  store_.fails = [](const auto& /*path*/) { return true; };
  ASSERT_FALSE(Save({"a"}).ok());
  cluster_.Crash(LeaderOf("c"), CrashKind::kProcess);
  ASSERT_FALSE(Save({"c"}).ok());
  scheduler_.RunFor(kSecond);
  EXPECT_THAT(View()->keyspace("a")->backups(), IsEmpty());
  EXPECT_THAT(View()->keyspace("c")->backups(), IsEmpty());
}

TEST_F(BackupTest, AKeyspaceThatIsUndroppedMeanwhileIsCopiedAgain) {
  WriteKeys("three", 2, "v");
  int pages = 0;
  SimLink link(&scheduler_, &client_, {.on_progress = [&](auto... /*counts*/) {
    if (++pages == 1) {
      DropAndKeep("three");
      Create("late", {.replicas = 1, .partitions = 1});
    } else if (pages == 2) {
      EXPECT_TRUE(Undrop("three").ok());
      EXPECT_TRUE(Transact({{"three", {.kind = Kind::kDelete, .key = "k0"}}}).ok());
    }
  }});
  ASSERT_TRUE(kvctl::BackupWriter(&link, &store_, {.excluded = {"a", "b", "c"}}).Save().ok());
  ASSERT_TRUE(Restore("three", "copy").ok());
  EXPECT_TRUE(Read("copy", "k0").absent());
  EXPECT_EQ(Read("copy", "k1").value, "v1");
  EXPECT_TRUE(absl::IsNotFound(Restore("a", "a2")));
}

TEST_F(BackupTest, AKeyspaceThatIsUndroppedInTheLastRoundIsNamedAsMissing) {
  uint64_t round = 0;  // each copies one record, and creates the keyspace for the next
  SimLink link(&scheduler_, &client_, {.on_progress = [&](uint64_t records, auto... /*bytes*/) {
    if (std::exchange(round, records) == records) {
      return;
    }
    if (round == 4) {
      EXPECT_TRUE(Undrop("three").ok());
      return;
    }
    round == 1 ? DropAndKeep("three") : void();
    const std::string name = "late" + std::to_string(round);
    Create(name, {.replicas = 1, .partitions = 1});
    EXPECT_TRUE(Write(name, "k", "v").ok());
  }});
  const auto saved = kvctl::BackupWriter(&link, &store_, {.excluded = {"a", "b", "c"}}).Save();
  EXPECT_THAT(kvctl::MissingIn(saved.value().snapshot.manifest)["three"], HasSubstr("too late"));
}

TEST_F(BackupTest, ACloneOfAnIdleKeyspaceKeepsItsTtls) {
  ASSERT_TRUE(Writer({"three"}, /*follows=*/true).Save().ok());  // so that it keeps changes
  SetTtl("k", minutes(2));
  scheduler_.RunFor(minutes(1));
  ASSERT_TRUE(kvctl::Clone(&link_, "three", "copy", {}, /*job_id=*/1).ok());
  EXPECT_LT(Read("copy", "k").ttl, 62 * kSecond);
}

TEST_F(BackupTest, ASlowCloneLengthensNoTtl) {
  WriteKeys("three", 100, std::string(400, 'v'));
  SetTtl("k", minutes(2));
  SetTtl("k99", minutes(2));
  SimLink slow(&scheduler_, &client_, {.bytes_per_second = 8000});
  ASSERT_TRUE(kvctl::Clone(&slow, "three", "copy", {.partitions = 2}, /*job_id=*/1).ok());
  for (const char* key : {"k", "k99"}) {
    EXPECT_GT(Read("copy", key).ttl, 100 * kSecond) << key;
    EXPECT_LT(Read("copy", key).ttl, 117 * kSecond) << key;
  }
}

TEST_F(BackupTest, QuorumRecordsExpireWhenTheirOriginalsDo) {
  client::Policy policy{.replication = client::Replication::kQuorum, .partitions = 1};
  policy.ttl = minutes(2);
  Create("q", policy);
  scheduler_.RunFor(kSecond);
  WriteKeys("q", 100, std::string(400, 'v'));
  SimLink slow(&scheduler_, &client_, {.bytes_per_second = 8000});  // it reads k99 seconds later
  ASSERT_TRUE(kvctl::BackupWriter(&slow, &store_, {.names = {"q"}}).Save().ok());
  scheduler_.RunFor(minutes(1));
  ASSERT_TRUE(Restore("q", "copy").ok());
  ASSERT_TRUE(kvctl::Clone(&link_, "q", "clone", {}, /*job_id=*/1).ok());
  for (const char* name : {"copy", "clone"}) {
    const client::GetResult copied = Read(name, "k99");
    EXPECT_LT(copied.ttl, minutes(1)) << name;
    EXPECT_GE(copied.ttl, Read("q", "k99").ttl) << name;
  }
  scheduler_.RunFor(minutes(1));
  ASSERT_TRUE(Restore("q", "late").ok());
  EXPECT_TRUE(Read("late", "k99").absent());
  ASSERT_TRUE(Restore("q", "frozen", {.freezes_ttls = true}).ok());
  EXPECT_GT(Read("frozen", "k99").ttl, minutes(1));
}

TEST_F(BackupTest, NoSingleNodesClockEndsARestoredTtl) {
  SetTtl("k", hours(1));
  ASSERT_TRUE(Save({"three"}).ok());
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    cluster_.machine(machine).clock().JumpWall(hours(48));
    scheduler_.RunFor(30 * kSecond);
    const std::string name = "copy" + std::to_string(machine);
    ASSERT_TRUE(Restore("three", name).ok());
    EXPECT_GT(Read(name, "k").ttl, minutes(55));
    cluster_.machine(machine).clock().JumpWall(-hours(48));
  }
}

TEST_F(BackupTest, OnlyTtlsNeedMostClocksToAgree) {
  SetTtl("k", hours(1));
  ASSERT_TRUE(Save({"a", "three"}).ok());
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    cluster_.machine(machine).clock().JumpWall(hours(machine));
  }
  scheduler_.RunFor(30 * kSecond);
  EXPECT_THAT(std::string(Restore("three", "copy").message()), HasSubstr("--freeze-ttls"));
  EXPECT_EQ(Restore("three", "frozen", {.freezes_ttls = true}), absl::OkStatus());
  EXPECT_EQ(Restore("a", "plain"), absl::OkStatus());
}

TEST_F(BackupTest, NoSingleNodesClockDatesASnapshot) {
  const absl::Time latest = link_.WallNow() + absl::Hours(1);
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    cluster_.machine(machine).clock().JumpWall(hours(48));
    scheduler_.RunFor(30 * kSecond);
    EXPECT_LT(kvctl::TimeInName(Writer({"three"}).Save()->snapshot.name), latest);
    cluster_.machine(machine).clock().JumpWall(-hours(48));
  }
}

TEST_F(BackupTest, ABackupWarnsOnlyWhileTheWritesAreFasterThanIt) {
  WriteKeys("three", 100, std::string(1000, 'v'));
  std::vector<std::string> notices;
  SimLink slow(&scheduler_, &client_,
               {.bytes_per_second = 1000,
                .notify = [&](auto state, const auto& /*text*/) { notices.emplace_back(state); }});
  ASSERT_TRUE(kvctl::BackupWriter(&slow, &store_, {.names = {"three"}}).Save().ok());
  EXPECT_THAT(notices, IsEmpty());

  const MonotonicTime began = scheduler_.Now();
  int writes = 0;
  slow.meanwhile = [&] {
    if (writes < 50 && scheduler_.Now() >= began + writes * kSecond) {
      ++writes;
      EXPECT_TRUE(Write("three", "k0", std::string(2000, 'w')).ok());
    }
  };
  ASSERT_TRUE(kvctl::BackupWriter(&slow, &store_, {.names = {"three"}}).Save().ok());
  EXPECT_EQ(notices, std::vector<std::string>{"behind"});
}

TEST_F(BackupTest, ProgressIsWrittenAtMostOnceASecond) {
  WriteKeys("three", 100, std::string(200, 'v'));
  SimLink slow(&scheduler_, &client_, {.bytes_per_second = 8000});
  int writes = 0;
  store_.fails = [&](const std::string& path) {
    writes += path.ends_with(kvctl::kProgressName) ? 1 : 0;
    return false;
  };
  ASSERT_TRUE(
      kvctl::BackupWriter(&slow, &store_, {.names = {"three"}, .file_bytes = 100}).Save().ok());
  EXPECT_EQ(writes, 3);
}

TEST_F(BackupTest, AKeptKeyspaceWithoutALeaderKeepsNoNodeUnready) {
  const uint32_t survivor = LeaderOf("b");
  std::vector<uint32_t> others;
  const auto view = View();
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    if (machine != survivor &&
        ReplicaOn(NodeId(IdOf(machine)), view->keyspace("three")->partitions(0).replicas())) {
      others.push_back(machine);
    }
  }
  DropAndKeep("three");
  for (const uint32_t machine : {others.at(0), others.at(1), survivor}) {
    cluster_.Crash(machine, CrashKind::kProcess);
  }
  ASSERT_TRUE(cluster_.Start(survivor).ok());
  Until([&] { return cluster_.node(survivor)->readiness().ready(); });
}

TEST_F(BackupTest, AJobLapsesAnHourAfterItsLastRenewal) {
  ASSERT_TRUE(Writer({"a"}, /*follows=*/true).Save().ok());
  scheduler_.RunFor(minutes(60));
  EXPECT_EQ(View()->keyspace("a")->backups_size(), 1);
  scheduler_.RunFor(minutes(11));
  EXPECT_EQ(View()->keyspace("a")->backups_size(), 0);
}

TEST_F(BackupTest, ADroppedKeyspaceComesBackUntilItsTimeIsUp) {
  DropAndKeep("a", minutes(1));  // it has decided for another keyspace
  EXPECT_EQ(Read("a", "k").reason, client::Reason::kKeyspaceNotFound);
  scheduler_.RunFor(55 * kSecond);
  ASSERT_TRUE(Undrop("a").ok());
  EXPECT_TRUE(Transact({Add("a"), Add("c")}).ok());
  EXPECT_EQ(Read("a", "k").value, "1");

  DropAndKeep("a", minutes(1));
  DropAndKeep("b", minutes(1));
  scheduler_.RunFor(65 * kSecond);
  EXPECT_THAT(Hidden(), IsEmpty());
  EXPECT_TRUE(absl::IsNotFound(Undrop("b")));
}

TEST_F(BackupTest, AReusedNameAllowsACloneButNoUndrop) {
  DropAndKeep("b");
  const std::string kept = Hidden().at(0);
  Create("b", {.replicas = 1, .partitions = 1});
  DropAndKeep("b", Duration::zero());
  EXPECT_THAT(std::string(Undrop("b").message()), HasSubstr("keyspace clone " + kept));
  ASSERT_TRUE(kvctl::Clone(&link_, kept, "b", {}, /*job_id=*/1).ok());
  EXPECT_EQ(Read("b", "k").value, "0");
}

TEST_F(BackupTest, ADrainThatAKeptKeyspaceHoldsUpIsRefusedUntilThatIsPurged) {
  Create("five", {.replicas = 5, .partitions = 1});
  DropAndKeep("five");
  DropAndKeep("b");
  const std::vector<std::string> kept = Hidden();
  const auto drain = [this, node = IdOf(LeaderOf("b"))] {
    return Await<client::DrainNodeResult>(
               [&](auto done) { client_.core().DrainNode(node, /*undo=*/false, {}, done); })
        .status;
  };
  EXPECT_THAT(std::string(drain().message()), HasSubstr("`kvctl keyspace purge " + kept.at(1)));
  kv::v1::PurgeKeyspaceRequest purge;
  purge.set_name(kept.at(1));
  ASSERT_TRUE(link_.Call(purge).ok());
  EXPECT_TRUE(drain().ok());
  scheduler_.RunFor(minutes(1));
  EXPECT_EQ(Hidden(), std::vector{kept.at(0)});
  ASSERT_TRUE(Undrop("b").ok());
  EXPECT_EQ(Read("b", "k").value, "0");
}

TEST_F(BackupTest, FormerPartitionsWaitForASilentNodeAndADroppedKeyspaceStays) {
  Create("one", {.replicas = 1, .partitions = 16});
  DropAndKeep("one");
  const std::vector<std::string> dropped = Hidden();
  Create("two", {.replicas = 1, .partitions = 16});
  kv::v1::RepartitionKeyspaceRequest repartition;
  repartition.set_name("two");
  repartition.set_partitions(1);
  ASSERT_TRUE(link_.Call(repartition).ok());
  scheduler_.RunFor(std::chrono::seconds(30));
  const uint64_t node = IdOf(5);
  cluster_.Crash(5, CrashKind::kPowerLoss);
  scheduler_.RunFor(std::chrono::seconds(20));
  EXPECT_TRUE(Await<client::DrainNodeResult>([&](auto done) {
                client_.core().DrainNode(node, /*undo=*/false, {}, done);
              }).ok());
  scheduler_.RunFor(minutes(4));
  EXPECT_EQ(Hidden().size(), 2);
  for (int look = 0; look < 2; ++look) {
    scheduler_.RunFor(minutes(4));
    EXPECT_EQ(Hidden(), dropped);
  }
}

}  // namespace

}  // namespace quorate::sim
