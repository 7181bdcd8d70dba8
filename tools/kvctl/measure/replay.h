// Pure functions that turn samples of requests into latency and staleness.
#ifndef TOOLS_KVCTL_MEASURE_REPLAY_H_
#define TOOLS_KVCTL_MEASURE_REPLAY_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kv/v1/receipt.pb.h"
#include "quorate/cluster.h"
#include "tools/kvctl/measure/distribution.h"

namespace quorate::kvctl {

// What the nodes have sampled of one keyspace under its present policy.
struct Samples {
  client::KeyspaceInfo keyspace{};
  std::vector<kv::v1::RequestSample> writes{};
  std::vector<kv::v1::RequestSample> reads{};
  std::chrono::milliseconds span{};
  std::vector<uint64_t> silent{};  // nodes whose samples are missing
  double failures = 0;             // requests a second that fail now, of which there are no samples
  std::map<uint64_t, std::string> regions{};  // by node; empty if the keyspace names none
  // If not empty, only the requests that began in this region count. Writes from all are read.
  std::string region{};

  [[nodiscard]] bool IsIn(uint64_t node, const std::string& name) const {
    const auto found = regions.find(node);
    return name.empty() || (found != regions.end() && found->second == name);
  }
};

// Returns the samples of each region that has a replica or a sampled read, the home first.
[[nodiscard]] std::vector<Samples> ByRegion(const Samples& samples);

// Returns a distribution that has only the samples' weights.
[[nodiscard]] Distribution WeightsOf(const std::vector<kv::v1::RequestSample>& samples);
// Returns the lowest chance of a stale read that the samples can show. By the rule of three, an
// event that n trials did not show has a chance below 3/n, with 95 % confidence.
[[nodiscard]] double ResolutionOf(const Samples& samples);

// Where a figure comes from.
enum class Basis : uint8_t { kNoData, kPredicted, kMeasured, kGuaranteed };
[[nodiscard]] std::string_view NameOf(Basis basis);

// What clients get under one policy. All times are milliseconds.
struct Behaviour {
  struct Latency {
    Basis basis = Basis::kNoData;
    double p50 = 0;
    double p99 = 0;
  };
  Latency read;  // without data, it has only the round trips between nodes
  Latency write;
  // How long after a write's acknowledgement a read must begin in order to see it. The true time
  // lies between the first and the last. They are empty if the policy guarantees it at once.
  Basis basis = Basis::kNoData;
  Distribution wait_min;
  Distribution wait;
  Distribution wait_max;
};

// Replays whole samples under `policy`, which may be the present one. It must have the same
// replicas, and buffer its writes if the present one does. docs/internals/sampling.md has the
// model, which is WARS (Bailis et al., "Probabilistically Bounded Staleness", VLDB 2012).
[[nodiscard]] Behaviour Replay(const Samples& samples, const client::Policy& policy);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_MEASURE_REPLAY_H_
