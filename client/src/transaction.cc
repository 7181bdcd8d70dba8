#include "quorate/transaction.h"

#include <algorithm>
#include <functional>

#include "client/src/calls/operation.h"
#include "client/src/client_core.h"
#include "client/src/wait.h"
#include "common/stored_number.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "quorate/client.h"

namespace quorate::client {
namespace {

// Does not grow beyond this, or the clients that lost most would try least.
constexpr Duration kRerunPauseMax = std::chrono::milliseconds(16);

TransactionResult NotDone(absl::Status status, Reason reason) {
  TransactionResult result;
  result.status = std::move(status);
  result.outcome = Outcome::kNotDone;
  result.reason = reason;
  return result;
}

IncrementResult Incremented(const GetResult& current, int64_t delta) {
  IncrementResult result;
  if (!current.ok() && !current.absent()) {
    static_cast<Result&>(result) = static_cast<const Result&>(current);
    return result;
  }
  const std::optional<int64_t> number = ParseStoredNumber(current.value_or("0"));
  if (!number) {
    return Refused<IncrementResult>(MakeError(kv::v1::REASON_NOT_A_NUMBER, kv::v1::OUTCOME_NOT_DONE,
                                              "the key's value is not a 64-bit decimal number"));
  }
  if (!SumFits(*number, delta)) {
    return Refused<IncrementResult>(MakeError(kv::v1::REASON_NUMBER_OVERFLOW,
                                              kv::v1::OUTCOME_NOT_DONE,
                                              "the sum is out of the range of a 64-bit number"));
  }
  result.value = *number + delta;
  return result;
}

}  // namespace

// Runs one transaction's function until its reads are valid, on the caller's thread.
class TransactionRuns {
 public:
  TransactionRuns(ClientCore* core, std::chrono::nanoseconds timeout)
      : core_(core), deadline_(core->DeadlineAfter(timeout)) {}

  TransactionResult Run(const std::function<absl::Status(Transaction&)>& function) {
    for (int runs = 1;; ++runs) {
      std::optional<TransactionResult> result = RunOnce(function);
      if (!result && !Pause(runs)) {
        result = NotDone(absl::DeadlineExceededError(fmt::format(
                             "other writes changed what the transaction had read in each of its {} "
                             "runs; nothing was applied",
                             runs)),
                         Reason::kOverloaded);
      }
      if (result) {
        result->runs = runs;
        return *std::move(result);
      }
    }
  }

  [[nodiscard]] GetResult Read(std::string_view keyspace, std::string_view key) const {
    return Wait<GetResult>([&](auto handler) {
      core_->Get(std::string(keyspace), key,
                 {.timeout = deadline_ - core_->Now(), .read = ReadMode::kLinearizable},
                 std::move(handler));
    });
  }

 private:
  // Returns nullopt if a key that it read has changed.
  std::optional<TransactionResult> RunOnce(
      const std::function<absl::Status(Transaction&)>& function) {
    Transaction transaction(this);
    absl::Status returned = absl::CancelledError("a read failed");
    try {
      returned = function(transaction);
    } catch (const ReadError&) {
      if (!transaction.failed_read_) {
        throw;  // the read was not the transaction's
      }
    }
    TransactionResult result = NotDone(returned, Reason::kRefused);
    if (transaction.failed_read_) {
      static_cast<Result&>(result) = *transaction.failed_read_;
    } else if (returned.ok()) {
      std::vector<TransactionStep> steps = StepsOf(transaction, /*with_writes=*/true);
      const size_t first_check = steps.size();
      steps.insert(steps.end(), transaction.checks_.begin(), transaction.checks_.end());
      result = Send(std::move(steps));
      if (result.failed_step.value_or(first_check) < first_check) {
        return std::nullopt;
      }
    }
    // The function may have given up, or asked for something impossible, because of values that
    // never existed together.
    if (result.outcome != Outcome::kNotDone ||
        !(result.failed_step || result.reason == Reason::kRefused ||
          result.reason == Reason::kNotANumber || result.reason == Reason::kNumberOverflow ||
          result.reason == Reason::kInvalidArgument ||
          result.reason == Reason::kKeyspaceNotFound)) {
      return result;
    }
    const TransactionResult validated = Send(StepsOf(transaction, /*with_writes=*/false));
    if (validated.failed_step) {
      return std::nullopt;
    }
    return validated.ok() ? result : validated;
  }

  // Each read becomes a condition, on the key's write if there is one.
  static std::vector<TransactionStep> StepsOf(const Transaction& transaction, bool with_writes) {
    using Kind = BatchOperation::Kind;
    std::vector<TransactionStep> steps;
    ptrdiff_t writes = 0;
    for (const auto& [name, use] : transaction.keys_) {
      BatchOperation operation{.kind = Kind::kCheck, .key = name.second};
      const bool deletes_nothing =
          use.read && use.read->absent() && use.write && use.write->kind == Kind::kDelete;
      if (with_writes && use.write && use.write->kind == Kind::kIncrement) {
        // An increment takes no condition, so the key also gets a check.
        steps.insert(steps.begin() + writes++, {.keyspace = name.first, .operation = *use.write});
      } else if (with_writes && use.write && !deletes_nothing) {
        operation = *use.write;
      }
      if (use.read) {
        operation.condition =
            use.read->ok() ? Condition::IfVersion(use.read->version) : Condition::IfAbsent();
      }
      // The first step's partition takes no lock and needs one log entry, which suits a write best.
      if (use.read || with_writes) {
        const auto place = operation.kind == Kind::kCheck ? steps.end() : steps.begin() + writes++;
        steps.insert(place, {.keyspace = name.first, .operation = std::move(operation)});
      }
    }
    return steps;
  }

  TransactionResult Send(std::vector<TransactionStep> steps) {
    if (steps.empty()) {
      return {};
    }
    auto result = Wait<TransactionResult>([&](auto handler) {
      core_->Transact(steps, {.timeout = deadline_ - core_->Now()}, std::move(handler));
    });
    result.steps = std::move(steps);
    return result;
  }

  // Returns false if there is no time for another run.
  bool Pause(int runs) {
    CoreParts& parts = *core_->parts_;
    const Duration most = std::min<Duration>(kRerunPauseMax, std::chrono::milliseconds(runs));
    const MonotonicTime until = core_->Now() + Duration(parts.Turn() % most.count());
    return until < deadline_ && Wait<bool>([&](auto handler) {
             const auto done = std::make_shared<Handler<bool>>(std::move(handler));
             if (parts.wait_list->Park(until, [done](const auto&) { (*done)(true); }) == 0) {
               (*done)(true);  // the client is closed, as the next read will say
             }
           });
  }

  ClientCore* const core_;
  const MonotonicTime deadline_;
};

Transaction::KeyUse& Transaction::UseOf(std::string_view keyspace, std::string_view key) {
  return keys_[{std::string(keyspace), std::string(key)}];
}

GetResult Transaction::Get(std::string_view keyspace, std::string_view key) {
  KeyUse& use = UseOf(keyspace, key);
  if (use.write && use.write->kind == BatchOperation::Kind::kDelete) {
    return Refused<GetResult>(
        MakeError(kv::v1::REASON_KEY_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE, "no such key"));
  }
  if (use.write && use.write->kind != BatchOperation::Kind::kTouch) {
    GetResult written;
    written.value = use.write->kind == BatchOperation::Kind::kPut ? use.write->value : use.sum;
    return written;
  }
  if (use.read) {
    return *use.read;
  }
  GetResult read = runs_->Read(keyspace, key);
  if (read.ok() || read.absent()) {
    use.read = read;
  } else if (!failed_read_) {
    failed_read_ = static_cast<const Result&>(read);
  }
  return read;
}

void Transaction::Put(std::string_view keyspace, std::string_view key, std::string_view value,
                      std::optional<std::chrono::milliseconds> ttl) {
  UseOf(keyspace, key).write = {.kind = BatchOperation::Kind::kPut,
                                .key = std::string(key),
                                .value = std::string(value),
                                .ttl = ttl};
}

void Transaction::Delete(std::string_view keyspace, std::string_view key) {
  UseOf(keyspace, key).write = {.kind = BatchOperation::Kind::kDelete, .key = std::string(key)};
}

IncrementResult Transaction::Increment(std::string_view keyspace, std::string_view key,
                                       int64_t delta,
                                       std::optional<std::chrono::milliseconds> ttl) {
  using Kind = BatchOperation::Kind;
  IncrementResult result = Incremented(Get(keyspace, key), delta);
  if (!result.ok()) {
    failed_read_ = failed_read_.value_or(static_cast<const Result&>(result));
    return result;
  }
  KeyUse& use = UseOf(keyspace, key);
  use.sum = std::to_string(result.value);
  if (!use.write) {
    use.write = {.kind = Kind::kIncrement, .key = std::string(key), .delta = delta, .ttl = ttl};
  } else if (use.write->kind != Kind::kIncrement) {
    Put(keyspace, key, use.sum, use.write->kind == Kind::kDelete ? ttl : use.write->ttl);
  } else if (SumFits(use.write->delta, delta)) {
    use.write->delta += delta;
  } else {  // the sum fits, but no single delta leads to it
    Put(keyspace, key, use.sum, use.read.value_or(GetResult()).ttl.value_or(kNeverExpires));
  }
  return result;
}

bool Transaction::Touch(std::string_view keyspace, std::string_view key,
                        std::chrono::milliseconds ttl) {
  const GetResult current = Get(keyspace, key);
  if (!current.ok()) {
    return false;
  }
  KeyUse& use = UseOf(keyspace, key);
  if (use.write && use.write->kind != BatchOperation::Kind::kTouch) {
    Put(keyspace, key, current.value, ttl);
  } else {
    use.write = {.kind = BatchOperation::Kind::kTouch, .key = std::string(key), .ttl = ttl};
  }
  return true;
}

void Transaction::Check(std::string_view keyspace, std::string_view key,
                        const Condition& condition) {
  checks_.push_back(
      {.keyspace = std::string(keyspace),
       .operation = {
           .kind = BatchOperation::Kind::kCheck, .key = std::string(key), .condition = condition}});
}

TransactionResult Client::Transact(const std::function<absl::Status(Transaction&)>& function,
                                   const TransactionOptions& options) {
  ClientCore& core = ClientCore::Of(*this);
  if (core.IsOwnThread()) {
    return CannotWait<TransactionResult>(Outcome::kNotDone, "nothing was sent");
  }
  if (options.request_id) {
    return Refused<TransactionResult>(
        InvalidField("request_id",
                     "is allowed only with a list of steps, because a function may write something "
                     "else when it runs again"));
  }
  return TransactionRuns(&core, options.timeout).Run(function);
}

TransactionResult Client::Transact(const std::vector<TransactionStep>& steps,
                                   const TransactionOptions& options) {
  return Wait<TransactionResult>(ClientCore::Of(*this), [&](auto handler) {
    TransactAsync(steps, options, std::move(handler));
  });
}

void Client::TransactAsync(const std::vector<TransactionStep>& steps,
                           const TransactionOptions& options, Handler<TransactionResult> handler) {
  ClientCore::Of(*this).Transact(steps, options, std::move(handler));
}

}  // namespace quorate::client
