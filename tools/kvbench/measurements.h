// The measurements of a run.
#ifndef TOOLS_KVBENCH_MEASUREMENTS_H_
#define TOOLS_KVBENCH_MEASUREMENTS_H_

#include <cstdint>
#include <string>

#include "tools/kvbench/latency_histogram.h"

namespace quorate::kvbench {

// Totals over all watchers.
struct WatchMeasurements {
  LatencyHistogram delays;    // from a write's acknowledgement to each event
  uint64_t events_early = 0;  // events before the acknowledgement; their delay is 0
  uint64_t resets = 0;        // including the warm-up
  uint64_t ended = 0;         // watches that failed
  std::string first_error;
  int64_t server_memory_growth_bytes = 0;  // while the watches began
};

struct Measurements {
  double seconds = 0;           // the measured duration
  uint64_t attempts_again = 0;  // retries after transient errors and conflicts
  uint64_t failures = 0;
  std::string first_error;          // from a failure or a retried attempt; may be empty
  double client_cpu_seconds = 0;    // of this process
  double server_cpu_seconds = 0;    // of all Options.server_pids
  LatencyHistogram latencies;       // of successful operations, including their retries
  int64_t server_memory_bytes = 0;  // resident, of all Options.server_pids at the end
  WatchMeasurements watched;
};

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_MEASUREMENTS_H_
