#include "server/transactions/transaction_coordinator.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "common/api_limits.h"
#include "common/backoff.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/replication/applying/batch_writes.h"
#include "server/replication/applying/command_keys.h"

namespace quorate {
namespace {

using internal::v1::AppliedResult;
using internal::v1::TransactionCommand;

// The steps time out this much earlier than the call, so that it can say "not done" if one does.
constexpr Duration kStepMargin = std::chrono::milliseconds(20);
// No attempt starts later than this. The client then retries, perhaps at another node.
constexpr Duration kAttemptsTime = LeaderSearch::kTimeMax;
constexpr Backoff kAttemptBackoff{std::chrono::milliseconds(1), std::chrono::milliseconds(32)};
// A refused attempt still writes prepares and releases, so quick retries would keep queues full.
constexpr Backoff kFullQueueBackoff{std::chrono::milliseconds(20), std::chrono::milliseconds(640)};
constexpr uint32_t kConflictDelayMs = 20;
constexpr Duration kMarkPause = std::chrono::milliseconds(20);

// Keeps the reason and the message, with advice to retry where a lock or a full queue was the
// cause. A quota, such as a full disk, says itself whether waiting helps.
absl::Status AsNotDone(const absl::Status& error) {
  kv::v1::ErrorDetail detail = DetailOf(error).value_or(kv::v1::ErrorDetail());
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  if ((absl::IsAborted(error) || absl::IsResourceExhausted(error)) &&
      detail.reason() != kv::v1::REASON_QUOTA_EXCEEDED) {
    detail.set_retry_delay_ms(std::max(detail.retry_delay_ms(), kConflictDelayMs));
  }
  return MakeError(detail, std::string(error.message()));
}

bool IsConflict(const absl::Status& status) { return ReasonOf(status) == kv::v1::REASON_CONFLICT; }

bool IsFullQueue(const absl::Status& status) {
  return ReasonOf(status) == kv::v1::REASON_QUEUE_FULL ||
         ReasonOf(status) == kv::v1::REASON_LOG_FULL;
}

Counter& TransactionsCounter(MetricsRegistry* metrics, const char* result) {
  return metrics
      ->CounterFamily({.name = "quorate_transactions_total",
                       .help = "Transactions that this node coordinated: committed, refused for "
                               "what a key held, or failed.",
                       .labels = {"result"}})
      .With({result});
}

}  // namespace

// One client's request.
struct TransactionCoordinator::Call {
  TransactionPlan plan;
  MonotonicTime deadline;  // of its steps
  uint64_t began_us = 0;
  Callback<WriteAnswer> done;  // null once it is answered
  TimerId timer = 0;
  bool may_commit = false;  // a commit was proposed, and is not known to have had no effect
  TransactionQueue::Member place{};

  [[nodiscard]] GroupId primary() const { return plan.parts.front().group; }
};

// One run of the protocol.
struct TransactionCoordinator::Attempt {
  Call* call = nullptr;
  internal::v1::AttemptId id{};
  std::vector<size_t> locked{};  // the parts that have locks, or may get them
  AppliedResult elsewhere{};
  size_t bytes_read = 0;
  bool refused = false;  // a prepare found a false condition or a similar obstacle
};

TransactionCoordinator::TransactionCoordinator(const TransactionParts& parts, uint64_t nonce)
    : parts_(parts),
      commits_(TransactionsCounter(parts.metrics, "committed")),
      refusals_(TransactionsCounter(parts.metrics, "refused")),
      failures_(TransactionsCounter(parts.metrics, "failed")),
      conflicts_(parts.metrics->GetCounter(
          {.name = "quorate_transaction_conflicts_total",
           .help = "Attempts at a transaction that gave way to another one's lock."})),
      random_(nonce),
      last_number_(nonce),
      finished_(parts.clock, parts.control, parts.partition_client),
      scope_(parts.control) {}

void TransactionCoordinator::Run(TransactionPlan plan, MonotonicTime deadline,
                                 Callback<WriteAnswer> done) {
  const auto call = std::make_shared<Call>(
      Call{.plan = std::move(plan),
           .deadline = deadline - std::min((deadline - parts_.clock->Now()) / 10, kStepMargin),
           .done = std::move(done)});
  // The timer also fires when the node stops, after which no coroutine may get to answer.
  call->timer = parts_.control->PostAt(deadline, [this, call] {
    Answer(call.get(), MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_UNKNOWN,
                                 "the deadline passed before the transaction was finished"));
  });
  parts_.control->Post([this, call] { scope_.Spawn(Coordinate(call)); });
}

void TransactionCoordinator::Answer(Call* call, absl::StatusOr<WriteAnswer> answer) {
  if (!call->done) {
    return;
  }
  if (!answer.ok() && !(call->may_commit && call->plan.writes)) {
    answer = AsNotDone(answer.status());
  }
  if (answer.ok() && !answer->repeated) {
    (answer->result.version().empty() ? refusals_ : commits_).Add();
  } else if (!answer.ok() && ReasonOf(answer.status()) != kv::v1::REASON_NOT_LEADER) {
    failures_.Add();
  }
  std::exchange(call->done, nullptr)(std::move(answer));
}

uint64_t TransactionCoordinator::BeganUs(const TransactionPlan& plan) {
  if (plan.parts.size() == 1) {
    return 0;  // it holds no lock, so it may wait for any
  }
  const auto now_us = static_cast<uint64_t>(parts_.clock->WallNow());
  // With the id's time, a transaction keeps its age when the client retries. Clients round that
  // time, and equally old transactions would give way to each other.
  return plan.request_id ? std::min(now_us, plan.request_id->cluster_time_us() +
                                                UniformBelow(random_, kRequestIdTimeStepUs))
                         : now_us;
}

Coroutine<> TransactionCoordinator::Coordinate(std::shared_ptr<Call> call) {
  const MonotonicTime until = std::min(call->deadline, parts_.clock->Now() + kAttemptsTime);
  // Limit the wait in the queue: earlier transactions may be stuck on another key.
  const MonotonicTime queued_until =
      std::min(until, parts_.clock->Now() + (call->deadline - parts_.clock->Now()) / 2);
  call->began_us = BeganUs(call->plan);
  absl::StatusOr<WriteAnswer> answer;
  call->place.rank = {call->began_us, ++last_number_};
  for (int round = 0, full_queues = 0;; ++round) {
    if (!queue_.empty()) {
      CO_TRY(AwaitTurn(call, queued_until));
    }
    const absl::StatusOr<uint64_t> term = co_await TermOf(call.get());
    if (!term.ok()) {
      answer = term.status();
      break;
    }
    answer = co_await Try(call.get(), *term);
    if (IsConflict(answer.status())) {
      conflicts_.Add();
    } else {
      queue_.Leave(&call->place);
    }
    const MonotonicTime next =
        parts_.clock->Now() + (IsFullQueue(answer.status())
                                   ? kFullQueueBackoff.JitteredDelay(full_queues++, random_)
                                   : kAttemptBackoff.JitteredDelay(round, random_));
    if (answer.ok() || call->may_commit || next >= until ||
        ReasonOf(answer.status()) == kv::v1::REASON_QUOTA_EXCEEDED) {
      break;
    }
    co_await SleepUntil(next);
  }
  queue_.Leave(&call->place);
  parts_.control->Cancel(call->timer);
  Answer(call.get(), std::move(answer));
  co_return absl::OkStatus();
}

Coroutine<> TransactionCoordinator::AwaitTurn(std::shared_ptr<Call> call, MonotonicTime until) {
  TransactionQueue::Member& place = call->place;
  // The primary takes no locks, so any number can use its keys at once.
  for (size_t i = 1; i < call->plan.parts.size(); ++i) {
    queue_.Join(&place, call->plan.parts[i], /*has_conflicted=*/false);
  }
  if (queue_.MustWait(place)) {
    const TimerId timer = parts_.control->PostAt(until, [call] { call->place.Wake(); });
    CO_TRY(Await([&](auto done) {
      place.on_turn = [done = std::move(done)]() mutable { done(absl::OkStatus()); };
    }));
    parts_.control->Cancel(timer);
  }
  co_return absl::OkStatus();
}

Coroutine<> TransactionCoordinator::AwaitKeyspaces(const Call* call) {
  const MonotonicTime until = std::min(call->deadline, parts_.clock->Now() + kAttemptsTime);
  for (int round = 0;; ++round) {
    const auto view = parts_.view->Get();
    for (const TransactionPlan::Part& part : call->plan.parts) {
      const kv::v1::Keyspace* const keyspace = view->group(part.group.value()).keyspace;
      if (keyspace != nullptr && ParentIdOf(*keyspace) != 0) {
        co_return MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                            "a keyspace of the transaction was repartitioned");
      }
      if (keyspace == nullptr || IsHidden(*keyspace)) {
        co_return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                            "a keyspace of the transaction was dropped");
      }
    }
    const kv::v1::Keyspace& primary = *view->group(call->primary().value()).keyspace;
    if (!call->plan.decides_for_others || primary.decides_for_others()) {
      co_return absl::OkStatus();
    }
    if (parts_.clock->Now() + kMarkPause >= until) {
      co_return MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                          fmt::format("the first transaction that begins in {} and uses another "
                                      "keyspace needs the meta group, which does not answer",
                                      primary.name()));
    }
    if (std::has_single_bit(static_cast<unsigned>(round + 1))) {
      internal::v1::ForwardedRequest request;
      request.mutable_mark_deciding()->set_keyspace_id(primary.keyspace_id());
      parts_.partition_client->TellMetaLeader(std::move(request));
    }
    co_await SleepUntil(parts_.clock->Now() + kMarkPause);
  }
}

Coroutine<uint64_t> TransactionCoordinator::TermOf(const Call* call) {
  CO_TRY(AwaitKeyspaces(call));
  if (const uint64_t term = parts_.host->LedTerm(call->primary()); term != 0) {
    co_return term;
  }
  // The replica's own refusal names the leader, and wakes a quiet group whose leader is gone.
  CO_TRY(Await<ReadAnswer>([&](auto done) {
    parts_.host->Get(call->primary(), "", {.deadline = call->deadline}, std::move(done));
  }));
  co_return parts_.host->LedTerm(call->primary());
}

Coroutine<WriteAnswer> TransactionCoordinator::Try(Call* call, uint64_t term) {
  const std::vector<TransactionPlan::Part>& parts = call->plan.parts;
  Attempt attempt{.call = call};
  attempt.id.set_primary_group(call->primary().value());
  attempt.id.set_term(term);
  attempt.id.set_number(++last_number_);
  for (size_t i = 0; i < call->plan.gets.size(); ++i) {
    attempt.elsewhere.add_steps();
  }
  deciding_.insert(attempt.id.number());
  const absl::Status prepared =
      co_await ForEachIndex(parts.size() - 1, PartitionClient::kParallelMax,
                            [&](size_t i) { return Prepare(&attempt, i + 1); });
  absl::StatusOr<WriteAnswer> answer = absl::UnknownError("");
  if (prepared.ok() || attempt.refused) {
    answer = co_await Commit(&attempt);
  } else {
    answer = prepared;
  }
  deciding_.erase(attempt.id.number());
  if (!answer.ok() && call->may_commit &&
      ReasonOf(answer.status()) != kv::v1::REASON_REQUEST_ID_EXPIRED) {
    co_return answer;  // only the primary's log can tell
  }
  const bool committed = answer.ok() && !answer->repeated && !answer->result.version().empty();
  std::vector<size_t> writers;
  for (const size_t part : attempt.locked) {
    if (committed && parts[part].writes) {
      writers.push_back(part);
    } else {
      scope_.Spawn(parts_.partition_client->Finish(parts[part].group,
                                                   TransactionCommand::KIND_RELEASE, attempt.id));
    }
  }
  if (!writers.empty()) {
    // The answer waits, because stale reads and watches promise to show acknowledged writes.
    CO_TRY(ForEachIndex(writers.size(), PartitionClient::kParallelMax, [&](size_t i) {
      return Resolve(call, attempt.id, &parts[writers[i]], &answer->result);
    }));
    finished_.Add(attempt.id);
  } else if (answer.ok() && answer->repeated) {
    CO_TRY(ResolveEarlier(call));
  }
  co_return answer;
}

Coroutine<> TransactionCoordinator::Prepare(Attempt* attempt, size_t part) {
  const TransactionPlan::Part& own = attempt->call->plan.parts[part];
  internal::v1::Command command =
      PartitionClient::CommandOf(TransactionCommand::KIND_PREPARE, attempt->id);
  command.mutable_transaction()->set_began_us(attempt->call->began_us);
  *command.mutable_batch() = own.batch;
  auto result = co_await parts_.partition_client->Send(own.group, std::move(command),
                                                       attempt->call->deadline);
  if (result.ok() ? !result->version().empty()
                  : OutcomeOf(result.status()) != kv::v1::OUTCOME_NOT_DONE) {
    attempt->locked.push_back(part);
  }
  if (IsConflict(result.status())) {
    queue_.Join(&attempt->call->place, own, /*has_conflicted=*/true);
  }
  if (!result.ok()) {
    co_return result.status();
  }
  for (int i = 0; i < result->steps_size(); ++i) {
    attempt->bytes_read += result->steps(i).value().size();
    *attempt->elsewhere.mutable_steps(static_cast<int>(own.batch.steps(i).position())) =
        std::move(*result->mutable_steps(i));
  }
  if (result->answer_too_large() || attempt->bytes_read > BatchWrites::kAtomicReadBytesMax) {
    attempt->elsewhere.set_answer_too_large(true);
  }
  attempt->refused |= result->version().empty() || attempt->elsewhere.answer_too_large();
  co_return attempt->refused ? absl::CancelledError("") : absl::OkStatus();
}

// A refusal is logged too. An earlier attempt under the same request id may have committed, and may
// be the very reason why a condition is false now.
Coroutine<WriteAnswer> TransactionCoordinator::Commit(Attempt* attempt) {
  Call& call = *attempt->call;
  if (!call.done) {
    co_return absl::CancelledError("the client was told that it is not done");
  }
  internal::v1::Command command =
      PartitionClient::CommandOf(TransactionCommand::KIND_COMMIT, attempt->id);
  if (call.plan.request_id) {
    *command.mutable_request_id() = *call.plan.request_id;
  }
  TransactionCommand& commit = *command.mutable_transaction();
  command.set_request_digest(call.plan.request_digest);
  commit.set_began_us(call.began_us);
  *commit.mutable_elsewhere() = std::move(attempt->elsewhere);
  if (attempt->refused) {
    for (AppliedResult& step : *commit.mutable_elsewhere()->mutable_steps()) {
      step.clear_value();
    }
  } else {
    *command.mutable_batch() = call.plan.parts.front().batch;
    for (const size_t part : attempt->locked) {
      if (call.plan.parts[part].writes) {
        commit.add_writers(call.plan.parts[part].group.value());
      }
    }
  }
  std::vector<internal::v1::AttemptId> finished = finished_.Take(call.primary());
  commit.mutable_finished()->Add(finished.begin(), finished.end());
  call.may_commit = true;
  const CallOptions options{.deadline = call.deadline};
  auto answer = co_await Await<WriteAnswer>([&](auto done) {
    parts_.host->Write(call.primary(), std::move(command), options, std::move(done));
  });
  call.may_commit = answer.ok() || OutcomeOf(answer.status()) != kv::v1::OUTCOME_NOT_DONE;
  for (size_t i = 0; i < finished.size() && (!answer.ok() || answer->repeated); ++i) {
    finished_.Add(std::move(finished[i]));
  }
  if (IsConflict(answer.status())) {
    queue_.Join(&call.place, call.plan.parts.front(), /*has_conflicted=*/true);
  }
  co_return answer;
}

Coroutine<> TransactionCoordinator::Resolve(Call* call, internal::v1::AttemptId attempt,
                                            const TransactionPlan::Part* part,
                                            AppliedResult* result) {
  for (int round = 0;; ++round) {
    const auto resolved = co_await parts_.partition_client->SendStep(
        part->group, TransactionCommand::KIND_RESOLVE, attempt, call->deadline);
    if (resolved.ok()) {
      for (const internal::v1::BatchStep& step : part->batch.steps()) {
        if (result != nullptr && WritesKey(step) && !step.has_touch()) {
          result->mutable_steps(static_cast<int>(step.position()))
              ->set_version(resolved->version());
        }
      }
      co_return absl::OkStatus();
    }
    queue_.Leave(&call->place);  // its keys in other partitions are free
    const MonotonicTime next = parts_.clock->Now() + kAttemptBackoff.JitteredDelay(round, random_);
    if (next >= call->deadline) {
      co_return MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_UNKNOWN,
                          fmt::format("the transaction is committed, but not yet applied in {}",
                                      std::string(resolved.status().message())));
    }
    co_await SleepUntil(next);
  }
}

// The first attempt's coordinator may have failed before it had resolved everything.
Coroutine<> TransactionCoordinator::ResolveEarlier(Call* call) {
  const TransactionRecords records = parts_.host->Transactions()[call->primary()];
  for (const auto& [index, record] : records) {
    for (const TransactionPlan::Part& part : call->plan.parts) {
      if (std::ranges::count(record->transaction().writers(), part.group.value()) != 0) {
        CO_TRY(Resolve(call, record->transaction().attempt(), &part, /*result=*/nullptr));
      }
    }
  }
  co_return absl::OkStatus();
}

}  // namespace quorate
