// The operator who looks after damaged disks in a simulated run.
#ifndef TESTS_SIM_CLUSTER_NODE_REPAIR_H_
#define TESTS_SIM_CLUSTER_NODE_REPAIR_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "quorate/cluster.h"
#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/cluster/sim_cluster.h"

namespace quorate::sim {

// Whether another node has come in its place: an address belongs to the last that joined with it.
[[nodiscard]] bool IsReplaced(const client::ClusterState& state, const client::Node& node);

// Does what docs/operating/troubleshooting.md says, "a replica is quarantined", once a second while
// a disk of the cluster is damaged: starts a node once more that makes an old start again, gives
// one whose store fails an empty disk (once), drains the id that it had before, has all of it read,
// and in the end replaces it too where the damaged file is still there. (SimCluster replaces a node
// that refuses to start.) When all is whole the cluster is told, and another disk may fail.
//
// Owned by the test, which outlives no event; one thread.
class NodeRepair {
 public:
  // `fail` is told what must not be: a node that cannot be started.
  NodeRepair(SimScheduler* scheduler, SimNetwork* network, SimCluster* cluster,
             std::function<void(const std::string&)> fail);
  NodeRepair(const NodeRepair&) = delete;
  NodeRepair& operator=(const NodeRepair&) = delete;

  // From now on.
  void Begin();
  // Damages after which replicas were found quarantined.
  [[nodiscard]] uint64_t quarantined() const { return quarantined_; }
  // Nodes that had to be started once more.
  [[nodiscard]] uint64_t started_again() const { return started_again_; }
  // All that was damaged is whole again so often.
  [[nodiscard]] uint64_t repaired() const { return repaired_; }
  // What is missing until the present damage is made good, for people.
  [[nodiscard]] const std::string& waits_for() const { return waits_for_; }

 private:
  void Look();
  void LookAt(uint32_t node);
  void NoteQuarantined();
  void Do(const absl::Status& done);
  // Asks, and goes on when the answer is there.
  void FindLostIds(uint32_t node);
  // The file that was damaged is one of the store's, and still there.
  [[nodiscard]] bool HasDamagedTable(uint32_t node) const;
  void StartAgain(uint32_t node);
  void ReplaceDisk(uint32_t node);
  void ReadAll(uint32_t node);
  void OnAllRead(uint32_t node, const client::ListReplicasResult& result);

  SimScheduler* const scheduler_;
  SimNetwork* const network_;
  SimCluster* const cluster_;
  const std::function<void(const std::string&)> fail_;
  // By disk id, the first process that had its highest boot counter. Peers ignore any other.
  std::map<std::string, PeerSelf> newest_boots_;
  // Of the present damage.
  std::optional<MonotonicTime> up_since_;
  bool asking_ = false;
  client::HiddenKinds hidden_;
  bool found_quarantined_ = false;
  bool tried_start_ = false;
  std::string waits_for_ = "the node to be started";

  uint64_t quarantined_ = 0;
  uint64_t started_again_ = 0;
  uint64_t repaired_ = 0;
  // Made when it is needed first. Last, since it ends its calls when it goes.
  std::unique_ptr<SimClient> client_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_NODE_REPAIR_H_
