// kvctl backup list, verify and prune, which need no cluster.
#include <algorithm>
#include <cstdio>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/backup_run.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct CatalogFlags {
  StoreFlags store;
  RetentionFlags retention;
  std::string cluster;
  std::string identity;
  std::optional<uint32_t> last;
  bool newest = false;
  bool dry_run = false;
};

// Runs a command on a store that has backups.
template <auto kCommand>
absl::Status WithBackups(Context& context, const CatalogFlags& flags) {
  BackupRun run(context);
  ASSIGN_OR_RETURN(FileStore* const store, run.OpenStore(flags.store));
  auto backups = store->ListFolders();
  if (backups.ok() && backups->empty()) {
    backups = absl::NotFoundError(fmt::format("{} has no backup", store->Locate("")));
  }
  return run.Classify(backups.ok() ? kCommand(context, flags, run, *store, *backups)
                                   : backups.status());
}

std::string LacksText(const Missing& missing) {
  std::vector<std::string> names;
  for (const auto& [name, why] : missing) {
    names.push_back(name);
  }
  return "incomplete, lacks " + FirstOf(names, 3, names.size());
}

std::string NotesOn(const Manifest& manifest) {
  const Missing missing = MissingIn(manifest);
  const std::vector<std::string> excluded(manifest.excluded().begin(), manifest.excluded().end());
  std::string notes = missing.empty() ? "" : "; " + LacksText(missing);
  notes += excluded.empty() ? "" : "; excludes " + FirstOf(excluded, 3, excluded.size());
  notes += manifest.recipients().empty() ? "" : "; encrypted";
  return notes.empty() ? "-" : notes.substr(2);
}

void AddListedBackup(Context& context, const Backup& backup, const absl::StatusOr<Manifest>& last,
                     Table* table, Json* all) {
  const Manifest manifest = last.value_or(Manifest());
  std::vector<std::string> names;
  for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
    if (IsRestorable(keyspace)) {
      names.push_back(keyspace.name());
    }
  }
  const auto time_of = [](const std::string& name) { return TimeText(TimeInName(name)); };
  table->Add({backup.name,
              !backup.manifests.empty() ? time_of(backup.manifests.back())
              : last.ok()               ? "unfinished"
                                        : "unknown",
              fmt::to_string(backup.manifests.size()), context.SizeCell(backup.bytes),
              last.ok() ? FirstOf(names, 3, names.size()) : "unreadable",
              ShortClusterId(manifest.cluster_id()), NotesOn(manifest)},
             last.ok() && MissingIn(manifest).empty() ? Table::Mark::kNone : Table::Mark::kBad);
  if (!context.json()) {
    return;
  }
  std::vector<std::string> times(backup.manifests.size());
  std::ranges::transform(backup.manifests, times.begin(), time_of);
  Json row = {{"backup", backup.name},
              {"cluster_id", manifest.cluster_id()},
              {"snapshots", times},
              {"bytes", backup.bytes},
              {"keyspaces", names},
              {"missing", MissingIn(manifest)},
              {"excluded", manifest.excluded()},
              {"recipients", manifest.recipients()}};
  context.format() == Format::kJsonl ? context.WriteLine(row) : all->push_back(std::move(row));
}

absl::Status ListCommand(Context& context, const CatalogFlags& flags, BackupRun& /*run*/,
                         FileStore& store, std::set<std::string>& backups) {
  while (backups.size() > flags.last.value_or(UINT32_MAX)) {
    backups.erase(backups.begin());
  }
  Table table({"backup", "last snapshot", "snapshots", "size", "keyspaces", "cluster", "notes"});
  Json all = Json::array();
  absl::Status damage;
  for (const std::string& name : backups) {
    auto backup = ListBackup(store, name);
    absl::StatusOr<Manifest> last = Manifest();
    if (!backup.ok()) {
      last = std::exchange(backup, Backup{.name = name}).status();
    } else if (!backup->manifests.empty()) {
      last = ReadManifest(store, name, backup->manifests.back());
    } else if (backup->files.empty()) {
      continue;
    }
    if (absl::IsUnavailable(last.status())) {
      return last.status();
    }
    damage.Update(last.status());
    AddListedBackup(context, *backup, last, &table, &all);
  }
  context.Print(table, {{"backups", std::move(all)}}, "backups");
  std::fflush(stdout);
  return damage;
}

// Keeps the backup with the newest snapshot, and the unfinished ones that began after it.
absl::Status KeepNewest(FileStore& store, std::set<std::string>* backups) {
  ASSIGN_OR_RETURN(const auto all, SummarizeBackups(store));
  backups->clear();
  for (const Summary& backup : all) {
    backups->insert(backup.backup);
    if (!backup.name.empty() && backup.time() <= absl::Now() + kClockTolerance) {
      break;
    }
  }
  return absl::OkStatus();
}

void AddVerdict(const Backup& backup, const Verdict& verdict, RowList* rows) {
  const bool is_known = verdict.unchecked.ok() || !verdict.faults.empty();
  const bool is_ok = is_known && verdict.faults.empty() && verdict.missing.empty();
  const std::string result = is_ok                    ? "ok"
                             : !is_known              ? "not checked"
                             : verdict.faults.empty() ? LacksText(verdict.missing)
                                                      : Counted(verdict.faults.size(), "bad file");
  rows->Add({{"backup", backup.name},
             {"ok", is_known ? Json(is_ok) : Json()},
             {"faults", verdict.faults},
             {"missing", verdict.missing},
             {"checksums_only", verdict.checksums_only},
             TableOnly("snapshots", fmt::to_string(backup.manifests.size())),
             TableOnly("result", result)},
            is_ok ? Table::Mark::kNone : Table::Mark::kBad);
}

absl::Status VerifyCommand(Context& context, const CatalogFlags& flags, BackupRun& run,
                           FileStore& store, std::set<std::string>& backups) {
  RETURN_IF_ERROR(flags.newest ? KeepNewest(store, &backups) : absl::OkStatus());
  RowList rows({"backup", "snapshots", "result"});
  Verdict total;
  ProgressState read;
  for (auto name = backups.begin(); name != backups.end() && !absl::IsUnavailable(total.unchecked);
       ++name) {
    const auto listed = ListBackup(store, *name);
    const Backup backup = listed.value_or(Backup{.name = *name});
    if (listed.ok() && backup.manifests.empty()) {
      run.Notify("unfinished", store.Locate(*name) +
                                   " has no manifest: it is unfinished, and cannot be restored");
      continue;
    }
    Verdict verdict = VerifyBackup(store, backup, flags.identity, [&](const SavedFile& file) {
      run.ShowProgress(read.records += file.records(), read.bytes += file.bytes(),
                       backups.size() == 1 ? backup.bytes : 0);
    });
    verdict.unchecked.Update(listed.status());
    AddVerdict(backup, verdict, &rows);
    total.faults.insert(total.faults.end(), verdict.faults.begin(), verdict.faults.end());
    total.unchecked = verdict.unchecked.ok() ? total.unchecked : verdict.unchecked;
    total.missing.merge(verdict.missing);
    total.checksums_only |= verdict.checksums_only;
  }
  if (rows.json().empty()) {
    return absl::NotFoundError(store.Locate("") + " has no finished backup");
  }
  run.EndProgress();
  context.PrintRows(rows, "backups");
  if (total.checksums_only) {
    context.Remark(
        "Encrypted files were compared with their checksums; --identity also reads them.");
  }
  std::fflush(stdout);
  for (size_t i = 0; i + 1 < total.faults.size() && !context.json(); ++i) {
    run.Notify("", total.faults[i]);
  }
  const absl::Status error =
      total.faults.empty() ? total.unchecked : absl::DataLossError(total.faults.back());
  return error.ok() ? CheckComplete(total.missing, "a backup") : error;
}

absl::Status PruneCommand(Context& context, const CatalogFlags& flags, BackupRun& run,
                          FileStore& /*store*/, std::set<std::string>& /*backups*/) {
  ASSIGN_OR_RETURN(auto retention, RetentionOf(flags.retention));
  retention.cluster = flags.cluster;
  RowList rows({"backup", "size", "deleted"});
  absl::Status status = run.Prune(retention, flags.dry_run, [&](const Backup& backup) {
    rows.Add({{"backup", backup.name},
              {"bytes", backup.bytes, "size", BytesText(backup.bytes)},
              {"deleted", !flags.dry_run, "deleted", flags.dry_run ? "no (dry run)" : "yes"}});
  });
  if (status.ok() || !rows.json().empty()) {
    context.PrintRows(rows, "backups");
    std::fflush(stdout);
  }
  return status;
}

}  // namespace

void AddCatalogCommands(Command& backup) {
  auto& flags = backup.NewFlags<CatalogFlags>();
  Command& list = backup.Add("list", "List the backups", WithBackups<ListCommand>, flags);
  Command& verify = backup.Add("verify", "Read all files of the backups and check them",
                               WithBackups<VerifyCommand>, flags);
  Command& prune = backup.Add("prune", "Delete old backups, but never the newest",
                              WithBackups<PruneCommand>, flags);
  for (Command* const command : {&list, &verify, &prune}) {
    AddStoreFlags(*command, flags.store);
  }
  list.Flag("--last COUNT", &flags.last, "only the backups that began last")
      .NoEnvironment()
      .Range(1);
  verify.Flag("--newest", &flags.newest, "only the newest backup").NoEnvironment();
  AddIdentityFlag(verify, &flags.identity);
  AddRetentionFlags(prune, flags.retention);
  prune.Flag("--cluster ID", &flags.cluster, "only the backups of this cluster")
      .NoEnvironment()
      .NotEmpty();
  prune.Flag("--dry-run", &flags.dry_run, "only show what would be deleted");
  list.examples = {{"kvctl backup list /srv/backups", "needs no cluster"}};
  verify.examples = {{"kvctl backup verify /srv/backups", "name each file that is damaged"}};
  prune.examples = {{"kvctl backup prune /srv/backups --keep-for 30d", "keep a month"}};
}

}  // namespace quorate::kvctl
