#include "tools/kvbench/driver_grpc.h"

#include <grpcpp/alarm.h>

#include <functional>
#include <optional>
#include <random>

#include "server/runtime/burst.h"
#include "tools/kvbench/cpu_time.h"

namespace quorate::kvbench {
namespace {

using Clock = std::chrono::steady_clock;
using TimePoint = Clock::time_point;

constexpr std::chrono::milliseconds kPauseBeforeNextAttempt{10};
// Then an operation has failed, whatever the servers say.
constexpr std::chrono::seconds kAttemptsEnd{60};

class ClosedLoop {
 public:
  // Nothing: no more requests.
  using NextKey = std::function<std::optional<size_t>(TimePoint now)>;

  ClosedLoop(Target* target, OperationKind kind, size_t clients, NextKey next_key)
      : next_key_(std::move(next_key)), target_(target), slots_(clients) {
    target_->Open(&queue_);
    for (size_t i = 0; i < clients; ++i) {
      slots_[i].loop = this;
      slots_[i].operation = target->NewOperation(kind, i);
    }
  }
  ~ClosedLoop() {
    target_->Close(&queue_);
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }
  ClosedLoop(const ClosedLoop&) = delete;
  ClosedLoop& operator=(const ClosedLoop&) = delete;

  // Until no more requests come and all answers are there. `on_answer` is called with the time of
  // each answer before that answer counts.
  void Work(std::function<void(TimePoint)> on_answer);

  // They are told of every write that is done. Null: nobody is.
  void SetWatchers(Watchers* watchers) { watchers_ = watchers; }
  // Forgets what was counted.
  void Reset() { figures_ = Figures(); }
  [[nodiscard]] Figures& figures() { return figures_; }

 private:
  struct Slot final : GrpcEvent {
    void Happened(bool /*ok*/) override { loop->OnEvent(this); }
    ClosedLoop* loop = nullptr;
    std::unique_ptr<Operation> operation;
    grpc::Alarm pause;
    bool pausing = false;
    size_t key = 0;
    TimePoint begin;
  };

  void OnEvent(Slot* slot);
  void StartNext(Slot* slot, TimePoint now);
  void OnAnswer(Slot* slot, TimePoint now);

  NextKey next_key_;
  std::function<void(TimePoint)> on_answer_;
  Target* const target_;
  Watchers* watchers_ = nullptr;
  grpc::CompletionQueue queue_;
  std::vector<Slot> slots_;
  size_t busy_ = 0;
  Figures figures_;
};

void ClosedLoop::StartNext(Slot* slot, TimePoint now) {
  const auto key = next_key_(now);
  if (!key) {
    return;
  }
  ++busy_;
  slot->key = *key;
  slot->begin = now;
  slot->operation->Start(slot->key, /*repeated=*/false, &queue_, slot);
}

void ClosedLoop::OnAnswer(Slot* slot, TimePoint now) {
  Outcome outcome = slot->operation->End();
  if (outcome != Outcome::kDone && figures_.first_error.empty()) {
    figures_.first_error = slot->operation->error();
  }
  if (outcome == Outcome::kTryAgain && now - slot->begin < kAttemptsEnd) {
    ++figures_.attempts_again;
    slot->pausing = true;
    slot->pause.Set(&queue_, std::chrono::system_clock::now() + kPauseBeforeNextAttempt,
                    static_cast<GrpcEvent*>(slot));
    return;
  }
  if (outcome == Outcome::kDone) {
    figures_.latencies.Record(now - slot->begin);
    if (watchers_ != nullptr) {
      watchers_->Acknowledged(slot->operation->version(), now);
    }
  } else {
    ++figures_.failures;
  }
  --busy_;
  StartNext(slot, now);
}

void ClosedLoop::OnEvent(Slot* slot) {
  if (slot->pausing) {
    slot->pausing = false;
    slot->operation->Start(slot->key, /*repeated=*/true, &queue_, slot);
    return;
  }
  const TimePoint now = Clock::now();
  on_answer_(now);
  OnAnswer(slot, now);
}

void ClosedLoop::Work(std::function<void(TimePoint)> on_answer) {
  on_answer_ = std::move(on_answer);
  {
    const Burst burst;
    for (Slot& slot : slots_) {
      StartNext(&slot, Clock::now());
    }
  }
  void* tag = nullptr;
  bool ok = false;
  while (busy_ != 0 && queue_.Next(&tag, &ok)) {
    static_cast<GrpcEvent*>(tag)->Happened(ok);
  }
}

double SecondsOf(Clock::duration duration) {
  return std::chrono::duration<double>(duration).count();
}

// What has been used up at a moment.
struct Meter {
  explicit Meter(const Options& options)
      : at(Clock::now()),
        client(OwnCpuSeconds()),
        servers(CpuSecondsOf(options.server_pids)),
        memory(ResidentBytesOf(options.server_pids)) {}
  void FillDifference(const Meter& begin, Figures* figures) const {
    figures->seconds = SecondsOf(at - begin.at);
    figures->client_cpu_seconds = client - begin.client;
    figures->server_cpu_seconds = servers - begin.servers;
    figures->server_memory_bytes = memory;
  }
  TimePoint at;
  double client;
  double servers;
  int64_t memory;
};

}  // namespace

Figures Run(const Options& options, Target* target, Watchers* watchers) {
  std::mt19937_64 random(options.seed);
  std::uniform_int_distribution<size_t> keys(0, options.keys - 1);
  const TimePoint counted_from = Clock::now() + options.warm_up;
  const TimePoint counted_to = counted_from + options.duration;
  ClosedLoop loop(target, options.operation, options.clients,
                  [&](TimePoint now) -> std::optional<size_t> {
                    return now < counted_to ? std::optional(keys(random)) : std::nullopt;
                  });
  loop.SetWatchers(watchers);
  std::optional<Meter> begin;
  std::optional<Figures> counted;
  const auto finish = [&] {
    Meter(options).FillDifference(*begin, &loop.figures());
    if (watchers != nullptr) {
      loop.figures().watched = watchers->figures();
    }
    counted = loop.figures();
  };
  loop.Work([&](TimePoint now) {
    if (!begin && now >= counted_from) {
      loop.Reset();
      if (watchers != nullptr) {
        watchers->BeginCounting();
      }
      begin.emplace(options);
    }
    if (begin && !counted && now >= counted_to) {
      finish();
    }
  });
  // The end was reached with the last answer.
  if (!begin) {
    begin.emplace(options);
  }
  if (!counted) {
    finish();
  }
  return *counted;
}

Figures Load(const Options& options, Target* target) {
  size_t next = 0;
  ClosedLoop loop(target, OperationKind::kPut, options.clients,
                  [&](TimePoint) -> std::optional<size_t> {
                    return next < options.keys ? std::optional(next++) : std::nullopt;
                  });
  const Meter begin(options);
  loop.Work([](TimePoint) {});
  Meter(options).FillDifference(begin, &loop.figures());
  return loop.figures();
}

}  // namespace quorate::kvbench
