// All replicas of one node: the face that replication shows to services and to the cluster layer.
//
// A request names a group; the host finds the replica, and either serves it, or says in a typed
// error that it cannot (NOT_LEADER with a hint, NO_LEADER, WRONG_NODE…) and whether a write may
// have happened. Every call ends by its deadline.
#ifndef SERVER_REPLICATION_REPLICA_HOST_H_
#define SERVER_REPLICATION_REPLICA_HOST_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "common/callback.h"
#include "internal/v1/command.pb.h"
#include "internal/v1/peer.pb.h"
#include "kv/v1/key_value.pb.h"
#include "server/replication/cluster_applier.h"
#include "server/replication/feature_level.h"
#include "server/replication/quiet_group.h"
#include "server/replication/replica_answers.h"
#include "server/replication/replica_health.h"
#include "server/replication/replica_spec.h"
#include "server/replication/replica_stats.h"
#include "server/replication/request_trace.h"
#include "server/runtime/runtime.h"

namespace kv::v1 {
class ReplicaStatus;
}  // namespace kv::v1

namespace quorate {

namespace raft {
class LogStorage;
class RaftNode;
}  // namespace raft

class ChangeFeed;
class DataStore;
class LogStore;
class LogWriter;
class ReplicaListener;
class ReplicaTransport;

// Threads: all methods may be called from any thread unless said otherwise; callbacks run on a loop
// of the runtime (worker or apply) or on the caller's thread, and must not block.
class ReplicaHost {
 public:
  // What it works with. All outlive it.
  struct Parts {
    DataStore* data;
    LogStore* log;
    LogWriter* writer;
    ReplicaTransport* mail;
    ClusterApplier* cluster;        // may be null on nodes without a meta replica
    ChangeFeed* changes = nullptr;  // null: nobody watches
  };

  struct Options {
    Duration election_timeout_min = std::chrono::milliseconds(600);
    Duration election_timeout_max = std::chrono::milliseconds(1200);
    Duration heartbeat_interval = std::chrono::milliseconds(100);
    Duration tick_interval = std::chrono::milliseconds(25);
    double clock_drift_max = 0.01;
    // A group's stored log above this refuses writes (LOG_FULL).
    uint64_t log_bytes_max = uint64_t{1} << 30;
    // A group's log is cut to about this, and entries older than that go, as soon as the data holds
    // their effects durably. A longer log spares followers that were away a snapshot.
    uint64_t log_keep_bytes = uint64_t{16} << 20;
    Duration log_age_max = std::chrono::minutes(10);
    // Ids that a group remembers, bytes of the answers to its atomic batches that also read, and
    // for how long of the group's own age (deduplication_table.h). Part of the replicated state
    // machine: the same on all nodes.
    size_t request_rows_max = 32768;
    size_t request_answer_bytes_max = size_t{16} << 20;
    Duration request_age_max = std::chrono::minutes(10);
    // What all snapshots that this node sends may take of its network and disk; not 0.
    uint64_t snapshot_bytes_per_second = uint64_t{64} << 20;
    // Snapshots on their way at a time, those that leave this node and those that arrive each; not
    // 0.
    size_t snapshots_max = 4;
    // Client writes waiting in one group before QUEUE_FULL.
    size_t pending_writes_max = 8192;
    // Encoded bytes of all client writes on this node that have no answer yet; more are refused
    // with QUEUE_FULL before they cost memory.
    size_t pending_write_bytes_max = size_t{256} << 20;
    // A leader hands over to the group's first member, where its leadership is wanted, once that
    // has been fit to lead for this long: leaders spread again after restarts.
    Duration leadership_return_delay = std::chrono::seconds(10);
    // A group in which nothing has happened for this long goes quiet: it costs neither messages nor
    // CPU until it is asked for something. Zero: never. Somebody must run a QuiescenceMonitor.
    Duration quiet_after{0};
    // Replicas are held after a start until a majority of their group's nodes has said what it
    // remembers (OnRemembered). Only a mutant does without: a disk that was rolled back then votes
    // and acknowledges as if it had never promised anything since.
    bool held_at_start = true;
    // What this node can apply. Tests have it stop at newer commands, as an earlier build would.
    uint32_t feature_level = kFeatureLevelKnown;
    // What is stored of replicas before this one, and no spec speaks of, is removed at the start:
    // the cluster state that the first specs are of knew them. Zero: it may be an older one.
    ReplicaId known_before{};
    // How often the node's machine has lost power under it so far (MachineRecord).
    uint64_t power_losses = 0;
    // Shown each Raft message that leaves, with its sender as it is then: for invariant checkers.
    // Null outside of tests. On a worker's loop.
    std::function<void(const internal::v1::RaftMessage& message, const raft::RaftNode& node,
                       const raft::LogStorage& log)>
        watch_messages = nullptr;
  };

  static std::unique_ptr<ReplicaHost> Create(const Runtime& runtime, const Options& options,
                                             const Parts& parts);
  virtual ~ReplicaHost() = default;

  // Who is told what happens to replicas; they live until Stop has returned. Once, before the first
  // SetReplicas: replicas look at the list without a lock.
  virtual void Listen(std::vector<ReplicaListener*> listeners) = 0;

  // Makes the set of replicas equal to `specs` (by group and incarnation): new ones are recovered
  // from the stores or begun, ones no longer listed are stopped and their data removed; one that
  // stays goes by its new spec (members, placement epoch and wishes may differ). Idempotent. Where
  // a later incarnation takes the place of one that is still a member (it is damaged), only the log
  // of that one goes now, and its data when no spec names it any more.
  virtual void SetReplicas(std::vector<ReplicaSpec> specs) = 0;
  // What all nodes of the cluster can apply: from now on commands that need more are refused as
  // NOT_AVAILABLE_YET, but for owners'. Before it is told, what this node can.
  virtual void SetFeatureLevel(uint32_t level) = 0;
  // For a node about to stop: offers every group led here to the voter that can take over soonest.
  // `done` is called once they are led elsewhere, or cannot be within an election time-out (groups
  // of one voter at once); also when the host stops meanwhile. On any thread.
  virtual void HandOverLeadership(absl::AnyInvocable<void()> done) = 0;
  // Asks the group's leader, which must be here, to hand over to `node`. OK: it did, or `node`
  // leads already. Errors, all not done: REASON_NOT_LEADER with whom to ask; REASON_INVALID_FIELD
  // when the node holds no voter or cannot take over now; REASON_DEADLINE when it did not in time
  // (an election time-out). Who leads is a hint only: it may change at any time.
  virtual void TransferLeadership(GroupId group, NodeId node, CallOptions terms,
                                  absl::AnyInvocable<void(absl::Status)> done) = 0;
  // Stops all loops' work of the host: pending writes end as unknown or not done. No callback comes
  // after it has returned. Call from outside the loops.
  virtual void Stop() = 0;

  // A peer's answer about this node's earlier lives; each once in a life. Groups of more than one
  // voter neither vote nor acknowledge until enough have come, unless this is the first start of
  // the folder. If the peer remembers more than the disk holds, the disk was rolled back: replicas
  // that there were then are damaged, all of them, and never speak again.
  virtual void OnRemembered(const PeerMemory& memory) = 0;
  // A peer's messages; those for replicas not here or of another incarnation are dropped.
  virtual void StepRaft(NodeId from_node, std::vector<internal::v1::RaftMessage> messages) = 0;
  // A peer's part of a snapshot; the same.
  virtual void StepSnapshot(NodeId from_node, internal::v1::SnapshotMessage message) = 0;

  // Proposes `command` (format, feature_level and stamp are filled in here) and answers when it is
  // applied on this leader. Errors as in kv/v1/errors.proto, with the outcome.
  virtual void Write(GroupId group, internal::v1::Command command, CallOptions terms,
                     Callback<WriteAnswer> done) = 0;
  // Meta group only: as Write, answering when the change is applied here.
  virtual void ProposeCluster(internal::v1::ClusterCommand command, MonotonicTime deadline,
                              absl::AnyInvocable<void(absl::Status)> done) = 0;

  // Linearizable under the leader's lease, on the calling thread, without any hand-off; nothing
  // when there is no usable lease. Safe while replicas come and go.
  [[nodiscard]] virtual std::optional<ReadAnswer> TryLeaseGet(GroupId group,
                                                              std::string_view key) = 0;
  // Linearizable by lease or ReadIndex. An empty key reads nothing, and tells of the partition
  // only: whoever has applied its log up to that `applied_index` has all that was acknowledged
  // before.
  virtual void Get(GroupId group, std::string key, CallOptions terms,
                   Callback<ReadAnswer> done) = 0;
  // What the replica here has applied, whether or not it leads or hears of a leader, once that is
  // its log up to `from_index` (0: at once). An empty key as in Get. Does not wake a quiet group.
  virtual void GetApplied(GroupId group, std::string key, uint64_t from_index, CallOptions terms,
                          Callback<ReadAnswer> done) = 0;
  // All at one moment, linearizable. Answers the first keys, in their order: as many as `bytes_max`
  // bytes of values admit, and at least one.
  virtual void GetMany(GroupId group, std::vector<std::string> keys, size_t bytes_max,
                       CallOptions terms, Callback<std::vector<ReadAnswer>> done) = 0;
  virtual void ReadPage(GroupId group, PageQuery query, CallOptions terms,
                        Callback<PageAnswer> done) = 0;
  // Owners of quorum partitions: see applying/record_digest.h. The first one in a life takes a
  // while, and goes on when its asker has given up.
  virtual void Digest(GroupId group, CallOptions terms, Callback<DigestAnswer> done) = 0;

  // ---- Quiet groups, for a QuiescenceMonitor.
  // What this node leads quietly with a member on `node`, and what it follows quietly under it.
  [[nodiscard]] virtual QuietDigest LedQuietly(NodeId node) const = 0;
  [[nodiscard]] virtual QuietDigest FollowedQuietly(NodeId node) const = 0;
  [[nodiscard]] virtual std::vector<QuietGroup> ListFollowedQuietly(NodeId node) const = 0;
  // Nodes of the leaders of all groups followed quietly.
  [[nodiscard]] virtual std::vector<NodeId> QuietLeaders() const = 0;
  // Which of `groups`, which `node` follows quietly, have no leader here that would wake them.
  [[nodiscard]] virtual std::vector<QuietGroup> NotLedFor(
      NodeId node, const std::vector<QuietGroup>& groups) const = 0;
  // `node` is silent, or denied that it leads `groups`: wakes those followers.
  virtual void SuspectLeadersOn(NodeId node) = 0;
  virtual void SuspectLeadersOf(const std::vector<QuietGroup>& groups) = 0;
  // `node` has begun a new life: wakes followers of its leaders, and leaders with members on it.
  virtual void WakeQuietWith(NodeId node) = 0;

  // Leader's node as far as known here; 0: unknown or no replica here.
  [[nodiscard]] virtual NodeId LeaderOf(GroupId group) const = 0;
  // All known leaders by group.
  [[nodiscard]] virtual std::map<GroupId, NodeId> Leaders() const = 0;
  // Replicas here whose log or data is damaged, or in part gone; their peers' are better.
  [[nodiscard]] virtual std::vector<DamagedReplica> Damaged() const = 0;
  // Every replica wanted here was recovered, or found damaged, and none is held or returning: none
  // of the rest will turn out to be damaged by its start, and all of them count.
  [[nodiscard]] virtual bool AllStarted() const = 0;
  // An error: a write to one of the stores failed (fsync error, disk full), so nothing that writes
  // is served until the next start. It is the first one, for good.
  [[nodiscard]] virtual absl::Status StoreHealth() const = 0;
  // Status of all replicas here; with checksum each is read completely on the background loop, a
  // part at a time, and all as of one moment.
  virtual void ListReplicas(bool checksum, Callback<std::vector<kv::v1::ReplicaStatus>> done) = 0;
  struct StatusQuestion {
    std::string keyspace{};  // only its replicas; empty: all
    bool checksum = false;
    // Nothing is summed up after it: REASON_DEADLINE.
    MonotonicTime deadline = MonotonicTime::max();
  };
  // The same for who wants less, or does not wait for ever. A fake may tell of all.
  virtual void ListReplicasFor(StatusQuestion question,
                               Callback<std::vector<kv::v1::ReplicaStatus>> done);
  // What is published anyway: asks no loop.
  [[nodiscard]] virtual HostStats Figures() const = 0;
  // The newest stamp any group here has given or applied, in microseconds: for request ids.
  [[nodiscard]] virtual uint64_t ClusterTimeMicros() const = 0;

  // Shows every replica's core, durable log, and what it has applied, for invariant checkers. Only
  // where nothing else runs during the call: between two events of the simulator.
  using Inspector =
      std::function<void(const ReplicaSpec& spec, const raft::RaftNode& node,
                         const raft::LogStorage& log, const internal::v1::ReplicaMeta& applied)>;
  virtual void Inspect(const Inspector& inspector) const = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_HOST_H_
