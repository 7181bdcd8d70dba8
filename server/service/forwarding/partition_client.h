#ifndef SERVER_SERVICE_FORWARDING_PARTITION_CLIENT_H_
#define SERVER_SERVICE_FORWARDING_PARTITION_CLIENT_H_

#include <chrono>
#include <cstddef>
#include <string>

#include "internal/v1/command.pb.h"
#include "server/cluster/meta_client.h"
#include "server/replication/replica_host.h"
#include "server/runtime/coroutine.h"
#include "server/service/forwarding/forwarding_context.h"

namespace quorate {

using TransactionKind = internal::v1::TransactionCommand::Kind;

// For the result of a transaction's KIND_INQUIRE or KIND_CLOSE.
[[nodiscard]] inline bool HasCommitRecord(const internal::v1::AppliedResult& result) {
  return result.existed();
}
// For the result of a PauseCommand.
[[nodiscard]] inline bool HasIntent(const internal::v1::AppliedResult& result) {
  return result.existed();
}

// Sends a node's own commands to partitions and to the meta group, on this node or another.
// Transactions, backups and copies use it. The node owns it. It runs on the control loop.
class PartitionClient {
 public:
  // The most partitions that one transaction, or one drop, asks at a time.
  static constexpr size_t kParallelMax = 16;
  // The timeout of commands that no client waits for.
  static constexpr Duration kTimeout = std::chrono::seconds(2);

  // The pointers must outlive it.
  PartitionClient(const ForwardingContext::Parts& parts, ReplicaHost* host, const MetaClient* meta)
      : clock_(parts.clock),
        view_(parts.view),
        client_(parts.client),
        forwarding_(parts),
        host_(host),
        meta_(meta) {}

  [[nodiscard]] static internal::v1::Command CommandOf(TransactionKind kind,
                                                       const internal::v1::AttemptId& attempt);

  // Proposes the command once at the group's leader, or fails at once if there is none. An error
  // names the group, has an outcome, and has no routing hint that could mislead a client.
  Coroutine<internal::v1::AppliedResult> Send(GroupId group, internal::v1::Command command,
                                              MonotonicTime deadline);
  // Proposes the command once at one owner of a quorum partition.
  Coroutine<internal::v1::AppliedResult> SendToOwner(NodeId node, ReplicaId owner,
                                                     internal::v1::Command command,
                                                     MonotonicTime deadline);
  // Sends the request once. An error names the node.
  Coroutine<internal::v1::ForwardedResponse> Ask(NodeId node,
                                                 internal::v1::ForwardedRequest request,
                                                 MonotonicTime deadline) const;
  // Sends a transaction step that has no batch. The result is empty if the keyspace was erased.
  Coroutine<internal::v1::AppliedResult> SendStep(GroupId group, TransactionKind kind,
                                                  internal::v1::AttemptId attempt,
                                                  MonotonicTime deadline);

  // Like SendStep, with kTimeout and without a result.
  Coroutine<> Finish(GroupId group, TransactionKind kind, internal::v1::AttemptId attempt);
  // Proposes a change of the cluster state once. Only the meta leader can.
  Coroutine<> Propose(internal::v1::ClusterCommand command, Duration timeout = kTimeout) const;
  // Sends the request once, if the meta leader is known. Its answer is ignored.
  void TellMetaLeader(internal::v1::ForwardedRequest request) const;

  // Returns "partition 3 of orders".
  [[nodiscard]] std::string NameOf(GroupId group) const;

 private:
  const Clock* const clock_;
  const PublishedView* const view_;
  ForwardingClient* const client_;
  ForwardingContext forwarding_;
  ReplicaHost* const host_;
  const MetaClient* const meta_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_PARTITION_CLIENT_H_
