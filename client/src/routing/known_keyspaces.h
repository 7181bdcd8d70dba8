// What a client knows of the keyspaces that it uses.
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

// Whether a keyspace can have this name (Keyspace.name in proto/kv/v1/placement.proto). No node is
// asked for another one: where it is not UTF-8 the question cannot be parsed, and all who wait for
// its answer would go without.
[[nodiscard]] bool IsKeyspaceName(std::string_view name);

// Answers about different keyspaces are of different epochs, so each entry says as of which it is
// true, that there is no such keyspace too: a node that is behind brings back nothing that was
// dropped. Only keyspaces that somebody asked for cost memory, unless a node of an earlier version
// told of all.
//
// A value; the router's.
class KnownKeyspaces {
 public:
  struct Partition {
    uint64_t group = 0;
    uint64_t epoch = 0;
    absl::InlinedVector<uint64_t, 8> nodes;
  };
  struct Entry {
    // Epoch of the cluster state that said so.
    uint64_t as_of = 0;
    RoutingRule rule = RoutingRule::kTag;
    bool quorum = false;
    bool sloppy = false;
    ReadMode read = ReadMode::kDefault;
    uint64_t policy_epoch = 0;
    // None: there was no such keyspace.
    std::vector<Partition> partitions{};
    // The cluster's epoch that was known when it was last asked for again.
    uint64_t renewal = 0;

    [[nodiscard]] bool IsOutdated(uint64_t epoch) const { return as_of < epoch && renewal < epoch; }
  };

  // Null: there is none, or nobody has asked for it.
  [[nodiscard]] const Entry* Find(const std::string& name) const;
  // The epoch as of which something is known of it, if only that there is none; 0: nothing is.
  [[nodiscard]] uint64_t AsOf(const std::string& name) const;

  // Whether it is outdated; not any more for this epoch, since the caller asks for it.
  [[nodiscard]] bool TakeRenewal(const std::string& name, uint64_t epoch);

  // An answer with a state, to a question about `asked`.
  void Take(const kv::v1::GetClusterStateResponse& state, const KeyspaceNames& asked);
  // Created or dropped later than the state of this epoch.
  void Add(const kv::v1::Keyspace& keyspace, uint64_t as_of);
  void Remove(const std::string& name, uint64_t as_of);
  // Taken where it is newer.
  void NotePlacement(const std::string& keyspace, const kv::v1::PartitionPlacement& placement);

 private:
  // Nobody tells that a keyspace was dropped that is not asked for any more.
  static constexpr size_t kKeptLeast = 4000;

  // With many entries: only those stay that are as of this epoch. Who uses another one asks for it.
  void ForgetOlder(uint64_t epoch);

  std::map<std::string, Entry> entries_;
  // As of this epoch there were no others than those in `entries_`.
  uint64_t complete_as_of_ = 0;
  // Absent ones that were noted since they were forgotten last.
  size_t absent_ = 0;
  // With so many entries the older ones are forgotten.
  size_t forget_at_ = kKeptLeast;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_ROUTING_KNOWN_KEYSPACES_H_
