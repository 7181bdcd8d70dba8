#include "server/quorum/operation_parts.h"
#include "server/quorum/owner_client.h"
#include "server/replication/no_space.h"

#include <algorithm>
#include <utility>

namespace quorate {

size_t CountAlive(const QuorumContext& context, const QuorumPartition& partition) {
  const size_t alive = QuorumPartition::CountLeast(
      partition.owners,
      [&](const QuorumPartition::Owner& owner) { return context.owners->SeemsAlive(owner.node); });
  const size_t owners =
      QuorumPartition::CountLeast(partition.owners, [](const auto&) { return true; });
  return partition.sloppy && alive < owners
             ? std::min(owners, alive + context.owners->StandIns(partition).size())
             : alive;
}

uint64_t WallMicrosOf(const QuorumContext& context) {
  return static_cast<uint64_t>(std::max<WallMicros>(context.clock->WallNow(), 1));
}

bool Renew(const QuorumContext& context, QuorumPartition* partition) {
  auto renewed = context.owners->Renewed(*partition);
  if (!renewed) {
    return false;
  }
  *partition = *std::move(renewed);
  return !partition->gone;
}

internal::v1::OwnerRequest MergeOf(const QuorumValue& value, const Version& version) {
  internal::v1::OwnerRequest request;
  internal::v1::MergeCommand& merge = *request.mutable_merge();
  merge.set_key(value.key);
  merge.set_value(value.value);
  merge.set_deleted(value.deleted);
  merge.set_siblings(value.siblings);
  merge.set_expiry_us(value.expiry_us);
  if (value.follows) {
    merge.set_follows(value.follows->ToBytes());
  }
  merge.set_version(version.ToBytes());
  return request;
}

absl::Status CheckOwnersHaveRoom(const QuorumContext& context, const QuorumPartition& partition) {
  const OwnerClient& nodes = *context.owners;
  const auto full = std::ranges::find_if(partition.owners, [&](const auto& each) {
    return nodes.IsFull(each.node) && nodes.SeemsAlive(each.node);
  });
  // A stand-in replaces only a dead owner. For a full one it would keep its hints for good.
  if (full == partition.owners.end() ||
      QuorumPartition::CountLeast(partition.owners, [&](const QuorumPartition::Owner& each) {
        return nodes.SeemsAlive(each.node) ? !nodes.IsFull(each.node) : partition.sloppy;
      }) >= partition.write_quorum) {
    return absl::OkStatus();
  }
  return NoSpaceError(full->node, nodes.DiskOf(full->node).lasting);
}

}  // namespace quorate
