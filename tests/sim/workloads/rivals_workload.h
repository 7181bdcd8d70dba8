// The `rivals` workload: two operators change the cluster at the same moment, neither knowing of
// the other, and nodes join meanwhile. Each begins at other nodes.
//
//   drain N                the N-th of the nodes that are not drained
//   undrain N              the N-th of those that are; where none is, of all
//   move K P N M           the N-th replica of partition P of keyspace K goes to the M-th other
//   node cancel K P             the move of that partition; where it has none, the P-th that is
//   open create K R Q           one of their own two keyspaces, with R replicas; Q is 1 for quorum
//   drop K                 one of these
//   alter K V              values of that one, or else of the run's, may be V bytes above a
//   mebibyte join N                 the N-th machine is started
//
// Numbers count from 0 and go round; they mean what they mean in the newest state of any node.
// Judged by rivals_judge.h; and all nodes show the same bytes under one epoch, and come to the same
// epoch in the end. Nobody takes drains back then: they have to end.
#ifndef TESTS_SIM_WORKLOADS_RIVALS_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_RIVALS_WORKLOAD_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/workloads/rivals_judge.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

[[nodiscard]] std::vector<Operation> DrawRivals(const WorkloadMix& mix, SeededRandom random);

class RivalsWorkload final : public Workload {
 public:
  explicit RivalsWorkload(const WorkloadContext& context);

  absl::Status Begin(const Operation& operation) override;
  void AfterEvent() override;
  [[nodiscard]] bool Idle() const override { return under_way_ == 0 && !settling_; }
  // Waits until the cluster is at rest, and all nodes know it.
  void Settle() override { settling_ = true; }
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  // When a call was under way, by the clock.
  struct Span {
    std::chrono::nanoseconds begin{};
    std::chrono::nanoseconds end = std::chrono::nanoseconds::max();
    bool changed = false;
  };

  [[nodiscard]] std::vector<std::string> Judge() const override;
  [[nodiscard]] const internal::v1::ClusterState& Newest() const {
    return states_.rbegin()->second;
  }

  void Ask(const ClusterWish& wish, SimClient* rival, Duration timeout);
  void End(size_t call, SimClient* rival, const client::Result& result, bool changed);
  void Watch();
  void MakeRoomForRepair();
  // What keeps the cluster from being at rest; empty: nothing does.
  [[nodiscard]] std::string WhatIsOpen() const;

  ShownStates states_;  // never empty
  // By machine: what it showed when it was looked at last.
  std::map<uint32_t, std::shared_ptr<const ClusterView>> views_;
  std::vector<std::string> differences_;
  std::vector<WishCall> calls_;
  std::vector<Span> spans_;  // of each of these
  uint64_t under_way_ = 0;
  uint64_t joined_ = 0;  // machines that were started for the first time
  bool settling_ = false;
  // Last, so that they go first: calls that are under way then still end, and tell the rest.
  std::vector<std::unique_ptr<SimClient>> rivals_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_RIVALS_WORKLOAD_H_
