#include "server/cluster/peers/peer_messenger.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <optional>
#include <utility>

#include "fmt/format.h"
#include "google/protobuf/unknown_field_set.h"
#include "proto/feature_level.h"
#include "server/cluster/peers/envelope_checksum.h"
#include "server/cluster/state/cluster_state.h"
#include "server/replication/replica_host.h"
#include "server/runtime/log.h"
#include "server/storage/log_writer.h"

namespace quorate {
namespace {

using internal::v1::Envelope;

constexpr size_t kLoggedSendersMax = 1000;
// Half of the queue at which a node refuses to forward its own requests (request_exchange.h).
constexpr size_t kRelayQueueBytesMax = size_t{8} << 20;

bool IsAboutJoining(const Envelope& envelope) {
  switch (envelope.control_case()) {
    case Envelope::kProbeRequest:
    case Envelope::kProbeResponse:
    case Envelope::kJoinRequest:
    case Envelope::kJoinResponse:
      return true;
    default:
      return false;
  }
}

// Only a heartbeat shows its sender's release. The few messages that may come before the first one
// do no harm, because a cluster with such a node serves nothing (state/upgrade_rule.h).
bool ShowsOlderRelease(const Envelope& envelope, uint32_t own_level) {
  const internal::v1::NodeHeartbeat& heartbeat = envelope.heartbeat();
  uint32_t level = heartbeat.feature_level();
  if (level == 0 && heartbeat.has_load()) {
    level = kFeatureLevelOldest;
  }
  return envelope.has_heartbeat() && level < LevelRequiredBy(own_level);
}

// A successor that is told to campaign must have received the last entries first.
bool KeepsLogOrder(const internal::v1::RaftMessage& message) {
  return message.has_append_request() || message.has_append_response() || message.has_timeout_now();
}

// Answers to reminders must not overtake the answers that they are about, so all messages of a kind
// share a connection.
PeerConnection ConnectionFor(const Envelope& envelope) {
  // An unknown node may get no heartbeats, and only their connection notices soon that it is dead.
  if (envelope.to_node() == 0 || envelope.has_heartbeat() || envelope.has_barrier() ||
      (!envelope.raft().empty() && !KeepsLogOrder(envelope.raft(0)))) {
    return PeerConnection::kControl;
  }
  switch (envelope.control_case()) {
    case Envelope::kSnapshot:
    case Envelope::kReadPageRequest:
    case Envelope::kReadPageResponse:
    case Envelope::kOwnerRequest:
    case Envelope::kOwnerAnswer:
    case Envelope::kChangesRequest:
    case Envelope::kChangesResponse:
    case Envelope::kForwardedRequest:
    case Envelope::kForwardedResponse:
    case Envelope::kNotesRequest:  // their round trips stand for those of reads
    case Envelope::kNotesResponse:
      return PeerConnection::kBulk;
    default:
      return PeerConnection::kMain;
  }
}

EnvelopeReceiver* ReceiverOf(const Envelope& envelope, const PeerMessenger::Receivers& receivers) {
  switch (envelope.control_case()) {
    case Envelope::kReadPageRequest:
    case Envelope::kReadPageResponse:
      return receivers.pages;
    case Envelope::kOwnerRequest:
    case Envelope::kOwnerAnswer:
      return receivers.owners;
    case Envelope::kReadIndexRequest:
    case Envelope::kReadIndexResponse:
      return receivers.read_indexes;
    case Envelope::kPolicyReport:
      return envelope.policy_report().purge_floor() == 0 ? receivers.policies : receivers.purges;
    case Envelope::kCheckReport:
      return receivers.checks;
    case Envelope::kChangesRequest:
    case Envelope::kChangesResponse:
      return receivers.changes;
    case Envelope::kForwardedRequest:
    case Envelope::kForwardedResponse:
      return receivers.requests;
    case Envelope::kNotesRequest:
    case Envelope::kNotesResponse:
      return receivers.notes;
    case Envelope::kRedisWakeup:
      return receivers.wakeups;
    case Envelope::kTrimRequest:
      return receivers.trims;
    default:
      return receivers.control;
  }
}

std::string EncodeWithChecksum(const Envelope& envelope) {
  std::string bytes;
  bytes.reserve(envelope.ByteSizeLong() + kEnvelopeChecksumBytes);
  envelope.AppendToString(&bytes);
  AppendEnvelopeChecksum(&bytes);
  return bytes;
}

// The address in a damaged envelope, which most likely is whole; empty when it cannot be found.
// Parsed without the schema, since protobuf complains about damaged text on standard error.
std::string SenderIn(std::string_view bytes) {
  const size_t size = bytes.size() - std::min(bytes.size(), kEnvelopeChecksumBytes);
  google::protobuf::UnknownFieldSet fields;
  if (!fields.ParseFromArray(bytes.data(), static_cast<int>(size))) {
    return "";
  }
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.number() == Envelope::kFromAddressFieldNumber &&
        field.type() == google::protobuf::UnknownField::TYPE_LENGTH_DELIMITED) {
      return field.length_delimited();
    }
  }
  return "";
}

}  // namespace

void PeerMessenger::SetSelf(const PeerSelf& self) {
  const MutexLock lock(&mutex_);
  self_ = self;
}

PeerSelf PeerMessenger::self() const {
  const MutexLock lock(&mutex_);
  return self_;
}

NodeId PeerMessenger::node_id() const {
  const MutexLock lock(&mutex_);
  return self_.node_id;
}

void PeerMessenger::Start(const Receivers& receivers) {
  receivers_ = receivers;
  network_->SetReceiver([this](const std::string& bytes) { Receive(bytes); });
}

void PeerMessenger::Stop() { network_->SetReceiver(nullptr); }

void PeerMessenger::Send(NodeId node_id, Envelope envelope) {
  const std::string address = addresses_->Resolve(node_id);
  if (!address.empty()) {
    SendFilled(node_id, address, envelope);
  }
}

void PeerMessenger::SendTo(const std::string& address, Envelope envelope) {
  SendFilled(NodeId(), address, envelope);
}

void PeerMessenger::Reply(const Envelope& received, Envelope envelope) {
  const NodeId sender(received.from_node());
  std::string address;
  if (!sender.IsZero() && received.cluster_id() == self().cluster_id) {
    address = addresses_->Resolve(sender);
  }
  SendFilled(address.empty() ? NodeId() : sender,
             address.empty() ? received.from_address() : address, envelope);
}

void PeerMessenger::SendRaft(NodeId node_id, std::vector<internal::v1::RaftMessage> messages) {
  Envelope appends;
  Envelope others;
  const auto ordered = static_cast<int>(std::ranges::count_if(messages, KeepsLogOrder));
  appends.mutable_raft()->Reserve(ordered);
  others.mutable_raft()->Reserve(static_cast<int>(messages.size()) - ordered);
  for (internal::v1::RaftMessage& message : messages) {
    Envelope& envelope = KeepsLogOrder(message) ? appends : others;
    *envelope.add_raft() = std::move(message);
  }
  for (Envelope* envelope : {&appends, &others}) {
    if (!envelope->raft().empty()) {
      Send(node_id, std::move(*envelope));
    }
  }
}

void PeerMessenger::SendSnapshot(NodeId node_id, internal::v1::SnapshotMessage message) {
  Envelope envelope;
  *envelope.mutable_snapshot() = std::move(message);
  Send(node_id, std::move(envelope));
}

void PeerMessenger::SendBarrier(NodeId node_id, internal::v1::BarrierMessage message) {
  Envelope envelope;
  *envelope.mutable_barrier() = std::move(message);
  Send(node_id, std::move(envelope));
}

PeerNetwork::LinkState PeerMessenger::LinkStateOf(NodeId node_id) const {
  const NodeId relay = routes_ == nullptr ? NodeId() : routes_->RelayTo(node_id);
  const std::string address = addresses_->Resolve(relay.IsZero() ? node_id : relay);
  return address.empty() ? PeerNetwork::LinkState{.broken = true} : network_->LinkStateOf(address);
}

std::string PeerMessenger::Seal(NodeId to, Envelope& envelope) const {
  {
    const MutexLock lock(&mutex_);
    envelope.set_cluster_id(self_.cluster_id);
    envelope.set_from_node(self_.node_id.value());
    envelope.set_from_address(self_.address);
    envelope.set_disk_id(self_.disk_id);
    envelope.set_boot(self_.boot);
    envelope.set_nonce(self_.nonce);
  }
  envelope.set_to_node(to.value());
  envelope.set_durable_batch(log_->DurableBatch());
  return EncodeWithChecksum(envelope);
}

void PeerMessenger::SendFilled(NodeId node_id, const std::string& address, Envelope& envelope) {
  if (address.empty()) {
    return;
  }
  std::string bytes = Seal(node_id, envelope);
  const PeerConnection connection = ConnectionFor(envelope);
  const bool is_heartbeat = envelope.has_heartbeat() && !node_id.IsZero();
  const NodeId relay = routes_ == nullptr ? NodeId()
                       : is_heartbeat
                           ? routes_->HeartbeatRelayTo(NodeId(envelope.from_node()), node_id)
                           : routes_->RelayTo(node_id);
  if (!relay.IsZero()) {
    internal::v1::Relayed relayed;
    relayed.set_to_node(node_id.value());
    relayed.set_envelope(bytes);
    relayed.set_connection(static_cast<uint32_t>(connection));
    SendRelayed(relay, std::move(relayed));
  }
  // Heartbeats keep trying the direct link, and so find out when it is mended.
  if (relay.IsZero() || is_heartbeat) {
    SendOn(connection, node_id, address, std::move(bytes));
  }
  if (is_heartbeat) {
    envelope.clear_heartbeat();
    network_->KeepConnected(address, /*marker=*/EncodeWithChecksum(envelope));
  }
}

void PeerMessenger::SendRelayed(NodeId next, internal::v1::Relayed relayed) {
  const std::string address = addresses_->Resolve(next);
  if (address.empty() || relayed.connection() > static_cast<uint32_t>(PeerConnection::kControl)) {
    return;
  }
  const auto connection = static_cast<PeerConnection>(relayed.connection());
  // The sender does not see the second link, and must not crowd out this node's own messages.
  if (NodeId(relayed.to_node()) == next && connection != PeerConnection::kControl &&
      network_->LinkStateOf(address).queued_bytes > kRelayQueueBytesMax) {
    return;
  }
  Envelope envelope;
  *envelope.mutable_relayed() = std::move(relayed);
  SendOn(connection, next, address, Seal(next, envelope));
}

void PeerMessenger::SendOn(PeerConnection connection, NodeId node_id, const std::string& address,
                           std::string bytes) {
  {
    const MutexLock lock(&mutex_);
    sent_bytes_[node_id] += bytes.size();
  }
  network_->SendOn(connection, address, std::move(bytes));
}

std::map<NodeId, uint64_t> PeerMessenger::sent_bytes() const {
  const MutexLock lock(&mutex_);
  return sent_bytes_;
}

std::optional<Envelope> PeerMessenger::Open(const std::string& bytes) {
  const std::optional<std::string_view> sealed = VerifyEnvelopeChecksum(bytes);
  if (!sealed) {
    DropDamaged(bytes);
    return std::nullopt;
  }
  Envelope envelope;
  if (!envelope.ParseFromArray(sealed->data(), static_cast<int>(sealed->size()))) {
    Drop(envelope, "it cannot be read");
    return std::nullopt;
  }
  return Admit(envelope) ? std::optional(std::move(envelope)) : std::nullopt;
}

void PeerMessenger::Receive(const std::string& bytes) {
  std::optional<Envelope> envelope = Open(bytes);
  if (!envelope) {
    return;
  }
  if (!envelope->has_relayed()) {
    Deliver(*std::move(envelope), /*is_direct=*/true);
  } else if (const NodeId to(envelope->relayed().to_node()); to != node_id()) {
    SendRelayed(to, std::move(*envelope->mutable_relayed()));
  } else if (auto inner = Open(envelope->relayed().envelope()); inner && !inner->has_relayed()) {
    Deliver(*std::move(inner), /*is_direct=*/false);
  }
}

void PeerMessenger::Deliver(Envelope envelope, bool is_direct) {
  // One that names no receiver came by another spelling of its address in --join. That connection
  // carries nothing else, and may work while the link is cut.
  if (envelope.has_heartbeat() && envelope.to_node() != 0 && routes_ != nullptr) {
    std::set<NodeId> hears;
    for (const uint64_t node : envelope.heartbeat().hears()) {
      hears.emplace(node);
    }
    routes_->OnHeartbeat(node_id(), NodeId(envelope.from_node()), is_direct, std::move(hears));
  }
  if (envelope.raft_size() > 0) {
    auto* raft = envelope.mutable_raft();
    receivers_.replicas->StepRaft(
        NodeId(envelope.from_node()),
        std::vector<internal::v1::RaftMessage>(std::make_move_iterator(raft->begin()),
                                               std::make_move_iterator(raft->end())));
    envelope.clear_raft();
  }
  if (envelope.has_snapshot()) {
    receivers_.replicas->StepSnapshot(NodeId(envelope.from_node()),
                                      std::move(*envelope.mutable_snapshot()));
  } else if (envelope.has_barrier()) {
    receivers_.replicas->StepBarrier(NodeId(envelope.from_node()), envelope.barrier());
  } else if (envelope.control_case() != Envelope::CONTROL_NOT_SET) {
    EnvelopeReceiver* const receiver = ReceiverOf(envelope, receivers_);
    receiver->OnEnvelope(std::move(envelope));
  }
}

bool PeerMessenger::Admit(Envelope& envelope) {
  const PeerSelf own = self();
  const bool is_marker =
      envelope.control_case() == Envelope::CONTROL_NOT_SET && envelope.raft().empty();
  if (envelope.to_node() != 0 && (is_marker || envelope.has_heartbeat())) {
    network_->NoteAddressee(NodeId(envelope.to_node()) == own.node_id &&
                            envelope.cluster_id() == own.cluster_id);
  }
  if (envelope.disk_id() == own.disk_id && envelope.nonce() == own.nonce) {
    return IsAboutJoining(envelope);  // from itself, by way of its own address in --join
  }
  if (envelope.to_node() != 0 && NodeId(envelope.to_node()) != own.node_id) {
    if (own.node_id.IsZero()) {
      return false;  // our id is not persisted yet, or the data directory was wiped
    }
    return Drop(envelope, fmt::format("it is for node {}", envelope.to_node()));
  }
  if (own.cluster_id.empty() || envelope.cluster_id() != own.cluster_id) {
    return AdmitNonMember(envelope, own);
  }
  if (envelope.from_node() == 0 || NodeId(envelope.from_node()) == own.node_id) {
    return Drop(envelope, fmt::format("its sender says it is node {}", envelope.from_node()));
  }
  const absl::Status admitted =
      addresses_->Admit({.node_id = NodeId(envelope.from_node()),
                         .disk_id = envelope.disk_id(),
                         .boot = envelope.boot(),
                         .nonce = envelope.nonce(),
                         .address = envelope.from_address(),
                         .durable_batch = envelope.durable_batch(),
                         .is_too_old = ShowsOlderRelease(envelope, own.feature_level)});
  if (admitted.ok()) {
    return true;
  }
  envelope.clear_raft();
  // A rolled-back node is ignored, but must learn of its rollback: a peer that remembers nothing
  // about it would accept its messages.
  if (absl::IsAborted(admitted) && envelope.has_start_request()) {
    return true;
  }
  Drop(envelope, std::string(admitted.message()));
  // A node that is too old learns why from the refusal of its announcement. Its heartbeats show
  // that it still runs.
  return absl::IsFailedPrecondition(admitted) &&
         (envelope.has_join_request() || envelope.has_heartbeat());
}

bool PeerMessenger::AdmitNonMember(Envelope& envelope, const PeerSelf& own) {
  envelope.clear_raft();
  if (IsAboutJoining(envelope)) {
    return true;
  }
  if (own.cluster_id.empty()) {
    return false;  // a member that knows this address from --join; nothing to complain about
  }
  return Drop(envelope, envelope.cluster_id().empty()
                            ? "its sender belongs to no cluster"
                            : fmt::format("its sender belongs to cluster {}, this node to {}",
                                          HexId(envelope.cluster_id()), HexId(own.cluster_id)));
}

bool PeerMessenger::Drop(const Envelope& envelope, std::string_view reason) {
  bool first = false;
  {
    const MutexLock lock(&mutex_);
    ++dropped_;
    first = logged_.size() < kLoggedSendersMax &&
            logged_.insert(fmt::format("{} {}", envelope.from_address(), reason)).second;
  }
  if (first) {
    LogWarning("peer_messenger/dropped", {{"from", envelope.from_address()}, {"reason", reason}});
  }
  return false;
}

void PeerMessenger::DropDamaged(std::string_view bytes) {
  uint64_t damaged = 0;
  {
    const MutexLock lock(&mutex_);
    damaged = ++damaged_;
  }
  // However many there are, the log gets few lines.
  if (!std::has_single_bit(damaged)) {
    return;
  }
  LogWarning("peer_messenger/damaged",
             {{"from", SenderIn(bytes)},
              {"reason", "its checksum is wrong: damaged on its way, or sent by another build"},
              {"count", damaged}});
}

uint64_t PeerMessenger::damaged() const {
  const MutexLock lock(&mutex_);
  return damaged_;
}

uint64_t PeerMessenger::dropped() const {
  const MutexLock lock(&mutex_);
  return dropped_;
}

}  // namespace quorate
