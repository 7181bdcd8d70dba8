#include "server/quorum/operation_parts.h"
#include "server/exchange/request_sampler.h"
#include "server/quorum/owner_client.h"
#include "server/replication/no_space.h"

#include <algorithm>
#include <chrono>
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

uint64_t ReadMicrosOf(const QuorumContext& context, const QuorumPartition& partition) {
  return partition.settles_expiry && context.agreed_now
             ? static_cast<uint64_t>(std::max<WallMicros>(context.agreed_now(), 1))
             : WallMicrosOf(context);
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

void SendToOtherRegions(const QuorumContext& context, const QuorumPartition& partition,
                        const QuorumValue& value, const Version& version) {
  constexpr Duration kAnswerTimeout = std::chrono::milliseconds(250);
  for (const QuorumPartition::Owner& owner : partition.others) {
    if (!context.owners->SeemsAlive(owner.node)) {
      continue;
    }
    // It has no wall_us, which a slow link would fail. A second owner has checked the clock of a
    // write with a ttl, and siblings have no ttl.
    internal::v1::OwnerRequest request = MergeOf(value, version);
    request.set_owner(owner.replica.value());
    request.set_group_id(partition.group);
    request.set_placement_epoch(partition.placement_epoch);
    // The writes of two regions meet only here, and owners count the conflicts of fresh ones. An
    // owner whose clock is behind would refuse such a write.
    const auto stamped = static_cast<WallMicros>(StampToMicros(version.stamp()));
    request.set_fresh_stamp(!value.siblings && context.owners->ConfirmsTime(owner.node, stamped));
    request.set_sample(partition.sample);
    Callback<internal::v1::OwnerAnswer> done = [](const auto& /*answer*/) {};
    if (partition.sample != 0) {
      context.sampler->OnSend(owner.node, request, &done);
    }
    const Duration timeout = kAnswerTimeout + context.owners->round_trips().To(owner.node);
    context.owners->Ask(owner.node, std::move(request), context.clock->Now() + timeout,
                        std::move(done));
  }
}

absl::Status CheckOwnersHaveRoom(const QuorumContext& context, const QuorumPartition& partition) {
  const OwnerClient& nodes = *context.owners;
  const auto is_full = [&nodes](const QuorumPartition::Owner& each) {
    return nodes.IsFull(each.node) && nodes.SeemsAlive(each.node);
  };
  // `local` writes would use up the space that a full region keeps for its deletes.
  for (const QuorumPartition::Owner& other : partition.others) {
    if (!is_full(other)) {
      continue;
    }
    int surplus_with_room = 0;
    for (const QuorumPartition::Owner& each : partition.others) {
      surplus_with_room += (each.sets & other.sets) == 0 ? 0 : is_full(each) ? -1 : 1;
    }
    if (surplus_with_room <= 0) {
      return NoSpaceError(other.node, nodes.DiskOf(other.node).lasting);
    }
  }
  const auto full = std::ranges::find_if(partition.owners, is_full);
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
