// Envelopes out and in: fills heads, finds addresses, drops what is not for this node.
#ifndef SERVER_CLUSTER_PEERS_PEER_MESSENGER_H_
#define SERVER_CLUSTER_PEERS_PEER_MESSENGER_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/peers/address_book.h"
#include "server/replication/replica_transport.h"
#include "server/runtime/runtime.h"

namespace quorate {

class LogWriter;
class ReplicaHost;

// What every envelope says of its sender.
struct PeerSelf {
  std::string cluster_id;  // empty before the node belongs to one
  NodeId node_id{};
  std::string address;  // advertised
  std::string disk_id;
  uint64_t boot = 0;
  uint64_t nonce = 0;
};

// Takes envelopes of one kind. Called on the thread that received them: it must not block.
class EnvelopeReceiver {
 public:
  virtual ~EnvelopeReceiver() = default;
  virtual void OnEnvelope(internal::v1::Envelope envelope) = 0;
};

// Owned by the node; outlives its loops. Any thread.
//
// What arrives is dropped when it is not as it was sent or cannot be read, names another receiver,
// comes from an earlier life or a copy of its sender, or from another cluster; of the last only
// probes and the messages about joining pass, so that the two can tell each other. Reasons are
// logged once a sender.
class PeerMessenger : public ReplicaTransport {
 public:
  // Who gets what. Most of them send by this messenger, and so are made after it: Start makes them
  // known to it.
  struct Receivers {
    // Raft messages and parts of snapshots.
    ReplicaHost* replicas;
    // ReadPageRequest and ReadPageResponse.
    EnvelopeReceiver* pages;
    // OwnerRequest and OwnerAnswer.
    EnvelopeReceiver* owners;
    // ReadIndexQuestion and ReadIndexAnswer.
    EnvelopeReceiver* read_indexes;
    // PolicyReport without a purge floor.
    EnvelopeReceiver* policies;
    // PolicyReport with one.
    EnvelopeReceiver* purges;
    // CheckReport.
    EnvelopeReceiver* checks;
    // ChangesRequest and ChangesResponse.
    EnvelopeReceiver* changes;
    // PassedRequest and PassedAnswer.
    EnvelopeReceiver* requests;
    // All other control messages.
    EnvelopeReceiver* control;
  };

  // All outlive it. Peers are told what `log` has made durable: they hold it against a later life
  // of this node whose disk has less.
  PeerMessenger(PeerNetwork* network, AddressBook* addresses, const LogWriter* log)
      : network_(network), addresses_(addresses), log_(log) {}

  void SetSelf(const PeerSelf& self);
  [[nodiscard]] PeerSelf self() const;
  // Of self(), which copies strings; zero: the node belongs to no cluster.
  [[nodiscard]] NodeId node_id() const;

  // Takes envelopes from now on. The receivers live until Stop has returned.
  void Start(const Receivers& receivers);
  // Takes none any more; after it no receiver is called.
  void Stop();

  // To a node of the cluster; dropped when its address is unknown. Head fields are filled in.
  void Send(NodeId node_id, internal::v1::Envelope envelope);
  // To whoever listens there.
  void SendTo(const std::string& address, internal::v1::Envelope envelope);
  // To the sender of `received`.
  void Reply(const internal::v1::Envelope& received, internal::v1::Envelope envelope);
  void SendRaft(NodeId node_id, std::vector<internal::v1::RaftMessage> messages) override;
  void SendSnapshot(NodeId node_id, internal::v1::SnapshotMessage message) override;
  // Broken also where its address is unknown.
  [[nodiscard]] PeerNetwork::Way WayTo(NodeId node_id) const;

  // As PeerNetwork's.
  [[nodiscard]] std::optional<std::vector<std::string>> AddressesOf(const std::string& address) {
    return network_->AddressesOf(address);
  }

  // One envelope as it came from the network. Any bytes are safe.
  void Receive(const std::string& bytes);
  // Envelopes dropped since the start, damaged ones aside.
  [[nodiscard]] uint64_t dropped() const;
  // Those that were damaged on their way.
  [[nodiscard]] uint64_t damaged() const;

 private:
  void SendFilled(NodeId node_id, const std::string& address, internal::v1::Envelope& envelope);
  // Whether it may pass; strips what only members may send.
  [[nodiscard]] bool Admit(internal::v1::Envelope& envelope);
  [[nodiscard]] bool AdmitStranger(internal::v1::Envelope& envelope, const PeerSelf& own);
  bool Drop(const internal::v1::Envelope& envelope, std::string_view reason);
  void DropDamaged(std::string_view bytes);

  PeerNetwork* const network_;
  AddressBook* const addresses_;
  const LogWriter* const log_;
  Receivers receivers_{};  // constant after Start

  mutable Mutex mutex_;
  PeerSelf self_ ABSL_GUARDED_BY(mutex_);
  uint64_t dropped_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t damaged_ ABSL_GUARDED_BY(mutex_) = 0;
  // Senders and reasons that are in the log already; bounded.
  std::set<std::string> logged_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PEERS_PEER_MESSENGER_H_
