#include "server/replication/applying/apply.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <string>

#include "common/burst.h"
#include "fmt/format.h"
#include "server/replication/applying/recovery.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

// Limits the latency and the memory of one write to the store.
constexpr size_t kBatchBytesMax = size_t{4} << 20;
// Limits how much is read for a digest between two turns, since writes wait meanwhile.
constexpr uint64_t kDigestPageEntries = 512;
constexpr size_t kDigestPageBytes = size_t{128} << 10;

template <class Answer>
void SetPosition(const ReplicaState& replica, Answer* answer) {
  const LogPosition position = replica.Position();
  answer->applied_index = position.index;
  answer->group = replica.group();
  answer->era = position.era;
}

}  // namespace

void Applier::Submit(std::vector<ApplyWork> work) {
  {
    MutexLock lock(&inbox_mutex_);
    if (inbox_.empty()) {
      inbox_ = std::move(work);
    } else {
      std::move(work.begin(), work.end(), std::back_inserter(inbox_));
    }
    if (std::exchange(scheduled_, true)) {
      return;
    }
  }
  context_->runtime.apply->Post([self = shared_from_this()] { self->Drain(); });
}

void Applier::Post(absl::AnyInvocable<void()> task) {
  context_->runtime.apply->Post([self = shared_from_this(), task = std::move(task)]() mutable {
    self->gate_.Run([&] { task(); });
  });
}

void Applier::PostBackground(absl::AnyInvocable<void()> task) {
  context_->runtime.background->Post([self = shared_from_this(), task = std::move(task)]() mutable {
    self->background_gate_.Run([&] { task(); });
  });
}

void Applier::Close() {
  // Undrained work holds its worker, which holds this object, so break the cycle. The worker has
  // already answered its requests. Close the apply loop first: it starts checks, whose snapshots
  // must not outlive the store.
  gate_.Close([this] {
    std::vector<ApplyWork> rest;
    MutexLock lock(&inbox_mutex_);
    rest.swap(inbox_);
  });
  background_gate_.Close([this] {
    checks_.Close();
    pages_.Close();
  });
}

void Applier::Drain() {
  std::vector<ApplyWork> work;
  {
    MutexLock lock(&inbox_mutex_);
    work.swap(inbox_);
    scheduled_ = false;
  }
  gate_.Run([&] { Turn(std::move(work)); });
}

void Applier::Turn(std::vector<ApplyWork> work) {
  for (ApplyWork& share : work) {
    if (share.snapshot != nullptr) {
      InstallSnapshot(share);
    }
    ChangeFeed::Update* const update = BeginFeedUpdate(*share.replica);
    ApplyEntries(share, update);
    if (update != nullptr) {
      update->head = FeedHeadOf(share.replica->replica(), share.replica->meta());
    }
    if (share.time_runs_from) {
      context_->directory.FindOrMake(share.replica->group())
          ->time_zero.store(
              *share.time_runs_from - std::chrono::microseconds(share.replica->meta().age_us()),
              std::memory_order_relaxed);
    }
  }
  // Publish before serving reads, so that the feed is never behind a finished read.
  if (Commit() && !updates_.empty()) {
    context_->changes->Publish(std::move(updates_));
  }
  updates_.clear();
  Notices notices;
  {
    const Burst burst;
    for (ApplyWork& share : work) {
      ServeReads(share);
      Notify(share, &notices);
    }
  }
  for (auto& [number, batch] : notices) {
    batch.first->OnApplied(std::move(batch.second));
  }
}

void Applier::InstallSnapshot(ApplyWork& work) {
  // Earlier entries must reach the store before the snapshot replaces them.
  if (!Commit()) {
    return;
  }
  ReplicaState& replica = *work.replica;
  absl::Status status = context_->data->InstallSnapshot(*work.snapshot);
  if (status.ok()) {
    status = ReloadState(*context_, &replica);
  }
  if (!status.ok()) {
    PoisonStore(status);
    return;
  }
  context_->metrics.snapshots_installed.Add();
  LogInfo("replica/snapshot_installed",
          {{"group", replica.group().value()}, {"index", replica.meta().applied_index()}});
}

void Applier::PoisonStore(const absl::Status& status) {
  poisoned_ = true;
  LogError("apply/store_failed", {{"error", std::string(status.message())}});
  for (Answer& waiting : answers_) {
    waiting.request->Refuse(
        {.reason = kv::v1::REASON_STORE_POISONED, .message = std::string(status.message())});
  }
  answers_.clear();
  context_->Poison(status);
}

ChangeFeed::Update* Applier::BeginFeedUpdate(ReplicaState& replica) {
  const bool watched = context_->changes != nullptr && context_->changes->IsWanted(replica.group());
  replica.GatherChanges(watched, context_->directory.FindOrMake(replica.group())->changes_ms);
  if (!watched) {
    return nullptr;
  }
  return &updates_.emplace_back(
      ChangeFeed::Update{.group = replica.group(), .after_stamp = replica.meta().last_stamp()});
}

void Applier::CountOutcome(ReplicaState::Outcome& outcome, const ReplicaState& replica,
                           ChangeFeed::Update* update) {
  if (outcome.expired != 0) {
    context_->metrics.expired.Add(outcome.expired);
  }
  if (outcome.changes == nullptr) {
    return;
  }
  if (replica.meta().has_history()) {
    context_->metrics.changes_stored_bytes.Add(
        static_cast<uint64_t>(outcome.changes->GetCachedSize()));
  }
  if (update != nullptr) {
    update->rows.push_back(std::move(outcome.changes));
  }
}

void Applier::ApplyEntries(ApplyWork& work, ChangeFeed::Update* update) {
  ReplicaState& replica = *work.replica;
  auto write = work.writes.begin();
  for (const raft::Entry& entry : work.entries) {
    if (poisoned_ || !replica.fault().empty()) {
      break;
    }
    if (batch_.ByteSize() >= kBatchBytesMax && !Commit()) {
      break;
    }
    const bool ours = write != work.writes.end() && (*write)->index() == entry.index;
    // Check this before Apply replaces the configuration.
    const bool joined = replica.StopsBeingSoleVoter(entry);
    const internal::v1::Command* const command =
        ReplicaState::Decode(entry, ours ? &(*write)->command() : nullptr, &decoded_);
    if (command != nullptr && ReplicaState::NeedsEmptyBatch(*command) && !Commit()) {
      break;
    }
    auto outcome = replica.Apply(entry, command, *context_->data, context_->cluster, &batch_);
    if (!outcome.ok()) {
      replica.Quarantine(
          fmt::format("entry {}: {}", entry.index.value(), std::string(outcome.status().message())),
          absl::IsDataLoss(outcome.status()));
      LogError("replica/quarantined",
               {{"group", replica.group().value()}, {"fault", replica.fault()}});
      break;
    }
    CountOutcome(*outcome, replica, update);
    if (in_batch_.empty() || in_batch_.back().first != &replica) {
      // Listing a replica twice does no harm.
      in_batch_.emplace_back(&replica, context_->directory.FindOrMake(replica.group()));
    }
    if (ours) {
      if (outcome->answer.ok()) {
        SetPosition(replica, &*outcome->answer);
        outcome->answer->partition_version = replica.LastVersion();
      }
      answers_.push_back({.request = *write, .answer = std::move(outcome->answer)});
      ++write;
    }
    if (command != nullptr && command->has_check() && Commit()) {
      checks_.Begin(replica.group(), replica.replica(), entry.index.value());
    }
    // If the log were rolled back to when this was the only voter, the replica would skip the
    // rollback check and become a second leader. Flushed data that is ahead of the log exposes such
    // a rollback (recovery.cc).
    if (joined && Commit()) {
      FlushData([] {});
    }
  }
  for (; write != work.writes.end(); ++write) {
    (*write)->Refuse(poisoned_ ? Refusal{.reason = kv::v1::REASON_STORE_POISONED,
                                         .message = "the node's store failed"}
                               : Quarantined(replica.fault()));
  }
}

void Applier::FlushData(absl::AnyInvocable<void()> done) {
  PostBackground([this, done = std::move(done)]() mutable {
    if (const absl::Status status = context_->data->Flush(); !status.ok()) {
      context_->Poison(status);
    }
    done();
  });
}

bool Applier::Commit() {
  if (poisoned_) {
    return false;
  }
  for (const auto& [replica, slot] : in_batch_) {
    batch_.PutMeta(replica->replica(), replica->MetaToStore());
    context_->SawStamp(replica->meta().last_stamp());
    // Before the store has it: no lease read may show a record that a scan has hidden.
    slot->expired_through_us = replica->meta().expired_through_us();
  }
  HostMetrics& metrics = context_->metrics;
  if (!batch_.IsEmpty()) {
    const MonotonicTime begun = context_->Now();
    metrics.apply_bytes.Record(batch_.ByteSize());
    if (const absl::Status status = context_->data->Apply(batch_); !status.ok()) {
      PoisonStore(status);
      return false;
    }
    batch_.Clear();
    metrics.CountApply(context_->Now() - begun);
  }
  // Before anybody is answered: see PositionSlot.
  for (const auto& [replica, slot] : in_batch_) {
    slot->applied.Publish(replica->Position());
  }
  in_batch_.clear();
  const Burst burst;
  const MonotonicTime now = answers_.empty() ? MonotonicTime() : context_->Now();
  for (Answer& ready : answers_) {
    metrics.CountWrite(ready.request->stages, now);
    ready.request->Answer(std::move(ready.answer));
  }
  answers_.clear();
  return true;
}

void Applier::ServeReads(ApplyWork& work) {
  for (std::shared_ptr<ReadRequest>& read : work.reads) {
    if (read->ended()) {
      continue;  // nobody waits for it
    }
    if (poisoned_) {
      read->Refuse({.reason = kv::v1::REASON_STORE_POISONED, .message = "the node's store failed"});
    } else if (!work.replica->fault().empty()) {
      read->Refuse(Quarantined(work.replica->fault()));
    } else if (read->get() != nullptr) {
      ServeGet(*work.replica, *read);
    } else if (read->get_many() != nullptr) {
      ServeGetMany(*work.replica, *read);
    } else if (read->page() != nullptr) {
      pages_.Add({.group = work.replica->group(),
                  .replica = work.replica->replica(),
                  .position = work.replica->Position(),
                  .read = std::move(read),
                  .worker = work.worker});
    } else {
      ServeDigest(work.replica, std::move(read), work.worker);
    }
  }
}

absl::StatusOr<ReadAnswer> Applier::ReadKey(const ReplicaState& replica, const ReadRequest& read,
                                            const std::string& key) const {
  auto stored = key.empty() ? absl::StatusOr<std::optional<StoredValue>>(std::nullopt)
                            : context_->data->Get(replica.replica(), key);
  if (!stored.ok()) {
    return stored.status();
  }
  if (!key.empty()) {
    context_->metrics.CountRead(read.served_by);
  }
  if (auto& record = *stored;
      record && HasExpired(record->expiry_us, replica.meta().expired_through_us())) {
    record.reset();
  }
  ReadAnswer answer = ReadAnswerOf(*std::move(stored), read.served_by);
  SetPosition(replica, &answer);
  answer.partition_version = replica.LastVersion();
  answer.ttl_ms = context_->TtlMsIn(replica.group(), answer.expiry_us);
  return answer;
}

void Applier::ServeGet(ReplicaState& replica, ReadRequest& read) {
  auto answer = ReadKey(replica, read, read.get()->key);
  if (answer.ok()) {
    read.Answer(*std::move(answer));
  } else {
    RefuseUnreadable(*context_, replica.replica(), answer.status(), &read);
  }
}

// This is atomic without a snapshot, since only this loop changes the replica's data.
void Applier::ServeGetMany(ReplicaState& replica, ReadRequest& read) {
  const ReadRequest::GetMany& query = *read.get_many();
  std::vector<ReadAnswer> answers;
  size_t bytes = 0;
  for (const std::string& key : query.keys) {
    if (read.ended()) {
      return;
    }
    auto answer = ReadKey(replica, read, key);
    if (!answer.ok()) {
      RefuseUnreadable(*context_, replica.replica(), answer.status(), &read);
      return;
    }
    bytes += answer->value.size();
    if (bytes > query.bytes_max && !answers.empty()) {
      break;
    }
    answers.push_back(*std::move(answer));
  }
  read.Answer(std::move(answers));
}

void Applier::ServeDigest(const std::shared_ptr<ReplicaState>& replica,
                          std::shared_ptr<ReadRequest> read, std::shared_ptr<AppliedSink> worker) {
  RecordDigest& digest = replica->KeepDigest();
  if (!digest.complete()) {
    // Nothing waits in the batch here, so the page and the digest are as of the same entry.
    const auto page = context_->data->ReadPage(context_->data->Snapshot(), replica->replica(),
                                               {.begin = digest.next(),
                                                .limit = kDigestPageEntries,
                                                .bytes_max = kDigestPageBytes,
                                                .keys_only = true});
    if (page.ok()) {
      digest.Add(*page);
      Post([this, replica, read = std::move(read), worker = std::move(worker)]() mutable {
        ServeDigest(replica, std::move(read), std::move(worker));
      });
      return;
    }
    RefuseUnreadable(*context_, replica->replica(), page.status(), read.get());
  } else {
    read->Answer(DigestAnswer{.parts = digest.parts(), .records = digest.records()});
  }
  FinishLate(replica->group(), replica->replica(), std::move(read), *worker);
}

void Applier::Notify(ApplyWork& work, Notices* notices) {
  // After a failed batch the state is ahead of the store: nothing more counts as applied.
  const raft::LogIndex applied(poisoned_ ? 0 : work.replica->meta().applied_index());
  std::optional<MonotonicTime> due_at;
  if (GroupSlot* const slot = context_->directory.Find(work.replica->group())) {
    if (const uint64_t due_us = work.replica->meta().next_due_us(); due_us != 0) {
      due_at = slot->time_zero.load(std::memory_order_relaxed) + std::chrono::microseconds(due_us);
    }
    slot->stats.due_at.store(due_at.value_or(MonotonicTime::max()), std::memory_order_relaxed);
    slot->stats.request_rows.store(work.replica->deduplication_rows(), std::memory_order_relaxed);
    slot->stats.deletions.store(work.replica->meta().deletions(), std::memory_order_relaxed);
  }
  AppliedNotice notice{.group = work.replica->group(),
                       .replica = work.replica->replica(),
                       .index = applied,
                       .last_stamp = work.replica->meta().last_stamp(),
                       .due_at = due_at,
                       .due_left = work.replica->due_left(),
                       .snapshot_installed = work.snapshot != nullptr && !poisoned_,
                       .fault = work.replica->fault(),
                       .damaged = work.replica->damaged()};
  notice.finished.reserve(work.writes.size() + work.reads.size());
  std::move(work.writes.begin(), work.writes.end(), std::back_inserter(notice.finished));
  for (auto& read : work.reads) {
    if (read != nullptr) {  // null: a page or a digest, which take longer
      notice.finished.push_back(std::move(read));
    }
  }
  auto& [sink, batch] = (*notices)[work.worker->number()];
  sink = std::move(work.worker);
  batch.push_back(std::move(notice));
}

}  // namespace quorate
