// What `kvctl cluster recover --all` does, without its output.
#ifndef TOOLS_KVCTL_ADMIN_DISASTER_RECOVERY_H_
#define TOOLS_KVCTL_ADMIN_DISASTER_RECOVERY_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/admin/node_statuses.h"

namespace quorate::kvctl {

// A partition that has lost its majority, or may lose writes when the nodes are removed.
struct Loss {
  enum class Extent : uint8_t { kNothing, kSomeWrites, kEverything };

  std::string keyspace;
  uint32_t partition = 0;
  std::vector<uint64_t> silent_nodes;
  Extent extent = Extent::kSomeWrites;
  // Where a raft partition goes on; with incarnation 0 it restarts empty. Else both are zero.
  client::ReplicaRef survivor{};
  bool stays_down = false;
};

// What a recovery did, or would do.
struct Recovery {
  // Why it stopped: a call failed, or else the other three members say why it refused to go on.
  struct Failure {
    std::optional<client::Result> call{};
    ExitCode code = kExitDone;
    std::string reason{};
    std::string message{};
  };

  uint64_t state_from = 0;  // 0: the cluster state needs no recovery
  std::set<uint64_t> to_remove;
  // Nodes whose read replicas are of no use or silent, and keep a partition from restarting empty.
  std::set<uint64_t> to_drain;
  // Keyspaces that cannot restart a partition, since no node of their regions answers.
  std::set<std::string> without_nodes;
  std::vector<Loss> losses;
  std::vector<std::string> unexamined;  // hidden keyspaces of which a node listed no replicas
  bool may_have_changed = false;        // a step was applied, or may have been
  std::optional<Failure> failure;
};

// First finds all that is lost. Then recovers the cluster state if needed, removes the silent nodes
// that were part of a lost majority, and recovers the raft partitions. The partitions come last, so
// that an interrupted run leaves something for the next one to find. `requested` is the node to
// recover the cluster state from, or 0.
[[nodiscard]] Recovery RecoverAll(ClusterLink& link, const NodeStatuses& nodes, uint64_t requested,
                                  bool dry_run);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_DISASTER_RECOVERY_H_
