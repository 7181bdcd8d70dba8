#include "server/maintenance/hinted_handoff.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/cluster/state/replica_specs.h"
#include "server/quorum/hint_records.h"
#include "server/quorum/operation_parts.h"
#include "server/quorum/owner_client.h"
#include "server/quorum/owner_round.h"
#include "server/quorum/quorum_view.h"
#include "server/quorum/verdict.h"
#include "server/replication/applying/sibling_set.h"
#include "server/storage/byte_codec.h"
#include "xxhash.h"

namespace quorate {
namespace {

using internal::v1::OwnerRequest;

constexpr Duration kHintTick = std::chrono::milliseconds(500);
// The pause before another pass, after a live owner failed to take a hint.
constexpr Duration kRetryDelay = std::chrono::seconds(5);
constexpr Duration kDeliveryTimeout = std::chrono::seconds(2);
constexpr uint64_t kHintsInPage = 64;
constexpr size_t kHintPageBytes = size_t{256} << 10;

struct HandoffRound {
  OwnerReplies replies;
  bool taken = false;  // by all owners that were asked
};

uint64_t DeliveryHash(const std::string& record, const std::string& version, ReplicaId owner) {
  std::string name = record + version;
  AppendBigEndian<8>(&name, owner.value());
  return XXH3_64bits(name.data(), name.size());
}

}  // namespace

HintedHandoff::HintedHandoff(const Parts& parts, const HintOptions& options)
    : parts_(parts),
      clock_(parts.context->clock),
      stored_(parts.metrics->GetGauge(
          {.name = "quorate_hints",
           .help = "Hints stored here for unreachable replicas of sloppy keyspaces."})),
      delivered_(parts.metrics->GetCounter(
          {.name = "quorate_hints_brought_total",
           .help = "Hints that were delivered to all replicas and deleted here."})),
      rate_(options.bytes_per_second) {}

void HintedHandoff::Start() {
  ticker_.Start(parts_.context->control, clock_, kHintTick, [this] { Tick(); });
}

bool HintedHandoff::HasNone(uint64_t keyspace_id, uint64_t epoch) const {
  return last_epoch_ >= epoch && !last_.left.contains(keyspace_id);
}

bool HintedHandoff::AreCounted() const {
  const auto view = parts_.view->Get();
  const bool has_unseen =
      (parts_.store->bytes() != 0 || parts_.store->HasUnscanned()) && hints() == 0;
  return (last_epoch_ > 0 && !has_unseen) || view == nullptr || !KeepsHints(view->state());
}

uint64_t HintedHandoff::AppliedHere() const {
  const auto view = parts_.view->Get();
  const GroupId group = GroupOfOwner(HintOwnerOf(view->self()));
  for (const ReplicaStats& replica : parts_.host->Stats().replicas) {
    if (replica.group == group) {
      return replica.applied_index;
    }
  }
  return 0;
}

std::vector<NodeId> HintedHandoff::AliveNodes(const ClusterView& view) const {
  std::vector<NodeId> alive;
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const NodeId node_id(record.node().node_id());
    if (parts_.context->owners->SeemsAlive(node_id)) {
      alive.push_back(node_id);
    }
  }
  return alive;
}

// Without hints no pass is due: the last one left none, and nothing was written since.
bool HintedHandoff::IsDue(const ClusterView& view) const {
  if (last_epoch_ != view.epoch() || AppliedHere() != last_.applied ||
      parts_.store->HasUnscanned() ||
      parts_.store->bytes() != last_.bytes) {  // the store may have counted a failed write
    return true;
  }
  // Hints for nodes that are down cause no pass until one of them is back.
  return !last_.left.empty() && ((last_.refused && clock_->Now() >= last_ended_ + kRetryDelay) ||
                                 AliveNodes(view) != last_.alive);
}

void HintedHandoff::Tick() {
  const auto view = parts_.view->Get();
  // The store outlasts the last sloppy keyspace, whose hints must still be deleted.
  const auto has_store = [&] {
    return KeepsHints(view->state()) ||
           !parts_.host->LeaderOf(GroupOfOwner(HintOwnerOf(view->self()))).IsZero();
  };
  if (view != nullptr && has_store() && scope_.empty() && IsDue(*view)) {
    scope_.Spawn(RunPass(view));
  }
}

Coroutine<> HintedHandoff::RunPass(std::shared_ptr<const ClusterView> view) {
  // These are read before the first page, so that a change during the pass makes another one due.
  pass_ = {.view = view, .applied = AppliedHere(), .alive = AliveNodes(*view)};
  parts_.store->BeginScan();
  const uint64_t bytes_before = parts_.store->bytes();
  PageQuery query{.begin = "", .end = "", .limit = kHintsInPage, .bytes_max = kHintPageBytes};
  while (true) {
    CO_ASSIGN(PageAnswer page, Await<PageAnswer>([&](auto done) {
                parts_.host->ReadPage(GroupOfOwner(HintOwnerOf(view->self())), query,
                                      {.deadline = clock_->Now() + kDeliveryTimeout},
                                      std::move(done));
              }));
    query.begin = page.more ? page.entries.back().key() + '\0' : "";
    CO_TRY(DeliverPage(std::move(page)));
    if (query.begin.empty()) {
      break;
    }
    co_await SleepUntil(rate_.free_at());
  }
  last_ = std::move(pass_);
  last_.view = nullptr;
  last_.bytes = last_.hints == 0 ? 0 : last_.bytes;
  last_epoch_ = view->epoch();
  last_ended_ = clock_->Now();
  hints_.store(last_.hints, std::memory_order_relaxed);
  parts_.store->Settle(bytes_before, last_.bytes);
  stored_.Set(static_cast<int64_t>(last_.hints));
  co_return absl::OkStatus();
}

Coroutine<> HintedHandoff::DeliverPage(PageAnswer page) {
  CO_TRY(ForEachIndex(page.entries.size(), kHintsInPage, [&](size_t i) {
    kv::v1::ScanEntry& entry = page.entries[i];
    const size_t bytes = entry.key().size() + entry.value().size();
    pass_.hints += 1;
    pass_.bytes += bytes;
    rate_.Spend(bytes, clock_->Now());
    return Deliver(std::move(entry), std::binary_search(page.deleted.begin(), page.deleted.end(),
                                                        static_cast<uint32_t>(i)));
  }));
  if (const auto count = static_cast<uint64_t>(pass_.forget.records_size()); count > 0) {
    internal::v1::Command command;
    *command.mutable_forget() = std::exchange(pass_.forget, {});
    CO_TRY(Await<WriteAnswer>([&](auto done) {
      parts_.host->Write(GroupOfOwner(HintOwnerOf(pass_.view->self())), std::move(command),
                         {.deadline = clock_->Now() + kDeliveryTimeout}, std::move(done));
    }));
    delivered_.Add(count);
    pass_.hints -= count;
  }
  co_return absl::OkStatus();
}

// Sends the hint to the live owners that may lack it. It is deleted only after all owners have
// confirmed it in one round.
Coroutine<> HintedHandoff::Deliver(kv::v1::ScanEntry entry, bool deleted) {
  uint64_t group_id = 0;
  ByteReader reader(entry.key());
  const bool readable = reader.Read<kHintPrefixBytes>(&group_id);
  const ClusterView::Group group = pass_.view->group(group_id);
  const auto version = Version::FromBytes(entry.version());
  if (!readable || group.placement == nullptr || !version) {
    // Its keyspace was dropped, unless it was created during this pass.
    const bool gone =
        !readable || !version || parts_.view->Get()->group(group_id).placement == nullptr;
    RecordOutcome(entry, 0, /*obsolete=*/gone);
    co_return absl::OkStatus();
  }
  QuorumPartition partition =
      QuorumPartitionIn(*pass_.view, *group.keyspace, *group.placement, {kv::v1::QUORUM_SIZE_ALL});
  // Use no stand-ins: they would store another hint.
  partition.sloppy = false;
  const bool reaches_all = SelectRecipients(entry, &partition.owners);
  const size_t asked = partition.owners.size();
  const uint64_t keyspace_id = group.keyspace->keyspace_id();
  // No hints existed when the purge floor rose, so one below it came late and nobody relies on it.
  const bool late =
      LatestStampIn(entry.version(), entry.value(), partition.siblings) <= partition.purged;
  if (late || asked == 0) {
    RecordOutcome(entry, keyspace_id, /*obsolete=*/late);
    co_return absl::OkStatus();
  }
  OwnerRequest request = MergeOf({.key = entry.key().substr(kHintPrefixBytes),
                                  .value = std::move(*entry.mutable_value()),
                                  .deleted = deleted,
                                  .siblings = partition.siblings,
                                  .expiry_us = entry.expiry_us()},
                                 *version);
  const auto enough = [version = *version, asked](const OwnerReplies& replies) {
    return static_cast<size_t>(
               std::count_if(replies.begin(), replies.end(), [&version](const OwnerReply& reply) {
                 return HasAnswered(reply) && reply.version >= version;
               })) >= asked;
  };
  CO_ASSIGN(const HandoffRound round, Await<HandoffRound>([&](auto done) {
              OwnerRound::Run(parts_.context, partition,
                              {.request = std::move(request),
                               .needed = 1,
                               .ask_all = true,
                               .likely_there = true,
                               .deadline = clock_->Now() + kDeliveryTimeout,
                               .enough = enough},
                              [done](OwnerReplies replies, bool taken) {
                                done(HandoffRound{std::move(replies), taken});
                              });
            }));
  pass_.refused = pass_.refused || !round.taken;
  Remember(entry.key(), entry.version(), round.replies);
  RecordOutcome(entry, keyspace_id, round.taken && reaches_all);
  co_return absl::OkStatus();
}

bool HintedHandoff::SelectRecipients(const kv::v1::ScanEntry& entry,
                                     std::vector<QuorumPartition::Owner>* owners) const {
  const size_t absent = std::erase_if(*owners, [this](const QuorumPartition::Owner& owner) {
    return !std::binary_search(pass_.alive.begin(), pass_.alive.end(), owner.node);
  });
  if (absent == 0) {
    return true;
  }
  std::erase_if(*owners, [&](const QuorumPartition::Owner& owner) {
    return acknowledged_.contains(DeliveryHash(entry.key(), entry.version(), owner.replica));
  });
  return false;
}

void HintedHandoff::Remember(const std::string& record, const std::string& version,
                             const OwnerReplies& replies) {
  for (const OwnerReply& reply : replies) {
    if (acknowledged_.size() >= kRememberedMax) {
      acknowledged_.clear();  // costs only repeated requests
    }
    if (reply.answer && reply.answer->version() >= version) {
      acknowledged_.insert(DeliveryHash(record, version, reply.owner.replica));
    }
  }
}

void HintedHandoff::FreeMemory() {
  if (acknowledged_.size() > kRememberedMax / 16) {
    acknowledged_.clear();
  }
}

void HintedHandoff::RecordOutcome(const kv::v1::ScanEntry& hint, uint64_t keyspace_id,
                                  bool obsolete) {
  if (!obsolete) {
    ++pass_.left[keyspace_id];
    return;
  }
  internal::v1::ForgetCommand::Record& forgotten = *pass_.forget.add_records();
  forgotten.set_key(hint.key());
  // A newer hint for the same key, stored meanwhile, must stay.
  forgotten.set_version(hint.version());
}

}  // namespace quorate
