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
// Again, when owners that seem alive did not take what is for them.
constexpr Duration kAgainAfter = std::chrono::seconds(5);
constexpr Duration kBringTimeout = std::chrono::seconds(2);
constexpr uint64_t kHintsInPage = 64;
constexpr size_t kHintPageBytes = size_t{256} << 10;

// Of a hint that an owner has.
uint64_t NameOf(const std::string& record, const std::string& version, ReplicaId owner) {
  std::string name = record + version;
  AppendBigEndian<8>(&name, owner.value());
  return XXH3_64bits(name.data(), name.size());
}

}  // namespace

HintedHandoff::HintedHandoff(const Parts& parts, const HintOptions& options)
    : parts_(parts),
      clock_(parts.context->clock),
      kept_(parts.metrics->GetGauge(
          {.name = "quorate_hints",
           .help = "Writes of sloppy keyspaces kept here for owners that could not be reached."})),
      brought_(parts.metrics->GetCounter(
          {.name = "quorate_hints_brought_total",
           .help = "Hints that all owners have by now, and that were forgotten here."})),
      rate_(options.bytes_per_second) {}

void HintedHandoff::Start() { Tick(); }

bool HintedHandoff::HasNone(uint64_t keyspace_id, uint64_t epoch) const {
  return passed_epoch_ >= epoch && !left_.contains(keyspace_id);
}

bool HintedHandoff::AreCounted() const {
  const auto view = parts_.view->Get();
  return passed_epoch_ > 0 || view == nullptr || !KeepsHints(view->state());
}

uint64_t HintedHandoff::AppliedHere() const {
  const auto view = parts_.view->Get();
  const GroupId group = GroupOfOwner(HintOwnerOf(view->self()));
  for (const ReplicaStats& replica : parts_.host->Figures().replicas) {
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

// Cheap where there are no hints: nothing was written since the last look, and it left none.
bool HintedHandoff::IsDue(const ClusterView& view) const {
  if (passed_epoch_ != view.epoch() || AppliedHere() != passed_applied_ ||
      parts_.store->bytes() != passed_bytes_) {  // some were counted that the store then refused
    return true;
  }
  // What is for others that are down costs nothing until one of them is back.
  return !left_.empty() && ((passed_refused_ && clock_->Now() >= passed_at_ + kAgainAfter) ||
                            AliveNodes(view) != passed_alive_);
}

void HintedHandoff::Tick() {
  const auto view = parts_.view->Get();
  if (view != nullptr && KeepsHints(view->state()) && pass_ == nullptr && IsDue(*view)) {
    // All as of before the first page: what changes during the look makes another one due.
    pass_ = std::make_unique<Pass>();
    pass_->view = view;
    pass_->applied = AppliedHere();
    pass_->alive = AliveNodes(*view);
    pass_->bytes_before = parts_.store->bytes();
    NextPage();
  }
  parts_.context->control->PostAt(clock_->Now() + kHintTick, [this] { Tick(); });
}

void HintedHandoff::NextPage() {
  parts_.host->ReadPage(
      GroupOfOwner(HintOwnerOf(pass_->view->self())),
      {.begin = pass_->begin, .end = "", .limit = kHintsInPage, .bytes_max = kHintPageBytes},
      {.deadline = clock_->Now() + kBringTimeout}, [this](absl::StatusOr<PageAnswer> page) {
        parts_.context->control->Post(
            [this, page = std::move(page)]() mutable { OnPage(std::move(page)); });
      });
}

void HintedHandoff::OnPage(absl::StatusOr<PageAnswer> page) {
  if (!page.ok()) {
    EndPass(/*complete=*/false);
    return;
  }
  pass_->begin = page->more ? page->entries.back().key() + '\0' : "";
  pass_->open = 1;  // until all are sent
  for (size_t i = 0; i < page->entries.size(); ++i) {
    kv::v1::ScanEntry& entry = page->entries[i];
    const size_t bytes = entry.key().size() + entry.value().size();
    pass_->hints += 1;
    pass_->bytes += bytes;
    rate_.Spend(bytes, clock_->Now());
    Bring(std::move(entry),
          std::binary_search(page->deleted.begin(), page->deleted.end(), static_cast<uint32_t>(i)));
  }
  CloseOne();
}

// To all owners that seem alive and are not known to have it. When all are there, each is asked
// whether it has it before it is forgotten.
void HintedHandoff::Bring(kv::v1::ScanEntry entry, bool deleted) {
  uint64_t group_id = 0;
  ByteReader reader(entry.key());
  const bool readable = reader.Read<kHintPrefixBytes>(&group_id);
  const ClusterView::Group group = pass_->view->group(group_id);
  const auto version = Version::FromBytes(entry.version());
  if (!readable || group.placement == nullptr || !version) {
    // Its keyspace is gone, unless it came while this pass goes on.
    const bool gone =
        !readable || !version || parts_.view->Get()->group(group_id).placement == nullptr;
    OnBrought(entry.key(), entry.version(), 0, /*all=*/gone);
    return;
  }
  QuorumPartition partition = QuorumPartitionIn(*pass_->view, *group.keyspace, *group.placement,
                                                kv::v1::QUORUM_SIZE_UNSPECIFIED);
  // To the owners alone: whoever stood in for them would make another hint of it.
  partition.sloppy = false;
  const bool reaches_all = RemoveOthers(entry, &partition.owners);
  const size_t asked = partition.owners.size();
  const uint64_t keyspace_id = group.keyspace->keyspace_id();
  // Nobody counts on one below the floor, since there was no hint when that rose: it came late.
  const bool late =
      LatestStampIn(entry.version(), entry.value(), partition.siblings) <= partition.purged;
  if (late || asked == 0) {
    OnBrought(entry.key(), entry.version(), keyspace_id, /*all=*/late);
    return;
  }
  OwnerRequest request = MergeOf({.key = entry.key().substr(kHintPrefixBytes),
                                  .value = std::move(*entry.mutable_value()),
                                  .deleted = deleted,
                                  .siblings = partition.siblings,
                                  .expiry_us = entry.expiry_us()},
                                 *version);
  ++pass_->open;
  const auto enough = [version = *version, asked](const OwnerVoices& voices) {
    return static_cast<size_t>(
               std::count_if(voices.begin(), voices.end(), [&version](const OwnerReply& voice) {
                 return HasAnswered(voice) && voice.version >= version;
               })) >= asked;
  };
  OwnerRound::Run(
      parts_.context, partition,
      {.request = std::move(request),
       .needed = 1,
       .ask_all = true,
       .likely_there = true,
       .deadline = clock_->Now() + kBringTimeout,
       .enough = enough},
      [this, record = entry.key(), version = entry.version(), keyspace_id, reaches_all](
          OwnerVoices voices, bool taken) {
        parts_.context->control->Post([this, record, version, keyspace_id, taken,
                                       all = taken && reaches_all, voices = std::move(voices)] {
          pass_->refused = pass_->refused || !taken;
          Remember(record, version, voices);
          OnBrought(record, version, keyspace_id, all);
          CloseOne();
        });
      });
}

bool HintedHandoff::RemoveOthers(const kv::v1::ScanEntry& entry,
                                 std::vector<QuorumPartition::Owner>* owners) const {
  const size_t absent = std::erase_if(*owners, [this](const QuorumPartition::Owner& owner) {
    return !std::binary_search(pass_->alive.begin(), pass_->alive.end(), owner.node);
  });
  if (absent == 0) {
    return true;
  }
  std::erase_if(*owners, [&](const QuorumPartition::Owner& owner) {
    return have_.contains(NameOf(entry.key(), entry.version(), owner.replica));
  });
  return false;
}

void HintedHandoff::Remember(const std::string& record, const std::string& version,
                             const OwnerVoices& voices) {
  for (const OwnerReply& voice : voices) {
    if (have_.size() >= kRememberedMax) {
      have_.clear();  // they are asked once more
    }
    if (voice.answer && voice.answer->version() >= version) {
      have_.insert(NameOf(record, version, voice.owner.replica));
    }
  }
}

void HintedHandoff::OnBrought(const std::string& record, const std::string& version,
                              uint64_t keyspace_id, bool all) {
  if (!all) {
    ++pass_->left[keyspace_id];
    return;
  }
  internal::v1::ForgetCommand::Record& forgotten = *pass_->forget.add_records();
  forgotten.set_key(record);
  // A later one of the same key, which came meanwhile, stays.
  forgotten.set_version(version);
}

void HintedHandoff::CloseOne() {
  if (--pass_->open == 0) {
    EndPage();
  }
}

void HintedHandoff::EndPage() {
  const auto next = [this] {
    if (pass_->begin.empty()) {
      EndPass(/*complete=*/true);
    } else {
      parts_.context->control->PostAt(rate_.free_at(), [this] { NextPage(); });
    }
  };
  const auto count = static_cast<uint64_t>(pass_->forget.records_size());
  if (count == 0) {
    next();
    return;
  }
  internal::v1::Command command;
  *command.mutable_forget() = std::exchange(pass_->forget, {});
  parts_.host->Write(GroupOfOwner(HintOwnerOf(pass_->view->self())), std::move(command),
                     {.deadline = clock_->Now() + kBringTimeout},
                     [this, count, next](const absl::StatusOr<WriteAnswer>& written) {
                       parts_.context->control->Post([this, count, next, ok = written.ok()] {
                         if (!ok) {
                           EndPass(/*complete=*/false);
                           return;
                         }
                         brought_.Add(count);
                         pass_->hints -= count;
                         next();
                       });
                     });
}

void HintedHandoff::EndPass(bool complete) {
  const std::unique_ptr<Pass> pass = std::move(pass_);
  if (!complete) {
    // What the last complete look has told stays, so that another one is still due.
    return;
  }
  passed_epoch_ = pass->view->epoch();
  passed_applied_ = pass->applied;
  passed_at_ = clock_->Now();
  passed_alive_ = pass->alive;
  passed_refused_ = pass->refused;
  left_ = pass->left;
  hints_.store(pass->hints, std::memory_order_relaxed);
  passed_bytes_ = pass->hints == 0 ? 0 : pass->bytes;
  parts_.store->Settle(pass->bytes_before, passed_bytes_);
  kept_.Set(static_cast<int64_t>(pass->hints));
}

}  // namespace quorate
