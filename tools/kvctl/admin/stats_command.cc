// keyspace stats.
#include <algorithm>
#include <cstdio>
#include <map>
#include <utility>

#include "fmt/format.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/fan_out.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

// By keyspace and partition.
using SizedReplicas = std::map<std::string, std::map<uint32_t, const client::ReplicaStatus*>>;

// Of a raft partition the one that has applied the most; of owners the fullest.
SizedReplicas BestReplicas(const std::vector<client::ListReplicasResult>& answers) {
  const auto rank = [](const client::ReplicaStatus& replica) {
    return std::pair(replica.role == client::ReplicaRole::kOwner ? 0 : replica.applied_index,
                     replica.size.value_or(client::ReplicaSize()).keys);
  };
  SizedReplicas best;
  for (const client::ListReplicasResult& answer : answers) {
    for (const client::ReplicaStatus& replica : answer.replicas) {
      if (replica.size) {
        const client::ReplicaStatus*& place = best[replica.keyspace][replica.partition];
        place = place == nullptr || rank(replica) > rank(*place) ? &replica : place;
      }
    }
  }
  return best;
}

// Returns how many partitions nobody told of.
size_t PrintSizes(Context& context, const std::vector<client::KeyspaceInfo>& keyspaces,
                  SizedReplicas best) {
  Table table({"keyspace", "keys", "bytes", "exact"});
  auto all = nlohmann::ordered_json::array();
  size_t all_missing = 0;
  for (const client::KeyspaceInfo& keyspace : keyspaces) {
    const size_t missing = keyspace.partitions.size() - best[keyspace.name].size();
    client::ReplicaSize sum{.exact = missing == 0};
    for (const auto& [partition, replica] : best[keyspace.name]) {
      const client::ReplicaSize size = replica->size.value_or(client::ReplicaSize());
      sum = {sum.keys + size.keys, sum.bytes + size.bytes, sum.exact && size.exact};
    }
    table.Add(
        {keyspace.name, fmt::to_string(sum.keys),
         context.format() == Format::kTable ? BytesText(sum.bytes) : fmt::to_string(sum.bytes),
         sum.exact ? "yes" : "no"});
    all.push_back({{"name", keyspace.name},
                   {"keys", sum.keys},
                   {"bytes", sum.bytes},
                   {"exact", sum.exact},
                   {"partitions_missing", missing}});
    all_missing += missing;
  }
  context.Print(table, {{"keyspaces", std::move(all)}}, "keyspaces");
  return all_missing;
}

}  // namespace

int RunKeyspaceStats(Context& context, const KeyspaceFlags& flags) {
  constexpr char kStats[] = "keyspace stats";
  NodeAnswers answers;
  if (int code = kExitDone; !AskNodes(context, kStats, &answers, &code)) {
    return code;
  }
  client::Client* client = context.Connect(kStats);
  const std::vector<client::Node> nodes = NodesThatAnswer(answers);
  const auto sizes = AskAll<client::ListReplicasResult>(nodes.size(), [&](size_t i, auto handler) {
    client->ReplicaSizesAsync(nodes[i].address, flags.name, context.admin_options(),
                              std::move(handler));
  });
  const auto failed = [](const client::ListReplicasResult& each) { return !each.ok(); };
  if (!sizes.empty() && std::all_of(sizes.begin(), sizes.end(), failed)) {
    return context.Fail(kStats, sizes.front());
  }
  std::erase_if(answers.state.keyspaces, [&flags](const client::KeyspaceInfo& keyspace) {
    return !flags.name.empty() && keyspace.name != flags.name;
  });
  const size_t missing = PrintSizes(context, answers.state.keyspaces, BestReplicas(sizes));
  std::fflush(stdout);
  return missing == 0 ? kExitDone
                      : context.FailAs(kStats, kExitCannotServe, "cannot-serve",
                                       fmt::format("{} partitions are left out: their nodes do not "
                                                   "answer, or run an earlier version",
                                                   missing));
}

}  // namespace quorate::kvctl
