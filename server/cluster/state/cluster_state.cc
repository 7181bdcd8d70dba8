#include "server/cluster/state/cluster_state.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/encoding.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/cluster_state_copy.h"
#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/cluster_state_policy.h"
#include "server/cluster/state/cluster_state_regions.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/lineage.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/state/state_recovery.h"
#include "server/storage/version.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using internal::v1::ClusterState;
using internal::v1::NodeRecord;

absl::Status CheckNodeRecord(const NodeRecord& record) {
  if (record.disk_id().size() != kIdBytes) {
    return InvalidField("node.disk_id",
                        fmt::format("must be {} bytes, not {}", kIdBytes, record.disk_id().size()));
  }
  if (record.node().peer_address().empty()) {
    return InvalidField("node.peer_address", "must not be empty");
  }
  if (record.node().weight() == 0) {
    return InvalidField("node.weight", "must be at least 1");
  }
  return absl::OkStatus();
}

absl::Status NotDone(kv::v1::Reason reason, const std::string& message) {
  return MakeError(reason, kv::v1::OUTCOME_NOT_DONE, message);
}

uint32_t LevelOf(const NodeRecord& record) {
  return std::max(record.node().feature_level(), kFeatureLevelBase);
}

absl::Status ApplyInit(ClusterState* state, const internal::v1::InitCluster& init) {
  if (state->epoch() != 0) {
    if (state->cluster_id() == init.cluster_id()) {
      return absl::OkStatus();
    }
    return NotDone(
        kv::v1::REASON_WRONG_CLUSTER,
        fmt::format("the node belongs to cluster {} already", HexId(state->cluster_id())));
  }
  if (init.cluster_id().size() != kIdBytes) {
    return InvalidField(
        "cluster_id", fmt::format("must be {} bytes, not {}", kIdBytes, init.cluster_id().size()));
  }
  if (init.meta_incarnation() == 0) {
    return InvalidField("meta_incarnation", "must not be 0");
  }
  RETURN_IF_ERROR(CheckNodeRecord(init.first_node()));
  state->set_format(kClusterStateFormat);
  state->set_cluster_id(init.cluster_id());
  state->set_epoch(1);
  NodeRecord* node = state->add_nodes();
  *node = init.first_node();
  node->mutable_node()->set_node_id(1);
  if (init.has_settings()) {
    *state->mutable_settings() = init.settings();
  }
  state->set_next_node_id(2);
  state->set_next_keyspace_id(1);
  state->set_next_group_id(1);
  state->set_next_incarnation(init.meta_incarnation() + 1);
  kv::v1::ReplicaRef* meta = state->add_meta_replicas();
  meta->set_node_id(1);
  meta->set_incarnation(init.meta_incarnation());
  return absl::OkStatus();
}

absl::Status ApplyUpsertNode(ClusterState* state, const NodeRecord& record) {
  RETURN_IF_ERROR(CheckNodeRecord(record));
  if (const uint32_t level = FeatureLevelIn(*state); LevelOf(record) < level) {
    return InvalidField(
        "node.feature_level",
        fmt::format("this version knows up to {}, and all nodes of the cluster know {}: start a "
                    "newer version",
                    record.node().feature_level(), level));
  }
  RETURN_IF_ERROR(CheckTlsOfNode(AccessOf(*state), record.node().requires_tls()));
  const auto found = std::find_if(
      state->mutable_nodes()->begin(), state->mutable_nodes()->end(),
      [&record](const NodeRecord& node) { return node.disk_id() == record.disk_id(); });
  if (found == state->mutable_nodes()->end()) {
    NodeRecord* node = state->add_nodes();  // ids grow, so the list stays sorted
    *node = record;
    node->mutable_node()->set_node_id(state->next_node_id());
    node->mutable_node()->set_drained(false);
    node->mutable_node()->set_removed(false);
    state->set_next_node_id(state->next_node_id() + 1);
  } else {
    if (record.boot() < found->boot()) {
      return absl::AbortedError(fmt::format(
          "node {} was started {} times already, and this is start {}: an announcement that came "
          "late, or a data directory rolled back",
          found->node().node_id(), found->boot(), record.boot()));
    }
    if (SameAnnouncement(*found, record)) {
      return absl::OkStatus();
    }
    const uint64_t node_id = found->node().node_id();
    // The operator sets these flags. A node's own announcement must not change them.
    const bool drained = found->node().drained();
    const bool removed = found->node().removed();
    const bool leaders_drained = found->node().leaders_drained();
    const std::string zone = found->node().zone();
    *found = record;
    if (RegionOfZone(zone) != RegionOfZone(record.node().zone()) &&
        IsBoundToRegion(*state, NodeId(node_id))) {
      found->mutable_node()->set_announced_zone(record.node().zone());
      found->mutable_node()->set_zone(zone);
    }
    found->mutable_node()->set_leaders_drained(leaders_drained);
    found->mutable_node()->set_node_id(node_id);
    found->mutable_node()->set_drained(drained);
    found->mutable_node()->set_removed(removed);
  }
  state->set_epoch(state->epoch() + 1);
  return absl::OkStatus();
}

absl::Status ApplyCreateKeyspace(ClusterState* state, const internal::v1::CreateKeyspace& create) {
  const kv::v1::Keyspace& asked = create.keyspace();
  RETURN_IF_ERROR(CheckKeyspaceName("name", asked.name()));
  ASSIGN_OR_RETURN(const kv::v1::KeyspacePolicy policy, CompletePolicy(asked.policy()));
  kv::v1::Keyspace keyspace = asked;
  *keyspace.mutable_policy() = policy;
  if (const absl::StatusOr<bool> exists = ExistsAlready(*state, keyspace); exists.value_or(true)) {
    return exists.status();
  }
  RETURN_IF_ERROR(CheckPlan(*state, create.planned_epoch(), keyspace));
  // The source may have gone on after its backup. Half of the eras stay for recoveries.
  if (create.source_era() > Version::kEraMax / 2) {
    return InvalidField("source_era", fmt::format("must be at most {}", Version::kEraMax / 2));
  }
  // After the last check: a refusal leaves the state as it was.
  if (create.source_era() != 0) {
    state->set_era(std::max(state->era(), create.source_era() + kErasLeap));
  }
  AssignIds(state, &keyspace);
  InsertKeyspace(state, std::move(keyspace));
  state->set_epoch(state->epoch() + 1);
  return absl::OkStatus();
}

void ApplyMarkDeciding(ClusterState* state, const internal::v1::MarkDeciding& mark) {
  for (kv::v1::Keyspace& keyspace : *state->mutable_keyspaces()) {
    if (keyspace.keyspace_id() == mark.keyspace_id() && !keyspace.decides_for_others()) {
      keyspace.set_decides_for_others(true);
      state->set_epoch(state->epoch() + 1);
    }
  }
}

absl::Status ApplyChangeSettings(ClusterState* state, const kv::v1::ClusterSettings& change) {
  // The lower limit is above the time after which a silent node counts as dead.
  const uint64_t after_ms = change.replace_after_ms();
  if (after_ms != 0 && (after_ms < 5'000 || after_ms > 86'400'000)) {
    return InvalidField("replace_after_ms",
                        fmt::format("must be 5 s to 24 h, or 0 for never, not {} ms", after_ms));
  }
  if (change.keep_dropped_ms() > kKeepDroppedMsMax) {
    return InvalidField("keep_dropped_ms", "must be at most a year");
  }
  kv::v1::ClusterSettings settings = state->settings();
  settings.MergeFrom(change);
  if (settings.SerializeAsString() != state->settings().SerializeAsString()) {
    *state->mutable_settings() = std::move(settings);
    state->set_epoch(state->epoch() + 1);
  }
  return absl::OkStatus();
}

// The part of ApplyChange for commands that are never refused.
absl::Status ApplyUnconditional(ClusterState* state, const ClusterCommand& command) {
  switch (command.change_case()) {
    case ClusterCommand::kMarkDeciding:
      ApplyMarkDeciding(state, command.mark_deciding());
      return absl::OkStatus();
    case ClusterCommand::kEraseKeyspaces:
      ApplyEraseKeyspaces(state, command.erase_keyspaces());
      return absl::OkStatus();
    case ClusterCommand::kCountDown:
      ApplyCountDown(state, command.count_down());
      return absl::OkStatus();
    case ClusterCommand::kSetFullKeyspaces:
      ApplySetFullKeyspaces(state, command.set_full_keyspaces());
      return absl::OkStatus();
    case ClusterCommand::kTurnLeasesOff:
      ApplyTurnLeasesOff(state, command.turn_leases_off());
      return absl::OkStatus();
    default:
      return NotDone(kv::v1::REASON_NOT_AVAILABLE_YET,
                     "a change of the cluster state that this version does not know");
  }
}

// A kind that is added needs a new level (feature_level.h): else builds that refuse it here end up
// with another state than the others.
absl::Status ApplyChange(ClusterState* state, const ClusterCommand& command) {
  switch (command.change_case()) {
    case ClusterCommand::kUpsertNode:
      return ApplyUpsertNode(state, command.upsert_node().node());
    case ClusterCommand::kCreateKeyspace:
      return ApplyCreateKeyspace(state, command.create_keyspace());
    case ClusterCommand::kAlterKeyspace:
      return ApplyAlterKeyspace(state, command.alter_keyspace());
    case ClusterCommand::kAdvanceAlter:
      return ApplyAdvanceAlter(state, command.advance_alter());
    case ClusterCommand::kBeginPurge:
      return ApplyBeginPurge(state, command.begin_purge());
    case ClusterCommand::kDropKeyspace:
      return ApplyDropKeyspace(state, command.drop_keyspace());
    case ClusterCommand::kShowKeyspaces:
      return ApplyShowKeyspaces(state, command.show_keyspaces());
    case ClusterCommand::kRegisterBackup:
      return ApplyRegisterBackup(state, command.register_backup());
    case ClusterCommand::kBeginMove:
      return ApplyBeginMove(state, command.begin_move());
    case ClusterCommand::kFinishMove:
      return ApplyFinishMove(state, command.finish_move());
    case ClusterCommand::kCancelMove:
      return ApplyCancelMove(state, command.cancel_move());
    case ClusterCommand::kSetNodeState:
      return ApplySetNodeState(state, command.set_node_state());
    case ClusterCommand::kRecoverPartition:
      return ApplyRecoverPartition(state, command.recover_partition());
    case ClusterCommand::kChangeAccess:
      return ApplyChangeAccess(state, command.change_access());
    case ClusterCommand::kChangeSettings:
      return ApplyChangeSettings(state, command.change_settings());
    case ClusterCommand::kPreferLeader:
      return ApplyPreferLeader(state, command.prefer_leader());
    case ClusterCommand::kUnpinPartition:
      return ApplyUnpinPartition(state, command.unpin_partition());
    case ClusterCommand::kResizeKeyspace:
      return ApplyResizeKeyspace(state, command.resize_keyspace());
    case ClusterCommand::kCopyStep:
      return ApplyCopyStep(state, command.copy_step());
    case ClusterCommand::kChangeReadReplica:
      return ApplyChangeReadReplica(state, command.change_read_replica());
    default:
      return ApplyUnconditional(state, command);
  }
}

}  // namespace

absl::Status ApplyClusterCommand(ClusterState* state, const ClusterCommand& command) {
  if (command.change_case() == ClusterCommand::kInit) {
    return ApplyInit(state, command.init());
  }
  if (command.change_case() == ClusterCommand::kBeginLine) {
    return ApplyBeginLine(state, command.begin_line());
  }
  // Check this first: a replica that was rolled back to before its line began has no state at all.
  if (command.has_seen() && IsOutsideDescent(command.seen(), *state)) {
    return NotDone(
        kv::v1::REASON_CORRUPT,
        fmt::format(
            "the meta group is at epoch {} and has lost epoch {}, which its nodes hold: its data "
            "went back in time. `kvctl cluster recover` continues from what they hold",
            state->epoch(), command.seen().epoch()));
  }
  if (state->epoch() == 0) {
    return NotDone(kv::v1::REASON_NOT_INITIALISED, "the cluster is not initialised yet");
  }
  internal::v1::Stretch stretch;
  stretch.set_first_epoch(state->epoch() + 1);
  stretch.set_origin(command.origin());
  stretch.set_next_incarnation(state->next_incarnation());
  absl::Status status = ApplyChange(state, command);
  if (state->epoch() == stretch.first_epoch() && command.origin() != 0 &&
      command.origin() != MarkOf(*state).origin()) {
    AddStretch(stretch, state);
  }
  return status;
}

uint32_t FeatureLevelIn(const ClusterState& state) {
  std::optional<uint32_t> level;
  for (const NodeRecord& node : state.nodes()) {
    if (!node.node().removed()) {
      level = std::min(level.value_or(LevelOf(node)), LevelOf(node));
    }
  }
  return level.value_or(kFeatureLevelBase);
}

bool SameAnnouncement(const NodeRecord& a, const NodeRecord& b) {
  // A field that is not compared here is announced only at a restart. Comparing one more needs a
  // new feature level. Nodes of 0.4.0 announce their Redis port only once they know their cluster's
  // level, and a late announcement `b` from before must not remove it from the record `a`.
  const std::string& zone =
      a.node().has_announced_zone() ? a.node().announced_zone() : a.node().zone();
  return a.boot() == b.boot() && a.node().address() == b.node().address() &&
         a.node().peer_address() == b.node().peer_address() &&
         a.node().http_address() == b.node().http_address() && zone == b.node().zone() &&
         a.node().weight() == b.node().weight() &&
         a.node().feature_level() == b.node().feature_level() &&
         (b.node().resp_address().empty() || a.node().resp_address() == b.node().resp_address());
}

std::string HexId(std::string_view bytes) { return ToHex(bytes); }

}  // namespace quorate
