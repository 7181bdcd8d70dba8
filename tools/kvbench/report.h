// Formats the measurements of a run.
#ifndef TOOLS_KVBENCH_REPORT_H_
#define TOOLS_KVBENCH_REPORT_H_

#include <string>

#include "tools/kvbench/measurements.h"
#include "tools/kvbench/options.h"

namespace quorate::kvbench {

// Returns one line of JSON. Latencies and CPU time per operation are in microseconds.
std::string ToJson(const Options& options, const Measurements& measured);
std::string ToText(const Options& options, const Measurements& measured);

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_REPORT_H_
