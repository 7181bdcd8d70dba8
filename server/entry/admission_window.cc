#include "server/entry/admission_window.h"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

#include "common/burst.h"
#include "common/routing_key.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/entry/admission.h"

namespace quorate {
namespace {

using std::chrono::milliseconds;

// A share starts here, and grows to twice what some account uses.
constexpr size_t kShareBytesFirst = size_t{4} << 20;
constexpr size_t kShareBytesMin = size_t{48} << 10;
// The keyspaces divide at least this much recent work, since a node also works as a follower.
constexpr size_t kRecentBytesMin = size_t{2} << 20;
// Bulk work rests at most this many times as long as its last request took.
constexpr size_t kRestsPerRequestMax = 4;
constexpr Duration kRestMax = milliseconds(2000);
// The retry delay grows by this for each refusal per admitted request.
constexpr size_t kRetryDelayStepMs = 800;
constexpr size_t kRetryDelayMsMin = 50;
constexpr size_t kRetryDelayMsMax = 2500;
// To read and refuse a flood of calls takes much of the node. So it counts as this much work in
// flight, and its retries wait a step longer for each generation that it lasts.
constexpr size_t kFloodBytes = size_t{40} << 10;
constexpr size_t kFloodRefusedBytesMin = size_t{512} << 10;
constexpr size_t kFloodDelayStepMs = 2500;
constexpr int kFloodGenerationsMax = 3;
constexpr Duration kPressedFor = milliseconds(2000);
constexpr Duration kUndisturbedAfter = milliseconds(10000);
// Bulk work that disturbs nobody may take this long before it is held back.
constexpr Duration kBulkLatencyTarget = milliseconds(200);
// A request that is some generations old stops counting: it waits for a lock or a lost majority.
constexpr Duration kGenerationTime = milliseconds(500);
constexpr size_t kBytesPerGeneration = size_t{2} << 20;  // a larger request takes longer
constexpr Duration kWaitCheckInterval = milliseconds(20);

// Once the oldest request has waited for half of this, new ones are refused at once.
Duration WaitMaxOf(AdmissionWindow::Kind kind) {
  return milliseconds(kind == AdmissionWindow::Kind::kBulk ? 1500 : 300);
}

std::string NameOfKind(AdmissionWindow::Kind kind) {
  return kind == AdmissionWindow::Kind::kBulk ? "bulk" : "small";
}

absl::Status StoppedBeforeAdmission() {
  return MakeError(kv::v1::REASON_SHUTTING_DOWN, kv::v1::OUTCOME_NOT_DONE, "the node is stopping");
}

}  // namespace

AdmissionWindow::AdmissionWindow(const Runtime& runtime)
    : clock_(runtime.clock),
      loop_(runtime.requests != nullptr ? runtime.requests : runtime.workers[0]),
      pressure_(runtime.pressure),
      metrics_(runtime.metrics),
      delayed_(metrics_->CounterFamily(
          {.name = "quorate_admission_delayed_total",
           .help = "Requests that waited because their keyspace had used its share.",
           .labels = {"keyspace", "work"}})),
      refused_(metrics_->CounterFamily(
          {.name = "quorate_admission_refused_total",
           .help = "Requests refused because their keyspace had used its share for too long.",
           .labels = {"keyspace", "work"}})),
      random_(runtime.seed),
      small_{.bytes = kShareBytesFirst},
      bulk_{.bytes = kShareBytesFirst} {
  collectors_.push_back(metrics_->AddCollector(
      {.name = "quorate_admission_share_bytes",
       .help = "The work that one keyspace may have in flight.",
       .labels = {"work"}},
      "gauge", [this] {
        const MutexLock lock(&mutex_);
        return std::vector<Sample>{{{"small"}, static_cast<double>(small_.bytes)},
                                   {{"bulk"}, static_cast<double>(bulk_.bytes)}};
      }));
}

const std::shared_ptr<AdmissionWindow::Account>& AdmissionWindow::AccountOf(
    const Request& request) {
  auto found = accounts_.find(request.keyspace);
  if (found == accounts_.end()) {
    found = accounts_.emplace(request.keyspace, Accounts()).first;
  }
  auto& account =
      found->second[(2 * static_cast<size_t>(request.kind)) + (request.forwarded ? 1 : 0)];
  if (account == nullptr) {
    account = std::make_shared<Account>();
    account->keyspace = request.keyspace;
    account->kind = request.kind;
  }
  return account;
}

size_t AdmissionWindow::ShareUsedBy(const Account& account) const {
  const bool floods_others = account.flood_generations > 0 && accounts_.size() > 1;
  return account.inflight + (floods_others ? kFloodBytes : 0);
}

bool AdmissionWindow::Fits(const Account& account, size_t cost, MonotonicTime now) {
  if (now >= account.rests_until &&
      (account.inflight == 0 || ShareUsedBy(account) + cost <= ShareOf(account).bytes)) {
    return true;
  }
  // It has much in flight only because others have slowed the node down.
  return account.admitted_lately + account.refused_lately + cost <=
         std::max(admitted_lately_, kRecentBytesMin) / (accounts_.size() + 1);
}

bool AdmissionWindow::IsBesideHotKey(const Account& account, const Request& request) {
  if (!request.routing_hash || request.kind == Kind::kBulk) {
    return false;
  }
  const auto& asked = account.asked_lately;
  const size_t hottest = std::ranges::max(asked);
  const size_t others = std::reduce(asked.begin(), asked.end()) - hottest;
  return asked[PartitionOfHash(*request.routing_hash, kHashRanges)] < hottest &&
         2 * others <= std::min(hottest, account.admitted_lately);
}

AdmissionWindow::Slot AdmissionWindow::Take(const std::shared_ptr<Account>& account, size_t cost,
                                            MonotonicTime now) {
  const uint64_t lapses_in =
      generation_ + (account->kind == Kind::kBulk
                         ? std::min(4 + (cost / kBytesPerGeneration), kGenerationsMax)
                         : 2);
  account->by_generation[lapses_in % kGenerationsMax] += cost;
  account->inflight += cost;
  account->admitted_lately += cost;
  admitted_lately_ += cost;
  Share& share = ShareOf(*account);
  share.peak_bytes = std::max(share.peak_bytes, ShareUsedBy(*account));
  return {.account = account, .cost = cost, .lapses_in = lapses_in, .taken = now};
}

absl::Status AdmissionWindow::Refuse(Account* account, size_t cost, Duration time_left) {
  if (account->refused == nullptr) {
    account->refused = &refused_.With({account->keyspace, NameOfKind(account->kind)});
  }
  account->refused->Add();
  account->refused_lately += cost;
  const bool floods = account->flood_generations > 0;
  // Clients that were refused together must not return together.
  const size_t spread_ms =
      floods
          ? 2 * kFloodDelayStepMs
          : std::clamp(kRetryDelayStepMs * account->refused_lately / (account->admitted_lately + 1),
                       kRetryDelayMsMin, kRetryDelayMsMax);
  const size_t least_ms = floods ? kFloodDelayStepMs * account->flood_generations
                                 : (spread_ms / 2) + ResendDelayMs(cost);
  // The libraries add up to half of the delay, and must still have time for the retry.
  const Duration delay_max =
      account->kind == Kind::kLock
          ? milliseconds(kRetryDelayMsMin)
          : std::max<Duration>(time_left / 10 * (floods ? 6 : 5), milliseconds(1));
  const auto delay =
      std::min<Duration>(milliseconds(least_ms + UniformBelow(random_, spread_ms)), delay_max);
  return RefusalToRetry(
      kv::v1::REASON_QUEUE_FULL, static_cast<uint32_t>(delay / milliseconds(1)),
      fmt::format("the node is overloaded, and keyspace {} has used its share", account->keyspace));
}

std::optional<absl::StatusOr<AdmissionWindow::Slot>> AdmissionWindow::TryEnter(
    const Request& request) {
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  Adjust(now);
  const std::shared_ptr<Account>& account = AccountOf(request);
  if (request.routing_hash) {
    account->asked_lately[PartitionOfHash(*request.routing_hash, kHashRanges)] += request.cost;
  }
  const bool is_first = account->waiting.empty();
  if ((is_first && request.kind != Kind::kBulk && Fits(*account, request.cost, now)) ||
      IsBesideHotKey(*account, request)) {
    return Take(account, request.cost, now);
  }
  if (!is_first && now < ShareOf(*account).pressed_until && !request.continues &&
      !Fits(*account, request.cost, now) &&
      now - account->waiting.front().since > WaitMaxOf(request.kind) / 2) {
    return Refuse(account.get(), request.cost, request.deadline - now);
  }
  return std::nullopt;
}

void AdmissionWindow::Wait(const Request& request, Callback<Slot> start) {
  const MonotonicTime now = clock_->Now();
  // The request keeps half of its time for being served.
  const MonotonicTime until = now + std::min(WaitMaxOf(request.kind), (request.deadline - now) / 2);
  Waiting waiting{.cost = request.cost,
                  .since = now,
                  .until = until,
                  .deadline = request.deadline,
                  .continues = request.continues,
                  .start = std::move(start)};
  if (!Enqueue(request, &waiting)) {
    waiting.start(StoppedBeforeAdmission());
  }
}

bool AdmissionWindow::Enqueue(const Request& request, Waiting* waiting) {
  const MutexLock lock(&mutex_);
  if (stopped_) {
    return false;
  }
  const std::shared_ptr<Account>& account = AccountOf(request);
  if (!account->waiting.empty() || !Fits(*account, request.cost, waiting->since)) {
    if (account->delayed == nullptr) {
      account->delayed = &delayed_.With({account->keyspace, NameOfKind(account->kind)});
    }
    account->delayed->Add();
  }
  if (account->waiting.empty()) {
    with_waiting_.push_back(account);
    ScheduleStart();
  }
  account->waiting.push_back(std::move(*waiting));
  return true;
}

void AdmissionWindow::Leave(const Slot& slot, bool served) {
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  Account& account = *slot.account;
  if (generation_ < slot.lapses_in) {
    account.inflight -= slot.cost;
    account.by_generation[slot.lapses_in % kGenerationsMax] -= slot.cost;
  }
  if (!account.waiting.empty()) {
    ScheduleStart();
  }
  if (!served) {
    return;
  }
  Share& share = ShareOf(account);
  share.latency_sum += now - slot.taken;
  ++share.finished;
  if (account.kind == Kind::kBulk && now < delays_until_ && slot.cost > share.bytes) {
    const auto rests =
        static_cast<int>(std::min((slot.cost / share.bytes) - 1, kRestsPerRequestMax));
    account.rests_until =
        std::max(account.rests_until, now + std::min(rests * (now - slot.taken), kRestMax));
  }
}

void AdmissionWindow::Stop() {
  {
    const MutexLock lock(&mutex_);
    stopped_ = true;
  }
  StartWaiting(/*on_timer=*/true);
}

// A thread that never sleeps is no problem as long as requests are answered quickly.
bool AdmissionWindow::Share::IsLate(const Pressure::State& state, Duration target) const {
  return state.overloaded &&
         (latency_sum >= target * finished || state.overloaded == Pressure::Queue::kCompaction);
}

void AdmissionWindow::Share::Resize(bool shrinks, size_t thirds_kept, MonotonicTime now) {
  size_t next = std::max(kShareBytesFirst, std::min(2 * bytes, 2 * peak_bytes));
  if (peak_bytes == 0) {  // nothing has started, so nothing was learned
    next = now < pressed_until ? bytes : next;
  } else if (shrinks) {
    next = std::max(kShareBytesMin, std::min(bytes, peak_bytes) / 3 * thirds_kept);
  } else if (now < pressed_until) {
    next = bytes + (peak_bytes > bytes / 2 ? bytes / 16 : 0);
  } else {
    next = std::min(next, 2 * bytes);
  }
  const bool is_pressed = shrinks && (peak_bytes > 0 || now < pressed_until);
  *this = {.bytes = next,
           .pressed_until = is_pressed ? now + kPressedFor : pressed_until,
           .has_shrunk = shrinks};
}

void AdmissionWindow::ResizeBulkShare(const Pressure::State& state, MonotonicTime now) {
  const bool delays = state.SlowsBulkWork();
  const bool rests = bulk_.peak_bytes == 0 && now < delays_until_;
  const size_t before = bulk_.bytes;
  // Bulk work that goes on delaying small requests must yield within half a second.
  const size_t thirds_kept = delays && bulk_.has_shrunk ? 1 : 2;
  bulk_.Resize(delays || bulk_.IsLate(state, kBulkLatencyTarget), thirds_kept, now);
  if (rests) {
    bulk_.bytes = before;
  }
  if (!delays) {
    return;
  }
  // A share that grew while it disturbed nobody says nothing of what small requests can bear.
  // It starts again, and doubles unless the delay goes on.
  if (now - delays_until_ > kUndisturbedAfter && now < bulk_.pressed_until) {
    bulk_ = {.bytes = kShareBytesMin};
  }
  delays_until_ = now + kPressedFor;
}

void AdmissionWindow::Adjust(MonotonicTime now) {
  if (now - adjusted_at_ < Pressure::kInterval) {
    return;
  }
  if (small_.peak_bytes > 0) {
    pressure_->NoteSmallRequests(adjusted_at_);
  }
  adjusted_at_ = now;
  for (const std::shared_ptr<Account>& account : with_waiting_) {
    ShareOf(*account).peak_bytes = std::max(ShareOf(*account).peak_bytes, ShareUsedBy(*account));
  }
  const Pressure::State state = pressure_->Update(now);
  ResizeBulkShare(state, now);
  small_.Resize(small_.IsLate(state, Pressure::kTarget), /*thirds_kept=*/2, now);
  if (now - generation_began_ >= kGenerationTime) {
    generation_began_ = now;
    NextGeneration();
  }
}

void AdmissionWindow::NextGeneration() {
  admitted_lately_ /= 2;
  std::erase_if(accounts_, [generation = ++generation_](const auto& each) {
    bool is_unused = true;
    for (const std::shared_ptr<Account>& account : each.second) {
      if (account != nullptr) {
        account->inflight -= std::exchange(account->by_generation[generation % kGenerationsMax], 0);
        const bool floods = (account->kind == Kind::kSmall || account->kind == Kind::kPipeline) &&
                            account->refused_lately > 2 * account->admitted_lately &&
                            account->refused_lately > kFloodRefusedBytesMin;
        account->flood_generations =
            floods ? std::min(account->flood_generations + 1, kFloodGenerationsMax) : 0;
        account->admitted_lately /= 2;
        account->refused_lately /= 2;
        std::ranges::for_each(account->asked_lately, [](size_t& cost) { cost /= 2; });
        is_unused = is_unused && account->inflight == 0 && account->waiting.empty() &&
                    account->admitted_lately + account->refused_lately < kShareBytesMin;
      }
    }
    return is_unused;
  });
}

void AdmissionWindow::ScheduleStart() {
  if (!std::exchange(start_scheduled_, true)) {
    loop_->Post([this] { StartWaiting(/*on_timer=*/false); });
  }
}

void AdmissionWindow::Decide(const std::shared_ptr<Account>& account, bool on_timer,
                             MonotonicTime now, Decided* decided) {
  std::deque<Waiting>& waiting = account->waiting;
  for (; !stopped_ && !waiting.empty() && Fits(*account, waiting.front().cost, now);
       waiting.pop_front()) {
    decided->emplace_back(std::move(waiting.front().start),
                          Take(account, waiting.front().cost, now));
  }
  if (!on_timer) {
    return;
  }
  for (Waiting& each : std::exchange(waiting, {})) {
    if (stopped_) {
      decided->emplace_back(std::move(each.start), StoppedBeforeAdmission());
    } else if (each.until > now + kWaitCheckInterval) {
      waiting.push_back(std::move(each));
    } else if (now < ShareOf(*account).pressed_until && !each.continues) {
      decided->emplace_back(std::move(each.start),
                            Refuse(account.get(), each.cost, each.deadline - now));
    } else {
      decided->emplace_back(std::move(each.start), Take(account, each.cost, now));
    }
  }
}

void AdmissionWindow::StartWaiting(bool on_timer) {
  const MonotonicTime now = clock_->Now();
  Decided decided;
  {
    const MutexLock lock(&mutex_);
    (on_timer ? timer_set_ : start_scheduled_) = false;
    Adjust(now);
    for (const std::shared_ptr<Account>& account : with_waiting_) {
      Decide(account, on_timer, now, &decided);
    }
    std::erase_if(with_waiting_, [](const auto& account) { return account->waiting.empty(); });
    if (!with_waiting_.empty() && !std::exchange(timer_set_, true)) {
      loop_->PostAt(now + kWaitCheckInterval, [this] { StartWaiting(/*on_timer=*/true); });
    }
  }
  const Burst burst;  // what is forwarded or answered at once leaves together
  for (auto& [start, slot] : decided) {
    std::exchange(start, nullptr)(std::move(slot));
  }
}

}  // namespace quorate
