#include "tools/kvctl/backup/snapshot_choice.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

// An empty name stands for any keyspace.
bool CanRestore(const Manifest& manifest, const std::string& keyspace) {
  return std::ranges::any_of(manifest.keyspaces(), [&](const SavedKeyspace& each) {
    return IsRestorable(each) && (keyspace.empty() || each.name() == keyspace);
  });
}

// A backup that is made by hand must not hide what the nightly one has.
bool IsMuchOlder(const Manifest& manifest, const Snapshot& newest) {
  return TimeInName(newest.name) - TimeOfText(manifest.time()) > absl::Hours(25);
}

// Makes one choice. After an error of the store its searches find nothing, and `status_` has it.
class Chooser {
 public:
  Chooser(FileStore* store, const Wanted* wanted) : store_(*store), wanted_(*wanted) {}

  absl::StatusOr<Choice> Choose(std::vector<Summary> all, const std::string& target,
                                absl::Time now) {
    Narrow(all);
    const auto cluster =
        wanted_.cluster.empty() ? ChooseCluster(all, target) : FindCluster(all, wanted_.cluster);
    if (!cluster.ok()) {
      return status_.ok() ? cluster.status() : status_;
    }
    const auto is_foreign = [&](const Summary& each) {
      return each.manifest.cluster_id() != *cluster;
    };
    choice_.has_other_clusters = std::erase_if(backups_, is_foreign) > 0 && wanted_.cluster.empty();
    std::erase_if(all, is_foreign);
    if (const std::optional<Snapshot> base = BaseOf(*cluster)) {
      needed_from_ = TimeInName(base->name);
      wanted_.users ? AddUsers(*base) : AddCopies(*base);
    }
    status_.Update(CheckDates(now));
    status_.Update(CheckUnreadable());
    status_.Update(CheckMoments());
    status_.Update(CheckQuorumCopies());
    for (const auto& [where, names] : names_by_snapshot_) {
      AddSnapshot({.backup = where.second, .name = where.first}, names, all);
    }
    status_.Update(choice_.snapshots.empty() ? NothingFound() : absl::OkStatus());
    if (!status_.ok()) {
      return status_;
    }
    return std::move(choice_);
  }

 private:
  template <class T>
  T ValueOf(absl::StatusOr<T> result) {
    status_.Update(result.status());
    return std::move(result).value_or(T());
  }

  // Keeps each backup's last snapshot up to the wanted time.
  void Narrow(const std::vector<Summary>& all) {
    for (const Summary& last : all) {
      has_finished_ |= !last.name.empty();
      Summary then = last.time() <= wanted_.at ? last : SummaryAt(store_, last.backup, wanted_.at);
      if (!then.status.ok()) {
        status_.Update(absl::IsUnavailable(then.status) ? then.status : absl::OkStatus());
        unreadable_.push_back(std::move(then));
      } else if (!then.name.empty()) {
        backups_.push_back(std::move(then));
      }
    }
    SortNewestFirst(&backups_);
  }

  // Returns whether the backup had the keyspace before a drop, without reading all its manifests.
  bool OnceHad(const std::string& backup, const std::string& keyspace,
               const std::string& first_manifest) {
    const FileSizes files =
        ValueOf(store_.List(backup, {.prefix = fmt::format("{}{}", kRecordsPrefix, keyspace)}));
    return std::ranges::any_of(files,
                               [&](const auto& file) {
                                 return keyspace.empty() || KeyspaceInName(file.first) == keyspace;
                               }) ||
           CanRestore(ValueOf(ReadManifest(store_, backup, first_manifest)), keyspace);
  }

  // Returns the backup's last snapshot from which the keyspace can be restored.
  std::optional<Snapshot> LastWith(const Summary& last, const std::string& keyspace) {
    if (CanRestore(last.manifest, keyspace)) {
      return last;
    }
    const SavedKeyspace* const failed = FindSaved(last.manifest, keyspace);
    if (!status_.ok() || last.manifest.previous().empty() ||
        (failed != nullptr && HasKeysLeft(*failed)) ||
        (!keyspace.empty() && !Selects(last.manifest, keyspace))) {
      return std::nullopt;
    }
    std::vector<std::string> names = ValueOf(ListManifests(store_, last.backup)).manifests;
    std::erase_if(names, [&](const std::string& name) { return name >= last.name; });
    if (names.empty() || (failed == nullptr && !OnceHad(last.backup, keyspace, names.front()))) {
      return std::nullopt;
    }
    for (auto name = names.rbegin(); name != names.rend() && status_.ok(); ++name) {
      Manifest manifest = ValueOf(ReadManifest(store_, last.backup, *name));
      if (CanRestore(manifest, keyspace)) {
        return Snapshot{.backup = last.backup, .name = *name, .manifest = std::move(manifest)};
      }
    }
    return std::nullopt;
  }

  // Returns the newest copy of the keyspace among the backups that `accepts`.
  std::optional<Snapshot> NewestWith(const std::string& keyspace,
                                     absl::FunctionRef<bool(const Manifest&)> accepts) {
    std::optional<Snapshot> newest;
    absl::Time newest_time = absl::InfinitePast();
    for (auto each = backups_.begin(); each != backups_.end() && each->time() > newest_time;
         ++each) {
      auto found = accepts(each->manifest) ? LastWith(*each, keyspace) : std::nullopt;
      if (!found) {
        continue;
      }
      const absl::Time time =
          keyspace.empty() ? TimeInName(found->name)
                           : TimeOfCopy(found->manifest, *FindSaved(found->manifest, keyspace));
      if (!newest || time > newest_time) {
        newest = std::move(found);
        newest_time = time;
      }
    }
    return newest;
  }

  // Returns the snapshot that tells which keyspaces there were: if possible, one of all of them.
  const std::optional<Snapshot>& BaseOf(const std::string& cluster) {
    const auto [known, is_new] = bases_.try_emplace(cluster);
    std::optional<Snapshot>& base = known->second;
    const auto search = [&](const auto& accepts) {
      if (!base) {
        base = NewestWith(wanted_.keyspace, [&](const Manifest& each) {
          return each.cluster_id() == cluster && accepts(each);
        });
      }
    };
    if (is_new) {
      search([&](const Manifest& each) {
        return wanted_.users && each.names().empty() && each.users_failure().empty();
      });
      search(
          [&](const Manifest& each) { return wanted_.keyspace.empty() && each.names().empty(); });
      search([](const Manifest& /*each*/) { return true; });
    }
    return base;
  }

  absl::StatusOr<std::string> ChooseCluster(const std::vector<Summary>& all,
                                            const std::string& target) {
    for (const Summary& each : backups_) {
      if (wanted_.at_names_snapshot && each.time() == wanted_.at) {
        return each.manifest.cluster_id();
      }
    }
    // After a disaster, the timer may have saved the new cluster before anything was in it.
    const bool has_own = std::ranges::any_of(all, [&](const Summary& each) {
      return each.manifest.cluster_id() == target && each.has_records;
    });
    if (has_own && BaseOf(target)) {
      return target;
    }
    std::map<std::string, std::string> offers;
    for (const Summary& each : backups_) {
      const std::string& id = each.manifest.cluster_id();
      if (const std::optional<Snapshot>& base = BaseOf(id)) {
        offers[id] = fmt::format("--cluster {} ({} cluster, saved at {})", ShortClusterId(id),
                                 id == target ? "this" : "another", base->manifest.time());
      }
    }
    if (offers.empty() || (offers.size() == 1 && !has_own)) {
      return offers.empty() ? target : offers.begin()->first;
    }
    std::string text;
    for (const auto& [id, offer] : offers) {
      text += (text.empty() ? "" : ", or ") + offer;
    }
    return absl::InvalidArgumentError(
        fmt::format("{} has backups of several clusters{}. Choose with {}", store_.Locate(""),
                    has_own ? ", and those of this one have no such snapshot" : "", text));
  }

  // Returns the keyspaces to restore, each as its newest snapshot lists it. One that was excluded
  // has no name there.
  std::map<std::string, SavedKeyspace> KeyspacesOf(const Snapshot& base) {
    std::map<std::string, SavedKeyspace> keyspaces;
    const auto add = [&](const Manifest& manifest) {
      for (const SavedKeyspace& each : manifest.keyspaces()) {
        if (wanted_.keyspace.empty() || each.name() == wanted_.keyspace) {
          keyspaces.try_emplace(each.name(), each);
        }
      }
    };
    std::set<std::string> named;  // by newer backups
    for (const Summary& each : backups_) {
      if (wanted_.one_moment ||
          (each.name < base.name && (base.manifest.names().empty() || !wanted_.keyspace.empty()))) {
        break;
      }
      // An older list that overlaps a newer one was edited, perhaps because of a drop.
      const auto& names = each.manifest.names();
      const bool is_outdated =
          IsMuchOlder(each.manifest, base) &&
          std::ranges::any_of(names, [&](const auto& name) { return named.contains(name); });
      for (const std::string& name : names) {
        if (named.insert(name).second && is_outdated) {
          WarnOfLeftOut(name);
        }
      }
      if (!is_outdated) {
        add(each.manifest);
      }
    }
    add(base.manifest);
    for (const std::string& name : base.manifest.excluded()) {
      if (wanted_.keyspace.empty()) {
        keyspaces.try_emplace(name);
      }
    }
    return keyspaces;
  }

  void WarnOfLeftOut(const std::string& name) {
    choice_.warnings.push_back(
        fmt::format("the newest backups leave out {0}, so it is not restored; `kvctl restore URL "
                    "{0}` looks for an older copy",
                    name));
  }

  void AddUsers(const Snapshot& base) {
    names_by_snapshot_.try_emplace({base.name, base.backup});
    if (std::ranges::any_of(backups_, [&](const Summary& each) {
          return each.name > base.name && !each.manifest.users_failure().empty();
        })) {
      choice_.warnings.emplace_back("the newest snapshot lacks the users, so older ones are taken");
    }
  }

  void AddCopies(const Snapshot& base) {
    for (const auto& [name, last] : KeyspacesOf(base)) {
      const auto accepts = [&base, is_excluded = last.name().empty()](const Manifest& each) {
        return !is_excluded || !each.names().empty() || !IsMuchOlder(each, base);
      };
      const auto copy =
          wanted_.one_moment || !wanted_.keyspace.empty() ? base : NewestWith(name, accepts);
      const SavedKeyspace* const saved = copy ? FindSaved(copy->manifest, name) : nullptr;
      // A lower id is that of a dropped keyspace of the same name.
      if (!copy || saved == nullptr || !IsRestorable(*saved) ||
          (!IsRestorable(last) && saved->keyspace_id() < last.keyspace_id())) {
        if (IsRestorable(last)) {
          WarnOfLeftOut(name);
        } else {
          choice_.missing[name] = last.failure();
        }
        continue;
      }
      if (!IsRestorable(last)) {
        choice_.warnings.push_back(
            fmt::format("the newest snapshot lacks {}, so an older copy is taken", name));
      }
      names_by_snapshot_[{copy->name, copy->backup}].insert(name);
      needed_from_ = std::min(needed_from_, TimeOfCopy(copy->manifest, *saved));
      if (HasSnapshots(*saved)) {
        raft_moments_.try_emplace(copy->name, name);
      } else if (!saved->full()) {
        outdated_.push_back(fmt::format("{} after {}", name, saved->scanned_from()));
      }
    }
  }

  absl::Status CheckMoments() {
    if (raft_moments_.size() < 2) {
      return absl::OkStatus();
    }
    const auto& [first, older] = *raft_moments_.begin();
    const auto& [last, newer] = *raft_moments_.rbegin();
    return Accept(
        fmt::format("the newest copy of {} is of {} and that of {} is of {}, so a "
                    "transaction across them may be restored in part",
                    older, TimeText(TimeInName(first)), newer, TimeText(TimeInName(last))),
        "--one-moment takes all keyspaces from one snapshot, and --accept-older takes "
        "the newest copy of each");
  }

  absl::Status CheckQuorumCopies() {
    return outdated_.empty()
               ? absl::OkStatus()
               : Accept(
                     "`backup follow` saves quorum keyspaces only in full backups, so the "
                     "snapshot lacks the writes to " +
                         FirstOf(outdated_, 5, outdated_.size()),
                     "--accept-older restores those older copies");
  }

  // Warns of the flaw if the user has accepted it, and else fails.
  absl::Status Accept(const std::string& flaw, const char* advice) {
    if (!wanted_.accepts_older) {
      return absl::InvalidArgumentError(fmt::format("{}. {}", flaw, advice));
    }
    choice_.warnings.push_back(flaw);
    return absl::OkStatus();
  }

  void AddSnapshot(Snapshot snapshot, const std::set<std::string>& names,
                   const std::vector<Summary>& of_cluster) {
    Manifest& manifest = snapshot.manifest;
    manifest =
        status_.ok() ? ValueOf(ReadManifest(store_, snapshot.backup, snapshot.name)) : Manifest();
    RemoveSaved(&manifest, [&](const SavedKeyspace& each) { return !names.contains(each.name()); });
    for (const Summary& later : of_cluster) {
      manifest.set_era(std::max(manifest.era(), later.manifest.era()));
    }
    choice_.snapshots.push_back(std::move(snapshot));
  }

  [[nodiscard]] absl::Status CheckDates(absl::Time now) const {
    if (wanted_.at != absl::InfiniteFuture() || backups_.size() < 2 ||
        backups_.front().time() <= now + kClockTolerance) {
      return absl::OkStatus();
    }
    return absl::InvalidArgumentError(
        fmt::format("{0} is dated in the future, so it may not be the newest backup. Take it with "
                    "--at {0}, or leave it out with --at now",
                    backups_.front().backup));
  }

  absl::Status CheckUnreadable() {
    for (const Summary& each : unreadable_) {
      const std::string why(each.status.message());
      if (each.time() >= needed_from_) {
        return {each.status.code(),
                fmt::format("{}. It may have the newest copy; --at {} takes an earlier snapshot, "
                            "and --at BACKUP another backup",
                            why, TimeText(each.time() - absl::Milliseconds(1)))};
      }
      if (each.name.empty()) {  // nothing tells for how long it was followed
        choice_.warnings.push_back("a backup that began earlier is ignored: " + why);
      }
    }
    return absl::OkStatus();
  }

  [[nodiscard]] absl::Status NothingFound() const {
    const std::string place = store_.Locate(wanted_.backup);
    return absl::NotFoundError(
        !has_finished_
            ? place + " has no finished backup"
            : fmt::format("{} has no snapshot of {}{}; `kvctl backup list` shows what it has",
                          place, wanted_.keyspace.empty() ? "any keyspace" : wanted_.keyspace,
                          wanted_.at == absl::InfiniteFuture()
                              ? ""
                              : " from before " + TimeText(wanted_.at)));
  }

  FileStore& store_;
  const Wanted& wanted_;
  std::vector<Summary> backups_;  // the newest first
  std::vector<Summary> unreadable_;
  bool has_finished_ = false;
  std::map<std::string, std::optional<Snapshot>> bases_;  // by cluster
  // The keys are the names of the manifest and of the backup.
  std::map<std::pair<std::string, std::string>, std::set<std::string>, std::greater<>>
      names_by_snapshot_;
  std::map<std::string, std::string> raft_moments_;  // a keyspace of each manifest
  std::vector<std::string> outdated_;  // the quorum copies that are older than their snapshots
  absl::Time needed_from_ = absl::InfinitePast();  // an earlier snapshot cannot change the choice
  Choice choice_;
  absl::Status status_;
};

}  // namespace

absl::StatusOr<Choice> ChooseSnapshots(FileStore& store, const Wanted& wanted,
                                       const std::string& target_cluster,
                                       absl::FunctionRef<absl::Time()> clock) {
  ASSIGN_OR_RETURN(auto all, wanted.backup.empty()
                                 ? SummarizeBackups(store)
                                 : std::vector{SummaryAt(store, wanted.backup, wanted.at)});
  const absl::Time now = clock();  // a `follow` may have gone on during the listing
  if (wanted.at != absl::InfiniteFuture() && wanted.at > now + kClockTolerance &&
      (!wanted.at_names_snapshot || all.empty() || all.front().time() < wanted.at)) {
    return absl::InvalidArgumentError(
        fmt::format("--at: {} is in the future, since the cluster's time is {}. Check the time "
                    "zone, or leave --at out for the newest snapshot",
                    TimeText(wanted.at), TimeText(now)));
  }
  return Chooser(&store, &wanted).Choose(std::move(all), target_cluster, now);
}

}  // namespace quorate::kvctl
