// Polls of watches between nodes: both ends.
#ifndef SERVER_WATCH_CHANGE_EXCHANGE_H_
#define SERVER_WATCH_CHANGE_EXCHANGE_H_

#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/peers/peer_messenger.h"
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
  // The pointers outlive the loop's closing. `first_question` differs from start to start.
  ChangeExchange(GatedLoop loop, PeerMessenger* messenger, ChangeServer* server,
                 uint64_t first_question)
      : loop_(std::move(loop)), messenger_(messenger), server_(server), last_(first_question) {}

  uint64_t Ask(NodeId node_id, internal::v1::ChangesRequest request, Done done) override;
  void Forget(uint64_t question) override { open_.erase(question); }

  // A ChangesRequest or ChangesResponse from the messenger.
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  void End(uint64_t question, internal::v1::ChangesResponse response);

  const GatedLoop loop_;
  PeerMessenger* const messenger_;
  ChangeServer* const server_;
  uint64_t last_;
  absl::flat_hash_map<uint64_t, Done> open_;
};

}  // namespace quorate

#endif  // SERVER_WATCH_CHANGE_EXCHANGE_H_
