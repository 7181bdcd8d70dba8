#include "server/redis/collections/collection.h"

#include <algorithm>
#include <utility>

#include "common/routing_key.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/collections/collection_header.h"
#include "server/redis/packing.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

// In a cluster the id begins with the slot, so that the pages stay in their header's partition.
std::string NewCollectionId(const Environment& environment) {
  static_assert(kCollectionIdBytes == 2 * sizeof(uint64_t));
  uint64_t head = environment.random->Next();
  if (environment.slots) {
    head = uint64_t{environment.slots->first} << (64 - kRedisSlotBits) | head >> kRedisSlotBits;
  }
  std::string id;
  PackOrdered(head, &id);
  PackOrdered(environment.random->Next(), &id);
  return id;
}

}  // namespace

Collection::Collection(const UserKey& key, char type)
    : key_(key),
      type_(type),
      store_(std::make_unique<PageStore>(key.environment())),
      trees_{Tree(store_.get()), Tree(store_.get())} {
  store_->Spend(sizeof(Collection) + sizeof(PageStore));
}

absl::StatusOr<Collection> Collection::Open(const UserKey& key, char type, Lookup lookup) {
  Collection collection(key, type);
  collection.is_opened_ = true;
  ASSIGN_OR_RETURN(const Record* const record, key.FindOfType(type, lookup));
  PageStore& store = *collection.store_;
  if (const auto header =
          record == nullptr ? std::nullopt : CollectionHeader::Decode(record->value)) {
    collection.exists_ = true;
    collection.due_us_ = record->due_us;
    collection.metadata_ = header->metadata;
    store.id = header->id;
    store.last_number = header->last_page;
    collection.elements().root() = store.Decode(header->roots[0]);
    collection.index().root() = store.Decode(header->roots[1]);
  } else if (record != nullptr) {
    store.ReportDamage();
  }
  RETURN_IF_ERROR(key.environment().records->status());
  return collection;
}

absl::Status Collection::CheckFits(uint64_t element_bytes) const {
  const size_t most = key_.environment().value_bytes_max - 1;
  return element_bytes <= most
             ? key_.CheckFits(0)
             : CommandError(fmt::format("ERR element exceeds maximum allowed size ({} bytes, at "
                                        "most {} in this keyspace)",
                                        element_bytes, most));
}

void Collection::Save() {
  const Environment& environment = key_.environment();
  const bool stays = !elements().empty() || type_ == kStreamType;
  if (const absl::Status fits = key_.CheckFits(0); stays && !fits.ok()) {
    environment.records->ExceedLimit(std::string(fits.message()));
  }
  // The sweep learns at once only of the headers that were read before they are replaced.
  const bool replaces = is_opened_ ? exists_ : key_.Find(Lookup::kPeek) != nullptr;
  if (!store_->ok()) {
    return;
  }
  const bool has_pages = elements().root().height > 0 || index().root().height > 0;
  if (has_pages && store_->id.empty()) {
    store_->id = NewCollectionId(environment);
    key_.Own(store_->id);
  }
  for (Tree& tree : trees_) {
    store_->WriteBelow(tree.root());
  }
  if (!has_pages && !store_->id.empty()) {
    environment.records->Remove(OwnerKey(std::exchange(store_->id, {})));
    store_->last_number = 0;
  }
  if (!stays) {
    // A write of an absent key would fail another client's WATCH.
    if (replaces) {
      key_.Remove();
    }
    return;
  }
  const std::string roots[] = {elements().root().Encode(), index().root().Encode()};
  const CollectionHeader header{
      type_, store_->id, store_->last_number, metadata_, {roots[0], roots[1]}};
  key_.Put({header.Encode(), due_us_});
}

void Collection::CopyTo(const UserKey& target) {
  Collection copy(target, type_);
  copy.due_us_ = due_us_;
  copy.metadata_ = metadata_;
  for (size_t i = 0; i < trees_.size(); ++i) {
    trees_[i].Visit({}, [&](std::string_view key, std::string_view value) {
      copy.trees_[i].InsertAt(UINT64_MAX, value, key);
      return true;
    });
  }
  copy.Save();
}

absl::Status CountElements(const Call& call, char type) {
  ASSIGN_OR_RETURN(Collection collection, Collection::Open(UserKey(call), type, Lookup::kRead));
  call.reply.Integer(static_cast<int64_t>(collection.elements().size()));
  return absl::OkStatus();
}

Ranks RanksBetween(int64_t first, int64_t last, uint64_t size) {
  const auto count = static_cast<int64_t>(size);
  first = first < 0 ? std::max<int64_t>(count + first, 0) : first;
  last = last < 0 ? count + last : std::min(last, count - 1);
  return first > last ? Ranks{0, 0}
                      : Ranks{static_cast<uint64_t>(first), static_cast<uint64_t>(last) + 1};
}

}  // namespace quorate::redis
