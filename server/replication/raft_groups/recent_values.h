#ifndef SERVER_REPLICATION_RAFT_GROUPS_RECENT_VALUES_H_
#define SERVER_REPLICATION_RAFT_GROUPS_RECENT_VALUES_H_

#include <cstddef>
#include <string_view>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "internal/v1/command.pb.h"
#include "raft/types.h"
#include "server/runtime/clock.h"

namespace quorate {

// Remembers the sizes of the large values that a leader has proposed. A later command may rewrite
// them (rewrites.h), although they were not in the store when it was measured. The worker owns it.
class RecentValues {
 public:
  // Values up to this size are ignored.
  static constexpr size_t kSmallBytes = 1024;

  void Add(const internal::v1::Command& command, raft::LogIndex index, MonotonicTime now);
  void Add(const internal::v1::BatchCommand& batch, raft::LogIndex index, MonotonicTime now);
  // Returns the size of the key's largest value, or 0.
  [[nodiscard]] size_t SizeOf(std::string_view key) const;
  // Forgets stored values that are so old that no lookup under way has missed them.
  void Forget(absl::FunctionRef<bool(raft::LogIndex)> is_stored, MonotonicTime now);

 private:
  struct Proposal {
    raft::LogIndex index;
    MonotonicTime at;
  };

  void Add(std::string_view key, std::string_view value, Proposal proposal);

  // By the key's hash and the value's size.
  absl::btree_map<std::pair<size_t, size_t>, Proposal> values_;
  MonotonicTime forgot_at_{};
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_RECENT_VALUES_H_
