#include "tests/sim/cluster/agreement.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace quorate::sim {
namespace {

using std::chrono::seconds;

// Its number, and where nobody leads the owner's incarnation.
using GroupKey = std::pair<uint64_t, uint64_t>;

struct SeenGroup {
  client::ReplicaStatus first;
  int leaders = 0;
};

// An owner of a quorum keyspace is a group of its own.
bool IsOwner(const client::ReplicaStatus& replica) {
  return replica.role == client::ReplicaRole::kOwner;
}

// Judges one replica beside those of its group that were seen before.
void Compare(const client::ReplicaStatus& replica, std::map<GroupKey, SeenGroup>* groups,
             Agreement* agreement) {
  if (!replica.fault.empty()) {
    agreement->missing = "quarantined: " + replica.fault;
  } else if (replica.role == client::ReplicaRole::kUnspecified) {
    // It is held until its peers have told what they remember: it does not say what it has applied.
    agreement->missing = fmt::format("replica {} is still starting", replica.incarnation);
    return;
  }
  const auto found =
      groups
          ->try_emplace({replica.group_id, IsOwner(replica) ? replica.incarnation : 0},
                        SeenGroup{.first = replica})
          .first;
  SeenGroup& seen = found->second;
  // An owner is a group of its own.
  const bool leads =
      replica.role == client::ReplicaRole::kLeader || replica.role == client::ReplicaRole::kOwner;
  seen.leaders += leads ? 1 : 0;
  if (seen.first.applied_index != replica.applied_index ||
      seen.first.checksum_index != replica.checksum_index) {
    agreement->missing = fmt::format("group {}: replicas {} and {} applied {} and {}",
                                     replica.group_id, seen.first.incarnation, replica.incarnation,
                                     seen.first.applied_index, replica.applied_index);
  } else if (seen.first.applied_hash != replica.applied_hash ||
             seen.first.checksum != replica.checksum) {
    agreement->violations.push_back(
        fmt::format("state_machine_safety: group {} differs at applied index {}", replica.group_id,
                    replica.applied_index));
  }
}

// Owners of one partition hold the same once nothing is written any more: repair sees to it.
void CompareOwners(const std::vector<client::ListReplicasResult>& answers, Agreement* agreement) {
  std::map<std::pair<std::string, uint32_t>, const client::ReplicaStatus*> first;
  for (const client::ListReplicasResult& answer : answers) {
    for (const client::ReplicaStatus& replica : answer.replicas) {
      if (!IsOwner(replica)) {
        continue;
      }
      const client::ReplicaStatus& other =
          *first.try_emplace({replica.keyspace, replica.partition}, &replica).first->second;
      if (other.checksum != replica.checksum) {
        agreement->missing = fmt::format("owners {} and {} of {}/{} differ: {} and {} records",
                                         other.incarnation, replica.incarnation, replica.keyspace,
                                         replica.partition, other.records, replica.records);
      }
    }
  }
}

// The meta group, one for each partition, and where nobody leads one for each owner that is up.
// `may_come`: owners of moves that cannot end while a node is down, since every owner has to refuse
// the old placement where one may answer a read.
std::set<GroupKey> GroupsWanted(SimCluster* cluster, const std::vector<uint32_t>& running,
                                std::set<GroupKey>* may_come) {
  std::set<GroupKey> groups = {{0, 0}};
  for (const kv::v1::Keyspace& keyspace :
       cluster->node(running.back())->cluster_view()->state().keyspaces()) {
    const bool quorum = keyspace.policy().replication() == kv::v1::REPLICATION_QUORUM;
    for (const kv::v1::PartitionPlacement& partition : keyspace.partitions()) {
      if (!quorum) {
        groups.emplace(partition.group_id(), 0);
      }
      for (const kv::v1::ReplicaRef& owner : partition.replicas()) {
        const bool runs = std::any_of(running.begin(), running.end(), [&](uint32_t node) {
          return cluster->node(node)->cluster_view()->self() == NodeId(owner.node_id());
        });
        if (quorum && runs) {
          groups.emplace(partition.group_id(), owner.incarnation());
        }
      }
      for (const kv::v1::ReplicaRef& owner : partition.coming()) {
        if (quorum && running.size() < cluster->size()) {
          may_come->emplace(partition.group_id(), owner.incarnation());
        }
      }
    }
  }
  return groups;
}

// Empty: each wanted group answers, and no other.
std::string DifferenceOf(const std::set<GroupKey>& wanted, const std::set<GroupKey>& may_come,
                         const std::map<GroupKey, SeenGroup>& seen) {
  std::string text;
  const auto add = [&text](const char* what, const GroupKey& group) {
    text += fmt::format("{}{} group {}", text.empty() ? "" : ", ", what, group.first);
    if (group.second != 0) {
      text += fmt::format("'s owner {}", group.second);
    }
  };
  for (const GroupKey& group : wanted) {
    if (!seen.contains(group)) {
      add("missing:", group);
    }
  }
  for (const auto& [group, state] : seen) {
    if (!wanted.contains(group) && !may_come.contains(group)) {
      add("unexpected:", group);
    }
  }
  return text;
}

}  // namespace

Agreement FindAgreement(
    SimCluster* cluster, SimClient* admin,
    const std::function<bool(const std::function<bool()>& done, Duration limit)>& run_until) {
  // Shared, since an answer may come after we have given up.
  auto answers = std::make_shared<std::vector<client::ListReplicasResult>>();
  std::vector<uint32_t> running;
  for (uint32_t node = 1; node <= cluster->size(); ++node) {
    if (!cluster->IsRunning(node)) {
      continue;
    }
    running.push_back(node);
    client::AdminOptions quick;
    quick.timeout = seconds(8);  // hundreds of megabytes are summed up, and disks take time
    admin->core().ListReplicas(
        SimCluster::AddressOf(node), "", true, quick,
        [answers](client::ListReplicasResult result) { answers->push_back(std::move(result)); });
  }
  Agreement agreement;
  if (!run_until([&] { return answers->size() == running.size(); }, seconds(9)) ||
      running.empty()) {
    agreement.missing = "a node did not answer";
    return agreement;
  }
  std::map<GroupKey, SeenGroup> groups;
  for (const client::ListReplicasResult& answer : *answers) {
    if (!answer.ok()) {
      agreement.missing = "list replicas: " + answer.status.ToString();
    }
    for (const client::ReplicaStatus& replica : answer.replicas) {
      Compare(replica, &groups, &agreement);
    }
  }
  for (const auto& [group, seen] : groups) {
    if (agreement.missing.empty() && seen.leaders != 1) {
      agreement.missing = fmt::format("group {} has {} leaders", group.first, seen.leaders);
    }
  }
  for (const uint32_t node : running) {
    if (agreement.missing.empty() && cluster->IsRunning(node)) {
      for (const auto& [group, records] : cluster->node(node)->replica_host()->Transactions()) {
        agreement.missing = fmt::format("node {} has {} unfinished transactions in group {}", node,
                                        records.size(), group.value());
      }
    }
  }
  if (agreement.missing.empty()) {
    std::set<GroupKey> may_come;
    const std::set<GroupKey> wanted = GroupsWanted(cluster, running, &may_come);
    agreement.missing = DifferenceOf(wanted, may_come, groups);
  }
  if (agreement.missing.empty() && cluster->repairs()) {
    CompareOwners(*answers, &agreement);
    agreement.waits_for_repair = !agreement.missing.empty();
  }
  return agreement;
}

}  // namespace quorate::sim
