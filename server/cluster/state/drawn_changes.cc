#include "server/cluster/state/drawn_changes.h"

#include <algorithm>
#include <string>
#include <vector>

#include "fmt/format.h"
#include "proto/feature_level.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/cluster_state_copy.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate::fakes {

using internal::v1::ClusterCommand;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

namespace {

constexpr uint64_t kDisks = 9;

void Announce(uint64_t disk, uint64_t boot, uint32_t feature_level,
              internal::v1::NodeRecord* record) {
  record->set_disk_id(std::string(kIdBytes, static_cast<char>('a' + disk)));
  record->set_boot(boot);
  record->mutable_node()->set_peer_address(fmt::format("peer-{}", disk));
  record->mutable_node()->set_weight(1);
  if (feature_level >= kFeatureLevelOldest) {
    record->mutable_node()->set_zone((disk + (boot % 16 == 0 ? 1 : 0)) % 2 == 0 ? "eu" : "us");
  }
  record->mutable_node()->set_feature_level(feature_level);
}

}  // namespace

DrawnChanges::DrawnChanges(uint64_t seed, uint32_t feature_level)
    : feature_level_(feature_level), random_(seed) {
  ClusterCommand command;
  command.mutable_init()->set_cluster_id(std::string(kIdBytes, 'C'));
  command.mutable_init()->set_meta_incarnation(1);
  Announce(0, 1, feature_level, command.mutable_init()->mutable_first_node());
  (void)ApplyClusterCommand(&state_, command);
}

ClusterCommand DrawnChanges::Next() {
  const uint64_t before = state_.epoch();
  ClusterCommand command;
  while (state_.epoch() == before) {  // a node that starts again always changes it
    command = Draw();
    command.set_origin(1 + before / 7);  // leaders come and go
    (void)ApplyClusterCommand(&state_, command);
  }
  return command;
}

ClusterCommand DrawnChanges::Draw() {
  ClusterCommand command;
  const uint64_t kind = Below(20);
  if (kind < 2 || state_.nodes_size() < 3) {
    DrawNode(command.mutable_upsert_node());
  } else if (kind == 3) {
    command.mutable_change_settings()->set_balance(Below(2) == 0);
  } else if (kind < 4) {
    auto* const node = command.mutable_set_node_state();
    node->set_node_id(AnyNode());
    node->set_drained(Below(4) == 0);
    node->set_removed(Below(40) == 0);
  } else if (kind < 6 || state_.keyspaces().empty()) {
    DrawNewKeyspace(command.mutable_create_keyspace());
  } else if (kind == 6) {
    DrawMove(*PlacementOf(state_, kMetaGroup.value()), &command);
  } else {
    const auto& keyspace =
        state_.keyspaces(static_cast<int>(Below(static_cast<uint64_t>(state_.keyspaces_size()))));
    if (kind == 7 || (IsHidden(keyspace) && kind < 12)) {
      DrawHiding(keyspace, &command);
    } else if (kind == 8 || (keyspace.has_copy() && kind < 11)) {
      DrawCopyStep(keyspace, &command);
    } else if (kind < 12) {
      DrawPolicyChange(keyspace, &command);
    } else {
      DrawMove(keyspace.partitions(
                   static_cast<int>(Below(static_cast<uint64_t>(keyspace.partitions_size())))),
               &command);
    }
  }
  return command;
}

void DrawnChanges::DrawNode(internal::v1::UpsertNode* upsert) {
  Announce(Below(kDisks), state_.epoch(), feature_level_, upsert->mutable_node());
}

void DrawnChanges::DrawNewKeyspace(internal::v1::CreateKeyspace* create) {
  create->set_planned_epoch(state_.epoch());
  kv::v1::Keyspace* const keyspace = create->mutable_keyspace();
  keyspace->set_name(std::string(1, static_cast<char>('a' + Below(6))));
  keyspace->set_restoring(Below(4) == 0);
  keyspace->mutable_policy()->set_replication(Below(2) == 0 ? kv::v1::REPLICATION_RAFT
                                                            : kv::v1::REPLICATION_QUORUM);
  keyspace->mutable_policy()->set_partitions(1U << Below(5));
  keyspace->mutable_policy()->set_replicas(Below(4) == 0 ? 1 : 3);
  for (uint32_t i = 0; i < keyspace->policy().partitions(); ++i) {
    PartitionPlacement* const partition = keyspace->add_partitions();
    const uint64_t first = Below(kDisks);
    for (uint64_t replica = 0; replica < keyspace->policy().replicas(); ++replica) {
      partition->add_replicas()->set_node_id(1 + (first + replica) %
                                                     static_cast<uint64_t>(state_.nodes_size()));
    }
  }
}

void DrawnChanges::DrawHiding(const kv::v1::Keyspace& keyspace, ClusterCommand* command) {
  const uint64_t id = keyspace.keyspace_id();
  const uint64_t kind = Below(4);
  if (kind == 0) {
    command->mutable_register_backup()->add_keyspace_ids(id);
    command->mutable_register_backup()->set_job_id(1);
    command->mutable_register_backup()->set_end(!keyspace.backups().empty());
  } else if (!IsHidden(keyspace)) {
    command->mutable_drop_keyspace()->set_name(keyspace.name());
    command->mutable_drop_keyspace()->set_keyspace_id(id);
    command->mutable_drop_keyspace()->set_keep_ms(kind - 1);
  } else if (kind == 1) {
    command->mutable_show_keyspaces()->add_keyspace_ids(id);
  } else if (kind == 2) {
    command->mutable_erase_keyspaces()->add_keyspace_ids(id);
  } else {
    command->mutable_count_down()->set_keyspace_id(id);
    command->mutable_count_down()->set_from_ms(keyspace.keep_ms());
    command->mutable_count_down()->set_to_ms(keyspace.keep_ms() / 2);
  }
}

void DrawnChanges::DrawCopyStep(const kv::v1::Keyspace& keyspace, ClusterCommand* command) {
  *command = CopyStepOf(static_cast<internal::v1::CopyStep::Kind>(Below(5)), keyspace);
  internal::v1::CreateKeyspace& create = *command->mutable_copy_step()->mutable_target();
  DrawNewKeyspace(&create);
  create.mutable_keyspace()->clear_restoring();
  *create.mutable_keyspace()->mutable_policy() = *CompletePolicy(create.keyspace().policy());
}

void DrawnChanges::DrawPolicyChange(const kv::v1::Keyspace& keyspace, ClusterCommand* command) {
  switch (Below(5)) {
    case 0: {
      auto* const alter = command->mutable_alter_keyspace();
      alter->set_keyspace_id(keyspace.keyspace_id());
      alter->set_policy_epoch(keyspace.policy_epoch());
      *alter->mutable_policy() = keyspace.policy();
      alter->mutable_policy()->set_value_bytes_max(static_cast<uint32_t>(1000 + Below(3)));
      break;
    }
    case 1: {
      auto* const purge = command->mutable_begin_purge();
      purge->set_keyspace_id(keyspace.keyspace_id());
      purge->set_policy_epoch(keyspace.policy_epoch());
      purge->set_floor(state_.epoch());
      break;
    }
    case 2:
      command->mutable_resize_keyspace()->set_keyspace_id(keyspace.keyspace_id());
      command->mutable_resize_keyspace()->set_policy_epoch(keyspace.policy_epoch());
      if (feature_level_ >= kFeatureLevelOldest && Below(2) == 0) {
        DrawRegions(command->mutable_resize_keyspace()->mutable_regions());
      } else {
        command->mutable_resize_keyspace()->set_replicas(static_cast<uint32_t>(1 + 2 * Below(2)));
      }
      break;
    default:
      command->mutable_advance_alter()->set_keyspace_id(keyspace.keyspace_id());
      command->mutable_advance_alter()->set_policy_epoch(keyspace.policy_epoch());
  }
}

void DrawnChanges::DrawRegions(kv::v1::RegionChange* change) {
  const bool is_in_eu = Below(2) == 0;
  kv::v1::RegionCount& voters = *change->mutable_regions()->add_regions();
  voters.set_name(is_in_eu ? "eu" : "us");
  voters.set_replicas(3);
  kv::v1::RegionCount& readers = *change->mutable_read_replicas()->add_regions();
  readers.set_name(is_in_eu ? "us" : "eu");
  readers.set_replicas(1);
}

void DrawnChanges::DrawMove(const PartitionPlacement& placement, ClusterCommand* command) {
  if (feature_level_ >= kFeatureLevelOldest && Below(4) == 0) {
    auto* const change = command->mutable_change_read_replica();
    change->set_group_id(placement.group_id());
    change->set_placement_epoch(placement.epoch());
    change->set_to_node(Below(2) * AnyNode());
    change->set_leaving(
        placement.read_replicas().empty() ? 0 : placement.read_replicas(0).incarnation());
  } else if (Below(12) == 0) {
    command->mutable_recover_partition()->set_group_id(placement.group_id());
    command->mutable_recover_partition()->set_survivor(placement.replicas(0).incarnation());
    command->mutable_recover_partition()->set_placement_epoch(placement.epoch());
  } else if (placement.pinned()) {
    command->mutable_unpin_partition()->set_group_id(placement.group_id());
  } else if (Below(8) == 0) {
    command->mutable_prefer_leader()->set_group_id(placement.group_id());
    command->mutable_prefer_leader()->set_node_id(AnyNode());
    command->mutable_prefer_leader()->set_placement_epoch(placement.epoch());
  } else if (placement.coming().empty()) {
    auto* const begin = command->mutable_begin_move();
    begin->set_pin(Below(4) == 0);
    begin->set_group_id(placement.group_id());
    begin->set_placement_epoch(placement.epoch());
    begin->add_to_nodes(AnyNode());
    if (Below(4) != 0) {
      begin->add_leaving(
          placement
              .replicas(static_cast<int>(Below(static_cast<uint64_t>(placement.replicas_size()))))
              .incarnation());
    }
  } else if (Below(3) == 0) {
    command->mutable_cancel_move()->set_group_id(placement.group_id());
    command->mutable_cancel_move()->set_placement_epoch(placement.epoch());
  } else {
    std::vector<uint64_t> voters;
    for (const ReplicaRef& replica : placement.coming()) {
      voters.push_back(replica.incarnation());
    }
    std::sort(voters.begin(), voters.end());
    command->mutable_finish_move()->set_group_id(placement.group_id());
    command->mutable_finish_move()->set_placement_epoch(placement.epoch());
    command->mutable_finish_move()->mutable_voters()->Add(voters.begin(), voters.end());
  }
}

}  // namespace quorate::fakes
