#include "server/maintenance/owner_stream.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/former_owners.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/runtime/log.h"
#include "server/storage/log_writer.h"

namespace quorate {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;
using internal::v1::ReadPageRequest;
using internal::v1::ReadPageResponse;
using Replicas = google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>;

constexpr Duration kAnswerTimeout = std::chrono::seconds(2);
constexpr Duration kPauseAfterFailure = std::chrono::milliseconds(200);
constexpr Duration kSettledEvery = std::chrono::seconds(1);
constexpr uint64_t kPageEntries = 256;
constexpr uint32_t kPageBytes = 256u << 10;

bool IsIn(const Replicas& replicas, uint64_t owner) {
  return std::any_of(replicas.begin(), replicas.end(), [owner](const kv::v1::ReplicaRef& replica) {
    return replica.incarnation() == owner;
  });
}

// A page is one command, because a short queue would never admit that many single writes.
internal::v1::Command MergesOfPage(ReadPageResponse page, uint64_t epoch, bool siblings) {
  internal::v1::Command command;
  for (int i = 0; i < page.entries_size(); ++i) {
    kv::v1::ScanEntry& entry = *page.mutable_entries(i);
    internal::v1::MergeCommand& merge = *command.mutable_merges()->add_merges();
    merge.set_key(std::move(*entry.mutable_key()));
    merge.set_value(std::move(*entry.mutable_value()));
    merge.set_version(std::move(*entry.mutable_version()));
    merge.set_deleted(
        std::binary_search(page.deleted().begin(), page.deleted().end(), static_cast<uint32_t>(i)));
    merge.set_expiry_us(entry.expiry_us());
    merge.set_siblings(siblings);
    merge.set_placement_epoch(epoch);
  }
  return command;
}

}  // namespace

OwnerStream::OwnerStream(const Parts& parts)
    : parts_(parts),
      rate_(parts.bytes_per_second),
      bytes_(parts.metrics->GetCounter(
          {.name = "quorate_owner_copy_bytes_total",
           .help = "Bytes that new owners of quorum partitions have fetched from the old ones."})) {
}

void OwnerStream::OnView(std::shared_ptr<const ClusterView> view) {
  auto before = std::exchange(transfers_, {});  // those that stay in it are cancelled
  for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
    if (!IsQuorum(keyspace)) {
      continue;
    }
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      std::unique_ptr<Transfer> transfer = PlanTransfer(*view, keyspace, placement);
      if (transfer == nullptr) {
        continue;
      }
      const auto old = before.find(transfer->group);
      // A transfer restarts if the placement changed or a source's node was removed.
      if (old != before.end() && old->second->epoch == transfer->epoch &&
          old->second->sources.size() == transfer->sources.size()) {
        old->second->must_read = transfer->must_read;
        transfers_.insert(before.extract(old));
        continue;
      }
      transfer->scope.Spawn(Run(transfer.get()));
      transfers_.emplace(placement.group_id(), std::move(transfer));
    }
  }
}

std::unique_ptr<OwnerStream::Transfer> OwnerStream::PlanTransfer(
    const ClusterView& view, const kv::v1::Keyspace& keyspace,
    const kv::v1::PartitionPlacement& placement) const {
  // Return early: every new view asks this of all partitions, and few of them move.
  if (placement.coming().empty()) {
    return nullptr;
  }
  auto transfer = std::make_unique<Transfer>(Transfer{.scope = CoroutineScope(parts_.control)});
  for (const kv::v1::ReplicaRef& replica : placement.coming()) {
    transfer->coming.emplace_back(replica.incarnation());
    if (NodeId(replica.node_id()) == view.self() &&
        !IsIn(placement.replicas(), replica.incarnation())) {
      transfer->self = ReplicaId(replica.incarnation());
    }
  }
  if (transfer->self.IsZero()) {
    return nullptr;
  }
  std::sort(transfer->coming.begin(), transfer->coming.end());
  transfer->group = placement.group_id();
  transfer->epoch = placement.epoch();
  transfer->siblings = KeepsSiblings(keyspace.policy());
  for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
    // An owner on a removed node counts as fenced. Records that only it had are lost.
    const internal::v1::NodeRecord* node = view.node(NodeId(replica.node_id()));
    if (node == nullptr || !node->node().removed()) {
      transfer->sources.push_back(
          {.node = NodeId(replica.node_id()), .owner = replica.incarnation()});
    }
  }
  if (!WasCancelled(placement)) {
    const FormerOwnersNeeded needed =
        FormerOwnersNeededBy(keyspace, placement, transfer->sources.size());
    transfer->to_read = needed.to_read;
    transfer->to_refuse = needed.to_refuse;
    if (const kv::v1::ReplicaRef* leaving = LeavingBufferedOwner(keyspace, placement)) {
      const internal::v1::NodeRecord* node = view.node(NodeId(leaving->node_id()));
      const bool given_up = node == nullptr || node->node().drained() || placement.pinned();
      transfer->must_read = given_up ? 0 : leaving->incarnation();
      // It comes first, so that it is read whenever it answers.
      std::ranges::partition(transfer->sources, [leaving](const Source& source) {
        return source.owner == leaving->incarnation();
      });
    }
  }
  return transfer;
}

bool OwnerStream::IsComplete(const Transfer& transfer) {
  const auto only_quarantined =
      std::count_if(transfer.quarantined.begin(), transfer.quarantined.end(),
                    [&transfer](uint64_t owner) { return !transfer.fenced.contains(owner); });
  return transfer.read.size() >= transfer.to_read &&
         (transfer.must_read == 0 || transfer.read.contains(transfer.must_read)) &&
         transfer.fenced.size() + static_cast<size_t>(only_quarantined) >= transfer.to_refuse;
}

Coroutine<> OwnerStream::Run(Transfer* transfer) {
  size_t next = 0;
  while (!IsComplete(*transfer)) {
    if (transfer->read.size() + transfer->quarantined.size() == transfer->sources.size()) {
      // Retry until a quarantined source is rebuilt, or its node is removed.
      transfer->quarantined.clear();
      co_await SleepUntil(After(kPauseAfterFailure));
      continue;
    }
    const Source source = transfer->sources[next++ % transfer->sources.size()];
    if (transfer->read.contains(source.owner) || transfer->quarantined.contains(source.owner)) {
      continue;
    }
    const absl::Status copied = co_await CopyFrom(transfer, source);
    if (copied.ok()) {
      transfer->read.insert(source.owner);
    } else {
      co_await SleepUntil(After(kPauseAfterFailure));
    }
  }
  // The next placement relies on the copied records, so they must be durable.
  while (true) {
    const auto synced = co_await Await([&](auto done) { parts_.log->Sync(std::move(done)); });
    if (synced.ok()) {
      break;
    }
    co_await SleepUntil(After(kPauseAfterFailure));
  }
  while (true) {
    LogInfo("owner_stream/complete",
            {{"group", transfer->group}, {"owner", transfer->self.value()}});
    parts_.listener->OnSettled(GroupId(transfer->group), transfer->epoch, transfer->coming);
    co_await SleepUntil(After(kSettledEvery));
  }
}

Coroutine<> OwnerStream::Fence(Transfer* transfer, Source source) {
  OwnerRequest request;
  request.mutable_fence();
  request.set_owner(source.owner);
  request.set_group_id(transfer->group);
  request.set_placement_epoch(transfer->epoch);
  CO_ASSIGN(const OwnerAnswer answer, Await<OwnerAnswer>([&](auto done) {
              parts_.owners->Ask(source.node, request, After(kAnswerTimeout), std::move(done));
            }));
  if (answer.out()) {
    transfer->quarantined.insert(source.owner);
  }
  co_return absl::Status(static_cast<absl::StatusCode>(answer.code()), answer.message());
}

Coroutine<> OwnerStream::CopyFrom(Transfer* transfer, Source source) {
  CO_TRY(Fence(transfer, source));
  transfer->fenced.insert(source.owner);
  ReadPageRequest request;
  request.set_group_id(GroupOfOwner(ReplicaId(source.owner)).value());
  request.set_partition_group_id(transfer->group);
  request.set_placement_epoch(transfer->epoch);
  request.set_limit(kPageEntries);
  request.set_page_bytes(kPageBytes);
  while (true) {
    CO_ASSIGN(ReadPageResponse page, Await<ReadPageResponse>([&](auto done) {
                parts_.pages->Ask(source.node, request, After(kAnswerTimeout), std::move(done));
              }));
    if (!page.served()) {
      co_return absl::UnavailableError("the source did not serve the page");
    }
    if (page.entries().empty()) {
      co_return absl::OkStatus();
    }
    const size_t bytes = page.ByteSizeLong();
    bytes_.Add(bytes);
    rate_.Spend(bytes, parts_.clock->Now());
    const MonotonicTime paid_at = rate_.free_at();
    const std::string next = page.more() ? page.entries().rbegin()->key() + '\0' : "";
    internal::v1::Command merges =
        MergesOfPage(std::move(page), transfer->epoch, transfer->siblings);
    const auto written = co_await Await<WriteAnswer>([&](auto done) {
      parts_.host->Write(GroupOfOwner(transfer->self), std::move(merges),
                         {.deadline = After(kAnswerTimeout)}, std::move(done));
    });
    co_await SleepUntil(paid_at);
    if (!written.ok() || written->result.fenced()) {
      co_await SleepUntil(After(kPauseAfterFailure));  // then fetch the same page again
    } else if (next.empty()) {
      co_return absl::OkStatus();
    } else {
      request.set_begin(next);
    }
  }
}

}  // namespace quorate
