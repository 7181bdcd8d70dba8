#include "tests/sim/cluster/run_settings.h"

#include <algorithm>
#include <chrono>

#include "tests/sim/cluster/sim_regions.h"

namespace quorate::sim {

using std::chrono::milliseconds;

void SetNodeOptions(const Knobs& knobs, SimCluster* cluster) {
  ReplicaHost::Options& replication = cluster->replication();
  cluster->SetFounders(
      static_cast<uint32_t>(knobs.nodes - std::min(knobs.late_nodes, knobs.nodes - 1)));
  cluster->SetRepair(knobs.repair != 0);
  cluster->SetReclaims(knobs.reclaims != 0);
  cluster->SetUnrouted(knobs.unrouted != 0);
  if (knobs.log_keep_bytes > 0) {
    replication.log_keep_bytes = knobs.log_keep_bytes;
  }
  if (knobs.snapshot_rate > 0) {
    replication.snapshot_bytes_per_second = knobs.snapshot_rate;
  }
  if (knobs.lying_log_syncs != 0) {
    // Peers would find out.
    replication.held_at_start = false;
    cluster->LieAboutLogSyncs();
  }
  replication.quiet_after = milliseconds(knobs.quiet_after_ms);
  if (knobs.open_writes_max > 0) {
    replication.pending_writes_max = knobs.open_writes_max;
  }
  if (knobs.chunk_bytes > 0) {
    replication.chunks = {.whole_bytes_max = 80, .chunk_bytes = knobs.chunk_bytes};
  }
  if (knobs.older_release != 0) {
    replication.feature_level = kOlderLevel;
  }
  cluster->SetRelays(knobs.relay != 0);
  if (knobs.request_rows_max > 0) {
    replication.request_rows_max = knobs.request_rows_max;
    replication.request_memory_bytes = knobs.request_rows_max * 1024;  // for about six tables
  }
  cluster->SetWriteBuffer(knobs.write_buffer_bytes);
  cluster->SetCache(knobs.cache_bytes);
  for (uint32_t node = 1; node <= cluster->size(); ++node) {
    cluster->machine(node).disk().SetSize(uint64_t{1} << 40);
    cluster->machine(node).disk().SetReadDelay(std::chrono::microseconds(knobs.read_delay_us));
  }
  if (knobs.open_bytes_max > 0) {
    replication.pending_write_bytes_max = knobs.open_bytes_max;
  }
  if (knobs.election_ms > 0) {
    replication.election_timeout_min = milliseconds(knobs.election_ms);
    replication.election_timeout_max = 2 * replication.election_timeout_min;
    replication.heartbeat_interval = replication.election_timeout_min / 6;
  }
  if (knobs.watch_feed_bytes > 0) {
    cluster->watch_limits().feed_bytes_each = knobs.watch_feed_bytes;
  }
  if (knobs.watch_page_bytes > 0) {
    cluster->watch_limits().page_bytes = knobs.watch_page_bytes;
  }
}

void SpreadOverRegions(const Knobs& knobs, SimCluster* cluster, SimNetwork* network) {
  for (uint32_t machine = 1; machine <= cluster->size(); ++machine) {
    network->SetRegion(SimCluster::AddressOf(machine), RegionOfMachine(machine));
    network->SetRoundTrip(RegionOfMachine(machine), RegionOfMachine(machine + 1),
                          milliseconds(knobs.round_trip_ms));
    cluster->SetZone(machine, knobs.regions != 0 ? ZoneOfMachine(machine) : "");
  }
}

}  // namespace quorate::sim
