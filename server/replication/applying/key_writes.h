// Puts, deletions, increments and touches of one key, and what must hold for them.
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
#include "server/replication/applying/replica_data.h"
#include "server/storage/version.h"

namespace quorate {

// Applies a write in three steps: Read, WhyNot, Write. Only the first can fail, so who applies
// several writes together does it for all of them before the first one goes into the batch.
//
// A value that holds nothing but its place in the data; lives for one entry, on the apply loop.
class KeyWrites {
 public:
  // A false condition brings back a value of at most so many bytes (kv.v1.ErrorDetail).
  static constexpr size_t kMetBytesMax = 2048;

  // What a write may have to know of its key.
  struct Current {
    std::optional<Version> version{};    // none: absent
    std::optional<std::string> value{};  // none: absent, or longer than anybody needs it
    uint64_t expiry_us = 0;
  };

  explicit KeyWrites(const ReplicaData& data) : data_(data) {}

  // All three steps, for a PutCommand, DeleteCommand, IncrementCommand or TouchCommand. The answer
  // says what was written, or why nothing was. An error is the store's.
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

  // The longest value that it has a use for. Nothing: it need not read at all, as plain puts, the
  // most by far.
  [[nodiscard]] static std::optional<size_t> BytesNeeded(const internal::v1::PutCommand& put) {
    return put.condition().test_case() == kv::v1::Condition::TEST_NOT_SET
               ? std::nullopt
               : std::optional(BytesToJudge(put.condition()));
  }
  [[nodiscard]] static size_t BytesNeeded(const internal::v1::DeleteCommand& command) {
    return BytesToJudge(command.condition());
  }
  [[nodiscard]] static size_t BytesNeeded(const internal::v1::IncrementCommand& /*command*/) {
    return kMetBytesMax;  // no number is as long
  }
  [[nodiscard]] static size_t BytesNeeded(const internal::v1::TouchCommand& /*command*/) {
    return SIZE_MAX;  // it is written anew
  }
  [[nodiscard]] static size_t BytesToJudge(const kv::v1::Condition& condition) {
    return std::max(kMetBytesMax, condition.if_value().size());
  }
  [[nodiscard]] absl::StatusOr<Current> Read(std::string_view key, size_t value_bytes_max) const;

  // The refusal; nothing: it can be done.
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

  // Of what can be done. `after`, unless null, gets what the key is then.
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

 private:
  // The due time, which is in the index from now on.
  [[nodiscard]] uint64_t MakeDue(std::string_view key, uint64_t ttl_ms) const;
  internal::v1::AppliedResult Store(std::string_view key, const NewValue& value, Current* after,
                                    bool is_touch = false) const;

  const ReplicaData data_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_KEY_WRITES_H_
