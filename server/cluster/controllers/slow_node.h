#ifndef SERVER_CLUSTER_CONTROLLERS_SLOW_NODE_H_
#define SERVER_CLUSTER_CONTROLLERS_SLOW_NODE_H_

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/executor.h"
#include "fmt/format.h"
#include "internal/v1/peer.pb.h"

namespace quorate {

// Decides whether this node is so much slower than the others that it should not lead
// (docs/decisions/0032-leaders-leave-a-slow-node.md). It reads no clock. The LoadGauge owns it.
class SlowNode {
 public:
  using Report = internal::v1::LoadReport;

  // `others` are the reports of the live peers. `slow_before` of them are slow and take precedence,
  // and the cluster has `nodes` live nodes, of which only a minority may be slow.
  void Judge(const Report& own, const std::vector<Report>& others, size_t slow_before, size_t nodes,
             MonotonicTime now) {
    std::string why = WhySlower(own, others);
    is_suspect_ = !why.empty();
    (is_suspect_ ? last_slow_ : last_fast_) = now;
    last_fast_ = std::min(last_fast_, now);
    if (2 * (slow_before + 1) >= nodes || (is_slow() && now - last_slow_ >= wait_)) {
      recovered_ = is_slow() ? now : recovered_;
      reason_.clear();
    } else if (now - last_fast_ >= kSlowAfter) {
      if (!is_slow()) {
        wait_ =
            recovered_ && now - *recovered_ < kWaitMax ? std::min(2 * wait_, kWaitMax) : kSlowAfter;
      }
      reason_ = std::move(why);
    }
  }

  [[nodiscard]] bool is_slow() const { return !reason_.empty(); }
  [[nodiscard]] const std::string& reason() const { return reason_; }
  // Returns whether the verdict needs new measurements, even if no client writes.
  [[nodiscard]] bool NeedsProbes() const { return is_suspect_ || is_slow(); }

 private:
  static constexpr uint64_t kSlowFromUs = 50'000;
  static constexpr uint64_t kSlowFactor = 5;
  static constexpr Duration kSlowAfter = std::chrono::seconds(5);
  static constexpr Duration kWaitMax = std::chrono::minutes(10);

  static std::string WhySlower(const Report& own, std::vector<Report> others) {
    for (const auto& [time_us, what] :
         {std::pair(&Report::sync_us, "a write to its log takes"),
          std::pair(&Report::apply_us, "writes wait to be applied for"),
          std::pair(&Report::worker_us, "requests wait for a worker for")}) {
      if ((own.*time_us)() < kSlowFromUs || others.empty()) {
        continue;
      }
      std::ranges::sort(others, {}, time_us);
      const uint64_t median_us = (others[others.size() / 2].*time_us)();
      if ((own.*time_us)() / kSlowFactor > median_us) {
        return fmt::format("{} {} ms, and {} ms on the other nodes", what, (own.*time_us)() / 1000,
                           median_us / 1000);
      }
    }
    return "";
  }

  std::string reason_;
  bool is_suspect_ = false;
  MonotonicTime last_fast_ = MonotonicTime::max();
  MonotonicTime last_slow_;
  std::optional<MonotonicTime> recovered_;
  Duration wait_ = kSlowAfter;  // for which it must be fast again; it doubles with each relapse
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_SLOW_NODE_H_
