#include "server/quorum/page_read.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/status_macros.h"
#include "server/quorum/operation_parts.h"
#include "server/quorum/owner_client.h"
#include "server/quorum/verdict.h"
#include "server/replication/applying/sibling_set.h"
#include "server/replication/expiry_time.h"
#include "server/storage/version.h"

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

bool IsPurgedIn(const QuorumPartition& partition, const kv::v1::ScanEntry& entry, bool deleted) {
  return IsPurgeable({.stamp = Version::FromBytes(entry.version()).value_or(Version()).stamp(),
                      .deleted = deleted,
                      .expiry_us = entry.expiry_us()},
                     partition.purged);
}

// This runs after the merge, because an expired record hides older values of other owners.
void HideExpired(const QuorumPartition& partition, uint64_t now_us,
                 std::vector<kv::v1::ScanEntry>* entries) {
  std::erase_if(*entries, [&](const kv::v1::ScanEntry& entry) {
    return partition.settles_expiry ? IsPurgedIn(partition, entry, /*deleted=*/false)
                                    : HasExpired(entry.expiry_us(), now_us);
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

void EndPageAt(const std::string& key, KeyOrder order, PageAnswer* page) {
  page->more = true;
  page->through = key;
  std::erase_if(page->entries,
                [&](const kv::v1::ScanEntry& entry) { return order(key, entry.key()); });
}

void PageRead::Run(const QuorumContext* context, QuorumPartition partition, PageQuery query,
                   MonotonicTime deadline, Callback<PageAnswer> done, Settle settle) {
  const std::shared_ptr<PageRead> read(new PageRead(context, std::move(partition), std::move(query),
                                                    deadline, std::move(done), std::move(settle)));
  {
    const MutexLock lock(&read->mutex_);
    // The timer keeps the read alive, so it is answered even if nothing else holds it.
    read->timer_ = context->control->PostAt(deadline, [read] { read->GiveUp(); });
  }
  read->Ask();
}

PageRead::PageRead(const QuorumContext* context, QuorumPartition partition, PageQuery query,
                   MonotonicTime deadline, Callback<PageAnswer> done, Settle settle)
    : context_(context),
      deadline_(deadline),
      siblings_(partition.siblings),
      keys_only_(query.keys_only),
      query_(WithValues(std::move(query), siblings_)),
      settle_(std::move(settle)),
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
  QuorumPartition partition;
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
    // With fewer than W pages, every key of an atomic page would need a write.
    const size_t awake =
        QuorumPartition::CountLeast(answers_, [](const Answered& each) { return !each.silent; });
    const size_t wanted = partition_.atomic ? std::min(partition_.write_quorum, awake) : 0;
    if (AreEnough(answers_, std::max(partition_.read_quorum, wanted))) {
      ++round_;  // later answers are too late
      enough = std::move(answers_);
      partition = partition_;
    } else if (std::any_of(answers_.begin(), answers_.end(),
                           [&](const Answered& each) { return !each.silent && !each.page; })) {
      return;
    }
  }
  if (!enough.empty()) {
    Take(std::move(enough), std::move(partition));
    return;
  }
  context_->control->PostAt(context_->clock->Now() + kPageRetryDelay,
                            [self = shared_from_this()] { self->Ask(); });
}

std::vector<std::string> PageRead::UnsettledKeys(const std::vector<Answered>& answers,
                                                 const QuorumPartition& partition) const {
  struct Held {
    const kv::v1::ScanEntry* newest = nullptr;
    bool deleted = false;
    uint64_t holders = 0;  // a bit for each of `answers`
  };
  std::map<std::string_view, Held, KeyOrder> records(query_.order);
  for (size_t owner = 0; owner < answers.size(); ++owner) {
    const std::optional<PageAnswer>& page = answers[owner].page;
    for (uint32_t i = 0; page && i < page->entries.size(); ++i) {
      const kv::v1::ScanEntry& entry = page->entries[i];
      Held& held = records[entry.key()];
      if (held.newest == nullptr || entry.version() > held.newest->version()) {
        held = {.newest = &entry, .deleted = std::ranges::binary_search(page->deleted, i)};
      }
      held.holders |= entry.version() == held.newest->version() ? uint64_t{1} << owner : 0;
    }
  }
  const uint64_t now_us = ReadMicrosOf(*context_, partition);
  std::vector<std::string> keys;
  for (const auto& [key, held] : records) {
    const size_t holders = QuorumPartition::CountLeast(answers, [&](const Answered& each) {
      return (held.holders >> (&each - answers.data()) & 1) != 0;
    });
    const bool is_due =
        partition.settles_expiry && !held.deleted && HasExpired(held.newest->expiry_us(), now_us);
    if ((is_due || holders < partition.write_quorum) && keys.size() < kUnsettledMax &&
        !IsPurgedIn(partition, *held.newest, held.deleted)) {
      keys.emplace_back(key);
    }
  }
  return keys;
}

void PageRead::Take(std::vector<Answered> answers, QuorumPartition partition) {
  std::vector<std::string> unsettled =
      partition.atomic ? UnsettledKeys(answers, partition) : std::vector<std::string>();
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
  // Beyond the shortest page, the owners' records are unknown.
  std::erase_if(unsettled, [&](const std::string& key) {
    return merged->more && query_.order(merged->through, key);
  });
  if (unsettled.size() == kUnsettledMax) {
    EndPageAt(unsettled.back(), query_.order, &*merged);
  }
  HideExpired(partition, ReadMicrosOf(*context_, partition), &merged->entries);
  if (keys_only_) {
    for (kv::v1::ScanEntry& entry : merged->entries) {
      entry.clear_value();
      entry.clear_siblings();
    }
  }
  merged->owners = std::move(owners);
  merged->region = partition.region;
  merged->stand_ins = std::move(stand_ins);
  merged->age = partition.up_to_date ? std::optional(Duration::zero()) : std::nullopt;
  if (unsettled.empty()) {
    Finish(std::move(merged));
    return;
  }
  settle_({.partition = std::move(partition),
           .answer = *std::move(merged),
           .keys = std::move(unsettled),
           .order = query_.order,
           .keys_only = keys_only_},
          [self = shared_from_this()](absl::StatusOr<PageAnswer> page) {
            self->Finish(std::move(page));
          });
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
