#include "server/redis/execution/executors.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "common/random.h"
#include "server/redis/execution/large_reads.h"
#include "server/redis/execution/page_sweeper.h"
#include "server/redis/execution/page_sweepers.h"
#include "server/redis/execution/partition_executor.h"

namespace quorate::redis {
namespace {

constexpr Duration kEvictTimeout = std::chrono::seconds(5);
// A read that takes longer leaves the caller's thread, and then the quick readers.
constexpr Duration kInlineReadTime = std::chrono::milliseconds(1);
constexpr Duration kQuickReadTime = std::chrono::milliseconds(20);

// Returns whether a command of the request is unknown, ends a MULTI or satisfies `test`.
bool AnyCommand(const internal::v1::ExecuteRequest& request, bool (*test)(const CommandSpec&)) {
  return std::ranges::any_of(request.commands(), [test](const internal::v1::RedisCommand& command) {
    const CommandSpec* const spec =
        command.arguments().empty() ? nullptr : FindCommand(command.arguments(0));
    return spec == nullptr || test(*spec) || !command.queued().empty() ||
           !command.watched().empty();
  });
}

std::vector<ExecutorLoop> LoopsOf(const Runtime& runtime) {
  std::vector<ExecutorLoop> loops;
  for (Executor* const loop :
       runtime.redis.empty() ? std::vector{runtime.background} : runtime.redis) {
    loops.push_back({loop});
  }
  return loops;
}

}  // namespace

Executors::Executors(const Runtime& runtime, ExecutionParts parts, uint64_t seed)
    : parts_(std::move(parts)),
      loops_(LoopsOf(runtime)),
      seed_(seed),
      sweepers_(std::make_unique<PageSweepers>(&parts_, this, loops_.front().tasks)),
      large_reads_(std::make_unique<LargeReads>(&parts_)) {}

Executors::~Executors() = default;

bool Executors::OnlyReads(const internal::v1::ExecuteRequest& request) {
  // Commands that write are refused with this access, also on a view.
  return request.access() == internal::v1::REDIS_ACCESS_READ && !request.has_waiter() &&
         !AnyCommand(request,
                     [](const CommandSpec& spec) { return spec.Has(CommandSpec::kNeedsExecutor); });
}

void Executors::Execute(Execution execution) {
  const GroupId group = execution.group;
  const bool only_reads = OnlyReads(*execution.request);
  if (!only_reads && parts_.host->LedTerm(group) != 0) {
    SubmitWithRoom(std::move(execution));
  } else if (auto view = only_reads ? parts_.host->TryLeaseView(group) : std::nullopt) {
    Read(*std::move(view), /*linearizable=*/true, std::move(execution));
  } else {
    // A follower's refusal names the leader.
    const CallOptions options{.deadline = execution.deadline,
                              .in_place = true,
                              .at_follower = only_reads && execution.at_follower};
    parts_.host->Get(group, "", options,
                     [this, only_reads, execution = std::move(execution)](
                         const absl::StatusOr<ReadAnswer>& read) mutable {
                       read.ok() && !only_reads
                           ? SubmitWithRoom(std::move(execution))
                           : ReadAfter(read, /*linearizable=*/true, std::move(execution));
                     });
  }
}

void Executors::ReadAfter(const absl::StatusOr<ReadAnswer>& read, bool linearizable,
                          Execution execution) {
  auto view = read.ok() ? parts_.host->ViewAfter(*read) : read.status();
  view.ok() ? Read(*std::move(view), linearizable, std::move(execution))
            : execution.done(view.status());
}

void Executors::Read(ReplicaView view, bool linearizable, Execution execution) {
  const bool is_slow = AnyCommand(
      *execution.request, [](const CommandSpec& spec) { return spec.Has(CommandSpec::kScans); });
  const SnapshotRecords::Options options{.may_block = is_slow,
                                         .linearizable = linearizable,
                                         .may_read_much = is_slow,
                                         .may_hold_much = false};
  is_slow ? PostRead(std::move(view), options, std::move(execution))
          : TryRead(std::move(view), options, std::move(execution));
}

void Executors::PostRead(ReplicaView view, SnapshotRecords::Options options, Execution execution) {
  const GroupId group = execution.group;
  Task read = [this, options, view = std::move(view), execution = std::move(execution)]() mutable {
    TryRead(std::move(view), options, std::move(execution));
  };
  options.may_hold_much ? large_reads_->Post(group, std::move(read))
                        : parts_.host->PostRead(group, options.may_read_much, std::move(read));
}

void Executors::TryRead(ReplicaView view, SnapshotRecords::Options options, Execution execution) {
  using enum SnapshotRecords::Obstacle;
  SeededRandom random(++seed_);
  if (!options.may_read_much) {
    options.quick_until =
        parts_.clock->Now() + (options.may_block ? kQuickReadTime : kInlineReadTime);
  }
  SnapshotRecords records(parts_, view, execution, options);
  auto response = records.Run(&random, /*scripts=*/nullptr);
  if (records.obstacle() == kDueKey) {
    Submit(std::move(execution));
  } else if (records.obstacle() == kNone) {
    execution.done(std::move(response));
  } else {
    const bool is_large = records.obstacle() == kLarge;
    PostRead(std::move(view),
             {.may_block = true,
              .linearizable = options.linearizable,
              .may_read_much = options.may_block || is_large,
              .may_hold_much = is_large},
             std::move(execution));
  }
}

void Executors::Evict(GroupId group, std::vector<std::string> keys, bool only_with_ttl,
                      Callback<uint64_t> done) {
  auto request = std::make_shared<internal::v1::ExecuteRequest>();
  request->set_access(internal::v1::REDIS_ACCESS_WRITE);
  request->add_commands()->mutable_arguments()->Add(keys.begin(), keys.end());
  auto count = [done = std::move(done)](
                   const absl::StatusOr<internal::v1::ExecuteResponse>& response) mutable {
    // The reply is ":" and a number.
    response.ok() ? done(std::strtoull(response->replies().c_str() + 1, nullptr, 10))
                  : done(response.status());
  };
  Submit({.request = std::move(request),
          .group = group,
          .deadline = parts_.clock->Now() + kEvictTimeout,
          .evicts = true,
          .evicts_only_with_ttl = only_with_ttl,
          .done = std::move(count)});
}

void Executors::AwaitSweep(GroupId group, Swept done) {
  const auto sweeper = sweepers_->Find(group);
  sweeper != nullptr ? sweeper->Walk(std::move(done)) : done(false);
}

void Executors::SubmitWithRoom(Execution execution) {
  const internal::v1::ExecuteRequest& request = *execution.request;
  // A retry must learn the outcome of its first attempt, however full the cache is.
  if (!execution.is_cache || request.access() != internal::v1::REDIS_ACCESS_STORE ||
      request.retry()) {
    Submit(std::move(execution));
    return;
  }
  const GroupId group = execution.group;
  const MonotonicTime deadline = execution.deadline;
  parts_.caches->AwaitRoom(
      group, request.ByteSizeLong(), deadline,
      [this, execution = std::move(execution)](absl::StatusOr<CacheKeeper::Room> room) mutable {
        if (!room.ok()) {
          execution.done(room.status());
          return;
        }
        execution.done = [room = *std::move(room), done = std::move(execution.done)](
                             absl::StatusOr<internal::v1::ExecuteResponse> response) mutable {
          room.reset();
          done(std::move(response));
        };
        Submit(std::move(execution));
      });
}

void Executors::Submit(Execution execution) {
  std::shared_ptr<PartitionExecutor> executor;
  {
    const MutexLock lock(&mutex_);
    std::shared_ptr<PartitionExecutor>& known = executors_[execution.group];
    if (known == nullptr) {
      std::erase_if(executors_, [](const auto& each) { return each.second.use_count() == 1; });
      known = std::make_shared<PartitionExecutor>(
          &parts_, sweepers_.get(), &loops_[++added_ % loops_.size()], execution.group, ++seed_);
      if (is_stopped_) {
        known->Close();
      }
    }
    executor = known;
  }
  executor->Submit(std::move(execution));
}

void Executors::FreeMemory() {
  const MutexLock lock(&mutex_);
  for (const auto& [group, executor] : executors_) {
    executor->FreeMemory();
  }
}

void Executors::Stop() {
  sweepers_->SetReplicas({});
  large_reads_->Close();
  std::vector<std::shared_ptr<PartitionExecutor>> all;
  {
    const MutexLock lock(&mutex_);
    is_stopped_ = true;
    for (const auto& [group, executor] : executors_) {
      all.push_back(executor);
    }
  }
  for (const auto& executor : all) {
    executor->Close();
  }
}

}  // namespace quorate::redis
