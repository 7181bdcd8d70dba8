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
#include "proto/feature_level.h"
#include "server/replication/chunk_sizes.h"
#include "server/replication/cluster_applier.h"
#include "server/replication/impaired_nodes.h"
#include "server/replication/quiet_group.h"
#include "server/replication/replica_answers.h"
#include "server/replication/replica_health.h"
#include "server/replication/replica_spec.h"
#include "server/replication/replica_stats.h"
#include "server/replication/request_trace.h"
#include "server/replication/wall_bounds.h"
#include "server/runtime/round_trips.h"
#include "server/runtime/runtime.h"

namespace kv::v1 {
class ReplicaStatus;
}  // namespace kv::v1

namespace quorate {

namespace raft {
class LogStorage;
class RaftNode;
}  // namespace raft

class CacheKeeper;
class ChangeFeed;
class DataStore;
class DiskSpace;
class LogStore;
class LogWriter;
class ReplicaListener;
class ReplicaTransport;
class WriteNotes;

// Hosts all replicas of a node, and is the interface of replication to the services and the cluster
// layer. A request names a group. The host serves it or returns a typed error (NOT_LEADER with a
// hint, NO_LEADER, WRONG_NODE…) that says whether a write may have happened. Every call ends by its
// deadline.
//
// Methods are thread-safe unless noted otherwise. Callbacks run on a loop of the runtime, on the
// caller's thread or as CallOptions allow, and must not block.
class ReplicaHost {
 public:
  // The host's dependencies, which must outlive it.
  struct Parts {
    DataStore* data;
    LogStore* log;
    LogWriter* writer;
    ReplicaTransport* transport;
    ClusterApplier* cluster;        // may be null on nodes without a meta replica
    ChangeFeed* changes = nullptr;  // null: nobody watches
    WriteNotes* notes = nullptr;    // null: no write is sampled
    DiskSpace* space = nullptr;     // null: everything fits
    CacheKeeper* caches = nullptr;  // needed if any replica is of a cache
    const RoundTrips* round_trips = &RoundTrips::None();
    // Returns another node's wall clock, if it was heard lately. Without it, no stop counts.
    std::function<std::optional<WallBounds>(NodeId)> wall_clock_of{};
  };

  struct Options {
    Duration election_timeout_min = std::chrono::milliseconds(600);
    Duration election_timeout_max = std::chrono::milliseconds(1200);
    Duration heartbeat_interval = std::chrono::milliseconds(100);
    Duration tick_interval = std::chrono::milliseconds(25);
    double clock_drift_max = 0.01;
    // A group whose log reaches this size rejects writes with LOG_FULL.
    uint64_t log_bytes_max = uint64_t{1} << 30;
    // A log is truncated to about this size and age, once the entries' effects are durable in the
    // data store. A longer log lets followers that were down catch up without a snapshot.
    uint64_t log_keep_bytes = uint64_t{16} << 20;
    Duration log_age_max = std::chrono::minutes(10);
    // The limits of each group's DeduplicationTable: ids, bytes of atomic batch answers, and age in
    // group time. They are part of the state machine, and must be equal on all nodes.
    size_t request_rows_max = 32768;
    size_t request_answer_bytes_max = size_t{16} << 20;
    Duration request_age_max = std::chrono::minutes(10);
    // The memory for all those tables on this node. A DeduplicationTrimmer keeps them within it.
    size_t request_memory_bytes = size_t{128} << 20;
    // The combined rate of all snapshots that this node sends. It must not be 0.
    uint64_t snapshot_bytes_per_second = uint64_t{64} << 20;
    // The limit on concurrent snapshots in each direction. It must not be 0.
    size_t snapshots_max = 4;
    // A group with this many pending writes rejects more with QUEUE_FULL.
    size_t pending_writes_max = 8192;
    // Limits the encoded size of all pending writes on this node. Further writes are rejected with
    // QUEUE_FULL before they are queued.
    size_t pending_write_bytes_max = size_t{256} << 20;
    // A value of the default size limit, and an import's batch, stay whole.
    ChunkSizes chunks{.whole_bytes_max = size_t{1536} << 10};
    // A leader hands over to the preferred leader (the first member) once that has been fit to lead
    // for this long. This rebalances leaders after restarts.
    Duration leadership_return_delay = std::chrono::seconds(10);
    // A group quiesces after being idle this long, and then uses no messages or CPU until its next
    // request. Zero means never. Any other value requires a running QuiescenceMonitor.
    Duration quiet_after{0};
    // After a start, replicas wait until a majority of their group has answered the rollback check
    // (OnRemembered). Only a mutation test turns this off: a node with a rolled-back disk could
    // then contradict its earlier votes and acknowledgements.
    bool held_at_start = true;
    // The level that this node announces. Tests lower it to imitate an older build.
    uint32_t feature_level = kFeatureLevelKnown;
    // At start-up, stored replicas with a lower id are deleted unless a spec mentions them. The
    // cluster state behind the first specs must know all such ids. Pass zero if it may be outdated.
    ReplicaId known_before{};
    // How many power losses this node has been through (MachineRecord).
    uint64_t power_losses = 0;
    // Lets invariant checkers see each outgoing Raft message and its sender's state. It is called
    // on a worker's loop, and is null outside tests.
    std::function<void(const internal::v1::RaftMessage& message, const raft::RaftNode& node,
                       const raft::LogStorage& log)>
        watch_messages = nullptr;
  };

  static std::unique_ptr<ReplicaHost> Create(const Runtime& runtime, const Options& options,
                                             const Parts& parts);
  virtual ~ReplicaHost() = default;

  // Sets the listeners, which must live until Stop returns. Call it once, before the first
  // SetReplicas, since replicas read the list without a lock.
  virtual void Listen(std::vector<ReplicaListener*> listeners) = 0;

  // Makes the set of replicas match `specs`, by group and incarnation. It recovers or creates new
  // replicas, stops and deletes unlisted ones, and updates the specs of the rest. It is idempotent.
  // If a new incarnation replaces a damaged one that is still a member, the old log is deleted now,
  // but the old data only when no spec mentions it any more.
  virtual void SetReplicas(std::vector<ReplicaSpec> specs) = 0;
  // Sets the level that all nodes support; it starts at this node's own. Below the level that this
  // node requires, only the meta group takes commands, and the others fail with NO_LEADER.
  virtual void SetFeatureLevel(uint32_t level) = 0;
  // Makes leaders leave these nodes, and refuse values that too few replicas have room for.
  virtual void SetImpaired(ImpairedNodes nodes) = 0;
  // Prepares for shutdown by transferring each group led here to the voter that can take over
  // soonest. It calls `done`, on any thread, when every transfer has finished or has used up an
  // election timeout, or when the host stops. Groups with one voter are skipped.
  virtual void HandOverLeadership(absl::AnyInvocable<void()> done) = 0;
  // Transfers leadership from the local replica to `node`, and also succeeds if `node` already
  // leads. Errors, all not done: REASON_NOT_LEADER with a hint; REASON_INVALID_FIELD if `node` has
  // no voter or cannot take over now; REASON_DEADLINE after an election timeout. Leadership may
  // move again at any time.
  virtual void TransferLeadership(GroupId group, NodeId node, CallOptions options,
                                  absl::AnyInvocable<void(absl::Status)> done) = 0;
  // Stops the host's work on all loops. Pending writes fail as unknown or not done, and no callback
  // runs after this returns. Call it from outside the loops.
  virtual void Stop() = 0;

  // Takes a peer's answer to the rollback check, once per peer and start. Groups with several
  // voters neither vote nor acknowledge until enough peers have answered, unless the data directory
  // is new. If the peer remembers more than the disk holds, the disk was rolled back, and all
  // replicas that existed then are quarantined for good.
  virtual void OnRemembered(const PeerMemory& memory) = 0;
  // Delivers a peer's messages, dropping those for absent replicas or other incarnations.
  virtual void StepRaft(NodeId from_node, std::vector<internal::v1::RaftMessage> messages) = 0;
  // Likewise, for a snapshot message and for one of the read barrier.
  virtual void StepSnapshot(NodeId from_node, internal::v1::SnapshotMessage message) = 0;
  virtual void StepBarrier(NodeId from_node, const internal::v1::BarrierMessage& message) = 0;

  // Proposes `command` (format, feature_level and stamp are filled in here) and answers when it is
  // applied on this leader. Errors as in kv/v1/errors.proto, with the outcome. Writes and
  // linearizable reads wait for the keys that transactions have locked.
  virtual void Write(GroupId group, internal::v1::Command command, CallOptions options,
                     Callback<WriteAnswer> done) = 0;
  // Like Write, but proposes a cluster state change to the meta group.
  virtual void ProposeCluster(internal::v1::ClusterCommand command, MonotonicTime deadline,
                              absl::AnyInvocable<void(absl::Status)> done) = 0;

  // Serves a linearizable read under the leader's lease, on the calling thread. Returns nullopt if
  // it cannot, as without a valid lease. It is safe while replicas are added and removed.
  [[nodiscard]] virtual std::optional<ReadAnswer> TryLeaseGet(GroupId group,
                                                              std::string_view key) = 0;
  // Serves a linearizable read (read_barrier.h). An empty key returns only the partition's
  // position: a replica that reaches that `applied_index` has every write acknowledged before.
  virtual void Get(GroupId group, std::string key, CallOptions options,
                   Callback<ReadAnswer> done) = 0;
  // Reads the local replica, with or without a leader, once it has applied `from_index` (0: at
  // once). An empty key works as in Get. This does not wake a quiet group.
  virtual void GetApplied(GroupId group, std::string key, uint64_t from_index, CallOptions options,
                          Callback<ReadAnswer> done) = 0;
  // Reads the keys atomically and linearizably. It answers a prefix of `keys`: as many as fit in
  // `bytes_max` bytes of values, and at least one.
  virtual void GetMany(GroupId group, std::vector<std::string> keys, size_t bytes_max,
                       CallOptions options, Callback<std::vector<ReadAnswer>> done) = 0;
  virtual void ReadPage(GroupId group, PageQuery query, CallOptions options,
                        Callback<PageAnswer> done) = 0;
  // Returns a quorum owner's digest (applying/record_digest.h). The first call after a start builds
  // it, which is slow and continues even if the caller gives up.
  virtual void Digest(GroupId group, CallOptions options, Callback<DigestAnswer> done) = 0;
  // Runs a task that reads kept changes from the data store on a reader (reader_pool.h). The caller
  // limits how many it has under way. Stop waits for those that run, and drops the others.
  virtual void ReadChanges(Task read) = 0;

  // ---- For callers that read the data store themselves.
  // Returns a linearizable view under the leader's lease, or nullopt as TryLeaseGet does.
  [[nodiscard]] virtual std::optional<ReplicaView> TryLeaseView(GroupId group) = 0;
  // Returns the view of a replica that believes it leads, or nullopt. It was linearizable if the
  // replica afterwards commits a write or serves a get in the same term.
  [[nodiscard]] virtual std::optional<ReplicaView> TryUnconfirmedView(GroupId group) = 0;
  // Returns a view that has all that `read`, a get without a key, saw.
  [[nodiscard]] virtual absl::StatusOr<ReplicaView> ViewAfter(const ReadAnswer& read) = 0;
  // Runs a task on a reader. Tasks that are `slow` get only a few readers. The caller limits how
  // many it has under way. Stop treats them as in ReadChanges.
  virtual void PostRead(GroupId group, bool slow, Task read) = 0;
  // Takes an error of the store, and returns the one for the client. A damaged replica is rebuilt.
  [[nodiscard]] virtual absl::Status ReportUnreadable(GroupId group, ReplicaId replica,
                                                      const absl::Status& why) = 0;

  // ---- Quiet groups, for a QuiescenceMonitor.
  // These describe the quiet groups led here with a member on `node`, and those led by `node`.
  [[nodiscard]] virtual QuietDigest LedQuietly(NodeId node) const = 0;
  [[nodiscard]] virtual QuietDigest FollowedQuietly(NodeId node) const = 0;
  [[nodiscard]] virtual std::vector<QuietGroup> ListFollowedQuietly(NodeId node) const = 0;
  // Returns the nodes that lead the quiet groups which this node follows.
  [[nodiscard]] virtual std::vector<NodeId> QuietLeaders() const = 0;
  // Returns those of `groups`, quiet on `node`, that have no leader here to wake them.
  [[nodiscard]] virtual std::vector<QuietGroup> NotLedFor(
      NodeId node, const std::vector<QuietGroup>& groups) const = 0;
  // These wake the followers of a node that is silent, or that has denied leading `groups`.
  virtual void SuspectLeadersOn(NodeId node) = 0;
  virtual void SuspectLeadersOf(const std::vector<QuietGroup>& groups) = 0;
  // Wakes the groups that `node` leads or follows, for example because it has restarted.
  virtual void WakeQuietWith(NodeId node) = 0;

  // Returns the leader's node, or 0 if it is unknown or the group has no replica here.
  [[nodiscard]] virtual NodeId LeaderOf(GroupId group) const = 0;
  [[nodiscard]] virtual std::map<GroupId, NodeId> Leaders() const = 0;
  // Returns the term in which the local replica leads, or 0 if it does not.
  [[nodiscard]] virtual uint64_t LedTerm(GroupId group) const = 0;
  // Returns the unfinished transactions of the local replicas that have any.
  [[nodiscard]] virtual std::map<GroupId, TransactionRecords> Transactions() const = 0;
  // Returns the local replicas whose log or data is corrupt or partly missing.
  [[nodiscard]] virtual std::vector<DamagedReplica> Damaged() const = 0;
  // Returns whether every replica has started or been found damaged. None is then waiting for the
  // rollback check or catching up after a power loss, so all undamaged ones count towards quorums.
  [[nodiscard]] virtual bool AllStarted() const = 0;
  // Returns the first write error of either store, such as a failed fsync or a full disk. After
  // one, the node serves no writes until it restarts.
  [[nodiscard]] virtual absl::Status StoreHealth() const = 0;
  // Returns the status of all local replicas. With `checksum`, it reads all their data from one
  // snapshot, in parts, on the background loop.
  virtual void ListReplicas(bool checksum, Callback<std::vector<kv::v1::ReplicaStatus>> done) = 0;
  struct StatusOptions {
    std::string keyspace{};  // only its replicas; empty: all
    bool checksum = false;
    // Checksumming stops at this time, with REASON_DEADLINE.
    MonotonicTime deadline = MonotonicTime::max();
  };
  // Like ListReplicas, with a filter and a deadline. A fake may ignore them.
  virtual void ListReplicasFor(StatusOptions options,
                               Callback<std::vector<kv::v1::ReplicaStatus>> done);
  // Returns the published stats, without waiting for any loop.
  [[nodiscard]] virtual HostStats Stats() const = 0;
  // Returns the newest stamp assigned or applied on this node, in microseconds, for request ids.
  [[nodiscard]] virtual uint64_t ClusterTimeMicros() const = 0;

  // Lets invariant checkers see each replica's Raft core, durable log and applied state. Nothing
  // else may run during the call, so use it only between simulator events.
  using Inspector =
      std::function<void(const ReplicaSpec& spec, const raft::RaftNode& node,
                         const raft::LogStorage& log, const internal::v1::ReplicaMeta& applied)>;
  virtual void Inspect(const Inspector& inspector) const = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_HOST_H_
