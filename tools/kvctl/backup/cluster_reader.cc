#include "tools/kvctl/backup/cluster_reader.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "common/api_limits.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"
#include "tools/kvctl/admin/hint_wait.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/cli/context.h"

namespace quorate::kvctl {
namespace {

using kv::v1::PartitionCursor;

bool IsBeingCopied(const SavedKeyspace& keyspace) {
  return IsRestorable(keyspace) && HasKeysLeft(keyspace);
}

const kv::v1::KeyspacePolicy& PolicyToSave(const kv::v1::Keyspace& keyspace) {
  return keyspace.copy().target_id() != 0 ? keyspace.copy().from() : TargetPolicy(keyspace);
}

std::vector<SavedKeyspace*> KeyspacesToPause(Manifest* state) {
  std::vector<SavedKeyspace*> keyspaces;
  for (SavedKeyspace& keyspace : *state->mutable_keyspaces()) {
    if (IsRestorable(keyspace) && HasSnapshots(keyspace)) {
      keyspaces.push_back(&keyspace);
    }
  }
  return keyspaces;
}

// A page's ttls count from when it was read. This makes them count from `origin`.
void CountTtlsFrom(absl::Time origin, absl::Time now, kv::v1::RecordPage* page) {
  const absl::Time read_at = page->ttls_from_us() == 0
                                 ? now
                                 : absl::FromUnixMicros(static_cast<int64_t>(page->ttls_from_us()));
  for (kv::v1::StoredRecord& record : *page->mutable_records()) {
    if (record.ttl_ms() != 0) {
      const int64_t ttl_ms = absl::ToInt64Milliseconds(absl::Ceil(
          read_at - origin + absl::Milliseconds(record.ttl_ms()), absl::Milliseconds(1)));
      record.set_ttl_ms(std::min(static_cast<uint64_t>(std::max<int64_t>(ttl_ms, 1)), kTtlMsMax));
    }
  }
}

}  // namespace

absl::StatusOr<kv::v1::RegisterBackupResponse> ClusterReader::Register(
    const std::vector<uint64_t>& backed_up, bool end, Patience patience) {
  kv::v1::RegisterBackupRequest request;
  *request.mutable_names() = state_->names();
  *request.mutable_excluded() = state_->excluded();
  request.set_job_id(job_id_);
  request.set_end(end);
  request.mutable_backed_up()->Assign(backed_up.begin(), backed_up.end());
  return link_->Call(std::move(request), /*dry_run=*/false, patience);
}

absl::Status ClusterReader::Begin(Tolerance tolerance) {
  tolerance_ = tolerance;
  erased_.clear();
  dropped_.clear();
  suspects_.clear();
  for (SavedKeyspace& keyspace : *state_->mutable_keyspaces()) {
    if (!IsRestorable(keyspace)) {
      suspects_.insert(keyspace.keyspace_id());
      keyspace.clear_failure();
    }
  }
  return Reconcile(Additions::kNow);
}

absl::Status ClusterReader::Reconcile(Additions additions) {
  ASSIGN_OR_RETURN(const auto now, Register());
  if (!state_->cluster_id().empty() && state_->cluster_id() != now.cluster_id()) {
    return MakeError(kv::v1::REASON_WRONG_CLUSTER, kv::v1::OUTCOME_NOT_DONE,
                     "another cluster answers at these endpoints now");
  }
  state_->set_cluster_id(now.cluster_id());
  state_->set_era(now.era());
  epoch_ = now.epoch();
  absl::Status status = Remove([&](const SavedKeyspace& saved) {
    return std::ranges::count(now.keyspaces(), saved.keyspace_id(),
                              &kv::v1::Keyspace::keyspace_id) == 0;
  });
  auto& keyspaces = *state_->mutable_keyspaces();
  sloppy_.clear();
  jobs_most_ = 0;
  for (const kv::v1::Keyspace& keyspace : now.keyspaces()) {
    jobs_most_ = std::max(jobs_most_, keyspace.backups_size());
    if (MayHaveHints(keyspace)) {
      sloppy_.insert(keyspace.keyspace_id());
    }
    const auto known =
        std::ranges::find(keyspaces, keyspace.keyspace_id(), &SavedKeyspace::keyspace_id);
    if (known != keyspaces.end() && known->generation() != keyspace.generation()) {
      status.Update(Tolerate(
          &*known,
          MakeError(kv::v1::REASON_CHANGES_GONE, kv::v1::OUTCOME_NOT_DONE,
                    fmt::format("{} was repartitioned, so it must be read again", known->name()))));
    } else if (known != keyspaces.end()) {
      *known->mutable_policy() = PolicyToSave(keyspace);
    } else if (additions == Additions::kNow && Selects(*state_, keyspace.name())) {
      AddKeyspace(keyspace);
    } else if (additions == Additions::kTooLate && dropped_.contains(keyspace.keyspace_id())) {
      AddKeyspace(keyspace);
      status.Update(Tolerate(&*keyspaces.rbegin(),
                             absl::AbortedError("it was undropped too late for this snapshot")));
    }
  }
  std::ranges::sort(keyspaces, {}, &SavedKeyspace::name);
  return status;
}

void ClusterReader::AddKeyspace(const kv::v1::Keyspace& keyspace) {
  SavedKeyspace& saved = *state_->add_keyspaces();
  saved.set_name(keyspace.name());
  saved.set_keyspace_id(keyspace.keyspace_id());
  saved.set_generation(keyspace.generation());
  saved.set_full(true);
  *saved.mutable_policy() = PolicyToSave(keyspace);
  for (uint32_t i = 0; i < keyspace.policy().partitions(); ++i) {
    saved.add_partitions()->set_next_key(options_.begin);
  }
}

absl::Status ClusterReader::Remove(absl::FunctionRef<bool(const SavedKeyspace&)> is_gone) {
  kv::v1::RecordPage gone;
  gone.set_erased(true);
  absl::Status status;
  for (const SavedKeyspace& keyspace : state_->keyspaces()) {
    if (is_gone(keyspace)) {
      dropped_.insert(keyspace.keyspace_id());
      status.Update(sink_(keyspace, gone));
    }
  }
  RemoveSaved(state_, is_gone);
  return status;
}

absl::Status ClusterReader::Tolerate(SavedKeyspace* keyspace, const absl::Status& status) {
  const client::Result* const call = link_->ResultOf(status);
  const bool is_tolerated =
      ReasonOf(status) == kv::v1::REASON_CHANGES_GONE
          ? tolerance_ == Tolerance::kOutagesAndLostChanges
          : tolerance_ != Tolerance::kNone &&
                (call == nullptr ? absl::IsAborted(status)
                                 : call->reason != client::Reason::kNotAuthorised);
  // If the whole cluster is down, every other keyspace would wait in vain.
  if (!is_tolerated || !Register({}, /*end=*/false, Patience::kBrief).ok()) {
    return status;
  }
  keyspace->set_failure(WithoutControls(WithoutDenial(std::string(status.message()))));
  if (keyspace->failure().empty()) {
    keyspace->set_failure(status.ToString());
  }
  suspects_.insert(keyspace->keyspace_id());
  last_failure_ = status;
  return absl::OkStatus();
}

absl::Status ClusterReader::CheckAllFound() const {
  for (const std::string& name : state_->names()) {
    if (FindSaved(*state_, name) == nullptr) {
      return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                       fmt::format("no keyspace is named {}", name));
    }
  }
  return absl::OkStatus();
}

absl::Status ClusterReader::AwaitHints(const SavedKeyspace& keyspace) {
  if (options_.skips_hints || !IsRestorable(keyspace) ||
      !sloppy_.contains(keyspace.keyspace_id())) {
    return absl::OkStatus();
  }
  const ClusterLink::Options& limits = link_->options();
  const absl::Status delivered = AwaitDeliveredHints(
      *link_, keyspace.name(), keyspace.policy(),
      patience() == Patience::kFull ? limits.timeout
                                    : std::min(limits.brief_timeout, limits.timeout));
  return delivered.ok() ? delivered
                        : absl::AbortedError(std::string(delivered.message()) +
                                             "; --without-hints copies what the owners have");
}

absl::Status ClusterReader::CopyKeys() {
  absl::Status status;
  while (status.ok() && std::ranges::any_of(state_->keyspaces(), IsBeingCopied)) {
    for (SavedKeyspace& keyspace : *state_->mutable_keyspaces()) {
      status = status.ok() ? Tolerate(&keyspace, Read(&keyspace, {})) : status;
    }
    const Goal keys{.keys_until = link_->Now() + kCatchUpEvery};
    for (SavedKeyspace& keyspace : *state_->mutable_keyspaces()) {
      if (!HasSnapshots(keyspace) &&
          std::ranges::none_of(keyspace.partitions(), &PartitionCursor::era)) {
        keyspace.set_scanned_from(TimeText(link_->WallNow()));
        status = status.ok() ? Tolerate(&keyspace, AwaitHints(keyspace)) : status;
      }
      status = status.ok() ? Tolerate(&keyspace, Read(&keyspace, keys)) : status;
    }
    status = status.ok() ? Reconcile(Additions::kLater) : status;
  }
  return status;
}

absl::StatusOr<kv::v1::TakeSnapshotResponse> ClusterReader::SnapshotOf(
    const std::vector<SavedKeyspace*>& keyspaces) {
  // No read is running now, so no cursor can pass the snapshot.
  kv::v1::TakeSnapshotRequest request;
  request.set_known_epoch(epoch_);
  for (const SavedKeyspace* const keyspace : keyspaces) {
    request.add_names(keyspace->name());
    request.add_keyspace_ids(keyspace->keyspace_id());
  }
  auto taken = keyspaces.empty() ? kv::v1::TakeSnapshotResponse()
                                 : link_->Call(std::move(request), /*dry_run=*/false, patience());
  if (taken.ok() && !taken->failure().empty()) {
    return absl::AbortedError(taken->failure());
  }
  return taken;
}

absl::StatusOr<kv::v1::TakeSnapshotResponse> ClusterReader::TakeSnapshot() {
  // The suspects are tried alone, which tells the keyspaces that prevent a common snapshot.
  for (bool is_retry = false;; is_retry = true) {
    for (SavedKeyspace* const keyspace : KeyspacesToPause(state_)) {
      if (suspects_.contains(keyspace->keyspace_id())) {
        RETURN_IF_ERROR(Tolerate(keyspace, SnapshotOf({keyspace}).status()));
      }
    }
    const std::vector<SavedKeyspace*> keyspaces = KeyspacesToPause(state_);
    auto taken = SnapshotOf(keyspaces);
    if (taken.ok() || is_retry || tolerance_ == Tolerance::kNone) {
      return taken;
    }
    for (const SavedKeyspace* const keyspace : keyspaces) {
      suspects_.insert(keyspace->keyspace_id());
    }
  }
}

absl::Status ClusterReader::ReadSnapshot() {
  // A keyspace that was created or undropped meanwhile belongs to the moment too, so it is copied
  // and the snapshot is taken again. The rounds are limited, since creations may never stop.
  for (int round = 1;; ++round) {
    absl::Status status = CopyKeys();
    const auto taken = status.ok() ? TakeSnapshot() : status;
    // A clone cannot take back the records of a keyspace that was dropped.
    const Additions additions = tolerance_ == Tolerance::kNone ? Additions::kLater
                                : round < kRoundsMax           ? Additions::kNow
                                                               : Additions::kTooLate;
    status = taken.ok() ? Reconcile(additions) : taken.status();
    // Names have whole milliseconds, and must not be earlier than the snapshot.
    state_->set_time(TimeText(link_->WallNow() + absl::Milliseconds(1)));
    if (!status.ok() || std::ranges::none_of(state_->keyspaces(), IsBeingCopied)) {
      return status.ok() ? ReadUpTo(*taken) : status;
    }
  }
}

absl::Status ClusterReader::ReadUpTo(const kv::v1::TakeSnapshotResponse& snapshot) {
  absl::Status status;
  for (SavedKeyspace* const keyspace : KeyspacesToPause(state_)) {
    const auto part = std::ranges::find(snapshot.keyspaces(), keyspace->keyspace_id(),
                                        &kv::v1::KeyspaceSnapshot::keyspace_id);
    const bool has_part = part != snapshot.keyspaces().end() &&
                          part->partitions_size() == keyspace->partitions_size();
    if (status.ok()) {
      status = Tolerate(
          keyspace, has_part ? ReadUpTo(keyspace, *part)
                             : absl::AbortedError(
                                   "a node with an old cluster state took the snapshot without " +
                                   keyspace->name()));
    }
  }
  status.Update(Remove([this](const auto& each) { return erased_.contains(each.keyspace_id()); }));
  const bool has_none =
      !state_->keyspaces().empty() && std::ranges::none_of(state_->keyspaces(), IsRestorable);
  return status.ok() && has_none ? last_failure_ : status;
}

absl::Status ClusterReader::ReadUpTo(SavedKeyspace* keyspace,
                                     const kv::v1::KeyspaceSnapshot& snapshot) {
  RETURN_IF_ERROR(Read(keyspace, {.snapshot = &snapshot}));
  for (int i = 0; i < keyspace->partitions_size(); ++i) {
    const PartitionCursor& reached = snapshot.partitions(i);
    keyspace->mutable_partitions(i)->set_time_us(reached.time_us());
    state_->set_era(std::max(state_->era(), reached.era()));
    if (keyspace->partitions(i).era() != reached.era()) {
      return MakeError(kv::v1::REASON_CHANGES_GONE, kv::v1::OUTCOME_NOT_DONE,
                       fmt::format("partition {} of {} has been recovered", i, keyspace->name()));
    }
  }
  return absl::OkStatus();
}

absl::Status ClusterReader::Read(SavedKeyspace* keyspace, const Goal& goal) {
  std::deque<int> waiting;
  for (int i = 0; i < keyspace->partitions_size() && IsRestorable(*keyspace); ++i) {
    const PartitionCursor& cursor = keyspace->partitions(i);
    if (goal.keys_until ? !cursor.keys_done() : cursor.era() != 0 && HasSnapshots(*keyspace)) {
      waiting.push_back(i);
    }
  }
  CallGroup reads(link_, patience());
  absl::Status status;
  caught_up_at_ = link_->Now();
  while (status.ok() && (!waiting.empty() || reads.running() > 0)) {
    if (erased_.contains(keyspace->keyspace_id()) ||
        link_->Now() >= goal.keys_until.value_or(MonotonicTime::max())) {
      return reads.FinishUntil(0);
    }
    for (; !waiting.empty() && reads.running() < kReadsAtOnce; waiting.pop_front()) {
      const int partition = waiting.front();
      kv::v1::ReadRecordsRequest request;
      request.set_keyspace(keyspace->name());
      request.set_keyspace_id(keyspace->keyspace_id());
      request.set_generation(keyspace->generation());
      request.set_partition(static_cast<uint32_t>(partition));
      *request.mutable_cursor() = keyspace->partitions(partition);
      request.set_changes_only(!goal.keys_until);
      request.set_through_stamp(goal.snapshot ? goal.snapshot->partitions(partition).stamp() : 0);
      request.set_page_bytes(link_->bytes_per_call());
      reads.Start(std::move(request), [&, partition](kv::v1::RecordPage page) {
        Narrow(&page);
        if (page.more()) {
          waiting.push_back(partition);
        }
        return Take(keyspace, partition, std::move(page));
      });
    }
    status = reads.FinishOne();
  }
  return status;
}

void ClusterReader::Narrow(kv::v1::RecordPage* page) const {
  const auto is_beyond = [this](const std::string& key) {
    return !options_.end.empty() && key >= options_.end;
  };
  const auto is_outside = [&](const kv::v1::StoredRecord& record) {
    return record.key() < options_.begin || is_beyond(record.key());
  };
  auto& records = *page->mutable_records();
  records.erase(std::ranges::remove_if(records, is_outside).begin(), records.end());
  if (is_beyond(page->cursor().next_key())) {
    page->mutable_cursor()->set_keys_done(true);
  }
}

absl::Status ClusterReader::Take(SavedKeyspace* keyspace, int partition, kv::v1::RecordPage page) {
  if (page.erased()) {
    erased_.insert(keyspace->keyspace_id());
    return absl::OkStatus();
  }
  uint64_t bytes = 0;
  for (const kv::v1::StoredRecord& record : page.records()) {
    bytes += BytesOf(record);
  }
  if (!keyspace->partitions(partition).keys_done()) {
    keyspace->set_copied_bytes(keyspace->copied_bytes() + bytes);
  }
  if (!page.more() || page.cursor().next_key() != keyspace->partitions(partition).next_key()) {
    caught_up_at_ = link_->Now();
  } else if (link_->Now() - caught_up_at_ >= kWarnBehindEvery) {
    caught_up_at_ = link_->Now();
    link_->options().notify(
        "behind",
        fmt::format("the copy has not caught up with the writes to {} for a minute: {}write less",
                    keyspace->name(),
                    link_->options().bytes_per_second != 0 ? "raise --bytes-per-second, or " : ""));
  }
  if (!HasSnapshots(*keyspace)) {
    CountTtlsFrom(TimeOfText(keyspace->scanned_from()), link_->WallNow(), &page);
  } else if (keyspace->partitions(partition).era() == 0) {
    options_.on_first_page(partition, page.cursor().time_us());
  }
  *keyspace->mutable_partitions(partition) = page.cursor();
  records_ += static_cast<uint64_t>(page.records_size());
  bytes_ += bytes;
  link_->Pace(bytes);
  link_->options().on_progress(records_, bytes_, 0);
  return page.records().empty() ? absl::OkStatus() : sink_(*keyspace, std::move(page));
}

}  // namespace quorate::kvctl
