#include "tests/sim/workloads/load_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/replication/replica_stats.h"
#include "tests/sim/checkers/linearizability.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Told of a run.
constexpr size_t kViolationsMax = 10;
// Read at a time when all is over.
constexpr size_t kLastReadsMax = 8;

WorkloadContext InKeyspaceOf(std::string_view name, WorkloadContext context) {
  context.keyspace = name;
  return context;
}

uint64_t BytesOf(const std::string& name) {
  const size_t colon = name.find(':');
  if (colon == std::string::npos) {
    return name.size();
  }
  return std::max<uint64_t>(ParseNumber(std::string_view(name).substr(colon + 1)).value_or(0),
                            name.size());
}

// What is stored for a value's name.
std::string FilledUp(const std::string& name) {
  std::string filled = name;
  filled.resize(BytesOf(name), '.');
  return filled;
}

// The name of what is stored; another one when it is not whole.
std::string NameOfStored(const std::string& stored) {
  const std::string name = stored.substr(0, stored.find('.'));
  const bool whole = stored.size() == BytesOf(name) &&
                     stored.find_first_not_of('.', name.size()) == std::string::npos;
  return whole ? name : "damaged " + name;
}

bool KnowsVerb(const std::vector<std::string>& words) {
  const std::string& verb = words.front();
  if (verb == "read" || verb == "scan" || verb == "catch-up") {
    return words.size() == 2;
  }
  if (verb == "write") {
    return words.size() == 3;
  }
  return verb == "batch" && words.size() > 2 && words.size() % 2 == 1;
}

}  // namespace

LoadWorkload::LoadWorkload(const WorkloadContext& context, std::string_view name)
    : Workload(InKeyspaceOf(name, context)), name_(name) {
  for (uint32_t index = 0; index < kLoadClients; ++index) {
    users_.push_back({.client = MakeClient(fmt::format("{}{}", name, index + 1))});
  }
}

absl::Status LoadWorkload::Begin(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  const std::string& verb = words.front();
  if (verb == "create") {
    return Create(operation);
  }
  const bool counts = verb == "scan" || verb == "catch-up";
  const auto number = counts && words.size() == 2 ? ParseNumber(words[1]) : 0;
  if (!KnowsVerb(words) || !number.ok() || operation.client > users_.size()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  User* const user = &users_[operation.client - 1];
  if (verb == "catch-up") {
    if (created_) {
      BeginCatchUp(static_cast<uint32_t>(*number), operation.timeout);
    }
  } else if (!created_ || user->busy) {
    ++tally_.passed_over;
  } else if (verb == "read") {
    Read(user, words[1], operation.timeout);
  } else if (verb == "write") {
    Write(user, words[1], words[2], operation.timeout);
  } else if (verb == "batch") {
    Batch(user, words, operation.timeout);
  } else {
    Scan(user, *number, operation.timeout);
  }
  return absl::OkStatus();
}

absl::Status LoadWorkload::Create(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  const auto partitions = ParseNumber(words.size() == 4 ? words[2] : "");
  const auto value_bytes_max = ParseNumber(words.size() == 4 ? words[3] : "");
  if (!partitions.ok() || !value_bytes_max.ok() || (words[1] != "raft" && words[1] != "quorum")) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  User* const user = &users_.front();
  if (created_ || user->busy) {
    return absl::OkStatus();
  }
  client::Policy policy;
  policy.replicas = context_.cluster->size() >= 3 ? 3 : 1;
  policy.partitions = static_cast<uint32_t>(*partitions);
  policy.value_bytes_max = static_cast<uint32_t>(*value_bytes_max);
  if (words[1] == "quorum") {
    policy.replication = client::Replication::kQuorum;
    policy.atomic = true;
    linearizable_pages_ = false;
  }
  client::AdminOptions options;
  options.timeout = operation.timeout;
  Start(user);
  user->client->core().CreateKeyspace(context_.keyspace, policy, options,
                                      [this, user](const client::CreateKeyspaceResult& result) {
                                        End(user);
                                        created_ = created_ || result.ok();
                                        Trace("create " + name_ + ": " + result.status.ToString());
                                      });
  return absl::OkStatus();
}

// --- Calls ---

void LoadWorkload::Start(User* user) {
  user->busy = true;
  ++under_way_;
}

void LoadWorkload::End(User* user) {
  user->busy = false;
  --under_way_;
}

void LoadWorkload::Read(User* user, const std::string& key, Duration timeout) {
  Start(user);
  const size_t operation = BeginOperation({.key = key, .op = HistoryOp::kRead});
  user->client->core().Get(
      context_.keyspace, key, {.timeout = timeout},
      [this, user, operation](const client::GetResult& result) {
        End(user);
        const bool served = result.ok() || result.reason == client::Reason::kKeyNotFound;
        CountRead(served);
        if (served) {
          std::optional<std::string> value;
          if (result.ok()) {
            value = NameOfStored(result.value);
          }
          history_.Ok(operation, std::move(value), Now());
        } else {
          history_.Fail(operation, Now(), std::string(client::ReasonName(result.reason)));
        }
        if (traced()) {
          Trace(Describe(history_.entries()[operation]));
        }
      });
}

void LoadWorkload::Write(User* user, const std::string& key, const std::string& value,
                         Duration timeout) {
  Start(user);
  keys_[key] = std::max(keys_[key], BytesOf(value));
  const size_t operation = BeginOperation({.key = key, .op = HistoryOp::kWrite, .value = value});
  client::WriteOptions options;
  options.timeout = timeout;
  user->client->core().Put(context_.keyspace, key, FilledUp(value), options,
                           [this, user, operation, value](const client::WriteResult& result) {
                             End(user);
                             written_bytes_ += result.ok() ? BytesOf(value) : 0;
                             EndWrite(operation, result);
                           });
}

void LoadWorkload::Batch(User* user, const std::vector<std::string>& words, Duration timeout) {
  Start(user);
  client::BatchOperations operations;
  std::vector<size_t> entries;
  for (size_t i = 1; i + 1 < words.size(); i += 2) {
    keys_[words[i]] = std::max(keys_[words[i]], BytesOf(words[i + 1]));
    operations.Put(words[i], FilledUp(words[i + 1]));
    entries.push_back(
        BeginOperation({.key = words[i], .op = HistoryOp::kWrite, .value = words[i + 1]}));
  }
  user->client->core().Batch(context_.keyspace, operations, {.timeout = timeout},
                             [this, user, bytes = operations.bytes(),
                              entries = std::move(entries)](const client::BatchResult& result) {
                               End(user);
                               written_bytes_ += bytes;
                               for (size_t i = 0; i < entries.size(); ++i) {
                                 client::WriteResult each;
                                 static_cast<client::Result&>(each) = result.operations[i];
                                 each.version = result.operations[i].version;
                                 EndWrite(entries[i], each);
                               }
                             });
}

void LoadWorkload::Scan(User* user, uint64_t page_bytes, Duration timeout) {
  Start(user);
  client::ScanOptions options;
  options.timeout = timeout;
  options.page_bytes = static_cast<uint32_t>(page_bytes);
  user->client->core().Scan(
      context_.keyspace, {}, options, [this, user, begin = Now()](const client::ScanPage& page) {
        End(user);
        CountRead(page.ok());
        pages_ += page.ok() ? 1 : 0;
        for (const client::ScanEntry& entry : page.entries) {
          page_bytes_ += entry.value.size();
          const std::string value = NameOfStored(entry.value);
          if (value.starts_with("damaged") && violations_.size() < kViolationsMax) {
            violations_.push_back("a page shows a " + value);
          }
          if (!linearizable_pages_) {
            continue;
          }
          const size_t read =
              BeginOperation({.key = entry.key, .op = HistoryOp::kRead, .begin = begin});
          history_.Ok(read, value, Now());
        }
      });
}

// Few at a time: what is asked for is whether all is served again, not another load.
void LoadWorkload::ReadEverything() {
  auto keys = std::make_shared<std::vector<std::string>>();
  for (const auto& [key, bytes] : keys_) {
    keys->push_back(key);
  }
  for (size_t i = 0; i < kLastReadsMax; ++i) {
    ReadNext(keys);
  }
}

void LoadWorkload::ReadNext(std::shared_ptr<std::vector<std::string>> keys) {
  if (keys->empty()) {
    return;
  }
  const std::string key = std::move(keys->back());
  keys->pop_back();
  ++under_way_;
  const size_t operation = BeginOperation({.key = key, .op = HistoryOp::kRead});
  users_.front().client->core().Get(
      context_.keyspace, key, {.timeout = seconds(10)},
      [this, operation, keys = std::move(keys)](const client::GetResult& result) {
        const bool served = result.ok() || result.reason == client::Reason::kKeyNotFound;
        CountRead(served);
        std::optional<std::string> value;
        if (result.ok()) {
          value = NameOfStored(result.value);
        }
        if (served) {
          history_.Ok(operation, std::move(value), Now());
        }
        context_.scheduler->After(Duration::zero(), "last reads", kNoNode, [this, keys] {
          --under_way_;
          ReadNext(keys);
        });
      });
}

// --- A node that comes back ---

void LoadWorkload::BeginCatchUp(uint32_t node, Duration timeout) {
  SimCluster& cluster = *context_.cluster;
  auto catch_up = std::make_shared<CatchUp>();
  catch_up->node = node;
  catch_up->begun = context_.scheduler->Now();
  catch_up->limit = catch_up->begun + timeout;
  catch_up->served_before = tally_.reads_ok + tally_.writes_ok;
  for (uint32_t other = 1; other <= cluster.size(); ++other) {
    if (other == node || !cluster.IsRunning(other)) {
      continue;
    }
    for (const ReplicaStats& replica : cluster.node(other)->replica_host()->Stats().replicas) {
      uint64_t& wanted = catch_up->wanted[replica.group];
      wanted = std::max(wanted, replica.applied_index);
    }
  }
  const size_t behind = Behind(*catch_up);
  if (behind < catch_up->wanted.size() / 2) {
    return;  // it was not away
  }
  groups_behind_ += behind;
  ++under_way_;
  LookAtCatchUp(catch_up);
}

size_t LoadWorkload::Behind(const CatchUp& catch_up) const {
  SimCluster& cluster = *context_.cluster;
  if (catch_up.node == 0 || catch_up.node > cluster.size() || !cluster.IsRunning(catch_up.node)) {
    return 0;
  }
  size_t behind = catch_up.wanted.size();
  for (const ReplicaStats& replica :
       cluster.node(catch_up.node)->replica_host()->Stats().replicas) {
    const auto wanted = catch_up.wanted.find(replica.group);
    const bool there = wanted != catch_up.wanted.end() && replica.applied_index >= wanted->second;
    behind -= there ? 1 : 0;
  }
  return behind;
}

void LoadWorkload::LookAtCatchUp(const std::shared_ptr<CatchUp>& catch_up) {
  const size_t behind = Behind(*catch_up);
  const MonotonicTime now = context_.scheduler->Now();
  if (behind > 0 && now < catch_up->limit) {
    context_.scheduler->After(milliseconds(50), "catch-up", kNoNode,
                              [this, catch_up] { LookAtCatchUp(catch_up); });
    return;
  }
  --under_way_;
  const auto after = std::chrono::duration_cast<milliseconds>(now - catch_up->begun);
  const uint64_t served = tally_.reads_ok + tally_.writes_ok - catch_up->served_before;
  Trace(
      fmt::format("node {}: {} of {} groups are behind after {} ms, {} operations served meanwhile",
                  catch_up->node, behind, catch_up->wanted.size(), after.count(), served));
  if (behind > 0) {
    violations_.push_back(fmt::format("node {} has not caught up after {} ms: {} groups are behind",
                                      catch_up->node, after.count(), behind));
    return;
  }
  ++caught_up_;
  catch_up_ms_ += static_cast<uint64_t>(after.count());
  served_meanwhile_ += served;
}

std::vector<std::string> LoadWorkload::Judge() const {
  std::vector<std::string> violations = violations_;
  const LinearizabilityResult result = CheckLinearizability(history_);
  if (!result.ok) {
    violations.push_back("not linearizable: " + result.explanation);
  }
  return violations;
}

void LoadWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  (*counts)["large_bytes_written"] += written_bytes_;
  (*counts)["large_pages"] += pages_;
  (*counts)["large_page_bytes"] += page_bytes_;
  (*counts)["caught_up"] += caught_up_;
  (*counts)["catch_up_ms"] += catch_up_ms_;
  (*counts)["groups_behind"] += groups_behind_;
  (*counts)["served_meanwhile"] += served_meanwhile_;
}

}  // namespace quorate::sim
