#include "server/redis/execution/partition_executor.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "common/burst.h"
#include "proto/error_detail.h"
#include "server/redis/execution/overlay_records.h"
#include "server/redis/execution/page_sweeper.h"
#include "server/redis/execution/page_sweepers.h"
#include "server/redis/stored_key.h"
#include "server/replication/applying/evicted_times.h"
#include "server/storage/data_store.h"

namespace quorate::redis {
namespace {

// While this much is under way, requests wait and form a larger batch.
constexpr size_t kOpenBatchesMax = 8;
constexpr size_t kOpenBytesMax = size_t{8} << 20;
constexpr Duration kBatchTimeMax = std::chrono::milliseconds(5);
// A request that takes longer is slow. Beside many very slow ones, each try must cost less.
constexpr Duration kQuickTimeMax = std::chrono::milliseconds(20);
constexpr Duration kSlowTimeLeftMin = std::chrono::milliseconds(1500);
constexpr Duration kVerySlowTime = std::chrono::milliseconds(200);
constexpr int kFullTriesBesideVerySlow = 4;
constexpr Duration kQuickTimeBesideVerySlow = std::chrono::milliseconds(1);
constexpr size_t kStoredResponseBytesMax = size_t{1} << 20;
constexpr int kMissesBeforeBlocking = 2;
constexpr size_t kPrefetchedBytesMax = size_t{16} << 20;
constexpr Duration kHostTimeout = std::chrono::seconds(5);
constexpr Duration kOneByOneTime = std::chrono::seconds(1);
constexpr Duration kTickInterval = std::chrono::milliseconds(200);

absl::Status ExecutorStopping() {
  return MakeError(kv::v1::REASON_SHUTTING_DOWN, kv::v1::OUTCOME_NOT_DONE, "the node is stopping");
}

absl::Status WaitedTooLong() {
  return MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                   "the deadline passed before the leader could run the command");
}

absl::Status TooManySlowScripts() {
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_QUEUE_FULL);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_retry_delay_ms(
      static_cast<uint32_t>(2 * kSlowTimeLeftMin / std::chrono::milliseconds(1)));
  return MakeError(detail, "this command is slow, and too many slow ones are ahead of it");
}

// Returns a time for new request ids, which is later than those of all evicted ones.
uint64_t TimeForIds(const internal::v1::ReplicaMeta& meta) {
  return std::max(StampToMicros(meta.last_stamp()),
                  meta.forgotten().empty() ? 1 : meta.forgotten().rbegin()->last_us() + 1);
}

}  // namespace

struct PartitionExecutor::Draft {
  const ReplicaView& view;
  bool is_confirmed = false;
  EvictedTimes evicted_times;
  uint64_t time_for_ids_us = 0;
  Batch batch{};
  internal::v1::Command command{};
  // Of the ids in `command`. Each node counts from a random number, so few are equal by chance.
  absl::flat_hash_set<uint64_t> sequences{};
};

void PartitionExecutor::Submit(Execution execution) { Enqueue({std::move(execution)}); }

void PartitionExecutor::Enqueue(Queued queued) {
  Callback<internal::v1::ExecuteResponse> refused;
  {
    const MutexLock lock(&mutex_);
    if (is_closed_) {
      refused = std::move(queued.execution.done);
    } else if (arrived_.push_back(std::move(queued)); std::exchange(is_scheduled_, true)) {
      return;
    }
  }
  if (refused != nullptr) {
    refused(ExecutorStopping());
  } else {
    Burst::AtEnd([self = shared_from_this()] { self->loop_->Post([self] { self->Drain(); }); });
  }
}

void PartitionExecutor::Post(Task event) {
  {
    const MutexLock lock(&mutex_);
    if (is_closed_) {
      return;
    }
    events_.push_back(std::move(event));
    if (std::exchange(is_scheduled_, true)) {
      return;
    }
  }
  loop_->Post([self = shared_from_this()] { self->Drain(); });
}

void PartitionExecutor::FreeMemory() {
  Post([this] {
    if (scripts_ != nullptr) {
      scripts_->FreeMemory();
    }
    overlay_.watches.DropOlder();
  });
}

void PartitionExecutor::Close() {
  gate_.Close([this] {
    {
      const MutexLock lock(&mutex_);
      is_closed_ = true;
      events_.clear();  // they may hold snapshots
      std::ranges::move(std::exchange(arrived_, {}), std::back_inserter(queue_));
    }
    FailQueued(ExecutorStopping());
    chain_.FailOverdue(MonotonicTime::max());
  });
}

void PartitionExecutor::Drain() {
  gate_.Run([this] {
    std::vector<Task> events;
    {
      const MutexLock lock(&mutex_);
      is_scheduled_ = false;
      events.swap(events_);
      std::ranges::move(arrived_, std::back_inserter(queue_));
      arrived_.clear();
    }
    {
      const Burst burst;
      for (Task& event : events) {
        event();
      }
    }
    const Burst burst;
    Advance();
  });
}

void PartitionExecutor::Advance() {
  if (awaits_host_) {
    return;
  }
  if (parts_.host->LedTerm(group_) != term_) {
    chain_.Lose();
  }
  if (chain_.open_batches() == 0) {
    overlay_.writes.clear();  // the next view has all that succeeded
    chain_.RollBack();
    if (IsTurnOfSlow() && (queue_.empty() || !queue_.front().is_slow)) {
      queue_.push_front(std::move(slow_.front()));
      slow_.pop_front();
    }
  } else if (IsTurnOfSlow() || chain_.needs_begin() || chain_.needs_rollback() ||
             chain_.open_batches() >= kOpenBatchesMax || chain_.open_bytes() >= kOpenBytesMax ||
             parts_.clock->Now() < one_by_one_until_) {
    return;
  }
  if (!queue_.empty()) {
    chain_.needs_begin() ? BeginChain() : TakeView();
  } else if (!slow_.empty()) {
    slow_turn_.StartAt(loop_, slow_ended_ + slow_took_, [this, self = shared_from_this()] {
      Post([] {});
      return std::nullopt;
    });
  }
}

bool PartitionExecutor::IsTurnOfSlow() const {
  return !slow_.empty() && ((queue_.empty() && !has_quick_clients_) ||
                            parts_.clock->Now() >= slow_ended_ + slow_took_);
}

MonotonicTime PartitionExecutor::QuickUntil(const Queued& queued, MonotonicTime now) const {
  // An eviction is bounded, and a full cache's writes wait for it.
  if (queued.is_slow || queued.execution.evicts) {
    return MonotonicTime::max();
  }
  const bool is_crowded =
      !slow_.empty() && slow_took_ >= kVerySlowTime && undone_ >= kFullTriesBesideVerySlow;
  return now + (is_crowded ? kQuickTimeBesideVerySlow : kQuickTimeMax);
}

void PartitionExecutor::BeginChain() {
  const MonotonicTime now = parts_.clock->Now();
  ticks_.StartAt(
      loop_, now + kTickInterval, [this, self = shared_from_this()]() -> PeriodicTask::NextRun {
        bool goes_on = false;
        gate_.Run([&] { goes_on = Tick(); });
        return goes_on ? std::optional(parts_.clock->Now() + kTickInterval) : std::nullopt;
      });
  term_ = parts_.host->LedTerm(group_);
  awaits_host_ = true;
  const uint64_t id = random_.Next() >> 1;  // later ids must not overflow
  const SlotRange slots = queue_.front().execution.slots.value_or(SlotRange{0, kRedisSlots});
  const size_t partitions = kRedisSlots / (slots.end - slots.first);
  internal::v1::Command command;
  command.mutable_effects()->set_id(id);
  command.mutable_effects()->set_adds_no_data(true);
  parts_.host->Write(
      group_, std::move(command), {.deadline = now + kHostTimeout},
      [this, self = shared_from_this(), id, partitions](absl::StatusOr<WriteAnswer> answer) {
        Post([this, id, partitions, answer = std::move(answer)] {
          awaits_host_ = false;
          if (!answer.ok()) {
            FailQueued(WithOutcome(answer.status(), kv::v1::OUTCOME_NOT_DONE));
            return;
          }
          chain_.Begin(id);
          overlay_ = {.watches = WatchTable(random_.Next(), partitions),
                      .time_zero = answer->time_zero};
        });
      });
}

void PartitionExecutor::TakeView() {
  confirmed_ = queue_.size();
  const auto leased = parts_.host->TryLeaseView(group_);
  if (const auto view = leased ? leased : parts_.host->TryUnconfirmedView(group_)) {
    RunBatch(*view, /*is_confirmed=*/leased.has_value());
    if (!queue_.empty() || !slow_.empty()) {
      Post([] {});  // results, and other partitions, get their turn first
    }
    return;
  }
  awaits_host_ = true;
  parts_.host->Get(group_, "", {.deadline = parts_.clock->Now() + kHostTimeout},
                   [this, self = shared_from_this()](const absl::StatusOr<ReadAnswer>& read) {
                     Post([this, view = read.ok() ? parts_.host->ViewAfter(*read) : read.status()] {
                       awaits_host_ = false;
                       view.ok() ? RunBatch(*view, /*is_confirmed=*/true)
                                 : FailQueued(view.status());
                     });
                   });
}

void PartitionExecutor::RunBatch(const ReplicaView& view, bool is_confirmed) {
  const auto meta = parts_.data->ReadMeta(*view.data, view.replica);
  if (!meta.ok()) {
    FailQueued(parts_.host->ReportUnreadable(group_, view.replica, meta.status()));
    return;
  }
  if (!chain_.Contains(meta->last_effects()) || meta->applied_term() != term_) {
    chain_.Lose();
  }
  if (chain_.needs_begin() || chain_.needs_rollback()) {
    return;
  }
  std::erase_if(overlay_.writes,
                [&meta](const auto& write) { return write.second.entry <= meta->last_effects(); });
  overlay_.expired_through_us = meta->expired_through_us();
  overlay_.next = {.id = chain_.NextId()};
  Draft draft{.view = view,
              .is_confirmed = is_confirmed,
              .evicted_times = EvictedTimes(*meta),
              .time_for_ids_us = TimeForIds(*meta)};
  MonotonicTime now = parts_.clock->Now();
  const MonotonicTime ends = now + kBatchTimeMax;
  if (confirmed_ > 1 && (now < one_by_one_until_ || queue_.front().is_slow)) {
    confirmed_ = 1;
  }
  for (; confirmed_ > 0 && now < ends &&
         overlay_.next.bytes + draft.batch.bytes < OverlayRecords::kEntryBytes;
       --confirmed_, now = parts_.clock->Now()) {
    Execution& next = queue_.front().execution;
    // The replicas recognise a second attempt only in a later entry.
    if (draft.sequences.contains(next.request->header().request_id().sequence())) {
      break;
    }
    next.deadline <= now ? next.done(WaitedTooLong()) : RunOne(std::move(queue_.front()), &draft);
    queue_.pop_front();
  }
  Propose(std::move(draft));
}

void PartitionExecutor::RunOne(Queued queued, Draft* draft) {
  Execution& execution = queued.execution;
  const internal::v1::ExecuteRequest& request = *execution.request;
  const kv::v1::RequestId& id = request.header().request_id();
  if (request.header().has_request_id() && !request.retry() &&
      (id.cluster_time_us() == 0 || draft->evicted_times.Contains(id.cluster_time_us()))) {
    internal::v1::ExecuteResponse too_old;
    too_old.set_cluster_time_us(draft->time_for_ids_us);
    execution.done(std::move(too_old));
    return;
  }
  if (execution.allows_scripts && scripts_ == nullptr && parts_.scripts) {
    scripts_ = ScriptsFor(execution);
  }
  const size_t written_before = overlay_.next.bytes;
  const MonotonicTime begun = parts_.clock->Now();
  OverlayRecords records(parts_, draft->view, execution,
                         {.may_block = queued.is_slow || queued.misses >= kMissesBeforeBlocking,
                          .quick_until = QuickUntil(queued, begun)},
                         &overlay_);
  auto response = records.Run(&random_, execution.allows_scripts ? scripts_.get() : nullptr);
  if (records.obstacle() == OverlayRecords::Obstacle::kSlowRun) {
    queued.is_slow = true;
    ++undone_;
    // A request whose id grew too old while it waited comes back, and must not lose its place.
    const auto place =
        std::ranges::upper_bound(slow_, execution.deadline, {},
                                 [](const Queued& other) { return other.execution.deadline; });
    slow_.insert(place, std::move(queued));
    return;
  }
  has_quick_clients_ = !queued.is_slow;
  if (queued.is_slow) {
    slow_ended_ = parts_.clock->Now();
    slow_took_ = slow_ended_ - begun;
    undone_ = 0;
  }
  if (records.obstacle() == OverlayRecords::Obstacle::kSlowRead) {
    Prefetch(std::move(queued), draft->view.replica, records.missed_key());
  } else if (!response.ok()) {
    execution.done(response.status());
  } else {
    SweepAfter(records.TakeDropped(), &execution);
    Hold(std::move(execution), *std::move(response), overlay_.next.bytes > written_before, draft);
  }
}

std::shared_ptr<ScriptRunner> PartitionExecutor::ScriptsFor(const Execution& execution) {
  if (!execution.slots) {
    return parts_.scripts();
  }
  std::erase_if(shared_->cluster_scripts, [](const auto& each) { return each.second.expired(); });
  auto& known = shared_->cluster_scripts[execution.request->header().keyspace()];
  std::shared_ptr<ScriptRunner> scripts = known.lock();
  if (scripts == nullptr) {
    known = scripts = parts_.scripts();
  }
  return scripts;
}

void PartitionExecutor::SweepAfter(std::vector<std::string> ids, Execution* execution) const {
  if (const auto sweeper = ids.empty() ? nullptr : sweepers_->Find(group_)) {
    execution->done = [sweeper, ids = std::move(ids), done = std::move(execution->done)](
                          absl::StatusOr<internal::v1::ExecuteResponse> response) mutable {
      sweeper->Suspect(std::move(ids));
      done(std::move(response));
    };
  }
}

void PartitionExecutor::Hold(Execution execution, internal::v1::ExecuteResponse response,
                             bool has_written, Draft* draft) {
  const internal::v1::ExecuteRequest& request = *execution.request;
  const kv::v1::RequestId& id = request.header().request_id();
  const size_t response_bytes = response.ByteSizeLong();
  // Rule 7: a retry may have changed nothing only because its first attempt has been applied.
  const bool is_logged = request.header().has_request_id() && (has_written || request.retry());
  if (is_logged) {
    auto* const logged = draft->command.mutable_effects()->add_requests();
    *logged->mutable_id() = id;
    if (response_bytes <= kStoredResponseBytesMax) {
      response.SerializeToString(logged->mutable_response());
    }
    draft->sequences.insert(id.sequence());
  }
  response.set_cluster_time_us(draft->time_for_ids_us);
  draft->batch.bytes += PendingWrite::kOverheadBytes + response_bytes;
  draft->batch.responses.push_back({.done = std::move(execution.done),
                                    .response = std::move(response),
                                    .deadline = execution.deadline,
                                    .is_retry = request.retry(),
                                    .is_logged = is_logged});
}

void PartitionExecutor::Propose(Draft draft) {
  Batch& batch = draft.batch;
  if (batch.responses.empty()) {
    return;
  }
  batch.id = overlay_.next.id;
  batch.is_logged = overlay_.next.bytes > 0 || !draft.sequences.empty();
  batch.has_result_to_come = batch.is_logged || !draft.is_confirmed;
  batch.alive_until_us = overlay_.next.alive_until_us;
  batch.bytes += overlay_.next.bytes;
  if (batch.is_logged) {
    overlay_.CopyNextEntryTo(draft.command.mutable_effects());
    draft.command.mutable_effects()->set_after(chain_.last_id());
    parts_.host->Write(
        group_, std::move(draft.command), {.deadline = parts_.clock->Now() + kHostTimeout},
        [this, self = shared_from_this(), id = batch.id](absl::StatusOr<WriteAnswer> result) {
          Post([this, id, result = std::move(result)]() mutable {
            if (IsForLackOfSpace(result.status())) {
              one_by_one_until_ = parts_.clock->Now() + kOneByOneTime;
            }
            chain_.OnResult(id, std::move(result));
          });
        });
  } else if (!draft.is_confirmed) {
    ConfirmBatch(batch.id);
  }
  chain_.Add(std::move(batch));
}

void PartitionExecutor::ConfirmBatch(uint64_t id) {
  parts_.host->Get(
      group_, "", {.deadline = parts_.clock->Now() + kHostTimeout, .in_place = true},
      [this, self = shared_from_this(), id, term = term_](const absl::StatusOr<ReadAnswer>& read) {
        absl::StatusOr<WriteAnswer> result = WriteAnswer();
        if (!read.ok()) {
          result = read.status();
        } else if (parts_.host->LedTerm(group_) != term) {
          result = MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                             "the leader changed while the command ran");
        }
        Post([this, id, result = std::move(result)]() mutable {
          chain_.OnResult(id, std::move(result));
        });
      });
}

void PartitionExecutor::Prefetch(Queued queued, ReplicaId replica, std::string missed_key) {
  constexpr int kPageMissesMax = 12;
  const bool is_page = missed_key.starts_with(kPageKind) && queued.page_misses < kPageMissesMax;
  ++(is_page ? queued.page_misses : queued.misses);
  parts_.host->PostRead(
      group_, /*slow=*/false,
      [this, self = shared_from_this(), replica, queued = std::move(queued),
       missed_key = std::move(missed_key)]() mutable {
        size_t bytes = 0;
        const auto fetch = [&](const std::string& key) {
          if (bytes < kPrefetchedBytesMax && parts_.clock->Now() < queued.execution.deadline) {
            bytes += parts_.data->Prefetch(replica, key);
          }
        };
        fetch(missed_key);
        for (const internal::v1::RedisCommand& command : queued.execution.request->commands()) {
          if (queued.execution.evicts) {
            std::ranges::for_each(command.arguments(), fetch);
          }
          ForEachKey(command, [&](const CommandSpec& /*spec*/, uint32_t database,
                                  std::string_view name) {
            fetch(queued.execution.slots ? StoredKeyInCluster(name) : StoredKey(database, name));
          });
        }
        Enqueue(std::move(queued));
      });
}

void PartitionExecutor::FailQueued(const absl::Status& why) {
  std::ranges::move(std::exchange(slow_, {}), std::back_inserter(queue_));
  for (Queued& queued : std::exchange(queue_, {})) {
    queued.execution.done(why);
  }
}

bool PartitionExecutor::Tick() {
  const MonotonicTime now = parts_.clock->Now();
  chain_.FailOverdue(now);
  for (Queued& queued : std::exchange(queue_, {})) {
    if (queued.execution.deadline > now) {
      queue_.push_back(std::move(queued));
    } else {
      confirmed_ -= queue_.size() < confirmed_ ? 1 : 0;
      queued.execution.done(WaitedTooLong());
    }
  }
  // A slow request needs time to run, and for its answer to reach another node.
  for (Queued& queued : std::exchange(slow_, {})) {
    queued.execution.deadline > now + kSlowTimeLeftMin
        ? slow_.push_back(std::move(queued))
        : queued.execution.done(TooManySlowScripts());
  }
  if (!slow_.empty()) {
    Post([] {});
    return true;
  }
  if (awaits_host_ || chain_.open_batches() > 0 || parts_.host->LedTerm(group_) != 0) {
    return true;
  }
  chain_.Lose();
  overlay_ = Overlay();
  scripts_.reset();
  return false;
}

}  // namespace quorate::redis
