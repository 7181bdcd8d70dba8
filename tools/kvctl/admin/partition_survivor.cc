#include "tools/kvctl/admin/partition_survivor.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <utility>

#include "common/routing_key.h"
#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

bool IsSound(const Contender& contender) {
  return contender.status != nullptr && contender.status->fault.empty();
}

bool IsAmong(const std::vector<uint64_t>& voters, const Contender& contender) {
  return std::ranges::contains(voters, contender.ref.incarnation);
}

// Some key of the partition; hashes are even, so one of the first few thousand is.
std::string SomeKeyOf(uint32_t partition, uint32_t partitions) {
  constexpr uint32_t kTriesMax = 1'000'000;
  uint32_t number = 0;
  while (number < kTriesMax &&
         PartitionOfKey(fmt::to_string(number), RoutingRule::kWhole, partitions) != partition) {
    ++number;
  }
  return fmt::to_string(number);
}

bool ServesGets(const client::KeyspaceInfo& keyspace) {
  return RealName(keyspace.name) == keyspace.name &&
         keyspace.policy.routing != client::Routing::kRedis &&
         keyspace.policy.routing != client::Routing::kRedisCluster;
}

// Makes the partition's leader ask its followers: by a get or, if the keyspace serves none, by a
// transfer of the leadership to one of them.
void Wake(ClusterLink& link, const std::vector<client::Node>& nodes,
          const client::KeyspaceInfo& keyspace, const client::Partition& partition,
          const ReplicaStatuses& answers, client::Handler<client::Result> handler) {
  constexpr std::chrono::seconds kWakeTimeout(2);
  auto done = [handler = std::move(handler)](const client::Result& result) mutable {
    handler(result);
  };
  if (ServesGets(keyspace)) {
    link.client().Get(
        keyspace.name,
        SomeKeyOf(partition.partition, static_cast<uint32_t>(keyspace.partitions.size())),
        {.timeout = kWakeTimeout, .read = client::ReadMode::kLinearizable}, std::move(done));
    return;
  }
  const std::vector<Contender> contenders = ContendersOf(partition, answers);
  const uint64_t leader = std::ranges::find_if(contenders, Leads)->ref.node_id;
  const std::vector<client::ReplicaRef> voters = AllReplicas(partition);
  const uint64_t other =
      (voters.front().node_id != leader ? voters.front() : voters.back()).node_id;
  link.client().TransferLeader(
      std::ranges::find(nodes, leader, &client::Node::id)->address,
      {.keyspace = keyspace.name, .partition = partition.partition, .to_node = other},
      {.timeout = kWakeTimeout}, std::move(done));
}

}  // namespace

std::vector<Contender> ContendersOf(const client::Partition& partition,
                                    const ReplicaStatuses& answers) {
  std::vector<Contender> contenders;
  std::vector<client::ReplicaRef> all = AllReplicas(partition);
  // They come last, so that a voter wins a tie.
  all.insert(all.end(), partition.read_replicas.begin(), partition.read_replicas.end());
  for (const client::ReplicaRef& ref : all) {
    const client::ReplicaStatus* status = StatusOf(answers, ref.node_id, partition.group_id);
    const bool is_this = status != nullptr && status->incarnation == ref.incarnation;
    contenders.push_back({.ref = ref, .status = is_this ? status : nullptr});
  }
  return contenders;
}

bool IsHeld(const Contender& contender) {
  return IsSound(contender) && contender.status->role == client::ReplicaRole::kUnspecified;
}

bool Leads(const Contender& contender) {
  return IsSound(contender) && contender.status->role == client::ReplicaRole::kLeader;
}

bool HasMajority(const client::Partition& partition, const std::vector<Contender>& contenders) {
  const auto has_majority = [&contenders](const std::vector<uint64_t>& voters) {
    const auto whole = std::ranges::count_if(contenders, [&voters](const Contender& each) {
      return IsSound(each) && !IsHeld(each) && !each.status->returning && IsAmong(voters, each);
    });
    return voters.empty() || static_cast<size_t>(whole) > voters.size() / 2;
  };
  // During a move only the log says who votes.
  const Contender* const best = BestOf(partition, contenders, /*from=*/0);
  if (best != nullptr && !best->status->voters.empty()) {
    return has_majority(best->status->voters) && has_majority(best->status->voters_outgoing);
  }
  std::vector<uint64_t> placed;
  for (const client::ReplicaRef& replica : partition.replicas) {
    placed.push_back(replica.incarnation);
  }
  return has_majority(placed);
}

const Contender* BestOf(const client::Partition& partition,
                        const std::vector<Contender>& contenders, uint64_t from) {
  const auto rank = [](const Contender& contender) {
    return std::tuple(contender.status->last_term, contender.status->last_index,
                      !contender.status->returning, !IsHeld(contender));
  };
  const Contender* best = nullptr;
  for (const Contender& contender : contenders) {
    if (!IsSound(contender) || contender.status->last_index == 0) {
      continue;
    }
    const bool eligible = from != 0 ? contender.ref.node_id == from
                                    : HasReplica(partition.replicas, contender.ref) ||
                                          HasReplica(partition.read_replicas, contender.ref) ||
                                          IsAmong(contender.status->voters, contender);
    if (eligible && (best == nullptr || rank(contender) > rank(*best))) {
      best = &contender;
    }
  }
  return best;
}

ReplicaStatuses AskReplicasAwake(ClusterLink& link, const std::vector<client::Node>& nodes,
                                 const client::KeyspaceInfo& keyspace,
                                 std::span<const client::Partition> partitions) {
  constexpr int kRoundsMax = 5;
  for (int round = 0;; ++round) {
    ReplicaStatuses answers = AskReplicas(link, nodes, keyspace.name, /*checksum=*/false);
    std::vector<const client::Partition*> idle;
    for (const client::Partition& partition : partitions) {
      const std::vector<Contender> contenders = ContendersOf(partition, answers);
      if (std::ranges::any_of(contenders, Leads) && !HasMajority(partition, contenders)) {
        idle.push_back(&partition);
      }
    }
    if (round == kRoundsMax || idle.empty()) {
      return answers;
    }
    const auto woken = link.WaitForAll<client::Result>(idle.size(), [&](size_t i, auto handler) {
      Wake(link, nodes, keyspace, *idle[i], answers, std::move(handler));
    });
    // A transfer also succeeds if the leader just steps down, so only a read confirms it.
    if (ServesGets(keyspace) && std::ranges::all_of(woken, [](const client::Result& each) {
          return each.ok() || each.reason == client::Reason::kKeyNotFound;
        })) {
      return answers;
    }
  }
}

}  // namespace quorate::kvctl
