#ifndef SERVER_CLUSTER_PEERS_PEER_MESSENGER_H_
#define SERVER_CLUSTER_PEERS_PEER_MESSENGER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/peers/address_book.h"
#include "server/cluster/peers/peer_routes.h"
#include "server/replication/replica_transport.h"
#include "server/runtime/runtime.h"

namespace quorate {

class LogWriter;
class ReplicaHost;

// The sender's identity, as included in every envelope.
struct PeerSelf {
  std::string cluster_id;  // empty before the node belongs to one
  NodeId node_id{};
  std::string address;  // advertised
  std::string disk_id;
  uint64_t boot = 0;
  uint64_t nonce = 0;
  uint32_t feature_level = 0;  // in heartbeats only
};

// Handles envelopes of one kind. It is called on the network thread and must not block.
class EnvelopeReceiver {
 public:
  virtual ~EnvelopeReceiver() = default;
  virtual void OnEnvelope(internal::v1::Envelope envelope) = 0;
};

// Sends and receives envelopes: fills in headers, resolves addresses and dispatches by message
// type. Owned by the node; outlives its loops. Thread-safe.
//
// It drops envelopes that are corrupt, are addressed to another node, or come from an earlier boot,
// a copy of the sender, a release that is too old, or another cluster. Probes and join messages do
// cross clusters, so that both sides learn of the mismatch. Each reason is logged once per sender.
//
// An envelope for a peer behind a cut link goes through one other node, which does not read it.
class PeerMessenger : public ReplicaTransport {
 public:
  // Most receivers also send through this messenger, so they are built later and passed to Start.
  struct Receivers {
    // Raft messages, parts of snapshots, and BarrierMessage.
    ReplicaHost* replicas;
    // ReadPageRequest and ReadPageResponse.
    EnvelopeReceiver* pages;
    // OwnerRequest and OwnerAnswer.
    EnvelopeReceiver* owners;
    // ReadIndexRequest and ReadIndexResponse.
    EnvelopeReceiver* read_indexes;
    // PolicyReport without a purge floor.
    EnvelopeReceiver* policies;
    // PolicyReport with one.
    EnvelopeReceiver* purges;
    // CheckReport.
    EnvelopeReceiver* checks;
    // ChangesRequest and ChangesResponse.
    EnvelopeReceiver* changes;
    // ForwardedRequest and ForwardedResponse.
    EnvelopeReceiver* requests;
    // All other control messages.
    EnvelopeReceiver* control;
    // NotesRequest and NotesResponse.
    EnvelopeReceiver* notes = nullptr;
    // RedisWakeup.
    EnvelopeReceiver* wakeups = nullptr;
    // TrimRequest.
    EnvelopeReceiver* trims = nullptr;
  };

  // The arguments must outlive this object. Every envelope carries the last durable batch of `log`,
  // which lets peers detect a later rollback of this node's disk. Without `routes` it sends only
  // directly.
  PeerMessenger(PeerNetwork* network, AddressBook* addresses, const LogWriter* log,
                PeerRoutes* routes = nullptr)
      : network_(network), addresses_(addresses), log_(log), routes_(routes) {}

  void SetSelf(const PeerSelf& self);
  [[nodiscard]] PeerSelf self() const;
  // Cheaper than self(), which copies strings. Returns zero if the node belongs to no cluster.
  [[nodiscard]] NodeId node_id() const;

  // Starts receiving. The receivers must live until Stop has returned.
  void Start(const Receivers& receivers);
  // Stops receiving. No receiver is called after this returns.
  void Stop();

  // Fills in the header and sends to a member. Drops the envelope if its address is unknown.
  void Send(NodeId node_id, internal::v1::Envelope envelope);
  // Sends to whichever node listens at `address`.
  void SendTo(const std::string& address, internal::v1::Envelope envelope);
  void Reply(const internal::v1::Envelope& received, internal::v1::Envelope envelope);
  void SendRaft(NodeId node_id, std::vector<internal::v1::RaftMessage> messages) override;
  void SendSnapshot(NodeId node_id, internal::v1::SnapshotMessage message) override;
  void SendBarrier(NodeId node_id, internal::v1::BarrierMessage message) override;
  // Returns the state of the first link on the way. It is broken if the address is unknown.
  [[nodiscard]] PeerNetwork::LinkState LinkStateOf(NodeId node_id) const;

  [[nodiscard]] std::optional<std::vector<std::string>> AddressesOf(const std::string& address) {
    return network_->AddressesOf(address);
  }

  // May be null.
  [[nodiscard]] PeerRoutes* routes() const { return routes_; }

  // Handles one encoded envelope from the network. Safe for arbitrary input.
  void Receive(const std::string& bytes);
  // Counts envelopes dropped for any reason but a bad checksum.
  [[nodiscard]] uint64_t dropped() const;
  // Counts envelopes with a bad checksum.
  [[nodiscard]] uint64_t damaged() const;
  // Returns the bytes of the envelopes that were handed to the link to each member.
  [[nodiscard]] std::map<NodeId, uint64_t> sent_bytes() const;

 private:
  void SendFilled(NodeId node_id, const std::string& address, internal::v1::Envelope& envelope);
  // Fills in the header, and encodes the envelope.
  [[nodiscard]] std::string Seal(NodeId to, internal::v1::Envelope& envelope) const;
  // Returns the envelope if it is sound and admitted.
  [[nodiscard]] std::optional<internal::v1::Envelope> Open(const std::string& bytes);
  void SendRelayed(NodeId next, internal::v1::Relayed relayed);
  void SendOn(PeerConnection connection, NodeId node_id, const std::string& address,
              std::string bytes);
  void Deliver(internal::v1::Envelope envelope, bool is_direct);
  // Returns whether to deliver the envelope. Strips Raft messages that the sender may not send.
  [[nodiscard]] bool Admit(internal::v1::Envelope& envelope);
  [[nodiscard]] bool AdmitNonMember(internal::v1::Envelope& envelope, const PeerSelf& own);
  bool Drop(const internal::v1::Envelope& envelope, std::string_view reason);
  void DropDamaged(std::string_view bytes);

  PeerNetwork* const network_;
  AddressBook* const addresses_;
  const LogWriter* const log_;
  PeerRoutes* const routes_;
  Receivers receivers_{};  // constant after Start

  mutable Mutex mutex_;
  PeerSelf self_ ABSL_GUARDED_BY(mutex_);
  uint64_t dropped_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t damaged_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<NodeId, uint64_t> sent_bytes_ ABSL_GUARDED_BY(mutex_);
  // Senders and reasons that are in the log already; bounded.
  std::set<std::string> logged_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PEERS_PEER_MESSENGER_H_
