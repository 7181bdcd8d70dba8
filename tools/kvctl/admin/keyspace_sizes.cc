#include "tools/kvctl/admin/keyspace_sizes.h"

#include <algorithm>
#include <map>
#include <utility>

#include "tools/kvctl/cli/fan_out.h"

namespace quorate::kvctl {
namespace {

// By keyspace and partition.
using SizedReplicas = std::map<std::string, std::map<uint32_t, const client::ReplicaStatus*>>;

// Picks the Raft replica that has applied the most, or the quorum replica with the most keys.
SizedReplicas BestReplicas(const std::vector<client::ListReplicasResult>& answers) {
  const auto rank = [](const client::ReplicaStatus& replica) {
    return std::pair(replica.role == client::ReplicaRole::kOwner ? 0 : replica.applied_index,
                     replica.size.value_or(client::ReplicaSize()).keys);
  };
  SizedReplicas best;
  for (const client::ListReplicasResult& answer : answers) {
    for (const client::ReplicaStatus& replica : answer.replicas) {
      if (replica.size) {
        const client::ReplicaStatus*& place = best[replica.keyspace][replica.partition];
        place = place == nullptr || rank(replica) > rank(*place) ? &replica : place;
      }
    }
  }
  return best;
}

void AddCacheCounts(const std::vector<client::ListReplicasResult>& answers, KeyspaceSize* cache) {
  for (const client::ListReplicasResult& answer : answers) {
    for (const client::ReplicaStatus& replica : answer.replicas) {
      if (replica.size && replica.keyspace == cache->name) {
        cache->sum.hits += replica.size->hits;
        cache->sum.misses += replica.size->misses;
        cache->sum.evictions += replica.size->evictions;
      }
    }
  }
}

}  // namespace

KeyspaceSizes AskSizes(Context& context, const NodeStatuses& answers, const std::string& name) {
  const std::vector<client::Node> nodes = NodesThatAnswer(answers);
  const auto lists = FanOut<client::ListReplicasResult>(nodes.size(), [&](size_t i, auto done) {
    context.client()->ReplicaSizesAsync(nodes[i].address, name, context.admin_options(),
                                        std::move(done));
  });
  if (!lists.empty() && std::ranges::none_of(lists, &client::Result::ok)) {
    return {static_cast<const client::Result&>(lists.front())};
  }
  SizedReplicas best = BestReplicas(lists);
  KeyspaceSizes sizes;
  for (const client::KeyspaceInfo& keyspace : answers.VisibleKeyspaces()) {
    if (!name.empty() && keyspace.name != name) {
      continue;
    }
    client::ReplicaSize sum{.exact = true};
    for (const auto& [partition, replica] : best[keyspace.name]) {
      const client::ReplicaSize size = replica->size.value_or(client::ReplicaSize());
      sum = {sum.keys + size.keys, sum.bytes + size.bytes, sum.exact && size.exact};
    }
    const size_t partitions = keyspace.partitions.size();
    sizes.keyspaces.push_back({keyspace.name, sum,
                               partitions - std::min(partitions, best[keyspace.name].size()),
                               keyspace.policy.budget_bytes.value_or(0)});
    if (keyspace.policy.evict) {
      AddCacheCounts(lists, &sizes.keyspaces.back());
    }
  }
  return sizes;
}

}  // namespace quorate::kvctl
