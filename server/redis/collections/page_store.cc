#include "server/redis/collections/page_store.h"

#include <memory>
#include <optional>
#include <utility>

#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

constexpr size_t kStepsPerTreeOperation = 200;
constexpr size_t kKeptLeafBytesMax = size_t{4} << 20;

}  // namespace

bool PageStore::Spend(size_t added_bytes) {
  return SpendSteps(environment_, kStepsPerTreeOperation) && memory_.Hold(added_bytes);
}

bool PageStore::HoldsMuch() const { return memory_.total() > kKeptLeafBytesMax; }

TreePage PageStore::Decode(std::string_view stored) {
  std::optional<TreePage> page = TreePage::Decode(stored);
  if (!page) {
    ReportDamage();
    return {};
  }
  SpendSteps(environment_, page->Size());
  memory_.Hold(page->MemoryBytes());
  return *std::move(page);
}

TreePage* PageStore::Child(TreePage& parent, size_t index) {
  TreePage::Entry& link = parent.entries[index];
  if (link.child == nullptr && ok()) {
    environment_.records->CheckCaller();
    const Record* record = environment_.records->Find(PageKey(id, link.number), Lookup::kPeek);
    link.child = std::make_unique<TreePage>(record == nullptr ? TreePage() : Decode(record->value));
    if (link.child->entries.empty() || link.child->height + 1 != parent.height ||
        link.child->Sum(&TreePage::Entry::count) != link.count) {
      ReportDamage();
    }
  }
  return ok() ? link.child.get() : nullptr;
}

void PageStore::Unload(TreePage::Entry& link) {
  if (link.child != nullptr && !link.child->is_changed) {
    memory_.Release(link.child->MemoryBytes());
    link.child = nullptr;
  }
}

void PageStore::Free(TreePage& parent, size_t index) {
  // A leaf need not be read for this.
  if (TreePage* const child = parent.height > 1 ? Child(parent, index) : nullptr) {
    for (size_t i = 0; i < child->entries.size(); ++i) {
      Free(*child, i);
    }
  }
  TreePage::Entry& link = parent.entries[index];
  if (link.number != 0 && Spend(sizeof(link.number))) {
    freed_.push_back(link.number);
  }
  Unload(link);
}

void PageStore::WriteBelow(TreePage& page) {
  for (const uint64_t number : std::exchange(freed_, {})) {
    environment_.records->Remove(PageKey(id, number));
  }
  for (TreePage::Entry& link : page.entries) {
    if (link.child != nullptr && link.child->is_changed && ok()) {
      WriteBelow(*link.child);
      link.number = link.number == 0 ? ++last_number : link.number;
      environment_.records->Put(PageKey(id, link.number), {.value = link.child->Encode()});
    }
  }
}

void PageStore::ReportDamage() {
  environment_.records->ExceedLimit(
      "ERR a page of this collection is missing or damaged; delete the key, or restore a backup");
}

}  // namespace quorate::redis
