#include "tools/kvctl/backup/cluster_reader.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "tools/kvctl/backup/file_names.h"

namespace quorate::kvctl {
namespace {

using kv::v1::PartitionCursor;

bool HasKeysLeft(const SavedKeyspace& keyspace) {
  return !std::ranges::all_of(keyspace.partitions(), &PartitionCursor::keys_done);
}

}  // namespace

absl::StatusOr<kv::v1::RegisterBackupResponse> ClusterReader::Register(
    const std::vector<uint64_t>& backed_up, bool end) {
  kv::v1::RegisterBackupRequest request;
  *request.mutable_names() = state_->names();
  request.set_job_id(job_id_);
  request.set_end(end);
  request.mutable_backed_up()->Assign(backed_up.begin(), backed_up.end());
  return link_->Call(std::move(request));
}

absl::Status ClusterReader::Reconcile(bool adds) {
  const auto now = Register();
  if (!now.ok()) {
    return now.status();
  }
  if (!state_->cluster_id().empty() && state_->cluster_id() != now->cluster_id()) {
    return MakeError(kv::v1::REASON_WRONG_CLUSTER, kv::v1::OUTCOME_NOT_DONE,
                     "another cluster answers at these endpoints now");
  }
  state_->set_cluster_id(now->cluster_id());
  state_->set_era(now->era());
  epoch_ = now->epoch();
  for (const SavedKeyspace& saved : state_->keyspaces()) {
    const auto found =
        std::ranges::find(now->keyspaces(), saved.keyspace_id(), &kv::v1::Keyspace::keyspace_id);
    if (found != now->keyspaces().end() && found->generation() != saved.generation()) {
      return MakeError(
          kv::v1::REASON_CHANGES_GONE, kv::v1::OUTCOME_NOT_DONE,
          fmt::format("{} has got new partitions, so it must be read again", saved.name()));
    }
  }
  google::protobuf::RepeatedPtrField<SavedKeyspace> before;
  before.Swap(state_->mutable_keyspaces());
  for (const kv::v1::Keyspace& keyspace : now->keyspaces()) {
    const auto known =
        std::ranges::find(before, keyspace.keyspace_id(), &SavedKeyspace::keyspace_id);
    if (known == before.end() && (!adds || gone_.contains(keyspace.keyspace_id()))) {
      continue;
    }
    SavedKeyspace& saved = *state_->add_keyspaces();
    if (known != before.end()) {
      saved.Swap(&*known);
    }
    *saved.mutable_policy() = keyspace.copy().target_id() != 0 ? keyspace.copy().from()
                              : keyspace.has_change()          ? keyspace.change().to()
                                                               : keyspace.policy();
    if (known == before.end()) {
      saved.set_name(keyspace.name());
      saved.set_keyspace_id(keyspace.keyspace_id());
      saved.set_generation(keyspace.generation());
      saved.set_full(true);
      saved.set_scanned_from(HasSnapshots(saved) ? "" : TimeText(link_->WallNow()));
      for (uint32_t i = 0; i < keyspace.policy().partitions(); ++i) {
        saved.add_partitions();
      }
    }
  }
  for (const SavedKeyspace& dropped : before) {  // the others were swapped out, and have id 0
    gone_.insert(dropped.keyspace_id());
  }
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

void ClusterReader::RemoveGone() {
  auto& keyspaces = *state_->mutable_keyspaces();
  keyspaces.erase(
      std::remove_if(keyspaces.begin(), keyspaces.end(),
                     [this](const auto& each) { return gone_.contains(each.keyspace_id()); }),
      keyspaces.end());
}

absl::Status ClusterReader::CopyKeys() {
  absl::Status status;
  while (status.ok() && std::ranges::any_of(state_->keyspaces(), HasKeysLeft)) {
    for (SavedKeyspace& keyspace : *state_->mutable_keyspaces()) {
      status = status.ok() ? Read(&keyspace, {}) : status;
    }
    const Goal keys{.keys_until = link_->Now() + kCatchUpEvery};
    for (SavedKeyspace& keyspace : *state_->mutable_keyspaces()) {
      status = status.ok() ? Read(&keyspace, keys) : status;
    }
    status = status.ok() ? Reconcile(/*adds=*/false) : status;
  }
  return status;
}

absl::StatusOr<kv::v1::TakeSnapshotResponse> ClusterReader::TakeSnapshot() {
  // No read is running now, so no cursor can pass the snapshot.
  kv::v1::TakeSnapshotRequest request;
  request.set_known_epoch(epoch_);
  for (const SavedKeyspace& keyspace : state_->keyspaces()) {
    request.add_names(keyspace.name());
    request.add_keyspace_ids(keyspace.keyspace_id());
  }
  auto taken =
      request.names().empty() ? kv::v1::TakeSnapshotResponse() : link_->Call(std::move(request));
  if (taken.ok() && !taken->failure().empty()) {
    return absl::AbortedError(taken->failure());
  }
  // Names have whole milliseconds, and must not be earlier than the snapshot.
  state_->set_time(TimeText(link_->WallNow() + absl::Milliseconds(1)));
  return taken;
}

absl::Status ClusterReader::ReadSnapshot() {
  // A keyspace that was created meanwhile belongs to the moment too, so it is copied and the
  // snapshot is taken again. The rounds are limited, since creations may never stop.
  for (int round = 1;; ++round) {
    absl::Status status = CopyKeys();
    const auto taken = status.ok() ? TakeSnapshot() : status;
    status = taken.ok() ? Reconcile(/*adds=*/state_->names().empty() && round < kRoundsMax)
                        : taken.status();
    if (!status.ok() || std::ranges::none_of(state_->keyspaces(), HasKeysLeft)) {
      return status.ok() ? ReadUpTo(*taken) : status;
    }
  }
}

absl::Status ClusterReader::ReadUpTo(const kv::v1::TakeSnapshotResponse& snapshot) {
  for (SavedKeyspace& keyspace : *state_->mutable_keyspaces()) {
    const auto part = std::ranges::find(snapshot.keyspaces(), keyspace.keyspace_id(),
                                        &kv::v1::KeyspaceSnapshot::keyspace_id);
    if (part == snapshot.keyspaces().end()) {
      if (HasSnapshots(keyspace)) {
        gone_.insert(keyspace.keyspace_id());
      }
      continue;
    }
    if (absl::Status status = Read(&keyspace, {.snapshot = &*part}); !status.ok()) {
      return status;
    }
    for (int i = 0; i < keyspace.partitions_size(); ++i) {
      const PartitionCursor& reached = part->partitions(i);
      keyspace.mutable_partitions(i)->set_time_us(reached.time_us());
      state_->set_era(std::max(state_->era(), reached.era()));
      if (keyspace.partitions(i).era() != reached.era()) {
        return MakeError(kv::v1::REASON_CHANGES_GONE, kv::v1::OUTCOME_NOT_DONE,
                         fmt::format("partition {} of {} has been recovered", i, keyspace.name()));
      }
    }
  }
  RemoveGone();
  return absl::OkStatus();
}

absl::Status ClusterReader::Read(SavedKeyspace* keyspace, const Goal& goal) {
  std::deque<int> waiting;
  for (int i = 0; i < keyspace->partitions_size(); ++i) {
    const PartitionCursor& cursor = keyspace->partitions(i);
    if (goal.keys_until ? !cursor.keys_done() : cursor.era() != 0 && HasSnapshots(*keyspace)) {
      waiting.push_back(i);
    }
  }
  CallGroup reads(link_);
  absl::Status status;
  while (status.ok() && (!waiting.empty() || reads.running() > 0)) {
    if (gone_.contains(keyspace->keyspace_id()) ||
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

absl::Status ClusterReader::Take(SavedKeyspace* keyspace, int partition, kv::v1::RecordPage page) {
  if (page.erased()) {
    gone_.insert(keyspace->keyspace_id());
    return absl::OkStatus();
  }
  uint64_t bytes = 0;
  for (const kv::v1::StoredRecord& record : page.records()) {
    bytes += BytesOf(record);
  }
  if (!keyspace->partitions(partition).keys_done()) {
    keyspace->set_copied_bytes(keyspace->copied_bytes() + bytes);
  }
  *keyspace->mutable_partitions(partition) = page.cursor();
  records_ += static_cast<uint64_t>(page.records_size());
  bytes_ += bytes;
  link_->Pace(bytes);
  link_->options().on_progress(records_, bytes_, 0);
  return page.records().empty() ? absl::OkStatus() : sink_(*keyspace, std::move(page));
}

}  // namespace quorate::kvctl
