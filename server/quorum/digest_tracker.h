// Which differences between the digests of two owners last.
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

// A bit for each part of the digests that differs; empty: none does.
[[nodiscard]] std::string DifferingParts(const std::vector<uint64_t>& a,
                                         const std::vector<uint64_t>& b);

// While anybody writes, one owner has what is still on its way to the other, and their digests
// differ at every look. That is no damage, and to search for it costs as much as to read all keys.
// So several looks decide:
//
//   equal in one of them   the part had all that was written before the first look
//   the same difference    in two looks, further apart than writes take: nobody is mending it, and
//                          its keys are to be compared
//   always another one     somebody writes there all the time. It is looked at again: as soon as
//                          nothing is on its way, what is left shows twice. A key that is never at
//                          rest hides others of its part no longer than kHiddenMax
//
// A difference is the exclusive or of the two numbers, hence that of the fingerprints of all
// records that only one owner has (record_digest.h). Pure.
class DigestTracker {
 public:
  // What was on its way so long ago has arrived, or never will.
  static constexpr Duration kSettled = std::chrono::seconds(2);
  // A part that was equal in no look for so long is compared, whatever is on its way.
  static constexpr Duration kHiddenMax = std::chrono::hours(1);

  // The digests as they are now, or nearly: those of the two are never of one moment.
  void Look(MonotonicTime now, const std::vector<uint64_t>& here,
            const std::vector<uint64_t>& there);

  // Each part was equal in some look. False before the first one.
  [[nodiscard]] bool AllEqual() const { return begun_ && open_.empty(); }
  // The parts whose difference lasts, or may be hidden for too long, as DifferingParts.
  [[nodiscard]] const std::string& lasting() const { return lasting_; }

 private:
  // The last ones are enough.
  static constexpr size_t kLooksMax = 8;
  // In one look, of the parts in open_, in their order.
  struct Differences {
    MonotonicTime seen;
    std::vector<uint64_t> of_open{};
  };
  void Keep(Differences latest);

  // When an owner comes back all parts of all its partitions may differ, and all are watched at
  // once. Plain numbers: so a look keeps no more than the digest itself has.
  std::optional<MonotonicTime> begun_;  // the first look
  std::vector<uint16_t> open_;          // parts that were equal in no look
  std::vector<Differences> looks_;
  std::string lasting_;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_DIGEST_TRACKER_H_
