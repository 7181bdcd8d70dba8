#include "server/runtime/production_runtime.h"

#include <fmt/format.h>
#include <rocksdb/env.h>

#include <algorithm>

#include "common/random.h"
#include "server/runtime/proc_file.h"

namespace quorate {

ProductionRuntime::ProductionRuntime(const ProductionRuntimeOptions& options)
    : log_writer_("log_writer", &clock_, EventLoop::Kind::kLending),
      apply_("apply", &clock_, EventLoop::Kind::kLending),
      background_("background", &clock_),
      watches_("watches", &clock_) {
  // Several workers should run in parallel, and one thread that visited them all would prevent it.
  const EventLoop::Kind kind =
      options.workers <= 1 ? EventLoop::Kind::kTakingVisits : EventLoop::Kind::kPlain;
  for (size_t i = 0; i < std::max<size_t>(options.workers, 1); ++i) {
    workers_.push_back(std::make_unique<EventLoop>(fmt::format("worker_{}", i), &clock_, kind));
    runtime_.workers.push_back(workers_.back().get());
  }
  runtime_.clock = &clock_;
  runtime_.log_writer = &log_writer_;
  runtime_.apply = &apply_;
  runtime_.background = &background_;
  runtime_.watches = &watches_;
  runtime_.env = rocksdb::Env::Default();
  runtime_.boot_id = ReadProcFile("/proc/sys/kernel/random/boot_id");
  if (runtime_.boot_id.ends_with('\n')) {
    runtime_.boot_id.pop_back();
  }
  runtime_.seed = KernelSeed();
}

ProductionRuntime::~ProductionRuntime() { Stop(); }

void ProductionRuntime::Stop() {
  // Workers feed the blocking loops, so they go first and their last work is still done.
  for (auto& worker : workers_) {
    worker->Stop();
  }
  log_writer_.Stop();
  apply_.Stop();
  background_.Stop();
  watches_.Stop();
}

}  // namespace quorate
