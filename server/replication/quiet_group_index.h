// What is quiet on this node, by the node at the other end.
#ifndef SERVER_REPLICATION_QUIET_GROUP_INDEX_H_
#define SERVER_REPLICATION_QUIET_GROUP_INDEX_H_

#include <cstdint>
#include <map>
#include <vector>

#include "absl/container/btree_map.h"
#include "common/mutex.h"
#include "server/replication/quiet_group.h"

namespace quorate {

// One side: either the groups led quietly, by each node that has a member of them; or the groups
// followed quietly, by their leader's node. Two nodes agree on what is quiet between them exactly
// if the one's led and the other's followed digests are equal.
//
// Written when a group goes quiet or wakes, so an idle node never goes over its groups. Any thread.
class QuietGroupIndex {
 public:
  void Add(NodeId node, const QuietGroup& group);
  void Remove(NodeId node, const QuietGroup& group);

  [[nodiscard]] QuietDigest Digest(NodeId node) const;
  [[nodiscard]] bool Holds(NodeId node, const QuietGroup& group) const;
  // By group.
  [[nodiscard]] std::vector<QuietGroup> List(NodeId node) const;
  // Nodes that something is listed for.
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
