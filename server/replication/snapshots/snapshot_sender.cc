#include "server/replication/snapshots/snapshot_sender.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/runtime/log.h"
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
  for (auto stream = streams_.begin(); stream != streams_.end();) {
    const auto current = stream++;
    Stream& each = current->second;
    if (!each.offered) {
      continue;
    }
    if (++each.silent_ticks > kSilentTicksMax) {
      LogInfo("snapshot/given_up",
              {{"group", each.route.group.value()}, {"node", each.node.value()}});
      End(current, std::nullopt);
    } else if ((each.reader == nullptr ||
                (!each.reading && each.silent_ticks >= kReofferAfterTicks)) &&
               now - each.offered_at >= kOfferInterval) {
      // A restarted receiver answers by requesting the first chunk. That ends this stream, and the
      // group starts another.
      SendOffer(current->first, each, now);
    }
  }
  OfferWaitingStreams(now);
  ticking_ = !streams_.empty();
  if (ticking_) {
    later_(now + kTickInterval, [this] { OnTick(); });
  }
}

void SnapshotSender::OfferWaitingStreams(MonotonicTime now) {
  size_t taken = static_cast<size_t>(std::count_if(
      streams_.begin(), streams_.end(), [](const auto& entry) { return entry.second.offered; }));
  for (auto& [id, stream] : streams_) {
    if (taken >= context_->options.snapshots_max) {
      return;
    }
    if (stream.offered || now < stream.not_before) {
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
    OnChunkRequest(stream, message.request().number());
  } else if (message.end().complete() && stream->second.chunk && stream->second.chunk->last()) {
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

void SnapshotSender::OnChunkRequest(Streams::iterator found, uint64_t number) {
  Stream& stream = found->second;
  stream.silent_ticks = 0;
  if (stream.chunk && number == stream.chunk->number()) {
    Send(found->first, stream);
    return;
  }
  const uint64_t next = stream.chunk ? stream.chunk->number() + 1 : 0;
  if (number != next || (stream.chunk && stream.chunk->last())) {
    SendEnd(stream.node, SnapshotHead(stream.route, found->first), "a chunk out of order");
    End(found, std::nullopt);
    return;
  }
  // Ignore a retry while the first request is waiting for the rate limit.
  if (std::exchange(stream.reading, true)) {
    return;
  }
  if (context_->Now() >= rate_.free_at()) {
    SendNext(found->first);
  } else {
    later_(rate_.free_at(), [this, id = found->first] { SendNext(id); });
  }
}

void SnapshotSender::SendNext(uint64_t id) {
  const auto found = streams_.find(id);
  if (found == streams_.end() || !found->second.reading) {
    return;
  }
  Stream& stream = found->second;
  const MonotonicTime now = context_->Now();
  if (now < rate_.free_at()) {  // another stream was first
    later_(rate_.free_at(), [this, id] { SendNext(id); });
    return;
  }
  stream.reading = false;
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
  chunk.set_number(stream.chunk ? stream.chunk->number() + 1 : 0);
  chunk.set_checksum(ChunkChecksum(read->content));
  chunk.set_content(std::move(read->content));
  chunk.set_last(read->last);
  chunk.set_stream_checksum(read->stream_checksum);
  stream.chunk = std::move(chunk);
  Send(id, stream);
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

void SnapshotSender::Send(uint64_t id, const Stream& stream) {
  internal::v1::SnapshotMessage message = SnapshotHead(stream.route, id);
  *message.mutable_chunk() = *stream.chunk;
  context_->metrics.snapshot_bytes_sent.Add(stream.chunk->content().size());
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
