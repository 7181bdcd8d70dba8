#include "server/redis/streams/stream.h"

#include <algorithm>
#include <utility>

#include "common/status_macros.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {

Stream::Stream(const Environment& environment, Collection collection)
    : environment_(environment), collection_(std::move(collection)) {
  Unpacker in(collection_.metadata());
  last_id = StreamId::Unpack(in);
  deleted_id_max = StreamId::Unpack(in);
  added = in.Number();
  last_group_number = in.Number();
}

absl::StatusOr<Stream> Stream::Open(const Call& call, size_t key_at, Lookup lookup) {
  ASSIGN_OR_RETURN(Collection collection,
                   Collection::Open(UserKey(call, key_at), kStreamType, lookup));
  return Stream(call.environment, std::move(collection));
}

void Stream::Save() {
  std::string& metadata = collection_.metadata();
  metadata = last_id.Packed() + deleted_id_max.Packed();
  PackNumber(added, &metadata);
  PackNumber(last_group_number, &metadata);
  collection_.Save();
}

absl::Status Stream::Append(StreamId id, Arguments fields) {
  std::string packed;
  PackNumber(fields.size(), &packed);
  for (const std::string_view word : fields) {
    PackBytes(word, &packed);
  }
  // The lengths count too, or an entry could hold any number of empty fields.
  RETURN_IF_ERROR(collection_.CheckFits(packed.size()));
  entries().Put(id.Packed(), packed);
  last_id = id;
  ++added;
  return absl::OkStatus();
}

std::optional<std::string> Stream::Find(StreamId id) { return entries().Find(id.Packed()); }

StreamId Stream::IdAt(uint64_t rank) {
  StreamId id;
  entries().Visit({rank}, [&id](std::string_view key, std::string_view) {
    id = StreamId::OfKey(key);
    return false;
  });
  return id;
}

bool Stream::HasGapFrom(StreamId id) {
  return id <= deleted_id_max && !entries().empty() && IdAt(0) <= deleted_id_max;
}

std::optional<uint64_t> Stream::AddedThrough(StreamId id) {
  if (added == 0 || id == last_id || (id < last_id && entries().empty())) {
    return added;
  }
  const StreamId first = IdAt(0);
  if (id > first || deleted_id_max >= first) {
    return std::nullopt;
  }
  return added - entries().size() + (id == first ? 1 : 0);
}

int64_t Stream::NowMs() const { return std::max<int64_t>(environment_.wall_us / 1000, 0); }

int64_t Stream::MsSince(int64_t time_ms) const { return std::max<int64_t>(NowMs() - time_ms, 0); }

Ranks RanksOfIds(Tree& tree, StreamInterval interval, const std::string& prefix) {
  const uint64_t begin = tree.RankOf(prefix + interval.first.Packed());
  return {begin, std::max(begin, tree.RankOf(prefix + interval.last.Packed() + '\0'))};
}

}  // namespace quorate::redis
