#include "tests/sim/workloads/repartition_workload.h"

#include <chrono>

#include "server/cluster/state/keyspace_policy.h"
#include "tests/sim/cluster/meta_call.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

constexpr Duration kRepartitionTimeout = std::chrono::seconds(2);

}  // namespace

std::vector<Operation> DrawRepartition(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations;
  for (Operation& operation : DrawMoments(mix, "repartition", 1, &random)) {
    const std::string keyspace = std::to_string(UniformBelow(random, 60));
    operation.timeout = kRepartitionTimeout;
    operation.words = {"copy", keyspace,
                       std::to_string(kRepartitionedMax >> UniformBelow(random, 4))};
    operations.push_back(operation);
    // A copy takes about that long, so that a cancellation can meet each of its steps.
    if (Chance(random, 0.25)) {
      operation.at += std::chrono::milliseconds(UniformBelow(random, 400));
      operation.words = {"cancel", keyspace};
      operations.push_back(operation);
    }
  }
  return operations;
}

absl::Status RepartitionWorkload::Begin(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  const bool cancels = words.size() == 2 && words[0] == "cancel";
  const bool copies = words.size() == 3 && words[0] == "copy" && ParseNumber(words[2]).ok();
  if ((!cancels && !copies) || !ParseNumber(words[1]).ok()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  kv::v1::RepartitionKeyspaceRequest request;
  request.set_cancel(cancels);
  request.set_partitions(static_cast<uint32_t>(cancels ? 0 : *ParseNumber(words[2])));
  ++under_way_;
  client_->core().GetClusterState(
      {.timeout = kRepartitionTimeout},
      [this, request, number = *ParseNumber(words[1])](const auto& result) mutable {
        --under_way_;
        CountRead(result.ok());
        if (const auto& keyspaces = result.state.keyspaces; !keyspaces.empty() && !stopped()) {
          request.set_name(keyspaces[number % keyspaces.size()].name);
          Send(request);
        }
      });
  return absl::OkStatus();
}

void RepartitionWorkload::Send(const kv::v1::RepartitionKeyspaceRequest& request) {
  ++under_way_;
  CallMetaLeader(client_.get(), request, kRepartitionTimeout, [this, request](const auto& result) {
    --under_way_;
    CountWrite(result.outcome);
    counts_["copies_cancelled"] += request.cancel() && result.response.changed() ? 1 : 0;
    Trace(request.ShortDebugString() + ": " + result.status.ToString());
  });
}

void RepartitionWorkload::Settle() {
  ++under_way_;
  const auto is_copy = [](const client::ClusterTask& task) {
    return task.kind == client::ClusterTaskKind::kCopy;
  };
  AwaitTasks(client_.get(), is_copy, [this] { --under_way_; });
}

void RepartitionWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  counts->insert(counts_.begin(), counts_.end());
  const auto view =
      context_.cluster->IsRunning(1) ? context_.cluster->node(1)->cluster_view() : nullptr;
  for (int i = 0; view != nullptr && i < view->state().keyspaces_size(); ++i) {
    const kv::v1::Keyspace& keyspace = view->state().keyspaces(i);
    (*counts)[IsQuorum(keyspace) ? "cutovers_of_quorum" : "cutovers_of_raft"] +=
        IsHidden(keyspace) ? 0 : keyspace.generation();
  }
}

}  // namespace quorate::sim
