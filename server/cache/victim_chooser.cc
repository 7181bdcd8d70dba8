#include "server/cache/victim_chooser.h"

#include <algorithm>
#include <iterator>

#include "server/redis/stored_key.h"
#include "xxhash.h"

namespace quorate {
namespace {

constexpr size_t kSampleKeysMin = 32;
constexpr size_t kSampleKeysMax = 256;
constexpr size_t kColdPart = 5;

// The seed makes it independent of the routing hash, whose first bits a partition's keys share.
uint64_t UseHashOf(std::string_view key) { return XXH3_64bits_withSeed(key.data(), key.size(), 1); }

CachedRecord CachedRecordOf(const DataPage::Entry& entry) {
  return {.key = entry.key,
          .stamp = entry.stored.version.stamp(),
          .has_ttl = entry.stored.expiry_us != 0};
}

}  // namespace

void VictimChooser::StartOver(bool only_ttl) {
  only_ttl_ = only_ttl;
  is_surveyed_ = false;
  survey_from_.clear();
  empty_laps_ = 0;
}

void VictimChooser::NoteRead(std::string_view key) { uses_.Note(UseHashOf(key)); }

void VictimChooser::NoteStored(const CachedRecord& record) {
  if (is_redis_ && record.key.starts_with(redis::kPageKind)) {
    return;  // it would warm the keys that share its place in the table
  }
  const uint64_t hash = UseHashOf(record.key);
  uses_.Note(hash);
  Sample(record, hash);
  awaits_victim_ |= MayEvict(record);
}

void VictimChooser::NoteRemoved(std::string_view key) {
  if (UseHashOf(key) <= sampled_hash_max_) {
    sample_.erase(std::string(key));
  }
}

WallMicros VictimChooser::UsedAt(const DataPage::Entry& entry) const {
  return std::max(uses_.UsedAt(UseHashOf(entry.key)),
                  static_cast<WallMicros>(StampToMicros(entry.stored.version.stamp())));
}

bool VictimChooser::MayEvict(const CachedRecord& record) const {
  return record.has_ttl ||
         (!only_ttl_ && (!is_redis_ || record.key.starts_with(redis::kUserKeyKind)));
}

void VictimChooser::Sample(const CachedRecord& record, uint64_t hash) {
  if (!MayEvict(record)) {
    NoteRemoved(record.key);
    return;
  }
  empty_laps_ = 0;
  if (hash <= sampled_hash_max_) {
    sample_[std::string(record.key)] = {.hash = hash, .stamp = record.stamp};
  }
  if (sample_.size() > kSampleKeysMax) {
    sampled_hash_max_ /= 2;
    std::erase_if(sample_, [&](const auto& each) { return each.second.hash >= sampled_hash_max_; });
  }
}

std::string VictimChooser::Resample(const std::string& from, const DataPage& page) {
  std::string next = page.NextKey();
  sample_.erase(sample_.lower_bound(from), page.more ? sample_.lower_bound(next) : sample_.end());
  for (const DataPage::Entry& entry : page.entries) {
    Sample(CachedRecordOf(entry), UseHashOf(entry.key));
  }
  return next;
}

void VictimChooser::Survey(const std::string& from, const DataPage& page) {
  if (from == survey_from_) {
    survey_from_ = Resample(from, page);
    is_surveyed_ = !page.more;
  }
}

VictimChooser::Heat VictimChooser::Threshold() const {
  if (sample_.empty()) {
    return {UINT8_MAX, UINT64_MAX};
  }
  std::vector<Heat> heats;
  for (const auto& [key, sampled] : sample_) {
    heats.push_back(HeatOf(sampled));
  }
  const auto limit = heats.begin() + static_cast<ptrdiff_t>(heats.size() / kColdPart);
  std::nth_element(heats.begin(), limit, heats.end());
  return *limit;
}

std::vector<DataPage::Entry> VictimChooser::Choose(DataPage page, uint64_t bytes) {
  // Earlier victims are not in the sample now, so the threshold rises above those that are locked.
  const Heat threshold = Threshold();
  std::vector<DataPage::Entry> victims;
  size_t passed = 0;
  for (; passed < page.entries.size() && bytes > 0 && victims.size() < kVictimsMax; ++passed) {
    const DataPage::Entry& entry = page.entries[passed];
    const CachedRecord record = CachedRecordOf(entry);
    if (MayEvict(record) &&
        HeatOf({.hash = UseHashOf(record.key), .stamp = record.stamp}) <= threshold) {
      bytes -= std::min<uint64_t>(bytes, entry.key.size() + entry.stored.value_bytes);
      victims.push_back(entry);
    }
  }
  if (passed > 0 && passed < page.entries.size()) {
    page.entries.resize(passed);
    page.more = true;
    page.through.clear();
  }
  hand_ = Resample(hand_, page);
  for (const DataPage::Entry& victim : victims) {
    NoteRemoved(victim.key);
  }
  if (!page.more) {
    ++empty_laps_;
  } else if (victims.empty() && is_surveyed_) {
    SkipHotKeys(Threshold());
  }
  if (is_surveyed_ && sample_.size() < kSampleKeysMin && sampled_hash_max_ != UINT64_MAX) {
    sampled_hash_max_ = UINT64_MAX;  // the partition has shrunk
    sample_.clear();
    StartOver(only_ttl_);
  }
  return victims;
}

// Keys that sort by age would otherwise make writes wait while the hand crosses four fifths of
// them. The hand goes to the sampled key before the next cold one.
void VictimChooser::SkipHotKeys(Heat threshold) {
  const auto ahead = sample_.lower_bound(hand_);
  const auto cold = std::find_if(
      ahead, sample_.end(), [&](const auto& each) { return HeatOf(each.second) <= threshold; });
  if (cold != ahead) {
    hand_ = std::prev(cold)->first;
  }
}

}  // namespace quorate
