// Process statistics from /proc, for metrics. Not for the simulator or for hot paths.
#ifndef SERVER_RUNTIME_PROCESS_STATS_H_
#define SERVER_RUNTIME_PROCESS_STATS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/runtime/metrics.h"

namespace quorate {

struct ProcessStats {
  double cpu_seconds = 0;
  double start_time_seconds = 0;  // since the Unix epoch
  uint64_t resident_bytes = 0;
  uint64_t virtual_bytes = 0;
  uint64_t threads = 0;
  uint64_t open_fds = 0;
  uint64_t max_fds = 0;
};

// Fields that cannot be read are 0.
ProcessStats ReadProcessStats();
// Returns CPU time by thread name, which shows which loop is busy.
std::map<std::string, double> ReadThreadCpuSeconds();

// One line of /proc/PID/stat or /proc/PID/task/TID/stat. ParseProcStat rejects a malformed one.
struct ProcStat {
  std::string name;
  uint64_t cpu_ticks = 0;
  uint64_t threads = 0;
  uint64_t start_ticks = 0;  // since boot
  uint64_t virtual_bytes = 0;
  uint64_t resident_pages = 0;
};
std::optional<ProcStat> ParseProcStat(std::string_view line);

// Exports the statistics under Prometheus' standard names (process_…) while the handles live.
std::vector<std::shared_ptr<void>> AddProcessMetrics(MetricsRegistry& registry);

}  // namespace quorate

#endif  // SERVER_RUNTIME_PROCESS_STATS_H_
