#ifndef SERVER_EXCHANGE_READ_INDEX_EXCHANGE_H_
#define SERVER_EXCHANGE_READ_INDEX_EXCHANGE_H_

#include <cstddef>
#include <cstdint>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/exchange/peer_rpc.h"
#include "server/replication/replica_host.h"
#include "server/runtime/fair_share.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Gets a group's read index from its leader. Thread-safe.
class ReadIndexClient {
 public:
  virtual ~ReadIndexClient() = default;
  // Asks `node_id`, which may be this node, without retrying. `done` runs once, by `until`. A
  // replica that has applied the log up to the index has every write acknowledged before this call.
  // Fails if the node does not answer or is not the leader.
  virtual void Ask(NodeId node_id, GroupId group, MonotonicTime until, Callback<uint64_t> done) = 0;
};

// Sends and serves ReadIndex requests. The node owns it. Thread-safe; callbacks run as in
// PendingRpcs, or on a replication loop.
class ReadIndexExchange : public ReadIndexClient, public EnvelopeReceiver {
 public:
  // The pointers must outlive it.
  ReadIndexExchange(const Runtime& runtime, PeerMessenger* messenger, ReplicaHost* host,
                    uint64_t nonce)
      : host_(host), rpc_(runtime.clock, runtime.workers[0], messenger, nonce) {}

  void Ask(NodeId node_id, GroupId group, MonotonicTime until, Callback<uint64_t> done) override;
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  // Limits the requests served at a time. Further ones are refused at once, and a stuck partition
  // is refused sooner, when it has used its share.
  static constexpr size_t kServingMax = 8192;

  ReplicaHost* const host_;
  FairSlots serving_{kServingMax};
  PeerRpc<&internal::v1::Envelope::mutable_read_index_request,
          &internal::v1::Envelope::mutable_read_index_response>
      rpc_;
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_READ_INDEX_EXCHANGE_H_
