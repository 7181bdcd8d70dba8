// What tests of records that expire share.
#ifndef TESTS_SIM_CLUSTER_EXPIRING_NODES_H_
#define TESTS_SIM_CLUSTER_EXPIRING_NODES_H_

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "raft/raft_node.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {

// A second base of fixtures, as WholeNodes. All is about the keyspace kExpiring.
class ExpiringNodes : protected WholeNodes {
 protected:
  static constexpr char kExpiring[] = "expiring";
  // What is promised, and one commit.
  static constexpr Duration kLate = std::chrono::milliseconds(120);

  struct Seen {
    uint32_t machine = 0;
    bool leads = false;
    bool quiet = false;
    uint64_t last = 0;
    uint64_t applied = 0;
  };

  ExpiringNodes(uint64_t seed, uint32_t nodes) : WholeNodes(seed, nodes) {}

  void FoundWith(const client::Policy& policy) {
    const absl::Status founded = FoundCluster(&scheduler_, &cluster_, &client_, kExpiring, policy);
    ASSERT_TRUE(founded.ok()) << founded;
    scheduler_.RunFor(std::chrono::seconds(2));
  }
  // Returns when it was sent.
  MonotonicTime PutFor(const std::string& key, std::chrono::milliseconds ttl) {
    const MonotonicTime sent = scheduler_.Now();
    const auto written = Await<client::WriteResult>([&](auto done) {
      client_.core().Put(kExpiring, key, "v", {.timeout = kTimeout, .ttl = ttl}, done);
    });
    EXPECT_TRUE(written.ok()) << written.status;
    return sent;
  }

  // All replicas that run. Wakes nobody.
  std::vector<Seen> Replicas() {
    std::vector<Seen> seen;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      if (!cluster_.IsRunning(machine) || cluster_.node(machine)->replica_host() == nullptr) {
        continue;
      }
      cluster_.node(machine)->replica_host()->Inspect(
          [&](const ReplicaSpec& spec, const raft::RaftNode& replica, const raft::LogStorage& log,
              const internal::v1::ReplicaMeta& applied) {
            if (spec.keyspace == kExpiring) {
              seen.push_back({machine, replica.role() == raft::Role::kLeader, replica.quiet(),
                              log.LastIndex().value(), applied.applied_index()});
            }
          });
    }
    return seen;
  }
  // Of a keyspace with one partition.
  Seen Leader() {
    const std::vector<Seen> all = Replicas();
    const auto found =
        std::find_if(all.begin(), all.end(), [](const Seen& seen) { return seen.leads; });
    return found == all.end() ? Seen() : *found;
  }
  uint64_t IdOn(uint32_t machine) { return cluster_.node(machine)->identity().node_id.value(); }
  // Of four machines, the one that has no replica of the only partition.
  uint32_t Spare() {
    uint32_t machine = 1;
    while (machine < cluster_.size() && !ReplicasOn(machine, kExpiring).empty()) {
      ++machine;
    }
    return machine;
  }
  // Until it is through.
  void Move(uint32_t from, uint32_t to) {
    const client::PartitionMove move{
        .keyspace = kExpiring, .from_node = IdOn(from), .to_node = IdOn(to)};
    const auto moved = Await<client::MovePartitionResult>(
        [&](auto done) { client_.core().MovePartition(move, /*cancel=*/false, {}, done); });
    ASSERT_TRUE(moved.ok()) << moved.status;
    for (int i = 0; i < 100 && !ReplicasOn(from, kExpiring).empty(); ++i) {
      scheduler_.RunFor(std::chrono::milliseconds(200));
    }
    ASSERT_TRUE(ReplicasOn(from, kExpiring).empty());
  }
  // On all replicas that run, together.
  uint64_t Stored(const std::string& keyspace = kExpiring) {
    uint64_t records = 0;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      if (cluster_.IsRunning(machine)) {
        for (const client::ReplicaStatus& replica : ReplicasOn(machine, keyspace)) {
          records += replica.records;
        }
      }
    }
    return records;
  }

  // By all replicas together.
  uint64_t Expired() { return cluster_.Sum("quorate_expired_records_total"); }
  // Without any request, the next record goes between `due` and `late` after it.
  void ExpectRemovalAt(MonotonicTime due, Duration late = kLate) {
    const uint64_t before = Expired();
    scheduler_.RunUntil(due);
    EXPECT_EQ(Expired(), before) << "early";
    scheduler_.RunUntil(due + late);
    EXPECT_GT(Expired(), before) << "late";
  }
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_EXPIRING_NODES_H_
