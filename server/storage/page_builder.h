// The limits of one page of a scan.
#ifndef SERVER_STORAGE_PAGE_BUILDER_H_
#define SERVER_STORAGE_PAGE_BUILDER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "server/storage/data_store.h"
#include "server/storage/envelope.h"

namespace quorate {

// Collects the records of a page, and decides where it ends. It lives for one DataStore::ReadPage.
class PageBuilder {
 public:
  // Of a page without values.
  static constexpr size_t kValuesReadMax = size_t{16} << 20;
  // What a tombstone holds in memory beside its key and value, and how much all of a page
  // may, however small the page is to be.
  static constexpr size_t kTombstoneBytes = 128;
  static constexpr size_t kTombstonesBytesMin = size_t{16} << 10;
  // Of pages that may end early: so many deleted keys of which RocksDB still has a trace are passed
  // over without a look at the time, and so many by one page, which takes some 10 ms.
  static constexpr size_t kDeletedAtOnce = 2048;
  static constexpr size_t kDeletedMax = 32 * kDeletedAtOnce;
  // And so many entries are read without a look at the time.
  static constexpr size_t kEntriesAtOnce = 16;

  explicit PageBuilder(const DataPageRequest* request) : request_(*request) {}

  // False: the page has ended.
  bool Add(std::string_view key, const Envelope& envelope) {
    if (envelope.expiry_us != 0 && envelope.expiry_us <= request_.expired_through_us) {
      return Skip(key);
    }
    const size_t size = key.size() + (request_.keys_only ? 0 : envelope.value.size()) +
                        (envelope.deleted ? kTombstoneBytes : 0);
    const size_t bytes_max =
        envelope.deleted ? std::max(request_.bytes_max, kTombstonesBytesMin) : request_.bytes_max;
    if (!page_.entries.empty() &&
        (present_ >= std::max<uint64_t>(request_.limit, 1) || bytes_ + size > bytes_max ||
         values_read_ > kValuesReadMax || IsTimeUp())) {
      page_.more = true;
      return false;
    }
    present_ += envelope.deleted ? 0 : 1;
    bytes_ += size;
    values_read_ += envelope.value.size();
    page_.entries.push_back(
        {.key = std::string(key),
         .stored = {.version = envelope.version,
                    .value = std::string(request_.keys_only ? std::string_view() : envelope.value),
                    .expiry_us = envelope.expiry_us,
                    .deleted = envelope.deleted}});
    return true;
  }
  // Each time that kDeletedAtOnce keys were passed over.
  [[nodiscard]] bool EndsBehindDeleted() {
    return ++stops_ >= kDeletedMax / kDeletedAtOnce || request_.is_time_up();
  }

  [[nodiscard]] DataPage Take() { return std::move(page_); }
  [[nodiscard]] DataPage TakeThrough(std::string key) {
    page_.more = true;
    page_.through = std::move(key);
    return std::move(page_);
  }

 private:
  bool Skip(std::string_view key) {
    if (request_.is_time_up && ++skipped_ % kEntriesAtOnce == 0 &&
        (skipped_ >= kDeletedMax || request_.is_time_up())) {
      page_.more = true;
      page_.through = key;
    }
    return !page_.more;
  }
  // The time of each entry would cost as much as some of them.
  [[nodiscard]] bool IsTimeUp() const {
    return request_.is_time_up && page_.entries.size() % kEntriesAtOnce == 0 &&
           request_.is_time_up();
  }

  const DataPageRequest& request_;
  DataPage page_;
  uint64_t present_ = 0;
  size_t bytes_ = 0;
  size_t values_read_ = 0;
  size_t stops_ = 0;
  size_t skipped_ = 0;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_PAGE_BUILDER_H_
