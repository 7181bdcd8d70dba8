#include "server/replication/replica_spec.h"

#include <algorithm>

namespace quorate {

std::vector<ReplicaId> ReplicaSpec::FirstVoters() const {
  std::vector<ReplicaId> voters;
  for (const auto& [replica, node] : members) {
    if (founding && !std::binary_search(joined.begin(), joined.end(), replica)) {
      voters.push_back(replica);
    }
  }
  std::sort(voters.begin(), voters.end());
  return voters;
}

bool ReplicaSpec::Names(ReplicaId replica) const {
  return std::any_of(members.begin(), members.end(),
                     [replica](const auto& member) { return member.first == replica; });
}

bool ReplicaSpec::IsReadReplica(ReplicaId replica) const {
  return std::ranges::any_of(read_replicas,
                             [replica](const auto& each) { return each.first == replica; });
}

std::vector<ReplicaId> ReplicaSpec::ReadReplicaIds() const {
  std::vector<ReplicaId> ids;
  ids.reserve(read_replicas.size());
  for (const auto& [replica, node] : read_replicas) {
    ids.push_back(replica);
  }
  return ids;
}

}  // namespace quorate
