#ifndef SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_RECEIVER_H_
#define SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_RECEIVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/replication/host_context.h"
#include "server/replication/snapshots/snapshot_route.h"

namespace quorate {

// Pulls snapshots into files, and lets a distant sender send chunks ahead. It retries unanswered
// requests, so a stream survives a reconnect. Each group has at most one stream, from the newest
// leader that offered one. Duplicates and chunks from other streams change nothing.
//
// SnapshotExchange owns it and calls it on the background loop, inside its gate, until Close.
class SnapshotReceiver {
 public:
  // A chunk is requested again after kRetryInterval, up to kRequestsMax times. Counting requests
  // instead of time keeps a local disk stall from looking like a silent sender. The total matches
  // the sender's timeout, since its disk may be just as slow.
  static constexpr Duration kRetryInterval = std::chrono::seconds(1);
  static constexpr uint32_t kRequestsMax = 30;
  // Limits the chunks that are requested ahead, and those that wait behind a gap, in all streams.
  static constexpr size_t kAheadMax = 64;

  using Arrived = std::function<void(ArrivedSnapshot arrived)>;

  // `later` runs a task on the background loop, inside the gate.
  SnapshotReceiver(HostContext* context, std::function<void(MonotonicTime, Task)> later,
                   Arrived arrived)
      : context_(context), later_(std::move(later)), arrived_(std::move(arrived)) {}

  // The caller has checked that the replica is here and knows no newer leader.
  void OnOffer(NodeId from_node, const internal::v1::SnapshotMessage& message);
  // Handles SnapshotChunk, SnapshotEnd and probes.
  void OnMessage(NodeId from_node, const internal::v1::SnapshotMessage& message);
  void Forget(GroupId group) { incoming_.erase(group); }
  void Close() { incoming_.clear(); }

  [[nodiscard]] size_t streams() const { return incoming_.size(); }

 private:
  struct Incoming {
    SnapshotRoute route;
    uint64_t stream = 0;
    NodeId node{};
    std::shared_ptr<StagedSnapshot> staged;
    uint64_t next = 0;
    uint32_t requests = 0;  // for the next chunk
    MonotonicTime asked{};
    uint64_t probe = 0;                                       // the highest received
    std::map<uint64_t, internal::v1::SnapshotChunk> early{};  // by number; all after `next`
  };
  using AllIncoming = std::map<GroupId, Incoming>;

  void OnTick();
  void OnChunk(AllIncoming::iterator found, const internal::v1::SnapshotChunk& chunk);
  void KeepEarly(Incoming& incoming, const internal::v1::SnapshotChunk& chunk);
  // Writes the next chunk. Returns false if that has ended the stream.
  bool Stage(AllIncoming::iterator found, const internal::v1::SnapshotChunk& chunk);
  // Called after the last chunk.
  void Complete(AllIncoming::iterator found, uint64_t stream_checksum);
  void RequestChunk(Incoming& incoming);
  void SendRequest(const Incoming& incoming);
  void Refuse(NodeId node, const internal::v1::SnapshotMessage& about, bool busy,
              std::string reason);
  void GiveUp(AllIncoming::iterator found, const absl::Status& why);

  HostContext* const context_;
  const std::function<void(MonotonicTime, Task)> later_;
  const Arrived arrived_;
  AllIncoming incoming_;
  bool ticking_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_RECEIVER_H_
