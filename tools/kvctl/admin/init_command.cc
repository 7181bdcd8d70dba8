#include <string>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/commands.h"

namespace quorate::kvctl {
namespace {

struct InitFlags {
  bool force = false;
};

absl::Status RunInit(Context& context, client::Client* client, const InitFlags& flags) {
  // Never fail over: retrying an unanswered init on another node could create two clusters.
  const std::string address = FirstAddress(context.options());
  const auto result = client->Init(address, flags.force, context.admin_options());
  RETURN_IF_ERROR(context.Check(result));
  context.PrintRow({"cluster", "node", "created"}, {{"cluster_id", result.cluster_id, "cluster"},
                                                    {"node_id", result.node_id, "node"},
                                                    {"created", result.created}});
  return absl::OkStatus();
}

}  // namespace

void AddInitCommand(Command& root) {
  auto& flags = root.NewFlags<InitFlags>();
  Command& init =
      root.Add("init", "Create a new cluster on the first endpoint's node", RunInit, flags);
  init.Flag("--force", &flags.force, "proceed even if nodes given by --join do not answer");
  init.examples = {
      {"kvctl --endpoints 10.0.0.1:7400 init", "make 10.0.0.1 the first node of a new cluster"}};
}

}  // namespace quorate::kvctl
