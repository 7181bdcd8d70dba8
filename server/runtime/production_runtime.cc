#include "server/runtime/production_runtime.h"

#include <fmt/format.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <utility>

#include "common/random.h"
#include "server/runtime/proc_file.h"
#include "server/runtime/process_memory.h"

namespace quorate {

ProductionRuntime::ProductionRuntime(const ProductionRuntimeOptions& options) {
  using Kind = EventLoop::Kind;
  const size_t workers = std::max<size_t>(options.workers, 1);
  // Workers feed the blocking loops, so they stop first and their last work is still done.
  for (size_t i = 0; i < workers; ++i) {
    // Several should run in parallel, and one thread that visited them all would prevent it.
    runtime_.workers.push_back(
        AddLoop(fmt::format("worker_{}", i), workers == 1 ? Kind::kTakingVisits : Kind::kPlain));
  }
  runtime_.log_writer = AddLoop("log_writer", Kind::kLending);
  for (size_t i = 0; i < workers; ++i) {
    runtime_.apply.push_back(AddLoop(ApplyLoopName(i), Kind::kLending));
  }
  for (size_t i = 0; i < options.readers; ++i) {
    runtime_.readers.push_back(AddLoop("reader", Kind::kOnDemand));
  }
  runtime_.background = AddLoop("background", Kind::kPlain);
  runtime_.watches = AddLoop("watches", Kind::kPlain);
  runtime_.requests = AddLoop("requests", Kind::kOnDemand);
  // With two, one keyspace's slow script or disk does not hold up all the others.
  for (size_t i = 0; i < std::max<size_t>(workers, 2); ++i) {
    runtime_.redis.push_back(AddLoop("redis", Kind::kOnDemand));
  }
  runtime_.clock = &clock_;
  runtime_.env = rocksdb::Env::Default();
  runtime_.boot_id = ReadProcFile("/proc/sys/kernel/random/boot_id");
  if (runtime_.boot_id.ends_with('\n')) {
    runtime_.boot_id.pop_back();
  }
  runtime_.seed = KernelSeed();
}

ProductionRuntime::~ProductionRuntime() { Stop(); }

Executor* ProductionRuntime::AddLoop(std::string name, EventLoop::Kind kind) {
  return loops_.emplace_back(std::make_unique<EventLoop>(std::move(name), &clock_, kind)).get();
}

void ProductionRuntime::FlushThreadCaches() {
  for (auto& loop : loops_) {
    if (loop->HasThread()) {
      loop->Post(FlushThreadCache);
    }
  }
}

void ProductionRuntime::Stop() {
  for (auto& loop : loops_) {
    loop->Stop();
  }
}

}  // namespace quorate
