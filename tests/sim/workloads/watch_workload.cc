#include "tests/sim/workloads/watch_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/sim/cluster/plan_words.h"
#include "tests/sim/workloads/repartition_workload.h"

namespace quorate::sim {
namespace {

constexpr size_t kWatchCallsMax = 64;
constexpr size_t kWordsOfWatchedStep = 4;
// A message that comes so long after the data was read has all of it.
constexpr Duration kHeardAfter = std::chrono::seconds(6);
constexpr Duration kHeardAfterMax = std::chrono::seconds(30);

bool IsWatchedKey(const std::string& key) { return key.find("w/") != std::string::npos; }

// Nothing: the words make no sense.
std::optional<client::BatchOperation> WatchedStepAt(const std::vector<std::string>& words,
                                                    size_t at) {
  using Kind = client::BatchOperation::Kind;
  client::BatchOperation step{.kind = Kind::kPut, .key = words[at + 1]};
  const std::string& verb = words[at];
  if (verb == "put" || verb == "add") {
    step.value = words[at + 2];
    step.condition.if_absent = verb == "add";
  } else if (verb == "increment") {
    step.kind = Kind::kIncrement;
    step.delta = 1;
  } else if (verb == "delete" || verb == "touch") {
    step.kind = verb == "delete" ? Kind::kDelete : Kind::kTouch;
  } else {
    return std::nullopt;
  }
  if (const auto ttl = ParseNumber(words[at + 3]); ttl.ok()) {
    step.ttl = std::chrono::milliseconds(*ttl);
  } else if (words[at + 3] != "-") {
    return std::nullopt;
  }
  return IsWatchedKey(step.key) ? std::optional(step) : std::nullopt;
}

std::optional<client::WatchRange> WatchRangeOf(const std::vector<std::string>& words) {
  if (words == std::vector<std::string>{"all"}) {
    return client::WatchRange{};
  }
  if (words.size() == 3 && words[0] == "range") {
    return client::WatchRange{.begin = words[1], .end = words[2]};
  }
  if (words.size() != 2) {
    return std::nullopt;
  }
  if (words[0] == "key") {
    return client::WatchRange{.key = words[1]};
  }
  if (words[0] == "prefix") {
    return client::WatchRange{.prefix = words[1]};
  }
  return words[0] == "tag" ? std::optional(client::WatchRange{.routing_key = words[1]})
                           : std::nullopt;
}

client::BatchOperationResult AsWatchedResult(const client::WriteResult& written, int64_t number) {
  client::BatchOperationResult result;
  static_cast<client::Result&>(result) = written;
  result.version = written.version;
  result.existed = written.existed;
  result.number = number;
  return result;
}

}  // namespace

WatchWorkload::WatchWorkload(const WorkloadContext& context) : Workload(context) {
  run_.partitions = context.repartitions ? kRepartitionedMax : context.partitions;
  run_.repartitions = context.repartitions;
  // A shorter time than a run lasts is as good as none.
  run_.resets_allowed = context.changes < std::chrono::minutes(10);
  for (uint32_t writer = 1; writer <= kWatchWriters; ++writer) {
    writers_.push_back(MakeClient(fmt::format("watched writer {}", writer)));
  }
}

absl::Status WatchWorkload::Begin(const Operation& operation) {
  const std::string& verb = operation.words[0];
  const bool writes = verb == "one" || verb == "batch" || verb == "atomic";
  const bool known = operation.client >= 1 &&
                     operation.client <= (writes ? kWatchWriters : kWatchers) &&
                     (writes           ? Write(operation)
                      : verb == "open" ? Open(operation)
                                       : Steer(operation));
  return known ? absl::OkStatus()
               : absl::InvalidArgumentError("no such operation: " + ToText(operation));
}

bool WatchWorkload::Write(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  client::BatchOperations steps;
  for (size_t at = 1; at + kWordsOfWatchedStep <= words.size(); at += kWordsOfWatchedStep) {
    if (auto step = WatchedStepAt(words, at)) {
      steps.Add(std::move(*step));
    }
  }
  const size_t count = steps.all().size();
  if (count == 0 || words.size() != 1 + count * kWordsOfWatchedStep ||
      (words[0] == "one" && count > 1)) {
    return false;
  }
  if (calls_ >= kWatchCallsMax) {
    ++tally_.passed_over;
    return true;
  }
  ++calls_;
  client::ClientCore& core = writers_[operation.client - 1]->core();
  if (words[0] == "one") {
    WriteOne(&core, steps.all().front(), operation.timeout);
    return true;
  }
  core.Batch(context_.keyspace, steps,
             {.timeout = operation.timeout, .atomic = words[0] == "atomic"},
             [this, steps, begin = context_.scheduler->Now()](const client::BatchResult& result) {
               --calls_;
               for (size_t i = 0; i < steps.all().size(); ++i) {
                 End(steps.all()[i], result.operations.at(i), begin);
               }
             });
  return true;
}

void WatchWorkload::WriteOne(client::ClientCore* core, const client::BatchOperation& asked,
                             Duration timeout) {
  using Kind = client::BatchOperation::Kind;
  const auto end = [this, asked, begin = context_.scheduler->Now()](
                       const client::WriteResult& result, int64_t number) {
    --calls_;
    End(asked, AsWatchedResult(result, number), begin);
  };
  const auto written = [end](const client::WriteResult& result) { end(result, 0); };
  const client::WriteOptions options{
      .timeout = timeout, .condition = asked.condition, .ttl = asked.ttl};
  if (asked.kind == Kind::kIncrement) {
    core->Increment(context_.keyspace, asked.key, 1, {.timeout = timeout, .ttl = asked.ttl},
                    [end](const client::IncrementResult& result) { end(result, result.value); });
  } else if (asked.kind == Kind::kPut) {
    core->Put(context_.keyspace, asked.key, asked.value, options, written);
  } else if (asked.kind == Kind::kTouch) {
    core->Touch(context_.keyspace, asked.key, options, written);
  } else {
    core->Delete(context_.keyspace, asked.key, options, written);
  }
}

void WatchWorkload::End(const client::BatchOperation& asked,
                        const client::BatchOperationResult& result, MonotonicTime begin) {
  CountWrite(result.outcome);
  run_.Add(asked, result, begin, context_.scheduler->Now());
  if (traced()) {
    Trace(fmt::format("{} {}: {} at {}", client::PrintedText(asked.kind), asked.key,
                      client::OutcomeName(result.outcome), result.version.ToHex()));
  }
}

bool WatchWorkload::Open(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  const auto range =
      words.size() > 3 ? WatchRangeOf({words.begin() + 3, words.end()}) : std::nullopt;
  if (!range || (words[1] != "state" && words[1] != "now") ||
      (words[2] != "values" && words[2] != "keys")) {
    return false;
  }
  SimWatcher*& present = present_[operation.client];
  if (present != nullptr) {
    present->Stop();
  }
  const std::string name =
      fmt::format("watch of client {} from {}", operation.client, SecondsText(operation.at));
  watches_.push_back(std::make_unique<SimWatcher>(
      SimWatcher::Setting{
          .scheduler = context_.scheduler,
          .network = context_.network,
          .cluster = context_.cluster,
          .keyspace = context_.keyspace,
          .address = fmt::format("watcher {}", operation.client),
          .on_message = [this, name](SeenMessage* message) { Hear(name, message); }},
      SeenWatch{.name = name,
                .range = *range,
                .from_now = words[1] == "now",
                .keys_only = words[2] == "keys"}));
  present = watches_.back().get();
  present->Open();
  return true;
}

bool WatchWorkload::Steer(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  const auto pace = ParseNumber(words.back());
  if (words[0] == "pace" ? words.size() != 2 || !pace.ok()
                         : words.size() != 1 || (words[0] != "stop" && words[0] != "resume")) {
    return false;
  }
  const auto present = present_.find(operation.client);
  if (present == present_.end() || !present->second->error().ok()) {
    ++tally_.passed_over;
  } else if (words[0] == "pace") {
    present->second->SetPace(std::chrono::milliseconds(*pace));
  } else if (words[0] == "stop") {
    present->second->Stop();
  } else {
    resumed_ += present->second->seen().messages.empty() ? 0 : 1;
    present->second->Open();
  }
  return true;
}

void WatchWorkload::Hear(const std::string& name, SeenMessage* message) {
  CountRead(/*served=*/true);
  message->was_empty = message->events.empty();
  std::erase_if(message->events, [](const client::WatchEvent& event) {
    return !event.key.empty() && !IsWatchedKey(event.key);
  });
  if (!traced()) {
    return;
  }
  std::string line = fmt::format("{}, stalled [{}]", name, fmt::join(message->stalled, " "));
  for (const client::WatchEvent& event : message->events) {
    line += fmt::format("; {} {} at {}", client::PrintedText(event.kind), event.key,
                        event.version.ToHex());
  }
  Trace(line);
}

bool WatchWorkload::AllHaveHeard(MonotonicTime since) const {
  return std::all_of(present_.begin(), present_.end(), [since](const auto& each) {
    const std::vector<SeenMessage>& messages = each.second->seen().messages;
    return !messages.empty() && messages.back().at >= since && messages.back().was_empty &&
           messages.back().stalled.empty();
  });
}

bool WatchWorkload::Idle() const {
  const MonotonicTime now = context_.scheduler->Now();
  return calls_ == 0 && now >= settled_at_ &&
         (!scanned_at_ || now >= *scanned_at_ + kHeardAfterMax ||
          AllHaveHeard(*scanned_at_ + kHeardAfter));
}

void WatchWorkload::Settle() {
  settled_at_ = context_.scheduler->Now() + 2 * kWatchTtlMax + std::chrono::seconds(4);
  for (const auto& [number, watcher] : present_) {
    watcher->SetPace(Duration::zero());
    if (!watcher->open() && watcher->error().ok()) {
      watcher->Open();
    }
  }
}

void WatchWorkload::ReadEverything() { Scan("", {}); }

void WatchWorkload::Scan(const std::string& page_token, std::vector<client::ScanEntry> entries) {
  ++calls_;
  writers_.front()->core().Scan(
      context_.keyspace, {}, {.timeout = std::chrono::seconds(8), .page_token = page_token},
      [this, all = std::move(entries)](const client::ScanPage& page) mutable {
        --calls_;
        CountRead(page.ok());
        all.insert(all.end(), page.entries.begin(), page.entries.end());
        if (page.ok() && !page.next_page_token.empty()) {
          Scan(page.next_page_token, std::move(all));
        } else if (page.ok()) {
          std::erase_if(all, [](const auto& entry) { return !IsWatchedKey(entry.key); });
          run_.data = std::move(all);
          scanned_at_ = context_.scheduler->Now();
        }
      });
}

WatchRun WatchWorkload::WholeRun() const {
  WatchRun run = run_;
  for (const std::unique_ptr<SimWatcher>& watcher : watches_) {
    run.watches.push_back(watcher->seen());
    run.watches.back().to_the_end = watcher->open();
  }
  return run;
}

std::vector<std::string> WatchWorkload::Judge() const {
  // Of a run that was broken off, writes under way would look invented.
  std::vector<std::string> violations =
      calls_ == 0 ? JudgeWatches(WholeRun()).violations : std::vector<std::string>();
  for (const std::unique_ptr<SimWatcher>& watcher : watches_) {
    if (!watcher->error().ok()) {
      violations.push_back(
          fmt::format("{} has ended: {}", watcher->seen().name, watcher->error().ToString()));
    }
  }
  if (scanned_at_ && !AllHaveHeard(*scanned_at_ + kHeardAfter)) {
    violations.emplace_back("a watch is silent or stalled, all nodes being up");
  }
  return violations;
}

void WatchWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  counts->merge(JudgeWatches(WholeRun()).counts);
  (*counts)[run_.resets_allowed ? "watch_resumed" : "watch_resumed_with_changes"] = resumed_;
}

}  // namespace quorate::sim
