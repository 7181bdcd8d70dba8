#include "tools/kvctl/admin/hint_wait.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <set>

#include "fmt/format.h"
#include "proto/regions.h"
#include "tools/kvctl/admin/node_statuses.h"

namespace quorate::kvctl {
namespace {

constexpr Duration kAskForHintsEvery = std::chrono::milliseconds(250);

// Returns why a node may still hold hints, or "" if none does. The nodes in `cleared` were seen
// without any before, and more are added.
std::string HintHolder(const NodeStatuses& answers, const kv::v1::KeyspacePolicy& policy,
                       std::set<uint64_t>* cleared) {
  const auto may_store = [&](const client::Node& node) {
    return !node.removed && !HasSuccessor(answers, node) &&
           AllowsRegion(policy, RegionOfZone(node.zone));
  };
  const bool has_stand_ins =
      std::ranges::count_if(answers.state.nodes, may_store) > policy.replicas();
  std::string why;
  for (const client::Node& node : answers.state.nodes) {
    const client::NodeStatus* const status = answers.StatusOf(node.id);
    if (status == nullptr ? !has_stand_ins || !may_store(node)
                          : status->hints == 0 && !status->hints_uncounted) {
      cleared->insert(node.id);
    } else if (!cleared->contains(node.id)) {
      why = status != nullptr ? fmt::format("node {} has hints to deliver", node.id)
                              : fmt::format(
                                    "node {0} does not answer (if it is gone for good, run `kvctl "
                                    "node remove {0}`)",
                                    node.id);
    }
  }
  return why;
}

}  // namespace

absl::Status AwaitDeliveredHints(ClusterLink& link, const std::string& keyspace,
                                 const kv::v1::KeyspacePolicy& policy, Duration timeout) {
  const MonotonicTime deadline = link.Now() + timeout;
  std::set<uint64_t> cleared;
  for (;; link.SleepUntil(link.Now() + kAskForHintsEvery)) {
    NodeStatuses answers;
    const std::string why = AskNodes(link, &answers).ok() ? HintHolder(answers, policy, &cleared)
                                                          : "the nodes cannot be asked";
    if (why.empty()) {
      return absl::OkStatus();
    }
    if (link.Now() >= deadline) {
      return absl::AbortedError(
          fmt::format("{}, so some writes to {} may be only at stand-ins", why, keyspace));
    }
  }
}

}  // namespace quorate::kvctl
