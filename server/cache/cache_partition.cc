#include "server/cache/cache_partition.h"

#include <algorithm>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/keyspace_kind.h"
#include "server/cache/redis_evictor.h"
#include "server/cache/redis_keys.h"
#include "server/replication/replica_host.h"

namespace quorate {
namespace {

constexpr std::chrono::milliseconds kTick(100);
constexpr std::chrono::milliseconds kTickMin(2);
constexpr Duration kRoundTimeout = std::chrono::seconds(5);
constexpr int kFailedRoundsMax = 3;
// A round frees 1 % of the share more than it must, up to this, so that few writes cause one.
constexpr uint64_t kSlackBytesMax = uint64_t{1} << 20;
constexpr uint64_t kKeysReadPerVictim = 4;
constexpr uint64_t kPageKeysMin = 32;
constexpr uint64_t kPageKeysMax = kKeysReadPerVictim * VictimChooser::kVictimsMax;
constexpr size_t kPageKeyBytesMax = size_t{256} << 10;
constexpr Duration kPageTimeMax = std::chrono::milliseconds(50);

uint64_t LimitOf(const CacheSpec& spec) {
  return spec.share_bytes + std::max<uint64_t>(spec.share_bytes / 10, 1);
}

}  // namespace

CachePartition::CachePartition(const CacheContext* context, const ReplicaSpec& spec)
    : context_(context),
      group_(spec.group),
      replica_(spec.self),
      spec_(spec.cache),
      chooser_(spec.cache, context->clock) {}

void CachePartition::Configure(const ReplicaSpec& spec, size_t table_bytes_max) {
  const MutexLock lock(&mutex_);
  if (spec.cache.only_ttl != spec_.only_ttl) {
    chooser_.StartOver(spec.cache.only_ttl);
  }
  spec_ = spec.cache;
  table_bytes_max_ = table_bytes_max;
  if (figures_.keyspace != RealName(spec.keyspace)) {
    figures_.keyspace = RealName(spec.keyspace);
    hits_ = &context_->hits.With({figures_.keyspace});
    misses_ = &context_->misses.With({figures_.keyspace});
  }
  SizeTable();
  Wake();
}

void CachePartition::Close() {
  {
    const MutexLock lock(&mutex_);
    closed_ = true;
  }
  Pump(/*is_tick=*/false);
}

CachePartition::Figures CachePartition::figures() const {
  const MutexLock lock(&mutex_);
  Figures figures = figures_;
  figures.leads = Leads();
  figures.share_bytes = spec_.share_bytes;
  return figures;
}

bool CachePartition::Leads() const {
  return !closed_ && !spec_.is_hidden && context_->host->LedTerm(group_) != 0;
}

void CachePartition::OnRead(std::string_view key, bool found, bool is_logged) {
  const MutexLock lock(&mutex_);
  if (is_logged && !Leads()) {
    return;
  }
  ++(found ? figures_.hits : figures_.misses);
  (found ? hits_ : misses_)->Add();
  if (found) {
    chooser_.NoteRead(key);
  }
}

void CachePartition::OnStored(const CachedRecord& record) {
  const MutexLock lock(&mutex_);
  chooser_.NoteStored(record);
}

void CachePartition::OnRemoved(std::string_view key) {
  const MutexLock lock(&mutex_);
  chooser_.NoteRemoved(key);
}

void CachePartition::OnApplied(CacheSize size) {
  const MutexLock lock(&mutex_);
  figures_.size = size;
  chooser_.NoteApplied();
  if (size.bytes < LimitOf(spec_)) {
    credit_bytes_ = 0;
  }
  SizeTable();
  Wake();
}

void CachePartition::SizeTable() {
  if (Leads()) {
    chooser_.uses().Reserve(figures_.size.keys, table_bytes_max_);
  } else {
    chooser_.uses().Clear();
  }
}

void CachePartition::OnReplaced() {
  const MutexLock lock(&mutex_);
  chooser_.StartOver(spec_.only_ttl);
}

// ---- Waiting writes.

bool CachePartition::HasRoom() const {
  return figures_.size.bytes + admitted_bytes_ < LimitOf(spec_) || credit_bytes_ > 0 || !Leads();
}

bool CachePartition::IsStuck() const {
  return figures_.size.bytes >= LimitOf(spec_) && chooser_.is_exhausted();
}

CachePartition::Room CachePartition::TakeRoom(size_t bytes) {
  admitted_bytes_ += bytes;
  credit_bytes_ -= credit_bytes_ > 0 ? static_cast<int64_t>(bytes) : 0;
  return {nullptr,
          [self = shared_from_this(), bytes](void* /*nothing*/) { self->ReturnRoom(bytes); }};
}

void CachePartition::ReturnRoom(size_t bytes) {
  {
    const MutexLock lock(&mutex_);
    admitted_bytes_ -= bytes;
    if (!ClaimPump()) {
      return;
    }
  }
  PostPump();
}

absl::Status CachePartition::FullError() const {
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_QUOTA_EXCEEDED);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_field("budget");
  detail.set_retry_delay_ms(IsStuck() ? 0 : static_cast<uint32_t>(kTick.count()));
  return MakeError(
      detail,
      fmt::format(
          "a partition of the cache {} holds {} bytes, its share of the budget is {}, and {}",
          figures_.keyspace, figures_.size.bytes, spec_.share_bytes,
          IsStuck() ? "none of its keys may be evicted: delete some, give them a ttl, or "
                      "raise --budget"
                    : "eviction is behind the writes; try again"));
}

void CachePartition::AwaitRoom(size_t bytes, MonotonicTime deadline, Callback<Room> done) {
  absl::StatusOr<Room> room = Room();
  {
    const MutexLock lock(&mutex_);
    if (waiters_.empty() && HasRoom()) {
      room = TakeRoom(bytes);
    } else if (IsStuck()) {
      room = FullError();
    } else if (!closed_) {
      // The refusal must reach the client before it gives up with an unknown outcome.
      const MonotonicTime now = context_->clock->Now();
      const MonotonicTime until = now + std::min((deadline - now) / 2, kWaitMax);
      waiters_.push_back({.bytes = bytes, .until = until, .done = std::move(done)});
      context_->waits.With({figures_.keyspace}).Add();
      SetTimer(until);
      return;
    }
  }
  done(std::move(room));
}

CachePartition::Answers CachePartition::AnswerWaiters(bool is_tick) {
  Answers answers;
  for (; !waiters_.empty() && HasRoom(); waiters_.pop_front()) {
    answers.emplace_back(std::move(waiters_.front().done), TakeRoom(waiters_.front().bytes));
  }
  if (waiters_.empty() || !(is_tick || IsStuck())) {
    return answers;
  }
  const MonotonicTime now = context_->clock->Now();
  const absl::Status full = FullError();
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    if (waiter.until <= now || IsStuck()) {
      answers.emplace_back(std::move(waiter.done), full);
    } else {
      SetTimer(waiter.until);
      waiters_.push_back(std::move(waiter));
    }
  }
  return answers;
}

void CachePartition::Wake() {
  if (ClaimPump()) {
    PostPump();
  }
}

bool CachePartition::ClaimPump() {
  const bool may_answer = !waiters_.empty() && (HasRoom() || IsStuck());
  return !closed_ && (may_answer || NeedsRound()) && !std::exchange(pump_posted_, true);
}

void CachePartition::PostPump() {
  context_->control->Post([self = shared_from_this()] { self->Pump(/*is_tick=*/false); });
}

void CachePartition::SetTimer(MonotonicTime when) {
  const MonotonicTime now = context_->clock->Now();
  when = std::clamp<MonotonicTime>(when, now + kTickMin, now + kTick);
  if (when < tick_at_) {
    tick_at_ = when;
    context_->control->PostAt(when, [self = shared_from_this()] { self->Pump(/*is_tick=*/true); });
  }
}

void CachePartition::Pump(bool is_tick) {
  Answers answers;
  {
    const MutexLock lock(&mutex_);
    if (!is_tick) {
      pump_posted_ = false;
    } else if (!closed_ && context_->clock->Now() >= tick_at_) {
      tick_at_ = MonotonicTime::max();
    }
    answers = AnswerWaiters(is_tick);
    if (NeedsRound() && (is_tick || failed_rounds_ < kFailedRoundsMax)) {
      BeginRound();
    }
    if (NeedsRound()) {
      SetTimer(MonotonicTime::max());
    }
  }
  for (auto& [done, room] : answers) {
    done(std::move(room));
  }
}

// ---- Eviction.

uint64_t CachePartition::BytesToFree() const {
  const uint64_t goal = spec_.share_bytes - std::min(spec_.share_bytes / 100, kSlackBytesMax);
  return figures_.size.bytes > spec_.share_bytes ? figures_.size.bytes - goal : 0;
}

bool CachePartition::NeedsRound() const {
  return !in_round_ && BytesToFree() > 0 && !chooser_.is_exhausted() && Leads();
}

// A new leader may still be replaying its log, and then has a size that later entries reduce.
// Evicting by that would remove keys that fit the budget.
void CachePartition::CatchUp(uint64_t term) {
  context_->host->Get(group_, /*key=*/"", {.deadline = context_->clock->Now() + kRoundTimeout},
                      [self = shared_from_this(), term](const absl::StatusOr<ReadAnswer>& read) {
                        if (read.ok()) {
                          self->OnCaughtUp(term);
                        } else {
                          self->EndRound(0, 0);
                        }
                      });
}

void CachePartition::OnCaughtUp(uint64_t term) {
  {
    const MutexLock lock(&mutex_);
    caught_up_term_ = term;
    in_round_ = false;
    if (!ClaimPump()) {
      return;
    }
  }
  PostPump();
}

void CachePartition::BeginRound() {
  in_round_ = true;
  if (const uint64_t term = context_->host->LedTerm(group_); term != caught_up_term_) {
    context_->host->PostRead(group_, /*slow=*/false,
                             [self = shared_from_this(), term] { self->CatchUp(term); });
    return;
  }
  // The survey goes first. From halfway to the limit, it takes turns with evictions.
  const CacheSize size = figures_.size;
  const bool is_urgent = size.bytes > (spec_.share_bytes + LimitOf(spec_)) / 2;
  surveyed_last_ = !chooser_.is_surveyed() && !(is_urgent && surveyed_last_);
  const uint64_t record_bytes = (size.bytes / std::max<uint64_t>(size.keys, 1)) + 1;
  const uint64_t keys = BytesToFree() / record_bytes * kKeysReadPerVictim;
  Round round{.is_redis = spec_.is_redis,
              .surveys = surveyed_last_,
              .from = surveyed_last_ ? chooser_.survey_from() : chooser_.hand(),
              .keys = surveyed_last_ || failed_rounds_ > 1
                          ? kPageKeysMax
                          : std::clamp(keys, kPageKeysMin, kPageKeysMax)};
  // Many partitions share a few readers. A Redis keyspace has one, which must not wait for KEYS.
  context_->host->PostRead(
      group_, /*slow=*/!spec_.is_redis, [self = shared_from_this(), round = std::move(round)] {
        round.is_redis && !round.surveys ? self->SweepBefore(round) : self->RunRound(round);
      });
}

void CachePartition::SweepBefore(Round round) {
  context_->redis->AwaitSweep(
      group_, [self = shared_from_this(), round = std::move(round)](bool has_succeeded) {
        has_succeeded ? self->OnSwept(round) : self->EndRound(0, 0);
      });
}

void CachePartition::OnSwept(Round round) {
  {
    const MutexLock lock(&mutex_);
    if (BytesToFree() == 0) {
      in_round_ = false;
      return;
    }
  }
  context_->host->PostRead(
      group_, /*slow=*/false,
      [self = shared_from_this(), round = std::move(round)] { self->RunRound(round); });
}

void CachePartition::RunRound(const Round& round) {
  const MonotonicTime begun = context_->clock->Now();
  const DataPageRequest request{
      .begin = round.from,
      .limit = round.keys,
      .bytes_max = kPageKeyBytesMax,
      .keys_only = true,
      .is_time_up = [&] { return context_->clock->Now() > begun + kPageTimeMax; }};
  const DataStore& data = *context_->data;
  auto page = round.is_redis ? ReadRedisKeys(data, replica_, request)
                             : data.ReadPage(data.Snapshot(), replica_, request);
  if (!page.ok()) {
    context_->host->ReportUnreadable(group_, replica_, page.status()).IgnoreError();
    EndRound(0, 0);
    return;
  }
  std::vector<DataPage::Entry> victims;
  CacheSpec spec;
  {
    const MutexLock lock(&mutex_);
    spec = spec_;
    if (round.surveys) {
      chooser_.Survey(round.from, *page);
    } else if (Leads() && BytesToFree() > 0) {
      victims = chooser_.Choose(*std::move(page), BytesToFree());
    }
    if (victims.empty()) {
      in_round_ = false;
      // A search for the few keys that may be evicted hurries only when writes depend on it.
      const bool hurries =
          round.surveys || !waiters_.empty() || figures_.size.bytes >= LimitOf(spec_);
      failed_rounds_ =
          std::min(failed_rounds_ + (round.surveys ? 0 : 1), kFailedRoundsMax - (hurries ? 1 : 0));
      Wake();
      return;
    }
    Histogram& idle_times = context_->idle_times.With({figures_.keyspace});
    const WallMicros now = context_->clock->WallNow();
    for (const DataPage::Entry& victim : victims) {
      const WallMicros idle = std::max<WallMicros>(now - chooser_.UsedAt(victim), 0);
      idle_times.Record(static_cast<uint64_t>(idle) / 1000);
    }
  }
  Evict(std::move(victims), spec);
}

void CachePartition::Evict(std::vector<DataPage::Entry> victims, const CacheSpec& spec) {
  uint64_t bytes = 0;
  std::vector<std::string> keys;
  internal::v1::Command command;
  for (DataPage::Entry& victim : victims) {
    bytes += victim.key.size() + victim.stored.value_bytes;
    if (spec.is_redis) {
      keys.push_back(std::move(victim.key));
      continue;
    }
    internal::v1::EvictCommand::Victim& named = *command.mutable_evict()->add_victims();
    named.set_key(std::move(victim.key));
    named.set_version(victim.stored.version.ToBytes());
    named.set_due_us(victim.stored.expiry_us);
  }
  const auto done = [self = shared_from_this(),
                     each = bytes / victims.size()](const absl::StatusOr<uint64_t>& removed) {
    self->EndRound(removed.value_or(0), removed.value_or(0) * each);
  };
  if (spec.is_redis) {
    context_->redis->Evict(group_, std::move(keys), spec.only_ttl, done);
    return;
  }
  context_->host->Write(group_, std::move(command),
                        {.deadline = context_->clock->Now() + kRoundTimeout},
                        [done](const absl::StatusOr<WriteAnswer>& answer) {
                          done(static_cast<uint64_t>(answer.ok() ? answer->result.number() : 0));
                        });
}

void CachePartition::EndRound(uint64_t keys, uint64_t bytes) {
  {
    const MutexLock lock(&mutex_);
    if (closed_) {
      return;
    }
    in_round_ = false;
    failed_rounds_ = keys == 0 ? std::min(failed_rounds_ + 1, kFailedRoundsMax) : 0;
    figures_.evictions += keys;
    context_->evictions.With({figures_.keyspace}).Add(keys);
    if (figures_.size.bytes >= LimitOf(spec_)) {
      credit_bytes_ = std::min<int64_t>(credit_bytes_, 0) + static_cast<int64_t>(bytes / 2);
    }
    if (!ClaimPump()) {
      return;
    }
  }
  PostPump();
}

}  // namespace quorate
