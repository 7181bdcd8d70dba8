// Generates random changes of a cluster state from a seed.
#ifndef SERVER_CLUSTER_STATE_DRAWN_CHANGES_H_
#define SERVER_CLUSTER_STATE_DRAWN_CHANGES_H_

#include <cstdint>

#include "common/random.h"
#include "internal/v1/cluster_state.pb.h"

namespace quorate::fakes {

// Begins with one node. Many of the generated commands are invalid or change nothing.
class DrawnChanges {
 public:
  // All nodes have that feature level. Below kFeatureLevelOldest, there are no regions.
  explicit DrawnChanges(uint64_t seed, uint32_t feature_level = 9);

  // Draws until one changes the state, applies it, and returns it.
  internal::v1::ClusterCommand Next();
  [[nodiscard]] const internal::v1::ClusterState& state() const { return state_; }

 private:
  [[nodiscard]] internal::v1::ClusterCommand Draw();
  void DrawNode(internal::v1::UpsertNode* upsert);
  void DrawNewKeyspace(internal::v1::CreateKeyspace* create);
  void DrawHiding(const kv::v1::Keyspace& keyspace, internal::v1::ClusterCommand* command);
  void DrawCopyStep(const kv::v1::Keyspace& keyspace, internal::v1::ClusterCommand* command);
  void DrawPolicyChange(const kv::v1::Keyspace& keyspace, internal::v1::ClusterCommand* command);
  void DrawRegions(kv::v1::RegionChange* change);
  // Of the partition, or of the meta group.
  void DrawMove(const kv::v1::PartitionPlacement& placement, internal::v1::ClusterCommand* command);
  [[nodiscard]] uint64_t Below(uint64_t bound) { return UniformBelow(random_, bound); }
  [[nodiscard]] uint64_t AnyNode() { return 1 + Below(static_cast<uint64_t>(state_.nodes_size())); }

  const uint32_t feature_level_;
  SeededRandom random_;
  internal::v1::ClusterState state_;
};

}  // namespace quorate::fakes

#endif  // SERVER_CLUSTER_STATE_DRAWN_CHANGES_H_
