#ifndef TOOLS_KVCTL_MEASURE_TUNING_H_
#define TOOLS_KVCTL_MEASURE_TUNING_H_

#include <optional>
#include <string>
#include <vector>

#include "quorate/explain.h"
#include "tools/kvctl/measure/replay.h"

namespace quorate::kvctl {

struct TuningGoals {
  double p99_ms = kNever;  // for reads and for writes
  // The highest chance that a read which begins `after_ms` after a write misses it.
  double stale_probability = 0.001;
  double after_ms = 0;
};

// One setting, and how it does against the goals.
struct TunedSetting {
  client::Policy policy;
  std::string flags;  // of `keyspace alter`; those of the present setting change nothing
  client::ChangeExplanation change{};
  Behaviour::Latency read{};
  Behaviour::Latency write{};
  Basis stale_basis = Basis::kNoData;
  double stale_probability = 0;
  // No more than three samples in all would be stale, so this is only an upper limit.
  bool stale_is_limit = false;
  bool meets_goals = false;  // in each region too
  // The same for each region, if the keyspace names any.
  std::string region{};
  std::vector<TunedSetting> regions{};
};

struct Tuning {
  std::vector<TunedSetting> candidates;  // the present setting first
  std::optional<size_t> choice;          // unset if none is shown to meet the goals
};

// Compares the keyspace's read modes or quorum sizes, with and without fsync. Its choice has the
// lowest median latency for the sampled mix of reads and writes, but gives up a guarantee only for
// a tenth of that. It gives up fsync, `atomic` or part of the write quorum, or takes a lease, only
// if nothing else meets the goals. This is a pure function.
[[nodiscard]] Tuning Tune(const Samples& samples, const TuningGoals& goals);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_MEASURE_TUNING_H_
