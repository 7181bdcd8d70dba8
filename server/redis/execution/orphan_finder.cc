#include "server/redis/execution/orphan_finder.h"

#include <chrono>
#include <functional>
#include <utility>

#include "common/status_macros.h"
#include "server/redis/collections/collection_header.h"
#include "server/redis/stored_key.h"
#include "server/storage/data_store.h"

namespace quorate::redis {
namespace {

constexpr Duration kSearchTimeMax = std::chrono::milliseconds(20);
// The executor reads the owners' keys again, which may hold large strings by now.
constexpr size_t kSearchBytesMax = size_t{4} << 20;
// A full cache asks for a walk before each eviction. One in vain rests this many times as long.
constexpr int kRestPerWalk = 10;

}  // namespace

struct OrphanFinder::Search {
  DataSnapshot snapshot;
  std::function<bool()> is_time_up;
  std::vector<std::string> keys{};
  size_t bytes = 0;
};

bool OrphanFinder::MaySweep(const internal::v1::ReplicaMeta& meta) const {
  const bool is_closed =
      meta.era() != 0 && (meta.fenced_era() == meta.era() || meta.unopened_era() == meta.era());
  // A load may bring an owner before its header or its pages.
  const bool is_loading = needs_load_ && meta.loaded() != kAllLoaded;
  return meta.applied_term() == term_ && !is_closed && !is_loading;
}

absl::StatusOr<std::vector<std::string>> OrphanFinder::NextBatch(uint64_t term,
                                                                 std::vector<std::string> ids,
                                                                 bool walks) {
  const MonotonicTime begun = parts_.clock->Now();
  Search search{.snapshot = parts_.data->Snapshot(),
                .is_time_up = [&] { return parts_.clock->Now() >= begun + kSearchTimeMax; }};
  in_batch_.clear();
  ASSIGN_OR_RETURN(const auto meta, parts_.data->ReadMeta(search.snapshot, replica_));
  // In a buffered keyspace, a new term may have lost deletions.
  if (std::exchange(term_, term) != term || !MaySweep(meta)) {
    suspects_.clear();
    lap_index_ = 0;
    has_found_ = false;
  }
  if (!MaySweep(meta)) {
    return std::move(search.keys);
  }
  walks = suspects_.empty() && (is_finding() || (walks && begun >= rests_until_));
  for (size_t i = 0; i < ids.size() && suspects_.size() < kSuspectsMax; ++i) {
    suspects_.try_emplace(std::move(ids[i]));
  }
  if (walks) {
    RETURN_IF_ERROR(Walk(search, meta.applied_index()));
  }
  for (bool has_room = true; has_room && !suspects_.empty();) {
    const auto next = suspects_.begin();
    ASSIGN_OR_RETURN(const bool is_finished, Examine(next->first, &next->second, &search));
    if (is_finished) {
      suspects_.erase(next);
    }
    has_room = is_finished && search.keys.size() < kBatchKeysMax &&
               search.bytes < kSearchBytesMax && !search.is_time_up();
  }
  if (walks && !has_found_) {
    rests_until_ = begun + kRestPerWalk * (parts_.clock->Now() - begun);
  }
  return std::move(search.keys);
}

void OrphanFinder::TakeBack() {
  for (auto& [id, suspect] : std::exchange(in_batch_, {})) {
    suspects_[id] = std::move(suspect);
  }
}

absl::Status OrphanFinder::Walk(const Search& search, uint64_t applied_index) {
  has_found_ = false;
  if (walk_from_.empty()) {
    if (std::exchange(lap_index_, applied_index) == applied_index) {
      return absl::OkStatus();  // the last lap has seen all that there is
    }
    walk_from_ = kOwnerKind;
  }
  const std::string end(1, kOwnerKind + 1);
  const DataPageRequest request{.begin = walk_from_,
                                .end = end,
                                .limit = kWalkedOwnersMax,
                                .bytes_max = kSearchBytesMax,
                                .keys_only = true,
                                .is_time_up = search.is_time_up};
  ASSIGN_OR_RETURN(const DataPage owners,
                   parts_.data->ReadPage(search.snapshot, replica_, request));
  for (const DataPage::Entry& owner : owners.entries) {
    suspects_.try_emplace(owner.key.substr(1), Suspect{.is_from_walk = true});
  }
  walk_from_ = owners.NextKey();
  return absl::OkStatus();
}

absl::StatusOr<bool> OrphanFinder::IsOrphan(const std::string& id, Search* search) const {
  ASSIGN_OR_RETURN(const auto owner, parts_.data->Get(search->snapshot, replica_, OwnerKey(id)));
  if (!owner) {
    return false;
  }
  ASSIGN_OR_RETURN(const auto header, parts_.data->Get(search->snapshot, replica_, owner->value));
  search->bytes += header ? header->value.size() : 0;
  return !header || CollectionIdOf(header->value) != id;
}

absl::StatusOr<bool> OrphanFinder::Examine(const std::string& id, Suspect* suspect,
                                           Search* search) {
  ASSIGN_OR_RETURN(const bool is_orphan, IsOrphan(id, search));
  if (!is_orphan) {
    return true;
  }
  has_found_ |= suspect->is_from_walk;
  in_batch_[id] = *suspect;
  const std::string begin = suspect->from.empty() ? PageKey(id, 0) : suspect->from;
  const std::string end = PageKey(id, UINT64_MAX);
  const DataPageRequest request{.begin = begin,
                                .end = end,
                                .limit = kBatchKeysMax - search->keys.size(),
                                .bytes_max = kSearchBytesMax,
                                .keys_only = true,
                                .is_time_up = search->is_time_up};
  ASSIGN_OR_RETURN(DataPage pages, parts_.data->ReadPage(search->snapshot, replica_, request));
  suspect->from = pages.NextKey();
  for (DataPage::Entry& page : pages.entries) {
    search->bytes += page.stored.value_bytes;
    search->keys.push_back(std::move(page.key));
  }
  if (!pages.more) {
    search->keys.push_back(OwnerKey(id));
  }
  return !pages.more;
}

}  // namespace quorate::redis
