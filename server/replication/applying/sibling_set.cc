#include "server/replication/applying/sibling_set.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "absl/numeric/int128.h"
#include "xxhash.h"

namespace quorate {
namespace {

bool IsSeen(const SeenWrites& seen, const SiblingSet::Value& value) {
  const auto found = seen.find(value.owner);
  return found != seen.end() && value.stamp <= found->second;
}

void Raise(SeenWrites* seen, uint64_t owner, uint64_t stamp) {
  uint64_t& highest = (*seen)[owner];
  highest = std::max(highest, stamp);
}

bool IsEarlierDot(const SiblingSet::Value& a, const SiblingSet::Value& b) {
  return std::pair(a.owner, a.stamp) < std::pair(b.owner, b.stamp);
}

}  // namespace

SeenWrites SeenIn(const DotFields& dots) {
  SeenWrites seen;
  for (const internal::v1::Dot& dot : dots) {
    Raise(&seen, dot.owner(), dot.stamp());
  }
  return seen;
}

void StoreSeen(const SeenWrites& seen, DotFields* dots) {
  for (const auto& [owner, stamp] : seen) {
    internal::v1::Dot& dot = *dots->Add();
    dot.set_owner(owner);
    dot.set_stamp(stamp);
  }
}

absl::StatusOr<SiblingSet> SiblingSet::FromRecord(std::string_view record) {
  internal::v1::SiblingRecord decoded;
  if (!decoded.ParseFromArray(record.data(), static_cast<int>(record.size()))) {
    return absl::DataLossError("damaged record of siblings");
  }
  SiblingSet set;
  set.seen_ = SeenIn(decoded.seen());
  for (internal::v1::SiblingRecord::Value& value : *decoded.mutable_values()) {
    set.values_.push_back({.owner = value.dot().owner(),
                           .stamp = value.dot().stamp(),
                           .value = std::move(*value.mutable_value())});
  }
  return set;
}

std::string SiblingSet::ToRecord() const {
  internal::v1::SiblingRecord record;
  StoreSeen(seen_, record.mutable_seen());
  for (const Value& value : values_) {
    internal::v1::SiblingRecord::Value& stored = *record.add_values();
    stored.mutable_dot()->set_owner(value.owner);
    stored.mutable_dot()->set_stamp(value.stamp);
    stored.set_value(value.value);
  }
  return record.SerializeAsString();
}

void SiblingSet::Write(const SeenWrites& known, uint64_t owner, uint64_t stamp,
                       std::optional<std::string> value) {
  std::erase_if(values_, [&known](const Value& each) { return IsSeen(known, each); });
  // Values that the writer knew and that have not come here yet are replaced, too.
  for (const auto& [other, highest] : known) {
    Raise(&seen_, other, highest);
  }
  Raise(&seen_, owner, stamp);
  if (value) {
    Value written{.owner = owner, .stamp = stamp, .value = *std::move(value)};
    values_.insert(std::upper_bound(values_.begin(), values_.end(), written, IsEarlierDot),
                   std::move(written));
  }
}

void SiblingSet::Unite(const SiblingSet& other) {
  // What one set has seen and does not have was replaced there.
  std::vector<Value> united;
  for (const Value& value : values_) {
    if (!IsSeen(other.seen_, value) ||
        std::binary_search(other.values_.begin(), other.values_.end(), value, IsEarlierDot)) {
      united.push_back(value);
    }
  }
  for (const Value& value : other.values_) {
    if (!IsSeen(seen_, value)) {
      united.push_back(value);
    }
  }
  std::sort(united.begin(), united.end(), IsEarlierDot);
  values_ = std::move(united);
  for (const auto& [owner, stamp] : other.seen_) {
    Raise(&seen_, owner, stamp);
  }
}

std::vector<std::string> SiblingSet::DistinctValues() const {
  std::vector<const Value*> latest;
  latest.reserve(values_.size());
  for (const Value& value : values_) {
    latest.push_back(&value);
  }
  std::sort(latest.begin(), latest.end(), [](const Value* a, const Value* b) {
    return std::pair(a->stamp, a->owner) > std::pair(b->stamp, b->owner);
  });
  std::vector<std::string> distinct;
  for (const Value* value : latest) {
    if (!std::ranges::contains(distinct, value->value)) {
      distinct.push_back(value->value);
    }
  }
  return distinct;
}

size_t SiblingSet::ByteSize() const {
  size_t bytes = 0;
  for (const Value& value : values_) {
    bytes += value.value.size();
  }
  return bytes;
}

// The sum grows with each stamp; 32 bits below them, different for each dot, keep sums apart that
// would be equal.
Version SiblingSet::VersionIn(uint32_t era) const {
  absl::uint128 sum = 0;
  for (const auto& [owner, stamp] : seen_) {
    const std::array<uint64_t, 2> dot{owner, stamp};
    sum += absl::uint128(stamp) << 32 | (XXH3_64bits(dot.data(), sizeof(dot)) >> 32);
  }
  constexpr int kTieBits = 40;
  static_assert(Version::kTieMax == (uint64_t{1} << kTieBits) - 1);
  return Version::Make(era, absl::Uint128Low64(sum >> kTieBits),
                       absl::Uint128Low64(sum) & Version::kTieMax);
}

uint64_t LatestStampIn(std::string_view version, std::string_view value, bool siblings) {
  if (!siblings) {
    return Version::FromBytes(version).value_or(Version()).stamp();
  }
  uint64_t latest = 0;
  const auto set = SiblingSet::FromRecord(value);
  if (!set.ok()) {
    return UINT64_MAX;
  }
  for (const auto& [owner, stamp] : set->seen()) {
    latest = std::max(latest, stamp);
  }
  return latest;
}

}  // namespace quorate
