// What is demanded of changes of the cluster that several people make at once. Pure functions.
#ifndef TESTS_SIM_WORKLOADS_RIVALS_JUDGE_H_
#define TESTS_SIM_WORKLOADS_RIVALS_JUDGE_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "quorate/result.h"

namespace quorate::sim {

// What an operator wants to be so.
struct ClusterWish {
  enum class Kind : uint8_t { kDrain, kUndrain, kMove, kCancel, kCreate, kDrop, kAlter };

  Kind kind = Kind::kDrain;
  std::string keyspace{};
  uint32_t partition = 0;
  uint64_t node = 0;  // that is drained, or that a replica leaves
  uint64_t to_node = 0;
  uint32_t replicas = 0;  // of a new keyspace
  bool quorum = false;    // the same
  uint32_t value_bytes_max = 0;

  friend bool operator==(const ClusterWish&, const ClusterWish&) = default;
};
[[nodiscard]] std::string ToText(const ClusterWish& wish);

// One call. Its times are epochs: the newest that any node had shown.
struct WishCall {
  ClusterWish wish;
  uint64_t begun_at = 0;
  uint64_t ended_at = 0;
  client::Outcome outcome = client::Outcome::kUnknown;
  // It was sent more than once: an earlier attempt may arrive after the answer.
  bool repeated = false;
};

// All that some node has shown, by epoch. Nodes take several changes in one step now and then, so
// there are gaps, and nothing is concluded from what may have been in one.
using ShownStates = std::map<uint64_t, internal::v1::ClusterState>;

// Its node got an empty disk: the address belongs to the last one that joined with it.
[[nodiscard]] bool HasSuccessor(const internal::v1::ClusterState& state, const kv::v1::Node& node);

// A line for each of these:
//
//   a call is done, and what it wanted was not so at any moment of it;
//   something became so that only calls had asked for which are not done, or were over;
//   drains left a keyspace fewer nodes than it has replicas.
[[nodiscard]] std::vector<std::string> JudgeRivals(const ShownStates& states,
                                                   const std::vector<WishCall>& calls);

// What keeps the state from being at rest: an open move or change of a policy, a partition that
// lacks replicas or has one on a drained node. Empty: nothing does.
[[nodiscard]] std::string WhatIsUnfinished(const internal::v1::ClusterState& state);

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_RIVALS_JUDGE_H_
