#include "server/cluster/state/cluster_delta.h"

#include <google/protobuf/util/field_mask_util.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "absl/types/span.h"
#include "server/cluster/state/lineage.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using google::protobuf::FieldMask;
using google::protobuf::util::FieldMaskUtil;
using internal::v1::ClusterCommand;
using internal::v1::ClusterDelta;
using internal::v1::ClusterState;
using internal::v1::NodeRecord;
using kv::v1::Keyspace;
using kv::v1::PartitionPlacement;

// All fields but these, so that one which is added later is not forgotten here.
template <typename Message>
FieldMask AllBut(std::initializer_list<int> left_out) {
  FieldMask mask;
  const google::protobuf::Descriptor* const type = Message::descriptor();
  for (int i = 0; i < type->field_count(); ++i) {
    if (!std::ranges::contains(left_out, type->field(i)->number())) {
      mask.add_paths(type->field(i)->name());
    }
  }
  return mask;
}

template <typename Message>
Message CopyOf(const Message& message, const FieldMask& fields) {
  Message copy;
  FieldMaskUtil::MergeMessageTo(message, fields, {}, &copy);
  // Keep fields that only a later version knows.
  copy.GetReflection()->MutableUnknownFields(&copy)->MergeFrom(
      message.GetReflection()->GetUnknownFields(message));
  return copy;
}

Keyspace WithoutPartitions(const Keyspace& keyspace) {
  static const FieldMask* const fields =
      new FieldMask(AllBut<Keyspace>({Keyspace::kPartitionsFieldNumber}));
  return CopyOf(keyspace, *fields);
}

void AddNode(const NodeRecord* node, ClusterDelta* delta) {
  if (node != nullptr) {
    *delta->add_nodes() = *node;
  }
}

void AddKeyspace(const Keyspace* keyspace, ClusterDelta* delta) {
  if (keyspace != nullptr) {
    *delta->add_keyspaces() = *keyspace;
  }
}

// For keyspaces that were erased, or have changed in other fields than their partitions.
void AddHeads(const ClusterState& after, absl::Span<const uint64_t> keyspace_ids,
              ClusterDelta* delta) {
  for (const uint64_t id : keyspace_ids) {
    if (const Keyspace* const left = FindKeyspaceById(after, id)) {
      *delta->add_keyspaces() = WithoutPartitions(*left);
    } else {
      delta->add_dropped_keyspaces(id);
    }
  }
}

// Adds the dropped keyspaces that may just have lost their names to new ones.
void AddReusedNames(const ClusterState& after, ClusterDelta* delta) {
  std::set<std::string> names;
  for (const Keyspace& changed : delta->keyspaces()) {
    names.insert(changed.name());
  }
  for (const Keyspace& keyspace : after.keyspaces()) {
    if (keyspace.name_reused() && names.contains(keyspace.dropped_name())) {
      *delta->add_keyspaces() = WithoutPartitions(keyspace);
    }
  }
}

void AddPartition(const ClusterState& after, uint64_t group_id, ClusterDelta* delta) {
  const GroupPlace place = FindGroupPlace(after, group_id);
  if (place.keyspace != nullptr) {  // else it is the meta group, which stands in the head
    Keyspace* const changed = delta->add_keyspaces();
    *changed = WithoutPartitions(*place.keyspace);
    *changed->add_partitions() = *place.placement;
  }
}

// A delta cannot shorten a list of partitions, so it drops those keyspaces and adds them again.
void AddCopyStep(const internal::v1::CopyStep& step, const ClusterState& after,
                 ClusterDelta* delta) {
  if (step.kind() == internal::v1::CopyStep::KIND_NEW_ROUND ||
      step.kind() == internal::v1::CopyStep::KIND_END) {
    AddHeads(after, {step.keyspace_id()}, delta);
    return;
  }
  const uint64_t new_target = FindKeyspaceById(after, step.keyspace_id())->copy().target_id();
  for (const uint64_t id : {step.keyspace_id(), step.target_id(), new_target}) {
    if (id != 0) {
      delta->add_dropped_keyspaces(id);
      AddKeyspace(FindKeyspaceById(after, id), delta);
    }
  }
}

// The part of AddChanged for commands that may concern hidden keyspaces.
bool AddChangedHidden(const ClusterCommand& command, const ClusterState& after,
                      ClusterDelta* delta) {
  switch (command.change_case()) {
    case ClusterCommand::kDropKeyspace:
      AddHeads(after, {command.drop_keyspace().keyspace_id()}, delta);
      break;
    case ClusterCommand::kMarkDeciding:
      AddHeads(after, {command.mark_deciding().keyspace_id()}, delta);
      break;
    case ClusterCommand::kEraseKeyspaces:
      AddHeads(after, command.erase_keyspaces().keyspace_ids(), delta);
      break;
    case ClusterCommand::kShowKeyspaces:
      AddHeads(after, command.show_keyspaces().keyspace_ids(), delta);
      AddReusedNames(after, delta);
      break;
    case ClusterCommand::kRegisterBackup:
      AddHeads(after, command.register_backup().keyspace_ids(), delta);
      break;
    case ClusterCommand::kCountDown:
      AddHeads(after, {command.count_down().keyspace_id()}, delta);
      break;
    case ClusterCommand::kTurnLeasesOff:
      AddHeads(after, command.turn_leases_off().keyspace_ids(), delta);
      break;
    case ClusterCommand::kCopyStep:
      AddCopyStep(command.copy_step(), after, delta);
      break;
    default:
      return false;
  }
  return true;
}

// Adds the nodes and keyspaces that the command changed. Returns false if it has no delta.
bool AddChanged(const ClusterCommand& command, const ClusterState& after, ClusterDelta* delta) {
  switch (command.change_case()) {
    case ClusterCommand::kUpsertNode:
      AddNode(FindNodeByDisk(after, command.upsert_node().node().disk_id()), delta);
      break;
    case ClusterCommand::kSetNodeState:
      AddNode(FindNode(after, NodeId(command.set_node_state().node_id())), delta);
      break;
    case ClusterCommand::kCreateKeyspace:
      AddKeyspace(FindKeyspaceById(after, after.next_keyspace_id() - 1), delta);
      AddReusedNames(after, delta);
      break;
    // With all partitions: owners are fenced by the epochs of their placements.
    case ClusterCommand::kAlterKeyspace:
      AddKeyspace(FindKeyspaceById(after, command.alter_keyspace().keyspace_id()), delta);
      break;
    case ClusterCommand::kAdvanceAlter:
      AddKeyspace(FindKeyspaceById(after, command.advance_alter().keyspace_id()), delta);
      break;
    case ClusterCommand::kBeginPurge:
      AddKeyspace(FindKeyspaceById(after, command.begin_purge().keyspace_id()), delta);
      break;
    case ClusterCommand::kBeginMove:
      AddPartition(after, command.begin_move().group_id(), delta);
      break;
    case ClusterCommand::kFinishMove:
      AddPartition(after, command.finish_move().group_id(), delta);
      break;
    case ClusterCommand::kCancelMove:
      AddPartition(after, command.cancel_move().group_id(), delta);
      break;
    case ClusterCommand::kRecoverPartition:
      AddPartition(after, command.recover_partition().group_id(), delta);
      break;
    case ClusterCommand::kPreferLeader:
      AddPartition(after, command.prefer_leader().group_id(), delta);
      break;
    case ClusterCommand::kUnpinPartition:
      AddPartition(after, command.unpin_partition().group_id(), delta);
      break;
    case ClusterCommand::kChangeReadReplica:
      AddPartition(after, command.change_read_replica().group_id(), delta);
      break;
    case ClusterCommand::kResizeKeyspace:
      AddKeyspace(FindKeyspaceById(after, command.resize_keyspace().keyspace_id()), delta);
      break;
    case ClusterCommand::kChangeSettings:
    case ClusterCommand::kChangeAccess:
    case ClusterCommand::kSetFullKeyspaces:
      break;
    default:
      return AddChangedHidden(command, after, delta);
  }
  return true;
}

// Every partition that is named is there, or comes right behind those that are.
bool FitsPartitions(const Keyspace* before, const Keyspace& change) {
  uint32_t partitions = before == nullptr ? 0 : static_cast<uint32_t>(before->partitions_size());
  for (const PartitionPlacement& placement : change.partitions()) {
    if (placement.partition() > partitions) {
      return false;
    }
    partitions += placement.partition() == partitions ? 1 : 0;
  }
  return true;
}

bool Fits(const ClusterState& state, const ClusterDelta& delta) {
  return delta.from_epoch() == state.epoch() &&
         std::all_of(delta.keyspaces().begin(), delta.keyspaces().end(),
                     [&state](const Keyspace& change) {
                       return FitsPartitions(FindKeyspaceById(state, change.keyspace_id()), change);
                     });
}

void ChangeNode(const NodeRecord& change, ClusterState* state) {
  auto* const nodes = state->mutable_nodes();
  const auto found = std::find_if(nodes->begin(), nodes->end(), [&change](const NodeRecord& node) {
    return node.node().node_id() == change.node().node_id();
  });
  *(found == nodes->end() ? nodes->Add() : &*found) = change;  // ids grow: the list stays sorted
}

void ChangeKeyspace(const Keyspace& change, ClusterState* state) {
  auto* const keyspaces = state->mutable_keyspaces();
  const auto found =
      std::find_if(keyspaces->begin(), keyspaces->end(), [&change](const Keyspace& keyspace) {
        return keyspace.keyspace_id() == change.keyspace_id();
      });
  if (found == keyspaces->end()) {
    *keyspaces->Add() = change;
    return;
  }
  google::protobuf::RepeatedPtrField<PartitionPlacement> partitions;
  partitions.Swap(found->mutable_partitions());
  *found = WithoutPartitions(change);
  for (const PartitionPlacement& placement : change.partitions()) {
    const int index = static_cast<int>(placement.partition());
    *(index == partitions.size() ? partitions.Add() : partitions.Mutable(index)) = placement;
  }
  found->mutable_partitions()->Swap(&partitions);
}

}  // namespace

ClusterState HeadOf(const ClusterState& state) {
  static const FieldMask* const fields = new FieldMask(
      AllBut<ClusterState>({ClusterState::kNodesFieldNumber, ClusterState::kKeyspacesFieldNumber}));
  return CopyOf(state, *fields);
}

std::optional<ClusterDelta> DeltaOf(const ClusterCommand& command, const ClusterState& after) {
  ClusterDelta delta;
  if (!AddChanged(command, after, &delta)) {
    return std::nullopt;
  }
  delta.set_from_epoch(after.epoch() - 1);
  *delta.mutable_head() = HeadOf(after);
  delta.mutable_head()->mutable_descent()->DeleteSubrange(0, std::max(after.descent_size() - 1, 0));
  if (!command.has_change_access()) {
    delta.mutable_head()->clear_access();
  }
  return delta;
}

bool ApplyDelta(ClusterState* state, const ClusterDelta& delta) {
  if (!Fits(*state, delta)) {
    return false;
  }
  ClusterState changed = delta.head();
  changed.mutable_nodes()->Swap(state->mutable_nodes());
  changed.mutable_keyspaces()->Swap(state->mutable_keyspaces());
  changed.mutable_descent()->Swap(state->mutable_descent());
  if (!changed.has_access() && state->has_access()) {
    changed.mutable_access()->swap(*state->mutable_access());
  }
  state->Swap(&changed);
  for (const internal::v1::Stretch& stretch : delta.head().descent()) {
    AddStretch(stretch, state);
  }
  for (const NodeRecord& node : delta.nodes()) {
    ChangeNode(node, state);
  }
  auto* const keyspaces = state->mutable_keyspaces();
  for (const uint64_t dropped : delta.dropped_keyspaces()) {
    keyspaces->erase(
        std::remove_if(keyspaces->begin(), keyspaces->end(),
                       [dropped](const Keyspace& each) { return each.keyspace_id() == dropped; }),
        keyspaces->end());
  }
  for (const Keyspace& keyspace : delta.keyspaces()) {
    ChangeKeyspace(keyspace, state);
  }
  // A start applies thousands of deltas, and hardly one of them adds a keyspace.
  const auto by_name = [](const Keyspace& a, const Keyspace& b) { return a.name() < b.name(); };
  if (!std::is_sorted(keyspaces->begin(), keyspaces->end(), by_name)) {
    std::sort(keyspaces->begin(), keyspaces->end(), by_name);
  }
  return true;
}

}  // namespace quorate
