// Plain values that describe the cluster: nodes, keyspaces, policies, placements and replicas.
#ifndef QUORATE_CLUSTER_H_
#define QUORATE_CLUSTER_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "quorate/options.h"
#include "quorate/result.h"

namespace quorate::client {

struct Node {
  uint64_t id = 0;
  std::string address;           // host:port for clients
  std::string peer_address;      // host:port for other nodes
  std::string http_address;      // host:port of metrics and health
  std::string zone;              // a path such as "region/zone"; may be empty
  uint32_t weight = 1;           // share of the data relative to other nodes
  bool drained = false;          // its replicas are moved away, and it gets no new ones
  bool removed = false;          // declared permanently lost
  uint32_t feature_level = 0;    // a feature is available once all nodes have its level
  bool leaders_drained = false;  // it leads only where no other replica can
  std::string resp_address{};    // host:port for Redis clients; may be empty
  // Its --zone, if that is in another region than `zone` and its replicas keep it from moving
  // there.
  std::optional<std::string> announced_zone{};
};

enum class Replication : uint8_t { kDefault, kRaft, kQuorum };
// A keyspace with kRedis has one partition, and serves only Redis clients (kvd --resp). One with
// kRedisCluster spreads their keys by slot.
enum class Routing : uint8_t { kDefault, kTag, kWhole, kRedis, kRedisCluster };
enum class ScriptUse : uint8_t { kDefault, kOn, kOff };
// kBuffered acknowledges a write once it is in a majority's page caches. If a majority loses power,
// recent writes are lost, and the partition stays down until it is recovered without them.
enum class Durability : uint8_t { kDefault, kFsync, kBuffered };
enum class LeaseUse : uint8_t { kDefault, kOn, kOff };
// What a quorum keyspace does when too few owners are reachable. kStrict refuses the request.
// kSloppy lets other nodes stand in (hinted handoff), so reads may miss acknowledged writes.
enum class OnPartition : uint8_t { kDefault, kStrict, kSloppy };
// How a quorum keyspace resolves concurrent writes to one key. kLww keeps the later one, by the
// clocks of the nodes that accepted them. kSiblings keeps both, until a writer that has read them
// replaces them (WriteOptions::context).
enum class Conflict : uint8_t { kDefault, kLww, kSiblings };
// Which keys a cache evicts first: the least recently or the least frequently used.
enum class Eviction : uint8_t { kDefault, kLru, kLfu };

// A number of each partition's replicas in one region, which is the first level of a node's zone.
struct RegionCount {
  std::string name;
  uint32_t replicas = 0;

  friend bool operator==(const RegionCount&, const RegionCount&) = default;
};

// A keyspace's settings, which place it on CAP/PACELC. Zero values mean the server's default.
struct Policy {
  Replication replication = Replication::kDefault;  // default raft
  uint32_t replicas = 0;    // copies of each partition: 1, 3, 5 or 7; with quorum any up to 7
  uint32_t partitions = 0;  // a power of two, 1..4096; default 16; fixed
  Routing routing = Routing::kDefault;           // default tag ("{…}" in a key); fixed
  ReadMode read = ReadMode::kDefault;            // default linearizable
  Durability durability = Durability::kDefault;  // default fsync
  uint32_t value_bytes_max = 0;                  // default 1 MiB, at most 16 MiB
  LeaseUse lease = LeaseUse::kDefault;           // default off
  // For quorum keyspaces: how many owners must answer a read (R) and store a write (W).
  QuorumSize read_quorum = QuorumSize::kDefault;
  QuorumSize write_quorum = QuorumSize::kDefault;
  // For quorum keyspaces: each key is a linearizable register. If it is unset, a new keyspace is
  // atomic where R = W and the other settings allow it. Results show false as unset.
  std::optional<bool> atomic{};
  uint32_t staleness_bound_ms = 0;  // maximum staleness with read = kBounded; default 5000
  OnPartition on_partition = OnPartition::kDefault;  // quorum keyspaces: default strict
  Conflict conflict = Conflict::kDefault;            // quorum keyspaces: default lww; fixed
  // The ttl of writes that set none; at most kTtlMax. A change affects only later writes. It
  // excludes kSiblings. Unset means no ttl, except in Client::AlterKeyspace, where unset keeps the
  // current one and kNeverExpires removes it.
  std::optional<std::chrono::milliseconds> ttl{};
  // How long each replica of a raft keyspace retains changes for resuming watches: 1 s to kTtlMax.
  // Each write is stored twice for that time. Unset means off, except in Client::AlterKeyspace,
  // where unset keeps the current value and zero turns it off.
  std::optional<std::chrono::milliseconds> changes{};
  // The keyspace gets more partitions by itself once its average one takes more than this on a
  // disk: at least 1 MiB. Unset and zero are as for `changes`.
  std::optional<uint64_t> split_above_bytes{};
  // In a Redis keyspace: whether Lua scripts may run. Only an admin of "*" can turn them on. Unset
  // means off, except in Client::AlterKeyspace, where it keeps the current value.
  std::optional<ScriptUse> scripts{};
  // Makes a raft keyspace a cache, which deletes its coldest keys to stay within `budget_bytes`.
  // It is fixed. In Client::AlterKeyspace, each of these three keeps its current value if it is
  // unset.
  std::optional<Eviction> evict{};
  std::optional<uint64_t> budget_bytes{};  // of keys and values; each partition gets an equal share
  std::optional<bool> evict_only_ttl{};    // keys without a ttl are never evicted
  // If not empty, replicas and hints are stored only in these regions, and `replicas` is their sum.
  // The first is the home, which has the leaders. Client::AlterKeyspace keeps this and
  // `read_replicas`; `kvctl keyspace alter` changes them.
  std::vector<RegionCount> regions{};
  // Raft keyspaces: replicas in other regions that serve weak reads and watches, and do not vote.
  std::vector<RegionCount> read_replicas{};

  friend bool operator==(const Policy&, const Policy&) = default;
};

// A partial update of a Policy. Unset members keep their current values.
struct PolicyKnobs {
  std::optional<Replication> replication{};
  std::optional<uint32_t> replicas{};
  std::optional<uint32_t> partitions{};
  std::optional<Routing> routing{};
  std::optional<ReadMode> read{};
  std::optional<Durability> durability{};
  std::optional<uint32_t> value_bytes_max{};
  std::optional<LeaseUse> lease{};
  std::optional<QuorumSize> read_quorum{};
  std::optional<QuorumSize> write_quorum{};
  std::optional<bool> atomic{};
  std::optional<uint32_t> staleness_bound_ms{};
  std::optional<OnPartition> on_partition{};
  std::optional<Conflict> conflict{};
  std::optional<std::chrono::milliseconds> ttl{};      // kNeverExpires removes it
  std::optional<std::chrono::milliseconds> changes{};  // zero turns it off
  std::optional<uint64_t> split_above_bytes{};         // likewise
  std::optional<ScriptUse> scripts{};
  std::optional<Eviction> evict{};
  std::optional<uint64_t> budget_bytes{};
  std::optional<bool> evict_only_ttl{};
};

// Applies `knobs` to `policy`. Setting `read` to a mode other than kBounded clears the bound,
// unless `knobs` sets one. A removed ttl or `changes` becomes zero, as AlterKeyspace expects.
[[nodiscard]] Policy Altered(const Policy& policy, const PolicyKnobs& knobs);

// A policy change in progress. Until it completes, nodes enforce the stricter value of each
// setting, and clients may rely only on the weaker one.
struct PolicyChange {
  Policy from;
  Policy to;
  // No node uses `from` any more, and older data is being brought up to the guarantees of `to`.
  bool catching_up = false;
  std::vector<uint64_t> waits_for{};  // nodes; only in answers to AlterKeyspace
};

struct ReplicaRef {
  uint64_t node_id = 0;
  uint64_t incarnation = 0;  // identifies this instance of the replica; never reused
};

struct Partition {
  uint32_t partition = 0;
  uint64_t group_id = 0;  // the Raft group
  uint64_t epoch = 0;     // grows whenever the owners change
  std::vector<ReplicaRef> replicas;
  // During a move, the full target set of replicas; otherwise empty.
  std::vector<ReplicaRef> coming;
  bool pinned = false;  // it was moved by hand, and balancing leaves it alone
  std::vector<ReplicaRef> read_replicas{};
};

struct KeyspaceInfo {
  uint64_t id = 0;
  std::string name;
  Policy policy;  // in force
  uint64_t policy_epoch = 0;
  uint32_t era = 0;
  std::vector<Partition> partitions;  // in order
  std::optional<PolicyChange> change{};
  uint32_t backups = 0;  // how many backups are reading it
};

// What the cluster does without an operator. Unset means off: it was upgraded, and nobody chose.
struct ClusterSettings {
  std::optional<bool> balance{};
  // The silence after which a node's replicas are rebuilt on other nodes; zero means never.
  std::optional<std::chrono::milliseconds> replace_after{};
  // How long a dropped keyspace is kept.
  std::optional<std::chrono::milliseconds> keep_dropped{};
};

struct ClusterState {
  std::string cluster_id;  // 32 hexadecimal digits
  uint64_t epoch = 0;
  std::vector<Node> nodes;               // by id
  std::vector<KeyspaceInfo> keyspaces;   // by name
  std::map<uint64_t, uint64_t> leaders;  // group → node; hints; group 0 is the meta group
  Partition meta;                        // where the meta group is
  ClusterSettings settings{};
};

struct PeerView {
  uint64_t node_id = 0;
  bool alive = false;          // heard from lately
  uint64_t last_heard_ms = 0;  // how long ago; 0: never
  uint64_t epoch = 0;          // of the cluster state it last announced
  // The two nodes' cluster states have diverged, so neither accepts the other's. `alive` is false.
  bool other_history = false;
  uint64_t relay_node = 0;  // the direct link is cut, and messages go through this node; 0: none
  // The lowest recent one, rounded down to 5 ms. Unset if the peer was never heard.
  std::optional<std::chrono::milliseconds> round_trip{};
};

// A replica of a raft partition whose data differs from its peers' at the same log entry.
struct DifferingReplica {
  std::string keyspace;
  uint32_t partition = 0;
  uint64_t node_id = 0;
  uint64_t index = 0;  // of that entry
};

// One option of a running node.
struct NodeSetting {
  std::string name;    // as its flag, without the dashes
  std::string value;   // as it would be typed
  std::string source;  // the flag, variable, or file and line that set it; empty: the default
};

struct NodeStatus {
  std::string cluster_id;  // empty before it joined a cluster
  uint64_t node_id = 0;    // 0 before it joined a cluster
  std::string version;
  uint64_t boot = 0;  // incremented at each start
  bool ready = false;
  std::string not_ready_reason;
  uint64_t epoch = 0;
  std::vector<PeerView> peers;
  uint64_t uptime_ms = 0;
  uint32_t replicas = 0;
  uint32_t leaders = 0;
  uint64_t meta_leader = 0;  // 0: unknown
  // Requests since the node started; 0 if unknown.
  uint64_t requests_total = 0;
  uint64_t errors_total = 0;     // requests that returned an error
  uint64_t memory_bytes = 0;     // in RAM now
  uint64_t disk_bytes = 0;       // of the files in its data directory
  uint64_t hints = 0;            // writes that it keeps for owners that could not be reached
  bool hints_uncounted = false;  // `hints` has not been counted since the node started
  std::vector<DifferingReplica> differing;  // found in partitions that it leads
  uint64_t line = 0;        // how often its cluster state was recovered (Client::RecoverCluster)
  bool leads_meta = false;  // it leads the meta group, and the group can commit
  // How far its clock is ahead of the median of the nodes that it hears; unset if it hears none.
  std::optional<std::chrono::milliseconds> clock_offset{};
  // Filled by Client::NodeSettingsAsync.
  std::vector<NodeSetting> settings{};
  // errors_total without absent keys and false conditions.
  uint64_t failures_total = 0;
  uint64_t disk_total_bytes = 0;  // of the volume that holds its data; 0: unknown
  uint64_t disk_free_bytes = 0;
  bool store_failed = false;       // all its replicas have stopped
  bool disk_low = false;           // it takes no restores, clones or repartitioning
  bool disk_full = false;          // it stores no more values
  bool disk_exhausted = false;     // its replicas take no writes at all
  uint64_t change_bytes = 0;       // of its kept changes; 0 while the disk has much room
  std::string slow_reason{};       // why it has given up its leaders; empty if it is not slow
  std::string overloaded_queue{};  // where requests wait too long; empty if nowhere
  bool memory_short = false;       // it refuses writes and scans for lack of memory
  bool tls_files_refused = false;  // they are invalid, so it would not start again
};

// kOwner is a replica of a quorum keyspace, which has no leaders.
enum class ReplicaRole : uint8_t { kUnspecified, kFollower, kCandidate, kLeader, kOwner };

struct ReplicaSize {
  uint64_t keys = 0;
  uint64_t bytes = 0;  // of keys and values
  bool exact = false;  // both were counted; else estimated from a sample
  // Caches only: this replica's reads and evictions since its node started.
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t evictions = 0;
};

struct ReplicaStatus {
  std::string keyspace;  // empty: the meta group
  uint32_t partition = 0;
  uint64_t group_id = 0;
  uint64_t incarnation = 0;
  ReplicaRole role = ReplicaRole::kUnspecified;
  uint64_t term = 0;
  uint64_t leader_node = 0;  // 0: none known
  uint64_t last_index = 0;
  uint64_t commit_index = 0;
  uint64_t applied_index = 0;
  uint64_t applied_hash = 0;  // equal applied indexes mean equal hashes
  uint64_t checksum = 0;      // when asked for: over all keys, versions and values
  uint64_t records = 0;       // when asked for
  uint64_t checksum_index = 0;
  std::string fault;  // why the replica is quarantined; empty if it is not
  uint64_t log_bytes = 0;
  // The incarnations in the replica's latest Raft configuration. `voters_outgoing` is empty except
  // during a membership change.
  std::vector<uint64_t> voters;
  std::vector<uint64_t> voters_outgoing;
  std::vector<uint64_t> learners;
  // The replica lost power in a keyspace without fsync. It does not vote or count towards a
  // majority until it has recovered everything that it may have acknowledged.
  bool returning = false;
  // The term of the entry at last_index. The log with the higher last term is more up to date; with
  // equal terms, the longer one is.
  uint64_t last_term = 0;
  // Filled by Client::ReplicaSizesAsync. Unset if the replica is unreadable.
  std::optional<ReplicaSize> size{};
  // From a leader: the incarnations that can take no writes until they have received a snapshot.
  std::vector<uint64_t> awaiting_snapshot{};
};

struct PartitionMove {
  std::string keyspace;  // empty in DrainNodeResult: the meta group
  uint32_t partition = 0;
  uint64_t from_node = 0;
  uint64_t to_node = 0;  // 0 in DrainNodeResult: nowhere, the group gets smaller
};

// Names the single replica from which a partition is recovered.
struct PartitionRecovery {
  std::string keyspace;
  uint32_t partition = 0;
  uint64_t from_node = 0;
  // Of the replica there. With 0 the partition restarts empty, if all its nodes were removed.
  uint64_t incarnation = 0;
  bool accept_loss = false;  // accepts losing what only others have; required unless a dry run
};

struct ClusterStateResult : Result {
  ClusterState state;
};

struct InitResult : Result {
  std::string cluster_id;
  bool created = false;  // false if the node already belonged to this cluster
  uint64_t node_id = 0;
};

struct NodeStatusResult : Result {
  NodeStatus node;
};

struct CreateKeyspaceResult : Result {
  KeyspaceInfo keyspace;
  bool created = false;  // false: it was there already, with an equal policy
};

struct AlterKeyspaceResult : Result {
  KeyspaceInfo keyspace;
  bool changed = false;  // false if this was already the current or target policy
  Policy from{};         // the previous policy; set by Client::AlterKnobs
};

struct DropKeyspaceResult : Result {
  KeyspaceInfo keyspace;  // what was dropped
};

struct MovePartitionResult : Result {
  Partition partition;   // its `coming` is empty once the move is complete
  bool changed = false;  // false if the move was already running or complete
};

struct RecoverPartitionResult : Result {
  Partition partition;
  bool changed = false;  // false: it was recovered from this replica already
};

struct TransferLeaderResult : Result {
  uint64_t leader_node = 0;
};

struct PartitionName {
  std::string keyspace;
  uint32_t partition = 0;
};

struct DrainNodeResult : Result {
  Node node;
  bool changed = false;              // false if the node was already in that state
  std::vector<PartitionMove> moves;  // replicas that wait to be moved away
  // Set by RemoveNode: the first 1,000 partitions that have no replica on any remaining node, and
  // their total number.
  std::vector<PartitionName> last_copies{};
  uint64_t last_copies_total = 0;
};

// The state of repair between this node and one other owner of a quorum partition.
struct RepairProgress {
  std::string keyspace;
  uint32_t partition = 0;
  uint64_t peer_node = 0;  // the other owner
  bool running = false;
  bool due = false;  // waits for its turn, or for the other node
  // The time since both copies were last equal; unset if they have not been since the node started.
  std::optional<std::chrono::milliseconds> equal_since;
  uint64_t keys_mended = 0;  // keys repaired since the node started
  uint64_t bytes = 0;        // used for comparing and repairing since the node started
  uint32_t percent = 0;      // running: how far through the keys
  std::string failure;       // of the last attempt; empty: it did not fail
};

struct RunRepairResult : Result {
  uint32_t due = 0;  // comparisons that the node begins now
};

struct RepairStatusResult : Result {
  std::vector<RepairProgress> progress;
};

// A write that lost to a concurrent write.
struct LostValue {
  std::string key;
  Version version;
  std::string value;
  bool deleted = false;  // the lost write was a delete
  Version kept_version;
  std::chrono::milliseconds age{0};  // since the node saw it
};

struct ListConflictsResult : Result {
  std::vector<LostValue> lost;  // the oldest first
  uint64_t dropped = 0;         // entries that the node no longer keeps, over all keyspaces
};

struct ListReplicasResult : Result {
  uint64_t node_id = 0;
  std::vector<ReplicaStatus> replicas;
};

enum class ClusterTaskKind : uint8_t {
  kUnspecified,   // one that this version does not know
  kMove,          // a replica goes to another node, or is added
  kRebuild,       // a damaged replica is rebuilt on its node
  kDrain,         // a node is emptied
  kPolicyChange,  // a keyspace's policy changes
  kPurge,         // tombstones in a quorum keyspace are removed
  kHeldUp,        // a partition needs a move, but none can start
  kReplace,       // an unavailable node's replicas are rebuilt on others, or will be
  kBalance,       // replicas or leaders move to even out the load
  kTransaction,   // transactions in a partition cannot finish, and may keep keys locked
  kDrop,          // a dropped keyspace is erased once its transactions are finished
  kCopy,          // a keyspace is copied into new partitions
  kRestore,       // a restore or a clone fills a hidden keyspace, or was interrupted
};

// A long-running change to the cluster. Times count from when the current meta leader first saw it.
struct ClusterTask {
  ClusterTaskKind kind = ClusterTaskKind::kUnspecified;
  std::string keyspace{};               // empty for the meta group, or if no keyspace is involved
  std::optional<uint32_t> partition{};  // unset unless the task concerns one partition
  std::vector<uint64_t> from_nodes{};   // nodes that lose replicas
  std::vector<uint64_t> to_nodes{};     // nodes that gain replicas
  uint64_t done = 0;                    // in `unit`
  uint64_t left = 0;                    // in `unit`
  std::string unit{};                   // what is counted, such as "bytes"; empty if unknown
  std::chrono::milliseconds age{0};
  std::chrono::milliseconds idle{0};  // time since the last progress
  std::string waits_for{};            // human-readable, with advice
  // The task needs a node to return or an operator to act, or has long made no progress.
  bool stuck = false;
  std::optional<std::chrono::milliseconds> time_left{};  // at the pace so far, if there is one
};

struct ListTasksResult : Result {
  std::vector<ClusterTask> tasks;     // those that are stuck first; at most 1,000
  uint64_t left_out = 0;              // the number of tasks omitted
  std::vector<std::string> advice{};  // changes to consider, such as more partitions
};

// One node's role in a partition.
struct NodeExplanation {
  uint64_t node_id = 0;
  std::string zone;
  std::string role;  // "holds", "comes", "leaves" or "none"
  std::string why;   // human-readable
};

struct ExplainPartitionResult : Result {
  Partition partition;
  std::vector<NodeExplanation> nodes;  // those with a replica first
  std::string outlook;                 // human-readable: the next step, or what blocks it
};

// Names the node from whose copy the cluster state is recovered.
struct ClusterRecovery {
  uint64_t node_id = 0;      // must be the node that receives the request
  uint64_t line = 0;         // that node's NodeStatus::line, used to detect a retry
  bool accept_loss = false;  // accepts losing changes that it missed; required unless a dry run
};

struct RecoverClusterResult : Result {
  uint64_t line = 0;     // the new NodeStatus::line, or what it would be
  bool changed = false;  // false: it was recovered at this node already
  // Nodes that are not removed, and that this node cannot hear or whose state has diverged.
  std::vector<uint64_t> missing_nodes;
};

// These return what `<<` prints: kvctl's name for the value, or "default".
std::string PrintedText(Replication replication);
std::string PrintedText(Routing routing);
std::string PrintedText(ScriptUse scripts);
std::string PrintedText(Durability durability);
std::string PrintedText(LeaseUse lease);
std::string PrintedText(OnPartition on_partition);
std::string PrintedText(Conflict conflict);
std::string PrintedText(Eviction evict);
std::string PrintedText(ReplicaRole role);
std::string PrintedText(ClusterTaskKind kind);

}  // namespace quorate::client

#endif  // QUORATE_CLUSTER_H_
