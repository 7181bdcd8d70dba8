// A compact log-linear histogram of latencies, as in HDR Histogram.
#ifndef TOOLS_KVBENCH_LATENCY_HISTOGRAM_H_
#define TOOLS_KVBENCH_LATENCY_HISTOGRAM_H_

#include <chrono>
#include <cstdint>
#include <vector>

namespace quorate::kvbench {

// Counts nanoseconds in 128 buckets per power of two, so a percentile is too high by less than
// 1/128. Values below 256 ns are exact, and those above kHighest are clamped. Not thread-safe.
class LatencyHistogram {
 public:
  static constexpr std::chrono::nanoseconds kHighest{(int64_t{1} << 40) - 1};  // 18 minutes

  LatencyHistogram();

  // Less than 0 counts as 0.
  void Record(std::chrono::nanoseconds latency);
  void Merge(const LatencyHistogram& other);

  [[nodiscard]] uint64_t count() const { return count_; }
  // Requires 0 < percent <= 100. Returns 0 if the histogram is empty.
  [[nodiscard]] std::chrono::nanoseconds Percentile(double percent) const;
  // These are exact, apart from clamping to kHighest.
  [[nodiscard]] std::chrono::nanoseconds max() const { return std::chrono::nanoseconds(max_); }
  [[nodiscard]] std::chrono::nanoseconds mean() const;

 private:
  std::vector<uint64_t> counts_;
  uint64_t count_ = 0;
  uint64_t sum_ = 0;
  int64_t max_ = 0;
};

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_LATENCY_HISTOGRAM_H_
