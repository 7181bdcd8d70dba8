#include "server/quorum/page_read.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/status_macros.h"
#include "server/quorum/operation_parts.h"
#include "server/quorum/owner_client.h"
#include "server/quorum/verdict.h"
#include "server/replication/applying/sibling_set.h"
#include "server/replication/expiry_time.h"

namespace quorate {
namespace {

constexpr Duration kPageTimeout = std::chrono::seconds(1);
// A distant owner gets this many round trips on top, and as many more with each retry. Otherwise
// the pages of a slow link would all be late, each behind the one before.
constexpr int64_t kPageRoundTrips = 16;
constexpr uint64_t kPageTimeoutStepsMax = 8;
constexpr Duration kPageRetryDelay = std::chrono::milliseconds(50);

absl::Status UniteSiblings(const kv::v1::ScanEntry& other, kv::v1::ScanEntry* entry) {
  ASSIGN_OR_RETURN(auto set, SiblingSet::FromRecord(entry->value()));
  ASSIGN_OR_RETURN(const auto others, SiblingSet::FromRecord(other.value()));
  set.Unite(others);
  const Version version = Version::FromBytes(entry->version()).value_or(Version());
  entry->set_version(set.VersionIn(version.era()).ToBytes());
  entry->set_value(set.ToRecord());
  return absl::OkStatus();
}

// Returns false if the record holds no values.
absl::StatusOr<bool> ShowSiblings(kv::v1::ScanEntry* entry) {
  ASSIGN_OR_RETURN(const auto set, SiblingSet::FromRecord(entry->value()));
  std::vector<std::string> values = set.DistinctValues();
  if (values.empty()) {
    return false;
  }
  entry->set_value(std::move(values.front()));
  entry->mutable_siblings()->Assign(std::next(values.begin()), values.end());
  return true;
}

// This runs after the merge, because an expired record hides older values of other owners.
void HideExpired(uint64_t now_us, std::vector<kv::v1::ScanEntry>* entries) {
  std::erase_if(*entries, [now_us](const kv::v1::ScanEntry& entry) {
    return HasExpired(entry.expiry_us(), now_us);
  });
  for (kv::v1::ScanEntry& entry : *entries) {
    entry.set_ttl_ms(TtlMsLeft(entry.expiry_us(), now_us));
  }
}

// Only the values tell whether siblings are left.
PageQuery WithValues(PageQuery query, bool siblings) {
  query.keys_only = query.keys_only && !siblings;
  return query;
}

}  // namespace

absl::StatusOr<PageAnswer> MergePages(std::vector<PageAnswer> pages, bool siblings,
                                      KeyOrder order) {
  PageAnswer merged;
  for (const PageAnswer& page : pages) {
    if (page.more && (!merged.more || order(page.LastScannedKey(), merged.through))) {
      merged.more = true;
      merged.through = page.LastScannedKey();
    }
  }
  struct Newest {
    kv::v1::ScanEntry* entry = nullptr;
    bool deleted = false;
  };
  std::map<std::string, Newest, KeyOrder> newest(order);
  for (PageAnswer& page : pages) {
    for (size_t i = 0; i < page.entries.size(); ++i) {
      kv::v1::ScanEntry& entry = page.entries[i];
      if (merged.more && order(merged.through, entry.key())) {
        break;
      }
      Newest& known = newest[entry.key()];
      if (siblings && known.entry != nullptr) {
        RETURN_IF_ERROR(UniteSiblings(entry, known.entry));
      } else if (known.entry == nullptr || entry.version() > known.entry->version()) {
        known = {.entry = &entry,
                 .deleted = std::binary_search(page.deleted.begin(), page.deleted.end(),
                                               static_cast<uint32_t>(i))};
      }
    }
  }
  for (auto& [key, found] : newest) {
    ASSIGN_OR_RETURN(const auto there,
                     siblings ? ShowSiblings(found.entry) : absl::StatusOr<bool>(!found.deleted));
    if (there) {
      merged.entries.push_back(std::move(*found.entry));
    }
  }
  return merged;
}

void PageRead::Run(const QuorumContext* context, QuorumPartition partition, PageQuery query,
                   MonotonicTime deadline, Callback<PageAnswer> done) {
  const std::shared_ptr<PageRead> read(
      new PageRead(context, std::move(partition), std::move(query), deadline, std::move(done)));
  {
    const MutexLock lock(&read->mutex_);
    // The timer keeps the read alive, so it is answered even if nothing else holds it.
    read->timer_ = context->control->PostAt(deadline, [read] { read->GiveUp(); });
  }
  read->Ask();
}

PageRead::PageRead(const QuorumContext* context, QuorumPartition partition, PageQuery query,
                   MonotonicTime deadline, Callback<PageAnswer> done)
    : context_(context),
      deadline_(deadline),
      siblings_(partition.siblings),
      keys_only_(query.keys_only),
      query_(WithValues(std::move(query), siblings_)),
      partition_(std::move(partition)),
      done_(std::move(done)) {}

void PageRead::GiveUp() {
  absl::Status status;
  {
    const MutexLock lock(&mutex_);
    status = TooFewAnswered(partition_, {}, partition_.read_quorum, {});
  }
  Finish(std::move(status));
}

std::vector<PageRead::Answered> PageRead::TargetsOf(const QuorumPartition& partition,
                                                    const std::set<NodeId>& unfit) const {
  std::vector<Answered> row;
  for (const QuorumPartition::Owner& owner : partition.owners) {
    row.push_back({.owner = owner, .silent = !context_->owners->SeemsAlive(owner.node)});
  }
  const auto can_serve = [&unfit](const Answered& each) {
    return !each.silent && !unfit.contains(each.owner.node);
  };
  if (!partition.sloppy || QuorumPartition::CountLeast(row, can_serve) >= partition.read_quorum) {
    return row;
  }
  const std::vector<NodeId> free = context_->owners->StandIns(partition);
  size_t taken = 0;
  for (Answered& each : row) {
    if (!can_serve(each) && taken < free.size()) {
      each.owner.node = free[taken++];
      each.owner.stands_in = true;
      each.silent = false;
    }
  }
  return row;
}

void PageRead::Ask() {
  uint64_t round = 0;
  QuorumPartition partition;
  std::vector<Answered> row;
  {
    const MutexLock lock(&mutex_);
    if (!done_) {
      return;
    }
    if (round_ > 0) {
      (void)Renew(*context_, &partition_);  // owners refuse an older placement
    }
    partition = partition_;
    round = ++round_;
    row = TargetsOf(partition, damaged_);
    answers_ = row;
  }
  if (partition.gone || (query_.given_up && query_.given_up->load())) {
    GiveUp();
    return;
  }
  const size_t alive =
      QuorumPartition::CountLeast(row, [](const Answered& each) { return !each.silent; });
  if (alive < partition.read_quorum) {
    Finish(TooFewAlive(partition, alive, partition.read_quorum, /*write=*/false));
    return;
  }
  const auto round_trips =
      kPageRoundTrips * static_cast<int64_t>(std::min(round, kPageTimeoutStepsMax));
  for (size_t index = 0; index < row.size(); ++index) {
    if (!row[index].silent) {
      const Duration way = round_trips * context_->owners->round_trips().To(row[index].owner.node);
      const MonotonicTime until = std::min(deadline_, context_->clock->Now() + kPageTimeout + way);
      context_->owners->AskPage(
          partition, row[index].owner, query_, until,
          [self = shared_from_this(), round, index](absl::StatusOr<PageAnswer> page) {
            self->OnPage(round, index, std::move(page));
          });
    }
  }
}

bool PageRead::AreEnough(const std::vector<Answered>& answers, size_t needed) {
  const auto count = [&answers](bool owners_only) {
    return QuorumPartition::CountLeast(answers, [owners_only](const Answered& each) {
      return each.page.has_value() && !(owners_only && each.owner.stands_in);
    });
  };
  // A stand-in has only recent writes, so its answer cannot replace that of a reachable owner.
  const bool owner_is_open = std::any_of(answers.begin(), answers.end(), [](const Answered& each) {
    return (!each.silent || each.may_answer_later) && !each.page && !each.owner.stands_in;
  });
  return count(owner_is_open) >= needed;
}

void PageRead::OnPage(uint64_t round, size_t owner, absl::StatusOr<PageAnswer> page) {
  // A page that has more, and does not say behind which key, would keep the scan where it is.
  const bool sound = page.ok() && (!page->more || !page->LastScannedKey().empty());
  std::vector<Answered> enough;
  bool up_to_date = false;
  std::string region;
  {
    const MutexLock lock(&mutex_);
    if (round != round_ || !done_) {
      return;
    }
    if (sound) {
      answers_[owner].page = *std::move(page);
    } else {
      const NodeId node = answers_[owner].owner.node;
      if (absl::IsDataLoss(page.status())) {
        damaged_.insert(node);
      }
      answers_[owner].silent = true;
      answers_[owner].may_answer_later =
          context_->owners->SeemsAlive(node) && !damaged_.contains(node);
    }
    if (AreEnough(answers_, partition_.read_quorum)) {
      ++round_;  // later answers are too late
      enough = std::move(answers_);
      up_to_date = partition_.up_to_date;
      region = partition_.region;
    } else if (std::any_of(answers_.begin(), answers_.end(),
                           [&](const Answered& each) { return !each.silent && !each.page; })) {
      return;
    }
  }
  if (!enough.empty()) {
    Take(std::move(enough), up_to_date, std::move(region));
    return;
  }
  context_->control->PostAt(context_->clock->Now() + kPageRetryDelay,
                            [self = shared_from_this()] { self->Ask(); });
}

void PageRead::Take(std::vector<Answered> answers, bool up_to_date, std::string region) {
  std::vector<PageAnswer> pages;
  std::set<NodeId> owners;
  std::set<NodeId> stand_ins;
  for (Answered& each : answers) {
    if (each.page) {
      (each.owner.stands_in ? stand_ins : owners).insert(each.owner.node);
      pages.push_back(*std::move(each.page));
    }
  }
  absl::StatusOr<PageAnswer> merged = MergePages(std::move(pages), siblings_, query_.order);
  if (!merged.ok()) {
    Finish(merged.status());
    return;
  }
  HideExpired(WallMicrosOf(*context_), &merged->entries);
  if (keys_only_) {
    for (kv::v1::ScanEntry& entry : merged->entries) {
      entry.clear_value();
      entry.clear_siblings();
    }
  }
  merged->owners = std::move(owners);
  merged->region = std::move(region);
  merged->stand_ins = std::move(stand_ins);
  merged->age = up_to_date ? std::optional(Duration::zero()) : std::nullopt;
  Finish(std::move(merged));
}

void PageRead::Finish(absl::StatusOr<PageAnswer> page) {
  std::optional<Callback<PageAnswer>> done;
  TimerId timer = 0;
  {
    const MutexLock lock(&mutex_);
    done.swap(done_);
    timer = timer_;
  }
  if (done) {
    context_->control->Cancel(timer);
    (*done)(std::move(page));
  }
}

}  // namespace quorate
