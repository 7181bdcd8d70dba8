// The door to a Quorate cluster.
//
//   auto client = quorate::client::Client::Connect({.endpoints = {"127.0.0.1:7400"}});
//   auto orders = (*client)->keyspace("orders");
//   quorate::client::WriteResult put = orders.Put("k", "v");
//   if (put.outcome == quorate::client::Outcome::kUnknown) …   // repeat with put.request_id, or
//   read
#ifndef QUORATE_CLIENT_H_
#define QUORATE_CLIENT_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "quorate/access.h"
#include "quorate/cluster.h"
#include "quorate/credentials.h"
#include "quorate/keyspace.h"
#include "quorate/options.h"
#include "quorate/result.h"

namespace quorate::client {

// Owns a connection to each node, a second one to nodes that were slow (it asks whether they live),
// a thread that takes their answers and one for timers. A process needs one Client. Any number of
// threads may use it at once.
//
// The destructor ends every call under way (kCancelled; writes already sent: kUnknown), calls their
// handlers, and then returns. It must not run on a handler's thread.
class Client {
 public:
  // Checks the options and returns at once; nodes are contacted by the first call. INVALID_ARGUMENT
  // when no endpoint is given or one is not host:port, or default_timeout is not above zero.
  static absl::StatusOr<std::unique_ptr<Client>> Connect(const ClientOptions& options);
  // The same with TLS. Also INVALID_ARGUMENT when a file cannot be used, and UNAUTHENTICATED when
  // the client's certificate is not valid now. Where TLS keeps a connection from coming about,
  // calls are kUnreachable and not done, and their message says why: whose certificate has expired
  // or is foreign, or that one side speaks TLS and the other does not.
  static absl::StatusOr<std::unique_ptr<Client>> Connect(const ClientOptions& options,
                                                         const Credentials& credentials);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Answers that contradict earlier ones, since Connect: 0, or the store has a fault. Each answer
  // of a raft keyspace is held against those that had ended before it was asked for.
  [[nodiscard]] uint64_t breaches() const;

  // Asks the cluster for the keyspace. NOT_FOUND when several nodes know none of that name;
  // UNAVAILABLE when no node answered within the timeout.
  [[nodiscard]] absl::StatusOr<Keyspace> OpenKeyspace(const std::string& name,
                                                      const ReadOptions& options = {});
  // The same without asking: calls on an absent keyspace answer kKeyspaceNotFound.
  [[nodiscard]] Keyspace UncheckedKeyspace(const std::string& name);
  // As UncheckedKeyspace, for programs that hold names, keys and values as std::string_view.
  [[nodiscard]] KeyspaceHandle keyspace(std::string_view name);

  // Makes the node at `address` the first of a new cluster; `force` even if nodes it should join do
  // not answer. Sent once, to this node only: an init without an answer is never carried elsewhere.
  // A connection that is not made in time is tried again, for half of the time-out.
  [[nodiscard]] InitResult Init(const std::string& address, bool force,
                                const AdminOptions& options = {});
  // The newest state that a node answered with; asks the nodes in turn until one does.
  [[nodiscard]] ClusterStateResult GetClusterState(const AdminOptions& options = {});
  // Creates a keyspace. One that exists with an equal policy is done, with created = false.
  [[nodiscard]] CreateKeyspaceResult CreateKeyspace(const std::string& name, const Policy& policy,
                                                    const AdminOptions& options = {});
  // Begins to change the policy of a keyspace that goes on serving: `policy` is the whole of it, as
  // it shall be, and `policy_epoch` that of the one it was made from (0: whatever it is). Done when
  // that is written down; KeyspaceInfo::change is gone once it is through.
  [[nodiscard]] AlterKeyspaceResult AlterKeyspace(const std::string& name, const Policy& policy,
                                                  uint64_t policy_epoch,
                                                  const AdminOptions& options = {});
  // The same for single knobs. The rest stays as it is by then: where somebody else alters the
  // keyspace meanwhile, both changes are made.
  [[nodiscard]] AlterKeyspaceResult AlterKnobs(std::string_view name, const PolicyKnobs& knobs,
                                               const AdminOptions& options = {});
  // Drops a keyspace and all its data. Never repeated after an unknown outcome.
  [[nodiscard]] DropKeyspaceResult DropKeyspace(const std::string& name,
                                                const AdminOptions& options = {});

  // Begins to move a partition's replica from one node to another. Done when it is begun, and when
  // it was begun or through before; GetClusterState shows when it is through.
  [[nodiscard]] MovePartitionResult MovePartition(const PartitionMove& move,
                                                  const AdminOptions& options = {});
  // Cancels an open move. Done when none is open any more that would have to be.
  [[nodiscard]] MovePartitionResult CancelMove(const std::string& keyspace, uint32_t partition,
                                               const AdminOptions& options = {});
  // Has a partition that lost its majority for good go on from one replica alone, which must be
  // told to be enough; repeats are harmless. Done when that is written down.
  [[nodiscard]] RecoverPartitionResult RecoverPartition(const PartitionRecovery& recovery,
                                                        const AdminOptions& options = {});
  // Gives a node up that is lost for good: nobody waits for what it had. What no other node has is
  // lost. Refused while the node is alive; cannot be undone.
  [[nodiscard]] DrainNodeResult RemoveNode(uint64_t node_id, const AdminOptions& options = {});
  // Has all replicas moved away from a node; `undo`: lets it have replicas again.
  [[nodiscard]] DrainNodeResult DrainNode(uint64_t node_id, bool undo,
                                          const AdminOptions& options = {});
  // Asks the node at `address`, which leads the partition, to hand over to `to.to_node`. Sent
  // once, as Init.
  [[nodiscard]] TransferLeaderResult TransferLeader(const std::string& address,
                                                    const PartitionMove& to,
                                                    const AdminOptions& options = {});

  // The next three answer kNotAvailableYet where the node is of a version without them. What is
  // under way in the cluster or waits, as the leader of the meta group sees it.
  [[nodiscard]] ListTasksResult ListTasks(const AdminOptions& options = {});
  // Why each replica of a partition is where it is, and why no other node has one.
  [[nodiscard]] ExplainPartitionResult ExplainPartition(const std::string& keyspace,
                                                        uint32_t partition,
                                                        const AdminOptions& options = {});
  // For a meta group that lost the majority of its voters for good: makes the node at `address` the
  // only one. Refused while the group has a leader. Sent once, as Init; repeats are harmless.
  [[nodiscard]] RecoverClusterResult RecoverCluster(const std::string& address,
                                                    const ClusterRecovery& recovery,
                                                    const AdminOptions& options = {});

  // Who this client is, and what it may see of users, grants and quotas.
  [[nodiscard]] AccessResult GetAccess(const AdminOptions& options = {});
  // Done when it is written down and holds at every node that is alive, or shortly before the
  // time-out; `behind` names the others. Never repeated after an unknown outcome, though that is
  // harmless unless somebody has changed the same since.
  [[nodiscard]] ChangeAccessResult ChangeAccess(const AccessChange& change,
                                                const AdminOptions& options = {});

  // The rest ask one node and are sent once, as Init. Node status: what it says of itself.
  void NodeStatusAsync(const std::string& address, const AdminOptions& options,
                       Handler<NodeStatusResult> handler);
  // The same with the options that it runs with.
  void NodeSettingsAsync(const std::string& address, const AdminOptions& options,
                         Handler<NodeStatusResult> handler);
  // The replicas at this node; of one keyspace, or of all when `keyspace` is empty. `checksum`
  // reads all their data.
  void ListReplicasAsync(const std::string& address, const std::string& keyspace, bool checksum,
                         const AdminOptions& options, Handler<ListReplicasResult> handler);
  // The same with how much each holds, for which the node reads a bounded sample.
  void ReplicaSizesAsync(const std::string& address, const std::string& keyspace,
                         const AdminOptions& options, Handler<ListReplicasResult> handler);
  // Has the node compare what it owns of a quorum keyspace, or of all when `keyspace` is empty,
  // with the other owners; and how far that has come.
  void RunRepairAsync(const std::string& address, const std::string& keyspace,
                      const AdminOptions& options, Handler<RunRepairResult> handler);
  void RepairStatusAsync(const std::string& address, const std::string& keyspace,
                         const AdminOptions& options, Handler<RepairStatusResult> handler);
  // Writes that the node saw lose against others of which their writers did not know, in a quorum
  // keyspace with Conflict::kLww.
  void ListConflictsAsync(const std::string& address, const std::string& keyspace,
                          const AdminOptions& options, Handler<ListConflictsResult> handler);

 private:
  friend class ClientCore;
  struct Parts;
  explicit Client(std::shared_ptr<Parts> parts);

  // Keyspaces hold it too, and may come with a call at any time: closed by the destructor, it is
  // freed when the last of them is gone.
  std::shared_ptr<Parts> parts_;
};

}  // namespace quorate::client

#endif  // QUORATE_CLIENT_H_
