#include "server/redis/collections/tree_page.h"

#include "server/redis/packing.h"

namespace quorate::redis {

std::optional<TreePage> TreePage::Decode(std::string_view stored) {
  constexpr uint64_t kHeightMax = 64;
  if (stored.empty()) {
    return TreePage();
  }
  Unpacker in(stored);
  TreePage page{.height = in.Number()};
  const uint64_t entries = in.Number();
  if (page.height > kHeightMax || entries == 0 || entries > kBytes) {
    return std::nullopt;
  }
  page.entries.reserve(entries + 1);
  for (uint64_t i = 0; i < entries; ++i) {
    Entry& entry = page.entries.emplace_back();
    entry.key = in.Bytes();
    if (page.height == 0) {
      entry.value = in.Bytes();
      entry.bytes = entry.key.size() + entry.value.size();
    } else {
      entry.number = in.Number();
      entry.count = in.Number();
      entry.bytes = in.Number();
    }
  }
  return in.ok() && in.rest().empty() ? std::optional(std::move(page)) : std::nullopt;
}

std::string TreePage::Encode() const {
  std::string out;
  if (entries.empty()) {
    return out;
  }
  out.reserve(Size() + kEntryBytes);
  PackNumber(height, &out);
  PackNumber(entries.size(), &out);
  for (const Entry& entry : entries) {
    PackBytes(entry.key, &out);
    if (height == 0) {
      PackBytes(entry.value, &out);
    } else {
      PackNumber(entry.number, &out);
      PackNumber(entry.count, &out);
      PackNumber(entry.bytes, &out);
    }
  }
  return out;
}

size_t TreePage::Size() const {
  size_t size = 0;
  for (const Entry& entry : entries) {
    size += kEntryBytes + entry.key.size() + entry.value.size();
  }
  return size;
}

uint64_t TreePage::Sum(uint64_t Entry::* field) const {
  uint64_t sum = 0;
  for (const Entry& entry : entries) {
    sum += entry.*field;
  }
  return sum;
}

}  // namespace quorate::redis
