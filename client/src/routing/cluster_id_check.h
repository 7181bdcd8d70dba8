// Whether a client's endpoints belong to one cluster.
#ifndef CLIENT_SRC_ROUTING_CLUSTER_ID_CHECK_H_
#define CLIENT_SRC_ROUTING_CLUSTER_ID_CHECK_H_

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "client/src/transport/transport.h"
#include "common/executor.h"

namespace quorate::client {

// Of endpoints of two clusters each client would choose one by chance, and half of all writes would
// go to either. So before a client begins, all endpoints that the first answer does not name as
// nodes are asked which cluster they belong to: they may be other names of its nodes, or strangers.
struct ClusterIdCheck {
  // Of the first answer.
  std::string cluster_id{};
  std::vector<std::string> endpoints{};
  // Who has not answered by then is not waited for: it may be down.
  MonotonicTime until{};
};

// `done` runs once, on any thread; WRONG_CLUSTER names the first endpoint that belongs to another
// cluster, and both.
void AskForOneCluster(Transport* transport, const ClusterIdCheck& question,
                      absl::AnyInvocable<void(absl::Status)> done);

}  // namespace quorate::client

#endif  // CLIENT_SRC_ROUTING_CLUSTER_ID_CHECK_H_
