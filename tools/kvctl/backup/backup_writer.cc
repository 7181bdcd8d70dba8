#include "tools/kvctl/backup/backup_writer.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/routing_key.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

// Replicas keep changes for this long, and a quorum keyspace's scan should be no older either.
constexpr absl::Duration kResumeWithin = absl::Hours(1);
// Each report changes the cluster state.
constexpr Duration kReportEvery = std::chrono::seconds(50);

std::string SettingsOf(const Manifest& manifest) {
  std::string settings = manifest.access().SerializeAsString();
  for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
    settings += fmt::format("{} {}", keyspace.keyspace_id(), keyspace.policy().SerializeAsString());
  }
  return settings;
}

absl::Status MustBeginAgain(const std::string& why) {
  return MakeError(kv::v1::REASON_CHANGES_GONE, kv::v1::OUTCOME_NOT_DONE, why);
}

}  // namespace

BackupWriter::BackupWriter(ClusterLink* link, FileStore* store, Options options)
    : link_(link), store_(store), options_(std::move(options)), random_(options_.seed) {
  const std::set<std::string> distinct(options_.names.begin(), options_.names.end());
  options_.names.assign(distinct.begin(), distinct.end());
}

void BackupWriter::Open(std::string backup, Manifest state) {
  backup_ = std::move(backup);
  state_ = std::move(state);
  settings_.clear();
  first_manifest_.clear();
  can_resume_ = false;
  file_ = RecordFileWriter();
  reader_.emplace(link_, &state_, RoutingHash(backup_) | 1,
                  [this](const auto& keyspace, const auto& page) { return Add(keyspace, page); });
}

void BackupWriter::OpenNew() {
  if (reader_) {
    reader_->Register({}, /*end=*/true).IgnoreError();  // it lapses by itself
  }
  Manifest state;
  state.set_format(kBackupFormat);
  state.mutable_names()->Assign(options_.names.begin(), options_.names.end());
  Open(BackupName(link_->WallNow(), static_cast<uint32_t>(random_.Next())), std::move(state));
}

absl::Status BackupWriter::Resume() {
  kv::v1::GetClusterStateRequest request;
  request.set_named_only(true);
  const auto cluster = link_->Call(std::move(request));
  const auto backups = cluster.ok() ? ListBackups(*store_) : cluster.status();
  if (!backups.ok()) {
    return backups.status();
  }
  const Backup newest = backups->empty() ? Backup() : backups->back();
  const std::string last = newest.last_manifest();
  if (const auto other =
          last.empty() ? absl::NotFoundError("") : ReadManifest(*store_, newest.name, last);
      other.ok() && other->cluster_id() != cluster->cluster_id()) {
    link_->options().notify(
        "other-cluster",
        fmt::format("{} is of another cluster, and a restore of it will need --at {}",
                    store_->Locate(newest.name), Printable(other->time())));
  }
  const auto read_if_ours = [&](const std::string& name) -> std::optional<Manifest> {
    auto state = newest.files.contains(name) && (options_.follow_for || last.empty())
                     ? ReadManifest(*store_, newest.name, name)
                     : absl::NotFoundError("");
    const bool is_ours = state.ok() && state->cluster_id() == cluster->cluster_id() &&
                         std::ranges::equal(state->names(), options_.names);
    return is_ours ? std::optional(*std::move(state)) : std::nullopt;
  };
  if (auto progress = read_if_ours(kProgressName);
      progress && progress->previous() == last &&
      link_->WallNow() - TimeOfText(progress->time()) < kResumeWithin) {
    Open(newest.name, *std::move(progress));
  } else if (auto manifest = read_if_ours(last)) {
    Open(newest.name, *std::move(manifest));
    ContinueAfter(last);
  } else {
    OpenNew();
    return absl::OkStatus();
  }
  first_manifest_ = last.empty() ? "" : newest.manifests.front();
  can_resume_ = true;
  link_->options().notify("resumed", "continuing " + store_->Locate(backup_));
  return absl::OkStatus();
}

absl::StatusOr<BackupWriter::Saved> BackupWriter::Save() {
  if (absl::Status status = reader_ ? absl::OkStatus() : Resume(); !status.ok()) {
    return status;
  }
  if (!state_.previous().empty() && link_->WallNow() - TimeInName(backup_) >=
                                        options_.follow_for.value_or(absl::ZeroDuration())) {
    OpenNew();
  }
  absl::StatusOr<Saved> saved = SaveNext();
  for (int copies = 1;
       copies < kFullCopiesMax && ReasonOf(saved.status()) == kv::v1::REASON_CHANGES_GONE;
       ++copies) {
    link_->options().notify(
        "restarted", "beginning a new full backup: " + std::string(saved.status().message()));
    OpenNew();
    saved = SaveNext();
  }
  if (!saved.ok()) {
    // After an error of the store, the state may be ahead of the files.
    const bool cluster_failed = link_->ResultOf(saved.status()) != nullptr;
    if (cluster_failed || absl::IsAborted(saved.status())) {
      SaveProgress().IgnoreError();  // it only saves work
    }
    // Jobs are limited, and each try would leave another.
    if (!can_resume_ && !cluster_failed) {
      reader_->Register({}, /*end=*/true).IgnoreError();
    }
    reader_.reset();
  }
  return saved;
}

absl::StatusOr<BackupWriter::Saved> BackupWriter::SaveNext() {
  // Once it follows, a dropped keyspace must not end the backup of the others.
  const auto check_names = [this] {
    return has_saved_ ? absl::OkStatus() : reader_->CheckAllFound();
  };
  absl::Status status = reader_->Begin();
  status = status.ok() ? check_names() : status;
  status = status.ok() ? reader_->ReadSnapshot() : status;
  status = status.ok() ? check_names() : status;
  status = status.ok() ? ReadAccess() : status;
  status = status.ok() ? FlushFile() : status;
  const absl::StatusOr<bool> has_progress = status.ok() ? CheckFilesExist() : status;
  if (!has_progress.ok()) {
    return has_progress.status();
  }
  const bool has_news = state_.previous().empty() || SettingsOf(state_) != settings_ ||
                        std::ranges::any_of(state_.keyspaces(), [](const SavedKeyspace& keyspace) {
                          return keyspace.full() || !keyspace.files().empty();
                        });
  Saved saved{.snapshot = {.backup = backup_, .name = state_.previous(), .manifest = {}},
              .changed = has_news};
  if (has_news) {
    const auto name = WriteManifest();
    if (!name.ok()) {
      return name.status();
    }
    saved.snapshot.name = *name;
  }
  if (*has_progress) {
    store_->Delete(PathIn(backup_, kProgressName)).IgnoreError();  // it is outdated, so ignored
  }
  saved.snapshot.manifest = state_;
  ContinueAfter(saved.snapshot.name);
  ReportSaved(saved.snapshot.manifest);
  has_saved_ = true;
  return saved;
}

absl::Status BackupWriter::Add(const SavedKeyspace& keyspace, const kv::v1::RecordPage& page) {
  if (keyspace.keyspace_id() != file_keyspace_) {
    if (absl::Status status = FlushFile(); !status.ok()) {
      return status;
    }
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
  const std::string bytes = file_.Take();
  const auto keyspace =
      std::ranges::find(*state_.mutable_keyspaces(), file_keyspace_, &SavedKeyspace::keyspace_id);
  if (file.records() == 0 || keyspace == state_.keyspaces().end()) {
    return absl::OkStatus();
  }
  file.set_bytes(bytes.size());
  file.set_sha256(Sha256Of(bytes));
  file.set_name(RecordsName(keyspace->name(), file.sha256()));
  *keyspace->add_files() = file;
  return store_->Put(PathIn(backup_, file.name()), bytes);
}

absl::Status BackupWriter::SaveProgress() {
  if (absl::Status status = FlushFile(); !status.ok()) {
    return status;
  }
  if (std::exchange(bytes_since_progress_, 0) == 0) {
    return absl::OkStatus();
  }
  Manifest progress = state_;
  progress.set_time(TimeText(link_->WallNow()));
  absl::Status status = store_->Put(PathIn(backup_, kProgressName), ManifestText(progress));
  can_resume_ = can_resume_ || status.ok();
  return status;
}

absl::Status BackupWriter::ReadAccess() {
  if (!options_.names.empty()) {
    return absl::OkStatus();
  }
  // Token hashes need an admin's credentials even while authentication is off.
  const auto shown = link_->Call(kv::v1::GetAccessRequest());
  if (!shown.ok()) {
    return shown.status();
  }
  if (state_.has_access() && state_.access().epoch() == shown->access().epoch()) {
    return absl::OkStatus();
  }
  auto whole = shown->access().users().empty() ? shown->access()
                                               : link_->Call(kv::v1::ExportAccessRequest());
  if (absl::IsUnauthenticated(whole.status()) || absl::IsPermissionDenied(whole.status())) {
    link_->options().notify("users-left-out",
                            "the users are not saved: " + std::string(whole.status().message()));
    whole = shown->access();
    whole->clear_users();
    whole->clear_epoch();
  }
  if (whole.ok()) {
    state_.mutable_access()->Swap(&*whole);
  }
  return whole.status();
}

absl::StatusOr<bool> BackupWriter::CheckFilesExist() {
  const auto files = store_->List(backup_);
  if (!files.ok()) {
    return files.status();
  }
  const auto has = [&](const std::string& name) { return files->contains(PathIn(backup_, name)); };
  bool has_all = state_.previous().empty() || (has(state_.previous()) && has(first_manifest_));
  for (const SavedKeyspace& keyspace : state_.keyspaces()) {
    has_all = has_all && std::ranges::all_of(keyspace.files(), has, &SavedFile::name);
  }
  if (!has_all) {
    return MustBeginAgain(fmt::format("files of {} were deleted", store_->Locate(backup_)));
  }
  return has(kProgressName);
}

absl::StatusOr<std::string> BackupWriter::WriteManifest() {
  // The names must sort as the snapshots do, even if the clock was set back.
  const absl::Time time =
      std::max(TimeOfText(state_.time()), TimeInName(state_.previous()) + absl::Milliseconds(1));
  state_.set_time(TimeText(time));
  const std::string text = ManifestText(state_);
  std::string name = ManifestName(time, text);
  if (absl::Status status = store_->Put(PathIn(backup_, name), text); !status.ok()) {
    return status;
  }
  return name;
}

void BackupWriter::ContinueAfter(const std::string& name) {
  state_.set_previous(name);
  first_manifest_ = first_manifest_.empty() ? name : first_manifest_;
  can_resume_ = true;
  settings_ = SettingsOf(state_);
  bytes_since_progress_ = 0;
  for (SavedKeyspace& keyspace : *state_.mutable_keyspaces()) {
    keyspace.clear_files();
    keyspace.clear_full();
  }
}

void BackupWriter::ReportSaved(const Manifest& manifest) {
  std::vector<uint64_t> current;
  for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
    if (HasSnapshots(keyspace) || keyspace.full()) {
      current.push_back(keyspace.keyspace_id());
    }
  }
  if (std::ranges::none_of(manifest.keyspaces(), &SavedKeyspace::full) && reported_at_ &&
      link_->Now() < *reported_at_ + kReportEvery) {
    return;
  }
  reported_at_ = link_->Now();
  if (const auto told = reader_->Register(current, /*end=*/!options_.follow_for); !told.ok()) {
    link_->options().notify("unreported", "the snapshot is saved, but the cluster was not told: " +
                                              std::string(told.status().message()));
  }
}

}  // namespace quorate::kvctl
