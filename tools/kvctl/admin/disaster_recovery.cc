#include "tools/kvctl/admin/disaster_recovery.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/src/admin/policy_knobs.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/cluster_survivor.h"
#include "tools/kvctl/admin/partition_survivor.h"
#include "tools/kvctl/admin/region_outlook.h"
#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {
namespace {

// How long a step is repeated while the recovered meta group gets its leader.
constexpr std::chrono::seconds kStepTimeMax(30);

// Returns on how few owners an acknowledged write may be. A sloppy one may exist only as hints.
size_t FewestOwnersOfAWrite(const client::Policy& policy) {
  return policy.on_partition == client::OnPartition::kSloppy ? 0
         : policy.durability == client::Durability::kBuffered
             ? 1
             : client::OwnersIn(policy.write_quorum, policy);
}

// One run. Each step returns false if it has failed.
class DisasterRecovery {
 public:
  DisasterRecovery(ClusterLink& link, const NodeStatuses& nodes) : link_(link), nodes_(nodes) {}

  Recovery Run(uint64_t requested, bool dry_run) {
    const auto find = [this](const auto& keyspace) { return FindLostMajorities(keyspace); };
    if (CheckSilentNodes() && FindLostState(requested) &&
        std::ranges::all_of(nodes_.state.keyspaces, find)) {
      AddLossesOfRemoval();
      PlanEmptyRestarts();
      if (!dry_run) {
        GiveUpWhatIsLost();
      }
    }
    return std::move(plan_);
  }

 private:
  bool Refuse(ExitCode code, std::string reason, std::string message) {
    plan_.failure = {.code = code, .reason = std::move(reason), .message = std::move(message)};
    return false;
  }
  bool Succeeded(const client::Result& call) {
    if (!call.ok()) {
      plan_.failure = {.call = call};
    }
    return call.ok();
  }

  // Repeats an idempotent call while it fails for a passing reason.
  template <class R, class Ask>
  bool Apply(const Ask& ask) {
    const MonotonicTime end = link_.Now() + kStepTimeMax;
    while (true) {
      const R result = link_.Wait<R>(ask);
      plan_.may_have_changed =
          plan_.may_have_changed || result.outcome != client::Outcome::kNotDone;
      if (result.ok() || !IsTransient(result.reason) || link_.Now() >= end) {
        return Succeeded(result);
      }
      link_.SleepUntil(link_.Now() + kPollInterval);
    }
  }

  bool CheckSilentNodes() {
    for (const client::Node& node : nodes_.state.nodes) {
      if (!node.removed && nodes_.StatusOf(node.id) == nullptr &&
          IsHeardByOthers(nodes_, node.id)) {
        return Refuse(
            kExitUnreachable, "unreachable",
            fmt::format("node {} does not answer, but other nodes still hear it: reach it, or stop "
                        "it and repeat this a few seconds later",
                        node.id));
      }
    }
    return true;
  }

  [[nodiscard]] std::vector<uint64_t> SilentNodesOf(const client::Partition& partition) const {
    std::set<uint64_t> silent;
    for (const client::ReplicaRef& replica : AllReplicas(partition)) {
      if (nodes_.StatusOf(replica.node_id) == nullptr) {
        silent.insert(replica.node_id);
      }
    }
    return {silent.begin(), silent.end()};
  }

  [[nodiscard]] bool IsGivenUp(uint64_t node) const {
    return plan_.to_remove.contains(node) ||
           std::ranges::find(nodes_.state.nodes, node, &client::Node::id)->removed;
  }

  [[nodiscard]] bool HasUserData(const client::KeyspaceInfo& keyspace) const {
    const auto hidden = nodes_.hidden.find(keyspace.name);
    return hidden == nodes_.hidden.end() || RulesOf(hidden->second).has_user_data;
  }

  // Call it only where the removal brings something back: the nodes may just be rebooting.
  void MarkForRemoval(const client::Partition& lost) {
    for (const uint64_t node : SilentNodesOf(lost)) {
      if (!IsGivenUp(node)) {
        plan_.to_remove.insert(node);
      }
    }
  }

  bool FindLostState(uint64_t requested) {
    const Survivor survivor = ChooseSurvivor(nodes_, requested);
    if (survivor.node_id == 0) {
      return survivor.reason == "NOT_LOST" ||
             Refuse(survivor.code, survivor.reason, survivor.why_not);
    }
    // The losses must be listed by the state that goes on.
    if (nodes_.StatusOf(survivor.node_id)->epoch != nodes_.state.epoch) {
      return Refuse(kExitRefused, "OTHER_STATE",
                    fmt::format("node {} has a different cluster state than the node that was "
                                "asked: repeat this with only its address in --endpoints",
                                survivor.node_id));
    }
    if (!Succeeded(RecoverClusterAt(link_, nodes_, survivor.node_id, /*dry_run=*/true))) {
      return false;
    }
    plan_.state_from = survivor.node_id;
    MarkForRemoval(nodes_.state.meta);
    return true;
  }

  [[nodiscard]] size_t SilentOwnersOf(const client::Partition& partition) const {
    return static_cast<size_t>(std::ranges::count_if(partition.replicas, [this](const auto& owner) {
      return nodes_.StatusOf(owner.node_id) == nullptr;
    }));
  }

  // Returns the sets of owners of which a write needs some: one for each region, or else all.
  [[nodiscard]] std::vector<client::Partition> OwnerSetsOf(
      const client::Policy& policy, const client::Partition& partition) const {
    return client::HasRegionalQuorums(policy) ? SplitByRegion(partition, policy, nodes_.state)
                                              : std::vector{partition};
  }

  [[nodiscard]] bool LacksMajority(const client::Policy& policy,
                                   const client::Partition& partition) const {
    return std::ranges::any_of(OwnerSetsOf(policy, partition),
                               [this](const client::Partition& set) {
                                 return 2 * SilentOwnersOf(set) >= set.replicas.size();
                               });
  }

  [[nodiscard]] bool MayLoseWrites(const client::Policy& policy,
                                   const client::Partition& partition) const {
    if (!client::HasRegionalQuorums(policy) || policy.durability == client::Durability::kBuffered) {
      return SilentOwnersOf(partition) >= FewestOwnersOfAWrite(policy);
    }
    const std::vector<client::Partition> sets = OwnerSetsOf(policy, partition);
    const auto loses = [this](const auto& set) {
      return 2 * SilentOwnersOf(set) > set.replicas.size();
    };
    return policy.write_quorum == client::QuorumSize::kLocal ? std::ranges::any_of(sets, loses)
                                                             : std::ranges::all_of(sets, loses);
  }

  bool FindLostMajorities(const client::KeyspaceInfo& keyspace) {
    for (const client::Partition& partition : keyspace.partitions) {
      if (std::string why = WhyAFailedStoreComesFirst(nodes_, partition); !why.empty()) {
        return Refuse(kExitRefused, "STORE_FAILED", std::move(why));
      }
    }
    if (keyspace.policy.replication != client::Replication::kQuorum) {
      return FindLostGroups(keyspace);
    }
    for (const client::Partition& partition : keyspace.partitions) {
      for (const client::Partition& set : OwnerSetsOf(keyspace.policy, partition)) {
        if (2 * SilentOwnersOf(set) >= set.replicas.size() &&
            SilentOwnersOf(partition) < partition.replicas.size() && HasUserData(keyspace)) {
          MarkForRemoval(set);
        }
      }
    }
    return true;
  }

  bool FindLostGroups(const client::KeyspaceInfo& keyspace) {
    const std::vector<client::Node> answering = NodesThatAnswer(nodes_);
    ReplicaStatuses answers = AskReplicasAwake(link_, answering, keyspace, keyspace.partitions);
    // It was erased meanwhile, or a node has not heard of it yet.
    if (nodes_.hidden.contains(keyspace.name) && std::ranges::any_of(answers, [](const auto& each) {
          return each.second.reason == client::Reason::kKeyspaceNotFound;
        })) {
      plan_.unexamined.push_back(keyspace.name);
      return true;
    }
    const auto is_lost = [&](const client::Partition& partition) {
      const std::vector<Contender> contenders = ContendersOf(partition, answers);
      // A sole replica does not lead while it is being recovered.
      const bool recovers = contenders.size() == 1 && SilentNodesOf(partition).empty() &&
                            (contenders[0].status == nullptr || !contenders[0].status->returning);
      return !recovers && std::ranges::none_of(contenders, Leads) &&
             !HasMajority(partition, contenders);
    };
    if (std::ranges::none_of(keyspace.partitions, is_lost)) {
      return true;
    }
    // Recovery deletes the other replicas, so damage must be found before a survivor is chosen.
    answers = AskReplicas(link_, answering, keyspace.name, /*checksum=*/true);
    for (const auto& [node, answer] : answers) {
      if (!answer.ok()) {
        return Refuse(
            kExitCannotServe, "NO_REPLICA",
            fmt::format(
                "node {} did not read its replicas of {} ({}): --timeout gives it more time", node,
                keyspace.name, std::string(answer.status.message())));
      }
    }
    for (const client::Partition& partition : keyspace.partitions) {
      if (is_lost(partition)) {
        const std::vector<Contender> contenders = ContendersOf(partition, answers);
        const Contender* best = BestOf(partition, contenders, /*from=*/0);
        if (best == nullptr) {  // a replica of an unfinished move is better than none
          best = BestOf({.replicas = AllReplicas(partition), .coming = {}}, contenders, /*from=*/0);
        }
        if (best != nullptr && HasUserData(keyspace)) {
          MarkForRemoval(partition);
        }
        // A silent read replica may have more than the survivor, and is dropped too.
        client::Partition copies = partition;
        std::ranges::copy(partition.read_replicas, std::back_inserter(copies.replicas));
        plan_.losses.push_back(
            {.keyspace = keyspace.name,
             .partition = partition.partition,
             .silent_nodes = SilentNodesOf(copies),
             .extent = best == nullptr ? Loss::Extent::kEverything : Loss::Extent::kSomeWrites,
             .survivor = best == nullptr ? client::ReplicaRef() : best->ref});
      }
    }
    return true;
  }

  // Removal is all the recovery that a quorum partition needs. With few enough owners a write, it
  // loses writes even where a majority is left.
  void AddLossesOfRemoval() {
    const auto is_removed = [this](uint64_t node) { return plan_.to_remove.contains(node); };
    for (const client::KeyspaceInfo& keyspace : nodes_.state.keyspaces) {
      if (keyspace.policy.replication != client::Replication::kQuorum) {
        continue;
      }
      const client::Policy& before = keyspace.change ? keyspace.change->from : keyspace.policy;
      const size_t writers =
          std::min(FewestOwnersOfAWrite(keyspace.policy), FewestOwnersOfAWrite(before));
      for (const client::Partition& partition : keyspace.partitions) {
        const size_t silent = SilentOwnersOf(partition);
        const bool affected = (writers == 0 && !plan_.to_remove.empty()) ||
                              silent == partition.replicas.size() ||
                              std::ranges::any_of(SilentNodesOf(partition), is_removed);
        const bool loses =
            MayLoseWrites(keyspace.policy, partition) || MayLoseWrites(before, partition);
        if (affected && (loses || LacksMajority(keyspace.policy, partition))) {
          plan_.losses.push_back({.keyspace = keyspace.name,
                                  .partition = partition.partition,
                                  .silent_nodes = SilentNodesOf(partition),
                                  .extent = silent == partition.replicas.size()
                                                ? Loss::Extent::kEverything
                                            : loses ? Loss::Extent::kSomeWrites
                                                    : Loss::Extent::kNothing});
        }
      }
    }
  }

  // A partition without any replica serves again, empty, once all its nodes are given up. A quorum
  // partition does so by itself.
  void PlanEmptyRestarts() {
    std::vector<client::Node> answering = NodesThatAnswer(nodes_);
    std::erase_if(answering,
                  [this](const auto& node) { return nodes_.StatusOf(node.id)->store_failed; });
    for (Loss& loss : plan_.losses) {
      if (loss.extent != Loss::Extent::kEverything) {
        continue;
      }
      const client::KeyspaceInfo& keyspace = *FindKeyspace(nodes_.state, loss.keyspace);
      std::vector<client::Node> allowed = answering;
      std::erase_if(allowed, [&regions = keyspace.policy.regions](const client::Node& node) {
        return !regions.empty() && std::ranges::count(regions, RegionOfZone(node.zone),
                                                      &client::RegionCount::name) == 0;
      });
      const client::Partition& partition = keyspace.partitions[loss.partition];
      const auto is_given_up = [this](const auto& each) { return IsGivenUp(each.node_id); };
      for (const client::ReplicaRef& replica : partition.read_replicas) {
        if (!is_given_up(replica) &&
            !std::ranges::find(nodes_.state.nodes, replica.node_id, &client::Node::id)->drained) {
          plan_.to_drain.insert(replica.node_id);
          loss.stays_down = true;
        }
      }
      if (allowed.empty() && !keyspace.policy.regions.empty()) {
        plan_.without_nodes.insert(keyspace.name);
      }
      loss.stays_down = loss.stays_down || allowed.empty() ||
                        !std::ranges::all_of(partition.replicas, is_given_up);
      if (!loss.stays_down && keyspace.policy.replication != client::Replication::kQuorum) {
        loss.survivor.node_id = allowed[loss.partition % allowed.size()].id;
      }
    }
  }

  void GiveUpWhatIsLost() {
    if (plan_.state_from != 0) {
      const auto recovered = RecoverClusterAt(link_, nodes_, plan_.state_from, /*dry_run=*/false);
      plan_.may_have_changed = recovered.outcome != client::Outcome::kNotDone;
      if (!Succeeded(recovered)) {
        return;
      }
    }
    client::ClientCore& client = link_.client();
    const client::AdminOptions options = link_.admin_options();
    for (const uint64_t node : plan_.to_remove) {
      if (!Apply<client::DrainNodeResult>(
              [&](auto done) { client.RemoveNode(node, options, std::move(done)); })) {
        return;
      }
    }
    for (const Loss& loss : plan_.losses) {
      // A hidden keyspace may be erased meanwhile, or replaced by a copy that begins again.
      const bool may_go = nodes_.hidden.contains(loss.keyspace);
      const client::PartitionRecovery recovery{.keyspace = loss.keyspace,
                                               .partition = loss.partition,
                                               .from_node = loss.survivor.node_id,
                                               .incarnation = loss.survivor.incarnation,
                                               .accept_loss = true};
      if (loss.survivor.node_id != 0 && !Apply<client::RecoverPartitionResult>([&](auto done) {
            client.RecoverPartition(recovery, options, std::move(done));
          })) {
        if (!may_go || plan_.failure->call->reason != client::Reason::kKeyspaceNotFound) {
          return;
        }
        plan_.failure.reset();
      }
    }
  }

  ClusterLink& link_;
  const NodeStatuses& nodes_;
  Recovery plan_;
};

}  // namespace

Recovery RecoverAll(ClusterLink& link, const NodeStatuses& nodes, uint64_t requested,
                    bool dry_run) {
  return DisasterRecovery(link, nodes).Run(requested, dry_run);
}

}  // namespace quorate::kvctl
