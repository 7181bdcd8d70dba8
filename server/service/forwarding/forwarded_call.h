// A request for one partition, on its way to the node that serves it.
#ifndef SERVER_SERVICE_FORWARDING_FORWARDED_CALL_H_
#define SERVER_SERVICE_FORWARDING_FORWARDED_CALL_H_

#include <memory>

#include "absl/status/status.h"
#include "common/callback.h"
#include "internal/v1/peer.pb.h"
#include "server/service/forwarding/forwarding_context.h"
#include "server/service/forwarding/leader_search.h"
#include "server/service/services.h"

namespace quorate {

// Asks one node at a time, and the next one only when that has certainly done nothing. An unknown
// outcome goes to the client, who alone knows whether a repeat is safe.
//
// Keeps itself alive until it is done. Any thread, and never on two at once.
class ForwardedCall : public std::enable_shared_from_this<ForwardedCall> {
 public:
  // `refusal`: this node's own, which is for another node. `done` is called once, by the deadline
  // of `call`.
  static void Start(ForwardingContext* context, CallContext call,
                    internal::v1::PassedRequest request, absl::Status refusal,
                    Callback<internal::v1::PassedAnswer> done);

 private:
  ForwardedCall(ForwardingContext* context, CallContext call, internal::v1::PassedRequest request,
                Callback<internal::v1::PassedAnswer> done);

  void Step();
  void Ask(NodeId node_id);

  ForwardingContext* const context_;
  const CallContext call_;
  const internal::v1::PassedRequest request_;
  LeaderSearch search_;
  Callback<internal::v1::PassedAnswer> done_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDED_CALL_H_
