#ifndef SERVER_REPLICATION_QUIET_GROUP_INDEX_H_
#define SERVER_REPLICATION_QUIET_GROUP_INDEX_H_

#include <cstdint>
#include <map>
#include <vector>

#include "absl/container/btree_map.h"
#include "common/mutex.h"
#include "server/replication/quiet_group.h"

namespace quorate {

// Indexes quiet groups by peer node. A node has two: the groups that it leads, by follower node,
// and those that it follows, by leader node. Two nodes agree on their quiet groups exactly if one's
// led digest equals the other's followed digest.
//
// It is updated when a group quiesces or wakes, so an idle node never scans its groups.
// Thread-safe.
class QuietGroupIndex {
 public:
  void Add(NodeId node, const QuietGroup& group);
  void Remove(NodeId node, const QuietGroup& group);

  [[nodiscard]] QuietDigest Digest(NodeId node) const;
  [[nodiscard]] bool Holds(NodeId node, const QuietGroup& group) const;
  // The result is sorted by group.
  [[nodiscard]] std::vector<QuietGroup> List(NodeId node) const;
  // Returns the nodes that have at least one group.
  [[nodiscard]] std::vector<NodeId> Nodes() const;

 private:
  struct Entry {
    absl::btree_map<GroupId, uint64_t /*term*/> groups;
    uint64_t sum = 0;
  };

  mutable Mutex mutex_;
  std::map<NodeId, Entry> nodes_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_QUIET_GROUP_INDEX_H_
