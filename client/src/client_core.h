// The client library without threads and gRPC: what the public Client wraps in production, and what
// the simulator runs on virtual time.
#ifndef CLIENT_SRC_CLIENT_CORE_H_
#define CLIENT_SRC_CLIENT_CORE_H_

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "client/src/transport/transport.h"
#include "common/executor.h"
#include "proto/keyspace_kind.h"
#include "quorate/access.h"
#include "quorate/batch.h"
#include "quorate/cluster.h"
#include "quorate/options.h"
#include "quorate/result.h"
#include "quorate/transaction.h"
#include "quorate/watch.h"

namespace quorate::client {

class Client;
struct CoreParts;
struct OperationSpec;

using HiddenKinds = std::map<std::string /*NAME~ID*/, KeyspaceKind>;

// ClientCore::FindKeyspace, for a call that may outlive the core.
void StartLookup(std::shared_ptr<CoreParts> parts, OperationSpec spec, Handler<Result> handler);

struct ClientCoreOptions {
  // The nodes to contact first, as host:port.
  std::vector<std::string> endpoints;
  // These three outlive the core's Close and every answer of the transport.
  Transport* transport = nullptr;
  const Clock* clock = nullptr;
  // Runs timers (retries, waits); the happy path does not touch it.
  Executor* executor = nullptr;
  // Seeds jitter and node selection, and the client id if that is unset.
  uint64_t seed = 0;
  std::optional<std::array<uint8_t, 16>> client_id;
  // As ClientOptions.
  size_t inflight_max = ClientOptions().inflight_max;
  size_t inflight_bytes_max = ClientOptions().inflight_bytes_max;
  std::function<void(const Breach& breach)> on_breach{};
  bool short_lived = false;
  std::chrono::nanoseconds default_timeout = kDefaultTimeout;
  // The executor that runs the transport's responses, if not `executor`. It must outlive the core.
  const Executor* transport_loop = nullptr;
  std::function<void(const Retry& retry)> on_retry{};
  std::string region{};
};

// All calls return at once; handlers run exactly once, on the caller's thread, the transport's or
// the executor's. Contracts of the single calls: quorate/keyspace.h and quorate/client.h. Any
// thread.
class ClientCore {
 public:
  explicit ClientCore(const ClientCoreOptions& options);
  ~ClientCore() { Close(); }
  ClientCore(const ClientCore&) = delete;
  ClientCore& operator=(const ClientCore&) = delete;

  [[nodiscard]] static ClientCore& Of(Client& client);

  // Cancels operations that wait for a timer or the cluster state, and blocks new sends. Attempts
  // in flight end when the transport ends them. Idempotent.
  void Close();

  [[nodiscard]] uint64_t breaches() const;
  // Returns whether this thread runs responses or timers, and so must not block on a call.
  [[nodiscard]] bool IsOwnThread() const;
  // Returns whether this thread called Close. Close cancels calls one by one, so one call's handler
  // cannot wait for another. New calls end immediately, so waiting for them is safe.
  [[nodiscard]] bool IsClosingThread() const;
  [[nodiscard]] MonotonicTime Now() const;

  void Get(const std::string& keyspace, std::string_view key, const ReadOptions& options,
           Handler<GetResult> handler);
  void Put(const std::string& keyspace, std::string_view key, std::string_view value,
           const WriteOptions& options, Handler<WriteResult> handler);
  void Delete(const std::string& keyspace, std::string_view key, const WriteOptions& options,
              Handler<WriteResult> handler);
  void Touch(const std::string& keyspace, std::string_view key, const WriteOptions& options,
             Handler<WriteResult> handler);
  void Increment(const std::string& keyspace, std::string_view key, int64_t delta,
                 const IncrementOptions& options, Handler<IncrementResult> handler);
  void Batch(const std::string& keyspace, const BatchOperations& operations,
             const BatchOptions& options, Handler<BatchResult> handler);
  void Transact(const std::vector<TransactionStep>& steps, const TransactionOptions& options,
                Handler<TransactionResult> handler);
  void Scan(const std::string& keyspace, const ScanRange& range, const ScanOptions& options,
            Handler<ScanPage> handler);
  // Never null; see client/src/watch/watch_call.h.
  [[nodiscard]] std::shared_ptr<WatchCall> Watch(const std::string& keyspace,
                                                 const WatchRange& range,
                                                 const WatchOptions& options);

  // Succeeds once the keyspace is known to exist.
  void FindKeyspace(const std::string& keyspace, const ReadOptions& options,
                    Handler<Result> handler);

  // Sends any admin request. On success, `fill(response, result)` completes the result. It is
  // defined in admin/admin_call.h; the functions below wrap it for the public types.
  template <class R, class Request, class Fill>
  void CallAdmin(const std::string& address, Request request, const AdminOptions& options,
                 Handler<R> handler, Fill fill);
  void GetClusterState(const AdminOptions& options, Handler<ClusterStateResult> handler);
  // The same, with the hidden keyspaces among the others. It fills `hidden` before `handler` runs.
  void GetWholeState(const AdminOptions& options, HiddenKinds* hidden,
                     Handler<ClusterStateResult> handler);
  // Reads the nodes, and only the keyspace of this name.
  void GetKeyspaceState(const std::string& name, const AdminOptions& options,
                        Handler<ClusterStateResult> handler);
  void CreateKeyspace(const std::string& name, const Policy& policy, const AdminOptions& options,
                      Handler<CreateKeyspaceResult> handler);
  void AlterKeyspace(const std::string& name, const Policy& policy, uint64_t policy_epoch,
                     const AdminOptions& options, Handler<AlterKeyspaceResult> handler);
  void AlterKnobs(const std::string& name, const PolicyKnobs& knobs, const AdminOptions& options,
                  Handler<AlterKeyspaceResult> handler);
  void DropKeyspace(const std::string& name, const AdminOptions& options,
                    Handler<DropKeyspaceResult> handler);
  void MovePartition(const PartitionMove& move, bool cancel, const AdminOptions& options,
                     Handler<MovePartitionResult> handler);
  void RecoverPartition(const PartitionRecovery& recovery, const AdminOptions& options,
                        Handler<RecoverPartitionResult> handler);
  void DrainLeaders(uint64_t node_id, bool undo, const AdminOptions& options,
                    Handler<DrainNodeResult> handler);
  void DrainNode(uint64_t node_id, bool undo, const AdminOptions& options,
                 Handler<DrainNodeResult> handler);

  void RemoveNode(uint64_t node_id, const AdminOptions& options, Handler<DrainNodeResult> handler);
  void ListTasks(const AdminOptions& options, Handler<ListTasksResult> handler);
  void ExplainPartition(const std::string& keyspace, uint32_t partition,
                        const AdminOptions& options, Handler<ExplainPartitionResult> handler);
  void GetAccess(const AdminOptions& options, Handler<AccessResult> handler);
  void ChangeAccess(const AccessChange& change, const AdminOptions& options,
                    Handler<ChangeAccessResult> handler);

  // These calls go to one named node; see DirectCall.
  void TransferLeader(const std::string& address, const PartitionMove& to,
                      const AdminOptions& options, Handler<TransferLeaderResult> handler);
  void Init(const std::string& address, bool force, const AdminOptions& options,
            Handler<InitResult> handler);
  void GetNodeStatus(const std::string& address, const AdminOptions& options,
                     Handler<NodeStatusResult> handler, bool with_settings = false);
  void ListReplicas(const std::string& address, const std::string& keyspace, bool checksum,
                    const AdminOptions& options, Handler<ListReplicasResult> handler,
                    bool with_sizes = false);
  void RunRepair(const std::string& address, const std::string& keyspace,
                 const AdminOptions& options, Handler<RunRepairResult> handler);
  void GetRepairStatus(const std::string& address, const std::string& keyspace,
                       const AdminOptions& options, Handler<RepairStatusResult> handler);
  void ListConflicts(const std::string& address, const std::string& keyspace,
                     const AdminOptions& options, Handler<ListConflictsResult> handler);
  void RecoverCluster(const std::string& address, const ClusterRecovery& recovery,
                      const AdminOptions& options, Handler<RecoverClusterResult> handler);

 private:
  friend class Keyspace;
  friend class LockLoop;
  friend class TransactionRuns;

  [[nodiscard]] MonotonicTime DeadlineAfter(std::chrono::nanoseconds timeout) const;

  const std::shared_ptr<CoreParts> parts_;
  const Executor* const transport_loop_;
  const Duration default_timeout_;
  std::atomic<std::thread::id> closing_thread_{};
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_CLIENT_CORE_H_
