// The commands that control balancing and repair: cluster set, balance status, partition unpin.
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/src/convert.h"
#include "common/api_limits.h"
#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/meta_call.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/admin/wait_loop.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/duration.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct SettingsFlags {
  std::optional<std::string> balance{};
  std::optional<std::string> replace_after{};
  std::optional<std::string> keep_dropped{};
  bool dry_run = false;
};

struct BalanceFlags {
  bool wait = false;
};

struct UnpinFlags {
  std::string keyspace;
  uint32_t partition = 0;
  bool dry_run = false;
};

// The meta leader plans again for each answer.
constexpr std::chrono::seconds kBalancePollInterval(1);
constexpr size_t kPinnedNamed = 5;

absl::Status RunClusterSet(Context& context, client::Client* client, const SettingsFlags& flags) {
  kv::v1::ChangeSettingsRequest request;
  if (!flags.balance && !flags.replace_after && !flags.keep_dropped) {
    return UsageError("name a setting: --balance, --replace-after or --keep-dropped");
  }
  if (flags.keep_dropped) {
    const auto time = *flags.keep_dropped == "0" ? 0 : ParseMilliseconds(*flags.keep_dropped);
    if (!time || *time > static_cast<double>(kKeepDroppedMsMax)) {
      return UsageError("--keep-dropped: 0, or a time up to a year, such as 24h or 7d");
    }
    request.mutable_settings()->set_keep_dropped_ms(static_cast<uint64_t>(*time));
  }
  if (flags.balance) {
    request.mutable_settings()->set_balance(*flags.balance == "on");
  }
  if (flags.replace_after) {
    const auto time = ParseDuration(*flags.replace_after);
    if (*flags.replace_after != "never" && (!time || *time < std::chrono::seconds(5))) {
      return UsageError("--replace-after: never, or a time from 5s to 24h, such as 5m");
    }
    request.mutable_settings()->set_replace_after_ms(
        time ? static_cast<uint64_t>(*time / std::chrono::milliseconds(1)) : 0);
  }
  const auto result = CallMetaLeader(client, request, context.admin_options(flags.dry_run));
  RETURN_IF_ERROR(CheckMetaCall(context, result));
  const client::ClusterSettings settings = client::SettingsOf(result.response.settings());
  const bool changed = result.response.changed() && !flags.dry_run;
  context.PrintRow({"settings", "changed"},
                   {{"settings", SettingsJson(settings), "settings", SettingsText(settings)},
                    {"changed", changed, "changed",
                     changed         ? "yes"
                     : flags.dry_run ? "no (dry run)"
                                     : "no"}});
  return absl::OkStatus();
}

std::string ProgressText(const kv::v1::GetBalanceResponse& balance) {
  const std::string left =
      balance.moves_left() > 0     ? Counted(balance.moves_left(), "replica") + " to move"
      : balance.leaders_left() > 0 ? Counted(balance.leaders_left(), "leader") + " to change"
      : balance.finished()         ? "nothing is left to move"
                                   : "moves are open, due or held up (kvctl tasks)";
  const bool says_why =
      !balance.waits_for().empty() && (!balance.finished() || !balance.settings().balance());
  return says_why ? left + "; " + Printable(balance.waits_for()) : left;
}

void PrintBalance(Context& context, const kv::v1::GetBalanceResponse& balance,
                  const client::ClusterState& state) {
  RowList rows({"node", "replicas", "replica bounds", "leaders", "leader bounds"});
  for (const kv::v1::NodeLoad& load : balance.nodes()) {
    rows.Add({{"id", load.node_id(), "node"},
              {"replicas", load.replicas()},
              {"replicas_min", load.replicas_min()},
              {"replicas_max", load.replicas_max()},
              {"leaders", load.leaders()},
              {"leaders_min", load.leaders_min()},
              {"leaders_max", load.leaders_max()},
              TableOnly("replica bounds",
                        fmt::format("{} to {}", load.replicas_min(), load.replicas_max())),
              TableOnly("leader bounds",
                        fmt::format("{} to {}", load.leaders_min(), load.leaders_max()))});
  }
  std::vector<std::string> pinned;
  for (const client::KeyspaceInfo& keyspace : state.keyspaces) {
    for (const client::Partition& partition : keyspace.partitions) {
      if (partition.pinned) {
        pinned.push_back(fmt::format("{}/{}", keyspace.name, partition.partition));
      }
    }
  }
  const client::ClusterSettings settings = client::SettingsOf(balance.settings());
  context.Print(rows.table(), {{"settings", SettingsJson(settings)},
                               {"nodes", rows.json()},
                               {"moves_left", balance.moves_left()},
                               {"leaders_left", balance.leaders_left()},
                               {"waits_for", balance.waits_for()},
                               {"finished", balance.finished()},
                               {"pinned", pinned}});
  context.Remark(SettingsText(settings));
  context.Remark(ProgressText(balance));
  if (!pinned.empty()) {
    context.Remark("pinned: " + FirstOf(pinned, kPinnedNamed, pinned.size()));
  }
}

absl::Status RunBalanceStatus(Context& context, client::Client* client, const BalanceFlags& flags) {
  const auto ask = [&] {
    return CallMetaLeader(client, kv::v1::GetBalanceRequest(), context.admin_options());
  };
  const auto show = [&](const auto& result) {
    if (!result.ok()) {
      return WaitState::Unseen(result);
    }
    if (flags.wait && !result.response.finished()) {
      return WaitState::Pending([text = ProgressText(result.response)] { return text; });
    }
    const auto state = client->GetClusterState(context.admin_options());
    if (!state.ok()) {
      return flags.wait ? WaitState::Unseen(state) : WaitState::Ended(context.Check(state));
    }
    PrintBalance(context, result.response, state.state);
    return WaitState::Ended();
  };
  // The meta leader may change meanwhile, but the first call must reach one.
  const auto first = ask();
  RETURN_IF_ERROR(CheckMetaCall(context, first));
  return WaitUntilEnded(context, show(first), [&] { return show(ask()); }, kBalancePollInterval);
}

absl::Status RunPartitionUnpin(Context& context, client::Client* client, const UnpinFlags& flags) {
  kv::v1::UnpinPartitionRequest request;
  request.set_keyspace(flags.keyspace);
  request.set_partition(flags.partition);
  const auto result = CallMetaLeader(client, request, context.admin_options(flags.dry_run));
  RETURN_IF_ERROR(CheckMetaCall(context, result));
  context.PrintRow({"keyspace", "partition", "state"},
                   {{"keyspace", flags.keyspace},
                    {"partition", flags.partition},
                    {"changed", result.response.changed() && !flags.dry_run},
                    TableOnly("state", !result.response.changed() ? "was not pinned"
                                       : flags.dry_run            ? "would be unpinned"
                                                                  : "unpinned")});
  return absl::OkStatus();
}

}  // namespace

void AddClusterSetCommand(Command& cluster) {
  auto& flags = cluster.NewFlags<SettingsFlags>();
  Command& set = cluster.Add("set", "Set balancing, automatic repair and how long drops are kept",
                             RunClusterSet, flags);
  set.Flag("--balance", &flags.balance, "even out replicas and leaders").OneOf({"on", "off"});
  set.Flag("--replace-after TIME|never", &flags.replace_after,
           "rebuild the replicas of a node that is silent for this long");
  set.Flag("--keep-dropped TIME|0", &flags.keep_dropped, "later drops can be undone for this long");
  set.Flag("--dry-run", &flags.dry_run, "only show the resulting settings");
  set.examples = {{"kvctl cluster set --balance on --replace-after 5m", "as in a new cluster"},
                  {"kvctl cluster set --replace-after never", "before a node goes down for hours"}};
}

void AddBalanceCommand(Command& root) {
  auto& flags = root.NewFlags<BalanceFlags>();
  Command& status = root.Add("balance", "Show how evenly the nodes are loaded")
                        .Add("status", "Show each node's load and bounds, and what is left to move",
                             RunBalanceStatus, flags);
  status.Flag("--wait", &flags.wait, "wait until nothing is left to move");
  status.examples = {{"kvctl balance status --wait", "return when a new node has its share"}};
}

void AddPartitionUnpinCommand(Command& partition) {
  auto& flags = partition.NewFlags<UnpinFlags>();
  Command& unpin = partition.Add("unpin", "Let balancing move a partition that was moved by hand",
                                 RunPartitionUnpin, flags);
  unpin.Argument("KEYSPACE", &flags.keyspace);
  unpin.Argument("PARTITION", &flags.partition);
  unpin.Flag("--dry-run", &flags.dry_run, "only show what would be done");
  unpin.examples = {{"kvctl partition unpin orders 3", "kvctl balance status lists pinned ones"}};
}

}  // namespace quorate::kvctl
