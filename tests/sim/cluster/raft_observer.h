// Watches all replicas of all groups of a simulated cluster from outside.
#ifndef TESTS_SIM_CLUSTER_RAFT_OBSERVER_H_
#define TESTS_SIM_CLUSTER_RAFT_OBSERVER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "raft/raft_node.h"
#include "raft/testing/invariants.h"
#include "tests/sim/cluster/sim_cluster.h"

namespace quorate::sim {

// Runs raft::Invariants for each group after each event that changed one of its replicas and on
// each message that leaves a node, and checks what only whole nodes show:
//   durable_promise       a replica that comes back still holds what it could have claimed
//   state_machine_safety  whatever a replica has applied, its rolling hash is that of the committed
//                         entries up to there
//   bounded               what waits on a node stays within the bounds that it was given
//
// An event touches the replicas of its own node only, so only these are looked at. Owned by the
// test; made before the nodes start, else their messages are not seen, and outlives all events.
class RaftObserver {
 public:
  explicit RaftObserver(SimCluster* cluster);
  ~RaftObserver();
  RaftObserver(const RaftObserver&) = delete;
  RaftObserver& operator=(const RaftObserver&) = delete;

  // After each event.
  void AfterEvent();
  // Steps that end a transaction are exempt from the limit on open writes.
  void ExpectTransactions() { has_transactions_ = true; }
  // So are the steps of a repartitioning. Its job has one open in a group, and so may each node
  // that ran the job before.
  void ExpectRepartitionings() { has_repartitionings_ = true; }
  // Clocks will drift further than leases allow. A keyspace that has them on is then promised none
  // of their guarantees.
  void ExpectUnboundedDrift() { has_unbounded_drift_ = true; }
  [[nodiscard]] const std::vector<std::string>& violations() const { return violations_; }
  [[nodiscard]] uint64_t elections() const { return elections_; }
  [[nodiscard]] uint64_t committed_entries() const;
  // Raft messages whose claims were held against their sender's disk; and applied states that were
  // compared.
  [[nodiscard]] uint64_t messages_checked() const { return messages_checked_; }
  [[nodiscard]] uint64_t states_checked() const { return states_checked_; }
  // How often a leader went quiet, and woke; and how often another one was elected in its place
  // before it had noticed anything.
  [[nodiscard]] uint64_t rests() const { return rests_; }
  [[nodiscard]] uint64_t wakes() const { return wakes_; }
  [[nodiscard]] uint64_t quiet_leaders_deposed() const { return quiet_leaders_deposed_; }
  // How often a replica dropped the beginning of its log.
  [[nodiscard]] uint64_t truncations() const { return truncations_; }
  // A machine whose replica led a group in a joint configuration after the last event; 0: none.
  [[nodiscard]] uint32_t joint_leader() const { return joint_leader_; }
  // How often a machine crashed whose replica led a group in a joint configuration.
  [[nodiscard]] uint64_t joints_interrupted() const { return joints_interrupted_; }

 private:
  // What decides whether a replica needs a look.
  struct Signature {
    raft::Role role = raft::Role::kFollower;
    raft::Term term;
    ReplicaId voted_for;
    raft::LogIndex last;
    raft::LogIndex persisted;
    raft::LogIndex commit;
    bool quiet = false;
    bool joint = false;
    friend bool operator==(const Signature&, const Signature&) = default;
  };
  struct Group;
  struct Watched {
    Group* group = nullptr;
    ReplicaId id;
    uint32_t machine = 0;
    raft::ReplicaView view;  // without a node: gone
    Signature signature;
    raft::LogIndex compacted;
    raft::LogIndex applied;
    // What messages of its lives may have claimed.
    raft::HardState claimed;
    raft::LogIndex claimed_persisted;
  };
  struct Group {
    GroupId id;
    std::unique_ptr<raft::Invariants> invariants;
    std::map<ReplicaId, Watched> replicas;
    // What must have come of everything applied up to first_hash, first_hash + 1…
    uint64_t first_hash = 0;
    std::vector<uint64_t> hashes;
    size_t reported = 0;
    bool changed = false;  // more than what replicas have applied
    bool listed = false;   // in changed_
  };

  void LookAt(uint32_t machine);
  void Look(Watched* watched, const raft::RaftNode& replica, const raft::LogStorage& log,
            const internal::v1::ReplicaMeta& applied);
  Watched* Find(uint32_t machine, const ReplicaSpec& spec);
  void OnNewLife(const ReplicaSpec& spec, const raft::RaftNode& replica, Watched* watched);
  void OnGone(Watched* watched);
  void OnMessage(const internal::v1::RaftMessage& message, const raft::RaftNode& sender,
                 const raft::LogStorage& log);
  void FindJointLeader();
  void NoteSignature(Watched* watched, const Signature& now);
  void CheckApplied(Watched* watched, const internal::v1::ReplicaMeta& applied);
  void NoteChange(Group* group, bool only_applied);
  void CheckGroup(Group* group);
  void CheckBounds(uint32_t machine);
  void TakeViolations(Group* group);
  [[nodiscard]] bool LeaseMayFail(GroupId group) const;

  SimCluster* const cluster_;
  std::map<GroupId, Group> groups_;
  // The replicas on each machine, in the order in which its node shows them.
  std::vector<std::vector<Watched*>> machines_;
  std::vector<Watched*> shown_;  // of the present look
  std::vector<Group*> changed_;
  uint64_t lives_ = 0;  // SimCluster::lives at the last look at all
  bool has_transactions_ = false;
  bool has_repartitionings_ = false;
  bool has_unbounded_drift_ = false;
  std::vector<std::string> violations_;
  uint64_t messages_checked_ = 0;
  uint64_t states_checked_ = 0;
  uint64_t elections_ = 0;
  uint64_t rests_ = 0;
  uint64_t wakes_ = 0;
  uint64_t quiet_leaders_deposed_ = 0;
  uint64_t truncations_ = 0;
  uint64_t joints_interrupted_ = 0;
  uint32_t joint_leader_ = 0;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_RAFT_OBSERVER_H_
