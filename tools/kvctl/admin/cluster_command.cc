#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/admin/cluster_survivor.h"
#include "tools/kvctl/admin/disaster_recovery.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

// Any other revocation is on the disk of every node.
constexpr std::string_view kRevocationsAtRisk =
    "A revocation may be among them if its command exited with 6 or had --accept-unreached: "
    "repeat it, or see kvctl user list.";

struct ClusterRecoverFlags {
  uint64_t node = 0;  // 0: that of the newest state
  bool all = false;
  bool accept_loss = false;
  bool dry_run = false;
};

std::vector<std::string> NextStepsAfter(const client::RecoverClusterResult& result) {
  std::vector<std::string> steps;
  for (const uint64_t node : result.missing_nodes) {
    steps.push_back(fmt::format("kvctl node remove {} (if it is gone for good)", node));
  }
  steps.emplace_back("kvctl partition recover KEYSPACE PARTITION (each that has no majority)");
  return steps;
}

void PrintClusterRecovery(Context& context, const ClusterRecoverFlags& flags,
                          const NodeStatuses& answers, uint64_t survivor,
                          const client::RecoverClusterResult& result) {
  const std::string state = !result.changed ? "was recovered before"
                            : flags.dry_run ? "would be recovered"
                                            : "recovered";
  RowList rows({"node", "voted", "line", "epoch", "becomes"});
  for (const client::Node& node : answers.state.nodes) {
    if (node.removed) {
      continue;
    }
    const client::NodeStatus* status = answers.StatusOf(node.id);
    const bool voted = Holds(answers.state.meta.replicas, node.id);
    const bool missing =
        std::count(result.missing_nodes.begin(), result.missing_nodes.end(), node.id) > 0;
    rows.Add({{"node", node.id},
              {"voted", voted},
              {"line", status == nullptr ? Json() : Json(status->line)},
              {"epoch", status == nullptr ? Json() : Json(status->epoch)},
              {"missing", missing},
              TableOnly("becomes", node.id == survivor ? "the only voter"
                                   : missing           ? "missing"
                                                       : "a member")});
  }
  const std::vector<std::string> steps = NextStepsAfter(result);
  context.Print(rows.table(), {{"from_node", survivor},
                               {"line", result.line},
                               {"state", state},
                               {"changed", result.changed && !flags.dry_run},
                               {"missing_nodes", result.missing_nodes},
                               {"nodes", rows.json()},
                               {"next_steps", steps}});
  context.Remark(fmt::format(
      "The cluster state {} from node {}, on line {}. Changes of it that this node has not seen "
      "(keyspaces, moves, nodes) are lost. {} This step deletes no keys or values.",
      result.changed && !flags.dry_run ? "was recovered" : state, survivor, result.line,
      kRevocationsAtRisk));
  if (!result.missing_nodes.empty()) {
    context.Remark(fmt::format(
        "Missing: node {}. A missing node rejoins by itself, unless the lost changes moved "
        "replicas to or from it. In that case it stays not ready and deletes nothing. Then either "
        "recover from its state with kvctl cluster recover --node, or wipe it once its partitions "
        "have all their replicas elsewhere, one node at a time.",
        fmt::join(result.missing_nodes, ", ")));
  }
  for (const std::string& step : steps) {
    context.Remark("next: " + step);
  }
}

std::string_view ExtentName(Loss::Extent extent) {
  return extent == Loss::Extent::kNothing      ? "nothing"
         : extent == Loss::Extent::kSomeWrites ? "some writes"
                                               : "everything";
}

bool Acts(const Recovery& recovery) {
  return recovery.state_from != 0 || !recovery.to_remove.empty() ||
         std::ranges::any_of(recovery.losses,
                             [](const Loss& each) { return each.survivor.node_id != 0; });
}

void PrintLosses(Context& context, const Recovery& recovery, bool dry_run) {
  RowList rows({"keyspace", "partition", "silent nodes", "goes on", "may lose"});
  for (const Loss& loss : recovery.losses) {
    const uint64_t from = loss.survivor.node_id;
    rows.Add({{"keyspace", loss.keyspace},
              {"partition", loss.partition},
              {"silent_nodes", loss.silent_nodes, "silent nodes",
               fmt::format("{}", fmt::join(loss.silent_nodes, ","))},
              {"from_node", from == 0 ? Json() : Json(from)},
              {"may_lose", ExtentName(loss.extent), "may lose"},
              {"stays_down", loss.stays_down},
              TableOnly("goes on", loss.stays_down                            ? "stays down"
                                   : loss.extent == Loss::Extent::kEverything ? "empty"
                                   : from != 0 ? fmt::format("from node {}", from)
                                               : "from its other owners")});
  }
  context.Print(rows.table(),
                {{"changed", Acts(recovery) && !dry_run},
                 {"state_from_node", recovery.state_from == 0 ? Json() : Json(recovery.state_from)},
                 {"removed_nodes", recovery.to_remove},
                 {"unexamined_keyspaces", recovery.unexamined},
                 {"partitions", rows.json()}});
}

void ExplainRecovery(Context& context, const NodeStatuses& nodes, const Recovery& recovery,
                     bool dry_run) {
  if (recovery.state_from != 0) {
    context.Remark(
        fmt::format("The cluster state {} recovered from node {}. Changes of it that "
                    "this node has not seen (keyspaces, moves, nodes) are lost. {}",
                    dry_run ? "would be" : "was", recovery.state_from, kRevocationsAtRisk));
  }
  if (!recovery.to_remove.empty()) {
    context.Remark(fmt::format("{} for good, with all that no other node has: node {}.",
                               dry_run ? "To be removed" : "Removed",
                               fmt::join(recovery.to_remove, ", ")));
  }
  for (const auto& [name, kind] : nodes.hidden) {
    if (std::ranges::count(recovery.losses, name, &Loss::keyspace) > 0) {
      context.Remark(fmt::format("{} is {}{}: {}.", name, RulesOf(kind).subject, RealName(name),
                                 RulesOf(kind).after_recovery));
    }
  }
  if (!recovery.unexamined.empty()) {
    context.Remark(fmt::format(
        "Not examined, since a node does not know them: {}. They may have been erased meanwhile.",
        fmt::join(recovery.unexamined, ", ")));
  }
  if (!Acts(recovery) && recovery.losses.empty()) {
    context.Remark("Nothing has lost its majority.");
  } else if (Acts(recovery) && !dry_run) {
    context.Remark("next: start new nodes with --join, then kvctl health --wait 1h");
    if (!nodes.state.settings.balance.value_or(false)) {
      context.Remark("next: kvctl cluster set --balance on, or all leaders stay on the survivors");
    }
  }
}

std::string WhatStaysDown(const Recovery& recovery) {
  const auto gone = std::ranges::count(recovery.losses, true, &Loss::stays_down);
  std::string text = fmt::format(
      "no sound replica answers for {}: bring their nodes back, or give them up (kvctl node "
      "remove) and repeat this",
      Counted(static_cast<size_t>(gone), "partition"));
  if (!recovery.to_drain.empty()) {
    text += fmt::format("; kvctl node drain gives up the read replicas on node {}",
                        fmt::join(recovery.to_drain, ", "));
  }
  if (!recovery.without_nodes.empty()) {
    text += fmt::format(
        "; {} can restart only in its regions, which have no node: start some there first, or drop "
        "and purge it, and restore it with other --regions",
        fmt::join(recovery.without_nodes, ", "));
  }
  return text;
}

// Prints what `--all` did.
absl::Status ReportRecovery(Context& context, const NodeStatuses& nodes, const Recovery& recovery,
                            bool dry_run) {
  if (const auto& failure = recovery.failure) {
    if (recovery.may_have_changed) {
      context.NoteApplied("the recovery has begun, and the same command continues it");
    }
    return failure->call ? context.Check(*failure->call)
                         : CommandError(failure->code, failure->reason, failure->message);
  }
  PrintLosses(context, recovery, dry_run);
  ExplainRecovery(context, nodes, recovery, dry_run);
  return dry_run || std::ranges::none_of(recovery.losses, &Loss::stays_down)
             ? absl::OkStatus()
             : CommandError(kExitCannotServe, "NO_REPLICA", WhatStaysDown(recovery));
}

absl::Status RunClusterRecover(Context& context, const ClusterRecoverFlags& flags) {
  if (!flags.accept_loss && !flags.dry_run) {
    return UsageError(
        flags.all
            ? "what only the missing nodes have is lost for good: --dry-run lists it, "
              "--accept-loss does it"
            : "changes of the cluster state that the chosen node has not seen are lost for good: "
              "--dry-run shows which node would be used, --accept-loss does it");
  }
  ASSIGN_OR_RETURN(const NodeStatuses answers, AskNodes(context));
  ClusterLink link = LinkOf(context);
  if (flags.all) {
    return ReportRecovery(context, answers, RecoverAll(link, answers, flags.node, flags.dry_run),
                          flags.dry_run);
  }
  const Survivor survivor = ChooseSurvivor(answers, flags.node);
  if (survivor.node_id == 0) {
    return CommandError(survivor.code, survivor.reason, survivor.why_not);
  }
  const auto result = RecoverClusterAt(link, answers, survivor.node_id, flags.dry_run);
  RETURN_IF_ERROR(context.Check(result));
  PrintClusterRecovery(context, flags, answers, survivor.node_id, result);
  return absl::OkStatus();
}

}  // namespace

void AddClusterCommand(Command& root) {
  auto& flags = root.NewFlags<ClusterRecoverFlags>();
  Command& cluster = root.Add("cluster", "Change the cluster's settings, or recover it");
  AddClusterSetCommand(cluster);
  Command& recover =
      cluster.Add("recover", "Recover from one node after losing the meta group's majority",
                  RunClusterRecover, flags);
  recover
      .Flag("--all", &flags.all,
            "also remove the lost nodes, and recover each partition without a majority")
      .NoEnvironment();
  recover.Flag("--node NODE", &flags.node,
               "the node to recover from; default: the one with the newest state");
  recover.Flag("--accept-loss", &flags.accept_loss, "accept losing changes that it has not seen");
  recover.Flag("--dry-run", &flags.dry_run, "only show what would be done");
  recover.examples = {
      {"kvctl cluster recover --dry-run",
       "show which node has the newest cluster state, and which are missing"},
      {"kvctl cluster recover --accept-loss",
       "recover from that node; changes that it has not seen are lost"},
      {"kvctl cluster recover --all --dry-run", "list all that a disaster may have lost"}};
}

}  // namespace quorate::kvctl
