#include "server/redis/execution/executors.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "common/random.h"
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

}  // namespace

Executors::Executors(const Runtime& runtime, ExecutionParts parts, uint64_t seed)
    : parts_(std::move(parts)),
      loops_(runtime.redis.empty() ? std::vector{runtime.background} : runtime.redis),
      seed_(seed),
      sweepers_(std::make_unique<PageSweepers>(&parts_, this, loops_.front())) {}

Executors::~Executors() = default;

bool Executors::OnlyReads(const internal::v1::ExecuteRequest& request) {
  // Commands that write are refused with this access, also on a view.
  return request.access() == internal::v1::REDIS_ACCESS_READ &&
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
    const CallOptions options{.deadline = execution.deadline};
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
  if (!is_slow && TryRead(view, {.linearizable = linearizable}, execution)) {
    return;
  }
  PostRead(std::move(view), linearizable, is_slow, std::move(execution));
}

void Executors::PostRead(ReplicaView view, bool linearizable, bool is_slow, Execution execution) {
  const GroupId group = execution.group;
  parts_.host->PostRead(
      group, is_slow,
      [this, linearizable, is_slow, view = std::move(view),
       execution = std::move(execution)]() mutable {
        if (!TryRead(view,
                     {.may_block = true, .linearizable = linearizable, .may_read_much = is_slow},
                     execution)) {
          PostRead(std::move(view), linearizable, /*is_slow=*/true, std::move(execution));
        }
      });
}

bool Executors::TryRead(const ReplicaView& view, SnapshotRecords::Options options,
                        Execution& execution) {
  using enum SnapshotRecords::Obstacle;
  SeededRandom random(++seed_);
  if (!options.may_block || !options.may_read_much) {
    options.quick_until =
        parts_.clock->Now() + (options.may_block ? kQuickReadTime : kInlineReadTime);
  }
  SnapshotRecords records(parts_, view, execution, options);
  auto response = records.Run(&random, /*scripts=*/nullptr);
  if (records.obstacle() == kDueKey) {
    Submit(std::move(execution));
  } else if (records.obstacle() == kNone) {
    execution.done(std::move(response));
  }
  return records.obstacle() != kSlowRead && records.obstacle() != kSlowRun;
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
  PartitionExecutor* executor = nullptr;
  {
    const MutexLock lock(&mutex_);
    std::unique_ptr<PartitionExecutor>& known = executors_[execution.group];
    if (known == nullptr) {
      known = std::make_unique<PartitionExecutor>(&parts_, sweepers_.get(),
                                                  loops_[executors_.size() % loops_.size()],
                                                  execution.group, ++seed_);
      if (is_stopped_) {
        known->Close();
      }
    }
    executor = known.get();
  }
  executor->Submit(std::move(execution));
}

void Executors::Stop() {
  sweepers_->SetReplicas({});
  std::vector<PartitionExecutor*> all;
  {
    const MutexLock lock(&mutex_);
    is_stopped_ = true;
    for (const auto& [group, executor] : executors_) {
      all.push_back(executor.get());
    }
  }
  for (PartitionExecutor* const executor : all) {
    executor->Close();
  }
}

}  // namespace quorate::redis
