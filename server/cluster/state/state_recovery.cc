#include "server/cluster/state/state_recovery.h"

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/lineage.h"
#include "server/storage/version.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;

// Each gap exceeds what the old line can have allocated unseen. Round numbers are easier to read.
constexpr uint64_t kEpochsOfALine = 1'000'000'000;
constexpr uint64_t kNodesLeap = 1'000;
constexpr uint64_t kKeyspacesLeap = 100'000;
constexpr uint64_t kGroupsLeap = 1'000'000'000;
constexpr uint64_t kPlacementEpochsLeap = 1'000'000;

void LeapAhead(uint64_t leaps, ClusterState* state) {
  state->set_next_node_id(state->next_node_id() + leaps * kNodesLeap);
  state->set_next_keyspace_id(state->next_keyspace_id() + leaps * kKeyspacesLeap);
  state->set_era(static_cast<uint32_t>(state->era() + leaps * kErasLeap));
  state->set_next_group_id(state->next_group_id() + leaps * kGroupsLeap);
  state->set_next_incarnation(state->next_incarnation() + leaps * kIncarnationsLeap);
  // Groups, owners and clients that have seen lost changes refuse older epochs than those.
  for (kv::v1::Keyspace& keyspace : *state->mutable_keyspaces()) {
    keyspace.set_policy_epoch(keyspace.policy_epoch() + leaps * kPlacementEpochsLeap);
    for (kv::v1::PartitionPlacement& placement : *keyspace.mutable_partitions()) {
      placement.set_epoch(placement.epoch() + leaps * kPlacementEpochsLeap);
    }
  }
}

}  // namespace

absl::StatusOr<ClusterState> FirstOfLine(ClusterState state, const StateRecovery& wanted) {
  // Eras end first: after some 160 lines.
  const uint64_t leaps_max = (Version::kEraMax - state.era()) / kErasLeap;
  if (wanted.line <= state.line() || wanted.line - state.line() >= leaps_max ||
      state.epoch() >= wanted.line * kEpochsOfALine) {
    return absl::OutOfRangeError(
        fmt::format("no numbers are left for line {} behind epoch {} and era {}", wanted.line,
                    state.epoch(), state.era()));
  }
  // From the next epoch on: those that the old line has counted since are not in this descent.
  internal::v1::Stretch stretch;
  stretch.set_first_epoch(state.epoch() + 1);
  stretch.set_origin(wanted.origin);
  stretch.set_next_incarnation(state.next_incarnation());
  AddStretch(stretch, &state);
  LeapAhead(wanted.line - state.line(), &state);
  state.set_line(wanted.line);
  state.set_epoch(wanted.line * kEpochsOfALine);
  for (kv::v1::Keyspace& keyspace : *state.mutable_keyspaces()) {
    if (keyspace.has_copy()) {
      keyspace.mutable_copy()->set_round(state.epoch());
      keyspace.mutable_copy()->set_recovered(true);
    }
  }
  state.clear_meta_replicas();
  state.clear_meta_coming();
  state.clear_meta_epoch();
  kv::v1::ReplicaRef* const voter = state.add_meta_replicas();
  voter->set_node_id(wanted.voter.value());
  voter->set_incarnation(state.next_incarnation());
  state.set_next_incarnation(state.next_incarnation() + 1);
  return state;
}

bool IsLineToBegin(const ClusterState& state) {
  return state.line() != 0 && state.epoch() == state.line() * kEpochsOfALine;
}

absl::Status ApplyBeginLine(ClusterState* state, const internal::v1::BeginLine& begin) {
  if (!IsLineToBegin(begin.state())) {
    return InvalidField("begin_line.state", "is not the first of a line");
  }
  if (state->epoch() == 0) {
    *state = begin.state();
    state->set_epoch(state->epoch() + 1);
  }
  return absl::OkStatus();
}

}  // namespace quorate
