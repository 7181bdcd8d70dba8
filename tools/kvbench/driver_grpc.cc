#include "tools/kvbench/driver_grpc.h"

#include <grpcpp/alarm.h>

#include <array>
#include <atomic>
#include <deque>
#include <functional>
#include <optional>
#include <thread>

#include "common/burst.h"
#include "tools/kvbench/cpu_time.h"
#include "tools/kvbench/timetable.h"

namespace quorate::kvbench {
namespace {

using Clock = std::chrono::steady_clock;
using TimePoint = Clock::time_point;

constexpr std::chrono::milliseconds kPauseBeforeNextAttempt{10};
// Then an operation has failed, whatever the servers say.
constexpr std::chrono::seconds kAttemptsEnd{60};

// Wakes the loop when an operation is due. A thread, since gRPC's timers count in milliseconds,
// which would be taken for latency.
class Metronome final : public GrpcEvent {
 public:
  Metronome(grpc::CompletionQueue* queue, std::function<void()> beat)
      : queue_(queue), beat_(std::move(beat)) {}

  void Start(Timetable timetable) {
    thread_ = std::jthread([this, timetable](const std::stop_token& stop) mutable {
      while (!stop.stop_requested()) {
        std::this_thread::sleep_until(timetable.next());
        for (const TimePoint now = Clock::now(); timetable.TakeDue(now);) {
        }
        if (!ringing_.exchange(true)) {
          alarm_.Set(queue_, gpr_inf_past(GPR_CLOCK_MONOTONIC), static_cast<GrpcEvent*>(this));
        }
      }
    });
  }
  // Its last event may still be in the queue.
  void Stop() { thread_ = {}; }

 private:
  void Happened(bool /*ok*/) override {
    ringing_ = false;
    beat_();
  }

  grpc::CompletionQueue* const queue_;
  const std::function<void()> beat_;
  grpc::Alarm alarm_;
  std::atomic<bool> ringing_ = false;
  std::jthread thread_;
};

class RequestLoop {
 public:
  // Nothing: no more requests.
  using NextRequest = std::function<std::optional<Request>(TimePoint due)>;

  RequestLoop(Target* target, size_t clients, NextRequest next_request)
      : next_request_(std::move(next_request)), target_(target), slots_(clients) {
    target_->Open(&queue_);
    for (size_t i = 0; i < clients; ++i) {
      slots_[i].loop = this;
      idle_.push_back(&slots_[i]);
    }
  }
  ~RequestLoop() {
    metronome_.Stop();
    target_->Close(&queue_);
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }
  RequestLoop(const RequestLoop&) = delete;
  RequestLoop& operator=(const RequestLoop&) = delete;

  // Until no more requests come and all answers are there. `on_answer` is called with the time of
  // each answer before that answer counts.
  void Work(std::function<void(TimePoint)> on_answer);

  // Before Work. Without it, each answer makes the next request due.
  void SetRate(double rate) {
    timetable_.emplace(Clock::now(), rate);
    metronome_.Start(*timetable_);
  }
  // They are told of every write that is done. Null: nobody is.
  void SetWatchers(Watchers* watchers) { watchers_ = watchers; }
  // It is told of every request that has ended.
  void SetWorkload(Workload* workload) { workload_ = workload; }
  // See Options::deadline.
  void SetDeadline(std::optional<std::chrono::milliseconds> deadline) { deadline_ = deadline; }
  // Forgets what was counted.
  void Reset() { measured_ = Measurements(); }
  [[nodiscard]] Measurements& measured() { return measured_; }

 private:
  struct Slot final : GrpcEvent {
    void Happened(bool /*ok*/) override { loop->OnEvent(this); }
    RequestLoop* loop = nullptr;
    std::array<std::unique_ptr<Operation>, kRequestKinds> operations;  // made when first needed
    Operation* operation = nullptr;                                    // the one under way
    grpc::Alarm pause;
    bool pausing = false;
    Request request;
    TimePoint begin;
  };

  void Start(Slot* slot, const Request& request);
  void OnEvent(Slot* slot);
  void StartDue(TimePoint now);
  void OnAnswer(Slot* slot, TimePoint now);

  NextRequest next_request_;
  std::function<void(TimePoint)> on_answer_;
  Target* const target_;
  Watchers* watchers_ = nullptr;
  Workload* workload_ = nullptr;
  grpc::CompletionQueue queue_;
  std::vector<Slot> slots_;
  std::deque<Slot*> idle_;  // used in turns, and so are their connections
  bool ended_ = false;      // no more requests come
  std::optional<std::chrono::milliseconds> deadline_;
  std::optional<Timetable> timetable_;
  Metronome metronome_{&queue_, [this] { StartDue(Clock::now()); }};
  Measurements measured_;
};

void RequestLoop::Start(Slot* slot, const Request& request) {
  std::unique_ptr<Operation>& operation = slot->operations.at(static_cast<size_t>(request.kind));
  if (operation == nullptr) {
    operation = target_->NewOperation(request.kind, static_cast<size_t>(slot - slots_.data()));
  }
  slot->request = request;
  slot->operation = operation.get();
  operation->Start(request, /*repeated=*/false, &queue_, slot);
}

void RequestLoop::StartDue(TimePoint now) {
  const Burst burst;
  while (!idle_.empty() && !ended_) {
    const std::optional<TimePoint> due = timetable_ ? timetable_->TakeDue(now) : now;
    if (!due) {
      return;
    }
    const std::optional<Request> request = next_request_(*due);
    if (!request) {
      ended_ = true;
      return;
    }
    if (now - *due > kAttemptsEnd) {
      ended_ = true;
      ++measured_.failures;
      measured_.first_error = "the servers are a minute behind --rate";
      return;
    }
    // A generator that has fallen behind would otherwise send only requests without any time left.
    if (deadline_ && now - *due > *deadline_ / 4) {
      ++measured_.failures;
      continue;
    }
    Slot* const slot = idle_.front();
    idle_.pop_front();
    slot->begin = *due;
    Start(slot, *request);
  }
}

void RequestLoop::OnAnswer(Slot* slot, TimePoint now) {
  Outcome outcome = slot->operation->End();
  if (outcome != Outcome::kDone && measured_.first_error.empty()) {
    measured_.first_error = slot->operation->error();
  }
  const auto pause = outcome == Outcome::kTryAgain
                         ? std::max(kPauseBeforeNextAttempt, slot->operation->retry_delay())
                         : std::chrono::milliseconds(0);
  if (deadline_ && now + pause - slot->begin > *deadline_) {
    outcome = Outcome::kFailed;
  }
  if (outcome == Outcome::kTryAgain && now - slot->begin < kAttemptsEnd) {
    ++measured_.attempts_again;
    slot->pausing = true;
    slot->pause.Set(&queue_, std::chrono::system_clock::now() + pause,
                    static_cast<GrpcEvent*>(slot));
    return;
  }
  const Request& request = slot->request;
  if (outcome == Outcome::kConflict && now - slot->begin < kAttemptsEnd) {
    ++measured_.attempts_again;
    Start(slot, AfterConflict(request));
    return;
  }
  if (outcome == Outcome::kDone && request.kind == RequestKind::kGet &&
      (request.then_put || request.is_transfer)) {
    Start(slot, AfterGet(request, slot->operation->version()));
    return;
  }
  if (workload_ != nullptr) {
    workload_->Ended(request);
  }
  if (outcome == Outcome::kDone) {
    measured_.latencies.Record(now - slot->begin);
    if (watchers_ != nullptr) {
      watchers_->Acknowledged(slot->operation->version(), now);
    }
  } else {
    ++measured_.failures;
  }
  idle_.push_back(slot);
  StartDue(now);
}

void RequestLoop::OnEvent(Slot* slot) {
  if (slot->pausing) {
    slot->pausing = false;
    slot->operation->Start(slot->request, /*repeated=*/true, &queue_, slot);
    return;
  }
  const TimePoint now = Clock::now();
  on_answer_(now);
  OnAnswer(slot, now);
}

void RequestLoop::Work(std::function<void(TimePoint)> on_answer) {
  on_answer_ = std::move(on_answer);
  StartDue(Clock::now());
  while ((!ended_ || idle_.size() < slots_.size()) && client::HandleNextEvents(&queue_)) {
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
  void FillDifference(const Meter& begin, Measurements* measured) const {
    measured->seconds = SecondsOf(at - begin.at);
    measured->client_cpu_seconds = client - begin.client;
    measured->server_cpu_seconds = servers - begin.servers;
    measured->server_memory_bytes = memory;
  }
  TimePoint at;
  double client;
  double servers;
  int64_t memory;
};

}  // namespace

Measurements Run(const Options& options, Target* target, Watchers* watchers) {
  Workload workload(options, std::bind_front(&Target::AreApart, target));
  TimePoint counted_to;
  RequestLoop loop(target, options.clients, [&](TimePoint due) {
    return due < counted_to ? std::optional(workload.Next()) : std::nullopt;
  });
  // The time starts only now, since opening the streams waits for a server that is down.
  const TimePoint counted_from = Clock::now() + options.warm_up;
  counted_to = counted_from + options.duration;
  loop.SetWorkload(&workload);
  loop.SetWatchers(watchers);
  loop.SetDeadline(options.deadline);
  if (options.rate > 0) {
    loop.SetRate(options.rate);
  }
  std::optional<Meter> begin;
  std::optional<Measurements> counted;
  const auto finish = [&] {
    Meter(options).FillDifference(*begin, &loop.measured());
    if (watchers != nullptr) {
      loop.measured().watched = watchers->measured();
    }
    counted = loop.measured();
  };
  loop.Work([&](TimePoint now) {
    if (!begin && now >= counted_from) {
      loop.Reset();
      if (watchers != nullptr) {
        watchers->BeginCounting();
      }
      begin.emplace(options);
    }
    // An open loop counts all that was due, however late: a standstill at the end must show.
    if (begin && !counted && now >= counted_to && options.rate == 0) {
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

Measurements Load(const Options& options, Target* target) {
  size_t next = 0;
  const RequestKind kind =
      options.operation == OperationKind::kIncrement ? RequestKind::kIncrement : RequestKind::kPut;
  RequestLoop loop(target, options.clients, [&](TimePoint) {
    return next < options.keys ? std::optional(Request{kind, next++}) : std::nullopt;
  });
  const Meter begin(options);
  loop.Work([](TimePoint) {});
  Meter(options).FillDifference(begin, &loop.measured());
  return loop.measured();
}

}  // namespace quorate::kvbench
