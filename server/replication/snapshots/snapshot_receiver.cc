#include "server/replication/snapshots/snapshot_receiver.h"

#include <utility>

#include "server/runtime/log.h"
#include "server/runtime/round_trips.h"
#include "server/storage/data_store.h"
#include "server/storage/replica_snapshot.h"

namespace quorate {
namespace {

constexpr Duration kArrivalsTick = std::chrono::milliseconds(500);

}  // namespace

void SnapshotReceiver::OnOffer(NodeId from_node, const internal::v1::SnapshotMessage& message) {
  const SnapshotRoute route{.group = GroupId(message.group_id()),
                            .from = ReplicaId(message.from()),
                            .to = ReplicaId(message.to()),
                            .leader_term = raft::Term(message.offer().leader_term())};
  if (const auto found = incoming_.find(route.group); found != incoming_.end()) {
    if (found->second.stream == message.stream() && found->second.route.from == route.from) {
      RequestChunk(found->second);  // the request was lost
      return;
    }
    if (found->second.route.leader_term > route.leader_term) {
      Refuse(from_node, message, false, "a newer leader's snapshot is on its way");
      return;
    }
    incoming_.erase(found);
  }
  if (incoming_.size() >= context_->options.snapshots_max) {
    Refuse(from_node, message, true, "too many snapshots are arriving");
    return;
  }
  if (context_->space != nullptr && !context_->space->CheckSnapshotFits(route.to, 0, 0).ok()) {
    Refuse(from_node, message, true, "the disk has no room for it");
    return;
  }
  auto staged = context_->data->StageSnapshot(route.to);
  if (!staged.ok()) {
    LogError("snapshot/not_staged",
             {{"group", route.group.value()}, {"error", std::string(staged.status().message())}});
    Refuse(from_node, message, false, "the receiver cannot write the snapshot to disk");
    return;
  }
  Incoming& incoming = incoming_[route.group] = {
      .route = route, .stream = message.stream(), .node = from_node, .staged = *std::move(staged)};
  RequestChunk(incoming);
  if (!std::exchange(ticking_, true)) {
    later_(context_->Now() + kArrivalsTick, [this] { OnTick(); });
  }
}

void SnapshotReceiver::OnTick() {
  const MonotonicTime now = context_->Now();
  for (auto found = incoming_.begin(); found != incoming_.end();) {
    Incoming& each = found->second;
    if (now - each.asked < kRetryInterval) {
      ++found;
    } else if (each.requests < kRequestsMax) {
      RequestChunk(each);
      ++found;
    } else {
      LogInfo("snapshot/sender_silent",
              {{"group", each.route.group.value()}, {"node", each.node.value()}});
      found = incoming_.erase(found);
    }
  }
  ticking_ = !incoming_.empty();
  if (ticking_) {
    later_(now + kArrivalsTick, [this] { OnTick(); });
  }
}

void SnapshotReceiver::OnMessage(NodeId from_node, const internal::v1::SnapshotMessage& message) {
  const auto found = incoming_.find(GroupId(message.group_id()));
  if (found == incoming_.end() || found->second.stream != message.stream() ||
      found->second.node != from_node || found->second.route.to.value() != message.to()) {
    context_->metrics.snapshot_chunks_stale.Add(message.has_chunk() ? 1 : 0);
    // An end is not answered with an end, or two nodes that know of no stream would never stop.
    if (message.has_chunk()) {
      Refuse(from_node, message, false, "not expected here");
    }
    return;
  }
  if (message.has_chunk()) {
    OnChunk(found, message.chunk());
  } else if (message.has_probe()) {
    if (message.probe() > found->second.probe) {
      found->second.probe = message.probe();
      SendRequest(found->second);
    }
  } else {
    LogInfo("snapshot/ended_by_sender",
            {{"group", message.group_id()}, {"why", message.end().reason()}});
    incoming_.erase(found);
  }
}

void SnapshotReceiver::OnChunk(AllIncoming::iterator found,
                               const internal::v1::SnapshotChunk& chunk) {
  Incoming& incoming = found->second;
  if (chunk.number() < incoming.next || incoming.early.contains(chunk.number())) {
    context_->metrics.snapshot_chunks_stale.Add();
    return;
  }
  if (chunk.checksum() != ChunkChecksum(chunk.content())) {  // asked for again in a moment
    LogWarning("snapshot/damaged_chunk",
               {{"group", incoming.route.group.value()}, {"node", incoming.node.value()}});
    return;
  }
  if (chunk.number() > incoming.next) {
    KeepEarly(incoming, chunk);
    return;
  }
  if (!Stage(found, chunk)) {
    return;
  }
  while (const auto early = incoming.early.extract(incoming.next)) {
    if (!Stage(found, early.mapped())) {
      return;
    }
  }
  RequestChunk(incoming);
}

void SnapshotReceiver::KeepEarly(Incoming& incoming, const internal::v1::SnapshotChunk& chunk) {
  size_t kept = 0;
  for (const auto& [group, each] : incoming_) {
    kept += each.early.size();
  }
  if (kept < kAheadMax) {  // otherwise it is requested again
    incoming.early.emplace(chunk.number(), chunk);
  }
}

bool SnapshotReceiver::Stage(AllIncoming::iterator found,
                             const internal::v1::SnapshotChunk& chunk) {
  Incoming& incoming = found->second;
  if (const absl::Status added = incoming.staged->Add(chunk.content()); !added.ok()) {
    GiveUp(found, added);
    return false;
  }
  ++incoming.next;
  if (std::exchange(incoming.requests, 0) > 1) {
    context_->metrics.snapshots_resumed.Add();
  }
  if (chunk.last()) {
    Complete(found, chunk.stream_checksum());
  }
  return !chunk.last();
}

void SnapshotReceiver::Complete(AllIncoming::iterator found, uint64_t stream_checksum) {
  Incoming& incoming = found->second;
  if (const absl::Status finished = incoming.staged->Finish(stream_checksum); !finished.ok()) {
    GiveUp(found, finished);
    return;
  }
  ArrivedSnapshot arrived{.route = incoming.route,
                          .stream = incoming.stream,
                          .node = incoming.node,
                          .staged = std::move(incoming.staged)};
  incoming_.erase(found);
  arrived_(std::move(arrived));
}

void SnapshotReceiver::RequestChunk(Incoming& incoming) {
  incoming.asked = context_->Now();
  ++incoming.requests;
  SendRequest(incoming);
}

void SnapshotReceiver::SendRequest(const Incoming& incoming) {
  internal::v1::SnapshotMessage message = SnapshotHead(incoming.route, incoming.stream);
  message.mutable_request()->set_number(incoming.next);
  message.mutable_request()->set_probe(incoming.probe);
  if (context_->round_trips->To(incoming.node) > Duration::zero()) {
    message.mutable_request()->set_ahead(static_cast<uint32_t>(kAheadMax / incoming_.size()));
  }
  context_->transport->SendSnapshot(incoming.node, std::move(message));
}

void SnapshotReceiver::Refuse(NodeId node, const internal::v1::SnapshotMessage& about, bool busy,
                              std::string reason) {
  internal::v1::SnapshotMessage message = SnapshotEndOf(about, std::move(reason));
  message.mutable_end()->set_busy(busy);
  context_->transport->SendSnapshot(node, std::move(message));
}

void SnapshotReceiver::GiveUp(AllIncoming::iterator found, const absl::Status& why) {
  LogError("snapshot/given_up", {{"group", found->second.route.group.value()},
                                 {"from_node", found->second.node.value()},
                                 {"error", std::string(why.message())}});
  Refuse(found->second.node, SnapshotHead(found->second.route, found->second.stream), false,
         std::string(why.message()));
  incoming_.erase(found);
}

}  // namespace quorate
