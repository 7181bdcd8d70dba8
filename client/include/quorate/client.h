// The entry point of the client library.
//
//   auto client = quorate::client::Client::Connect({.endpoints = {"127.0.0.1:7400"}});
//   auto orders = (*client)->keyspace("orders");
//   quorate::client::WriteResult put = orders.Put("k", "v");
//   if (put.outcome == quorate::client::Outcome::kUnknown) …  // retry with put.request_id, or read
#ifndef QUORATE_CLIENT_H_
#define QUORATE_CLIENT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "quorate/access.h"
#include "quorate/cluster.h"
#include "quorate/credentials.h"
#include "quorate/keyspace.h"
#include "quorate/options.h"
#include "quorate/result.h"
#include "quorate/transaction.h"

namespace quorate::client {

// A Client owns a connection to each node, a second one for liveness probes to slow nodes, a thread
// for responses and a thread for timers. It is thread-safe, and one per process is enough.
//
// The destructor cancels all calls in flight (kCancelled; writes already sent are kUnknown) and
// runs their handlers before it returns. It must not run on a handler's thread.
class Client {
 public:
  // Checks the options and returns at once; nodes are contacted by the first call. INVALID_ARGUMENT
  // when no endpoint is given or one is not host:port, or default_timeout is not above zero.
  //
  // With `credentials` it connects with TLS. It then also returns INVALID_ARGUMENT if a file is
  // unusable, and UNAUTHENTICATED if the client's certificate is not currently valid. If a TLS
  // handshake fails, calls are not done, with kUnreachable, and their message gives the cause:
  // whose certificate is expired or untrusted, or that only one side uses TLS.
  static absl::StatusOr<std::unique_ptr<Client>> Connect(const ClientOptions& options,
                                                         const Credentials& credentials = {});
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Counts linearizability violations since Connect; anything but 0 is a fault in the store. Each
  // response from a raft keyspace is compared with those that completed before its request began.
  [[nodiscard]] uint64_t breaches() const;

  // Succeeds once any member of the cluster answers. That does not show that a keyspace can serve.
  [[nodiscard]] ClusterPingResult Ping(const AdminOptions& options = {});

  // Looks up the keyspace. Returns NOT_FOUND if several nodes report that it does not exist, and
  // UNAVAILABLE if no node responds within the timeout.
  [[nodiscard]] absl::StatusOr<Keyspace> OpenKeyspace(const std::string& name,
                                                      const ReadOptions& options = {});
  // Skips the lookup. If the keyspace does not exist, its calls fail with kKeyspaceNotFound.
  [[nodiscard]] Keyspace keyspace(std::string_view name);

  // Runs `function`, and applies its writes if it returns OK and nothing that it read has changed.
  // After a change it runs the function again, until the timeout (kOverloaded). If the function
  // returns an error, that is the result (kRefused), but only once its reads are validated too. It
  // blocks, so it is refused inside a handler.
  [[nodiscard]] TransactionResult Transact(
      const std::function<absl::Status(Transaction&)>& function,
      const TransactionOptions& options = {});
  // Applies fixed steps under the rules of an atomic batch, on any keys. Gets may read 1 MiB.
  // Writes in different partitions get different versions; after a retry, some results may have
  // none.
  [[nodiscard]] TransactionResult Transact(const std::vector<TransactionStep>& steps,
                                           const TransactionOptions& options = {});
  void TransactAsync(const std::vector<TransactionStep>& steps, const TransactionOptions& options,
                     Handler<TransactionResult> handler);

  // Makes the node at `address` the first of a new cluster; with `force`, even if nodes that it
  // should join do not respond. The request is sent at most once, and only to this node. A
  // connection attempt that times out is retried for up to half of the timeout.
  [[nodiscard]] InitResult Init(const std::string& address, bool force,
                                const AdminOptions& options = {});
  // Returns the newest state that a node has responded with. Tries nodes in turn until one does.
  [[nodiscard]] ClusterStateResult GetClusterState(const AdminOptions& options = {});
  // Creates a keyspace. If it exists with an equal policy, the call succeeds with created = false.
  [[nodiscard]] CreateKeyspaceResult CreateKeyspace(const std::string& name, const Policy& policy,
                                                    const AdminOptions& options = {});
  // Starts an online policy change. `policy` is the complete new policy, and `policy_epoch` is the
  // epoch of the policy that it was derived from (with 0, it must name each setting that changes).
  // Returns once the change is recorded. KeyspaceInfo::change is unset again when the change is
  // complete.
  [[nodiscard]] AlterKeyspaceResult AlterKeyspace(const std::string& name, const Policy& policy,
                                                  uint64_t policy_epoch,
                                                  const AdminOptions& options = {});
  // Changes only the given settings. If another client alters the keyspace concurrently, both
  // changes take effect.
  [[nodiscard]] AlterKeyspaceResult AlterKnobs(std::string_view name, const PolicyKnobs& knobs,
                                               const AdminOptions& options = {});
  // Drops a keyspace. `kvctl keyspace undrop` brings it back for as long as the cluster keeps
  // dropped keyspaces. Never repeated after an unknown outcome.
  [[nodiscard]] DropKeyspaceResult DropKeyspace(const std::string& name,
                                                const AdminOptions& options = {});

  // Starts moving a replica to another node. Succeeds once the move has started, or if it was
  // already running or complete. GetClusterState shows when it completes.
  [[nodiscard]] MovePartitionResult MovePartition(const PartitionMove& move,
                                                  const AdminOptions& options = {});
  // Cancels an unfinished move. Succeeds when no move is left to cancel.
  [[nodiscard]] MovePartitionResult CancelMove(const std::string& keyspace, uint32_t partition,
                                               const AdminOptions& options = {});
  // Restarts a partition that permanently lost its majority from a single replica. The caller must
  // set accept_loss. Idempotent. Returns once the recovery is recorded.
  [[nodiscard]] RecoverPartitionResult RecoverPartition(const PartitionRecovery& recovery,
                                                        const AdminOptions& options = {});
  // Removes a permanently lost node, so that nothing waits for its replicas. Data that only this
  // node had is lost. The call is refused while the node is alive, and cannot be undone.
  [[nodiscard]] DrainNodeResult RemoveNode(uint64_t node_id, const AdminOptions& options = {});
  // Starts moving all replicas off a node. With `undo`, the node may hold replicas again.
  [[nodiscard]] DrainNodeResult DrainNode(uint64_t node_id, bool undo,
                                          const AdminOptions& options = {});
  // Makes a node hand over its leaders, and keep its replicas. With `undo`, it may lead again.
  [[nodiscard]] DrainNodeResult DrainLeaders(uint64_t node_id, bool undo,
                                             const AdminOptions& options = {});
  // Asks the leader at `address` to hand the partition to `to.to_node`. Sent once, like Init.
  [[nodiscard]] TransferLeaderResult TransferLeader(const std::string& address,
                                                    const PartitionMove& to,
                                                    const AdminOptions& options = {});

  // Lists the cluster's running and waiting tasks, as the meta group's leader sees them.
  [[nodiscard]] ListTasksResult ListTasks(const AdminOptions& options = {});
  // Explains why each node does or does not hold a replica of the partition.
  [[nodiscard]] ExplainPartitionResult ExplainPartition(const std::string& keyspace,
                                                        uint32_t partition,
                                                        const AdminOptions& options = {});
  // Makes the node at `address` the only voter of a meta group that permanently lost its majority.
  // Refused while the group has a leader. Idempotent, and sent once, like Init.
  [[nodiscard]] RecoverClusterResult RecoverCluster(const std::string& address,
                                                    const ClusterRecovery& recovery,
                                                    const AdminOptions& options = {});

  // Returns this client's identity, and the users, grants and quotas that it may see.
  [[nodiscard]] AccessResult GetAccess(const AdminOptions& options = {});
  // Returns once the change is recorded and every live node enforces it, or else shortly before the
  // timeout; `behind` lists the remaining nodes. The library does not retry after an unknown
  // outcome, but a retry is harmless unless someone has changed the same item since.
  [[nodiscard]] ChangeAccessResult ChangeAccess(const AccessChange& change,
                                                const AdminOptions& options = {});

  // The remaining calls go to one node and are sent once, like Init.
  void NodeStatusAsync(const std::string& address, const AdminOptions& options,
                       Handler<NodeStatusResult> handler);
  // Like NodeStatusAsync, but also returns the node's options.
  void NodeSettingsAsync(const std::string& address, const AdminOptions& options,
                         Handler<NodeStatusResult> handler);
  // Lists the node's replicas of `keyspace` (empty means all). `checksum` reads all their data.
  void ListReplicasAsync(const std::string& address, const std::string& keyspace, bool checksum,
                         const AdminOptions& options, Handler<ListReplicasResult> handler);
  // Like ListReplicasAsync, but with sizes, for which the node reads a bounded sample.
  void ReplicaSizesAsync(const std::string& address, const std::string& keyspace,
                         const AdminOptions& options, Handler<ListReplicasResult> handler);
  // These start a repair and report its progress. The node compares its replicas of a quorum
  // keyspace (empty means all) with those of the other owners.
  void RunRepairAsync(const std::string& address, const std::string& keyspace,
                      const AdminOptions& options, Handler<RunRepairResult> handler);
  void RepairStatusAsync(const std::string& address, const std::string& keyspace,
                         const AdminOptions& options, Handler<RepairStatusResult> handler);
  // Lists the writes that the node saw lose to concurrent ones, in a keyspace with Conflict::kLww.
  void ListConflictsAsync(const std::string& address, const std::string& keyspace,
                          const AdminOptions& options, Handler<ListConflictsResult> handler);

 private:
  friend class ClientCore;
  struct Parts;
  explicit Client(std::shared_ptr<Parts> parts);

  // Shared with every Keyspace, which may start a call at any time. The destructor closes it, and
  // the last owner frees it.
  std::shared_ptr<Parts> parts_;
};

}  // namespace quorate::client

#endif  // QUORATE_CLIENT_H_
