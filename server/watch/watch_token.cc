#include "server/watch/watch_token.h"

#include "proto/error_detail.h"
#include "server/storage/byte_codec.h"

namespace quorate {
namespace {

using internal::v1::WatchCursor;

constexpr uint64_t kTokenFormat = 1;
constexpr uint64_t kTokenFormatWithGeneration = 2;
constexpr uint64_t kTokenSeed = 0x7761746368;  // keeps other records from passing as tokens
constexpr size_t kNextKeyBytesMax = 4097;

absl::Status BadToken(const std::string& why) {
  return InvalidField("resume_token", why + "; start the watch again, without a token");
}

bool ReadCursor(ByteReader* reader, WatchCursor* cursor) {
  uint64_t phase = 0;
  uint64_t era = 0;
  uint64_t stamp = 0;
  std::string_view next_key;
  if (!reader->Read<1>(&phase) || !WatchCursor::Phase_IsValid(static_cast<int>(phase)) ||
      !reader->Read<3>(&era) || !reader->Read<8>(&stamp) ||
      (phase == WatchCursor::PHASE_PAGES && !reader->ReadLengthPrefixed(&next_key))) {
    return false;
  }
  cursor->set_phase(static_cast<WatchCursor::Phase>(phase));
  cursor->set_era(static_cast<uint32_t>(era));
  cursor->set_stamp(stamp);
  cursor->set_next_key(std::string(next_key));
  return next_key.size() <= kNextKeyBytesMax;
}

}  // namespace

uint64_t WatchBoundsHash(std::string_view cluster_id, const kv::v1::WatchRequest& request) {
  std::string bounds;
  AppendLengthPrefixed(&bounds, cluster_id);
  for (const std::string* part : {&request.header().keyspace(), &request.key(), &request.prefix(),
                                  &request.begin(), &request.end(), &request.routing_key()}) {
    AppendLengthPrefixed(&bounds, *part);
  }
  return XXH3_64bits(bounds.data(), bounds.size());
}

std::string EncodeWatchToken(const WatchToken& token) {
  std::string bytes;
  AppendBigEndian<1>(&bytes, token.generation == 0 ? kTokenFormat : kTokenFormatWithGeneration);
  AppendBigEndian<8>(&bytes, token.bounds_hash);
  AppendBigEndian<8>(&bytes, token.keyspace_id);
  AppendBigEndian<1>(&bytes, token.ready ? 1 : 0);
  AppendBigEndian<4>(&bytes, token.partitions);
  if (token.generation != 0) {
    AppendBigEndian<4>(&bytes, token.generation);
  }
  for (const WatchCursor& cursor : token.cursors) {
    AppendBigEndian<1>(&bytes, static_cast<uint64_t>(cursor.phase()));
    AppendBigEndian<3>(&bytes, cursor.era());
    AppendBigEndian<8>(&bytes, cursor.stamp());
    if (cursor.phase() == WatchCursor::PHASE_PAGES) {
      AppendLengthPrefixed(&bytes, cursor.next_key());
    }
  }
  AppendChecksum(&bytes, kTokenSeed);
  return bytes;
}

absl::StatusOr<WatchToken> DecodeWatchToken(std::string_view bytes) {
  constexpr size_t kCursorsMax = 4096;
  if (!CheckAndStripChecksum(&bytes, kTokenSeed)) {
    return BadToken("not a watch token, or damaged");
  }
  ByteReader reader(bytes);
  WatchToken token;
  uint64_t format = 0;
  uint64_t ready = 0;
  uint64_t partitions = 0;
  uint64_t generation = 0;
  bool sound = reader.Read<1>(&format) && reader.Read<8>(&token.bounds_hash) &&
               reader.Read<8>(&token.keyspace_id) && reader.Read<1>(&ready) &&
               reader.Read<4>(&partitions) &&
               (format == kTokenFormat ||
                (format == kTokenFormatWithGeneration && reader.Read<4>(&generation)));
  while (sound && !reader.rest().empty()) {
    sound =
        token.cursors.size() < kCursorsMax && ReadCursor(&reader, &token.cursors.emplace_back());
  }
  if (!sound) {
    return BadToken("made by another version");
  }
  token.ready = ready != 0;
  token.partitions = static_cast<uint32_t>(partitions);
  token.generation = static_cast<uint32_t>(generation);
  return token;
}

}  // namespace quorate
