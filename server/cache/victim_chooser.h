#ifndef SERVER_CACHE_VICTIM_CHOOSER_H_
#define SERVER_CACHE_VICTIM_CHOOSER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/cache/use_table.h"
#include "server/replication/cache_keeper.h"
#include "server/storage/data_store.h"

namespace quorate {

// Chooses the keys that one partition of a cache evicts. As in CLOCK (Corbató, 1968), a hand walks
// through the keys in order. It takes those in the coldest fifth. Hot keys may sort together, so
// the threshold comes from a uniform sample of the whole partition. Writes keep that sample up to
// date, and a second walk, the survey, adds the keys that were there before.
//
// A CachePartition owns it, and reads the pages. It is not thread-safe.
class VictimChooser {
 public:
  static constexpr size_t kVictimsMax = 1024;

  VictimChooser(const CacheSpec& spec, const Clock* clock)
      : uses_(spec.by_frequency, clock), is_redis_(spec.is_redis), only_ttl_(spec.only_ttl) {}

  [[nodiscard]] UseTable& uses() { return uses_; }
  // Call this when the rule has changed, or the records may have changed unnoticed.
  void StartOver(bool only_ttl);

  void NoteRead(std::string_view key);
  void NoteStored(const CachedRecord& record);
  void NoteRemoved(std::string_view key);
  // The records that were noted have reached the store. Laps until now may have missed them.
  void NoteApplied() { empty_laps_ = std::exchange(awaits_victim_, false) ? 0 : empty_laps_; }
  [[nodiscard]] WallMicros UsedAt(const DataPage::Entry& entry) const;

  [[nodiscard]] bool is_surveyed() const { return is_surveyed_; }
  [[nodiscard]] const std::string& survey_from() const { return survey_from_; }
  // `page` begins at `from`. It is ignored unless that is still survey_from().
  void Survey(const std::string& from, const DataPage& page);

  [[nodiscard]] const std::string& hand() const { return hand_; }
  // Takes victims from the page that begins at hand(), until they have `bytes`, and moves the hand.
  [[nodiscard]] std::vector<DataPage::Entry> Choose(DataPage page, uint64_t bytes);
  // Returns whether a whole lap has found nothing that may be evicted, and nothing came since.
  [[nodiscard]] bool is_exhausted() const { return empty_laps_ > 1; }

 private:
  // The table's value, and then the version's stamp. A new leader has only the latter.
  using Heat = std::pair<uint8_t, uint64_t>;
  struct Sampled {
    uint64_t hash = 0;
    uint64_t stamp = 0;
  };

  [[nodiscard]] bool MayEvict(const CachedRecord& record) const;
  [[nodiscard]] Heat HeatOf(const Sampled& key) const {
    return {uses_.HeatOf(key.hash), key.stamp};
  }
  [[nodiscard]] Heat Threshold() const;
  void Sample(const CachedRecord& record, uint64_t hash);
  // Replaces the page's range of the sample. Returns where the next page begins.
  std::string Resample(const std::string& from, const DataPage& page);
  void SkipHotKeys(Heat threshold);

  UseTable uses_;
  const bool is_redis_;
  bool only_ttl_;
  // The keys that may be evicted, and whose hash is at most `sampled_hash_max_`.
  std::map<std::string, Sampled, std::less<>> sample_;
  uint64_t sampled_hash_max_ = UINT64_MAX;
  std::string survey_from_;
  bool is_surveyed_ = false;
  std::string hand_;
  int empty_laps_ = 0;  // how often the hand has reached the end since a key could be evicted
  bool awaits_victim_ = false;  // such a key was noted, and is not applied yet
};

}  // namespace quorate

#endif  // SERVER_CACHE_VICTIM_CHOOSER_H_
