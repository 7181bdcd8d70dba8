// Checks that a client's endpoints belong to one cluster.
#ifndef CLIENT_SRC_ROUTING_CLUSTER_ID_CHECK_H_
#define CLIENT_SRC_ROUTING_CLUSTER_ID_CHECK_H_

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "client/src/transport/transport.h"
#include "common/executor.h"

namespace quorate::client {

// Given endpoints of two clusters, each client would pick one at random, splitting the writes
// between them. So a new client requests the cluster id of every endpoint that the first response
// does not list as a node. Such an endpoint is either an alias or part of another cluster.
struct ClusterIdCheck {
  // The cluster id in the first response.
  std::string cluster_id{};
  std::vector<std::string> endpoints{};
  // Endpoints that have not responded by then are skipped, since they may be down.
  MonotonicTime until{};
};

// `done` runs once, on any thread. A WRONG_CLUSTER error names the first mismatched endpoint and
// both clusters.
void CheckSameCluster(Transport* transport, const ClusterIdCheck& query,
                      absl::AnyInvocable<void(absl::Status)> done);

}  // namespace quorate::client

#endif  // CLIENT_SRC_ROUTING_CLUSTER_ID_CHECK_H_
