// The concurrent values of a key, as a dotted version vector set (Almeida, Baquero, Gonçalves,
// Preguiça, Fonte, "Scalable and Accurate Causality Tracking for Eventually Consistent Stores",
// DAIS 2014). Stamps from the owner's log replace the paper's counters.
//
// Each write has a dot: the owner that accepted it first, and a stamp above all that this owner
// gave before. `seen` is a version vector: the set reflects each owner's writes up to that stamp.
// So replaced values need no list. If a set has seen a dot but lacks its value, it was replaced.
//
// This requires that no write is accepted twice. An owner that lost data must continue under a new
// incarnation, and a write whose outcome at one owner is unknown must not be sent to another.
#ifndef SERVER_REPLICATION_APPLYING_SIBLING_SET_H_
#define SERVER_REPLICATION_APPLYING_SIBLING_SET_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "internal/v1/siblings.pb.h"
#include "server/storage/version.h"

namespace quorate {

// A version vector: maps each owner's incarnation to its highest stamp.
using SeenWrites = std::map<uint64_t, uint64_t>;
using DotFields = google::protobuf::RepeatedPtrField<internal::v1::Dot>;

[[nodiscard]] SeenWrites SeenIn(const DotFields& dots);
void StoreSeen(const SeenWrites& seen, DotFields* dots);

// The siblings of one key. It is a value type, and not thread-safe.
class SiblingSet {
 public:
  struct Value {
    uint64_t owner = 0;
    uint64_t stamp = 0;
    std::string value;
    friend bool operator==(const Value&, const Value&) = default;
  };

  // Parses a SiblingRecord, or returns kDataLoss. An empty record stands for an unwritten key.
  static absl::StatusOr<SiblingSet> FromRecord(std::string_view record);
  [[nodiscard]] std::string ToRecord() const;

  // Adds a write that `owner` accepts, replacing the values that `known` covers. Without `value`,
  // it only removes them. `stamp` must be above all earlier stamps of the owner.
  void Write(const SeenWrites& known, uint64_t owner, uint64_t stamp,
             std::optional<std::string> value);
  // Merges `other` into this set. Merging is commutative, associative and idempotent.
  void Unite(const SiblingSet& other);

  [[nodiscard]] const SeenWrites& seen() const { return seen_; }
  // Ascending by owner and stamp.
  [[nodiscard]] const std::vector<Value>& values() const { return values_; }
  // Returns the values newest first, without duplicates. Two writers may write the same value.
  [[nodiscard]] std::vector<std::string> DistinctValues() const;
  [[nodiscard]] size_t ByteSize() const;

  // Returns the version of the record that stores this set, so that it can be compared and repaired
  // like any other. A set that has seen more has a higher version. Sets that have seen different
  // writes have different versions, except with probability 2^-32 if their stamps have equal sums.
  [[nodiscard]] Version VersionIn(uint32_t era) const;

  friend bool operator==(const SiblingSet&, const SiblingSet&) = default;

 private:
  SeenWrites seen_;
  std::vector<Value> values_;
};

// Returns the stamp of a record's last write: its version's, or the highest its siblings have seen.
[[nodiscard]] uint64_t LatestStampIn(std::string_view version, std::string_view value,
                                     bool siblings);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_SIBLING_SET_H_
