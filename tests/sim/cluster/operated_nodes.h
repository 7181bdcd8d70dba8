// Simulated nodes with an operator's terminal, for tests of features that meet.
#ifndef TESTS_SIM_CLUSTER_OPERATED_NODES_H_
#define TESTS_SIM_CLUSTER_OPERATED_NODES_H_

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/sim/cluster/repartitioning_nodes.h"
#include "tests/sim/workloads/sim_terminal.h"
#include "tools/kvctl/admin/health.h"

namespace quorate::sim {

// A second base of fixtures. The first keyspace is that of RepartitioningNodes.
class OperatedNodes : protected RepartitioningNodes {
 protected:
  OperatedNodes(uint64_t seed, uint32_t nodes) : RepartitioningNodes(seed, nodes) {
    cluster_.SetRelays(true);
  }

  // Returns the first line of `kvctl health`, and its findings.
  std::string HealthText() {
    std::string text;
    terminal_.Run([&text](kvctl::ClusterLink& link) {
      kvctl::NodeStatuses answers;
      EXPECT_TRUE(kvctl::AskForHealth(link, &answers).ok());
      const std::vector<kvctl::Finding> findings = kvctl::FindingsOf(answers);
      text = kvctl::HealthLine(answers, kvctl::HealthOf(findings));
      for (const kvctl::Finding& finding : findings) {
        text += "\n" + finding.text;
      }
    });
    return text;
  }
  // Adds 1 to `key` in the first keyspace, and to `other_key` in `other`.
  client::TransactionResult AddToBoth(const std::string& key, const std::string& other,
                                      const std::string& other_key,
                                      const client::TransactionOptions& options) {
    constexpr auto kIncrement = client::BatchOperation::Kind::kIncrement;
    return Await<client::TransactionResult>([&](auto done) {
      client_.core().Transact({{kExpiring, {.kind = kIncrement, .key = key, .delta = 1}},
                               {other, {.kind = kIncrement, .key = other_key, .delta = 1}}},
                              options, done);
    });
  }

  SimTerminal terminal_{&scheduler_, &network_, &cluster_};
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_OPERATED_NODES_H_
