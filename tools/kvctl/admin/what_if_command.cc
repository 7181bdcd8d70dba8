#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/admin/meta_call.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct WhatIfFlags {
  std::vector<std::string> losses;
};

absl::Status PrintOutlook(Context& context, const kv::v1::WhatIfResponse& outlook) {
  RowList rows(
      {"keyspace", "partitions", "readable", "writable", "no replica", "to copy", "bytes"});
  bool all_serve = true;
  uint64_t left_short = 0;
  for (const kv::v1::KeyspaceOutlook& each : outlook.keyspaces()) {
    all_serve = all_serve && each.stopped_regions().empty() &&
                std::min(each.readable(), each.writable()) == each.partitions();
    left_short += each.replicas_lost() - std::min(each.replicas_lost(), each.replicas_to_copy());
    rows.Add(
        {{"name", each.keyspace(), "keyspace"},
         {"partitions", each.partitions()},
         {"readable", each.readable()},
         {"writable", each.writable()},
         {"without_replica", each.without_replica(), "no replica"},
         {"replicas_lost", each.replicas_lost()},
         {"may_lose_writes", each.may_lose_writes()},
         {"stopped_regions",
          std::vector(each.stopped_regions().begin(), each.stopped_regions().end())},
         {"replicas_to_copy", each.replicas_to_copy(), "to copy",
          fmt::format("{} of {}", each.replicas_to_copy(), each.replicas_lost())},
         {"bytes_to_copy", each.bytes_to_copy(), "bytes", context.SizeCell(each.bytes_to_copy())}});
  }
  const std::vector<uint64_t> lost(outlook.lost_nodes().begin(), outlook.lost_nodes().end());
  context.Print(rows.table(), {{"lost_nodes", lost},
                               {"meta_survives", outlook.meta_survives()},
                               {"repairs_itself", outlook.repairs_itself()},
                               {"repair", outlook.repair()},
                               {"keyspaces", rows.json()}});
  if (lost.empty()) {
    context.Remark("no node with a replica would be lost");
    return absl::OkStatus();
  }
  context.Remark(fmt::format("without node {} the meta group {} its majority; {}",
                             fmt::join(lost, ", "), outlook.meta_survives() ? "keeps" : "LOSES",
                             Printable(outlook.repair())));
  for (const kv::v1::KeyspaceOutlook& each : outlook.keyspaces()) {
    if (!each.stopped_regions().empty()) {
      context.Remark(fmt::format("{} would have too few owners in {}", each.keyspace(),
                                 fmt::join(each.stopped_regions(), ", ")));
    }
    if (each.may_lose_writes() != 0) {
      context.Remark(fmt::format("{} of {} may LOSE ACKNOWLEDGED WRITES if the nodes never return",
                                 Counted(each.may_lose_writes(), "partition"), each.keyspace()));
    }
  }
  if (left_short > 0) {
    context.Remark(fmt::format("{} could not be rebuilt without another node or an operator",
                               Counted(left_short, "replica")));
  }
  return ExitWith(!all_serve                ? kExitCannotServe
                  : outlook.meta_survives() ? kExitDone
                                            : kExitDegraded);
}

absl::Status RunWhatIfLose(Context& context, client::Client* client, const WhatIfFlags& flags) {
  kv::v1::WhatIfRequest request;
  for (const std::string& loss : flags.losses) {
    const std::string value = loss.substr(loss.find('=') + 1);
    if (uint64_t node = 0; loss.starts_with("node=") && absl::SimpleAtoi(value, &node)) {
      request.add_node_ids(node);
    } else if ((loss.starts_with("zone=") || loss.starts_with("region=")) && !value.empty() &&
               IsUtf8(value)) {
      request.add_zones(value);
    } else {
      return UsageError(fmt::format("'{}' is neither node=ID nor zone=PATH", Printable(loss)));
    }
  }
  const auto result = CallMetaLeader(client, request, context.admin_options());
  return result.ok() ? PrintOutlook(context, result.response) : CheckMetaCall(context, result);
}

}  // namespace

void AddWhatIfCommand(Command& root) {
  auto& flags = root.NewFlags<WhatIfFlags>();
  Command& lose = root.Add("what-if", "Predict what a failure would do")
                      .Add("lose", "Show what would serve without some nodes, and what is copied",
                           RunWhatIfLose, flags);
  lose.Argument("WHAT", &flags.losses,
                "node=ID, zone=PATH or region=NAME; several are lost together");
  lose.examples = {{"kvctl what-if lose zone=eu/a", "exits with 8 if a partition would be down"},
                   {"kvctl what-if lose node=2 node=3", "lose two nodes at once"}};
}

}  // namespace quorate::kvctl
