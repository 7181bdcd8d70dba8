// Owners that answer as a test says.
#ifndef SERVER_QUORUM_TEST_OWNER_CLIENT_H_
#define SERVER_QUORUM_TEST_OWNER_CLIENT_H_

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "server/quorum/owner_client.h"
#include "server/quorum/quorum_partition.h"

namespace quorate::fakes {

// Each call is a function, which a test may change while it goes on. What is not set says that
// there is nothing.
struct FakeOwnerClient : public OwnerClient {
  std::function<void(NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
                     Callback<internal::v1::OwnerAnswer> done)>
      ask;
  std::function<void(const QuorumPartition& partition, const QuorumPartition::Owner& owner,
                     const PageQuery& query, MonotonicTime until, Callback<PageAnswer> done)>
      ask_page;
  std::function<bool(NodeId node)> seems_alive;
  std::function<std::optional<QuorumPartition>(const QuorumPartition& partition)> renewed;
  std::function<std::vector<NodeId>(const QuorumPartition& partition)> stand_ins;

  void Ask(NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
           Callback<internal::v1::OwnerAnswer> done) override {
    ask(node, std::move(request), until, std::move(done));
  }
  void AskPage(const QuorumPartition& partition, const QuorumPartition::Owner& owner,
               const PageQuery& query, MonotonicTime until, Callback<PageAnswer> done) override {
    ask_page(partition, owner, query, until, std::move(done));
  }
  [[nodiscard]] bool SeemsAlive(NodeId node) const override {
    return seems_alive && seems_alive(node);
  }
  [[nodiscard]] std::optional<QuorumPartition> Renewed(
      const QuorumPartition& partition) const override {
    return renewed ? renewed(partition) : std::nullopt;
  }
  [[nodiscard]] std::vector<NodeId> StandIns(const QuorumPartition& partition) const override {
    return stand_ins ? stand_ins(partition) : std::vector<NodeId>();
  }
};

// A coordinator's context that is its own line to the owners.
struct FakeQuorumContext : public FakeOwnerClient, public QuorumContext {
  FakeQuorumContext() { owners = this; }
  FakeQuorumContext(const Clock* the_clock, Executor* the_control) : FakeQuorumContext() {
    clock = the_clock;
    control = the_control;
  }
  FakeQuorumContext(const FakeQuorumContext&) = delete;
  FakeQuorumContext& operator=(const FakeQuorumContext&) = delete;
};

}  // namespace quorate::fakes

#endif  // SERVER_QUORUM_TEST_OWNER_CLIENT_H_
