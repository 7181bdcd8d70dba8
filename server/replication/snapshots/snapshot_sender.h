#ifndef SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_SENDER_H_
#define SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_SENDER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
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

// Sends the node's snapshots. It offers a stream, then sends the chunks that the receiver requests,
// and keeps each until it is acknowledged. A dead receiver pins a snapshot of the store for 30 s.
// At most `snapshots_max` streams are open while the rest wait, and they take turns at one rate
// limit.
//
// On a LAN a stream has one chunk in flight. On a long link it has a window that follows the delay
// of the acknowledgements, because clients' requests wait behind chunks on the same connection.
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
  // Limits the chunks in flight beyond each stream's first, in all streams. More could fill a
  // relay's queue when the link slows down, and the relay would then drop Raft's messages too.
  static constexpr size_t kAheadMax = 24;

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
  struct SentChunk {
    internal::v1::SnapshotChunk chunk{};
    MonotonicTime first_sent{};
    size_t in_flight = 0;  // in its stream at that time, including itself
    uint64_t serial = 0;   // `serial_` when it was last sent
  };
  struct Stream {
    SnapshotRoute route;
    NodeId node{};
    bool offered = false;  // counts towards `snapshots_max`
    MonotonicTime offered_at{};
    uint32_t silent_ticks = 0;         // since the first offer or the last request
    MonotonicTime not_before{};        // set when the receiver was busy
    std::shared_ptr<void> log_hold{};  // taken before the reader is opened
    std::unique_ptr<SnapshotReader> reader{};
    uint64_t acknowledged = 0;  // the number of the first chunk in flight
    std::deque<SentChunk> in_flight{};
    size_t window = 1;   // how many chunks the link holds
    size_t ahead = 0;    // the last SnapshotRequest.ahead
    uint64_t probe = 0;  // the highest echoed
    bool has_sent_last = false;
    bool awaits_turn = false;
  };
  using Streams = std::map<uint64_t, Stream>;

  void OnTick();
  void EndWaitingStreams(NodeId node);
  void OfferWaitingStreams(MonotonicTime now);
  void SendOffer(uint64_t id, Stream& stream, MonotonicTime now);
  void OnChunkRequest(Streams::iterator found, const internal::v1::SnapshotRequest& request);
  // Drops the chunks before `number`, and adapts the window.
  void Acknowledge(Stream& stream, uint64_t number);
  // Sends the first chunk in flight again if it is lost, or a probe to find that out.
  void Recover(uint64_t id, Stream& stream, bool is_retry);
  [[nodiscard]] bool MaySend(const Stream& stream) const;
  void AwaitTurn(uint64_t id, Stream& stream);
  // Sends at most one chunk, so that the loop's other work runs in between.
  void ServeTurn();
  void SendNext(Streams::iterator found);
  // Returns a handle that counts in GroupSlot::snapshots_open while it lives.
  [[nodiscard]] std::shared_ptr<void> HoldLog(GroupId group) const;
  // Opens the reader for the first chunk.
  absl::StatusOr<SnapshotReader::Chunk> ReadNext(Stream& stream);
  void Send(uint64_t id, const Stream& stream, SentChunk& sent);
  void SendEnd(NodeId node, const internal::v1::SnapshotMessage& about, std::string reason);
  void End(Streams::iterator stream, std::optional<raft::LogIndex> index);

  HostContext* const context_;
  const std::function<void(MonotonicTime, Task)> later_;
  const Ended ended_;
  Streams streams_;
  uint64_t last_id_ = 0;
  uint64_t serial_ = 0;         // counts the chunks sent
  std::deque<uint64_t> turns_;  // streams that wait for the rate limit; some may have ended
  bool is_turn_scheduled_ = false;
  bool ticking_ = false;
  ByteRate rate_;  // shared by all streams
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_SENDER_H_
