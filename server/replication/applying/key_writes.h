#ifndef SERVER_REPLICATION_APPLYING_KEY_WRITES_H_
#define SERVER_REPLICATION_APPLYING_KEY_WRITES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "internal/v1/command.pb.h"
#include "proto/condition.h"
#include "server/replication/applying/replica_data.h"
#include "server/storage/version.h"

namespace quorate {

// Applies a put, delete, increment or touch in three steps: Read, WhyNot, Write. Only Read can
// fail, so a caller that applies several writes together does all the reads before the first Write.
//
// It has no state of its own, and lives for one entry, on the apply loop.
class KeyWrites {
 public:
  // A failed condition returns the current value if it is at most this long (kv.v1.ErrorDetail).
  static constexpr size_t kReturnedValueBytesMax = 2048;

  // The state of a key before a write.
  struct Current {
    std::optional<Version> version{};    // none: absent
    std::optional<std::string> value{};  // none: absent, or longer than the write needs
    uint64_t expiry_us = 0;
  };

  explicit KeyWrites(const ReplicaData& data) : data_(data) {}

  // Runs all three steps for a PutCommand, DeleteCommand, IncrementCommand or TouchCommand. The
  // result says what was written, or why nothing was. Errors come from the store.
  template <class Command>
  absl::StatusOr<internal::v1::AppliedResult> Apply(const Command& command, uint64_t stamp) const {
    const std::optional<size_t> needed = BytesNeeded(command);
    const auto current = needed ? Read(command.key(), *needed) : Current();
    if (!current.ok()) {
      return current.status();
    }
    if (auto refused = WhyNot(command, *current)) {
      return *std::move(refused);
    }
    return Write(command, *current, stamp);
  }

  // Returns the longest current value that the command needs to see, or nullopt if it needs no
  // read. That is so for unconditional puts, by far the most common case.
  [[nodiscard]] static std::optional<size_t> BytesNeeded(const internal::v1::PutCommand& put) {
    return IsConditionSet(put.condition()) ? std::optional(BytesToCheck(put.condition()))
                                           : std::nullopt;
  }
  [[nodiscard]] static size_t BytesNeeded(const internal::v1::DeleteCommand& command) {
    return BytesToCheck(command.condition());
  }
  [[nodiscard]] static size_t BytesNeeded(const internal::v1::IncrementCommand& /*command*/) {
    return kReturnedValueBytesMax;  // longer than any number
  }
  [[nodiscard]] static size_t BytesNeeded(const internal::v1::TouchCommand& /*command*/) {
    return SIZE_MAX;  // a touch rewrites the value
  }
  [[nodiscard]] static size_t BytesToCheck(const kv::v1::Condition& condition) {
    return std::max(kReturnedValueBytesMax, condition.if_value().size());
  }
  [[nodiscard]] absl::StatusOr<Current> Read(std::string_view key, size_t value_bytes_max) const;

  // Returns the result that rejects the write, or nullopt if the write is allowed.
  [[nodiscard]] static std::optional<internal::v1::AppliedResult> WhyNot(
      const kv::v1::Condition& condition, const Current& current);
  [[nodiscard]] static std::optional<internal::v1::AppliedResult> WhyNot(
      const internal::v1::PutCommand& put, const Current& current);
  [[nodiscard]] static std::optional<internal::v1::AppliedResult> WhyNot(
      const internal::v1::DeleteCommand& command, const Current& current);
  [[nodiscard]] static std::optional<internal::v1::AppliedResult> WhyNot(
      const internal::v1::IncrementCommand& command, const Current& current);
  [[nodiscard]] static std::optional<internal::v1::AppliedResult> WhyNot(
      const internal::v1::TouchCommand& command, const Current& current);

  // For an increment that WhyNot allowed.
  [[nodiscard]] static int64_t SumOf(const internal::v1::IncrementCommand& command,
                                     const Current& current);
  // Performs a write that WhyNot allowed. `after`, unless null, receives the key's new state.
  internal::v1::AppliedResult Write(const internal::v1::PutCommand& put, const Current& current,
                                    uint64_t stamp, Current* after = nullptr) const;
  internal::v1::AppliedResult Write(const internal::v1::DeleteCommand& command,
                                    const Current& current, uint64_t stamp,
                                    Current* after = nullptr) const;
  internal::v1::AppliedResult Write(const internal::v1::IncrementCommand& command,
                                    const Current& current, uint64_t stamp,
                                    Current* after = nullptr) const;
  internal::v1::AppliedResult Write(const internal::v1::TouchCommand& command,
                                    const Current& current, uint64_t stamp,
                                    Current* after = nullptr) const;

  // Stores or removes a record that a Redis command has written.
  void Write(const internal::v1::EffectsCommand::Record& record, uint64_t stamp) const;
  // Stores or removes a restored record. Returns its stamp, which it keeps.
  [[nodiscard]] uint64_t Load(const kv::v1::StoredRecord& record) const;
  // An error comes from the store and changes nothing.
  [[nodiscard]] absl::StatusOr<internal::v1::AppliedResult> Evict(
      const internal::v1::EvictCommand& command) const;

 private:
  // Adds the key to the expiry index and returns its due time.
  [[nodiscard]] uint64_t ScheduleExpiry(std::string_view key, uint64_t ttl_ms) const;
  internal::v1::AppliedResult Store(std::string_view key, const NewValue& value, Current* after,
                                    bool is_touch = false) const;

  const ReplicaData data_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_KEY_WRITES_H_
