#include <fmt/format.h>

#include <optional>
#include <vector>

#include "tests/integration/history_user.h"

namespace quorate {
namespace {

using client::BatchOperations;
using client::BatchResult;
using client::Condition;
using client::Outcome;
using sim::HistoryOp;
using sim::HistoryStep;
using std::chrono::nanoseconds;

constexpr size_t kAccounts = 8;
constexpr int64_t kDeposit = 100;
constexpr const char* kTag = "bank";

class BankUser : public HistoryUser {
 public:
  using HistoryUser::HistoryUser;

  // Fills all accounts; repeated under its first name until that is known to be done.
  void Prepare() override {
    BatchOperations puts;
    std::vector<HistoryStep> steps;
    for (size_t i = 0; i < kAccounts; ++i) {
      puts.Put(AccountKey(i), std::to_string(kDeposit), Condition::IfAbsent());
      steps.push_back(HistoryStep::Add(AccountKey(i), kDeposit));
    }
    const size_t operation =
        record_->Begin({.process = process_, .op = HistoryOp::kTxn, .steps = steps});
    client::TransactionOptions options{.timeout = kPatience};
    BatchResult result = Atomically(puts, options);
    if (result.outcome == Outcome::kUnknown) {
      options.request_id = result.request_id;
      result = Atomically(puts, options);
    }
    record_->Place(operation, result.operations.front().receipt);
    record_->EndSteps(operation, result, steps);
    if (!result.ok()) {
      record_->AddViolation("the accounts cannot be filled");
    }
    GoOnAfter(result);
  }

  void ReadAll() override {
    if (!Read(PatienceLeft()) || (!is_spread() && !Scan(PatienceLeft()))) {
      record_->AddViolation("the accounts cannot be read at the end");
    }
  }

 private:
  struct Account {
    int64_t balance;
    client::Version version;
  };

  [[nodiscard]] std::string AccountKey(size_t account) const {
    return is_spread() ? fmt::format("{}{}", kTag, account)
                       : fmt::format("{{{}}}{}", kTag, account);
  }

  void Next(nanoseconds timeout) override {
    // A scan of several partitions is no snapshot, so its total proves nothing.
    if (!is_spread() && UniformBelow(random_, 100) < 25) {
      Scan(timeout);
      return;
    }
    const std::optional<std::vector<Account>> accounts = Read(timeout);
    if (accounts && UniformBelow(random_, 100) < 70) {
      Transfer(*accounts, timeout);
    }
  }

  // All accounts at one moment; nothing when that was not served.
  std::optional<std::vector<Account>> Read(nanoseconds timeout) {
    BatchOperations gets;
    std::vector<HistoryStep> steps;
    for (size_t i = 0; i < kAccounts; ++i) {
      gets.Get(AccountKey(i));
      steps.push_back(HistoryStep::Read(AccountKey(i)));
    }
    const size_t operation =
        record_->Begin({.process = process_, .op = HistoryOp::kTxn, .steps = steps});
    const BatchResult result = Atomically(gets, {.timeout = timeout});
    std::vector<Account> accounts;
    for (size_t i = 0; i < kAccounts && result.ok(); ++i) {
      const client::BatchOperationResult& got = result.operations[i];
      steps[i].value = got.value;
      accounts.push_back({sim::WholeNumber(got.value).value_or(0), got.version});
    }
    record_->Place(operation, result.operations.front().receipt);
    record_->EndSteps(operation, result, std::move(steps));
    if (!result.ok()) {
      record_->CountRefusal(result);
      return std::nullopt;
    }
    record_->Count("read");
    return accounts;
  }

  // One page of one partition, which is one moment.
  bool Scan(nanoseconds timeout) {
    const size_t operation = record_->Begin(
        {.process = process_, .key = kTag, .op = HistoryOp::kScan, .is_snapshot = true});
    client::ScanPage page = keyspace().Scan({.routing_key = kTag}, {.timeout = timeout});
    if (page.ok() && !page.next_page_token.empty()) {
      // More pages would be more moments.
      page.outcome = Outcome::kNotDone;
      record_->Count("partial-scan");
    }
    std::vector<HistoryStep> steps;
    for (client::ScanEntry& entry : page.entries) {
      steps.push_back(HistoryStep::Read(std::move(entry.key), std::move(entry.value)));
    }
    record_->Place(operation, page.receipt);
    record_->EndSteps(operation, page, std::move(steps));
    record_->CountEnd("scan", page);
    return page.ok();
  }

  void Transfer(const std::vector<Account>& accounts, nanoseconds timeout) {
    const size_t from = UniformBelow(random_, kAccounts);
    const size_t to = (from + 1 + UniformBelow(random_, kAccounts - 1)) % kAccounts;
    if (accounts[from].balance == 0) {
      return;
    }
    const int64_t amount = 1 + static_cast<int64_t>(UniformBelow(
                                   random_, static_cast<uint64_t>(accounts[from].balance)));
    const std::vector<HistoryStep> steps = {HistoryStep::Add(AccountKey(from), -amount),
                                            HistoryStep::Add(AccountKey(to), amount)};
    const auto put = [this, &accounts](BatchOperations* batch, size_t account, int64_t balance) {
      batch->Put(AccountKey(account), std::to_string(balance),
                 Condition::IfVersion(accounts[account].version));
    };
    BatchOperations batch;
    put(&batch, from, accounts[from].balance - amount);
    put(&batch, to, accounts[to].balance + amount);
    const size_t operation =
        record_->Begin({.process = process_, .op = HistoryOp::kTxn, .steps = steps});
    const BatchResult result = Atomically(batch, {.timeout = timeout});
    record_->Place(operation, result.operations.front().receipt);
    record_->EndSteps(operation, result, steps);
    record_->CountEnd("transfer", result);
    GoOnAfter(result);
  }
};

}  // namespace

std::unique_ptr<HistoryUser> NewBankUser(HistoryRecord* record, HistoryTarget target,
                                         uint64_t seed) {
  return std::make_unique<BankUser>(record, std::move(target), seed);
}

}  // namespace quorate
