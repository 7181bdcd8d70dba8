// How a node has a client's request served by another.
#ifndef SERVER_SERVICE_FORWARDING_FORWARDING_CLIENT_H_
#define SERVER_SERVICE_FORWARDING_FORWARDING_CLIENT_H_

#include "common/callback.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/runtime/runtime.h"
#include "server/service/services.h"

namespace quorate {

// Any thread.
class ForwardingClient {
 public:
  virtual ~ForwardingClient() = default;
  // Whether it is worth asking: this node, or one that was heard a moment ago.
  [[nodiscard]] virtual bool Reaches(NodeId node_id) const = 0;
  // Asks `node_id`, which may be this node, once. `done` is called once, by the deadline, with the
  // response, or with an error that has its outcome: that node's own, or that it did not answer.
  virtual void Ask(NodeId node_id, internal::v1::PassedRequest request, MonotonicTime deadline,
                   Callback<internal::v1::PassedAnswer> done) = 0;
};

// Whether it may change something, so that without an answer its outcome is unknown.
[[nodiscard]] bool Writes(const internal::v1::PassedRequest& request);

// A request that says whose it is, and nothing else yet.
[[nodiscard]] internal::v1::PassedRequest PassedFor(const CallContext& call);

// The call of `service` that the request names, by the caller that it names.
void ServePassed(KeyValueService* service, CallContext call,
                 const internal::v1::PassedRequest& request,
                 Callback<internal::v1::PassedAnswer> done);

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDING_CLIENT_H_
