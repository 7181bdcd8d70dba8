// Polls of watches between nodes: both ends.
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

// How a watcher reaches replicas. On the watch loop.
class ChangeClient {
 public:
  using Done = absl::AnyInvocable<void(internal::v1::ChangesResponse)>;

  virtual ~ChangeClient() = default;
  // Asks `node_id`, which may be this node. `done` comes once at most, perhaps before this returns,
  // and must not ask again; where a message is lost, never. Returns the question's number.
  virtual uint64_t Ask(NodeId node_id, internal::v1::ChangesRequest request, Done done) = 0;
  // Its `done` will not come.
  virtual void Forget(uint64_t question) = 0;
};

// Owned by the node's Watches. OnEnvelope from any thread.
class ChangeExchange final : public ChangeClient, public EnvelopeReceiver {
 public:
  // The pointers outlive the loop's closing. `nonce` differs from start to start.
  ChangeExchange(GatedLoop loop, PeerMessenger* messenger, ChangeServer* server, uint64_t nonce)
      : loop_(std::move(loop)),
        messenger_(messenger),
        server_(server),
        rpc_(/*clock=*/nullptr, /*control=*/nullptr, messenger, nonce) {}

  uint64_t Ask(NodeId node_id, internal::v1::ChangesRequest request, Done done) override;
  void Forget(uint64_t question) override { rpc_.Cancel(question); }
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
