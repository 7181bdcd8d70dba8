#include "tests/sim/sim_runtime.h"

#include "common/check.h"

namespace quorate::sim {

using std::chrono::microseconds;

SimRuntime::SimRuntime(SimScheduler* scheduler, SimNetwork* network,
                       const SimRuntimeOptions& options)
    : scheduler_(scheduler),
      network_(network),
      options_(options),
      clock_(scheduler, options.boot_offset),
      disk_(scheduler, &clock_, options.node) {
  disk_.MakeDurableDirectory(options_.data_directory);
  StartLife();
}

SimRuntime::~SimRuntime() { network_->Stop(options_.address); }

SimExecutor* SimRuntime::AddLoop(Life& life, const char* label, Duration cost_min,
                                 Duration cost_max) {
  life.loops.push_back(std::make_unique<SimExecutor>(
      scheduler_, &clock_,
      SimExecutorOptions{.node = options_.node,
                         .label = label,
                         .name = label + std::to_string(life.loops.size()),
                         .cost_min = cost_min,
                         .cost_max = cost_max}));
  return life.loops.back().get();
}

void SimRuntime::StartLife() {
  network_->Start(options_.address, options_.node);
  auto life = std::make_unique<Life>();
  Runtime& runtime = life->runtime;
  for (size_t i = 0; i < options_.threads.workers; ++i) {
    runtime.workers.push_back(AddLoop(*life, "worker", microseconds(1), microseconds(20)));
  }
  runtime.log_writer = AddLoop(*life, "log_writer", microseconds(30), microseconds(70));
  for (size_t i = 0; i < options_.threads.apply_loops; ++i) {
    runtime.apply.push_back(AddLoop(*life, "apply", microseconds(5), microseconds(200)));
  }
  life->env = std::make_unique<SimEnv>(scheduler_, &clock_, &disk_, options_.node);
  life->port = std::make_unique<SimNetwork::Port>(network_, options_.address);
  runtime.clock = &clock_;
  runtime.background = AddLoop(*life, "background", microseconds(10), microseconds(2000));
  for (size_t i = 0; i < options_.threads.readers; ++i) {
    runtime.readers.push_back(AddLoop(*life, "reader", microseconds(5), microseconds(500)));
  }
  runtime.redis.push_back(AddLoop(*life, "redis", microseconds(5), microseconds(500)));
  runtime.network = life->port.get();
  runtime.env = life->env.get();
  runtime.boot_id = std::to_string(options_.node) + "." + std::to_string(boots_);
  runtime.seed = scheduler_->RandomFor("process", options_.node, scheduler_->Now()).Next();
  lives_.push_back(std::move(life));
}

void SimRuntime::Silence() {
  network_->Stop(options_.address);
  lives_.back()->env->Kill();
  for (const auto& loop : lives_.back()->loops) {
    loop->Kill();
  }
}

void SimRuntime::Crash(CrashKind kind) {
  QUORATE_CHECK(!crashed_);
  // The disk first: what the dropped tasks held may try to write as it dies.
  disk_.Crash(kind);
  if (kind != CrashKind::kProcess) {
    ++boots_;
  }
  crashed_ = true;
  crash_pending_ = false;
  paused_ = false;
  stalled_until_ = {};
  clock_.Thaw();
  Silence();
  for (const auto& loop : lives_.back()->loops) {
    loop->DropWork();
  }
}

size_t SimRuntime::timers() const {
  size_t sum = 0;
  for (const auto& loop : lives_.back()->loops) {
    sum += loop->timers();
  }
  return sum;
}

void SimRuntime::RunLoopsAtOnce() {
  scheduler_->TakeNoMore();
  for (const auto& loop : lives_.back()->loops) {
    loop->RunAtOnce();
  }
}

void SimRuntime::Restart() {
  QUORATE_CHECK(crashed_);
  crashed_ = false;
  StartLife();
}

void SimRuntime::Pause() {
  if (crashed_ || paused_) {
    return;
  }
  paused_ = true;
  network_->Pause(options_.address);
  lives_.back()->env->Pause();
  for (const auto& loop : lives_.back()->loops) {
    loop->Pause();
  }
}

void SimRuntime::Resume() {
  if (!paused_ || scheduler_->Now() < stalled_until_) {
    return;
  }
  paused_ = false;
  network_->Resume(options_.address);
  lives_.back()->env->Resume();
  for (const auto& loop : lives_.back()->loops) {
    loop->Resume();
  }
}

void SimRuntime::ArmStallAtReading(uint64_t readings, Duration duration) {
  clock_.ArmReading(readings, [this, duration] { Stall(duration); });
}

void SimRuntime::ArmStallAtSync(uint64_t syncs, Duration duration) {
  disk_.ArmSync(syncs, [this, duration] { Stall(duration); });
}

void SimRuntime::Stall(Duration duration) {
  // Whoever looks from outside, in an event of another, does not stop the process.
  if (crashed_ || crash_pending_ || paused_ || scheduler_->last().node != options_.node) {
    return;
  }
  ++stalls_;
  clock_.PassWithinEvent(duration);
  PauseFor(duration);
}

void SimRuntime::Freeze(Duration duration) {
  QUORATE_CHECK(!crashed_ && !paused_);
  clock_.Freeze(duration);
  PauseFor(duration);
}

void SimRuntime::PauseFor(Duration duration) {
  stalled_until_ = scheduler_->Now() + duration;
  Pause();
  scheduler_->At(stalled_until_, "stall/end", options_.node, [this, life = lives_.size()] {
    if (life == lives_.size() && !crashed_) {
      Resume();
    }
  });
}

void SimRuntime::ArmCrashAtDiskOperation(uint64_t operations) {
  disk_.ArmCrash(operations, [this] { BeginCrash(); });
}

void SimRuntime::ArmCrashAtSend(uint64_t messages) {
  network_->ArmSend(options_.address, messages, [this] { BeginCrash(); });
}

void SimRuntime::Disarm() {
  disk_.FailSyncs(0);
  disk_.DisarmCrash();
  disk_.ArmSync(0, nullptr);
  clock_.ArmReading(0, nullptr);
  network_->ArmSend(options_.address, 0, nullptr);
}

void SimRuntime::BeginCrash() {
  crash_pending_ = true;
  disk_.Freeze();
  Silence();
}

}  // namespace quorate::sim
