#ifndef TESTS_SIM_CLUSTER_ADVICE_FOLLOWER_H_
#define TESTS_SIM_CLUSTER_ADVICE_FOLLOWER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "tests/sim/cluster/sim_cluster.h"
#include "tests/sim/workloads/sim_terminal.h"
#include "tools/kvctl/admin/node_statuses.h"

namespace quorate::sim {

// An operator who reads `kvctl health` and `kvctl tasks`, and runs the commands that
// their texts name. Where a text names none, it does what docs/operating/recovery.md says. It
// accepts a loss only if nodes are gone for good, and notes what the commands said may be lost.
// It is used between events only.
class AdviceFollower {
 public:
  struct Options {
    // The ids of the nodes that are gone for good, beside those whose address a newer node has.
    std::set<uint64_t> gone{};
    // A lost majority is recovered with `cluster recover --all`, and else step by step.
    bool recover_all = true;
    std::function<void(const std::string&)> trace{};
  };

  AdviceFollower(SimTerminal* terminal, SimCluster* cluster, Options options)
      : terminal_(terminal), cluster_(cluster), options_(std::move(options)) {}

  // Looks once, and follows what it reads. Succeeds if the cluster is healthy and has no task left,
  // and else says what is wrong.
  absl::Status LookAndAct();

  // Advice that must not be given, a line each.
  [[nodiscard]] const std::vector<std::string>& violations() const { return violations_; }
  // By a keyspace's name without ~ID: whether whole partitions may be lost, or only recent writes.
  [[nodiscard]] const std::map<std::string, bool>& named_losses() const { return named_losses_; }
  // How often each kind of advice was followed with success.
  [[nodiscard]] const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  // A finding, or what a stuck task waits for.
  struct Advice {
    std::string text;
    std::string keyspace{};
    uint32_t partition = 0;
  };
  struct Rule {
    std::string_view words;  // that the text has
    std::string_view name;
    absl::Status (AdviceFollower::*follow)(kvctl::ClusterLink& link, const Advice& advice);
    bool needs_gone_nodes = true;
  };

  // Returns whether it has run a command.
  bool Follow(kvctl::ClusterLink& link, const Advice& advice);
  void NameLoss(std::string_view keyspace, bool everything);

  absl::Status RecoverAll(kvctl::ClusterLink& link, const Advice& advice);
  absl::Status RecoverState(kvctl::ClusterLink& link, const Advice& advice);
  absl::Status RecoverPartition(kvctl::ClusterLink& link, const Advice& advice);
  absl::Status Drain(kvctl::ClusterLink& link, const Advice& advice);
  absl::Status Remove(kvctl::ClusterLink& link, const Advice& advice);
  absl::Status Purge(kvctl::ClusterLink& link, const Advice& advice);
  absl::Status CancelCopy(kvctl::ClusterLink& link, const Advice& advice);
  absl::Status SetClocks(kvctl::ClusterLink& link, const Advice& advice);

  SimTerminal* const terminal_;
  SimCluster* const cluster_;
  Options options_;
  kvctl::NodeStatuses nodes_;
  std::string last_refusal_;
  std::vector<std::string> violations_;
  std::map<std::string, bool> named_losses_;
  std::map<std::string, uint64_t> counts_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_ADVICE_FOLLOWER_H_
