#include "server/redis/collections/collection_header.h"

#include "server/redis/collections/tree_page.h"
#include "server/redis/packing.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {

std::optional<CollectionHeader> CollectionHeader::Decode(std::string_view value) {
  Unpacker in(value);
  const CollectionHeader header{.type = static_cast<char>(in.Ordered(1)),
                                .id = in.Bytes(),
                                .last_page = in.Number(),
                                .metadata = in.Bytes(),
                                .roots = {in.Bytes(), in.Bytes()}};
  return in.ok() && in.rest().empty() ? std::optional(header) : std::nullopt;
}

std::string CollectionHeader::Encode() const {
  std::string value(1, type);
  PackBytes(id, &value);
  PackNumber(last_page, &value);
  PackBytes(metadata, &value);
  for (const std::string_view root : roots) {
    PackBytes(root, &value);
  }
  return value;
}

std::string_view CollectionIdOf(std::string_view value) {
  return value.empty() || value[0] == kStringType ? "" : Unpacker(value.substr(1)).Bytes();
}

uint64_t PageBytesOf(std::string_view value) {
  // For its two lengths, and its part of the pages' keys and of the inner pages.
  constexpr uint64_t kBytesPerElement = 4;
  const auto header =
      CollectionIdOf(value).empty() ? std::nullopt : CollectionHeader::Decode(value);
  if (!header) {
    return 0;
  }
  uint64_t bytes = 0;
  for (const std::string_view stored : header->roots) {
    if (const auto root = TreePage::Decode(stored); root && root->height > 0) {
      bytes += root->Sum(&TreePage::Entry::bytes) +
               root->Sum(&TreePage::Entry::count) * kBytesPerElement;
    }
  }
  return bytes;
}

}  // namespace quorate::redis
