#include "tests/sim/sim_env.h"

#include <rocksdb/cache.h>
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>  // from RocksDB 8 on the methods of Cache are here
#endif
#include <rocksdb/table.h>

#include <cstring>
#include <thread>
#include <utility>

#include "tests/sim/sim_executor.h"
#include "tests/sim/sim_file_system.h"

namespace quorate::sim {
namespace {

// RocksDB sleeps before it schedules a compaction again that did not fit.
thread_local Duration* t_slept_in_job = nullptr;

class SimSystemClock final : public rocksdb::SystemClock {
 public:
  explicit SimSystemClock(const SimClock* clock) : clock_(clock) {}

  const char* Name() const override { return "QuorateSimClock"; }
  uint64_t NowMicros() override { return static_cast<uint64_t>(clock_->WallNow()); }
  uint64_t NowNanos() override {
    return static_cast<uint64_t>(clock_->Now().time_since_epoch().count());
  }
  void SleepForMicroseconds(int micros) override {
    if (t_slept_in_job != nullptr) {
      *t_slept_in_job += std::chrono::microseconds(micros);
    }
  }
  rocksdb::Status GetCurrentTime(int64_t* seconds) override {
    *seconds = clock_->WallNow() / 1'000'000;
    return rocksdb::Status::OK();
  }
  std::string TimeToString(uint64_t seconds) override { return std::to_string(seconds); }

 private:
  const SimClock* const clock_;
};

constexpr int kNever = 1 << 30;
// Between when a job was scheduled and when it begins.
constexpr Duration kJobDelayMin = std::chrono::microseconds(50);
constexpr Duration kJobDelayMax = std::chrono::milliseconds(5);

}  // namespace

SimEnv::SimEnv(SimScheduler* scheduler, const SimClock* clock, SimDisk* disk, uint32_t node)
    : EnvWrapper(rocksdb::NewCompositeEnv(std::make_shared<SimFileSystem>(disk))),
      scheduler_(scheduler),
      disk_(disk),
      node_(node),
      random_(scheduler->RandomFor("rocksdb", node, scheduler->Now())),
      self_(std::make_shared<SimEnv*>(this)) {
  file_system_ = target()->GetFileSystem();
  system_clock_ = std::make_shared<SimSystemClock>(clock);
  BecomeSimulationThread();
  AddWaitHelper(this);
}

SimEnv::~SimEnv() {
  RunAllJobs();
  RemoveWaitHelper(this);
  *self_ = nullptr;
}

void SimEnv::Resume() {
  paused_ = false;
  for (size_t missed = std::exchange(missed_while_paused_, 0); missed > 0; --missed) {
    ScheduleMoment();
  }
}

void SimEnv::Schedule(void (*function)(void*), void* argument, Priority priority, void* tag,
                      void (*unschedule)(void*)) {
  const Duration after =
      priority == LOW && t_slept_in_job != nullptr ? *t_slept_in_job : Duration();
  jobs_.push_back({function, argument, priority, tag, unschedule, scheduler_->Now() + after});
  ScheduleMoment(after);
}

void SimEnv::ScheduleMoment(Duration after) {
  scheduler_->After(after + UniformDuration(random_, kJobDelayMin, kJobDelayMax), "rocksdb/job",
                    node_, [self = self_] {
                      SimEnv* const env = *self;
                      if (env == nullptr || env->killed_) {
                        return;
                      }
                      if (env->paused_) {
                        ++env->missed_while_paused_;
                      } else {
                        env->RunOneJob(/*flushes_first=*/false, env->scheduler_->Now());
                      }
                    });
}

int SimEnv::UnSchedule(void* tag, Priority priority) {
  std::deque<Job> kept;
  std::deque<Job> dropped;
  for (Job& job : jobs_) {
    (job.tag == tag && job.priority == priority ? dropped : kept).push_back(job);
  }
  jobs_ = std::move(kept);
  for (const Job& job : dropped) {
    if (job.unschedule != nullptr) {
      job.unschedule(job.argument);
    }
  }
  return static_cast<int>(dropped.size());
}

void SimEnv::StartThread(void (*function)(void*), void* argument) {
  Schedule(function, argument, USER, nullptr, nullptr);
}

unsigned int SimEnv::GetThreadPoolQueueLen(Priority priority) const {
  unsigned int count = 0;
  for (const Job& job : jobs_) {
    count += job.priority == priority ? 1 : 0;
  }
  return count;
}

bool SimEnv::RunOneJob(bool flushes_first, MonotonicTime due_by) {
  const size_t due = jobs_.size() - std::ranges::partition(jobs_, [due_by](const Job& job) {
                                      return job.not_before <= due_by;
                                    }).size();
  if (due == 0) {
    return false;
  }
  // Flushes and compactions come from pools of several threads: any may be first.
  auto chosen = jobs_.begin() + static_cast<ptrdiff_t>(UniformBelow(random_, due));
  if (flushes_first) {
    const auto flush = std::find_if(jobs_.begin(), jobs_.end(),
                                    [](const Job& job) { return job.priority == HIGH; });
    if (flush != jobs_.end()) {
      chosen = flush;
    }
  }
  const Job job = *chosen;
  jobs_.erase(chosen);
  ++jobs_run_;
  scheduler_->Note("rocksdb/run", node_, static_cast<uint64_t>(job.priority));
  const SimExecutor::NoneCurrent none_current;
  // Not on the caller's thread, which may be inside RocksDB with thread-local state of its own.
  std::thread thread([&job] {
    BecomeSimulationThread();
    Duration slept{};
    t_slept_in_job = &slept;
    job.function(job.argument);
    t_slept_in_job = nullptr;
  });
  thread.join();
  return true;
}

void SimEnv::RunAllJobs() {
  while (RunOneJob()) {
  }
}

rocksdb::Status SimEnv::GetHostName(char* name, uint64_t size) {
  std::strncpy(name, "simulated", size);
  return rocksdb::Status::OK();
}

void ApplySimOptions(rocksdb::DBOptions* options, rocksdb::Env* env) {
  options->env = env;
  options->stats_dump_period_sec = 0;
  options->stats_persist_period_sec = 0;
  options->skip_stats_update_on_db_open = true;
  options->enable_write_thread_adaptive_yield = false;
  options->enable_pipelined_write = false;
  options->use_adaptive_mutex = false;
  options->max_subcompactions = 1;
  options->max_file_opening_threads = 1;
  // A background error stays until the owner reopens: recovery by itself runs on a real thread.
  options->max_bgerror_resume_count = 0;
  // Rolling the information log asks the file system's logger for sizes, which ours does not keep.
  options->max_log_file_size = 0;
  options->log_file_time_to_roll = 0;
}

void ApplySimOptions(rocksdb::ColumnFamilyOptions* options) {
  options->max_write_buffer_number = 10'000;
  options->level0_slowdown_writes_trigger = kNever;
  options->level0_stop_writes_trigger = kNever;
  options->soft_pending_compaction_bytes_limit = 0;
  options->hard_pending_compaction_bytes_limit = 0;
  // Takes time and shows nothing: blocks carry their checksums either way.
  options->compression = rocksdb::kNoCompression;
  options->bottommost_compression = rocksdb::kNoCompression;
  // A block's shard follows from a random id of the store's file. With several, other blocks would
  // be read from the disk in each run, and reads take time.
  auto* const table = options->table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  if (table != nullptr && table->block_cache != nullptr) {
    table->block_cache =
        rocksdb::NewLRUCache(table->block_cache->GetCapacity(), /*num_shard_bits=*/0);
  }
}

void ApplySimOptions(rocksdb::Options* options, rocksdb::Env* env) {
  ApplySimOptions(static_cast<rocksdb::DBOptions*>(options), env);
  ApplySimOptions(static_cast<rocksdb::ColumnFamilyOptions*>(options));
}

}  // namespace quorate::sim
