// The `operator` workload: hands leadership from node to node, moves replicas between nodes,
// cancels moves and drains nodes, while all else goes on. It looks at the cluster first, and then
// does what it was told as far as that fits:
//
//   transfer P N           partition P is to be led by the N-th of its replicas
//   move P N M wait        the N-th of its replicas goes to the M-th of the other nodes, unless a
//                          move of that partition is open already
//   move P N M cancel      the same, and an open one is cancelled
//   drain N                nothing stays on the N-th node; where a node is drained, it is let have
//                          replicas again instead
//
// Numbers count from 0 and go round.
#ifndef TESTS_SIM_WORKLOADS_MOVE_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_MOVE_WORKLOAD_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

// Only transfers where there are no more nodes than replicas.
[[nodiscard]] std::vector<Operation> DrawMoves(const WorkloadMix& mix, SeededRandom random);

class MoveWorkload final : public Workload {
 public:
  explicit MoveWorkload(const WorkloadContext& context);

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override { return under_way_ == 0 && !settling_; }
  // Lets the drained node have replicas again and looks at the state, again and again, until no
  // move is open.
  void Settle() override;
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  struct Open {
    bool cancelled = false;
    bool leader_leaves = false;
  };
  struct Task {
    std::string verb;
    std::vector<uint64_t> numbers;
    bool cancel = false;
    Duration timeout{};
  };

  static absl::StatusOr<Task> TaskOf(const Operation& operation);
  [[nodiscard]] std::vector<std::string> Judge() const override { return {}; }

  void Look();
  void Note(const client::ClusterState& state);
  void Act(const client::ClusterState& state, const Task& task);
  void Transfer(const client::ClusterState& state, const std::string& keyspace,
                const client::Partition& partition, const Task& task, uint64_t redirected_to = 0);
  void Move(const client::ClusterState& state, const std::string& keyspace,
            const client::Partition& partition, const Task& task);
  void Drain(uint64_t node_id, bool undo, Duration timeout);

  std::map<uint64_t, Open> open_;  // by group
  uint64_t meta_epoch_ = 0;
  uint64_t under_way_ = 0;
  bool settling_ = false;
  uint64_t finished_ = 0;        // moves of partitions that were seen to be through
  uint64_t cancelled_ = 0;       // of these, cancelled by the operator
  uint64_t leader_removed_ = 0;  // of these, the replica that left was taken for the leader
  uint64_t owners_moved_ = 0;    // of these, in quorum keyspaces
  uint64_t meta_moves_ = 0;      // changes of the meta group's voters seen
  uint64_t drains_ = 0;
  uint64_t transfers_ = 0;           // asked for
  uint64_t transfers_finished_ = 0;  // of these, the old leader saw that the other one leads
  // Last, so that it goes first: calls that are under way then still end, and tell the rest.
  SimClient client_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_MOVE_WORKLOAD_H_
