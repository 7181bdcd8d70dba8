#ifndef SERVER_REDIS_STREAMS_STREAM_ID_H_
#define SERVER_REDIS_STREAMS_STREAM_ID_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/redis/packing.h"

namespace quorate::redis {

// The id of a stream's entry. No entry has 0-0.
struct StreamId {
  static constexpr size_t kPackedBytes = 16;

  [[nodiscard]] static StreamId Unpack(Unpacker& in) { return {in.Ordered(), in.Ordered()}; }
  // Returns the id with which a tree's key ends.
  [[nodiscard]] static StreamId OfKey(std::string_view key);
  // Packed ids sort as the ids do.
  [[nodiscard]] std::string Packed() const;
  [[nodiscard]] std::string Text() const;
  // These wrap around.
  [[nodiscard]] StreamId Next() const {
    return {sequence == UINT64_MAX ? ms + 1 : ms, sequence + 1};
  }
  [[nodiscard]] StreamId Previous() const { return {sequence == 0 ? ms - 1 : ms, sequence - 1}; }

  auto operator<=>(const StreamId&) const = default;

  uint64_t ms = 0;
  uint64_t sequence = 0;
};
inline constexpr StreamId kStreamIdMax{UINT64_MAX, UINT64_MAX};

// Both ends are included.
struct StreamInterval {
  [[nodiscard]] static StreamInterval After(StreamId id) {
    return id == kStreamIdMax ? StreamInterval{id, {}} : StreamInterval{id.Next()};
  }

  StreamId first{};
  StreamId last = kStreamIdMax;
};

// Accepts "5-1" and "5".
absl::StatusOr<StreamId> ParseStreamId(std::string_view text, uint64_t missing_sequence = 0);
// Also accepts "-" and "+".
absl::StatusOr<StreamId> ParseStreamBound(std::string_view text, uint64_t missing_sequence = 0);
// Also accepts "(5-1", which leaves that id out.
absl::StatusOr<StreamInterval> ParseStreamInterval(std::string_view first, std::string_view last);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_STREAMS_STREAM_ID_H_
