// Chooses the node for a request, from the cached cluster state and hints in later responses.
#ifndef CLIENT_SRC_ROUTING_ROUTER_H_
#define CLIENT_SRC_ROUTING_ROUTER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "client/src/routing/distances.h"
#include "client/src/routing/known_keyspaces.h"
#include "common/executor.h"
#include "common/mutex.h"
#include "kv/v1/admin.pb.h"
#include "kv/v1/placement.pb.h"
#include "quorate/options.h"

namespace quorate::client {

inline constexpr uint64_t kMetaGroup = 0;

struct Target {
  // 0 for an endpoint that is known only by its address.
  uint64_t node_id = 0;
  std::string address;
};

// Where a request belongs.
struct Route {
  uint64_t group = kMetaGroup;
  uint64_t placement_epoch = 0;
  uint64_t policy_epoch = 0;
  // RequestHeader.cluster
  uint64_t cluster = 0;
  // The nodes with a replica, preferred leader first. For a whole keyspace, all nodes.
  absl::InlinedVector<uint64_t, 8> nodes;
  // The nodes with a read replica, which join `nodes` for a request that needs no leader.
  absl::InlinedVector<uint64_t, 2> read_nodes{};
  // If false, any of the nodes can serve the request.
  bool leader_only = true;
  // Quorum keyspaces do not deduplicate writes, so none can be retried safely.
  bool quorum = false;
  // In a sloppy keyspace, any other node can serve the request once `nodes` are exhausted.
  bool sloppy = false;
  // The keyspace may evict any key.
  bool cache = false;
  // The keyspace's default.
  ReadMode read = ReadMode::kDefault;
  // The routing key's hash.
  uint64_t hash = 0;
  uint32_t partition = 0;
  // The number of partitions, in a route to a whole keyspace.
  size_t partitions = 0;
  // `nodes` is sorted by distance.
  bool nearest = false;
  // The cached keyspace is usable, but older than the cluster state. See TakeRenewal.
  bool outdated = false;
};

// Addresses tried in the present round of one operation.
using Tried = absl::InlinedVector<std::string, 4>;

// A state with a higher epoch replaces the whole node list. Keyspaces are updated one by one, since
// only those in use are fetched. Leaders are hints, learned from responses, and from the state only
// if none is known. The first state fixes the cluster id. A node that did not respond is suspect
// for one to two seconds and is tried last, so that not every operation pays for a timeout.
// Requests that cannot be retried avoid it for longer, until it has responded to another.
//
// Each client has one. Thread-safe.
class Router {
 public:
  explicit Router(std::vector<std::string> endpoints, std::string region = "")
      : endpoints_(std::move(endpoints)), distances_(std::move(region)) {}

  enum class Lookup : uint8_t { kFound, kNoState, kNoKeyspace };

  // Routes to the partition of a key or routing key. kNoKeyspace may only mean "not cached yet".
  [[nodiscard]] Lookup FindKey(const std::string& keyspace, std::string_view key,
                               Route* route) const;
  // Routes a keyspace-wide request to any node. `turn` selects the first one.
  [[nodiscard]] Lookup FindKeyspace(const std::string& keyspace, uint64_t turn, Route* route) const;
  // Routes to the meta group, through any node.
  [[nodiscard]] Lookup FindMeta(Route* route) const;

  // Returns the best untried node, or nullopt when the round is over. The order is the known
  // leader, the replicas, other nodes if the keyspace is sloppy, and last the silent nodes. `once`
  // means that the request cannot be retried.
  [[nodiscard]] std::optional<Target> Pick(const Route& route, const Tried& tried,
                                           MonotonicTime now, bool once = false) const;
  // Like Pick, for requests that any node serves, even with no state. `turn` selects the first.
  [[nodiscard]] std::optional<Target> PickAny(const Tried& tried, MonotonicTime now,
                                              uint64_t turn) const;
  // Returns a node to forward an unrouted request: the one that last sent the state, and so is
  // alive. Returns nullopt if it has been silent since.
  [[nodiscard]] std::optional<Target> PickForwarder(MonotonicTime now, Route* route) const;
  void NoteStateFrom(const std::string& address);

  // Merges the response to a request for `asked`: whatever is newer than the cache, and always its
  // leader hints. Returns WRONG_CLUSTER if it comes from another cluster.
  absl::Status Install(const kv::v1::GetClusterStateResponse& state,
                       const KeyspaceNames& asked = {});
  [[nodiscard]] uint64_t epoch() const;
  // Returns the GetClusterStateRequest.known_epoch to send for these keyspaces.
  [[nodiscard]] uint64_t KnownEpoch(const KeyspaceNames& keyspaces) const;
  // If there are several endpoints, returns those that match no node in `state`, except for
  // recently silent ones.
  [[nodiscard]] std::vector<std::string> EndpointsOutside(
      const kv::v1::GetClusterStateResponse& state, MonotonicTime now) const;
  [[nodiscard]] std::string cluster_id() const;
  // The same as RequestHeader.cluster has it; 0 before the first state.
  [[nodiscard]] uint64_t cluster() const;
  // A keyspace created or dropped by this client, before the state that says so arrives.
  void AddKeyspace(const kv::v1::Keyspace& keyspace);
  // `asked_at` is epoch() when the drop was requested. A newer keyspace of that name is kept.
  void RemoveKeyspace(const kv::v1::Keyspace& dropped, uint64_t asked_at);
  // Returns true, once per new epoch, if the caller should fetch the keyspace again. Clients are
  // not notified when a keyspace is altered, or recreated with other partitions.
  [[nodiscard]] bool TakeRenewal(const std::string& keyspace);
  // Records a partition's newer owners, as reported in a refusal.
  void NotePlacement(const std::string& keyspace, const kv::v1::PartitionPlacement& placement);

  // Orders the nodes by their tiers (see Distances), and keeps the order within each. With `turn`,
  // the nodes of the nearest tier take turns at coming first.
  void SortByDistance(Route* route, std::optional<uint64_t> turn = {}) const;
  // Like SortByDistance, but orders each tier by the time of recent reads. Set `explores` for a
  // read: nodes that have served none then come first in their tier, and occasionally another node
  // of the nearest tier does, since loads change.
  void PreferNearest(Route* route, bool explores);
  // `explored` is as in PreferNearest.
  void NoteRoundTrip(uint64_t node_id, Duration took, MonotonicTime now, bool explored);
  // See Distances. A node that answers a probe is no longer suspect.
  [[nodiscard]] std::vector<Target> TakeProbes(const Route& route, uint64_t chosen,
                                               MonotonicTime now);
  void NoteProbe(const Target& target, bool answered, MonotonicTime asked, MonotonicTime now);

  // Records a leader hint from the node at `by`. If that node had reported no leader since the
  // leader last timed out, it has heard from it more recently, so the leader is no longer suspect.
  // After a network partition heals, clients thus recover as soon as their nearby node does.
  void NoteLeader(uint64_t group, const kv::v1::NodeRef& leader, const std::string& by);
  // Records that the target served the request, and so is the leader if the route needs one.
  void NoteServed(const Route& route, const Target& target);
  // Forgets the leader if it is this node, or whoever it is when node_id is 0.
  void ForgetLeader(uint64_t group, uint64_t node_id);
  // Records a "no leader" refusal, which overrides earlier hints that name a silent node.
  void NoteNoLeader(uint64_t group, const std::string& by, MonotonicTime now);
  // `asked` is when the request was sent.
  void NoteNoAnswer(const std::string& address, MonotonicTime asked, MonotonicTime now);
  void NoteAnswer(const std::string& address);

 private:
  struct Suspicion {
    MonotonicTime asked;
    MonotonicTime until;
    int failures = 0;
  };

  [[nodiscard]] bool Suspect(const std::string& address, MonotonicTime now, bool once = false) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns whether the node recently left its last request unanswered.
  [[nodiscard]] bool Doubtful(const std::string& address, MonotonicTime now) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] const std::string* AddressOf(uint64_t node_id) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AllNodes(Route* route) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // A node that owns nothing of the route's partition, is not drained, and has not been silent.
  [[nodiscard]] std::optional<Target> PickOther(const Route& route, const Tried& tried,
                                                MonotonicTime now, bool once) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::vector<std::string> endpoints_;

  mutable Mutex mutex_;
  std::string cluster_id_ ABSL_GUARDED_BY(mutex_);
  uint64_t cluster_ ABSL_GUARDED_BY(mutex_) = 0;  // RequestHeader.cluster
  uint64_t epoch_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, std::string> addresses_ ABSL_GUARDED_BY(mutex_);
  std::vector<uint64_t> undrained_ ABSL_GUARDED_BY(mutex_);
  std::string state_from_ ABSL_GUARDED_BY(mutex_);
  KnownKeyspaces keyspaces_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, uint64_t> leaders_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, Suspicion> suspicions_ ABSL_GUARDED_BY(mutex_);
  // Per group, the nodes that reported no leader, and when. Cleared when one of them names a leader
  // or the group serves a request.
  std::map<uint64_t, std::map<std::string, MonotonicTime>> leaderless_ ABSL_GUARDED_BY(mutex_);
  // Each node's smoothed round-trip time, from reads that any replica can serve.
  std::map<uint64_t, Duration> round_trips_ ABSL_GUARDED_BY(mutex_);
  Distances distances_ ABSL_GUARDED_BY(mutex_);
  uint64_t near_reads_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_ROUTING_ROUTER_H_
