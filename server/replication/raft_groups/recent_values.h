#ifndef SERVER_REPLICATION_RAFT_GROUPS_RECENT_VALUES_H_
#define SERVER_REPLICATION_RAFT_GROUPS_RECENT_VALUES_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <tuple>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "common/executor.h"
#include "internal/v1/command.pb.h"
#include "raft/types.h"

namespace quorate {

// Remembers the sizes of the large values that a leader has proposed. A later command may rewrite
// them (rewrites.h), although they were not in the store when it was measured. The worker owns it.
class RecentValues {
 public:
  void Add(const internal::v1::Command& command, raft::LogIndex index);
  void Add(const internal::v1::BatchCommand& batch, raft::LogIndex index);
  // Returns how many bytes of these values the command may rewrite.
  [[nodiscard]] size_t RewrittenBy(const internal::v1::Command& command) const;
  // Forgets the values that have been stored for a second. Lookups may have missed newer ones.
  void Forget(absl::FunctionRef<bool(raft::LogIndex)> is_stored, MonotonicTime now);

 private:
  // Returns the size of the key's largest value, or 0.
  [[nodiscard]] size_t SizeOf(std::string_view key) const;
  void Add(std::string_view key, std::string_view value, raft::LogIndex index);

  // By the key's hash, the value's size and the log index: whether Forget has found it stored.
  absl::btree_map<std::tuple<size_t, size_t, uint64_t>, bool> values_;
  MonotonicTime forgot_at_{};
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_RECENT_VALUES_H_
