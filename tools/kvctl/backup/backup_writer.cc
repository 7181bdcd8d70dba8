#include "tools/kvctl/backup/backup_writer.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "common/routing_key.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/cluster_settings.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "tools/kvctl/backup/encryption.h"
#include "tools/kvctl/backup/file_names.h"

namespace quorate::kvctl {
namespace {

// Replicas keep changes for this long, and a quorum keyspace's scan should be no older either.
constexpr absl::Duration kResumeWithin = absl::Hours(1);
// Each report changes the cluster state.
constexpr Duration kReportEvery = std::chrono::seconds(50);
// R2 and Google Cloud Storage refuse more writes of one object.
constexpr Duration kProgressIntervalMin = std::chrono::seconds(1);
// Other jobs may have begun backups at the same URL since.
constexpr int kResumableBackupsMax = 8;

uint64_t JobOf(const std::string& backup) { return RoutingHash(backup) | 1; }

bool HasJob(const kv::v1::GetClusterStateResponse& cluster, uint64_t job_id) {
  return std::ranges::any_of(cluster.keyspaces(), [job_id](const kv::v1::Keyspace& keyspace) {
    return std::ranges::count(keyspace.backups(), job_id, &kv::v1::BackupJob::job_id) != 0;
  });
}

void AssignSorted(const std::vector<std::string>& names,
                  google::protobuf::RepeatedPtrField<std::string>* field) {
  const std::set<std::string> distinct(names.begin(), names.end());
  field->Assign(distinct.begin(), distinct.end());
}

std::string SettingsOf(const Manifest& manifest) {
  std::string settings =
      manifest.access().SerializeAsString() + manifest.settings().SerializeAsString();
  for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
    settings += fmt::format("{} {} {}", keyspace.keyspace_id(), IsRestorable(keyspace),
                            keyspace.policy().SerializeAsString());
  }
  return settings;
}

absl::Status MustBeginAgain(const std::string& why) {
  return MakeError(kv::v1::REASON_CHANGES_GONE, kv::v1::OUTCOME_NOT_DONE, why);
}

}  // namespace

BackupWriter::BackupWriter(ClusterLink* link, FileStore* store, Options options)
    : link_(link), store_(store), options_(std::move(options)), random_(options_.seed) {
  AssignSorted(options_.names, source_.mutable_names());
  AssignSorted(options_.excluded, source_.mutable_excluded());
  AssignSorted(options_.recipients, source_.mutable_recipients());
}

uint64_t BackupWriter::kept_job() const { return can_resume_ ? JobOf(backup_) : 0; }

void BackupWriter::Open(std::string backup, Manifest state) {
  backup_ = std::move(backup);
  state_ = std::move(state);
  settings_.clear();
  first_manifest_.clear();
  can_resume_ = false;
  progress_at_.reset();
  files_ = 0;
  if (!state_.recipients().empty()) {  // their cursors have lost their keys
    RemoveSaved(&state_, HasKeysLeft);
  }
  file_ = RecordFileWriter();
  reader_.emplace(
      link_, &state_, JobOf(backup_),
      [this](const auto& keyspace, const auto& page) { return Add(keyspace, page); },
      ClusterReader::Options{.skips_hints = options_.skips_hints});
}

void BackupWriter::OpenNew() {
  if (reader_) {
    reader_->Abandon();
  }
  Open(BackupName(link_->WallNow(), static_cast<uint32_t>(random_.Next())), source_);
}

absl::Status BackupWriter::Resume() {
  const auto cluster = link_->Call(kv::v1::GetClusterStateRequest());
  ASSIGN_OR_RETURN(const auto backups, cluster.ok() ? store_->ListFolders() : cluster.status());
  source_.set_cluster_id(cluster->cluster_id());
  for (const std::string& name : source_.excluded()) {
    if (std::ranges::count(cluster->keyspaces(), name, &kv::v1::Keyspace::name) == 0) {
      link_->options().notify("not-found", "--exclude: no keyspace is named " + name);
    }
  }
  auto backup = backups.rbegin();
  for (int tried = 0; backup != backups.rend() && tried < kResumableBackupsMax; ++backup, ++tried) {
    const absl::StatusOr<bool> is_ours = TryResume(*backup, *cluster, tried == 0);
    if (absl::IsUnavailable(is_ours.status())) {
      return is_ours.status();
    }
    if (!is_ours.ok()) {
      link_->options().notify("unreadable",
                              "ignoring a backup: " + std::string(is_ours.status().message()));
    } else if (*is_ours) {
      break;
    }
  }
  if (!reader_) {
    OpenNew();
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> BackupWriter::TryResume(const std::string& backup,
                                             const kv::v1::GetClusterStateResponse& cluster,
                                             bool is_newest) {
  ASSIGN_OR_RETURN(const auto listed, ListBackup(*store_, backup));
  const bool has_progress = listed.files.contains(kProgressName);
  const std::string last = listed.manifests.empty() ? "" : listed.manifests.back();
  auto state = has_progress ? ReadManifest(*store_, backup, kProgressName) : Manifest();
  const bool is_midway = has_progress && state.ok() && state->previous() == last &&
                         link_->WallNow() - TimeOfText(state->time()) < kResumeWithin;
  if (!is_midway && !last.empty()) {
    state = ReadManifest(*store_, backup, last);
  }
  if (!state.ok()) {
    return state.status();
  }
  if (is_newest && !last.empty() && state->cluster_id() != source_.cluster_id()) {
    link_->options().notify(
        "other-cluster",
        fmt::format("{} is of another cluster, and a restore of it may need --cluster {}",
                    store_->Locate(backup), ShortClusterId(state->cluster_id())));
  }
  if (!HaveSameSource(*state, source_) ||
      !std::ranges::equal(state->recipients(), source_.recipients()) ||
      TimeOfText(state->time()) > link_->WallNow() + kClockTolerance) {
    return false;
  }
  // `backup create` has ended its job, and its backup must stay that of one moment.
  if (options_.follow_for && !HasJob(cluster, JobOf(backup))) {
    return false;
  }
  if (last.empty() ? is_midway : options_.follow_for.has_value()) {
    Open(backup, *std::move(state));
    if (!is_midway) {
      ContinueAfter(last);
    }
    first_manifest_ = last.empty() ? "" : listed.manifests.front();
    can_resume_ = true;
    progress_at_ = has_progress ? std::optional(link_->Now()) : std::nullopt;
    files_ = listed.files.size();
    link_->options().notify("resumed", "continuing " + store_->Locate(backup_));
  }
  return true;
}

bool BackupWriter::IsFullBackupDue() const {
  const absl::Time now = link_->WallNow();
  return !state_.previous().empty() &&
         (!options_.follow_for || now - TimeInName(backup_) >= *options_.follow_for ||
          files_ >= options_.followed_files_max ||
          TimeInName(state_.previous()) > now + kClockTolerance);
}

absl::StatusOr<BackupWriter::Saved> BackupWriter::Save() {
  using enum ClusterReader::Tolerance;
  RETURN_IF_ERROR(reader_ ? absl::OkStatus() : Resume());
  if (IsFullBackupDue()) {
    OpenNew();
  }
  absl::StatusOr<Saved> saved = SaveNext(kOutages);
  for (int copy = 2;
       copy <= kFullCopiesMax && ReasonOf(saved.status()) == kv::v1::REASON_CHANGES_GONE; ++copy) {
    link_->options().notify(
        "restarted", "beginning a new full backup: " + std::string(saved.status().message()));
    OpenNew();
    saved = SaveNext(copy < kFullCopiesMax ? kOutages : kOutagesAndLostChanges);
  }
  if (!saved.ok()) {
    can_resume_ &= ReasonOf(saved.status()) != kv::v1::REASON_CHANGES_GONE;
    if (!can_resume_) {
      reader_->Abandon();
    } else if (link_->ResultOf(saved.status()) != nullptr || absl::IsAborted(saved.status())) {
      // This only saves work. After an error of the store, the state may be ahead of the files.
      SaveProgress().IgnoreError();
    }
    reader_.reset();
  }
  return saved;
}

absl::StatusOr<BackupWriter::Saved> BackupWriter::SaveNext(ClusterReader::Tolerance tolerance) {
  absl::Status status = reader_->Begin(tolerance);
  status = status.ok() ? CheckNames() : status;
  status = status.ok() ? reader_->ReadSnapshot() : status;
  status = status.ok() ? CheckNames() : status;
  status = status.ok() ? ReadAccess() : status;
  status = status.ok() ? ReadSettings() : status;
  status = status.ok() ? FlushFile() : status;
  status = status.ok() ? CheckFilesExist() : status;
  if (!status.ok()) {
    return status;
  }
  const bool has_news = state_.previous().empty() || SettingsOf(state_) != settings_ ||
                        std::ranges::any_of(state_.keyspaces(), [](const SavedKeyspace& keyspace) {
                          return keyspace.full() || !keyspace.files().empty();
                        });
  const auto is_followed = [](const auto& each) {
    return IsRestorable(each) && HasSnapshots(each);
  };
  if (!has_news && !std::ranges::all_of(state_.keyspaces(), IsRestorable) &&
      std::ranges::none_of(state_.keyspaces(), is_followed)) {
    return reader_->last_failure();
  }
  Saved saved{.snapshot = {.backup = backup_, .name = state_.previous(), .manifest = {}},
              .changed = has_news};
  if (has_news) {
    ASSIGN_OR_RETURN(saved.snapshot.name, WriteManifest());
  }
  if (std::exchange(progress_at_, std::nullopt)) {
    store_->Delete(backup_, {kProgressName}).IgnoreError();  // it is outdated, so ignored
  }
  saved.snapshot.manifest = state_;
  ReportSaved(saved.snapshot.manifest);
  ContinueAfter(saved.snapshot.name);
  names_existed_ = true;
  return saved;
}

absl::Status BackupWriter::CheckNames() {
  absl::Status found = reader_->CheckAllFound();
  if (!found.ok() && !names_existed_ && options_.follow_for) {
    ASSIGN_OR_RETURN(const auto backups, SummarizeBackups(*store_));
    names_existed_ = std::ranges::any_of(
        backups, [this](const Summary& each) { return HaveSameSource(each.manifest, source_); });
  }
  if (!names_existed_) {
    return found;
  }
  if (!std::exchange(has_reported_drop_, !found.ok()) && !found.ok()) {
    link_->options().notify("not-found", std::string(found.message()) + " any more");
  }
  return absl::OkStatus();
}

absl::Status BackupWriter::Add(const SavedKeyspace& keyspace, const kv::v1::RecordPage& page) {
  if (page.erased()) {
    if (keyspace.keyspace_id() == file_keyspace_) {
      file_ = RecordFileWriter();
    }
    return absl::OkStatus();
  }
  if (keyspace.keyspace_id() != file_keyspace_) {
    RETURN_IF_ERROR(FlushFile());
    file_keyspace_ = keyspace.keyspace_id();
  }
  for (const kv::v1::StoredRecord& record : page.records()) {
    file_.Add(record);
  }
  return bytes_since_progress_ + file_.line_bytes() >= options_.file_bytes ? SaveProgress()
                                                                           : absl::OkStatus();
}

absl::Status BackupWriter::FlushFile() {
  SavedFile file;
  file.set_records(file_.records());
  bytes_since_progress_ += file_.line_bytes();
  std::string records = file_.Take();
  const auto keyspace =
      std::ranges::find(*state_.mutable_keyspaces(), file_keyspace_, &SavedKeyspace::keyspace_id);
  if (file.records() == 0 || keyspace == state_.keyspaces().end()) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const auto bytes, Encrypt(std::move(records), options_.recipients));
  file.set_bytes(bytes.size());
  file.set_sha256(Sha256Of(bytes));
  file.set_name(RecordsName(keyspace->name(), file.sha256())
                    .append(options_.recipients.empty() ? "" : kEncryptedSuffix));
  ++files_;
  *keyspace->add_files() = file;
  return store_->Put(PathIn(backup_, file.name()), bytes);
}

absl::Status BackupWriter::SaveProgress() {
  RETURN_IF_ERROR(FlushFile());
  if (std::exchange(bytes_since_progress_, 0) == 0 ||
      (progress_at_ && link_->Now() < *progress_at_ + kProgressIntervalMin)) {
    return absl::OkStatus();
  }
  Manifest progress = state_;
  progress.set_time(TimeText(link_->WallNow()));
  const auto text = ManifestText(std::move(progress));
  absl::Status status =
      text.ok() ? store_->Put(PathIn(backup_, kProgressName), *text) : text.status();
  progress_at_ = link_->Now();
  can_resume_ = can_resume_ || status.ok();
  return status;
}

absl::Status BackupWriter::ReadAccess() {
  if (!options_.names.empty()) {
    return absl::OkStatus();
  }
  // Token hashes need an admin's credentials even while authentication is off.
  ASSIGN_OR_RETURN(const auto shown, link_->Call(kv::v1::GetAccessRequest()));
  if (state_.has_access() && state_.access().epoch() == shown.access().epoch()) {
    return absl::OkStatus();
  }
  state_.clear_users_failure();
  auto whole =
      shown.access().users().empty() ? shown.access() : link_->Call(kv::v1::ExportAccessRequest());
  if (absl::IsUnauthenticated(whole.status()) || absl::IsPermissionDenied(whole.status())) {
    state_.set_users_failure(std::string(whole.status().message()));
    link_->options().notify("users-left-out", "the users are not saved: " + state_.users_failure());
    whole = shown.access();
    whole->clear_users();
    whole->clear_epoch();
  }
  if (whole.ok()) {
    state_.mutable_access()->Swap(&*whole);
  }
  return whole.status();
}

absl::Status BackupWriter::ReadSettings() {
  if (!options_.names.empty()) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const auto cluster, ReadBareState(link_));
  *state_.mutable_settings() = ChosenSettings(cluster.settings());
  // An upgrade that is rolled back needs backups that the older kvctl can read.
  if (state_.settings().ByteSizeLong() == 0 || HasNodeBelow(kSafeDefaultsFrom, cluster)) {
    state_.clear_settings();
  }
  return absl::OkStatus();
}

absl::Status BackupWriter::CheckFilesExist() {
  // Pruning deletes the manifests first, so a quick later snapshot need not list the whole backup.
  std::map<std::string, std::vector<std::string>> names_by_prefix;
  if (!state_.previous().empty()) {
    names_by_prefix = {{first_manifest_, {first_manifest_}},
                       {state_.previous(), {state_.previous()}}};
  }
  if (state_.previous().empty() || progress_at_) {
    for (const SavedKeyspace& keyspace : state_.keyspaces()) {
      for (const SavedFile& file : keyspace.files()) {
        names_by_prefix[std::string(kRecordsPrefix)].push_back(file.name());
      }
    }
  }
  for (const auto& [prefix, names] : names_by_prefix) {
    ASSIGN_OR_RETURN(const auto files, store_->List(backup_, {.prefix = prefix}));
    if (!std::ranges::all_of(names, [&](const auto& name) { return files.contains(name); })) {
      return MustBeginAgain(fmt::format("files of {} were deleted", store_->Locate(backup_)));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> BackupWriter::WriteManifest() {
  // The names must sort as the snapshots do, even if the clock was set back.
  const absl::Time time =
      std::max(TimeOfText(state_.time()), TimeInName(state_.previous()) + absl::Milliseconds(1));
  state_.set_time(TimeText(time));
  ASSIGN_OR_RETURN(const auto text, ManifestText(state_));
  ++files_;
  std::string name = ManifestName(time, text);
  RETURN_IF_ERROR(store_->Put(PathIn(backup_, name), text));
  return name;
}

void BackupWriter::ContinueAfter(const std::string& name) {
  state_.set_previous(name);
  first_manifest_ = first_manifest_.empty() ? name : first_manifest_;
  can_resume_ = true;
  settings_ = SettingsOf(state_);
  missing_ = MissingIn(state_);
  bytes_since_progress_ = 0;
  for (SavedKeyspace& keyspace : *state_.mutable_keyspaces()) {
    keyspace.clear_files();
    keyspace.clear_full();
  }
}

void BackupWriter::ReportSaved(const Manifest& manifest) {
  std::vector<uint64_t> current;
  bool has_new_copy = false;
  for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
    const bool is_new = keyspace.full() || missing_.contains(keyspace.name());
    if (IsRestorable(keyspace) && (HasSnapshots(keyspace) || is_new)) {
      has_new_copy |= is_new;
      current.push_back(keyspace.keyspace_id());
    }
  }
  if (!has_new_copy && reported_at_ && link_->Now() < *reported_at_ + kReportEvery) {
    return;
  }
  reported_at_ = link_->Now();
  if (const auto reported = reader_->Register(current, /*end=*/!options_.follow_for);
      !reported.ok()) {
    link_->options().notify("unreported", "the snapshot is saved, but the cluster was not told: " +
                                              std::string(reported.status().message()));
  }
}

}  // namespace quorate::kvctl
