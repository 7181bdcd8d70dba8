#include "server/service/scan_merger.h"

#include <iterator>
#include <string_view>
#include <utility>

#include "common/check.h"

namespace quorate {

size_t ScanMerger::ByteSize(const kv::v1::ScanEntry& entry) {
  size_t bytes = entry.key().size() + entry.value().size();
  for (const std::string& sibling : entry.siblings()) {
    bytes += sibling.size();
  }
  return bytes;
}

bool ScanMerger::Add(PageAnswer page) {
  if (page.more) {
    const std::string_view last = page.LastScannedKey();
    if (last.empty()) {
      return false;
    }
    if (!horizon_ || order_(last, *horizon_)) {
      horizon_ = last;
    }
  }
  for (kv::v1::ScanEntry& entry : page.entries) {
    if (horizon_ && order_(*horizon_, entry.key())) {
      break;
    }
    bytes_ += ByteSize(entry);
    std::string key = entry.key();
    entries_.insert_or_assign(std::move(key), std::move(entry));
  }
  while (horizon_ && !entries_.empty() && order_(*horizon_, entries_.rbegin()->first)) {
    DropLast();
  }
  while (entries_.size() > 1 &&
         (entries_.size() > bounds_.entries_max || bytes_ > bounds_.bytes_max)) {
    DropLast();
    horizon_ = entries_.rbegin()->first;
  }
  return true;
}

void ScanMerger::DropLast() {
  const auto last = std::prev(entries_.end());
  bytes_ -= ByteSize(last->second);
  entries_.erase(last);
}

PageAnswer ScanMerger::Take() {
  QUORATE_CHECK(!std::exchange(taken_, true));
  PageAnswer page;
  page.entries.reserve(entries_.size());
  for (auto& [key, entry] : entries_) {
    page.entries.push_back(std::move(entry));
  }
  page.more = horizon_.has_value();
  page.through = horizon_.value_or("");
  entries_.clear();
  return page;
}

}  // namespace quorate
