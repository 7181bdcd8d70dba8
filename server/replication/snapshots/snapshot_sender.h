#ifndef SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_SENDER_H_
#define SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_SENDER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "common/byte_rate.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/replication/host_context.h"
#include "server/replication/snapshots/snapshot_route.h"
#include "server/storage/replica_snapshot.h"

namespace quorate {

// Sends the node's snapshots. It offers a stream, then reads and sends one chunk per request from
// the receiver. It does not read ahead, and keeps only the last chunk. A dead receiver pins a
// snapshot of the store for 30 s. At most `snapshots_max` streams are open while the rest wait, and
// they share one rate limit.
//
// SnapshotExchange owns it and calls it on the background loop, inside its gate, until Close.
class SnapshotSender {
 public:
  // A stream is abandoned after this many ticks without a request. Counting ticks instead of time
  // keeps a local stall from looking like a silent receiver.
  static constexpr Duration kTickInterval = std::chrono::milliseconds(500);
  static constexpr uint32_t kSilentTicksMax = 60;
  // An offer is repeated at this interval until the first request. It is also repeated if the
  // receiver falls silent, since that may have restarted and forgotten the stream.
  static constexpr Duration kOfferInterval = std::chrono::seconds(1);

  // Reports the end of a stream. `index` is the snapshot's applied index, or unset if it was
  // abandoned. Keep `log_hold`, which pins the leader's log, until the group has been notified.
  using Ended = std::function<void(const SnapshotRoute& route, std::optional<raft::LogIndex> index,
                                   std::shared_ptr<void> log_hold)>;

  // `later` runs a task on the background loop, inside the gate.
  SnapshotSender(HostContext* context, std::function<void(MonotonicTime, Task)> later, Ended ended)
      : context_(context),
        later_(std::move(later)),
        ended_(std::move(ended)),
        rate_(context->options.snapshot_bytes_per_second) {}

  // Offers a snapshot to the follower on `node`, unless it already has a stream in this term.
  void Offer(const SnapshotRoute& route, NodeId node);
  // Drops the streams of a group that is no longer led here, without notifying anyone.
  void Withdraw(GroupId group);
  // Handles SnapshotRequest and SnapshotEnd.
  void OnMessage(NodeId from_node, const internal::v1::SnapshotMessage& message);
  void Close() { streams_.clear(); }

  [[nodiscard]] size_t streams() const { return streams_.size(); }

 private:
  struct Stream {
    SnapshotRoute route;
    NodeId node{};
    bool offered = false;  // counts towards `snapshots_max`
    MonotonicTime offered_at{};
    uint32_t silent_ticks = 0;         // since the first offer or the last request
    MonotonicTime not_before{};        // set when the receiver was busy
    std::shared_ptr<void> log_hold{};  // taken before the reader is opened
    std::unique_ptr<SnapshotReader> reader{};
    // The last chunk read, in case it is requested again.
    std::optional<internal::v1::SnapshotChunk> chunk{};
    bool reading = false;  // a request is waiting for the rate limit
  };
  using Streams = std::map<uint64_t, Stream>;

  void OnTick();
  void OfferWaitingStreams(MonotonicTime now);
  void SendOffer(uint64_t id, Stream& stream, MonotonicTime now);
  void OnChunkRequest(Streams::iterator stream, uint64_t number);
  void SendNext(uint64_t id);
  // Returns a handle that counts in GroupSlot::snapshots_open while it lives.
  [[nodiscard]] std::shared_ptr<void> HoldLog(GroupId group) const;
  // Opens the reader for the first chunk.
  absl::StatusOr<SnapshotReader::Chunk> ReadNext(Stream& stream);
  void Send(uint64_t id, const Stream& stream);
  void SendEnd(NodeId node, const internal::v1::SnapshotMessage& about, std::string reason);
  void End(Streams::iterator stream, std::optional<raft::LogIndex> index);

  HostContext* const context_;
  const std::function<void(MonotonicTime, Task)> later_;
  const Ended ended_;
  Streams streams_;
  uint64_t last_id_ = 0;
  bool ticking_ = false;
  ByteRate rate_;  // shared by all streams
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_SENDER_H_
