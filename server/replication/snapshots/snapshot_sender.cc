#include "server/replication/snapshots/snapshot_sender.h"

#include <algorithm>
#include <atomic>
#include <set>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/runtime/log.h"
#include "server/runtime/round_trips.h"
#include "server/storage/data_store.h"

namespace quorate {
namespace {

constexpr Duration kBusyPause = std::chrono::seconds(1);
// A live receiver retries twice within this many ticks.
constexpr uint32_t kReofferAfterTicks = 5;

}  // namespace

void SnapshotSender::Offer(const SnapshotRoute& route, NodeId node) {
  const auto same = [&](const auto& entry) {
    const SnapshotRoute& other = entry.second.route;
    return other.group == route.group && other.to == route.to;
  };
  const auto found = std::find_if(streams_.begin(), streams_.end(), same);
  if (found != streams_.end()) {
    if (found->second.route.leader_term == route.leader_term) {
      return;
    }
    streams_.erase(found);
  }
  // Avoid the ids used before a restart, which receivers may still request.
  if (last_id_ == 0) {
    last_id_ = context_->runtime.seed;
  }
  streams_[++last_id_] = {.route = route, .node = node};
  OfferWaitingStreams(context_->Now());
  if (!std::exchange(ticking_, true)) {
    later_(context_->Now() + kTickInterval, [this] { OnTick(); });
  }
}

void SnapshotSender::Withdraw(GroupId group) {
  std::erase_if(streams_, [&](const auto& entry) { return entry.second.route.group == group; });
  OfferWaitingStreams(context_->Now());
}

void SnapshotSender::OnTick() {
  const MonotonicTime now = context_->Now();
  std::set<NodeId> silent;
  for (auto stream = streams_.begin(); stream != streams_.end();) {
    const auto current = stream++;
    Stream& each = current->second;
    if (!each.offered) {
      continue;
    }
    if (++each.silent_ticks > kSilentTicksMax) {
      LogInfo("snapshot/given_up",
              {{"group", each.route.group.value()}, {"node", each.node.value()}});
      silent.insert(each.node);
      End(current, std::nullopt);
    } else if ((each.reader == nullptr ||
                (!each.awaits_turn && each.silent_ticks >= kReofferAfterTicks)) &&
               now - each.offered_at >= kOfferInterval) {
      // A restarted receiver answers by requesting the first chunk. That ends this stream, and the
      // group starts another.
      SendOffer(current->first, each, now);
    }
  }
  for (const NodeId node : silent) {
    EndWaitingStreams(node);
  }
  OfferWaitingStreams(now);
  ticking_ = !streams_.empty();
  if (ticking_) {
    later_(now + kTickInterval, [this] { OnTick(); });
  }
}

// Otherwise a dead node's other streams would each take as long, and delay those to live nodes.
void SnapshotSender::EndWaitingStreams(NodeId node) {
  uint64_t ended = 0;
  for (auto stream = streams_.begin(); stream != streams_.end();) {
    if (const auto each = stream++; each->second.node == node && each->second.reader == nullptr) {
      End(each, std::nullopt);
      ++ended;
    }
  }
  if (ended > 0) {
    LogInfo("snapshot/waiting_given_up", {{"node", node.value()}, {"snapshots", ended}});
  }
}

void SnapshotSender::OfferWaitingStreams(MonotonicTime now) {
  size_t taken = static_cast<size_t>(std::count_if(
      streams_.begin(), streams_.end(), [](const auto& entry) { return entry.second.offered; }));
  // A new region's read replicas all want a snapshot at once, and must not delay a voter's rebuild.
  auto for_read_replicas =
      static_cast<int64_t>(std::max<size_t>(1, context_->options.snapshots_max / 2)) -
      std::ranges::count_if(streams_, [](const auto& entry) {
        return entry.second.offered && entry.second.route.to_read_replica;
      });
  for (auto& [id, stream] : streams_) {
    if (taken >= context_->options.snapshots_max) {
      return;
    }
    if (stream.offered || now < stream.not_before ||
        (stream.route.to_read_replica && --for_read_replicas < 0)) {
      continue;
    }
    stream.offered = true;
    stream.silent_ticks = 0;
    SendOffer(id, stream, now);
    ++taken;
  }
}

void SnapshotSender::SendOffer(uint64_t id, Stream& stream, MonotonicTime now) {
  stream.offered_at = now;
  internal::v1::SnapshotMessage message = SnapshotHead(stream.route, id);
  message.mutable_offer()->set_leader_term(stream.route.leader_term.value());
  context_->transport->SendSnapshot(stream.node, std::move(message));
}

void SnapshotSender::OnMessage(NodeId from_node, const internal::v1::SnapshotMessage& message) {
  const auto stream = streams_.find(message.stream());
  if (stream == streams_.end() || stream->second.node != from_node || !stream->second.offered ||
      stream->second.route.to.value() != message.to()) {
    if (message.has_request()) {
      SendEnd(from_node, message, "no such stream");
    }
    return;
  }
  if (message.has_request()) {
    OnChunkRequest(stream, message.request());
  } else if (message.end().complete() && stream->second.has_sent_last) {
    context_->metrics.snapshots_sent.Add();
    End(stream, stream->second.reader->applied_index());
    OfferWaitingStreams(context_->Now());
  } else if (message.end().busy()) {
    Stream& waiting = stream->second;
    // Start over later, so that a busy receiver pins neither the snapshot nor the log.
    waiting = {
        .route = waiting.route, .node = waiting.node, .not_before = context_->Now() + kBusyPause};
    OfferWaitingStreams(context_->Now());
  } else {
    LogInfo("snapshot/refused", {{"group", stream->second.route.group.value()},
                                 {"node", from_node.value()},
                                 {"why", message.end().reason()}});
    End(stream, std::nullopt);
    OfferWaitingStreams(context_->Now());
  }
}

void SnapshotSender::OnChunkRequest(Streams::iterator found,
                                    const internal::v1::SnapshotRequest& request) {
  Stream& stream = found->second;
  const uint64_t number = request.number();
  const uint64_t number_max =
      stream.acknowledged + stream.in_flight.size() - (stream.has_sent_last ? 1 : 0);
  if (number < stream.acknowledged && stream.silent_ticks < kReofferAfterTicks) {
    return;  // it was overtaken; after a silence, the receiver has started over instead
  }
  if (number < stream.acknowledged || number > number_max) {
    SendEnd(stream.node, SnapshotHead(stream.route, found->first), "a chunk out of order");
    End(found, std::nullopt);
    return;
  }
  const bool is_retry = number == stream.acknowledged && request.probe() <= stream.probe;
  stream.silent_ticks = 0;
  stream.ahead = request.ahead();
  stream.probe = std::max(stream.probe, request.probe());
  Acknowledge(stream, number);
  Recover(found->first, stream, is_retry);
  AwaitTurn(found->first, stream);
  if (!is_turn_scheduled_) {
    ServeTurn();
  }
}

void SnapshotSender::Acknowledge(Stream& stream, uint64_t number) {
  const Duration round_trip = context_->round_trips->To(stream.node);
  for (; stream.acknowledged < number; ++stream.acknowledged) {
    const SentChunk& sent = stream.in_flight.front();
    // The link has delivered that many chunks in this time. Allow what it delivers in one and a
    // half round trips: the window then grows until chunks queue for half a round trip. With fewer
    // than two the link would idle, and TCP would never raise a low estimate of its speed.
    const Duration took = std::max({context_->Now() - sent.first_sent, round_trip, Duration(1)});
    stream.window =
        2 + static_cast<size_t>(round_trip * static_cast<int64_t>(sent.in_flight) * 3 / (2 * took));
    stream.in_flight.pop_front();
  }
}

void SnapshotSender::Recover(uint64_t id, Stream& stream, bool is_retry) {
  if (stream.in_flight.empty()) {
    return;
  }
  SentChunk& first = stream.in_flight.front();
  if (first.serial <= stream.probe) {
    rate_.Spend(first.chunk.content().size(), context_->Now());
    Send(id, stream, first);
  } else if (is_retry && stream.ahead == 0) {
    Send(id, stream, first);  // the receiver may be too old for probes
  } else if (is_retry) {
    // On a link that has become slow, a copy for each retry would pile up behind the window.
    internal::v1::SnapshotMessage message = SnapshotHead(stream.route, id);
    message.set_probe(serial_);
    context_->transport->SendSnapshot(stream.node, std::move(message));
  }
}

bool SnapshotSender::MaySend(const Stream& stream) const {
  if (stream.has_sent_last ||
      stream.in_flight.size() >= std::min(stream.window, 1 + stream.ahead)) {
    return false;
  }
  size_t ahead = 0;
  for (const auto& [id, each] : streams_) {
    ahead += each.in_flight.empty() ? 0 : each.in_flight.size() - 1;
  }
  return stream.in_flight.empty() || ahead < kAheadMax;
}

void SnapshotSender::AwaitTurn(uint64_t id, Stream& stream) {
  if (MaySend(stream) && !std::exchange(stream.awaits_turn, true)) {
    turns_.push_back(id);
  }
}

void SnapshotSender::ServeTurn() {
  if (!turns_.empty() && context_->Now() >= rate_.free_at()) {
    const auto found = streams_.find(turns_.front());
    turns_.pop_front();
    if (found != streams_.end() && std::exchange(found->second.awaits_turn, false) &&
        MaySend(found->second)) {
      SendNext(found);
    }
  }
  is_turn_scheduled_ = !turns_.empty();
  if (is_turn_scheduled_) {
    later_(std::max(context_->Now(), rate_.free_at()), [this] { ServeTurn(); });
  }
}

void SnapshotSender::SendNext(Streams::iterator found) {
  const uint64_t id = found->first;
  Stream& stream = found->second;
  const MonotonicTime now = context_->Now();
  auto read = ReadNext(stream);
  if (!read.ok()) {
    LogError("snapshot/not_read", {{"group", stream.route.group.value()},
                                   {"error", std::string(read.status().message())}});
    context_->damaged.AddIfDamage(stream.route.group, {.replica = stream.route.from},
                                  read.status());
    SendEnd(stream.node, SnapshotHead(stream.route, id), "the leader cannot read its data");
    End(found, std::nullopt);
    return;
  }
  rate_.Spend(read->content.size(), now);
  internal::v1::SnapshotChunk chunk;
  chunk.set_number(stream.acknowledged + stream.in_flight.size());
  chunk.set_checksum(ChunkChecksum(read->content));
  chunk.set_content(std::move(read->content));
  chunk.set_last(read->last);
  chunk.set_stream_checksum(read->stream_checksum);
  stream.has_sent_last = read->last;
  stream.in_flight.push_back({.chunk = std::move(chunk),
                              .first_sent = context_->Now(),
                              .in_flight = stream.in_flight.size() + 1});
  Send(id, stream, stream.in_flight.back());
  AwaitTurn(id, stream);
}

std::shared_ptr<void> SnapshotSender::HoldLog(GroupId group) const {
  std::atomic<uint32_t>& open = context_->directory.FindOrMake(group)->snapshots_open;
  ++open;
  return {&open, [](std::atomic<uint32_t>* held) { --*held; }};
}

absl::StatusOr<SnapshotReader::Chunk> SnapshotSender::ReadNext(Stream& stream) {
  if (stream.reader == nullptr) {
    // Pin the log first, since the receiver needs the entries after the snapshot. A worker that saw
    // no hold checked earlier, so the snapshot covers all that it truncates (Group::TruncateLog).
    stream.log_hold = HoldLog(stream.route.group);
    ASSIGN_OR_RETURN(stream.reader, context_->data->ReadReplica(stream.route.from));
  }
  return stream.reader->Next();
}

void SnapshotSender::Send(uint64_t id, const Stream& stream, SentChunk& sent) {
  sent.serial = ++serial_;
  internal::v1::SnapshotMessage message = SnapshotHead(stream.route, id);
  *message.mutable_chunk() = sent.chunk;
  context_->metrics.snapshot_bytes_sent.Add(sent.chunk.content().size());
  context_->transport->SendSnapshot(stream.node, std::move(message));
}

void SnapshotSender::SendEnd(NodeId node, const internal::v1::SnapshotMessage& about,
                             std::string reason) {
  context_->transport->SendSnapshot(node, SnapshotEndOf(about, std::move(reason)));
}

void SnapshotSender::End(Streams::iterator stream, std::optional<raft::LogIndex> index) {
  const SnapshotRoute route = stream->second.route;
  std::shared_ptr<void> log_hold = std::move(stream->second.log_hold);
  streams_.erase(stream);
  ended_(route, index, std::move(log_hold));
}

}  // namespace quorate
