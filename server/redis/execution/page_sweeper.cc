#include "server/redis/execution/page_sweeper.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace quorate::redis {
namespace {

constexpr Duration kWalkInterval = std::chrono::seconds(1);

}  // namespace

void PageSweeper::Start(Executor* loop) {
  ticks_.StartAt(loop, parts_.clock->Now() + kWalkInterval,
                 [weak = weak_from_this()]() -> PeriodicTask::NextRun {
                   const auto self = weak.lock();
                   if (self == nullptr) {
                     return std::nullopt;
                   }
                   if (self->parts_.host->LedTerm(self->spec_.group) != 0) {
                     self->Walk(nullptr);
                   }
                   return self->parts_.clock->Now() + kWalkInterval;
                 });
}

void PageSweeper::Close() {
  is_closed_ = true;
  ticks_.Stop();
}

void PageSweeper::Suspect(std::vector<std::string> ids) {
  {
    const MutexLock lock(&mutex_);
    ids.resize(std::min(ids.size(), OrphanFinder::kSuspectsMax - wanted_.ids.size()));
    std::ranges::move(ids, std::back_inserter(wanted_.ids));
  }
  Wake();
}

void PageSweeper::Walk(RedisEvictor::Swept done) {
  {
    const MutexLock lock(&mutex_);
    wanted_.walks = true;
    if (done != nullptr) {
      wanted_.waiters.push_back(std::move(done));
    }
  }
  Wake();
}

void PageSweeper::Wake() {
  {
    const MutexLock lock(&mutex_);
    if (std::exchange(in_step_, true)) {
      return;
    }
  }
  // A step is short, and a full cache's writes must not wait behind KEYS.
  parts_.host->PostRead(spec_.group, /*slow=*/false, [self = shared_from_this()] { self->Step(); });
}

void PageSweeper::Step() {
  Wanted wanted;
  {
    const MutexLock lock(&mutex_);
    std::swap(wanted, wanted_);
  }
  std::ranges::move(wanted.waiters, std::back_inserter(waiters_));
  const uint64_t term = parts_.host->LedTerm(spec_.group);
  if (is_closed_ || term == 0) {
    EndStep(/*has_succeeded=*/false);
    return;
  }
  auto keys = finder_.NextBatch(term, std::move(wanted.ids), wanted.walks);
  if (!keys.ok()) {
    parts_.host->ReportUnreadable(spec_.group, spec_.self, keys.status()).IgnoreError();
  }
  if (!keys.ok() || keys->empty()) {
    EndStep(keys.ok());
    return;
  }
  const size_t count = keys->size();
  evictor_->Evict(spec_.group, *std::move(keys), /*only_with_ttl=*/false,
                  [self = shared_from_this(), count](const absl::StatusOr<uint64_t>& deleted) {
                    self->EndStep(deleted.value_or(0) == count);
                  });
}

void PageSweeper::EndStep(bool has_succeeded) {
  // On a full disk, a batch fails with the writes that share its entry, and then succeeds alone.
  // After a second failure it waits for a tick.
  bool goes_on = has_succeeded ? finder_.has_suspects() || finder_.is_finding() : !has_failed_;
  has_failed_ = !has_succeeded;
  if (has_failed_) {
    finder_.TakeBack();
  }
  if (has_failed_ || !finder_.has_suspects()) {
    for (RedisEvictor::Swept& done : std::exchange(waiters_, {})) {
      done(has_succeeded);
    }
  }
  {
    const MutexLock lock(&mutex_);
    in_step_ = false;
    goes_on |= wanted_.walks || !wanted_.ids.empty();
  }
  if (goes_on) {
    Wake();
  }
}

}  // namespace quorate::redis
