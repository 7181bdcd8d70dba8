#ifndef TESTS_SIM_WORKLOADS_SIM_TERMINAL_H_
#define TESTS_SIM_WORKLOADS_SIM_TERMINAL_H_

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tests/sim/cluster/sim_client.h"
#include "tools/kvctl/admin/cluster_link.h"

namespace quorate::sim {

// Where an operator runs kvctl's own code, one command at a time. A command runs the simulation
// while it waits for its calls, so it cannot begin inside an event. Events queue their commands,
// and the run's main program takes them from there. Owned by the test; one thread.
class SimTerminal {
 public:
  using Command = std::function<void(kvctl::ClusterLink& link)>;

  SimTerminal(SimScheduler* scheduler, SimNetwork* network, SimCluster* cluster)
      : scheduler_(scheduler), network_(network), cluster_(cluster) {}

  void Queue(Command command) { queue_.push_back(std::move(command)); }
  [[nodiscard]] bool has_queued() const { return !queue_.empty(); }
  [[nodiscard]] bool busy() const { return running_ || has_queued(); }

  // These two are called between events. Each command has a new client, as a process would.
  void RunQueued();
  void Run(const Command& command);

 private:
  SimScheduler* const scheduler_;
  SimNetwork* const network_;
  SimCluster* const cluster_;
  std::deque<Command> queue_;
  bool running_ = false;
  // They stay, closed: the network may hold answers for them.
  std::vector<std::unique_ptr<SimClient>> clients_;
};

// Creates a keyspace with three replicas of each partition, or one in a smaller cluster.
absl::Status CreateReplicated(kvctl::ClusterLink& link, const SimCluster& cluster,
                              const std::string& name, client::Policy policy);
// Reads all keys of a keyspace, with their values.
absl::StatusOr<std::map<std::string, std::string>> ReadWholeKeyspace(kvctl::ClusterLink& link,
                                                                     const std::string& name);

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_SIM_TERMINAL_H_
