// The encoding of the log store's records. docs/internals/formats.md shows the layout.
//
// The decoders are safe on any input, and fail with kDataLoss or, for a newer format,
// kUnimplemented. Each checksum is seeded with the record's location, to detect misplaced records.
#ifndef SERVER_STORAGE_LOG_RECORD_H_
#define SERVER_STORAGE_LOG_RECORD_H_

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "raft/config.h"
#include "raft/types.h"

namespace quorate {

// The header record of a group's log.
struct LogHead {
  // The replica that owns the log.
  ReplicaId replica;
  // The last compacted entry, or (0, 0) if there is none.
  raft::LogIndex compacted_index;
  raft::Term compacted_term;
  // The membership at that entry. It has no voters for a joining replica that knows none yet. It is
  // absent in the older format, whose logs were never compacted.
  std::optional<raft::Configuration> configuration;

  friend bool operator==(const LogHead&, const LogHead&) = default;
};

// `head` must have a configuration that is valid or has no voters.
[[nodiscard]] std::string EncodeLogHead(GroupId group, const LogHead& head);
[[nodiscard]] absl::StatusOr<LogHead> DecodeLogHead(GroupId group, std::string_view bytes);

[[nodiscard]] std::string EncodeHardState(GroupId group, const raft::HardState& state);
[[nodiscard]] absl::StatusOr<raft::HardState> DecodeHardState(GroupId group,
                                                              std::string_view bytes);

// These add and verify a checksum seeded with the name. OpenNodeRecord returns nothing on damage.
[[nodiscard]] std::string SealNodeRecord(std::string_view name, std::string_view bytes);
[[nodiscard]] std::optional<std::string_view> OpenNodeRecord(std::string_view name,
                                                             std::string_view sealed);

// The bytes before and after an entry's payload, kept apart to avoid copying the payload.
struct EntryFrame {
  std::array<char, 10> head;
  std::array<char, 4> checksum;
};
[[nodiscard]] EntryFrame FrameEntry(GroupId group, const raft::Entry& entry);
[[nodiscard]] absl::StatusOr<raft::Entry> DecodeEntry(GroupId group, raft::LogIndex index,
                                                      std::string_view bytes);
// Stored bytes of an entry, key included.
[[nodiscard]] size_t StoredEntrySize(const raft::Entry& entry);

}  // namespace quorate

#endif  // SERVER_STORAGE_LOG_RECORD_H_
