#ifndef SERVER_WATCH_CHANGE_EXCHANGE_H_
#define SERVER_WATCH_CHANGE_EXCHANGE_H_

#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/exchange/peer_rpc.h"
#include "server/watch/watch_loop.h"

namespace quorate {

class ChangeServer;

// Sends a watcher's polls to replicas. Use it on the watch loop only.
class ChangeClient {
 public:
  using Done = absl::AnyInvocable<void(internal::v1::ChangesResponse)>;

  virtual ~ChangeClient() = default;
  // Polls `node_id`, which may be this node, and returns the call's number. `done` runs at most
  // once, perhaps before this returns, and never if a message is lost. It must not call Ask.
  virtual uint64_t Ask(NodeId node_id, internal::v1::ChangesRequest request, Done done) = 0;
  // Cancels a call, so that its `done` never runs.
  virtual void Forget(uint64_t call) = 0;
};

// Sends and serves polls. The node's Watches owns it. Only OnEnvelope is thread-safe.
class ChangeExchange final : public ChangeClient, public EnvelopeReceiver {
 public:
  // The pointers must stay valid until the loop is closed.
  ChangeExchange(GatedLoop loop, PeerMessenger* messenger, ChangeServer* server, uint64_t nonce)
      : loop_(std::move(loop)),
        messenger_(messenger),
        server_(server),
        rpc_(/*clock=*/nullptr, /*control=*/nullptr, messenger, nonce) {}

  uint64_t Ask(NodeId node_id, internal::v1::ChangesRequest request, Done done) override;
  void Forget(uint64_t call) override { rpc_.Cancel(call); }
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  const GatedLoop loop_;
  PeerMessenger* const messenger_;
  ChangeServer* const server_;
  PeerRpc<&internal::v1::Envelope::mutable_changes_request,
          &internal::v1::Envelope::mutable_changes_response, Done>
      rpc_;
};

}  // namespace quorate

#endif  // SERVER_WATCH_CHANGE_EXCHANGE_H_
