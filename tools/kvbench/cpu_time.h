// Processor time and memory of processes of this machine.
#ifndef TOOLS_KVBENCH_CPU_TIME_H_
#define TOOLS_KVBENCH_CPU_TIME_H_

#include <cstdint>
#include <vector>

namespace quorate::kvbench {

// Sums the CPU time of all threads since process start, from /proc. A missing process counts as 0.
double CpuSecondsOf(const std::vector<int64_t>& pids);
double OwnCpuSeconds();
int64_t ResidentBytesOf(const std::vector<int64_t>& pids);

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_CPU_TIME_H_
