#include "server/replication/applying/apply.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <span>
#include <string>

#include "common/burst.h"
#include "fmt/format.h"
#include "server/replication/applying/effects_check.h"
#include "server/replication/applying/prefetch.h"
#include "server/replication/applying/recovery.h"
#include "server/replication/applying/rewrites.h"
#include "server/runtime/log.h"
#include "server/storage/staged_snapshot.h"

namespace quorate {
namespace {

// Limits the latency and the memory of one write to the store.
constexpr size_t kBatchBytesMax = size_t{4} << 20;
// Limits how much is read for a digest between two turns, since writes wait meanwhile.
constexpr uint64_t kDigestPageEntries = 512;
constexpr size_t kDigestPageBytes = size_t{128} << 10;

absl::StatusOr<DataPage> ReadDigestPage(const DataStore& data, ReplicaId replica,
                                        std::string_view begin) {
  return data.ReadPage(data.Snapshot(), replica,
                       {.begin = begin,
                        .limit = kDigestPageEntries,
                        .bytes_max = kDigestPageBytes,
                        .keys_only = true});
}

// Moves out all but the first `kept`.
template <class T>
std::vector<T> SplitOff(std::vector<T>& all, ptrdiff_t kept) {
  std::vector<T> rest(std::make_move_iterator(all.begin() + kept),
                      std::make_move_iterator(all.end()));
  all.erase(all.begin() + kept, all.end());
  return rest;
}

void SetPosition(const ReplicaState& replica, const WriteRequest& write,
                 absl::StatusOr<WriteAnswer>& answer) {
  if (!answer.ok()) {
    return;
  }
  const LogPosition position = replica.Position();
  answer->applied_index = position.index;
  answer->group = replica.group();
  answer->era = position.era;
  answer->partition_version = replica.LastVersion();
  answer->time_zero = write.counted_until - std::chrono::microseconds(replica.meta().age_us());
}

// Watches go on reading a fenced replica. A get without a key only proves how far it has applied.
bool IsClosedTo(const ReplicaState& replica, const ReadRequest& read) {
  const bool watches = read.page() != nullptr ? read.page()->query.for_watch
                                              : read.get() != nullptr && read.get()->key.empty();
  return replica.IsUnopened() || (replica.IsFenced() && !watches);
}

// Takes back the writes of one entry, which `lock` has stopped.
void Block(std::span<const std::shared_ptr<WriteRequest>> writes, const KeyLock& lock,
           std::vector<BlockedRequest>* blocked) {
  for (const std::shared_ptr<WriteRequest>& write : writes) {
    blocked->push_back({.request = write, .lock = write->shares_entry() ? KeyLock() : lock});
  }
  for (size_t i = writes.size(); i > 0; --i) {
    writes[i - 1]->Retract(*writes.front());
  }
}

MonotonicTime TimeZeroOf(const ApplyWork& work) {
  return *work.time_runs_from - std::chrono::microseconds(work.replica->meta().age_us());
}

// An entry can be read before the rest of its work is applied. If the published group time were
// behind that entry's, a read would report a longer ttl than was written.
void CatchUpTime(const ApplyWork& work, GroupSlot* slot) {
  if (work.time_runs_from) {
    slot->CatchUpTime(TimeZeroOf(work));
  }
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
    scheduled_at_ = context_->Now();
  }
  loop_->Post([self = shared_from_this()] { self->Drain(); });
}

void Applier::Post(absl::AnyInvocable<void()> task) {
  loop_->Post([self = shared_from_this(), task = std::move(task)]() mutable {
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
    waiting_.clear();
    std::vector<ApplyWork> rest;
    MutexLock lock(&inbox_mutex_);
    rest.swap(inbox_);
  });
  background_gate_.Close([this] { checks_.Close(); });
}

void Applier::RemoveAfterWork(ReplicaId replica, absl::AnyInvocable<void()> removal) {
  if (const auto waiting = waiting_.find(replica); waiting != waiting_.end()) {
    waiting->second.removal = std::move(removal);
    return;
  }
  pages_->Forget(replica);
  PostBackground(std::move(removal));
}

void Applier::Drain() {
  std::vector<ApplyWork> work;
  {
    MutexLock lock(&inbox_mutex_);
    work.swap(inbox_);
    scheduled_ = false;
    context_->runtime.pressure->Record(Pressure::Queue::kApply, scheduled_at_, context_->Now());
  }
  gate_.Run([&] { Turn(std::move(work), raft::LogIndex()); });
}

bool Applier::SetAside(ApplyWork& work) {
  const auto waiting = waiting_.find(work.replica->replica());
  if (work.refuses_waiting_reads) {
    work = {};  // A notice would only make the worker ask again.
    if (waiting != waiting_.end()) {
      RefuseReads(waiting->second);
    }
  } else if (waiting != waiting_.end()) {
    waiting->second.work.push_back(std::exchange(work, {}));
  }
  return work.replica == nullptr;
}

void Applier::Turn(std::vector<ApplyWork> work, raft::LogIndex prefetched) {
  cold_entries_ = 0;
  for (ApplyWork& share : work) {
    if (SetAside(share)) {
      continue;
    }
    if (share.snapshot != nullptr) {
      InstallSnapshot(share);
    }
    FeedCollector feed(context_->changes, share.replica.get(),
                       context_->directory.FindOrMake(share.replica->group())->changes_ms);
    ApplyEntries(share, prefetched, &feed);
    feed.Finish(&updates_);
    // Only a command's last chunk advances the group time.
    if (share.time_runs_from && !share.replica->IndexBeforeChunks()) {
      context_->directory.FindOrMake(share.replica->group())
          ->time_zero.store(TimeZeroOf(share), std::memory_order_relaxed);
    }
  }
  std::erase_if(work, [](const ApplyWork& share) { return share.replica == nullptr; });
  for (const ReplicaId replica : std::exchange(postponed_, {})) {
    ResumeLater(replica, prefetched);
  }
  // Publish before serving reads, so that the feed is never behind a finished read.
  if (Commit() && !updates_.empty()) {
    context_->changes->Publish(std::move(updates_));
  }
  updates_.clear();
  Notices notices;
  {
    const Burst burst;
    KeyReads keys(context_.get());
    for (ApplyWork& share : work) {
      ServeReads(share, &keys);
      Notify(share, &notices);
    }
  }
  for (auto& [number, batch] : notices) {
    batch.first->OnApplied(std::move(batch.second));
  }
}

void Applier::Postpone(ApplyWork& work, ptrdiff_t entries, ptrdiff_t writes, bool for_space) {
  postponed_.push_back(work.replica->replica());
  waiting_[postponed_.back()].for_space = for_space;
  waiting_[postponed_.back()].work.push_back(
      {.replica = work.replica,
       .worker = work.worker,
       .log = work.log,
       .entries = SplitOff(work.entries, entries),
       .writes = SplitOff(work.writes, writes),
       .reads = std::exchange(work.reads, {}),
       .time_runs_from = std::exchange(work.time_runs_from, std::nullopt)});
}

void Applier::ResumeLater(ReplicaId replica, raft::LogIndex prefetched) {
  Waiting& waiting = waiting_.at(replica);
  waiting.prefetched = prefetched;
  const raft::Entry& next = waiting.work.front().entries.front();
  const auto resume = [this, replica](raft::LogIndex through) {
    Post([this, replica, through] { Resume(replica, through); });
  };
  if (waiting.for_space) {
    RetryForSpace(replica);
  } else if (IsChunk(next)) {
    joining_.push_back(replica);
    if (joining_.size() == 1) {
      JoinNext();
    }
  } else if (next.index <= prefetched) {
    resume(prefetched);  // another prefetch would be evicted like the last
  } else {
    StartPrefetch(context_.get(), waiting.work, resume);
  }
}

void Applier::Resume(ReplicaId replica, raft::LogIndex prefetched) {
  Waiting waiting = std::move(waiting_.extract(replica).mapped());
  Turn(std::move(waiting.work), std::max(prefetched, waiting.prefetched));
  if (waiting.removal) {
    RemoveAfterWork(replica, std::move(waiting.removal));
  }
}

void Applier::RefuseReads(Waiting& waiting) {
  for (ApplyWork& work : waiting.work) {
    for (std::shared_ptr<ReadRequest>& read : std::exchange(work.reads, {})) {
      read->Refuse(NoRoomToApply());
      FinishLate(work.replica->group(), work.replica->replica(), std::move(read), *work.worker);
    }
  }
  std::erase_if(waiting.work, [](const ApplyWork& work) {
    return work.entries.empty() && work.snapshot == nullptr;
  });
}

void Applier::RetryForSpace(ReplicaId replica) {
  const bool joins_again = IsChunk(waiting_.at(replica).work.front().entries.front());
  const std::chrono::milliseconds interval(joins_again ? 500 : 50);
  loop_->PostAt(context_->Now() + interval, [self = shared_from_this(), replica] {
    self->gate_.Run([&] {
      // The removal may be what frees the space, so it must not wait for any.
      if (Waiting& waiting = self->waiting_.at(replica); waiting.removal) {
        for (ApplyWork& work : waiting.work) {
          work.replica->Quarantine("it is being removed", /*damaged=*/false);
        }
      }
      self->Resume(replica, raft::LogIndex());
    });
  });
}

void Applier::JoinNext() {
  StartJoin(context_.get(), waiting_.at(joining_.front()).work.front(), [this](auto joined) {
    Post([this, joined = std::move(joined)]() mutable {
      batch_ = std::move(joined->batch);
      joined_ = std::move(joined);
      const ReplicaId replica = joining_.front();
      Resume(replica, waiting_.at(replica).work.front().entries.front().index);
      joined_.reset();
      batch_ = ApplyBatch();
      joining_.pop_front();
      if (!joining_.empty()) {
        JoinNext();
      }
    });
  });
}

void Applier::InstallSnapshot(ApplyWork& work) {
  // Earlier entries must reach the store before the snapshot replaces them.
  if (!Commit()) {
    return;
  }
  ReplicaState& replica = *work.replica;
  context_->directory.FindOrMake(replica.group())->expired_through_us =
      work.snapshot->meta().expired_through_us();
  absl::Status status = context_->data->InstallSnapshot(*work.snapshot);
  if (status.ok()) {
    status = ReloadState(*context_, &replica);
  }
  if (!status.ok()) {
    PoisonStore(status);
    return;
  }
  if (replica.is_cache()) {
    context_->caches->OnReplaced(replica.group());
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

void Applier::CountOutcome(const ReplicaState::Outcome& outcome, const ReplicaState& replica) {
  if (outcome.expired != 0) {
    context_->metrics.expired.Add(outcome.expired);
  }
  if (outcome.changes != nullptr && replica.meta().has_history()) {
    context_->metrics.changes_stored_bytes.Add(
        static_cast<uint64_t>(outcome.changes->GetCachedSize()));
  }
}

void Applier::TakeOutcome(std::span<const std::shared_ptr<WriteRequest>> writes,
                          ReplicaState::Outcome& outcome, ApplyWork& work) {
  if (outcome.blocked_by) {
    Block(writes, *outcome.blocked_by, &work.blocked);
    return;
  }
  for (const std::shared_ptr<WriteRequest>& write : writes) {
    answers_.push_back({.request = write, .answer = write->PartOf(outcome.answer)});
    SetPosition(*work.replica, *write, answers_.back().answer);
  }
}

std::optional<ReplicaState::Outcome> Applier::ApplyEntry(ReplicaState& replica,
                                                         const raft::Entry& entry,
                                                         const internal::v1::Command* command) {
  const std::unique_ptr<JoinedCommand> joined = std::move(joined_);
  auto outcome = joined != nullptr && !joined->status.ok()
                     ? joined->status
                     : replica.Apply(entry, command, *context_->data, context_->cluster, &batch_);
  if (outcome.ok()) {
    return *std::move(outcome);
  }
  replica.Quarantine(
      fmt::format("entry {}: {}", entry.index.value(), std::string(outcome.status().message())),
      absl::IsDataLoss(outcome.status()));
  LogError("replica/quarantined", {{"group", replica.group().value()}, {"fault", replica.fault()}});
  return std::nullopt;
}

bool Applier::WaitsForDisk(const ReplicaState& replica, const raft::Entry& entry,
                           const internal::v1::Command* command, raft::LogIndex prefetched) {
  return IsLastChunk(entry) ||
         (command != nullptr && NeedsPrefetch(*context_->data, replica, *command, &batch_) &&
          (entry.index > prefetched || ++cold_entries_ > kColdEntriesInTurnMax));
}

void Applier::ApplyEntries(ApplyWork& work, raft::LogIndex prefetched, FeedCollector* feed) {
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
        joined_ != nullptr
            ? &joined_->command
            : ReplicaState::Decode(entry, ours ? &(*write)->command() : nullptr, &decoded_);
    if (command != nullptr && ReplicaState::NeedsEmptyBatch(*command) && !Commit()) {
      break;
    }
    const bool reads = joined_ == nullptr && WaitsForDisk(replica, entry, command, prefetched);
    if (reads ||
        (command != nullptr && !TakeSpaceForRewrite(*context_, replica, *command, batch_))) {
      Postpone(work, &entry - work.entries.data(), write - work.writes.begin(), !reads);
      return;
    }
    const bool checks = command != nullptr && command->has_check();
    auto outcome = ApplyEntry(replica, entry, command);
    if (!outcome) {
      break;
    }
    CountOutcome(*outcome, replica);
    feed->Add(*outcome);
    if (in_batch_.empty() || in_batch_.back().first != &replica) {
      // Listing a replica twice does no harm.
      in_batch_.emplace_back(&replica, context_->directory.FindOrMake(replica.group()));
    }
    CatchUpTime(work, in_batch_.back().second);
    const auto next = std::find_if(write, work.writes.end(), [&entry](const auto& each) {
      return each->index() != entry.index;
    });
    TakeOutcome(std::span(std::exchange(write, next), next), *outcome, work);
    if (checks && Commit()) {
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
    // Before the store has it: no get in place may show a record that a scan has hidden.
    slot->expired_through_us = replica->meta().expired_through_us();
    slot->is_storing = true;
  }
  HostMetrics& metrics = context_->metrics;
  if (!batch_.IsEmpty()) {
    const MonotonicTime begun = context_->Now();
    metrics.apply_bytes.Record(batch_.ByteSize());
    if (const absl::Status status = context_->data->Apply(batch_); !status.ok()) {
      PoisonStore(status);
      return false;
    }
    metrics.CountApply(context_->Now() - begun);
  }
  batch_.Clear();  // even an empty one may hold a record that a snapshot is about to replace
  // Before anybody is answered: see PositionSlot.
  for (const auto& [replica, slot] : in_batch_) {
    if (replica->transactions().TakeChanged()) {
      PublishTransactions(*context_, *replica);
    }
    slot->closed = replica->IsClosed();
    slot->applied.Publish(replica->Position());
    slot->is_storing = false;
    if (replica->is_cache()) {
      context_->caches->OnApplied(replica->group(), {.keys = replica->meta().cached_keys(),
                                                     .bytes = replica->meta().cached_bytes()});
    }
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

void Applier::ServeReads(ApplyWork& work, KeyReads* keys) {
  for (std::shared_ptr<ReadRequest>& read : work.reads) {
    if (read->ended()) {
      continue;  // nobody waits for it
    }
    if (poisoned_) {
      read->Refuse({.reason = kv::v1::REASON_STORE_POISONED, .message = "the node's store failed"});
    } else if (!work.replica->fault().empty()) {
      read->Refuse(Quarantined(work.replica->fault()));
    } else if (IsClosedTo(*work.replica, *read)) {
      read->Refuse(ClosedForCutover());
    } else if (work.replica->AwaitsLoad()) {
      read->Refuse({.reason = kv::v1::REASON_TOO_STALE,
                    .message = "this replica does not have all restored records yet"});
    } else if (read->get() != nullptr || read->get_many() != nullptr) {
      keys->Serve(work, &read);
    } else if (read->page() != nullptr) {
      ServePage(work, std::move(read), keys);
    } else {
      ServeDigest(work.replica, std::move(read), work.worker);
    }
  }
}

void Applier::ServePage(const ApplyWork& work, std::shared_ptr<ReadRequest> read, KeyReads* keys) {
  const ReplicaState& replica = *work.replica;
  const PageQuery& query = read->page()->query;
  PageReader::Work page{.group = replica.group(),
                        .replica = replica.replica(),
                        .position = replica.Position(),
                        .read = std::move(read),
                        .worker = work.worker};
  if (!query.applied_from && !query.for_watch && !IsGroupOfOwner(replica.group())) {
    // The data must be of the same moment as the locks. A page would hide an overdue record even
    // though a shared lock keeps it alive.
    page.data = keys->Snapshot();
    page.overdue_through_us = context_->OverdueThrough(*context_->directory.Find(replica.group()));
    const uint64_t hidden_through_us = replica.meta().expired_through_us();
    page.ends_before = replica.transactions().FirstLockIn(query, [&](std::string_view key) {
      const auto stored = context_->data->GetFromMemory(replica.replica(), key);
      return stored.ok() ? HasExpired(stored->value_or(StoredValue()).expiry_us, hidden_through_us)
                         : hidden_through_us != 0;
    });
  }
  pages_->Add(std::move(page));
}

void Applier::ServeDigest(const std::shared_ptr<ReplicaState>& replica,
                          std::shared_ptr<ReadRequest> read, std::shared_ptr<AppliedSink> worker) {
  const RecordDigest& digest = replica->KeepDigest();
  if (digest.complete()) {
    read->Answer(DigestAnswer{.parts = digest.parts(), .records = digest.records()});
    FinishLate(replica->group(), replica->replica(), std::move(read), *worker);
    return;
  }
  // A reader brings the page into the cache first.
  context_->readers->Post(
      context_->QueueOf(ReaderPool::Kind::kPrefetches, replica->group()),
      [this, replica, begin = digest.next(), read = std::move(read),
       worker = std::move(worker)]() mutable {
        ReadDigestPage(*context_->data, replica->replica(), begin).IgnoreError();
        Post([this, replica, read = std::move(read), worker = std::move(worker)]() mutable {
          AddDigestPage(replica, std::move(read), std::move(worker));
        });
      });
}

void Applier::AddDigestPage(const std::shared_ptr<ReplicaState>& replica,
                            std::shared_ptr<ReadRequest> read,
                            std::shared_ptr<AppliedSink> worker) {
  if (RecordDigest& digest = replica->KeepDigest(); !digest.complete()) {
    // Nothing waits in the batch here, so the page and the digest are as of the same entry.
    const auto page = ReadDigestPage(*context_->data, replica->replica(), digest.next());
    if (!page.ok()) {
      RefuseUnreadable(*context_, replica->replica(), page.status(), read.get());
      FinishLate(replica->group(), replica->replica(), std::move(read), *worker);
      return;
    }
    digest.Add(*page);
  }
  ServeDigest(replica, std::move(read), std::move(worker));
}

void Applier::Notify(ApplyWork& work, Notices* notices) {
  // After a failed batch the state is ahead of the store: nothing more counts as applied.
  const raft::LogIndex applied(poisoned_ ? 0 : work.replica->meta().applied_index());
  std::optional<MonotonicTime> due_at;
  if (GroupSlot* const slot = context_->directory.Find(work.replica->group())) {
    if (const uint64_t due_us = work.replica->meta().next_due_us();
        due_us != 0 && !work.replica->IsBeingLoaded() && !work.replica->IsClosed()) {
      due_at = slot->time_zero.load(std::memory_order_relaxed) +
               std::chrono::microseconds(due_us + ExpiryLagUsOf(work.replica->meta()));
    }
    slot->stats.due_at.store(due_at.value_or(MonotonicTime::max()), std::memory_order_relaxed);
    PublishRequests(work.replica->deduplication(), &slot->stats);
    slot->stats.deletions.store(work.replica->meta().deletions(), std::memory_order_relaxed);
  }
  const auto waiting = waiting_.find(work.replica->replica());
  AppliedNotice notice{.group = work.replica->group(),
                       .replica = work.replica->replica(),
                       .index = applied,
                       .before_chunks = work.replica->IndexBeforeChunks(),
                       .last_stamp = work.replica->meta().last_stamp(),
                       .wall_ms_max = work.replica->meta().wall_ms_max(),
                       .due_at = due_at,
                       .due_left = work.replica->due_left(),
                       .awaits_space = waiting != waiting_.end() && waiting->second.for_space,
                       .snapshot_installed = work.snapshot != nullptr && !poisoned_,
                       .fault = work.replica->fault(),
                       .damaged = work.replica->damaged(),
                       .blocked = std::move(work.blocked)};
  notice.finished.reserve(work.writes.size() + work.reads.size());
  std::move(work.writes.begin(), work.writes.end(), std::back_inserter(notice.finished));
  for (auto& read : work.reads) {
    if (read != nullptr) {  // null: it takes longer, and ends with FinishLate
      notice.finished.push_back(std::move(read));
    }
  }
  auto& [sink, batch] = (*notices)[work.worker->number()];
  sink = std::move(work.worker);
  batch.push_back(std::move(notice));
}

}  // namespace quorate
