#ifndef CLIENT_SRC_ROUTING_KNOWN_KEYSPACES_H_
#define CLIENT_SRC_ROUTING_KNOWN_KEYSPACES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "common/routing_key.h"
#include "kv/v1/admin.pb.h"
#include "kv/v1/placement.pb.h"
#include "quorate/options.h"

namespace quorate::client {

using KeyspaceNames = std::set<std::string>;

// Returns whether the name is valid (Keyspace.name in proto/kv/v1/placement.proto). Invalid names
// are never sent: one that is not UTF-8 would make the request unparsable for all who share it.
[[nodiscard]] bool IsKeyspaceName(std::string_view name);

// Caches the keyspaces that a client uses. They are fetched at different epochs, so each entry,
// even a negative one, records its epoch. A lagging node thus cannot resurrect a dropped keyspace.
// Only requested keyspaces use memory, unless the program has read the whole cluster state.
//
// It is a plain value, owned by the router.
class KnownKeyspaces {
 public:
  struct Partition {
    uint64_t group = 0;
    uint64_t epoch = 0;
    absl::InlinedVector<uint64_t, 8> nodes;
    absl::InlinedVector<uint64_t, 2> read_nodes{};
  };
  struct Entry {
    // The epoch of the cluster state that this entry came from.
    uint64_t as_of = 0;
    RoutingRule rule = RoutingRule::kTag;
    bool quorum = false;
    bool sloppy = false;
    bool cache = false;
    ReadMode read = ReadMode::kDefault;
    uint64_t policy_epoch = 0;
    // Empty if the keyspace did not exist.
    std::vector<Partition> partitions{};
    // The cluster epoch at which a refresh was last requested.
    uint64_t renewal = 0;

    [[nodiscard]] bool IsOutdated(uint64_t epoch) const { return as_of < epoch && renewal < epoch; }
  };

  // Returns null if the keyspace does not exist or is not cached.
  [[nodiscard]] const Entry* Find(const std::string& name) const;
  // Returns the epoch at which the keyspace was known to exist or be absent; 0 if neither.
  [[nodiscard]] uint64_t AsOf(const std::string& name) const;

  // Returns true, once per epoch, if the entry is outdated. The caller must then refresh it.
  [[nodiscard]] bool TakeRenewal(const std::string& name, uint64_t epoch);

  // Stores the response to a request for the keyspaces in `asked`.
  void Take(const kv::v1::GetClusterStateResponse& state, const KeyspaceNames& asked);
  // These record a keyspace that was created or dropped after epoch `as_of`.
  void Add(const kv::v1::Keyspace& keyspace, uint64_t as_of);
  void Remove(const std::string& name, uint64_t as_of);
  // Stores the placement if it is newer than the cached one.
  void NotePlacement(const std::string& keyspace, const kv::v1::PartitionPlacement& placement);

 private:
  // Eviction starts at this size. The client never learns that an unused keyspace was dropped.
  static constexpr size_t kEvictionSizeMin = 4000;

  // If the cache is large, evicts entries older than `epoch`. They are fetched again on use.
  void ForgetOlder(uint64_t epoch);

  std::map<std::string, Entry> entries_;
  // At this epoch, `entries_` held every keyspace.
  uint64_t complete_as_of_ = 0;
  // The number of negative entries added since they were last evicted.
  size_t absent_ = 0;
  // The size that triggers the next eviction.
  size_t forget_at_ = kEvictionSizeMin;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_ROUTING_KNOWN_KEYSPACES_H_
