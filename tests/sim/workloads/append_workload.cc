#include "tests/sim/workloads/append_workload.h"

#include <fmt/format.h>

#include <sstream>
#include <utility>

#include "tests/sim/checkers/append.h"

namespace quorate::sim {
namespace {

constexpr char kAppendName[] = "append";
constexpr uint32_t kAppendClients = 8;
constexpr uint64_t kListsPerTag = 3;
// Then other lists take their place, since each read carries all of a list.
constexpr uint64_t kTransactionsPerTag = 150;

constexpr uint64_t kListsAcross = 5;
constexpr Duration kListsWatchedWithin = std::chrono::seconds(30);

std::vector<std::string> ElementsOf(const std::string& list) {
  std::vector<std::string> elements;
  std::istringstream stream(list);
  for (std::string element; std::getline(stream, element, ',');) {
    elements.push_back(element);
  }
  return elements;
}

std::string TagOf(const std::string& key) { return key.substr(0, key.find('/') + 1); }

// A get, or a get and a put of its key.
bool IsSingleCall(const client::BatchOperations& operations) {
  return operations.all().size() <= 2 &&
         operations.all().front().key == operations.all().back().key;
}

}  // namespace

std::vector<Operation> DrawAppend(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, kAppendName, kAppendClients, &random);
  uint64_t number = 0;
  uint64_t element = 0;
  for (Operation& operation : operations) {
    const uint64_t tag = 1 + number++ / kTransactionsPerTag;
    for (uint64_t steps = 1 + UniformBelow(random, 4); steps > 0; --steps) {
      const std::string key =
          fmt::format("{{lists{}}}/{}", tag, UniformBelow(random, kListsPerTag));
      if (Chance(random, 0.5)) {
        operation.words.insert(operation.words.end(), {"read", key});
      } else {
        operation.words.insert(operation.words.end(), {"append", key, std::to_string(++element)});
      }
    }
  }
  return operations;
}

std::vector<Operation> DrawAppendAcross(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawAppend(mix, random.Fork());
  for (Operation& operation : operations) {
    operation.workload = "append-across";
    for (std::string& word : operation.words) {
      if (word.starts_with('{')) {
        word = fmt::format("{}/{}", word.substr(1, word.find('}') - 1),
                           UniformBelow(random, kListsAcross));
      }
    }
    if (Chance(random, 0.15)) {
      operation.words = {"scan", operation.words[1]};
    }
  }
  return operations;
}

AppendWorkload::AppendWorkload(const WorkloadContext& context, bool across)
    : Workload(context), across_(across) {
  for (uint32_t index = 0; index < kAppendClients; ++index) {
    users_.push_back({MakeClient(fmt::format("{}{}", across ? "lists" : "append", index + 1))});
  }
  if (across) {
    watcher_ = std::make_unique<SimWatcher>(
        SimWatcher::Setting{.scheduler = context.scheduler,
                            .network = context.network,
                            .cluster = context.cluster,
                            .keyspace = context.keyspace,
                            .address = "watcher of lists",
                            .on_message = [this](SeenMessage* message) { Hear(*message); }},
        SeenWatch{.range = {.prefix = "lists"}});
    watcher_->Open();
  }
}

bool AppendWorkload::Idle() const {
  return under_way_ == 0 &&
         (!watched_until_ || watched_ == final_ || context_.scheduler->Now() >= *watched_until_);
}

void AppendWorkload::Hear(const SeenMessage& message) {
  for (const client::WatchEvent& event : message.events) {
    if (event.key.empty()) {
      continue;
    }
    std::string& list = watched_[event.key];
    if (!(event.value + ",").starts_with(list.empty() ? "" : list + ",")) {
      wrongly_watched_.push_back(
          fmt::format("the watch showed {} as [{}] and then [{}]", event.key, list, event.value));
    }
    list = event.value;
    changes_watched_ += event.kind == client::WatchEvent::Kind::kPut ? 1 : 0;
  }
}

std::optional<AppendWorkload::Transaction> AppendWorkload::TransactionOf(
    const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  Transaction transaction{.keys = {}, .appends = {}, .timeout = operation.timeout};
  for (size_t i = 0; i < words.size();) {
    const bool append = words[i] == "append";
    if ((!append && words[i] != "read" && words[i] != "scan") ||
        i + (append ? 2 : 1) >= words.size()) {
      return std::nullopt;
    }
    const std::string& key = words[i + 1];
    transaction.keys.insert(key);
    if (TagOf(key) != TagOf(*transaction.keys.begin())) {
      return std::nullopt;
    }
    if (append) {
      transaction.appends[key].push_back(words[i + 2]);
    }
    i += append ? 3 : 2;
  }
  return transaction;
}

absl::Status AppendWorkload::Begin(const Operation& operation) {
  const std::optional<Transaction> transaction = TransactionOf(operation);
  if (!transaction || operation.client > users_.size()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  User* const user = &users_[operation.client - 1];
  if (user->busy) {
    ++tally_.passed_over;
  } else {
    for (const std::string& key : transaction->keys) {
      keys_[TagOf(key)].insert(key);
    }
    operation.words.front() == "scan" ? Scan(user, operation.words[1], operation.timeout)
                                      : Read(user, *transaction);
  }
  return absl::OkStatus();
}

void AppendWorkload::Send(User* user, const client::BatchOperations& operations, Duration timeout,
                          client::Handler<client::BatchResult> handler) {
  ++under_way_;
  user->busy = true;
  if (across_ && operations.all().size() == 1) {
    user->client->core().Get(
        context_.keyspace, operations.all().front().key, {.timeout = timeout},
        [this, user, handler = std::move(handler)](const client::GetResult& got) mutable {
          --under_way_;
          user->busy = false;
          client::BatchResult result;
          client::BatchOperationResult& only = result.operations.emplace_back();
          static_cast<client::Result&>(only) = got;
          only.value = got.value;
          only.version = got.version;
          only.receipt = got.receipt;
          handler(std::move(result));
        });
    return;
  }
  SendAtomically(user->client.get(), operations, across_ && !IsSingleCall(operations), timeout,
                 [this, user, handler = std::move(handler)](client::BatchResult result) mutable {
                   --under_way_;
                   user->busy = false;
                   handler(std::move(result));
                 });
}

std::optional<std::vector<HistoryStep>> AppendWorkload::Seen(const std::set<std::string>& keys,
                                                             const client::BatchResult& result) {
  std::vector<HistoryStep> steps;
  for (const std::string& key : keys) {
    const client::BatchOperationResult& each = result.operations[steps.size()];
    if (!each.ok() && each.reason != client::Reason::kKeyNotFound) {
      return std::nullopt;
    }
    steps.push_back(HistoryStep::ReadList(key, ElementsOf(each.value_or(""))));
  }
  return steps;
}

void AppendWorkload::Read(User* user, const Transaction& transaction) {
  client::BatchOperations operations;
  std::vector<HistoryStep> steps;
  for (const std::string& key : transaction.keys) {
    operations.Get(key);
    steps.push_back(HistoryStep::ReadList(key));
  }
  const size_t entry = history_.Invoke({.process = ++next_process_,
                                        .op = HistoryOp::kTxn,
                                        .steps = std::move(steps),
                                        .begin = Now()});
  Send(user, operations, transaction.timeout,
       [this, user, transaction, entry](const client::BatchResult& result) {
         std::optional<std::vector<HistoryStep>> seen = Seen(transaction.keys, result);
         CountRead(seen.has_value());
         history_.Place(entry, result.operations.front().receipt);
         if (!seen) {
           return history_.Fail(entry, Now());
         }
         for (size_t i = 0; watched_until_ && i < seen->size(); ++i) {
           if (result.operations[i].ok()) {
             final_[(*seen)[i].key] = result.operations[i].value;
           }
         }
         history_.Ok(entry, std::move(*seen), Now());
         if (traced()) {
           Trace(Describe(history_.entries()[entry]));
         }
         if (!transaction.appends.empty() && !stopped()) {
           Append(user, transaction, result);
         }
       });
}

void AppendWorkload::Scan(User* user, const std::string& key, Duration timeout) {
  const size_t entry = history_.Invoke({.process = ++next_process_,
                                        .op = HistoryOp::kTxn,
                                        .steps = {HistoryStep::ReadList(key)},
                                        .begin = Now()});
  ++under_way_;
  user->busy = true;
  const bool reverse = next_process_ % 2 == 0;
  user->client->core().Scan(
      context_.keyspace, {.prefix = TagOf(key), .routing_key = key},
      {.timeout = timeout, .reverse = reverse},
      [this, user, key, entry](const client::ScanPage& page) {
        --under_way_;
        user->busy = false;
        CountRead(page.ok());
        history_.Place(entry, page.receipt);
        std::vector<HistoryStep> steps;
        bool has_key = false;
        for (const client::ScanEntry& each : page.entries) {
          steps.push_back(HistoryStep::ReadList(each.key, ElementsOf(each.value)));
          has_key = has_key || each.key == key;
        }
        if (!has_key && page.next_page_token.empty()) {
          steps.push_back(HistoryStep::ReadList(key, {}));
        }
        page.ok() && !steps.empty() ? history_.Ok(entry, std::move(steps), Now())
                                    : history_.Fail(entry, Now());
      });
}

void AppendWorkload::Append(User* user, const Transaction& transaction,
                            const client::BatchResult& read) {
  client::BatchOperations operations;
  std::vector<HistoryStep> steps;
  for (const std::string& key : transaction.keys) {
    operations.Get(key);
    steps.push_back(HistoryStep::ReadList(key));
  }
  size_t position = 0;
  for (const std::string& key : transaction.keys) {
    const client::BatchOperationResult& before = read.operations[position++];
    const auto appends = transaction.appends.find(key);
    if (appends == transaction.appends.end()) {
      continue;
    }
    std::string list = before.ok() ? before.value : "";
    for (const std::string& element : appends->second) {
      list += (list.empty() ? "" : ",") + element;
      steps.push_back(HistoryStep::Append(key, element));
    }
    operations.Put(
        key, list,
        before.ok() ? client::Condition::IfVersion(before.version) : client::Condition::IfAbsent());
  }
  if (across_ && !IsSingleCall(operations)) {
    operations.Add({.kind = client::BatchOperation::Kind::kIncrement,
                    .key = fmt::format("expiring/{}", next_process_ % kListsAcross),
                    .delta = 1,
                    .ttl = std::chrono::milliseconds(100)});
  }
  const size_t entry = history_.Invoke(
      {.process = ++next_process_, .op = HistoryOp::kTxn, .steps = steps, .begin = Now()});
  Send(user, operations, transaction.timeout,
       [this, keys = transaction.keys, steps, entry](const client::BatchResult& result) {
         CountWrite(result.outcome);
         history_.Place(entry, result.operations.front().receipt);
         std::optional<std::vector<HistoryStep>> seen = Seen(keys, result);
         if (result.outcome == client::Outcome::kDone && seen) {
           ++appended_;
           seen->insert(seen->end(), steps.begin() + static_cast<ptrdiff_t>(keys.size()),
                        steps.end());
           history_.Ok(entry, std::move(*seen), Now());
         } else if (result.outcome == client::Outcome::kNotDone) {
           history_.Fail(entry, Now(), std::string(client::ReasonName(result.reason)));
         } else {
           history_.Info(entry, Now(), std::string(client::ReasonName(result.reason)));
         }
         if (traced()) {
           Trace(Describe(history_.entries()[entry]));
         }
       });
}

void AppendWorkload::ReadEverything() {
  if (across_) {
    watched_until_ = context_.scheduler->Now() + kListsWatchedWithin;
  }
  for (const auto& [tag, keys] : keys_) {
    Read(&users_.back(), {.keys = keys, .appends = {}, .timeout = std::chrono::seconds(5)});
  }
}

std::vector<std::string> AppendWorkload::Judge() const {
  std::vector<std::string> violations = wrongly_watched_;
  if (watched_ != final_) {
    violations.push_back("the watch did not end with the lists as they are; its status: " +
                         watcher_->error().ToString());
  }
  if (const CheckResult result = CheckAppend(history_); !result.ok) {
    violations.push_back("not strictly serializable: " + result.explanation);
  }
  return violations;
}

void AppendWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  (*counts)["append_transactions"] += appended_;
  (*counts)["append_changes_watched"] += changes_watched_;
}

}  // namespace quorate::sim
