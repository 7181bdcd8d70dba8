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

// Sends the steps of the commit protocol (docs/internals/transactions.md) to the leaders of
// partitions, on this node or another. Backups and copies use it too. Transactions owns it. It
// runs on the control loop.
class PartitionClient {
 public:
  // The most partitions that one transaction, or one drop, asks at a time.
  static constexpr size_t kParallelMax = 16;
  // For steps that no client waits for.
  static constexpr Duration kTimeout = std::chrono::seconds(2);

  // The pointers must outlive it.
  PartitionClient(const ForwardingContext::Parts& parts, ReplicaHost* host, const MetaClient* meta)
      : forwarding_(parts), host_(host), meta_(meta) {}

  [[nodiscard]] static internal::v1::Command CommandOf(TransactionKind kind,
                                                       const internal::v1::AttemptId& attempt);

  // Logs the step once, or fails at once if the group has no leader. An error names the group, has
  // an outcome, and has no hint that could mislead a client.
  Coroutine<internal::v1::AppliedResult> Send(GroupId group, internal::v1::Command command,
                                              MonotonicTime deadline);
  // Logs the step once at one owner of a quorum partition.
  Coroutine<internal::v1::AppliedResult> SendToOwner(NodeId node, ReplicaId owner,
                                                     internal::v1::Command command,
                                                     MonotonicTime deadline);
  // Sends the request once. An error names the node.
  Coroutine<internal::v1::ForwardedResponse> Ask(NodeId node,
                                                 internal::v1::ForwardedRequest request,
                                                 MonotonicTime deadline) const;
  // Sends a step without a batch. A group whose keyspace was erased has no record of anything.
  Coroutine<internal::v1::AppliedResult> Tell(GroupId group, TransactionKind kind,
                                              internal::v1::AttemptId attempt,
                                              MonotonicTime deadline);

  // Like Tell, with kTimeout and without a result.
  Coroutine<> Finish(GroupId group, TransactionKind kind, internal::v1::AttemptId attempt);
  // Proposes a change of the cluster state once. Only the meta leader can.
  Coroutine<> Propose(internal::v1::ClusterCommand command, Duration timeout = kTimeout) const;
  // Sends the request once, if the meta leader is known. Its answer is ignored.
  void TellMetaLeader(internal::v1::ForwardedRequest request) const;

  [[nodiscard]] const MetaClient& meta() const { return *meta_; }
  [[nodiscard]] const ForwardingContext::Parts& parts() const { return forwarding_.parts(); }
  [[nodiscard]] ReplicaHost& host() const { return *host_; }
  [[nodiscard]] MonotonicTime Now() const { return parts().clock->Now(); }
  // Returns "partition 3 of orders".
  [[nodiscard]] std::string NameOf(GroupId group) const;

 private:
  ForwardingContext forwarding_;
  ReplicaHost* const host_;
  const MetaClient* const meta_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_PARTITION_CLIENT_H_
