#ifndef SERVER_EXCHANGE_OPEN_SAMPLE_H_
#define SERVER_EXCHANGE_OPEN_SAMPLE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "internal/v1/peer.pb.h"
#include "kv/v1/receipt.pb.h"
#include "server/exchange/clock_offset.h"

namespace quorate {

// A sampled request whose replicas have not all reported yet. Its methods turn events into the
// times of its RequestSample, and never widen a bound. RequestSampler owns it, under its lock.
struct OpenSample {
  // Converts a time to what the sample stores, rounding down.
  [[nodiscard]] uint32_t MicrosAt(MonotonicTime time) const;
  // Adds the node as an extra one if it has no replica.
  kv::v1::ReplicaSample& ReplicaOn(NodeId node);
  // The node had the write at `now`, as its answer shows.
  void NoteStored(NodeId node, MonotonicTime now);
  // `clock` is that of the node.
  void TakeNote(NodeId node, const internal::v1::WriteNote& note, const ClockOffset& clock);

  kv::v1::RequestSample sample{};
  std::string keyspace{};
  uint64_t series = 0;  // stands for the keyspace's id and settings
  MonotonicTime begun{};
  std::optional<MonotonicTime> answered{};
  MonotonicTime next_poll{};
  internal::v1::NoteQuery query{};
  // The nodes that have more to report, each with its NoteQuery.group_id.
  std::map<NodeId, uint64_t> awaited{};
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_OPEN_SAMPLE_H_
