#include "tests/sim/workloads/bank_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/sim/checkers/bank.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

constexpr char kBankName[] = "bank";
constexpr uint32_t kBankClients = 8;
constexpr uint64_t kAccounts = 5;
constexpr int64_t kDeposit = 100;
constexpr uint64_t kAmountMax = 1'000'000;
constexpr char kBankTag[] = "bank";

// The words after the first: accounts, and an amount at the end. Nothing where one makes no sense.
std::optional<std::vector<uint64_t>> NumbersOf(const std::vector<std::string>& words) {
  std::vector<uint64_t> numbers;
  for (size_t i = 1; i < words.size(); ++i) {
    const auto number = ParseNumber(words[i]);
    const uint64_t most = i + 1 == words.size() ? kAmountMax : kAccounts;
    if (!number.ok() || *number == 0 || *number > most) {
      return std::nullopt;
    }
    numbers.push_back(*number);
  }
  return numbers;
}

}  // namespace

std::vector<Operation> DrawBank(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, kBankName, kBankClients, &random);
  uint64_t deposits = 0;
  for (Operation& operation : operations) {
    const uint64_t pick = UniformBelow(random, 100);
    const uint64_t from = 1 + UniformBelow(random, kAccounts);
    const uint64_t to = 1 + (from + UniformBelow(random, kAccounts - 1)) % kAccounts;
    if (deposits < kAccounts) {
      operation.words = {"deposit", std::to_string(++deposits), std::to_string(kDeposit)};
    } else if (pick < 15) {
      operation.words = {"read"};
    } else if (pick < 30) {
      operation.words = {"scan"};
    } else {
      operation.words = {"transfer", std::to_string(from), std::to_string(to),
                         std::to_string(1 + UniformBelow(random, 60))};
    }
  }
  return operations;
}

std::vector<Operation> DrawBankAcross(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawBank(mix, random);
  for (Operation& operation : operations) {
    operation.workload = "bank-across";
    std::ranges::replace(operation.words, std::string("scan"), std::string("read"));
  }
  return operations;
}

std::string BankWorkload::AccountKey(uint64_t account) const {
  return across_ ? fmt::format("account/{}", account) : fmt::format("{{{}}}/{}", kBankTag, account);
}

BankWorkload::BankWorkload(const WorkloadContext& context, bool across)
    : Workload(context), across_(across) {
  for (uint32_t index = 0; index < kBankClients; ++index) {
    users_.push_back({MakeClient(fmt::format("{}{}", across ? "transfer" : "bank", index + 1))});
  }
}

absl::Status BankWorkload::Begin(const Operation& operation) {
  const std::string& verb = operation.words.front();
  const auto numbers = NumbersOf(operation.words);
  const size_t wanted = verb == "transfer" ? 3 : verb == "deposit" ? 2 : 0;
  const bool known = wanted > 0 || verb == "read" || verb == "scan";
  if (!numbers || numbers->size() != wanted || !known || operation.client > users_.size()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  User* const user = &users_[operation.client - 1];
  if (user->busy) {
    ++tally_.passed_over;
  } else if (verb == "scan") {
    Scan(user, operation.timeout);
  } else if (verb == "deposit") {
    Move(user, {.to = (*numbers)[0], .amount = static_cast<int64_t>((*numbers)[1])}, nullptr,
         operation.timeout);
  } else if (verb == "transfer") {
    Read(user, operation.timeout,
         {(*numbers)[0], (*numbers)[1], static_cast<int64_t>((*numbers)[2])});
  } else {
    Read(user, operation.timeout, {});
  }
  return absl::OkStatus();
}

void BankWorkload::Send(User* user, const client::BatchOperations& operations, Duration timeout,
                        client::Handler<client::BatchResult> handler) {
  ++under_way_;
  user->busy = true;
  SendAtomically(user->client.get(), operations, across_, timeout,
                 [this, user, handler = std::move(handler)](client::BatchResult result) mutable {
                   --under_way_;
                   user->busy = false;
                   handler(std::move(result));
                 });
}

void BankWorkload::Read(User* user, Duration timeout, const Transfer& then) {
  client::BatchOperations operations;
  std::vector<HistoryStep> steps;
  for (uint64_t account = 1; account <= kAccounts; ++account) {
    operations.Get(AccountKey(account));
    steps.push_back(HistoryStep::Read(AccountKey(account)));
  }
  const size_t entry = history_.Invoke(
      {.process = ++next_process_, .op = HistoryOp::kTxn, .steps = steps, .begin = Now()});
  Send(user, operations, timeout,
       [this, user, timeout, then, steps, entry](const client::BatchResult& result) mutable {
         bool served = true;
         for (size_t i = 0; i < steps.size(); ++i) {
           const client::BatchOperationResult& each = result.operations[i];
           served = served && (each.ok() || each.reason == client::Reason::kKeyNotFound);
           if (each.ok()) {
             steps[i].value = each.value;
           }
         }
         CountRead(served);
         history_.Place(entry, result.operations.front().receipt);
         if (!served) {
           return history_.Fail(entry, Now());
         }
         history_.Ok(entry, std::move(steps), Now());
         if (traced()) {
           Trace(Describe(history_.entries()[entry]));
         }
         if (then.from == 0 || stopped()) {
           return;
         }
         if (std::ranges::any_of(result.operations, [](const auto& each) { return each.ok(); })) {
           Move(user, then, &result.operations[then.from - 1], timeout);
         } else {
           Move(user, {.to = then.from, .amount = kDeposit}, nullptr, timeout);
         }
       });
}

void BankWorkload::Scan(User* user, Duration timeout) {
  const size_t entry = history_.Invoke({.process = ++next_process_,
                                        .key = kBankTag,
                                        .op = HistoryOp::kScan,
                                        .is_snapshot = true,
                                        .begin = Now()});
  ++under_way_;
  user->busy = true;
  user->client->core().Scan(
      context_.keyspace,
      {.prefix = AccountKey(0).substr(0, AccountKey(0).size() - 1), .routing_key = kBankTag},
      {.timeout = timeout}, [this, user, entry](const client::ScanPage& page) {
        --under_way_;
        user->busy = false;
        CountRead(page.ok());
        history_.Place(entry, page.receipt);
        if (!page.ok()) {
          return history_.Fail(entry, Now());
        }
        ++scans_;
        std::vector<HistoryStep> steps;
        for (const client::ScanEntry& each : page.entries) {
          steps.push_back(HistoryStep::Read(each.key, each.value));
        }
        history_.Ok(entry, std::move(steps), Now());
        if (traced()) {
          Trace(Describe(history_.entries()[entry]));
        }
      });
}

void BankWorkload::Move(User* user, const Transfer& transfer,
                        const client::BatchOperationResult* balance, Duration timeout) {
  client::BatchOperations operations;
  std::vector<HistoryStep> steps;
  if (balance != nullptr) {
    const int64_t left =
        WholeNumber(balance->ok() ? balance->value : "0").value_or(0) - transfer.amount;
    if (left < 0) {
      return;
    }
    operations.Put(AccountKey(transfer.from), std::to_string(left),
                   client::Condition::IfVersion(balance->version));
    steps.push_back(HistoryStep::Add(AccountKey(transfer.from), -transfer.amount));
  }
  operations.Increment(AccountKey(transfer.to), transfer.amount);
  steps.push_back(HistoryStep::Add(AccountKey(transfer.to), transfer.amount));
  const size_t entry = history_.Invoke(
      {.process = ++next_process_, .op = HistoryOp::kTxn, .steps = steps, .begin = Now()});
  Send(user, operations, timeout,
       [this, steps = std::move(steps), entry](const client::BatchResult& result) {
         EndWrite(entry, steps, result);
       });
}

void BankWorkload::EndWrite(size_t entry, std::vector<HistoryStep> steps,
                            const client::BatchResult& result) {
  CountWrite(result.outcome);
  history_.Place(entry, result.operations.front().receipt);
  if (result.outcome == client::Outcome::kDone) {
    ++transfers_;
    history_.Ok(entry, std::move(steps), Now());
  } else if (result.outcome == client::Outcome::kNotDone) {
    history_.Fail(entry, Now(), std::string(client::ReasonName(result.reason)));
  } else {
    history_.Info(entry, Now(), std::string(client::ReasonName(result.reason)));
  }
  if (traced()) {
    Trace(Describe(history_.entries()[entry]));
  }
}

void BankWorkload::ReadEverything() {
  Read(&users_.back(), std::chrono::seconds(5), {});
  if (!across_) {
    Scan(&users_.back(), std::chrono::seconds(5));
  }
}

std::vector<std::string> BankWorkload::Judge() const {
  const CheckResult result = CheckBank(history_);
  // Where no account was ever filled, there is no total.
  if (result.ok || (!result.decided && transfers_ == 0)) {
    return {};
  }
  return {"money was made or lost: " + result.explanation};
}

void BankWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  (*counts)["bank_transfers"] += transfers_;
  (*counts)["bank_scans"] += scans_;
}

}  // namespace quorate::sim
