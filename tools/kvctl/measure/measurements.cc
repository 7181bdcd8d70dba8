#include "tools/kvctl/measure/measurements.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "client/src/admin/admin_call.h"
#include "proto/keyspace_load.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/region_outlook.h"
#include "tools/kvctl/cli/fan_out.h"

namespace quorate::kvctl {
namespace {

// Passes each response to `take`. Returns a failure if there is none, preferably a node's refusal.
template <class Request>
client::Result AskEachNode(client::Client* client, std::vector<client::Node> nodes,
                           const Request& request, const client::AdminOptions& options,
                           std::vector<uint64_t>* silent, auto take) {
  std::erase_if(nodes, [](const client::Node& node) { return node.removed; });
  auto answers = FanOut<client::AdminResult<Request>>(nodes.size(), [&](size_t i, auto handler) {
    client::CallAdmin(*client, nodes[i].address, request, options, std::move(handler));
  });
  client::Result failure;
  for (size_t i = 0; i < nodes.size(); ++i) {
    // A new node may have taken a lost node's address.
    if (answers[i].ok() && answers[i].response.node_id() == nodes[i].id) {
      take(answers[i].response);
      continue;
    }
    silent->push_back(nodes[i].id);
    if (failure.ok() || IsTransient(failure.reason)) {
      failure = answers[i];
    }
  }
  return silent->size() == nodes.size() ? failure : client::Result();
}

}  // namespace

SamplesResult AskSamples(const Context& context, client::Client* client,
                         const std::string& keyspace, std::chrono::milliseconds window,
                         uint32_t most) {
  const client::ClusterStateResult fetched = client->GetClusterState(context.admin_options());
  if (!fetched.ok()) {
    return {fetched, {}};
  }
  const client::ClusterState& state = fetched.state;
  SamplesResult result;
  const client::KeyspaceInfo* const found = FindKeyspace(state, keyspace);
  if (found == nullptr) {
    static_cast<client::Result&>(result) = NoKeyspace(keyspace);
    return result;
  }
  Samples& samples = result.samples;
  samples.keyspace = *found;
  if (!found->policy.regions.empty()) {
    samples.regions = RegionsOfNodes(state);
  }
  kv::v1::GetSamplesRequest request;
  request.set_keyspace(keyspace);
  request.set_window_ms(static_cast<uint32_t>(window.count()));
  std::set<uint64_t> holders;  // other nodes have samples only of requests that were not routed
  for (const client::Partition& partition : found->partitions) {
    for (const client::ReplicaRef& replica : partition.replicas) {
      holders.insert(replica.node_id);
    }
  }
  request.set_samples_max(most / std::max(1U, static_cast<uint32_t>(holders.size())));
  static_cast<client::Result&>(result) = AskEachNode(
      client, state.nodes, request, context.admin_options(), &samples.silent,
      [&samples](kv::v1::GetSamplesResponse& response) {
        samples.span = std::max(samples.span, std::chrono::milliseconds(response.span_ms()));
        for (kv::v1::RequestSample& sample : *response.mutable_samples()) {
          (sample.write() ? samples.writes : samples.reads).push_back(std::move(sample));
        }
      });
  std::vector<client::Node> answering = state.nodes;
  std::erase_if(answering, [&samples](const client::Node& node) {
    return std::ranges::count(samples.silent, node.id) != 0;
  });
  kv::v1::GetLoadRequest totals;
  totals.set_keyspace(keyspace);
  totals.set_totals_only(true);
  const LoadResult load = AskLoad(context, client, answering, totals);
  samples.failures = load.keyspaces.empty() ? 0 : load.keyspaces.front().failures();
  return result;
}

LoadResult AskLoad(const Context& context, client::Client* client,
                   const std::vector<client::Node>& nodes, const kv::v1::GetLoadRequest& request) {
  LoadResult result;
  std::map<std::string, kv::v1::KeyspaceLoad> sums;
  static_cast<client::Result&>(result) =
      AskEachNode(client, nodes, request, OptionsForEachNode(context), &result.silent,
                  [&sums](const kv::v1::GetLoadResponse& response) {
                    for (const kv::v1::KeyspaceLoad& load : response.keyspaces()) {
                      AddLoad(load, 1, &sums[load.name()]);
                    }
                  });
  for (auto& [name, sum] : sums) {
    sum.set_name(name);
    result.keyspaces.push_back(std::move(sum));
  }
  std::ranges::sort(result.keyspaces, std::greater(),
                    [](const kv::v1::KeyspaceLoad& load) { return TotalOf(load.rates()); });
  return result;
}

}  // namespace quorate::kvctl
