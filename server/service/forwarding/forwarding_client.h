#ifndef SERVER_SERVICE_FORWARDING_FORWARDING_CLIENT_H_
#define SERVER_SERVICE_FORWARDING_FORWARDING_CLIENT_H_

#include "common/callback.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/entry/services.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Sends a client's request to another node. It is thread-safe.
class ForwardingClient {
 public:
  virtual ~ForwardingClient() = default;
  // Returns true for this node, and for nodes that were heard from recently.
  [[nodiscard]] virtual bool Reaches(NodeId node_id) const = 0;
  // Sends the request once to `node_id`, which may be this node. `done` is called once, by the
  // deadline, with the response, the node's error or a timeout. Every error states its outcome.
  virtual void Ask(NodeId node_id, internal::v1::ForwardedRequest request, MonotonicTime deadline,
                   Callback<internal::v1::ForwardedResponse> done) = 0;
};

// Serves the requests that nodes send for their own transactions and backups. It is thread-safe.
class NodeRequestServer {
 public:
  virtual ~NodeRequestServer() = default;
  // `request` has no client behind it. `done` is called at most once, and not if this node stops.
  virtual void Serve(const internal::v1::ForwardedRequest& request, MonotonicTime deadline,
                     Callback<internal::v1::ForwardedResponse> done) = 0;
};

// Returns true if the request may change data, so that a lost response means an unknown outcome.
[[nodiscard]] bool Writes(const internal::v1::ForwardedRequest& request);

// Returns a request with only the caller's details filled in.
[[nodiscard]] internal::v1::ForwardedRequest NewForwardedRequest(const CallContext& call);

// Dispatches a forwarded request to `service` on behalf of its original caller.
void ServeForwarded(KeyValueService* service, CallContext call,
                    const internal::v1::ForwardedRequest& request,
                    Callback<internal::v1::ForwardedResponse> done);

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDING_CLIENT_H_
