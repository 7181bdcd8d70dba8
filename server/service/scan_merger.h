#ifndef SERVER_SERVICE_SCAN_MERGER_H_
#define SERVER_SERVICE_SCAN_MERGER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kv/v1/key_value.pb.h"
#include "server/replication/replica_answers.h"

namespace quorate {

// Merges pages of several partitions, whose keys are disjoint, into one page in key order. A
// truncated page says nothing beyond the last key that it examined, so the result ends at the first
// such key. This horizon may precede every entry. Entries beyond it or over the limits are dropped
// on arrival, so memory holds at most the result and the page being added.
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
  [[nodiscard]] bool Add(PageAnswer page);

  // Returns the last key that the page can hold, or nullopt if unlimited so far. It never advances.
  [[nodiscard]] const std::optional<std::string>& horizon() const { return horizon_; }
  // Returns the merged page, and where to resume if more keys may follow. Call it once.
  [[nodiscard]] PageAnswer Take();
  [[nodiscard]] bool taken() const { return taken_; }

 private:
  [[nodiscard]] static size_t ByteSize(const kv::v1::ScanEntry& entry);
  void DropLast();

  const Bounds bounds_;
  const KeyOrder order_;
  std::map<std::string, kv::v1::ScanEntry, KeyOrder> entries_;
  size_t bytes_ = 0;
  std::optional<std::string> horizon_;
  bool taken_ = false;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_SCAN_MERGER_H_
