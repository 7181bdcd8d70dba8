#include "tests/sim/workloads/quorum_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include "tests/sim/checkers/hot_keys.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

constexpr char kQuorumName[] = "quorum";
constexpr uint32_t kQuorumClients = 6;
// Of all operations: some eight in a run.
constexpr double kAlterShare = 0.004;
// R and W of three owners with which keys are linearizable.
constexpr std::array<std::array<uint64_t, 2>, 5> kQuorums = {
    {{2, 2}, {1, 3}, {2, 3}, {3, 2}, {3, 3}}};

WorkloadContext InOwnKeyspace(WorkloadContext context) {
  context.keyspace = "atomic";
  return context;
}

}  // namespace

std::vector<Operation> DrawQuorum(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, kQuorumName, kQuorumClients, &random);
  // Replaced by new ones as they fill up, so that the checker stays fast.
  HotKeys hot{4, 200};
  uint64_t values = 0;
  const auto add_one = [&](std::vector<std::string>* words) {
    // Not the names of `register`: in a run's history they would be the same registers.
    const std::string key = "atomic/" + hot.Pick(random);
    const uint64_t pick = UniformBelow(random, 100);
    const char* const read = words->empty() && pick < 16 ? "scan" : "read";
    words->insert(words->end(), {pick < 48 ? read : pick < 92 ? "write" : "delete", key});
    if (pick >= 48 && pick < 92) {
      words->push_back(fmt::format("v{}", ++values));
    }
  };
  for (Operation& operation : operations) {
    if (Chance(random, kAlterShare)) {
      const auto& [read, write] = kQuorums[UniformBelow(random, kQuorums.size())];
      operation.words = {"alter", std::to_string(read), std::to_string(write)};
      continue;
    }
    const bool batch = Chance(random, 0.1);
    if (batch) {
      operation.words = {"batch"};
    }
    for (uint64_t steps = batch ? 2 + UniformBelow(random, 3) : 1; steps > 0; --steps) {
      add_one(&operation.words);
    }
  }
  return operations;
}

QuorumWorkload::QuorumWorkload(const WorkloadContext& context)
    : RegisterWorkload(InOwnKeyspace(context), kQuorumName),
      creator_(MakeClient("quorum creator")) {
  read_owners_min_ = write_owners_min_ = PolicyWith(0, 0).replicas / 2 + 1;
}

absl::Status QuorumWorkload::Begin(const Operation& operation) {
  if (operation.words.front() == "alter") {
    return Alter(operation);
  }
  if (created_ && operation.words.front() == "scan" && operation.words.size() == 2) {
    Scan(operation.words[1], operation.timeout);
    return absl::OkStatus();
  }
  if (created_) {
    return RegisterWorkload::Begin(operation);
  }
  ++tally_.passed_over;
  if (!creating_) {
    CreateKeyspace();
  }
  return absl::OkStatus();
}

void QuorumWorkload::Scan(const std::string& key, Duration timeout) {
  // Each scan is a process of its own, far above those of the other operations.
  constexpr uint64_t kScanProcessesFrom = 1'000'000;
  const size_t entry = history_.Invoke(kScanProcessesFrom + ++scans_begun_, key, HistoryOp::kRead,
                                       std::nullopt, std::nullopt, Now());
  ++scans_open_;
  creator_->core().Scan(context_.keyspace, {.begin = key, .end = key + '\0'}, {.timeout = timeout},
                        [this, entry](const client::ScanPage& page) {
                          --scans_open_;
                          if (page.ok() && !page.entries.empty()) {
                            history_.Ok(entry, std::optional(page.entries.front().value), Now());
                          } else if (page.ok() && page.next_page_token.empty()) {
                            history_.Ok(entry, std::optional<std::string>(), Now());
                          } else {
                            history_.Fail(entry, Now());
                          }
                          if (traced()) {
                            Trace("by a scan: " + Describe(history_.entries()[entry]));
                          }
                        });
}

client::Policy QuorumWorkload::PolicyWith(uint64_t read, uint64_t write) const {
  client::Policy policy;
  policy.replication = client::Replication::kQuorum;
  policy.replicas = context_.cluster->size() >= 3 ? 3 : 1;
  policy.partitions = 2;
  policy.atomic = true;
  policy.read_quorum = static_cast<client::QuorumSize>(read);
  policy.write_quorum = static_cast<client::QuorumSize>(write);
  return policy;
}

absl::Status QuorumWorkload::Alter(const Operation& operation) {
  const auto size = [&operation](size_t word) {
    return ParseNumber(operation.words.size() == 3 ? operation.words[word] : "").value_or(0);
  };
  const uint64_t read = size(1);
  const uint64_t write = size(2);
  if (read < 1 || read > 3 || write < 1 || write > 3 || read + write <= 3 || 2 * write <= 3) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  if (!created_ || creating_ || context_.cluster->size() < 3) {
    ++tally_.passed_over;
    return absl::OkStatus();
  }
  // Whatever becomes of the change, no answer rests on fewer from now on.
  read_owners_min_ = std::min<size_t>(read_owners_min_, read);
  write_owners_min_ = std::min<size_t>(write_owners_min_, write);
  client::AdminOptions options;
  options.timeout = operation.timeout;
  creating_ = true;
  creator_->core().AlterKeyspace(
      context_.keyspace, PolicyWith(read, write), /*policy_epoch=*/0, options,
      [this, read, write](const client::AlterKeyspaceResult& result) {
        creating_ = false;
        policies_begun_ += result.ok() && result.changed ? 1 : 0;
        // An earlier one is through, or this one could not have begun.
        const bool through = result.ok() && result.changed && changing_;
        policies_through_ += through ? 1 : 0;
        changing_ = changing_ || (result.ok() && result.changed);
        if (traced()) {
          Trace(fmt::format("alter to R = {}, W = {}: {}", read, write, result.status.ToString()));
        }
      });
  return absl::OkStatus();
}

void QuorumWorkload::CreateKeyspace() {
  const client::Policy policy = PolicyWith(0, 0);
  client::AdminOptions options;
  options.timeout = std::chrono::seconds(3);
  creating_ = true;
  creator_->core().CreateKeyspace(context_.keyspace, policy, options,
                                  [this](const client::CreateKeyspaceResult& result) {
                                    creating_ = false;
                                    created_ = result.ok();
                                    Trace("create a quorum keyspace: " + result.status.ToString());
                                  });
}

void QuorumWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  RegisterWorkload::Count(counts);
  (*counts)["quorum_reads"] += tally_.reads_ok;
  (*counts)["quorum_writes"] += tally_.writes_ok;
  (*counts)["policy_changes"] += policies_begun_;
  (*counts)["policy_changes_through"] += policies_through_;
}

}  // namespace quorate::sim
