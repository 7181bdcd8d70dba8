// What tests of copies into new partitions share.
#ifndef TESTS_SIM_CLUSTER_REPARTITIONING_NODES_H_
#define TESTS_SIM_CLUSTER_REPARTITIONING_NODES_H_

#include <chrono>
#include <cstdint>
#include <string>

#include "server/cluster/state/keyspace_policy.h"
#include "tests/sim/cluster/meta_call.h"
#include "tests/sim/cluster/watching_nodes.h"

namespace quorate::sim {

// A second base of fixtures. All is about the keyspace of ExpiringNodes.
class RepartitioningNodes : protected WatchingNodes {
 protected:
  using Answer = client::AdminResult<kv::v1::RepartitionKeyspaceRequest>;
  struct Shape {
    uint32_t partitions = 0;
    kv::v1::Replication replication{};
    uint32_t replicas = 0;
    bool cancel = false;
  };
  static constexpr kv::v1::Replication kRaft = kv::v1::REPLICATION_RAFT;
  static constexpr kv::v1::Replication kQuorum = kv::v1::REPLICATION_QUORUM;
  static constexpr std::chrono::seconds kSecond{1};

  using WatchingNodes::WatchingNodes;

  Answer Ask(const Shape& shape) {
    kv::v1::RepartitionKeyspaceRequest request;
    request.set_name(kExpiring);
    request.set_partitions(shape.partitions);
    request.set_replication(shape.replication);
    request.set_replicas(shape.replicas);
    request.set_cancel(shape.cancel);
    request.set_accept_loss_of_raft(true);
    return Await<Answer>([&](auto done) { CallMetaLeader(&client_, request, kTimeout, done); });
  }
  void Start(const Shape& shape) {
    const Answer answer = Ask(shape);
    ASSERT_TRUE(answer.ok()) << answer.status;
  }
  void AwaitEnd(Duration limit = 60 * kSecond) {
    ASSERT_TRUE(Within(limit, [this] { return !Current().has_copy(); })) << CopyTask().waits_for;
  }
  void Repartition(const Shape& shape) {
    const uint32_t generation = Current().generation();
    Start(shape);
    AwaitEnd();
    ASSERT_EQ(Current().generation(), generation + 1);
  }

  // The newest that a running node has.
  std::shared_ptr<const ClusterView> View() {
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      const auto view =
          cluster_.IsRunning(machine) ? cluster_.node(machine)->cluster_view() : nullptr;
      view_ =
          view != nullptr && (view_ == nullptr || view->epoch() > view_->epoch()) ? view : view_;
    }
    return view_;
  }
  kv::v1::Keyspace Current() { return *View()->keyspace(kExpiring); }
  client::ClusterTask CopyTask() {
    const auto listed = Await<client::ListTasksResult>(
        [&](auto done) { client_.core().ListTasks({.timeout = kTimeout}, done); });
    const auto found =
        std::ranges::find(listed.tasks, client::ClusterTaskKind::kCopy, &client::ClusterTask::kind);
    return found == listed.tasks.end() ? client::ClusterTask() : *found;
  }
  // Returns 0 if no running node leads it.
  uint32_t MachineLeading(uint64_t group) {
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      if (cluster_.IsRunning(machine) && cluster_.node(machine)->replica_host() != nullptr &&
          cluster_.node(machine)->replica_host()->LedTerm(GroupId(group)) != 0) {
        return machine;
      }
    }
    return 0;
  }
  // Returns whether some replica of the keyspace is fenced.
  bool IsFenced() {
    bool is_fenced = false;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      cluster_.node(machine)->replica_host()->Inspect([&](const ReplicaSpec& spec,
                                                          const auto& /*node*/, const auto& /*log*/,
                                                          const auto& meta) {
        is_fenced = is_fenced || (spec.keyspace == kExpiring && meta.fenced_era() != 0);
      });
    }
    return is_fenced;
  }
  // Leaves a large answer in the deduplication table of the partition that has `tag`.
  void WriteBatch(const std::string& tag, int keys) {
    client::BatchOperations operations;
    for (int key = 0; key < keys; ++key) {
      operations.Put(tag + KeyOf(key), "");
    }
    ASSERT_TRUE(Await<client::BatchResult>([&](auto done) {
                  client_.core().Batch(kExpiring, operations, {}, done);
                }).ok());
  }
  client::WriteResult Remove(const std::string& key) {
    return Await<client::WriteResult>(
        [&](auto done) { client_.core().Delete(kExpiring, key, {.timeout = kTimeout}, done); });
  }

 private:
  std::shared_ptr<const ClusterView> view_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_REPARTITIONING_NODES_H_
