#ifndef SERVER_SERVICE_FORWARDING_FORWARDED_CALL_H_
#define SERVER_SERVICE_FORWARDING_FORWARDED_CALL_H_

#include <memory>

#include "absl/status/status.h"
#include "common/callback.h"
#include "internal/v1/peer.pb.h"
#include "server/entry/services.h"
#include "server/service/forwarding/forwarding_context.h"
#include "server/service/forwarding/leader_search.h"

namespace quorate {

// Forwards a request for one partition. It tries another node only if the last one certainly did
// nothing. An unknown outcome goes to the client, which alone knows whether a retry is safe.
//
// It keeps itself alive until it is done, and runs on any thread, one at a time.
class ForwardedCall : public std::enable_shared_from_this<ForwardedCall> {
 public:
  // `refusal` is the local error, and satisfies IsForAnotherNode. `done` runs once, by the
  // deadline.
  static void Start(ForwardingContext* context, CallContext call,
                    internal::v1::ForwardedRequest request, absl::Status refusal,
                    Callback<internal::v1::ForwardedResponse> done);
  // For a node's own request. It asks `first`, if not zero, and then each replica once, this node's
  // too. It does not wait for an election.
  static void StartRound(ForwardingContext* context, NodeId first,
                         internal::v1::ForwardedRequest request, MonotonicTime deadline,
                         Callback<internal::v1::ForwardedResponse> done);

 private:
  ForwardedCall(ForwardingContext* context, CallContext call,
                internal::v1::ForwardedRequest request,
                Callback<internal::v1::ForwardedResponse> done);

  void Step();
  void Ask(NodeId node_id);

  ForwardingContext* const context_;
  const CallContext call_;
  const internal::v1::ForwardedRequest request_;
  LeaderSearch search_;
  Callback<internal::v1::ForwardedResponse> done_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDED_CALL_H_
