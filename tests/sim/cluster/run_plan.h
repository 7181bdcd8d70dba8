// All that one simulated run is made of, as a value with a text form: the cluster, the faults and
// what clients do. The same text gives the same run, and a run without some of its lines is the
// same until then; so a failure can be kept, replayed and shrunk.
//
//   set nodes 4                                     a knob; the others have their defaults
//
//   expect crashes 3                                fails where less was counted; default 1
//
//   at 12.345s crash 2 power                        a fault (fault_schedule.h)
//
//   at 12.351s op register 3 1200ms cas k7 v811     an operation (workloads/operation.h)
//
// Times count from the moment when the cluster has been founded. Empty lines and those that begin
// with '#' are passed over.
#ifndef TESTS_SIM_CLUSTER_RUN_PLAN_H_
#define TESTS_SIM_CLUSTER_RUN_PLAN_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tests/sim/cluster/fault_schedule.h"
#include "tests/sim/workloads/operation.h"

namespace quorate::sim {

// All of them numbers, 0 and 1 for no and yes.
struct Knobs {
  // Of all that is not in the plan: delays, losses, what a disk keeps.
  uint64_t seed = 1;
  uint64_t nodes = 3;
  // Of these, the last ones are not there when the cluster is founded: they join when something
  // starts them, after the faults at the latest.
  uint64_t late_nodes = 0;
  uint64_t partitions = 4;
  // Until everything is healed.
  uint64_t seconds = 60;
  uint64_t lease = 1;
  // After which idle time groups go quiet; 0: never.
  uint64_t quiet_after_ms = 0;
  // Writes are acknowledged without fsync.
  uint64_t buffered = 0;
  // Bytes of its log that a replica keeps: few, so that who was away for a while needs a snapshot.
  // 0: as nodes do by default.
  uint64_t log_keep_bytes = 0;
  // Bytes a second that all snapshots of a node may take: few, so that some wait for the others
  // until they are asked for again. 0: as nodes do by default.
  uint64_t snapshot_rate = 0;
  // Least silence after which a follower campaigns; 0: as nodes do by default. All else that Raft
  // waits for goes with it.
  uint64_t election_ms = 0;
  // Writes that may wait in one group; 0: as nodes do by default.
  uint64_t open_writes_max = 0;
  // Bytes of writes that may wait on one node; 0: as nodes do by default.
  uint64_t open_bytes_max = 0;
  // What each of a node's stores gathers in memory before it writes a file.
  uint64_t write_buffer_bytes = 256 << 10;
  // The loops of each node.
  uint64_t workers = 1;
  uint64_t apply_loops = 1;
  uint64_t readers = 2;
  // The block cache; 0: a megabyte or more, which holds what most runs read.
  uint64_t cache_bytes = 0;
  // Each read of a file takes up to this much longer.
  uint64_t read_delay_us = 0;
  // This node stays down when all else is healed, until the others agree; 0: none does.
  uint64_t dead_node = 0;
  // Owners of quorum partitions are compared in the background. 0: then only reads mend them, which
  // hides less.
  uint64_t repair = 1;
  // Clients do not route: each of their requests reaches another node than the library has chosen,
  // without a placement epoch.
  uint64_t unrouted = 0;
  // For how long the keyspace keeps its changes; 0: it does not.
  uint64_t changes_ms = 0;
  // Bytes of a watched partition's last changes that a replica holds in memory, and of one page of
  // a state or of changes. 0: as nodes do by default.
  uint64_t watch_feed_bytes = 0;
  uint64_t watch_page_bytes = 0;
  // Messages go around a cut link. 0: then the protocols meet partial partitions for longer.
  uint64_t relay = 1;
  // The round trip between three regions, over which the machines are spread. Clients are in one.
  uint64_t round_trip_ms = 0;
  // The nodes' zones name those regions, and faults and the disaster may hit a whole one.
  uint64_t regions = 0;
  // Request ids that a partition remembers; a node has memory for a few such. 0: the defaults.
  uint64_t request_rows_max = 0;
  // Writes over 80 bytes are logged in chunks of this size; 0: as nodes do by default.
  uint64_t chunk_bytes = 0;
  // The nodes compact what was deleted, and erase purged keyspaces from their files.
  uint64_t reclaims = 0;
  // The nodes stand for an older release, until the fault `upgrade`.
  uint64_t older_release = 0;
  // After the last reads an operator follows the advice of `health` and `tasks` (disaster.h).
  uint64_t advice = 0;
  // Before that, so many machines are lost for good. One is always left.
  uint64_t machines_lost = 0;
  // Then a lost majority is recovered with `cluster recover --all`. 0: step by step.
  uint64_t recover_all = 1;
  // Mutant: every fsync of a log reports success and makes nothing durable.
  uint64_t lying_log_syncs = 0;

  friend bool operator==(const Knobs&, const Knobs&) = default;
};

// An error names what there is no knob or no such value for.
absl::Status SetKnob(std::string_view name, uint64_t value, Knobs* knobs);

// Must have happened, by its name in RunReport::counts: what a regression is about.
struct ExpectedEvent {
  std::string name;
  uint64_t times = 1;

  friend bool operator==(const ExpectedEvent&, const ExpectedEvent&) = default;
};

struct RunPlan {
  Knobs knobs;
  std::vector<ExpectedEvent> expected;
  // Both in order of time.
  std::vector<Fault> faults;
  std::vector<Operation> operations;
};

[[nodiscard]] std::string ToText(const RunPlan& plan);
// Errors name the line.
[[nodiscard]] absl::StatusOr<RunPlan> ParsePlan(std::string_view text);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_RUN_PLAN_H_
