#include "tests/sim/workloads/expiry_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

using Verb = client::BatchOperation::Kind;

constexpr uint32_t kExpiryClients = 4;
constexpr size_t kExpiryCallsMax = 64;
constexpr size_t kWordsOfStep = 5;
constexpr size_t kWrongRefusalsMax = 10;
// In the order of Verb.
constexpr std::array<std::string_view, 6> kExpiryVerbs = {"get",       "put",   "delete",
                                                          "increment", "touch", "check"};

// Of "SPACE {tag}rest": what decides the group.
std::string LaneOf(const std::string& name) { return name.substr(0, name.find('}')); }

client::BatchOperationResult AsStepResult(const client::GetResult& got) {
  client::BatchOperationResult result;
  static_cast<client::Result&>(result) = got;
  result.value = got.value;
  result.version = got.version;
  result.receipt = got.receipt;
  result.ttl = got.ttl;
  return result;
}

client::BatchOperationResult AsStepResult(const client::WriteResult& written, int64_t number) {
  client::BatchOperationResult result;
  static_cast<client::Result&>(result) = written;
  result.version = written.version;
  result.existed = written.existed;
  result.number = number;
  result.receipt = written.receipt;
  result.current_version = written.current_version;
  result.current_value = written.current_value;
  return result;
}

bool ConditionWasFalse(const client::BatchOperationResult& result) {
  return result.exact_reason() == client::ExactReason::kConditionFalse;
}

// What an answer says of the key as it was before.
ExpiryStep SightOf(const client::BatchOperation& asked,
                   const client::BatchOperationResult& result) {
  ExpiryStep step;
  const auto saw = [&step](bool present) {
    step.saw = present ? ExpiryStep::Saw::kPresent : ExpiryStep::Saw::kAbsent;
  };
  if (ConditionWasFalse(result)) {
    saw(result.current_version.has_value());
    step.seen = result.current_value.value_or("");
    step.version = result.current_version ? result.current_version->ToHex() : "";
  } else if (result.absent()) {
    saw(false);
  }
  if (!result.ok()) {
    return step;
  }
  step.version = asked.kind == Verb::kDelete ? "" : result.version.ToHex();
  step.seen = asked.condition.if_value.value_or("");
  if (asked.kind == Verb::kGet) {
    saw(true);
    step.seen = result.value.starts_with('v') ? result.value : "";
    step.left = result.ttl.value_or(client::kNeverExpires);
  } else if (asked.kind == Verb::kIncrement) {
    saw(result.number != 1);
  } else if (asked.kind == Verb::kDelete) {
    saw(result.existed);
  } else if (asked.condition.if_absent) {
    saw(false);
  } else if (asked.kind == Verb::kTouch || asked.condition.if_present || asked.condition.if_value) {
    saw(true);
  }
  return step;
}

ExpiryStep::Did EffectOf(Verb verb, const client::BatchOperationResult& result) {
  if (result.outcome == client::Outcome::kNotDone) {
    return ExpiryStep::Did::kNothing;
  }
  if (verb == Verb::kPut || (verb == Verb::kIncrement && (!result.ok() || result.number == 1))) {
    return ExpiryStep::Did::kSet;
  }
  return verb == Verb::kTouch    ? ExpiryStep::Did::kTouch
         : verb == Verb::kDelete ? ExpiryStep::Did::kRemove
                                 : ExpiryStep::Did::kNothing;
}

}  // namespace

ExpiryWorkload::ExpiryWorkload(const WorkloadContext& context)
    : Workload(context), watch_(context.cluster, &run_) {
  for (uint32_t client = 1; client <= kExpiryClients; ++client) {
    clients_.push_back(MakeClient(fmt::format("expiry {}", client)));
  }
}

std::string ExpiryWorkload::KeyspaceOf(const std::string& space) const {
  return space == "plain" ? context_.keyspace : space;
}

absl::Status ExpiryWorkload::Begin(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  const bool scans = words.size() == 3 && words[1] == "scan" && words[2].starts_with('{');
  std::vector<client::BatchOperation> steps;
  if (operation.client < 1 || operation.client > kExpiryClients ||
      (words[0] != "plain" && words[0] != "timed" && words[0] != "owned") ||
      (!scans && !ParseSteps(words, &steps))) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  if (!created_.contains(words[0]) || calls_.size() >= kExpiryCallsMax) {
    ++tally_.passed_over;
    Create(words[0]);
    return absl::OkStatus();
  }
  client::ClientCore* const core = &clients_[operation.client - 1]->core();
  if (scans) {
    Scan(core, words[0], words[2], operation.timeout);
  } else if (words[1] == "one") {
    One(core, Open(words[0], std::move(steps)), operation.timeout);
  } else {
    Batch(core, Open(words[0], std::move(steps)),
          {.timeout = operation.timeout, .atomic = words[1] == "atomic"});
  }
  return absl::OkStatus();
}

bool ExpiryWorkload::ParseSteps(const std::vector<std::string>& words,
                                std::vector<client::BatchOperation>* steps) {
  if (words.size() % kWordsOfStep != 2) {
    return false;
  }
  for (size_t at = 2; at < words.size(); at += kWordsOfStep) {
    const auto* const verb = std::find(kExpiryVerbs.begin(), kExpiryVerbs.end(), words[at]);
    const auto ttl = ParseNumber(words[at + 3]);
    const std::string& condition = words[at + 4];
    if (verb == kExpiryVerbs.end() || (!ttl.ok() && words[at + 3] != "-")) {
      return false;
    }
    client::BatchOperation& step = steps->emplace_back();
    step.kind = static_cast<Verb>(verb - kExpiryVerbs.begin());
    step.key = words[at + 1];
    step.value = step.kind == Verb::kPut ? words[at + 2] : "";
    step.delta = step.kind == Verb::kIncrement ? 1 : 0;
    if (ttl.ok()) {
      step.ttl = std::chrono::milliseconds(*ttl);
    }
    if (condition == "seen") {
      step.condition.if_value =
          last_seen_.try_emplace(words[0] + " " + step.key, "v").first->second;
    } else if (condition == "absent" || condition == "present") {
      (condition == "absent" ? step.condition.if_absent : step.condition.if_present) = true;
    } else if (condition != "-") {
      return false;
    }
  }
  return words[1] == "one" ? steps->size() == 1 && steps->front().kind != Verb::kCheck
                           : !steps->empty() && (words[1] == "batch" || words[1] == "atomic");
}

void ExpiryWorkload::Create(const std::string& space) {
  if (created_.contains(space) || !creating_.insert(space).second) {
    return;
  }
  client::Policy policy;
  policy.replicas = context_.cluster->size() >= 3 ? 3 : 1;
  policy.partitions = 2;
  policy.ttl = kExpiryKeyspaceTtl;
  if (space == "owned") {
    policy.replication = client::Replication::kQuorum;
    policy.atomic = false;
  } else {
    policy.lease = client::LeaseUse::kOff;  // clocks may be drawn that no lease bears
    policy.durability = context_.durability;
  }
  clients_.front()->core().CreateKeyspace(
      space, policy, {.timeout = std::chrono::seconds(3)},
      [this, space](const client::CreateKeyspaceResult& result) {
        creating_.erase(space);
        if (result.ok()) {
          created_.insert(space);
        }
        Trace(fmt::format("create {}: {}", space, result.status.ToString()));
      });
}

uint64_t ExpiryWorkload::Open(const std::string& space, std::vector<client::BatchOperation> steps) {
  calls_[++calls_begun_] = {
      .space = space, .begin = Now(), .wall = watch_.Walls(), .steps = std::move(steps)};
  return calls_begun_;
}

ExpiryWorkload::Call ExpiryWorkload::Close(uint64_t call) {
  NoteWalls();
  return std::move(calls_.extract(call).mapped());
}

void ExpiryWorkload::One(client::ClientCore* core, uint64_t call, Duration timeout) {
  const client::BatchOperation asked = calls_.at(call).steps.front();
  const std::string keyspace = KeyspaceOf(calls_.at(call).space);
  const client::WriteOptions options{
      .timeout = timeout, .condition = asked.condition, .ttl = asked.ttl};
  const auto written = [this, call, asked](const client::WriteResult& result) {
    End(Close(call), asked, AsStepResult(result, 0));
  };
  if (asked.kind == Verb::kGet) {
    core->Get(keyspace, asked.key, {.timeout = timeout},
              [this, call, asked](const client::GetResult& result) {
                End(Close(call), asked, AsStepResult(result));
              });
  } else if (asked.kind == Verb::kIncrement) {
    core->Increment(keyspace, asked.key, 1, {.timeout = timeout, .ttl = asked.ttl},
                    [this, call, asked](const client::IncrementResult& result) {
                      End(Close(call), asked, AsStepResult(result, result.value));
                    });
  } else if (asked.kind == Verb::kPut) {
    core->Put(keyspace, asked.key, asked.value, options, written);
  } else if (asked.kind == Verb::kTouch) {
    core->Touch(keyspace, asked.key, options, written);
  } else {
    core->Delete(keyspace, asked.key, options, written);
  }
}

void ExpiryWorkload::Batch(client::ClientCore* core, uint64_t call,
                           const client::BatchOptions& options) {
  client::BatchOperations operations;
  for (const client::BatchOperation& step : calls_.at(call).steps) {
    operations.Add(step);
  }
  core->Batch(KeyspaceOf(calls_.at(call).space), operations, options,
              [this, call](const client::BatchResult& result) {
                const Call ended = Close(call);
                for (size_t i = 0; i < ended.steps.size(); ++i) {
                  End(ended, ended.steps[i], result.operations.at(i));
                }
              });
}

void ExpiryWorkload::Scan(client::ClientCore* core, const std::string& space,
                          const std::string& prefix, Duration timeout) {
  const uint64_t call = Open(space, {});
  core->Scan(KeyspaceOf(space), {.prefix = prefix, .routing_key = LaneOf(prefix).substr(1)},
             {.timeout = timeout}, [this, call, prefix](const client::ScanPage& page) {
               EndScan(Close(call), prefix, page);
             });
}

void ExpiryWorkload::EndScan(const Call& call, const std::string& prefix,
                             const client::ScanPage& page) {
  CountRead(page.ok());
  if (!page.ok()) {
    return;
  }
  ++counts_["expiry_scans"];
  std::set<std::string> shown;
  for (const client::ScanEntry& entry : page.entries) {
    shown.insert(entry.key);
    Keep(call, entry.key,
         {.saw = ExpiryStep::Saw::kPresent,
          .seen = entry.value.starts_with('v') ? entry.value : "",
          .left = entry.ttl.value_or(client::kNeverExpires),
          .version = entry.version.ToHex()},
         /*known=*/true);
  }
  const std::string first = call.space + " " + prefix;
  for (auto each = run_.keys.lower_bound(first);
       each != run_.keys.end() && each->first.starts_with(first); ++each) {
    const std::string key = each->first.substr(call.space.size() + 1);
    if (page.next_page_token.empty() && !shown.contains(key)) {
      Keep(call, key, {.saw = ExpiryStep::Saw::kAbsent}, /*known=*/true);
    }
  }
}

void ExpiryWorkload::End(const Call& call, const client::BatchOperation& asked,
                         const client::BatchOperationResult& result) {
  ExpiryStep step = SightOf(asked, result);
  step.did = EffectOf(asked.kind, result);
  step.value = asked.value;
  step.ttl = asked.ttl.value_or(call.space == "plain" ? client::kNeverExpires : kExpiryKeyspaceTtl);
  step.repeated = result.attempts > 1;
  if (asked.kind == Verb::kGet) {
    CountRead(step.saw != ExpiryStep::Saw::kNothing);
  } else {
    CountWrite(result.outcome);
    counts_["expiry_unknown"] += result.outcome == client::Outcome::kUnknown ? 1 : 0;
  }
  if (result.ok()) {
    ++counts_[fmt::format("expiry_{}{}", kExpiryVerbs[static_cast<size_t>(asked.kind)],
                          asked.condition.if_value ? "_if_value" : "")];
  } else if (ConditionWasFalse(result)) {
    JudgeRefusal(asked, result);
  }
  const std::string name = call.space + " " + asked.key;
  if (result.receipt.position && call.space != "owned") {
    groups_[LaneOf(name)] = result.receipt.position->group_id;
  }
  // Not what refusals show, and not each time: so some go on with a lock that they have lost.
  if (result.ok() && asked.kind == Verb::kPut && calls_begun_ % 4 != 0) {
    last_seen_[name] = asked.value;
  }
  Keep(call, asked.key, std::move(step), result.outcome != client::Outcome::kUnknown);
}

void ExpiryWorkload::JudgeRefusal(const client::BatchOperation& asked,
                                  const client::BatchOperationResult& result) {
  const client::Condition& condition = asked.condition;
  const bool there = result.current_version.has_value();
  const bool held = condition.if_absent    ? !there
                    : condition.if_present ? there
                                           : result.current_value == condition.if_value && there;
  const bool first_answer = result.receipt.served_by == client::ServedBy::kCommit;
  const bool value_wrong = result.current_value ? !there : there && first_answer;
  counts_["expiry_current_values"] += result.current_value ? 1 : 0;
  if ((held || value_wrong) && wrong_refusals_.size() < kWrongRefusalsMax) {
    wrong_refusals_.push_back(fmt::format(
        "{}: of {} at {}",
        held ? "a condition was called false that held" : "a false condition and its value differ",
        asked.key, SecondsText(Now())));
  }
}

void ExpiryWorkload::Keep(const Call& call, const std::string& key, ExpiryStep step, bool known) {
  if (step.did == ExpiryStep::Did::kNothing && step.saw == ExpiryStep::Saw::kNothing) {
    return;
  }
  step.begin = call.begin;
  if (known) {
    step.end = Now();
  }
  step.wall = call.wall;
  step.wall_ever = wall_ever_;
  const std::string name = call.space + " " + key;
  if (traced()) {
    constexpr std::array kSaw = {"nothing", "absent", "present"};
    constexpr std::array kDid = {"nothing", "set", "touch", "remove"};
    Trace(fmt::format("expiry {} since {}: saw {} {}, {} {} {} ttl {} version {}", name,
                      SecondsText(call.begin), kSaw[static_cast<size_t>(step.saw)], step.seen,
                      known ? "did" : "maybe did", kDid[static_cast<size_t>(step.did)], step.value,
                      SecondsText(step.ttl), step.version));
  }
  ExpiryKey& kept = run_.keys[name];
  kept.quorum = call.space == "owned";
  // A key that changes its group is not held to any group's time.
  kept.group = context_.repartitions ? 0 : groups_[LaneOf(name)];
  kept.steps.push_back(std::move(step));
}

void ExpiryWorkload::NoteWalls() {
  const TimeSpan walls = watch_.Walls();
  wall_ever_ = std::max(wall_ever_, walls.until);
  for (auto& [number, call] : calls_) {
    call.wall = {std::min(call.wall.from, walls.from), std::max(call.wall.until, walls.until)};
  }
}

void ExpiryWorkload::AfterEvent() {
  watch_.AfterEvent(Now());
  NoteWalls();
}

bool ExpiryWorkload::Idle() const {
  return calls_.empty() && creating_.empty() && Now() >= settled_at_;
}

void ExpiryWorkload::Settle() { settled_at_ = Now() + kExpiryTtlMax + std::chrono::seconds(3); }

void ExpiryWorkload::ReadEverything() {
  for (const std::string& space : created_) {
    for (const char* tag : {"{a}e", "{b}e"}) {
      Scan(&clients_.front()->core(), space, tag, std::chrono::seconds(20));
    }
  }
}

std::vector<std::string> ExpiryWorkload::Judge() const {
  std::vector<std::string> violations = JudgeExpiry(run_).violations;
  violations.insert(violations.end(), wrong_refusals_.begin(), wrong_refusals_.end());
  return violations;
}

void ExpiryWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  counts->insert(counts_.begin(), counts_.end());
  counts->merge(JudgeExpiry(run_).counts);
  (*counts)["expired_records"] = context_.cluster->Sum("quorate_expired_records_total");
}

}  // namespace quorate::sim
