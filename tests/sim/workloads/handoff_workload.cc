#include "tests/sim/workloads/handoff_workload.h"

#include <fmt/format.h>

#include <utility>

#include "tests/sim/checkers/hot_keys.h"
#include "tests/sim/checkers/recency.h"
#include "tests/sim/workloads/hint_wait.h"

namespace quorate::sim {
namespace {

using std::chrono::seconds;

constexpr char kHandoffName[] = "handoff";
constexpr char kStrictName[] = "strict";
constexpr uint32_t kHandoffClients = 4;

std::vector<Operation> Draw(const char* name, const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, name, kHandoffClients, &random);
  HotKeys hot{4, 100};
  uint64_t values = 0;
  for (Operation& operation : operations) {
    const std::string key = fmt::format("{}/", name) + hot.Pick(random);
    operation.words = {"read", key};
    if (Chance(random, 0.6)) {
      operation.words = {"write", key, fmt::format("v{}", ++values)};
    }
  }
  return operations;
}

WorkloadContext In(const char* keyspace, WorkloadContext context) {
  context.keyspace = keyspace;
  return context;
}

}  // namespace

std::vector<Operation> DrawHandoff(const WorkloadMix& mix, SeededRandom random) {
  return Draw(kHandoffName, mix, random);
}

std::vector<Operation> DrawStrict(const WorkloadMix& mix, SeededRandom random) {
  return Draw(kStrictName, mix, random);
}

HandoffWorkload::HandoffWorkload(const WorkloadContext& context, client::OnPartition on_partition)
    : Workload(In(on_partition == client::OnPartition::kSloppy ? "sloppy" : "strict", context)),
      on_partition_(on_partition) {
  const char* const name = sloppy() ? kHandoffName : kStrictName;
  for (uint32_t index = 0; index < kHandoffClients; ++index) {
    users_.push_back({MakeClient(fmt::format("{}{}", name, index + 1))});
  }
}

absl::Status HandoffWorkload::Begin(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  const bool write = words.front() == "write";
  if ((!write && words.front() != "read") || words.size() != (write ? 3 : 2) ||
      operation.client > users_.size()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  User* const user = &users_[operation.client - 1];
  if (!created_ || user->busy) {
    ++tally_.passed_over;
    if (!created_ && !creating_) {
      CreateKeyspace();
    }
  } else if (write) {
    Write(user, words[1], words[2], operation.timeout);
  } else {
    client::ReadOptions options;
    options.timeout = operation.timeout;
    Read(user, words[1], options, /*last=*/false);
  }
  return absl::OkStatus();
}

void HandoffWorkload::CreateKeyspace() {
  client::Policy policy;
  policy.replication = client::Replication::kQuorum;
  policy.atomic = false;
  policy.partitions = 2;
  policy.replicas = 3;
  if (sloppy()) {
    // Others are left to stand in.
    if (context_.cluster->size() <= 3 && !context_.one_dies) {
      policy.replicas = 2;
    }
    policy.read_quorum = client::QuorumSize::kOne;
    policy.on_partition = on_partition_;
    policy.durability = context_.durability;
  }
  client::AdminOptions options;
  options.timeout = seconds(3);
  creating_ = true;
  ++under_way_;
  users_.front().client->core().CreateKeyspace(
      context_.keyspace, policy, options, [this](const client::CreateKeyspaceResult& result) {
        --under_way_;
        creating_ = false;
        created_ = result.ok();
        Trace("create " + context_.keyspace + ": " + result.status.ToString());
      });
}

void HandoffWorkload::Write(User* user, const std::string& key, const std::string& value,
                            Duration timeout) {
  user->busy = true;
  ++under_way_;
  client::WriteOptions options;
  options.timeout = timeout;
  const size_t operation = BeginOperation({.key = key, .op = HistoryOp::kWrite, .value = value});
  client::Version& newest = keys_[key];
  user->client->core().Put(context_.keyspace, key, value, options,
                           [this, user, operation, &newest](const client::WriteResult& result) {
                             --under_way_;
                             user->busy = false;
                             EndWrite(operation, result);
                             if (!result.ok()) {
                               return;
                             }
                             stood_in_ += result.receipt.stand_ins.empty() ? 0 : 1;
                             newest = std::max(newest, result.version);
                           });
}

void HandoffWorkload::Read(User* user, const std::string& key, const client::ReadOptions& options,
                           bool last) {
  user->busy = true;
  ++under_way_;
  const size_t operation = BeginOperation({.key = key, .op = HistoryOp::kRead});
  user->client->core().Get(
      context_.keyspace, key, options,
      [this, user, last, operation, before = keys_[key]](const client::GetResult& result) {
        --under_way_;
        user->busy = false;
        const bool absent = result.reason == client::Reason::kKeyNotFound;
        CountRead(result.ok() || absent);
        if (!result.ok() && !absent) {
          history_.Fail(operation, Now(), std::string(client::ReasonName(result.reason)));
          return;
        }
        stale_reads_ += (result.ok() ? result.version : client::Version()) < before ? 1 : 0;
        // What stood in for others may miss writes, until all have brought what they kept.
        const bool is_new = !sloppy() || (last && context_.cluster->counts().nodes_replaced == 0);
        history_.Tell(operation, result.ok() ? result.version.ToHex() : "",
                      is_new ? std::optional(std::chrono::nanoseconds(0)) : std::nullopt);
        history_.Ok(operation, result.ok() ? std::optional(result.value) : std::nullopt, Now());
        if (traced()) {
          Trace(Describe(history_.entries()[operation]));
        }
      });
}

void HandoffWorkload::Settle() {
  if (!created_ || !sloppy()) {
    return;
  }
  ++under_way_;
  HintWait::Start(context_, users_.front().client.get(), [this] { --under_way_; });
}

void HandoffWorkload::ReadEverything() {
  client::ReadOptions options;
  options.timeout = seconds(5);
  options.quorum = client::QuorumSize::kAll;
  for (const auto& [key, newest] : keys_) {
    Read(&users_.front(), key, options, /*last=*/true);
  }
}

std::vector<std::string> HandoffWorkload::Judge() const {
  const CheckResult found = CheckRecency(history_);
  return found.ok ? std::vector<std::string>() : std::vector{found.explanation};
}

void HandoffWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  (*counts)["writes_stood_in_for"] += stood_in_;
  (*counts)["stale_sloppy_reads"] += stale_reads_;
}

}  // namespace quorate::sim
