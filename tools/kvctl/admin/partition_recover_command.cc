#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/cluster_survivor.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/partition_survivor.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {
namespace {

struct RecoverFlags {
  std::string keyspace;
  uint32_t partition = 0;
  uint64_t from = 0;
  bool dry_run = false;
  bool accept_loss = false;
};

std::string StateOf(const Contender& contender) {
  if (contender.status == nullptr) {
    return "unreachable";
  }
  if (!contender.status->fault.empty()) {
    return "damaged: " + contender.status->fault;
  }
  if (IsHeld(contender)) {
    return "held";
  }
  return contender.status->returning ? "returning" : "sound";
}

// Returns a reason not to recover, or "".
std::string WhyNot(const client::Partition& partition, const std::vector<Contender>& contenders,
                   const RecoverFlags& flags) {
  const auto leader = std::find_if(contenders.begin(), contenders.end(), Leads);
  if (leader != contenders.end()) {
    return fmt::format("node {} leads the partition: it has a majority", leader->ref.node_id);
  }
  if (flags.from == 0 && HasMajority(partition, contenders)) {
    return "the sound replicas are a majority: they will elect a leader; if they never do, --from "
           "names the one to recover from";
  }
  return "";
}

// Reads the whole survivor first, because recovery deletes the other replicas. "" means success.
std::string WhyNotReadable(ClusterLink& link, const client::ClusterState& state,
                           const RecoverFlags& flags, const Contender& survivor) {
  const uint64_t node_id = survivor.ref.node_id;
  std::vector<client::Node> nodes;
  std::copy_if(state.nodes.begin(), state.nodes.end(), std::back_inserter(nodes),
               [node_id](const client::Node& node) { return node.id == node_id; });
  const ReplicaStatuses answers = AskReplicas(link, nodes, flags.keyspace, /*checksum=*/true);
  const client::ReplicaStatus* read = StatusOf(answers, node_id, survivor.status->group_id);
  if (read == nullptr) {
    return fmt::format(
        "node {} did not read all its replicas of the keyspace in time: raise --timeout", node_id);
  }
  return read->fault.empty() ? ""
                             : fmt::format(
                                   "the replica on node {} is damaged ({}): --from names "
                                   "another",
                                   node_id, read->fault);
}

void PrintRecovery(Context& context, const RecoverFlags& flags,
                   const std::vector<Contender>& contenders, const Contender& survivor,
                   const client::RecoverPartitionResult& result) {
  const std::string state = !result.changed ? "was recovered before"
                            : flags.dry_run ? "would be recovered"
                                            : "recovered";
  RowList rows({"node", "incarnation", "was", "log ends at", "term", "becomes"});
  for (const Contender& contender : contenders) {
    const bool survives = contender.ref.incarnation == survivor.ref.incarnation;
    const std::string becomes = survives ? "the only one" : "removed";
    const client::ReplicaStatus none;
    const client::ReplicaStatus& status = contender.status != nullptr ? *contender.status : none;
    rows.Add({{"node", contender.ref.node_id},
              {"incarnation", contender.ref.incarnation},
              {"was", StateOf(contender)},
              {"last_index", status.last_index, "log ends at"},
              {"last_term", status.last_term, "term"},
              {"survives", survives},
              TableOnly("becomes", becomes)});
  }
  context.Print(rows.table(),
                {{"keyspace", flags.keyspace},
                 {"partition", result.partition.partition},
                 {"group", result.partition.group_id},
                 {"epoch", result.partition.epoch},
                 {"from_node", survivor.ref.node_id},
                 {"state", state},
                 {"changed", result.changed && !flags.dry_run},
                 {"replicas", rows.json()}},
                "replicas");
}

absl::Status RunPartitionRecover(Context& context, const RecoverFlags& flags) {
  if (!flags.accept_loss && !flags.dry_run) {
    return UsageError(
        "writes that only the other replicas have are lost for good, which can leave half a "
        "transaction: --dry-run shows which replica would be used, --accept-loss does it");
  }
  ASSIGN_OR_RETURN(const NodeStatuses nodes, AskNodes(context));
  client::Client* client = context.client();
  ClusterLink link = LinkOf(context);
  const client::Partition* partition = FindPartition(nodes.state, flags.keyspace, flags.partition);
  if (partition == nullptr) {
    return CommandError(kExitNotFound, "KEYSPACE_NOT_FOUND",
                        fmt::format("there is no partition {} in a keyspace named {}",
                                    flags.partition, flags.keyspace));
  }
  const ReplicaStatuses answers = AskReplicasAwake(
      link, nodes.state.nodes, *FindKeyspace(nodes.state, flags.keyspace), {partition, 1});
  const std::vector<Contender> contenders = ContendersOf(*partition, answers);
  if (const std::string why = WhyNot(*partition, contenders, flags); !why.empty()) {
    return CommandError(kExitRefused, "NOT_LOST", why);
  }
  if (const std::string why = WhyNoMetaMajority(nodes); !why.empty()) {
    return CommandError(kExitCannotServe, "cannot-serve", why);
  }
  const Contender* survivor = BestOf(*partition, contenders, flags.from);
  if (survivor == nullptr) {
    return CommandError(
        kExitCannotServe, "NO_REPLICA",
        flags.from == 0 ? "no node with a sound replica of the partition answers: start one"
                        : fmt::format("node {} has no sound replica of the partition, or does not "
                                      "answer",
                                      flags.from));
  }
  if (const std::string why = WhyNotReadable(link, nodes.state, flags, *survivor); !why.empty()) {
    return CommandError(kExitCannotServe, "NO_REPLICA", why);
  }
  const auto result = client->RecoverPartition({.keyspace = flags.keyspace,
                                                .partition = flags.partition,
                                                .from_node = survivor->ref.node_id,
                                                .incarnation = survivor->ref.incarnation,
                                                .accept_loss = flags.accept_loss},
                                               context.admin_options(flags.dry_run));
  RETURN_IF_ERROR(CheckMetaCall(context, result));
  PrintRecovery(context, flags, contenders, *survivor, result);
  return absl::OkStatus();
}

}  // namespace

void AddPartitionRecoverCommand(Command& partition) {
  auto& flags = partition.NewFlags<RecoverFlags>();
  Command& recover = partition.Add("recover", "Recover from one replica after losing the majority",
                                   RunPartitionRecover, flags);
  recover.Argument("KEYSPACE", &flags.keyspace);
  recover.Argument("PARTITION", &flags.partition);
  recover.Flag("--dry-run", &flags.dry_run, "only show what would be done");
  recover.Flag("--from NODE", &flags.from,
               "the node to recover from; default: the most up to date");
  recover.Flag("--accept-loss", &flags.accept_loss, "accept losing writes that it lacks");
  recover.examples = {
      {"kvctl partition recover orders 3 --dry-run", "show which replica would survive"},
      {"kvctl partition recover orders 3 --accept-loss",
       "recover from it; writes that it lacks are lost"}};
}

}  // namespace quorate::kvctl
