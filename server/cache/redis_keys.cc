#include "server/cache/redis_keys.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>

#include "common/status_macros.h"
#include "server/redis/collections/collection_header.h"
#include "server/redis/stored_key.h"

namespace quorate {
namespace {

constexpr size_t kRedisValueBytesMax = size_t{4} << 20;

}  // namespace

absl::StatusOr<DataPage> ReadRedisKeys(const DataStore& data, ReplicaId replica,
                                       DataPageRequest request) {
  static_assert(redis::kUserKeyKind < redis::kOwnerKind && redis::kOwnerKind < redis::kPageKind);
  const std::string owners(1, redis::kOwnerKind);
  const std::string after_pages(1, redis::kPageKind + 1);
  const DataSnapshot snapshot = data.Snapshot();
  DataPageRequest of_users = request;
  of_users.end = owners;
  of_users.bytes_max = kRedisValueBytesMax;
  of_users.keys_only = false;
  ASSIGN_OR_RETURN(DataPage page, data.ReadPage(snapshot, replica, of_users));
  for (DataPage::Entry& entry : page.entries) {
    entry.stored.value_bytes += redis::PageBytesOf(std::exchange(entry.stored.value, {}));
  }
  if (!page.more) {
    request.begin = std::max<std::string_view>(request.begin, after_pages);
    request.limit -= std::min<uint64_t>(request.limit, page.entries.size());
    ASSIGN_OR_RETURN(DataPage rest, data.ReadPage(snapshot, replica, request));
    std::ranges::move(rest.entries, std::back_inserter(page.entries));
    page.more = rest.more;
    page.through = std::move(rest.through);
  }
  return page;
}

}  // namespace quorate
