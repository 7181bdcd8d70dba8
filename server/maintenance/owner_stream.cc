#include "server/maintenance/owner_stream.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/former_owners.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/runtime/log.h"
#include "server/runtime/round_trips.h"
#include "server/storage/log_writer.h"

namespace quorate {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;
using internal::v1::ReadPageRequest;
using internal::v1::ReadPageResponse;
using Replicas = google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>;

constexpr Duration kStreamAnswerTimeout = std::chrono::seconds(2);
constexpr Duration kPauseAfterFailure = std::chrono::milliseconds(200);
constexpr Duration kSettledEvery = std::chrono::seconds(1);
constexpr uint64_t kStreamPageEntries = 256;
constexpr size_t kStreamPageBytes = size_t{256} << 10;
// A distant source's pages grow until one takes this many round trips, of which the link idles for
// one. Clients' requests on the same connection may wait for the others.
constexpr int kRoundTripsPerPage = 3;
// Otherwise a write with a ttl would arrive so late that its clock seems wrong.
constexpr Duration kWaitBehindPageMax = std::chrono::milliseconds(300);
constexpr size_t kDistantPageBytesMax = size_t{4} << 20;
constexpr size_t kDistantPagesBytesMax = size_t{6} << 20;  // of all transfers
// An entry takes about this much memory, however small it is.
constexpr size_t kCopiedEntryBytes = 128;
// A source refuses until it learns of the move, which is no reason to turn to a distant one.
constexpr uint64_t kNearFailuresMax = 10;

bool IsIn(const Replicas& replicas, uint64_t owner) {
  return std::any_of(replicas.begin(), replicas.end(), [owner](const kv::v1::ReplicaRef& replica) {
    return replica.incarnation() == owner;
  });
}

// Takes a small page's worth of entries, from `first` on. They are one command, because a short
// queue would never admit that many single writes.
internal::v1::Command TakeMerges(ReadPageResponse& page, int first, uint64_t epoch, bool siblings) {
  internal::v1::Command command;
  size_t bytes = 0;
  for (int i = first; i < page.entries_size(); ++i) {
    kv::v1::ScanEntry& entry = *page.mutable_entries(i);
    bytes += std::max(entry.key().size() + entry.value().size(), kCopiedEntryBytes);
    if (i > first && bytes > kStreamPageBytes) {
      break;
    }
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
    transfer->needed = FormerOwnersNeededBy(view.state(), keyspace, placement);
    if (const kv::v1::ReplicaRef* leaving = LeavingBufferedOwner(keyspace, placement)) {
      const internal::v1::NodeRecord* node = view.node(NodeId(leaving->node_id()));
      const bool given_up = node == nullptr || node->node().drained() || placement.pinned();
      transfer->must_read = given_up ? 0 : leaving->incarnation();
      // It comes first, so that it is read whenever it answers.
      std::ranges::partition(transfer->sources, [leaving](const Source& source) {
        return source.owner == leaving->incarnation();
      });
      for (Source& source : transfer->sources) {
        source.goes_first = source.owner == leaving->incarnation();
      }
    }
  }
  return transfer;
}

bool OwnerStream::IsMet(const FormerOwnersNeeded& needed, const Transfer& transfer) {
  size_t read = 0;
  size_t refusing = 0;
  for (const uint64_t owner : needed.among) {
    read += transfer.read.count(owner);
    refusing += transfer.fenced.contains(owner) || transfer.quarantined.contains(owner) ? 1 : 0;
  }
  return read >= needed.to_read && refusing >= needed.to_refuse;
}

bool OwnerStream::IsComplete(const Transfer& transfer) {
  return (transfer.must_read == 0 || transfer.read.contains(transfer.must_read)) &&
         std::ranges::all_of(transfer.needed,
                             [&](const auto& each) { return IsMet(each, transfer); });
}

OwnerStream::Source* OwnerStream::NextSource(Transfer& transfer) const {
  // Sources at the same distance take turns, and so do those that keep failing.
  const auto rank = [this](const Source& source) {
    const bool keeps_failing =
        source.failures >= (parts_.owners->SeemsAlive(source.node) ? kNearFailuresMax : 1);
    const Duration distance =
        source.goes_first ? Duration::zero() : parts_.owners->round_trips().To(source.node);
    return std::pair(keeps_failing ? Duration::max() : distance, source.last_attempt);
  };
  const auto helps = [&transfer](const Source& source) {
    return source.owner == transfer.must_read ||
           std::ranges::any_of(transfer.needed, [&](const FormerOwnersNeeded& needed) {
             return needed.among.contains(source.owner) && !IsMet(needed, transfer);
           });
  };
  Source* best = nullptr;
  for (Source& source : transfer.sources) {
    if (helps(source) && !transfer.read.contains(source.owner) &&
        !transfer.quarantined.contains(source.owner) &&
        (best == nullptr || rank(source) < rank(*best))) {
      best = &source;
    }
  }
  return best;
}

Coroutine<> OwnerStream::Run(Transfer* transfer) {
  uint64_t attempts = 0;
  while (!IsComplete(*transfer)) {
    Source* const source = NextSource(*transfer);
    if (source == nullptr) {
      // Retry until a quarantined source is rebuilt, or its node is removed.
      transfer->quarantined.clear();
      co_await SleepUntil(After(kPauseAfterFailure));
      continue;
    }
    source->last_attempt = ++attempts;
    const absl::Status copied = co_await CopyFrom(transfer, source);
    if (copied.ok()) {
      transfer->read.insert(source->owner);
    } else {
      ++source->failures;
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

Coroutine<> OwnerStream::Fence(Transfer* transfer, const Source* source) {
  OwnerRequest request;
  request.mutable_fence();
  request.set_owner(source->owner);
  request.set_group_id(transfer->group);
  request.set_placement_epoch(transfer->epoch);
  CO_ASSIGN(const OwnerAnswer answer, Await<OwnerAnswer>([&](auto done) {
              parts_.owners->Ask(source->node, request, After(kStreamAnswerTimeout),
                                 std::move(done));
            }));
  if (answer.out()) {
    transfer->quarantined.insert(source->owner);
  }
  co_return absl::Status(static_cast<absl::StatusCode>(answer.code()), answer.message());
}

Coroutine<> OwnerStream::CopyFrom(Transfer* transfer, Source* source) {
  CO_TRY(Fence(transfer, source));
  transfer->fenced.insert(source->owner);
  Reading reading;
  while (true) {
    if (!reading.page) {
      CO_TRY(Fetch(transfer, source, source->next_key, &reading));
    }
    ReadPageResponse page = *std::exchange(reading.page, std::nullopt);
    if (page.entries().empty()) {
      co_return absl::OkStatus();
    }
    const std::string next = page.entries().rbegin()->key() + '\0';
    const MonotonicTime paid_at = reading.paid_at;
    const bool is_distant = parts_.owners->round_trips().To(source->node) > Duration::zero();
    const size_t steps = is_distant && page.more() ? 2 : 1;
    auto store_and_fetch = ForEachIndex(steps, steps, [&](size_t step) {
      return step == 0 ? Store(transfer, source, &page) : Fetch(transfer, source, next, &reading);
    });
    const absl::Status status = co_await store_and_fetch;
    co_await SleepUntil(paid_at);
    if (absl::IsAborted(status)) {
      reading.page.reset();  // it would leave a gap
      reading.page_bytes = reading.page_entries = 0;
      co_await SleepUntil(After(kPauseAfterFailure));
    } else if (!status.ok() || !page.more()) {
      co_return status;
    }
  }
}

Coroutine<> OwnerStream::Fetch(const Transfer* transfer, const Source* source, std::string begin,
                               Reading* reading) {
  co_await SleepUntil(reading->paid_at);
  const Duration round_trip = parts_.owners->round_trips().To(source->node);
  const Duration wanted =
      std::min(kRoundTripsPerPage * round_trip, round_trip + kWaitBehindPageMax);
  const size_t share =
      std::min<size_t>(kDistantPagesBytesMax, parts_.bytes_per_second) / transfers_.size();
  const size_t bytes_max = std::clamp(share, kStreamPageBytes, kDistantPageBytesMax);
  const size_t entries = std::clamp(reading->page_entries, kStreamPageBytes / kCopiedEntryBytes,
                                    bytes_max / kCopiedEntryBytes);
  ReadPageRequest request;
  request.set_group_id(GroupOfOwner(ReplicaId(source->owner)).value());
  request.set_partition_group_id(transfer->group);
  request.set_placement_epoch(transfer->epoch);
  request.set_begin(std::move(begin));
  request.set_limit(wanted > Duration::zero() ? entries : kStreamPageEntries);
  request.set_page_bytes(
      static_cast<uint32_t>(std::clamp(reading->page_bytes, kStreamPageBytes, bytes_max)));
  const MonotonicTime asked = parts_.clock->Now();
  CO_ASSIGN(ReadPageResponse page, Await<ReadPageResponse>([&](auto done) {
              parts_.pages->Ask(source->node, request, After(kStreamAnswerTimeout + 2 * wanted),
                                std::move(done));
            }));
  if (!page.served()) {
    co_return absl::UnavailableError("the source did not serve the page");
  }
  const size_t bytes = page.ByteSizeLong();
  bytes_.Add(bytes);
  rate_.Spend(bytes, asked);
  reading->paid_at = rate_.free_at();
  const Duration took = std::max({parts_.clock->Now() - asked, round_trip, Duration(1)});
  reading->page_bytes = static_cast<size_t>(wanted * static_cast<int64_t>(bytes) / took);
  reading->page_entries = static_cast<size_t>(wanted * page.entries_size() / took);
  reading->page = std::move(page);
  co_return absl::OkStatus();
}

Coroutine<> OwnerStream::Store(const Transfer* transfer, Source* source, ReadPageResponse* page) {
  for (int taken = 0; taken < page->entries_size();) {
    internal::v1::Command command = TakeMerges(*page, taken, transfer->epoch, transfer->siblings);
    taken += command.merges().merges_size();
    std::string next_key = command.merges().merges().rbegin()->key() + '\0';
    const auto written = co_await Await<WriteAnswer>([&](auto done) {
      parts_.host->Write(GroupOfOwner(transfer->self), std::move(command),
                         {.deadline = After(kStreamAnswerTimeout)}, std::move(done));
    });
    if (!written.ok() || written->result.fenced()) {
      co_return absl::AbortedError("the new owner did not store the records");
    }
    source->next_key = std::move(next_key);
    source->failures = 0;
  }
  co_return absl::OkStatus();
}

}  // namespace quorate
