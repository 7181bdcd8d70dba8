#include "tests/sim/workloads/ring_workload.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "tests/sim/cluster/meta_call.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

constexpr Duration kRingTimeout = std::chrono::seconds(2);

}  // namespace

std::vector<Operation> DrawRing(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, "ring", 1, &random);
  for (Operation& operation : operations) {
    const uint64_t pick = UniformBelow(random, 100);
    operation.timeout = kRingTimeout;
    operation.words = {"look"};
    if (pick < 4 && mix.late_nodes > 0) {
      operation.words = {"join", std::to_string(mix.nodes - UniformBelow(random, mix.late_nodes))};
    } else if (pick < 8) {
      operation.words = {"resize", Chance(random, 0.5) ? "3" : "5"};
    }
  }
  return operations;
}

absl::Status RingWorkload::Begin(const Operation& operation) {
  const std::string& verb = operation.words.front();
  const auto number = ParseNumber(operation.words.back());
  if (!is_on_) {
    TurnOn();
  }
  if (verb == "look") {
    Look();
  } else if (verb == "join" && number.ok() && *number <= context_.cluster->size()) {
    const auto machine = static_cast<uint32_t>(*number);
    if (joined_.insert(machine).second && !context_.cluster->IsRunning(machine)) {
      (void)context_.cluster->Start(machine);  // a fault of its disk may prevent it
    }
  } else if (verb == "resize" && number.ok()) {
    kv::v1::ResizeKeyspaceRequest request;
    request.set_name(context_.keyspace);
    request.set_replicas(static_cast<uint32_t>(*number));
    ++under_way_;
    CallMetaLeader(client_.get(), request, kRingTimeout, [this, request](const auto& result) {
      --under_way_;
      CountWrite(result.outcome);
      counts_["ring_resized"] +=
          result.ok() && result.response.replicas_before() != request.replicas() ? 1 : 0;
    });
  } else {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  return absl::OkStatus();
}

void RingWorkload::TurnOn() {
  kv::v1::ChangeSettingsRequest request;
  request.mutable_settings()->set_balance(true);
  request.mutable_settings()->set_replace_after_ms(5000);
  ++under_way_;
  CallMetaLeader(client_.get(), request, kRingTimeout, [this](const auto& result) {
    --under_way_;
    CountWrite(result.outcome);
    is_on_ = is_on_ || result.ok();
  });
}

void RingWorkload::Look() {
  ++under_way_;
  client_->core().ListTasks(
      {.timeout = kRingTimeout}, [this](const client::ListTasksResult& result) {
        --under_way_;
        CountRead(result.ok());
        for (const client::ClusterTask& task : result.tasks) {
          if (task.kind == client::ClusterTaskKind::kReplace && task.done > 0) {
            ++counts_["ring_replacing"];
          } else if (task.kind == client::ClusterTaskKind::kBalance &&
                     (task.done > 0 || task.unit == "leaders")) {
            ++counts_["ring_balancing_" + task.unit];
          }
        }
      });
}

void RingWorkload::Settle() {
  ++under_way_;
  CallMetaLeader(
      client_.get(), kv::v1::GetBalanceRequest(), kRingTimeout, [this](const auto& result) {
        if (!result.response.finished() || !result.response.settings().balance()) {
          Trace("not balanced: " + result.response.ShortDebugString());
          context_.scheduler->After(std::chrono::milliseconds(500), "ring waits", kNoNode, [this] {
            --under_way_;
            TurnOn();
            Settle();
          });
          return;
        }
        for (const kv::v1::NodeLoad& load : result.response.nodes()) {
          if (load.replicas() < load.replicas_min() || load.replicas() > load.replicas_max() ||
              load.leaders() + 1 < load.leaders_min() || load.leaders() > load.leaders_max() + 1) {
            violations_.push_back("out of bounds: " + load.ShortDebugString());
          }
        }
        JudgePlacements();
        --under_way_;
      });
}

void RingWorkload::JudgePlacements() {
  const auto view = context_.cluster->NewestView();
  for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
    for (const kv::v1::PartitionPlacement& partition : keyspace.partitions()) {
      // Another move may have begun meanwhile.
      const int replicas =
          (partition.coming().empty() ? partition.replicas() : partition.coming()).size();
      if (std::cmp_not_equal(replicas, keyspace.policy().replicas())) {
        violations_.push_back(fmt::format("{}/{} has {} of {} replicas", keyspace.name(),
                                          partition.partition(), replicas,
                                          keyspace.policy().replicas()));
      }
    }
  }
}

void RingWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  for (const auto& [name, count] : counts_) {
    (*counts)[name] += count;
  }
}

}  // namespace quorate::sim
