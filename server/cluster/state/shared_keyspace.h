#ifndef SERVER_CLUSTER_STATE_SHARED_KEYSPACE_H_
#define SERVER_CLUSTER_STATE_SHARED_KEYSPACE_H_

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "kv/v1/placement.pb.h"

namespace quorate {

// An immutable keyspace record, owned jointly by all SharedStates in which it is unchanged.
// Thread-safe.
class SharedKeyspace {
 public:
  explicit SharedKeyspace(kv::v1::Keyspace keyspace);
  SharedKeyspace(const SharedKeyspace&) = delete;
  SharedKeyspace& operator=(const SharedKeyspace&) = delete;

  [[nodiscard]] const kv::v1::Keyspace& get() const { return keyspace_; }
  // Returns null if the group is not in this keyspace.
  [[nodiscard]] const kv::v1::PartitionPlacement* placement(uint64_t group_id) const;
  // Its lowest and highest group ids. Other keyspaces' groups may lie between them.
  [[nodiscard]] uint64_t first_group() const { return first_group_; }
  [[nodiscard]] uint64_t last_group() const { return last_group_; }
  // The size and XXH3 checksum of its encoding.
  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] uint64_t sum() const { return sum_; }

 private:
  const kv::v1::Keyspace keyspace_;
  uint64_t first_group_ = 0;
  uint64_t last_group_ = 0;
  size_t bytes_ = 0;
  uint64_t sum_ = 0;
  // Sorted pairs of group id and partition index. Empty in the usual case of consecutive ids.
  std::vector<std::pair<uint64_t, int>> by_group_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_SHARED_KEYSPACE_H_
