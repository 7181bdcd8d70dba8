#ifndef SERVER_REDIS_EXECUTION_WATCH_TABLE_H_
#define SERVER_REDIS_EXECUTION_WATCH_TABLE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "common/routing_key.h"
#include "internal/v1/redis.pb.h"

namespace quorate::redis {

// The keys that were watched and have not been written since. Versions would miss a key that came
// and went. A write removes a key's row, and no row's number is used twice, so an EXEC may run if
// the rows of its WATCH still exist. Losing a row only makes an EXEC fail. So clients need not say
// when they leave: the rows that were not watched lately are dropped.
//
// A PartitionExecutor owns it, and uses it on its loop.
class WatchTable {
 public:
  // A row lasts until at least this many other keys have been watched, if memory allows. The
  // partitions of a cluster divide the number among them.
  static constexpr size_t kRecentRowsMax = 100'000;
  static constexpr size_t kRecentRowsMin = 4096;

  // `first_row` is random, so that another leader's rows have other numbers.
  explicit WatchTable(uint64_t first_row = 0, size_t partitions = 1)
      : next_row_(first_row),
        recent_rows_max_(std::max(kRecentRowsMax / partitions, kRecentRowsMin)) {}

  [[nodiscard]] internal::v1::WatchedKey Watch(std::string_view key) {
    if (recent_.size() >= recent_rows_max_) {
      DropOlder();
    }
    internal::v1::WatchedKey watched;
    watched.set_key_hash(RoutingHash(key));
    const auto known = older_.extract(watched.key_hash());
    watched.set_row(recent_.try_emplace(watched.key_hash(), known ? known.mapped() : next_row_++)
                        .first->second);
    return watched;
  }
  // Drops the rows that were not watched since its last call.
  void DropOlder() { older_ = std::exchange(recent_, {}); }
  void NoteWrite(std::string_view key) {
    if (!recent_.empty() || !older_.empty()) {
      const uint64_t hash = RoutingHash(key);
      recent_.erase(hash);
      older_.erase(hash);
    }
  }
  [[nodiscard]] bool Has(const internal::v1::WatchedKey& watched) const {
    const auto& rows = recent_.contains(watched.key_hash()) ? recent_ : older_;
    const auto row = rows.find(watched.key_hash());
    return row != rows.end() && row->second == watched.row();
  }

 private:
  uint64_t next_row_;
  size_t recent_rows_max_;
  // From a key's hash to its row's number.
  absl::flat_hash_map<uint64_t, uint64_t> recent_;
  absl::flat_hash_map<uint64_t, uint64_t> older_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_WATCH_TABLE_H_
