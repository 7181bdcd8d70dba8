#ifndef SERVER_REDIS_STREAMS_STREAM_H_
#define SERVER_REDIS_STREAMS_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/redis/collections/collection.h"
#include "server/redis/streams/stream_id.h"

namespace quorate::redis {

// A stream while one command uses it. Its elements map each packed id to the entry's fields. For
// its index, see ConsumerGroup. As in a Collection, nothing is written before Save.
class Stream {
 public:
  // Redis keeps this many entries in a node. Approximate trimming and XINFO act as if we did too.
  static constexpr uint64_t kNodeEntries = 100;

  // The key is the call's argument at `key_at`.
  static absl::StatusOr<Stream> Open(const Call& call, size_t key_at, Lookup lookup);
  void Save();

  [[nodiscard]] bool exists() const { return collection_.exists(); }
  [[nodiscard]] Tree& entries() { return collection_.elements(); }
  [[nodiscard]] Tree& index() { return collection_.index(); }

  // The id must be above `last_id`.
  absl::Status Append(StreamId id, Arguments fields);
  // Returns the packed fields.
  [[nodiscard]] std::optional<std::string> Find(StreamId id);
  // Returns 0-0 if there is no such entry.
  [[nodiscard]] StreamId IdAt(uint64_t rank);

  // Returns whether XDEL may have left a gap at or after the id.
  [[nodiscard]] bool HasGapFrom(StreamId id);
  // Returns how many entries were ever added up to the id, in the cases where Redis can tell.
  [[nodiscard]] std::optional<uint64_t> AddedThrough(StreamId id);

  // The wall clock may step back, so a stored time can be later than this.
  [[nodiscard]] int64_t NowMs() const;
  [[nodiscard]] int64_t MsSince(int64_t time_ms) const;

  // These are the collection's metadata.
  StreamId last_id;         // no entry is above it
  StreamId deleted_id_max;  // by XDEL
  uint64_t added = 0;       // at least the number of entries
  uint64_t last_group_number = 0;

 private:
  Stream(const Environment& environment, Collection collection);

  const Environment& environment_;
  Collection collection_;
};

// Returns the ranks of the keys that are `prefix` and then an id in the interval.
[[nodiscard]] Ranks RanksOfIds(Tree& tree, StreamInterval interval, const std::string& prefix = "");

}  // namespace quorate::redis

#endif  // SERVER_REDIS_STREAMS_STREAM_H_
