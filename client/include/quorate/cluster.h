// The cluster as clients see it: nodes, keyspaces with their policies and placements, replicas.
// Plain values.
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
  std::string address;         // host:port for clients
  std::string peer_address;    // host:port for other nodes
  std::string http_address;    // host:port of metrics and health
  std::string zone;            // a path such as "region/zone"; may be empty
  uint32_t weight = 1;         // share of the data relative to other nodes
  bool drained = false;        // its replicas are moved away, and it gets no others
  bool removed = false;        // lost for good, and given up
  uint32_t feature_level = 0;  // what its version knows; what some node does not know yet waits
};

enum class Replication : uint8_t { kDefault, kRaft, kQuorum };
enum class Routing : uint8_t { kDefault, kTag, kWhole };
// kBuffered: acknowledged from the page caches of a majority; power loss of a majority loses recent
// writes, and the partition then stays down until it is recovered without them.
enum class Durability : uint8_t { kDefault, kFsync, kBuffered };
enum class LeaseUse : uint8_t { kDefault, kOn, kOff };
// Quorum keyspaces, when too few owners can be reached. kStrict: refuses. kSloppy: other nodes
// stand in for them; reads may then miss acknowledged writes.
enum class OnPartition : uint8_t { kDefault, kStrict, kSloppy };
// Quorum keyspaces: what becomes of writes to one key of which neither knew of the other. kLww: the
// later one stays, by the clocks of the nodes that took them. kSiblings: both do, until a write
// replaces them that has read them (WriteOptions::context).
enum class Conflict : uint8_t { kDefault, kLww, kSiblings };

// A keyspace's place on CAP/PACELC. Zero values mean the server's default.
struct Policy {
  Replication replication = Replication::kDefault;  // raft
  uint32_t replicas = 0;    // copies of each partition: 1, 3, 5 or 7; with quorum any up to 7
  uint32_t partitions = 0;  // a power of two, 1..4096; default 16; fixed
  Routing routing = Routing::kDefault;           // tag: "{…}" in a key decides; fixed
  ReadMode read = ReadMode::kDefault;            // linearizable
  Durability durability = Durability::kDefault;  // fsync
  uint32_t value_bytes_max = 0;                  // default 1 MiB, at most 16 MiB
  LeaseUse lease = LeaseUse::kDefault;           // on
  // Quorum keyspaces: the fewest owners that answer a read, and that store a write.
  QuorumSize read_quorum = QuorumSize::kDefault;
  QuorumSize write_quorum = QuorumSize::kDefault;
  bool atomic = false;              // quorum keyspaces: each key is a linearizable register
  uint32_t staleness_bound_ms = 0;  // with read = kBounded: how old an answer may be; 5000
  OnPartition on_partition = OnPartition::kDefault;  // quorum keyspaces: strict
  Conflict conflict = Conflict::kDefault;            // quorum keyspaces: lww; fixed
  // Writes that name no ttl get this one; at most kTtlMax. A change concerns later writes only. Not
  // with `atomic` or kSiblings; needs feature level 12 on all nodes. Unset: none, and in
  // Client::AlterKeyspace as it is; there kNeverExpires removes it. Servers tell none as unset.
  std::optional<std::chrono::milliseconds> ttl{};
  // Raft keyspaces: every replica keeps every change for so long, 1 s to kTtlMax, so that a watch
  // can go on from a token as old. Each write is stored twice for that time. Needs feature level 13
  // on all nodes. Unset: off, and in Client::AlterKeyspace as it is; there zero turns it off.
  std::optional<std::chrono::milliseconds> changes{};

  friend bool operator==(const Policy&, const Policy&) = default;
};

// What of a policy shall be otherwise: one member for each of Policy's. What is not set stays as it
// is.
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
};

// `policy` with these knobs. Where `read` becomes another mode than kBounded, a bound that is not
// named goes with it. A ttl or `changes` that is removed becomes zero, as AlterKeyspace needs it.
[[nodiscard]] Policy Altered(const Policy& policy, const PolicyKnobs& knobs);

// A change of a keyspace's policy that is under way. Until it is through, the policy in force is
// knob by knob the stricter of both, and what is promised the weaker.
struct PolicyChange {
  Policy from;
  Policy to;
  // Nobody goes by `from` any more; what was written under it is being brought up to what `to`
  // promises.
  bool catching_up = false;
  std::vector<uint64_t> waits_for{};  // nodes; only in answers to AlterKeyspace
};

struct ReplicaRef {
  uint64_t node_id = 0;
  uint64_t incarnation = 0;  // this life of the replica; never reused
};

struct Partition {
  uint32_t partition = 0;
  uint64_t group_id = 0;  // the Raft group
  uint64_t epoch = 0;     // grows whenever the owners change
  std::vector<ReplicaRef> replicas;
  // While a move is under way: all of them as they shall be. Empty: no move.
  std::vector<ReplicaRef> coming;
};

struct KeyspaceInfo {
  uint64_t id = 0;
  std::string name;
  Policy policy;  // in force
  uint64_t policy_epoch = 0;
  uint32_t era = 0;
  std::vector<Partition> partitions;  // in order
  std::optional<PolicyChange> change{};
};

struct ClusterState {
  std::string cluster_id;  // 32 hexadecimal digits
  uint64_t epoch = 0;
  std::vector<Node> nodes;               // by id
  std::vector<KeyspaceInfo> keyspaces;   // by name
  std::map<uint64_t, uint64_t> leaders;  // group → node; hints; group 0 is the meta group
  Partition meta;                        // where the meta group is
};

struct PeerView {
  uint64_t node_id = 0;
  bool alive = false;          // heard from lately
  uint64_t last_heard_ms = 0;  // how long ago; 0: never
  uint64_t epoch = 0;          // of the cluster state it last announced
  // Its cluster state is of another history, so neither node takes the other's; it is not `alive`.
  bool other_history = false;
};

// A replica of a raft partition whose data is not what the others have as of one log entry.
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
  uint64_t boot = 0;  // counted up at each start
  bool ready = false;
  std::string not_ready_reason;
  uint64_t epoch = 0;
  std::vector<PeerView> peers;
  uint64_t uptime_ms = 0;
  uint32_t replicas = 0;
  uint32_t leaders = 0;
  uint64_t meta_leader = 0;  // 0: unknown
  // Since it started; 0: unknown.
  uint64_t requests_total = 0;
  uint64_t errors_total = 0;     // of them, answered with an error
  uint64_t memory_bytes = 0;     // in RAM now
  uint64_t disk_bytes = 0;       // of the files in its data directory
  uint64_t hints = 0;            // writes that it keeps for owners that could not be reached
  bool hints_uncounted = false;  // it has not looked through them yet since its start
  std::vector<DifferingReplica> differing;  // found in partitions that it leads
  uint64_t line = 0;        // how often its cluster state was recovered (Client::RecoverCluster)
  bool leads_meta = false;  // it leads the meta group, and that can make changes
  // How far its clock is ahead of the median of all nodes that it hears; nothing: it hears none.
  std::optional<std::chrono::milliseconds> clock_offset{};
  // Client::NodeSettingsAsync; none from a node of a version that does not tell.
  std::vector<NodeSetting> settings{};
  // errors_total without absent keys and false conditions; nodes up to 0.2.0 include them.
  uint64_t failures_total = 0;
  uint64_t disk_total_bytes = 0;  // of the volume that holds its data; 0: unknown
  uint64_t disk_free_bytes = 0;
  bool store_failed = false;  // all its replicas have stopped
};

// kOwner: of a quorum keyspace, where nobody leads.
enum class ReplicaRole : uint8_t { kUnspecified, kFollower, kCandidate, kLeader, kOwner };

struct ReplicaSize {
  uint64_t keys = 0;
  uint64_t bytes = 0;  // of keys and values
  bool exact = false;  // both were counted; else estimated from a sample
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
  std::string fault;  // not empty: quarantined, and why
  uint64_t log_bytes = 0;
  // Incarnations, in the newest configuration that the replica knows; `voters_outgoing` is empty
  // but while voters change.
  std::vector<uint64_t> voters;
  std::vector<uint64_t> voters_outgoing;
  std::vector<uint64_t> learners;
  // Its machine lost power in a keyspace without fsync: until it has again all that it may have
  // acknowledged, it neither votes nor counts.
  bool returning = false;
  // Of the entry at last_index. Of two logs the one that ends in the later term holds more of what
  // was committed; of equal terms the longer one.
  uint64_t last_term = 0;
  // Client::ReplicaSizesAsync; nothing: it cannot be read, or the node's version does not tell.
  std::optional<ReplicaSize> size{};
};

// Which replica goes where.
struct PartitionMove {
  std::string keyspace;  // empty in DrainNodeResult: the meta group
  uint32_t partition = 0;
  uint64_t from_node = 0;
  uint64_t to_node = 0;  // 0 in DrainNodeResult: nowhere, the group gets smaller
};

// A partition that goes on from one replica alone.
struct PartitionRecovery {
  std::string keyspace;
  uint32_t partition = 0;
  uint64_t from_node = 0;
  uint64_t incarnation = 0;  // of the replica there
  bool accept_loss = false;  // what only the others have is lost; must be true but in a dry run
};

struct ClusterStateResult : Result {
  ClusterState state;
};

struct InitResult : Result {
  std::string cluster_id;
  bool created = false;  // false: the node belonged to this cluster before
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
  bool changed = false;  // false: it was, or was becoming, so already
  Policy from{};         // Client::AlterKnobs: what it was changed from
};

struct DropKeyspaceResult : Result {
  KeyspaceInfo keyspace;  // what was dropped
};

struct MovePartitionResult : Result {
  Partition partition;   // its `coming` is empty once the move is through
  bool changed = false;  // false: it was under way, or through, already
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
  bool changed = false;              // false: it was so already
  std::vector<PartitionMove> moves;  // replicas that wait to be moved away
  // RemoveNode: partitions of which no other node that is left has a replica; the first 1,000, and
  // how many there are. A meta leader of an earlier version names none.
  std::vector<PartitionName> last_copies{};
  uint64_t last_copies_total = 0;
};

// One owned partition of a quorum keyspace beside another owner's copy of it.
struct RepairProgress {
  std::string keyspace;
  uint32_t partition = 0;
  uint64_t peer_node = 0;  // the other owner's
  bool running = false;
  bool due = false;  // waits for its turn, or for the other node
  // Since both were last equal; nothing: not since the node's start.
  std::optional<std::chrono::milliseconds> equal_since;
  uint64_t keys_mended = 0;  // since the node's start
  uint64_t bytes = 0;        // that comparing and mending took, since then
  uint32_t percent = 0;      // running: how far through the keys
  std::string failure;       // of the last attempt; empty: it did not fail
};

struct RunRepairResult : Result {
  uint32_t due = 0;  // comparisons that the node begins now
};

struct RepairStatusResult : Result {
  std::vector<RepairProgress> progress;
};

// A write that is gone, since one stayed that did not know of it, nor it of that.
struct LostValue {
  std::string key;
  Version version;
  std::string value;
  bool deleted = false;  // it removed the key
  Version kept_version;
  std::chrono::milliseconds age{0};  // since the node saw it
};

struct ListConflictsResult : Result {
  std::vector<LostValue> lost;  // the oldest first
  uint64_t dropped = 0;         // so many more were remembered once, of all keyspaces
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
  kHeldUp,        // a partition has to be mended, and no move can begin
};

// One long change of the cluster. Times count from when the node that leads the meta group now
// first saw it.
struct ClusterTask {
  ClusterTaskKind kind = ClusterTaskKind::kUnspecified;
  std::string keyspace{};               // empty: of none, or of the meta group
  std::optional<uint32_t> partition{};  // nothing: it is not about one partition
  std::vector<uint64_t> from_nodes{};   // that lose replicas by it
  std::vector<uint64_t> to_nodes{};     // that get some
  uint64_t done = 0;                    // in `unit`
  uint64_t left = 0;                    // in `unit`
  std::string unit{};  // "bytes", "replicas" or "nodes"; empty: how far it is cannot be told
  std::chrono::milliseconds age{0};
  std::chrono::milliseconds idle{0};  // since it last got further
  std::string waits_for{};            // for people, with what helps
  // It will not end unless a node returns or an operator acts, or has not got further for long.
  bool stuck = false;
};

struct ListTasksResult : Result {
  std::vector<ClusterTask> tasks;  // those that are stuck first; at most 1,000
  uint64_t left_out = 0;           // so many more there are
};

// What one node is to a partition.
struct NodeExplanation {
  uint64_t node_id = 0;
  std::string zone;
  std::string role;  // "holds", "comes", "leaves" or "none"
  std::string why;   // for people
};

struct ExplainPartitionResult : Result {
  Partition partition;
  std::vector<NodeExplanation> nodes;  // those with a replica first
  std::string outlook;                 // for people: what happens next, or what it waits for
};

// A cluster whose state goes on from what one node holds.
struct ClusterRecovery {
  uint64_t node_id = 0;      // the node that is asked; another one refuses
  uint64_t line = 0;         // NodeStatus::line as found there: by it a repeat is told
  bool accept_loss = false;  // changes that it has not seen are lost; true but in a dry run
};

struct RecoverClusterResult : Result {
  uint64_t line = 0;     // that it is on now, or would be
  bool changed = false;  // false: it was recovered at this node already
  // Not removed, and either not heard by that node or with a state of another history.
  std::vector<uint64_t> missing_nodes;
};

// What `<<` prints: the words of kvctl, and "default".
std::string PrintedText(Replication replication);
std::string PrintedText(Routing routing);
std::string PrintedText(Durability durability);
std::string PrintedText(LeaseUse lease);
std::string PrintedText(OnPartition on_partition);
std::string PrintedText(Conflict conflict);
std::string PrintedText(ReplicaRole role);
std::string PrintedText(ClusterTaskKind kind);

}  // namespace quorate::client

#endif  // QUORATE_CLUSTER_H_
