#ifndef SERVER_SERVICE_SCAN_MERGER_H_
#define SERVER_SERVICE_SCAN_MERGER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "kv/v1/key_value.pb.h"
#include "server/replication/replica_answers.h"

namespace quorate {

// Merges pages of several partitions, whose keys are disjoint, into one page in key order. A
// truncated page says nothing beyond the last key that it examined, so the result ends at the first
// such key. This horizon may precede every entry. Entries beyond it or over the limits are dropped
// on arrival, so memory holds at most the result and the page being added.
//
// A page may be provisional: its partition was asked for only a part of the limit. If it ends too
// early, the caller reads that partition again. The new page replaces the old one, so that the keys
// of one partition always come from one snapshot.
//
// It is not thread-safe.
class ScanMerger {
 public:
  struct Bounds {
    uint64_t entries_max = 1;  // at least 1
    size_t bytes_max = 0;      // one entry always fits
  };

  explicit ScanMerger(Bounds bounds, KeyOrder order = {})
      : bounds_(bounds), order_(order), entries_(order) {}

  // Returns false, and changes nothing, if the page is truncated but examined no key.
  [[nodiscard]] bool Add(size_t partition, PageAnswer page, bool is_provisional);
  // Removes the provisional pages that would end the result early, and returns their partitions.
  // The caller must add a page of each again. If there are over `pages_max`, it removes none.
  [[nodiscard]] std::set<size_t> RemoveShortPages(size_t pages_max);

  // Returns the last key that the page can hold, or nullopt if unlimited so far. It never advances.
  [[nodiscard]] const std::optional<std::string>& horizon() const { return horizon_; }
  // Returns the merged page, and where to resume if more keys may follow. Call it once.
  [[nodiscard]] PageAnswer Take();
  [[nodiscard]] bool taken() const { return taken_; }

 private:
  struct Merged {
    kv::v1::ScanEntry entry;
    size_t partition = 0;
  };

  [[nodiscard]] static size_t ByteSize(const kv::v1::ScanEntry& entry);
  [[nodiscard]] bool IsBeforeHorizon(std::string_view key) const {
    return !horizon_ || order_(key, *horizon_);
  }
  // Moves the horizon back to `key`, unless it is there already.
  void EndAt(std::string_view key);
  void DropLast();

  const Bounds bounds_;
  const KeyOrder order_;
  std::map<std::string, Merged, KeyOrder> entries_;
  std::map<size_t, std::string> provisional_ends_;  // the last examined key, by partition
  size_t bytes_ = 0;
  std::optional<std::string> horizon_;
  bool taken_ = false;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_SCAN_MERGER_H_
