// Fetches what the nodes have measured.
#ifndef TOOLS_KVCTL_MEASURE_MEASUREMENTS_H_
#define TOOLS_KVCTL_MEASURE_MEASUREMENTS_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "kv/v1/admin.pb.h"
#include "quorate/client.h"
#include "tools/kvctl/cli/context.h"
#include "tools/kvctl/measure/replay.h"

namespace quorate::kvctl {

// These two ask all nodes in parallel. They fail only if none answers, and name those that do not.

struct SamplesResult : client::Result {
  Samples samples;
};
// `most` limits the samples of all nodes together.
[[nodiscard]] SamplesResult AskSamples(const Context& context, client::Client* client,
                                       const std::string& keyspace,
                                       std::chrono::milliseconds window, uint32_t most);

struct LoadResult : client::Result {
  std::vector<kv::v1::KeyspaceLoad> keyspaces;  // summed over the nodes, the busiest first
  std::vector<uint64_t> silent;
};
[[nodiscard]] LoadResult AskLoad(const Context& context, client::Client* client,
                                 const std::vector<client::Node>& nodes,
                                 const kv::v1::GetLoadRequest& request);

[[nodiscard]] inline double TotalOf(const kv::v1::Rates& rates) {
  return rates.reads() + rates.writes();
}

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_MEASURE_MEASUREMENTS_H_
