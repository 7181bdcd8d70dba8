// Which node to ask for a key: the cached cluster state and what answers taught since.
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
#include "client/src/routing/known_keyspaces.h"
#include "common/executor.h"
#include "common/mutex.h"
#include "kv/v1/admin.pb.h"
#include "kv/v1/placement.pb.h"
#include "quorate/options.h"

namespace quorate::client {

// The meta group's number.
inline constexpr uint64_t kMetaGroup = 0;

struct Target {
  // 0: an endpoint of which no more is known than its address.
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
  // Nodes that hold a replica, the wanted leader first; of a whole keyspace: all nodes.
  absl::InlinedVector<uint64_t, 8> nodes;
  // The leader serves it; false: any of the nodes does.
  bool leader_only = true;
  // A quorum keyspace's: its writes are not remembered, so none can be repeated safely.
  bool quorum = false;
  // A sloppy keyspace's: where none of `nodes` is left to ask, any other node serves it.
  bool sloppy = false;
  // The keyspace's default.
  ReadMode read = ReadMode::kDefault;
  // Of the routing key.
  uint64_t hash = 0;
  // Its partition's number.
  uint32_t partition = 0;
  // Of a whole keyspace: how many it has.
  size_t partitions = 0;
  // In order of their distance.
  bool nearest = false;
  // What is known of the keyspace is older than the cluster state, and is to be asked for again;
  // until then it does. See TakeRenewal.
  bool outdated = false;
};

// Addresses tried in the present round of one operation.
using Tried = absl::InlinedVector<std::string, 4>;

// Nodes are replaced as a whole by those of a newer state (higher epoch), keyspaces each by itself,
// since only those in use are asked for; leaders are hints, learned from refusals and successes,
// and from the state only where nothing is known. The first state says which cluster it is, for
// good. A node that did not answer is suspect for one to two seconds: it is asked only when all
// others were, so that each of many operations does not pay for finding out again. Who can ask only
// once keeps away for longer, until others have heard from it.
//
// One per client; any thread.
class Router {
 public:
  explicit Router(std::vector<std::string> endpoints) : endpoints_(std::move(endpoints)) {}

  enum class Lookup : uint8_t { kFound, kNoState, kNoKeyspace };

  // The partition of a routing key or key. kNoKeyspace: not known of, perhaps not asked for yet.
  [[nodiscard]] Lookup FindKey(const std::string& keyspace, std::string_view key,
                               Route* route) const;
  // Any node, for what concerns a whole keyspace; starts at another one for each `turn`.
  [[nodiscard]] Lookup FindKeyspace(const std::string& keyspace, uint64_t turn, Route* route) const;
  // The meta group, asked at any node.
  [[nodiscard]] Lookup FindMeta(Route* route) const;

  // The best node not yet tried: the known leader, then replicas in order, in sloppy keyspaces then
  // other nodes; those that were silent only when there are no others. Nothing: the round is over.
  // `once`: there is no second attempt.
  [[nodiscard]] std::optional<Target> Pick(const Route& route, const Tried& tried,
                                           MonotonicTime now, bool once = false) const;
  // The same for requests that any node answers, before anything is known too. Starts at another
  // node for each `turn`.
  [[nodiscard]] std::optional<Target> PickAny(const Tried& tried, MonotonicTime now,
                                              uint64_t turn) const;
  // For a request that is not routed: who told the state last, and so is known to live. Nothing: it
  // has been silent since, or the cluster has nodes that would refuse instead of passing it on.
  [[nodiscard]] std::optional<Target> PickToPassOn(MonotonicTime now, Route* route) const;
  void NoteStateFrom(const std::string& address);

  // Takes what is newer than the cached state of the answer to a question about `asked`, and its
  // leader hints either way. WRONG_CLUSTER when it is another cluster's.
  absl::Status Install(const kv::v1::GetClusterStateResponse& state,
                       const KeyspaceNames& asked = {});
  [[nodiscard]] uint64_t epoch() const;
  // GetClusterStateRequest.known_epoch of a question about these.
  [[nodiscard]] uint64_t KnownEpoch(const KeyspaceNames& keyspaces) const;
  // Endpoints that are no node's address there, where several are given; without those that were
  // silent a moment ago.
  [[nodiscard]] std::vector<std::string> EndpointsOutside(
      const kv::v1::GetClusterStateResponse& state, MonotonicTime now) const;
  [[nodiscard]] std::string cluster_id() const;
  // A keyspace created or dropped by this client, before the state that says so arrives.
  void AddKeyspace(const kv::v1::Keyspace& keyspace);
  // `asked_at`: epoch() when the drop was asked for. A newer state may have another keyspace of
  // this name, which stays.
  void RemoveKeyspace(const kv::v1::Keyspace& dropped, uint64_t asked_at);
  // True: the caller asks for the keyspace again; once for each epoch that is learnt. Nobody tells
  // who uses a keyspace that it was altered, or made anew with other partitions.
  [[nodiscard]] bool TakeRenewal(const std::string& keyspace);
  // Newer owners of a partition, told by a refusal.
  void NotePlacement(const std::string& keyspace, const kv::v1::PartitionPlacement& placement);

  // Any replica serves it: the one first that has answered soonest of late. `looks_around`: its
  // round trip will be noted, so those come first that were not measured yet, and now and then the
  // next nearest, since distances change. What teaches nothing stays with the nearest known.
  void PreferNearest(Route* route, bool looks_around);
  void NoteRoundTrip(uint64_t node_id, Duration took);

  // A refusal by the node at `by` named the leader. If that node had known of none since the leader
  // was asked in vain, it has heard from it later, and the leader is not suspect any more: after a
  // network has healed, those who were cut off are served as soon as the node beside them is.
  void NoteLeader(uint64_t group, const kv::v1::NodeRef& leader, const std::string& by);
  // The target answered the request, and thereby leads the route's group where that is needed.
  void NoteServed(const Route& route, const Target& target);
  // Forgets the leader if it is this node, or whoever it is when node_id is 0.
  void ForgetLeader(uint64_t group, uint64_t node_id);
  // A refusal said that nobody leads: one that was silent does not, whoever said so before.
  void NoteNoLeader(uint64_t group, const std::string& by, MonotonicTime now);
  // `asked`: when.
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
  // It was silent when it was asked last, not long ago.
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
  bool passes_on_ ABSL_GUARDED_BY(mutex_) = false;  // any node serves what is not routed
  std::string state_from_ ABSL_GUARDED_BY(mutex_);
  KnownKeyspaces keyspaces_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, uint64_t> leaders_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, Suspicion> suspicions_ ABSL_GUARDED_BY(mutex_);
  // Which nodes said last that nobody leads the group, and when; until one of them names a leader
  // or the group serves.
  std::map<uint64_t, std::map<std::string, MonotonicTime>> leaderless_ ABSL_GUARDED_BY(mutex_);
  // Of reads that any replica serves, smoothed, by node.
  std::map<uint64_t, Duration> round_trips_ ABSL_GUARDED_BY(mutex_);
  uint64_t near_reads_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_ROUTING_ROUTER_H_
