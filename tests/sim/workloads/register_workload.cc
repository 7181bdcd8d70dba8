#include "tests/sim/workloads/register_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tests/sim/checkers/hot_keys.h"
#include "tests/sim/checkers/linearizability.h"
#include "tests/sim/cluster/plan_words.h"
#include "tests/sim/cluster/receipt_check.h"

namespace quorate::sim {
namespace {

constexpr char kName[] = "register";
constexpr uint32_t kClients = 6;
// One client reads only, and one writes without ever reading.
constexpr uint32_t kReader = 5;
constexpr uint32_t kWriter = 6;
constexpr size_t kValueBytesMax = size_t{1} << 20;
// Told of a run.
constexpr size_t kWrongReceiptsMax = 10;

struct NamedVerb {
  std::string_view name;
  HistoryOp op;
  bool has_value;
};
constexpr std::array kRegisterVerbs = {
    NamedVerb{"read", HistoryOp::kRead, false}, NamedVerb{"write", HistoryOp::kWrite, true},
    NamedVerb{"cas", HistoryOp::kCas, true}, NamedVerb{"delete", HistoryOp::kDelete, false}};

// Draws keys, values and what to do with them.
class RegisterDraw {
 public:
  explicit RegisterDraw(SeededRandom random) : random_(random) {}

  std::vector<std::string> Words(uint32_t client) {
    if (UniformBelow(random_, 100) >= 15) {
      return One(client);
    }
    std::vector<std::string> words = {"batch"};
    for (uint64_t steps = 2 + UniformBelow(random_, 4); steps > 0; --steps) {
      const std::vector<std::string> step = One(client);
      words.insert(words.end(), step.begin(), step.end());
    }
    return words;
  }

 private:
  std::vector<std::string> One(uint32_t client) {
    const uint64_t pick = UniformBelow(random_, 100);
    const std::string key = Key();
    if (client == kReader || (client != kWriter && pick < 40)) {
      return {"read", key};
    }
    if (client == kWriter || pick < 65) {
      return {"write", key, Value()};
    }
    if (pick < 92) {
      return {"cas", key, Value()};
    }
    return {"delete", key};
  }
  std::string Key() {
    if (UniformBelow(random_, 100) < 5) {
      return fmt::format("cold{}", UniformBelow(random_, 40));
    }
    return hot_.Pick(random_);
  }
  std::string Value() {
    const std::string value = fmt::format("v{}", ++values_);
    if (UniformBelow(random_, 100) > 1) {
      return value;
    }
    return fmt::format("{}:{}", value, uint64_t{1} << UniformBelow(random_, 17));
  }

  SeededRandom random_;
  // Replaced by new ones as they fill up, so that the checker stays fast.
  HotKeys hot_{4, 200};
  uint64_t values_ = 0;
};

// What is stored for a value's name.
std::string Filled(const std::string& name) {
  const size_t colon = name.find(':');
  if (colon == std::string::npos) {
    return name;
  }
  const auto bytes = ParseNumber(std::string_view(name).substr(colon + 1));
  std::string filled = name;
  if (bytes.ok()) {
    filled.resize(std::clamp(*bytes, name.size(), kValueBytesMax), '.');
  }
  return filled;
}

// The name of what is stored; another one when it is not whole.
std::string NameOf(const std::string& stored) {
  const std::string name = stored.substr(0, stored.find('.'));
  return Filled(name) == stored ? name : "damaged " + name;
}

// As if the operation had been a call of its own.
template <class R>
R ResultOf(const client::BatchOperationResult& each) {
  R result;
  static_cast<client::Result&>(result) = each;
  result.version = each.version;
  result.receipt = each.receipt;
  return result;
}

}  // namespace

std::vector<Operation> DrawRegister(const WorkloadMix& mix, SeededRandom random) {
  RegisterDraw draw(random.Fork());
  std::vector<Operation> operations = DrawMoments(mix, kName, kClients, &random);
  for (Operation& operation : operations) {
    operation.words = draw.Words(operation.client);
  }
  return operations;
}

RegisterWorkload::RegisterWorkload(const WorkloadContext& context, std::string_view workload)
    : Workload(context) {
  SimCluster* const cluster = context_.cluster;
  for (uint32_t index = 0; index < kClients; ++index) {
    const std::string name = fmt::format("{}{}", workload, index + 1);
    std::vector<std::string> endpoints = cluster->Addresses();
    if (index % 2 == 0) {
      endpoints = {SimCluster::AddressOf(1 + index / 2 % cluster->size())};
    }
    users_.push_back({.process = ++next_process_,
                      .client = std::make_unique<SimClient>(
                          context_.scheduler, context_.network, cluster, name, endpoints,
                          context_.scheduler->RandomFor(name).Next())});
  }
}

std::optional<std::vector<RegisterWorkload::Step>> RegisterWorkload::StepsOf(
    const std::vector<std::string>& words) {
  const bool batch = words.front() == "batch";
  std::vector<Step> steps;
  for (size_t i = batch ? 1 : 0; i < words.size();) {
    const auto* const verb =
        std::find_if(kRegisterVerbs.begin(), kRegisterVerbs.end(),
                     [&](const NamedVerb& each) { return words[i] == each.name; });
    const size_t length = verb != kRegisterVerbs.end() && verb->has_value ? 3 : 2;
    if (verb == kRegisterVerbs.end() || i + length > words.size()) {
      return std::nullopt;
    }
    steps.push_back({.op = verb->op, .key = words[i + 1]});
    if (verb->has_value) {
      steps.back().value = words[i + 2];
    }
    i += length;
  }
  if (steps.empty() || (steps.size() > 1 && !batch)) {
    return std::nullopt;
  }
  return steps;
}

absl::Status RegisterWorkload::Begin(const Operation& operation) {
  std::optional<std::vector<Step>> steps = StepsOf(operation.words);
  if (!steps || operation.client > users_.size()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  User* const user = &users_[operation.client - 1];
  if (user->busy) {
    ++tally_.passed_over;
  } else if (operation.words.front() == "batch") {
    Batch(user, std::move(*steps), operation.timeout);
  } else {
    Alone(user, std::move(steps->front()), operation.timeout);
  }
  return absl::OkStatus();
}

void RegisterWorkload::Invoke(User* user, Step* step) {
  ++under_way_;
  user->busy = true;
  keys_.insert(step->key);
  std::optional<std::string> expected;
  if (step->op == HistoryOp::kCas) {
    expected = user->known[step->key].value;
  }
  step->operation =
      history_.Invoke(user->process, step->key, step->op, std::move(expected), step->value, Now());
}

// Where it knows nothing of the key, against absence.
client::Condition RegisterWorkload::ConditionOf(const Known& known) {
  return known.value ? client::Condition::IfVersion(known.version) : client::Condition::IfAbsent();
}

void RegisterWorkload::Alone(User* user, Step step, Duration timeout) {
  Invoke(user, &step);
  client::ClientCore& core = user->client->core();
  const std::string key = step.key;
  if (step.op == HistoryOp::kRead) {
    core.Get(context_.keyspace, key, {.timeout = timeout},
             [this, user, step](const client::GetResult& result) { EndRead(user, step, result); });
    return;
  }
  client::WriteOptions options;
  options.timeout = timeout;
  if (step.op == HistoryOp::kCas) {
    options.condition = ConditionOf(user->known[key]);
  }
  const auto end = [this, user, step](const client::WriteResult& result) {
    EndWrite(user, step, result);
  };
  if (step.op == HistoryOp::kDelete) {
    core.Delete(context_.keyspace, key, options, end);
  } else {
    core.Put(context_.keyspace, key, Filled(*step.value), options, end);
  }
}

void RegisterWorkload::Batch(User* user, std::vector<Step> steps, Duration timeout) {
  client::BatchOperations operations;
  for (Step& step : steps) {
    user->process = ++next_process_;
    Invoke(user, &step);
    if (step.op == HistoryOp::kRead) {
      operations.Get(step.key);
    } else if (step.op == HistoryOp::kDelete) {
      operations.Delete(step.key);
    } else if (step.op == HistoryOp::kCas) {
      operations.Put(step.key, Filled(*step.value), ConditionOf(user->known[step.key]));
    } else {
      operations.Put(step.key, Filled(*step.value));
    }
  }
  user->process = ++next_process_;
  user->client->core().Batch(
      context_.keyspace, operations, {.timeout = timeout},
      [this, user, steps = std::move(steps)](const client::BatchResult& result) {
        for (size_t i = 0; i < steps.size(); ++i) {
          const client::BatchOperationResult& each = result.operations[i];
          ++batch_operations_;
          if (steps[i].op == HistoryOp::kRead) {
            auto read = ResultOf<client::GetResult>(each);
            read.value = each.value;
            EndRead(user, steps[i], read);
          } else {
            EndWrite(user, steps[i], ResultOf<client::WriteResult>(each));
          }
        }
      });
}

void RegisterWorkload::CheckReceipt(const Step& step, const client::Receipt& receipt,
                                    size_t owners_min) {
  history_.Place(step.operation, receipt);
  const std::string wrong = WrongIn(receipt, owners_min);
  if (wrong.empty() || wrong_receipts_.size() == kWrongReceiptsMax) {
    return;
  }
  wrong_receipts_.push_back(fmt::format(
      "a receipt is wrong: {}: {}, by node {}: {}", Describe(history_.entries()[step.operation]),
      client::ServedByName(receipt.served_by), receipt.node_id, wrong));
}

void RegisterWorkload::EndWrite(User* user, const Step& step, const client::WriteResult& result) {
  --under_way_;
  user->busy = false;
  CountWrite(result.outcome);
  repeated_attempts_ += result.attempts > 1 ? result.attempts - 1 : 0;
  if (result.ok() || (result.outcome == client::Outcome::kNotDone &&
                      result.reason == client::Reason::kConditionFalse)) {
    CheckReceipt(step, result.receipt, write_owners_min_);
  }
  if (result.ok()) {
    if (result.receipt.served_by == client::ServedBy::kRequestMemory) {
      ++remembered_answers_;
    }
    user->known[step.key] = {step.value, result.version};
    history_.Ok(step.operation, std::nullopt, Now());
  } else if (result.outcome == client::Outcome::kNotDone) {
    history_.Fail(step.operation, Now());
    if (result.reason == client::Reason::kConditionFalse) {
      user->known.erase(step.key);
    }
  } else {
    history_.Info(step.operation, Now());
    user->process = ++next_process_;
  }
  if (traced()) {
    Trace(Describe(history_.entries()[step.operation]));
  }
}

void RegisterWorkload::EndRead(User* user, const Step& step, const client::GetResult& result) {
  --under_way_;
  user->busy = false;
  const bool served = result.ok() || result.reason == client::Reason::kKeyNotFound;
  CountRead(served);
  if (served) {
    CheckReceipt(step, result.receipt, read_owners_min_);
    if (result.receipt.served_by == client::ServedBy::kLeaderLease) {
      ++lease_reads_;
    }
    if (result.receipt.served_by == client::ServedBy::kLeaderReadIndex) {
      ++read_index_reads_;
    }
    std::optional<std::string> value;
    if (result.ok()) {
      value = NameOf(result.value);
    }
    user->known[step.key] = {value, result.version};
    history_.Ok(step.operation, std::move(value), Now());
  } else {
    history_.Fail(step.operation, Now());
  }
  if (traced()) {
    Trace(Describe(history_.entries()[step.operation]));
  }
}

void RegisterWorkload::ReadEverything() {
  User* const user = &users_.back();
  for (const std::string& key : std::set<std::string>(keys_)) {
    user->process = ++next_process_;
    Alone(user, {.key = key}, std::chrono::seconds(5));
  }
}

std::vector<std::string> RegisterWorkload::Judge() const {
  std::vector<std::string> violations = wrong_receipts_;
  const LinearizabilityResult result = CheckLinearizability(history_);
  if (!result.ok) {
    violations.push_back("not linearizable: " + result.explanation);
  }
  return violations;
}

void RegisterWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  (*counts)["batch_operations"] += batch_operations_;
  (*counts)["client_retries"] += repeated_attempts_;
  (*counts)["lease_reads"] += lease_reads_;
  (*counts)["read_index_reads"] += read_index_reads_;
  (*counts)["remembered_answers"] += remembered_answers_;
}

}  // namespace quorate::sim
