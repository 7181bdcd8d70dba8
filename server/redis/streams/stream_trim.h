#ifndef SERVER_REDIS_STREAMS_STREAM_TRIM_H_
#define SERVER_REDIS_STREAMS_STREAM_TRIM_H_

#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "server/redis/arguments.h"
#include "server/redis/streams/stream.h"

namespace quorate::redis {

// The options MAXLEN, MINID and LIMIT of one XADD or XTRIM.
class StreamTrim {
 public:
  // Takes such options from the front of `words`, and returns the rest.
  absl::StatusOr<Arguments> Parse(Arguments words);
  // Checks that the options go together.
  absl::Status Check(bool is_required) const;
  // Returns the entries to remove, if earlier runs of the command have removed so many.
  [[nodiscard]] Ranks Excess(Stream& stream, uint64_t removed = 0) const;

 private:
  [[nodiscard]] bool HasThreshold() const { return length_max_ || id_min_; }

  std::optional<uint64_t> length_max_;
  std::optional<StreamId> id_min_;
  std::optional<uint64_t> limit_;  // 0: none
  bool is_approximate_ = false;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_STREAMS_STREAM_TRIM_H_
