#include "server/redis/collections/tree.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

namespace quorate::redis {
namespace {

using TreeEntry = TreePage::Entry;

// However long its keys are, an inner page splits only into parts of this many links.
constexpr size_t kLinksMin = 2;
// This leaves room, so that the next insertion does not split the page again.
constexpr size_t kMergedPageBytesMax = TreePage::kBytes * 3 / 4;
// A larger element gets a leaf even if it is the only one, since each change rewrites the root.
constexpr size_t kRootLeafBytesMax = 8 * TreePage::kBytes;

auto EntryAt(TreePage& page, size_t index) {
  return page.entries.begin() + static_cast<ptrdiff_t>(index);
}

size_t EntriesMin(const TreePage& page) { return page.height == 0 ? 1 : kLinksMin; }

bool IsOverfull(const TreePage& page) {
  return page.entries.size() >= 2 * EntriesMin(page) && page.Size() > TreePage::kBytes;
}

void Recount(TreeEntry& link) {
  link.count = link.child->Sum(&TreeEntry::count);
  link.bytes = link.child->Sum(&TreeEntry::bytes);
  link.child->is_changed = true;
}

// Returns the index of the entry that holds the page's middle byte.
size_t MiddleOf(const TreePage& page) {
  size_t index = 0;
  for (size_t bytes = 0, half = page.Size() / 2;; ++index) {
    const TreeEntry& entry = page.entries[index];
    bytes += TreePage::kEntryBytes + entry.key.size() + entry.value.size();
    if (bytes > half) {
      return index;
    }
  }
}

// Returns the shortest prefix of `right` that is above `left`.
std::string SeparatorOf(const std::string& left, const std::string& right) {
  return right.substr(0, std::ranges::mismatch(right, left).in1 - right.begin() + 1);
}

// Returns the part of `ranks` within an entry that begins at rank `first`, counted from there.
Ranks RanksWithin(Ranks ranks, uint64_t first, const TreeEntry& entry) {
  return {std::clamp(ranks.begin, first, first + entry.count) - first,
          std::clamp(ranks.end, first, first + entry.count) - first};
}

}  // namespace

uint64_t Tree::size() const { return store_->ok() ? root_.Sum(&TreeEntry::count) : 0; }

Tree::Path Tree::Descend(absl::FunctionRef<size_t(const TreePage&)> choose) {
  Path path;
  for (TreePage* page = store_->Spend() ? &root_ : nullptr; page != nullptr;
       page = store_->Child(*page, path.back().index)) {
    path.push_back({page, choose(*page)});
    if (page->height == 0) {
      return path;
    }
  }
  return {};
}

Tree::Path Tree::PathTo(std::string_view key) {
  return Descend([key](const TreePage& page) {
    const auto first = page.entries.begin() + (page.height == 0 ? 0 : 1);
    const auto is_before = [&](const TreeEntry& entry) {
      return page.height == 0 ? entry.key < key : entry.key <= key;
    };
    return static_cast<size_t>(std::partition_point(first, page.entries.end(), is_before) - first);
  });
}

Tree::Path Tree::PathAt(uint64_t rank) {
  return Descend([&rank](const TreePage& page) {
    const size_t last = page.entries.size() - (page.height == 0 ? 0 : 1);
    size_t index = 0;
    for (; index < last && rank >= page.entries[index].count; ++index) {
      rank -= page.entries[index].count;
    }
    return index;
  });
}

TreeEntry* Tree::ElementOf(const Path& path) {
  return path.empty() || path.back().index == path.back().page->entries.size()
             ? nullptr
             : &path.back().page->entries[path.back().index];
}

uint64_t Tree::RankAt(const Path& path) {
  uint64_t rank = 0;
  for (const auto& [page, index] : path) {
    for (size_t i = 0; i < index; ++i) {
      rank += page->entries[i].count;
    }
  }
  return rank;
}

void Tree::EndLookup(const Path& path) {
  if (path.size() > 1 && store_->HoldsMuch()) {
    const auto& [parent, index] = path[path.size() - 2];
    // The next lookup often needs the same leaf.
    for (size_t i = 0; i < parent->entries.size(); ++i) {
      if (i != index) {
        store_->Unload(parent->entries[i]);
      }
    }
  }
}

std::optional<std::string> Tree::Find(std::string_view key) {
  const Path path = PathTo(key);
  std::optional<std::string> value;
  if (const TreeEntry* element = ElementOf(path); element != nullptr && element->key == key) {
    value = element->value;
    store_->CountCopy(element->bytes);
  }
  EndLookup(path);
  return value;
}

uint64_t Tree::RankOf(std::string_view key) {
  const Path path = PathTo(key);
  const uint64_t rank = RankAt(path);
  EndLookup(path);
  return rank;
}

std::optional<Tree::Element> Tree::At(uint64_t rank) {
  const Path path = PathAt(rank);
  std::optional<Element> found;
  if (const TreeEntry* element = ElementOf(path)) {
    found = {element->key, element->value};
    store_->CountCopy(element->bytes);
  }
  EndLookup(path);
  return found;
}

void Tree::Visit(Ranks ranks, Visitor visit, bool backward) {
  if (store_->Spend()) {
    VisitIn(root_, ranks, visit, backward);
  }
}

bool Tree::VisitIn(TreePage& page, Ranks ranks, Visitor visit, bool backward) {
  const uint64_t total = page.Sum(&TreeEntry::count);
  uint64_t passed = 0;
  bool goes_on = true;
  for (size_t i = 0; i < page.entries.size() && goes_on; ++i) {
    const size_t index = backward ? page.entries.size() - 1 - i : i;
    TreeEntry& entry = page.entries[index];
    const Ranks part = RanksWithin(ranks, backward ? total - passed - entry.count : passed, entry);
    passed += entry.count;
    if (part.begin >= part.end) {
      continue;
    }
    if (page.height == 0) {
      goes_on = visit(entry.key, entry.value) && store_->ok();
      continue;
    }
    TreePage* const child = store_->Child(page, index);
    goes_on = child != nullptr && VisitIn(*child, part, visit, backward);
    if (page.height == 1 && store_->HoldsMuch()) {
      store_->Unload(entry);
    }
  }
  return goes_on;
}

std::optional<std::string> Tree::Put(std::string_view key, std::string_view value) {
  const Path path = PathTo(key);
  if (const TreeEntry* element = ElementOf(path); element != nullptr && element->key == key) {
    return Replace(path, value);
  }
  Insert(path, key, value);
  return std::nullopt;
}

void Tree::SetAt(uint64_t rank, std::string_view value) {
  if (const Path path = PathAt(rank); ElementOf(path) != nullptr) {
    Replace(path, value);
  }
}

void Tree::InsertAt(uint64_t rank, std::string_view value, std::string_view key) {
  Insert(PathAt(rank), key, value);
}

std::string Tree::Replace(const Path& path, std::string_view value) {
  TreeEntry& element = path.back().page->entries[path.back().index];
  if (element.value == value || !store_->Spend(value.size())) {
    EndLookup(path);
    return std::string(value);
  }
  std::string old = std::exchange(element.value, value);
  element.bytes = element.key.size() + value.size();
  Repair(path, Edge::kNone);
  return old;
}

void Tree::Insert(const Path& path, std::string_view key, std::string_view value) {
  const size_t bytes = key.size() + value.size();
  if (path.empty() || !store_->Spend(sizeof(TreeEntry) + bytes)) {
    return;
  }
  const auto& [leaf, index] = path.back();
  leaf->entries.insert(EntryAt(*leaf, index),
                       {.key = std::string(key), .value = std::string(value), .bytes = bytes});
  const auto is_first = [](const Step& step) { return step.index == 0; };
  const auto is_last = [](const Step& step) { return step.index + 1 == step.page->entries.size(); };
  Repair(path, std::ranges::all_of(path, is_first)  ? Edge::kFront
               : std::ranges::all_of(path, is_last) ? Edge::kBack
                                                    : Edge::kNone);
}

void Tree::Repair(const Path& path, Edge edge) {
  for (auto step = path.rbegin() + 1; step != path.rend(); ++step) {
    SplitChild(*step->page, step->index, edge);
  }
  RepairRoot(edge);
}

void Tree::RepairRoot(Edge edge) {
  while (IsOverfull(root_) || (root_.height == 0 && root_.Size() > kRootLeafBytesMax)) {
    auto old = std::make_unique<TreePage>(std::move(root_));
    root_ = {.height = old->height + 1};
    root_.entries.push_back({.child = std::move(old)});
    SplitChild(root_, 0, edge);
  }
  while (
      root_.height > 0 && root_.entries.size() == 1 &&
      (root_.height > 1 || root_.entries[0].bytes + TreePage::kEntryBytes <= kRootLeafBytesMax) &&
      store_->Child(root_, 0) != nullptr) {
    TreePage only = std::exchange(*root_.entries[0].child, {});
    store_->Free(root_, 0);
    root_ = std::move(only);
  }
  root_.height = root_.entries.empty() ? 0 : root_.height;
}

void Tree::SplitChild(TreePage& parent, size_t index, Edge edge) {
  TreePage& left = *parent.entries[index].child;
  if (!IsOverfull(left)) {
    Recount(parent.entries[index]);
    return;
  }
  const size_t wanted = edge == Edge::kNone ? MiddleOf(left) : edge == Edge::kFront ? 0 : SIZE_MAX;
  const size_t at = std::clamp(wanted, EntriesMin(left), left.entries.size() - EntriesMin(left));
  auto right = std::make_unique<TreePage>();
  right->height = left.height;
  right->entries.assign(std::move_iterator(EntryAt(left, at)),
                        std::move_iterator(left.entries.end()));
  left.entries.resize(at);
  left.entries.shrink_to_fit();
  std::string& first_key = right->entries.front().key;
  std::string separator = left.height == 0 ? SeparatorOf(left.entries.back().key, first_key)
                                           : std::exchange(first_key, {});
  parent.entries.insert(EntryAt(parent, index + 1),
                        {.key = std::move(separator), .child = std::move(right)});
  SplitChild(parent, index + 1, Edge::kNone);
  SplitChild(parent, index, Edge::kNone);
}

std::optional<std::string> Tree::Remove(std::string_view key) {
  const Path path = PathTo(key);
  TreeEntry* const element = ElementOf(path);
  if (element == nullptr || element->key != key) {
    EndLookup(path);
    return std::nullopt;
  }
  std::string old = std::move(element->value);
  const uint64_t rank = RankAt(path);
  Erase({rank, rank + 1});
  return old;
}

void Tree::Erase(Ranks ranks) {
  if (ranks.begin < std::min(ranks.end, size()) && store_->Spend()) {
    EraseIn(root_, ranks);
    RepairRoot(Edge::kNone);
  }
}

uint64_t Tree::BytesOf(Ranks ranks) {
  const auto before = [this](uint64_t rank) {
    uint64_t bytes = rank * TreePage::kEntryBytes;
    if (rank == size()) {
      return bytes + root_.Sum(&TreeEntry::bytes);
    }
    for (const auto& [page, index] : rank == 0 ? Path() : PathAt(rank)) {
      for (size_t i = 0; i < index; ++i) {
        bytes += page->entries[i].bytes;
      }
    }
    return bytes;
  };
  const uint64_t skipped = before(ranks.begin);
  return std::max(before(ranks.end), skipped) - skipped;
}

uint64_t Tree::CostOfErasing(Ranks ranks) {
  constexpr uint64_t kDeletedPageBytes = 100;
  return kDeletedPageBytes *
         std::min(ranks.end - ranks.begin, BytesOf(ranks) / (kMergedPageBytesMax / 2));
}

void Tree::EraseIn(TreePage& page, Ranks ranks) {
  size_t touched = SIZE_MAX;  // the first entry in the range
  uint64_t first = 0;
  for (size_t i = 0; i < page.entries.size() && first < ranks.end; ++i) {
    TreeEntry& entry = page.entries[i];
    const Ranks part = RanksWithin(ranks, first, entry);
    first += entry.count;
    if (part.begin == part.end) {
      continue;
    }
    touched = std::min(touched, i);
    if (part.end - part.begin == entry.count) {
      store_->Free(page, i);
      entry.count = 0;
    } else if (TreePage* const child = store_->Child(page, i)) {
      EraseIn(*child, part);
      Recount(entry);
    }
  }
  std::erase_if(page.entries, [](const TreeEntry& entry) { return entry.count == 0; });
  if (page.height == 0 || page.entries.empty()) {
    return;
  }
  page.entries.front().key.clear();
  // At most two children remain of those in the range.
  for (const size_t index : {touched + 2, touched + 1, touched}) {
    MergeChildren(page, index);
  }
}

void Tree::MergeChildren(TreePage& parent, size_t index) {
  if (index == 0 || index >= parent.entries.size()) {
    return;
  }
  TreeEntry& before = parent.entries[index - 1];
  TreeEntry& link = parent.entries[index];
  // The links tell the size of two leaves. An inner page is read only if its neighbour is small.
  const auto is_small = [](const TreeEntry& each) {
    return each.child != nullptr && each.child->Size() < TreePage::kBytes / 4;
  };
  const uint64_t leaf_bytes =
      before.bytes + link.bytes + (before.count + link.count) * TreePage::kEntryBytes;
  if (parent.height == 1 ? leaf_bytes > kMergedPageBytesMax
                         : !is_small(before) && !is_small(link)) {
    return;
  }
  TreePage* const left = store_->Child(parent, index - 1);
  TreePage* const right = store_->Child(parent, index);
  if (left == nullptr || right == nullptr) {
    return;
  }
  if (parent.height > 1) {
    if (left->entries.size() + right->entries.size() >= 2 * kLinksMin &&
        left->Size() + right->Size() + link.key.size() > kMergedPageBytesMax) {
      return;
    }
    right->entries.front().key = std::move(link.key);
  }
  std::ranges::move(std::exchange(right->entries, {}), std::back_inserter(left->entries));
  Recount(before);
  store_->Free(parent, index);
  parent.entries.erase(EntryAt(parent, index));
}

}  // namespace quorate::redis
