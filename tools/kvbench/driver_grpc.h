// Generates load: a closed loop with fixed concurrency, or an open loop with a fixed rate.
#ifndef TOOLS_KVBENCH_DRIVER_GRPC_H_
#define TOOLS_KVBENCH_DRIVER_GRPC_H_

#include "tools/kvbench/measurements.h"
#include "tools/kvbench/options.h"
#include "tools/kvbench/target_grpc.h"
#include "tools/kvbench/watchers_grpc.h"

namespace quorate::kvbench {

// Reads or writes random keys for Options.duration after Options.warm_up, on one thread and one
// completion queue. `watchers` may be null.
Measurements Run(const Options& options, Target* target, Watchers* watchers);
// Puts each key once.
Measurements Load(const Options& options, Target* target);

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_DRIVER_GRPC_H_
