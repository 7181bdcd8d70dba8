#ifndef SERVER_REPLICATION_RAFT_GROUPS_RECENT_VALUES_H_
#define SERVER_REPLICATION_RAFT_GROUPS_RECENT_VALUES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>

#include "absl/container/btree_map.h"
#include "internal/v1/command.pb.h"
#include "server/replication/host_context.h"
#include "server/storage/group_log.h"

namespace quorate {

// Remembers the sizes of the large values that a leader has proposed. A later command may rewrite
// them (rewrites.h), although they were not in the store when it was measured. The worker owns it.
class RecentValues {
 public:
  RecentValues(HostContext* context, GroupId group) : context_(context), group_(group) {}

  // The leader calls this before each write, and then Update.
  void Lead(raft::Term term, const GroupLog& log, raft::LogIndex applied);
  // Forgets the values that have been stored for a second. Lookups may have missed newer ones.
  void Update(raft::LogIndex applied, MonotonicTime now);
  void Add(const internal::v1::Command& command, raft::LogIndex index);

  // Returns false until the entries of earlier leaders are applied.
  [[nodiscard]] bool IsComplete() const { return !inherited_until_; }
  // Returns how many bytes of these values the command may rewrite.
  [[nodiscard]] size_t RewrittenBy(const internal::v1::Command& command) const;

 private:
  void Add(const internal::v1::BatchCommand& batch, raft::LogIndex index);
  void Add(std::string_view key, std::string_view value, raft::LogIndex index);
  // Returns the size of the key's largest value, or 0.
  [[nodiscard]] size_t SizeOf(std::string_view key) const;

  HostContext* const context_;
  const GroupId group_;
  raft::Term term_;
  std::optional<raft::LogIndex> inherited_until_;
  // By the key's hash, the value's size and the log index: whether Update has found it stored.
  absl::btree_map<std::tuple<size_t, size_t, uint64_t>, bool> values_;
  MonotonicTime forgot_at_{};
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_RECENT_VALUES_H_
