#ifndef TESTS_SIM_CLUSTER_SIM_REDIS_CONNECTION_H_
#define TESTS_SIM_CLUSTER_SIM_REDIS_CONNECTION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "tests/sim/cluster/sim_cluster.h"

namespace quorate::sim {

// A client's connection to a real session on a simulated node. After a lost message nothing more
// arrives in that direction. It lives in a shared_ptr; one thread.
class SimRedisConnection : public std::enable_shared_from_this<SimRedisConnection> {
 public:
  // The node must be running. `client` is an address on the network.
  SimRedisConnection(SimScheduler* scheduler, SimNetwork* network, SimCluster* cluster,
                     std::string client, uint32_t node);

  void Send(std::string bytes);
  void Close();
  [[nodiscard]] bool closed() const { return closed_; }

  // What has arrived. The client removes what it has read.
  std::string input;
  // Runs when more has arrived, or the node has closed the connection.
  std::function<void()> on_change = [] {};

 private:
  friend struct SimRedisPort;

  // Runs `task` on the node's loop when a message arrives there.
  void Deliver(size_t bytes, std::function<void(SimRedisPort&)> task);
  void Flush(SimRedisPort& port);
  void Arrive(const std::string& bytes, bool is_last);

  SimScheduler* const scheduler_;
  SimNetwork* const network_;
  const std::string client_;
  const std::string server_;
  std::weak_ptr<SimRedisPort> port_;
  uint64_t id_ = 0;
  bool closed_ = false;
  // Messages in each direction.
  uint64_t requests_sent_ = 0;
  uint64_t requests_arrived_ = 0;
  uint64_t replies_sent_ = 0;
  uint64_t replies_arrived_ = 0;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_SIM_REDIS_CONNECTION_H_
