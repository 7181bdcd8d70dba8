#ifndef SERVER_QUORUM_DIGEST_TRACKER_H_
#define SERVER_QUORUM_DIGEST_TRACKER_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/runtime/runtime.h"

namespace quorate {

// Returns a bitmap of the parts in which the digests differ, or "" if they are equal.
[[nodiscard]] std::string DifferingParts(const std::vector<uint64_t>& a,
                                         const std::vector<uint64_t>& b);

// Finds the lasting differences between two owners' digests. Under load, writes in flight make the
// digests differ in every sample. That is harmless, and finding those keys costs as much as reading
// all keys. So each part is judged over several samples:
//
//   equal once           The part had everything written before the first sample.
//   the same difference  If the two samples are further apart than a write takes, nothing is
//                        repairing the part, and its keys must be compared.
//   always different     The part is being written. Sampling continues: when writes pause, a real
//                        difference shows twice. A hot key hides others for at most kHiddenMax.
//
// A difference is the XOR of the two parts, and so of the fingerprints of all records that only one
// owner has (record_digest.h). The class does no I/O.
class DigestTracker {
 public:
  // A write that was in flight this long ago has arrived or never will.
  static constexpr Duration kSettled = std::chrono::seconds(2);
  // A part that differs in every sample for this long is compared despite writes in flight.
  static constexpr Duration kHiddenMax = std::chrono::hours(1);

  // Records both current digests. They are never taken at exactly the same moment.
  void Look(MonotonicTime now, const std::vector<uint64_t>& here,
            const std::vector<uint64_t>& there);

  // Returns whether each part was equal in some sample. It is false before the first sample.
  [[nodiscard]] bool AllEqual() const { return begun_ && open_.empty(); }
  // Returns a bitmap, like DifferingParts, of the parts whose keys must be compared.
  [[nodiscard]] const std::string& lasting() const { return lasting_; }

 private:
  static constexpr size_t kSamplesMax = 8;
  // One sample's differences for the parts in `open_`, in the same order.
  struct Differences {
    MonotonicTime seen;
    std::vector<uint64_t> of_open{};
  };
  void Keep(Differences latest);

  // When an owner returns, every part of all its partitions may differ and be tracked at once. Flat
  // vectors keep a sample no larger than the digest.
  std::optional<MonotonicTime> begun_;  // time of the first sample
  std::vector<uint16_t> open_;          // parts that differed in every sample
  std::vector<Differences> samples_;
  std::string lasting_;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_DIGEST_TRACKER_H_
