// How far a partition's log had got, asked of the node that leads it: both ends.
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

// Any thread.
class ReadIndexClient {
 public:
  virtual ~ReadIndexClient() = default;
  // Asks `node_id`, which may be this node, once. `done` is called once, by `until`: whoever has
  // applied the group's log up to the index has all that was acknowledged before this call. An
  // error when there was no answer, or the node does not lead.
  virtual void Ask(NodeId node_id, GroupId group, MonotonicTime until, Callback<uint64_t> done) = 0;
};

// Owned by the node. Any thread; callbacks as in pending_rpcs.h, or on the loops of replication.
class ReadIndexExchange : public ReadIndexClient, public EnvelopeReceiver {
 public:
  // The pointers outlive it. `nonce`: PendingRpcs's.
  ReadIndexExchange(const Runtime& runtime, PeerMessenger* messenger, ReplicaHost* host,
                    uint64_t nonce)
      : host_(host), rpc_(runtime.clock, runtime.workers[0], messenger, nonce) {}

  void Ask(NodeId node_id, GroupId group, MonotonicTime until, Callback<uint64_t> done) override;
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  // Being answered for others; more are refused at once, and those of a partition that is stuck
  // before that.
  static constexpr size_t kServingMax = 8192;

  ReplicaHost* const host_;
  SharedPlaces serving_{kServingMax};
  PeerRpc<&internal::v1::Envelope::mutable_read_index_question,
          &internal::v1::Envelope::mutable_read_index_answer>
      rpc_;
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_READ_INDEX_EXCHANGE_H_
