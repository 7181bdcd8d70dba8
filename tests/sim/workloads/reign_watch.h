// Who led each group when, whether it kept up, and how the nodes' clocks ran: seen from outside.
#ifndef TESTS_SIM_WORKLOADS_REIGN_WATCH_H_
#define TESTS_SIM_WORKLOADS_REIGN_WATCH_H_

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "raft/unstable_log.h"
#include "tests/sim/cluster/sim_cluster.h"
#include "tests/sim/workloads/expiry_judge.h"

namespace quorate::sim {

// Looks at Raft's state and at the machines, never at what a node says of time. Owned by a
// workload; one thread.
class ReignWatch {
 public:
  // Fills in the reigns and rates of `run`. Both outlive it.
  ReignWatch(SimCluster* cluster, ExpiryRun* run)
      : cluster_(cluster), run_(run), machines_(cluster->size()) {}

  // After each event.
  void AfterEvent(Duration now);
  // The least and the most that the machines' wall clocks show.
  [[nodiscard]] TimeSpan Walls() const;

 private:
  struct Replica {
    std::pair<uint64_t, const void*> life{};  // the process, and the replica in it
    uint64_t term = 0;
    uint64_t last = 0;
    uint64_t last_term = 0;
    uint64_t persisted = 0;
    uint64_t applied = 0;
    bool leads = false;
    bool hands_over = false;
    // It stood still in its last event, so what it did there happened later.
    bool stalled = false;
    Duration appended_at{};
    // A backup's snapshot may hold back its writes, and so its removals, until then.
    Duration held_until{};
  };
  struct Leader {
    uint64_t term = 0;
    uint32_t machine = 0;
    // It has had this entry since then, and not applied it.
    uint64_t awaited = 0;
    Duration awaited_since{};
    Duration keeps_up_since{};
  };

  void LookAt(uint32_t machine, Duration now);
  [[nodiscard]] Duration HeldUntil(uint32_t machine, const Replica& known,
                                   const raft::UnstableLog& log, Duration now) const;
  void Note(uint64_t group, uint32_t machine, Replica shown, Duration now);
  void NoteKeepingUp(uint64_t group, Leader* leader, Duration now);
  [[nodiscard]] Duration VirtualTimeOf(uint32_t machine, Duration on_its_clock) const;
  void NoteRates();

  SimCluster* const cluster_;
  ExpiryRun* const run_;
  std::vector<std::map<uint64_t, Replica>> machines_;  // by group
  std::map<uint64_t, Leader> leaders_;                 // of the highest term, by group
  std::map<uint32_t, Duration> busy_until_;            // the end of each machine's latest long task
  uint64_t lives_ = 0;
  uint64_t clock_changes_ = 0;
  bool has_old_nodes_ = false;  // or had
  Duration next_step_{};
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_REIGN_WATCH_H_
