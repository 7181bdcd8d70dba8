#include "tests/sim/workloads/counter_workload.h"

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <string_view>
#include <utility>

#include "tests/sim/checkers/counter.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

constexpr char kCounterName[] = "counter";
constexpr uint32_t kCounterClients = 6;
constexpr uint64_t kCounters = 2;
constexpr uint64_t kDeltaMax = 1'000'000;
constexpr Duration kLastTimeout = std::chrono::seconds(5);
// In the order of CounterWorkload::How.
constexpr std::array<std::string_view, 3> kHows = {"alone", "batch", "atomic"};

int64_t NumberOf(const std::string& text) {
  int64_t value = 0;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}

// The answer to the batch's increment, as if it had been alone.
client::IncrementResult IncrementAlone(const client::BatchResult& batch, size_t position) {
  const client::BatchOperationResult& of_it = batch.operations[position];
  client::IncrementResult result;
  static_cast<client::Result&>(result) = of_it;
  result.version = of_it.version;
  result.receipt = of_it.receipt;
  result.request_id = batch.request_id ? batch.request_id : of_it.request_id;
  result.value = of_it.number;
  return result;
}

}  // namespace

std::vector<Operation> DrawCounter(const WorkloadMix& mix, SeededRandom random) {
  WorkloadMix impatient = mix;
  // Short, so that many calls end as unknown and are repeated by the user as well.
  impatient.timeout_max = mix.timeout_max / 2;
  std::vector<Operation> operations =
      DrawMoments(impatient, kCounterName, kCounterClients, &random);
  for (Operation& operation : operations) {
    const std::string counter = fmt::format("counter{}", 1 + UniformBelow(random, kCounters));
    if (UniformBelow(random, 100) < 30) {
      operation.words = {"read", counter};
    } else {
      operation.words = {"add", counter, std::to_string(1 + UniformBelow(random, 9)),
                         std::string(kHows[UniformBelow(random, kHows.size())])};
    }
  }
  return operations;
}

CounterWorkload::CounterWorkload(const WorkloadContext& context) : Workload(context) {
  for (uint32_t index = 0; index < kCounterClients; ++index) {
    users_.push_back({MakeClient(fmt::format("counter{}", index + 1))});
  }
}

std::optional<CounterWorkload::Increment> CounterWorkload::IncrementOf(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  if (words.size() != 4 || words[0] != "add") {
    return std::nullopt;
  }
  const auto delta = ParseNumber(words[2]);
  if (!delta.ok() || *delta == 0 || *delta > kDeltaMax) {
    return std::nullopt;
  }
  for (size_t how = 0; how < kHows.size(); ++how) {
    if (words[3] != kHows[how]) {
      continue;
    }
    return Increment{.counter = words[1],
                     .delta = static_cast<int64_t>(*delta),
                     .how = static_cast<How>(how),
                     .timeout = operation.timeout};
  }
  return std::nullopt;
}

absl::Status CounterWorkload::Begin(const Operation& operation) {
  const bool read = operation.words.size() == 2 && operation.words[0] == "read";
  std::optional<Increment> increment = IncrementOf(operation);
  if ((!read && !increment) || operation.client > users_.size()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  User* const user = &users_[operation.client - 1];
  counters_.insert(operation.words[1]);
  if (user->busy) {
    ++tally_.passed_over;
  } else if (read) {
    Read(user, operation.words[1], operation.timeout);
  } else {
    increment->operation = history_.Invoke({.process = ++next_process_,
                                            .key = increment->counter,
                                            .op = HistoryOp::kIncrement,
                                            .delta = increment->delta,
                                            .begin = Now()});
    Send(user, std::move(*increment));
  }
  return absl::OkStatus();
}

void CounterWorkload::Send(User* user, Increment increment) {
  ++under_way_;
  user->busy = true;
  if (increment.request_id) {
    ++repeats_;
  }
  // A step of a batch that is not atomic is repeated as a write of its own: it has its own id.
  if (increment.how == How::kAtomicBatch ||
      (increment.how == How::kBatch && !increment.request_id)) {
    SendInBatch(user, std::move(increment));
    return;
  }
  const client::IncrementOptions options{.timeout = increment.timeout,
                                         .request_id = increment.request_id};
  const std::string key = increment.counter;
  const int64_t delta = increment.delta;
  user->client->core().Increment(
      context_.keyspace, key, delta, options,
      [this, user, increment = std::move(increment)](const client::IncrementResult& result) {
        OnEnd(user, increment, result);
      });
}

void CounterWorkload::SendInBatch(User* user, Increment increment) {
  const std::string key = increment.counter;
  const int64_t delta = increment.delta;
  client::BatchOptions options{.timeout = increment.timeout};
  options.atomic = increment.how == How::kAtomicBatch;
  options.request_id = increment.request_id;
  user->client->core().Batch(
      context_.keyspace, client::BatchOperations().Get(key).Increment(key, delta), options,
      [this, user, delta, increment = std::move(increment)](const client::BatchResult& batch) {
        const client::IncrementResult result = IncrementAlone(batch, 1);
        const int64_t before = NumberOf(batch.operations[0].value);
        if (increment.how == How::kAtomicBatch && result.ok() && before + delta != result.value) {
          wrong_answers_.push_back(fmt::format("an atomic batch read {}, added {} and answered {}",
                                               before, delta, result.value));
        }
        OnEnd(user, increment, result);
      });
}

void CounterWorkload::OnEnd(User* user, Increment increment,
                            const client::IncrementResult& result) {
  --under_way_;
  user->busy = false;
  CountWrite(result.outcome);
  if (traced()) {
    Trace(fmt::format("{} + {}: {}", increment.counter, increment.delta,
                      result.ok() ? std::to_string(result.value) : result.status.ToString()));
  }
  if (result.ok()) {
    OnAnswer(increment, result);
  } else if (result.outcome == client::Outcome::kNotDone) {
    OnRefusal(increment, result);
  } else if (result.reason == client::Reason::kRequestIdExpired &&
             context_.cluster->replication().request_rows_max <
                 ReplicaHost::Options().request_rows_max) {
    // Only a run with a small deduplication table writes enough to evict an id.
    history_.Info(increment.operation, Now(), std::string(client::ReasonName(result.reason)));
  } else {
    increment.request_id = result.request_id;
    if (stopped()) {
      unknown_.push_back(std::move(increment));
    } else {
      Send(user, std::move(increment));
    }
  }
  if (reads_wait_ && Idle()) {
    ReadEach();
  }
}

void CounterWorkload::OnAnswer(const Increment& increment, const client::IncrementResult& result) {
  history_.Place(increment.operation, result.receipt);
  ++ok_;
  if (increment.request_id && result.receipt.served_by == client::ServedBy::kRequestMemory) {
    ++remembered_;
    remembered_of_batches_ += increment.how == How::kAlone ? 0 : 1;
  }
  history_.Ok(increment.operation, std::to_string(result.value), Now());
}

void CounterWorkload::OnRefusal(const Increment& increment, const client::IncrementResult& result) {
  history_.Fail(increment.operation, Now(), std::string(client::ReasonName(result.reason)));
  if (increment.request_id) {
    wrong_answers_.push_back(fmt::format("a repeat of an unknown increment ended as not done: {}",
                                         client::ReasonName(result.reason)));
  }
  if (result.reason == client::Reason::kNotANumber ||
      result.reason == client::Reason::kNumberOverflow) {
    wrong_answers_.push_back(
        fmt::format("an increment was refused: {}", client::ReasonName(result.reason)));
  }
}

void CounterWorkload::Read(User* user, const std::string& counter, Duration timeout) {
  ++under_way_;
  user->busy = true;
  const size_t operation =
      history_.Invoke({.process = ++next_process_, .key = counter, .begin = Now()});
  user->client->core().Get(
      context_.keyspace, counter, {.timeout = timeout},
      [this, user, counter, operation](const client::GetResult& result) {
        --under_way_;
        user->busy = false;
        const bool served = result.ok() || result.reason == client::Reason::kKeyNotFound;
        CountRead(served);
        history_.Place(operation, result.receipt);
        if (served) {
          history_.Ok(operation, result.ok() ? std::optional(result.value) : std::nullopt, Now());
        } else {
          history_.Fail(operation, Now(), std::string(client::ReasonName(result.reason)));
        }
        if (traced()) {
          Trace(fmt::format("{} is {}", counter, served ? result.value : "not served"));
        }
      });
}

void CounterWorkload::ReadEverything() {
  reads_wait_ = true;
  for (Increment& increment : std::exchange(unknown_, {})) {
    increment.timeout = kLastTimeout;
    Send(&users_.back(), std::move(increment));
  }
  if (reads_wait_ && Idle()) {
    ReadEach();
  }
}

void CounterWorkload::ReadEach() {
  reads_wait_ = false;
  for (const std::string& counter : counters_) {
    Read(&users_.back(), counter, kLastTimeout);
  }
}

std::vector<std::string> CounterWorkload::Judge() const {
  std::vector<std::string> violations;
  for (const std::string& wrong : wrong_answers_) {
    violations.push_back("not exactly once: " + wrong);
  }
  for (const Increment& increment : unknown_) {
    violations.push_back("an increment stayed unknown, all nodes being up: " + increment.counter);
  }
  const CheckResult result = CheckCounters(history_);
  if (!result.ok) {
    violations.push_back("not exactly once: " + result.explanation);
  }
  return violations;
}

void CounterWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  (*counts)["counter_increments"] += ok_;
  (*counts)["counter_repeats"] += repeats_;
  (*counts)["counter_remembered"] += remembered_;
  (*counts)["counter_batches_remembered"] += remembered_of_batches_;
}

}  // namespace quorate::sim
