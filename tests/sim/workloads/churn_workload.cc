#include "tests/sim/workloads/churn_workload.h"

#include <fmt/format.h>

#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

constexpr char kChurnName[] = "churn";
constexpr uint32_t kChurnClients = 3;
constexpr uint64_t kTurnedKeyspaces = 2;
constexpr char kChurnKey[] = "k";

}  // namespace

std::vector<Operation> DrawChurn(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, kChurnName, kChurnClients, &random);
  uint64_t values = 0;
  for (Operation& operation : operations) {
    const std::string keyspace = std::to_string(1 + UniformBelow(random, kTurnedKeyspaces));
    if (operation.client == 1) {
      operation.timeout = std::chrono::seconds(3);
      operation.words = {"turn", keyspace};
    } else if (Chance(random, 0.5)) {
      operation.words = {"write", keyspace, fmt::format("v{}", ++values)};
    } else {
      operation.words = {"read", keyspace};
    }
  }
  return operations;
}

ChurnWorkload::ChurnWorkload(const WorkloadContext& context) : Workload(context) {
  for (uint32_t index = 0; index < kChurnClients; ++index) {
    users_.push_back({MakeClient(fmt::format("churn{}", index + 1))});
  }
}

absl::Status ChurnWorkload::Begin(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  const bool turn = words.front() == "turn" && words.size() == 2 && operation.client == 1;
  const bool write = words.front() == "write" && words.size() == 3;
  const bool read = words.front() == "read" && words.size() == 2;
  const auto number = words.size() > 1 ? ParseNumber(words[1]) : 0;
  if ((!turn && !write && !read) || !number.ok() || *number == 0 || *number > kTurnedKeyspaces ||
      operation.client > users_.size()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  User* const user = &users_[operation.client - 1];
  const std::string keyspace = kChurnName + words[1];
  if (user->busy) {
    ++tally_.passed_over;
  } else if (turn) {
    Turn(user, keyspace, operation.timeout);
  } else if (write) {
    Write(user, keyspace, words[2], operation.timeout);
  } else {
    Read(user, keyspace, operation.timeout);
  }
  return absl::OkStatus();
}

void ChurnWorkload::BeginCall(User* user) {
  ++under_way_;
  user->busy = true;
}

void ChurnWorkload::EndCall(User* user) {
  --under_way_;
  user->busy = false;
}

void ChurnWorkload::Turn(User* user, const std::string& keyspace, Duration timeout) {
  client::AdminOptions options;
  options.timeout = timeout;
  BeginCall(user);
  Turned& turned = keyspaces_[keyspace];
  if (turned.exists) {
    user->client->core().DropKeyspace(
        keyspace, options,
        [this, user, keyspace, &turned](const client::DropKeyspaceResult& result) {
          EndCall(user);
          CountWrite(result.outcome);
          Trace(fmt::format("drop {}: {}", keyspace, result.status.ToString()));
          if (result.outcome == client::Outcome::kNotDone &&
              result.reason != client::Reason::kKeyspaceNotFound) {
            return;
          }
          turned.exists = false;
          if (result.ok()) {
            ++dropped_;
          }
        });
    return;
  }
  client::Policy policy;
  policy.replicas = context_.cluster->size() >= 3 ? 3 : 1;
  policy.partitions = 1;
  user->client->core().CreateKeyspace(
      keyspace, policy, options,
      [this, user, keyspace, timeout, &turned](const client::CreateKeyspaceResult& result) {
        EndCall(user);
        CountWrite(result.outcome);
        Trace(fmt::format("create {}: {}", keyspace, result.status.ToString()));
        if (!result.ok()) {
          return;
        }
        turned.exists = true;
        ++created_;
        Read(user, keyspace, timeout);  // now is when its predecessor could show
      });
}

std::map<NodeId, uint64_t> ChurnWorkload::IdsOf(const std::string& keyspace) const {
  std::map<NodeId, uint64_t> ids;
  for (uint32_t node = 1; node <= context_.cluster->size(); ++node) {
    if (!context_.cluster->IsRunning(node)) {
      continue;
    }
    const auto view = context_.cluster->node(node)->cluster_view();
    const kv::v1::Keyspace* const found = view == nullptr ? nullptr : view->keyspace(keyspace);
    if (found != nullptr) {
      ids[view->self()] = found->keyspace_id();
    }
  }
  return ids;
}

void ChurnWorkload::Write(User* user, const std::string& keyspace, const std::string& value,
                          Duration timeout) {
  client::WriteOptions options;
  options.timeout = timeout;
  BeginCall(user);
  user->client->core().Put(
      keyspace, kChurnKey, value, options,
      [this, user, keyspace, value, before = IdsOf(keyspace)](const client::WriteResult& result) {
        EndCall(user);
        CountWrite(result.outcome);
        if (!result.ok()) {
          return;
        }
        // Into which one of the name it went is sure where the node knew no other meanwhile.
        const auto id = before.find(NodeId(result.receipt.node_id));
        const auto after = IdsOf(keyspace);
        const auto now = after.find(NodeId(result.receipt.node_id));
        if (id != before.end() && now != after.end() && id->second == now->second) {
          written_in_[value] = id->second;
        }
      });
}

void ChurnWorkload::Read(User* user, const std::string& keyspace, Duration timeout) {
  BeginCall(user);
  user->client->core().Get(
      keyspace, kChurnKey, {.timeout = timeout},
      [this, user, keyspace, before = IdsOf(keyspace)](const client::GetResult& result) {
        EndCall(user);
        CountRead(result.ok() || result.reason == client::Reason::kKeyNotFound);
        if (!result.ok()) {
          return;
        }
        const auto written = written_in_.find(result.value);
        const auto served = before.find(NodeId(result.receipt.node_id));
        // A node that has not heard of a drop serves what was there.
        if (written == written_in_.end() || served == before.end() ||
            served->second <= written->second) {
          return;
        }
        ghosts_.push_back(fmt::format("{} shows {}, which was written before it was dropped",
                                      keyspace, result.value));
      });
}

void ChurnWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  (*counts)["keyspaces_created"] += created_;
  (*counts)["keyspaces_dropped"] += dropped_;
}

}  // namespace quorate::sim
