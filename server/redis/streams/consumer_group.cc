#include "server/redis/streams/consumer_group.h"

#include <algorithm>

#include "fmt/format.h"

namespace quorate::redis {
namespace {

std::string ConsumerGroupKey(std::string_view name) { return std::string(1, '\0').append(name); }

// The prefix must not end with 0xFF.
Ranks StreamIndexRanks(Tree& index, std::string prefix) {
  const uint64_t begin = index.RankOf(prefix);
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return {begin, std::max(begin, index.RankOf(prefix))};
}

// Leaves the prefix out of the keys. Unlike in Tree::Visit, the visitor may read the tree.
void VisitStreamIndex(Tree& index, const std::string& prefix, Tree::Visitor visit) {
  for (uint64_t rank = index.RankOf(prefix); const auto element = index.At(rank); ++rank) {
    const std::string_view key = element->key;
    if (!key.starts_with(prefix) || !visit(key.substr(prefix.size()), element->value)) {
      return;
    }
  }
}

PendingEntry UnpackPendingEntry(StreamId id, std::string_view packed) {
  Unpacker in(packed);
  return {id, std::string(in.Bytes()), static_cast<int64_t>(in.Number()), in.Number()};
}

}  // namespace

ConsumerGroup::ConsumerGroup(Stream* stream, std::string_view name)
    : stream_(stream), key_(ConsumerGroupKey(name)) {
  const std::string packed = index().Find(key_).value_or("");
  Unpacker in(packed);
  number_ = in.Number();
  last_id = StreamId::Unpack(in);
  if (const uint64_t read = in.Number(); read != 0) {
    entries_read = read - 1;
  }
}

absl::Status ConsumerGroup::CheckName(std::string_view name) {
  if (name.size() > kNameBytesMax) {
    return CommandError(fmt::format(
        "ERR group or consumer name exceeds maximum allowed size ({} bytes, at most {})",
        name.size(), kNameBytesMax));
  }
  return absl::OkStatus();
}

uint64_t ConsumerGroup::Count(Stream& stream) {
  return StreamIndexRanks(stream.index(), ConsumerGroupKey("")).end;
}

void ConsumerGroup::VisitAll(Stream& stream, absl::FunctionRef<bool(ConsumerGroup&)> visit) {
  VisitStreamIndex(stream.index(), ConsumerGroupKey(""),
                   [&](std::string_view name, std::string_view) {
                     ConsumerGroup group(&stream, name);
                     return visit(group);
                   });
}

std::string ConsumerGroup::Prefix(std::string_view kind) const {
  std::string prefix;
  PackNumber(number_, &prefix);
  return prefix.append(kind);
}

std::string ConsumerGroup::ConsumerKey(std::string_view consumer) const {
  return Prefix("c").append(consumer);
}

std::string ConsumerGroup::PendingPrefix(Owner owner) const {
  std::string prefix = Prefix(owner ? "o" : "p");
  if (owner) {
    PackBytes(*owner, &prefix);
  }
  return prefix;
}

void ConsumerGroup::Store() {
  if (!exists()) {
    number_ = ++stream_->last_group_number;
  }
  std::string packed = Prefix("") + last_id.Packed();
  PackNumber(entries_read ? *entries_read + 1 : 0, &packed);
  index().Put(key_, packed);
}

void ConsumerGroup::Destroy() {
  index().Erase(StreamIndexRanks(index(), Prefix("")));
  index().Remove(key_);
}

void ConsumerGroup::Advance(StreamId id) {
  entries_read =
      entries_read && !stream_->HasGapFrom(id) ? *entries_read + 1 : stream_->AddedThrough(id);
  last_id = id;
}

std::optional<uint64_t> ConsumerGroup::Lag() {
  const bool is_counted = stream_->added != 0 && entries_read && !stream_->HasGapFrom(last_id);
  const std::optional<uint64_t> read = is_counted ? entries_read : stream_->AddedThrough(last_id);
  return read ? stream_->added - *read : read;
}

bool ConsumerGroup::TouchConsumer(std::string_view consumer) {
  std::string seen;
  PackNumber(stream_->NowMs(), &seen);
  return !index().Put(ConsumerKey(consumer), seen);
}

bool ConsumerGroup::RemoveConsumer(std::string_view consumer) {
  const std::string owned = PendingPrefix(consumer);
  // What this removes sorts after the keys that it visits, so their ranks stay.
  VisitStreamIndex(index(), owned, [this](std::string_view id, std::string_view) {
    index().Remove(PendingPrefix().append(id));
    return true;
  });
  index().Erase(RanksOfIds(index(), {}, owned));
  return index().Remove(ConsumerKey(consumer)).has_value();
}

uint64_t ConsumerGroup::CountConsumers() {
  const Ranks ranks = StreamIndexRanks(index(), ConsumerKey(""));
  return ranks.end - ranks.begin;
}

void ConsumerGroup::VisitConsumers(absl::FunctionRef<bool(std::string_view, int64_t)> visit) {
  VisitStreamIndex(index(), ConsumerKey(""), [&](std::string_view consumer, std::string_view seen) {
    return visit(consumer, static_cast<int64_t>(Unpacker(seen).Number()));
  });
}

std::optional<PendingEntry> ConsumerGroup::FindPending(StreamId id) {
  const auto packed = index().Find(PendingPrefix() + id.Packed());
  return packed ? std::optional(UnpackPendingEntry(id, *packed)) : std::nullopt;
}

void ConsumerGroup::PutPending(const PendingEntry& entry) {
  const std::string id = entry.id.Packed();
  std::string packed;
  PackBytes(entry.consumer, &packed);
  PackNumber(entry.delivered_ms, &packed);
  PackNumber(entry.deliveries, &packed);
  if (const auto old = index().Put(PendingPrefix() + id, packed)) {
    const std::string_view owner = Unpacker(*old).Bytes();
    if (owner == entry.consumer) {
      return;
    }
    Disown(owner, entry.id);
  }
  index().Put(PendingPrefix(entry.consumer) + id, "");
}

void ConsumerGroup::Disown(std::string_view consumer, StreamId id) {
  index().Remove(PendingPrefix(consumer) + id.Packed());
  if (CountConsumers() > kIdleConsumersMax && CountPending(consumer) == 0) {
    index().Remove(ConsumerKey(consumer));
  }
}

bool ConsumerGroup::RemovePending(StreamId id) {
  const auto old = index().Remove(PendingPrefix() + id.Packed());
  if (old) {
    Disown(Unpacker(*old).Bytes(), id);
  }
  return old.has_value();
}

uint64_t ConsumerGroup::CountPending(Owner owner) {
  const Ranks ranks = RanksOfIds(index(), {}, PendingPrefix(owner));
  return ranks.end - ranks.begin;
}

StreamInterval ConsumerGroup::PendingInterval() {
  const auto id_at = [this](uint64_t rank) {
    return StreamId::OfKey(index().At(rank).value_or(Tree::Element()).key);
  };
  const Ranks ranks = RanksOfIds(index(), {}, PendingPrefix());
  return {id_at(ranks.begin), id_at(ranks.end - 1)};
}

void ConsumerGroup::VisitPending(Owner owner, StreamInterval interval,
                                 absl::FunctionRef<bool(const PendingEntry&)> visit) {
  const std::string prefix = PendingPrefix(owner);
  const std::string last = prefix + interval.last.Packed();
  std::string from = prefix + interval.first.Packed();
  while (const auto element = index().At(index().RankOf(from))) {
    if (element->key > last) {
      return;
    }
    const StreamId id = StreamId::OfKey(element->key);
    const auto entry = owner ? FindPending(id) : UnpackPendingEntry(id, element->value);
    if (!entry || !visit(*entry)) {
      return;
    }
    from = element->key + '\0';
  }
}

}  // namespace quorate::redis
