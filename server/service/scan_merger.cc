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

bool ScanMerger::Add(size_t partition, PageAnswer page, bool is_provisional) {
  if (page.more) {
    const std::string_view last = page.LastScannedKey();
    if (last.empty()) {
      return false;
    }
    if (is_provisional) {
      provisional_ends_[partition] = last;
    } else {
      EndAt(last);
    }
  }
  for (kv::v1::ScanEntry& entry : page.entries) {
    if (horizon_ && order_(*horizon_, entry.key())) {
      break;
    }
    bytes_ += ByteSize(entry);
    std::string key = entry.key();
    entries_.insert_or_assign(std::move(key), Merged{std::move(entry), partition});
  }
  while (entries_.size() > 1 &&
         (entries_.size() > bounds_.entries_max || bytes_ > bounds_.bytes_max)) {
    DropLast();
    horizon_ = entries_.rbegin()->first;
  }
  return true;
}

std::set<size_t> ScanMerger::RemoveShortPages(size_t pages_max) {
  std::set<size_t> removed;
  for (const auto& [partition, last] : provisional_ends_) {
    if (IsBeforeHorizon(last)) {
      removed.insert(partition);
    }
  }
  if (removed.empty() || removed.size() > pages_max) {
    return {};
  }
  provisional_ends_.clear();  // the horizon covers the others
  for (auto at = entries_.begin(); at != entries_.end();) {
    if (removed.contains(at->second.partition)) {
      bytes_ -= ByteSize(at->second.entry);
      at = entries_.erase(at);
    } else {
      ++at;
    }
  }
  return removed;
}

void ScanMerger::EndAt(std::string_view key) {
  if (IsBeforeHorizon(key)) {
    horizon_ = key;
  }
  while (!entries_.empty() && order_(key, entries_.rbegin()->first)) {
    DropLast();
  }
}

void ScanMerger::DropLast() {
  const auto last = std::prev(entries_.end());
  bytes_ -= ByteSize(last->second.entry);
  entries_.erase(last);
}

PageAnswer ScanMerger::Take() {
  QUORATE_CHECK(!std::exchange(taken_, true));
  for (const auto& [partition, last] : provisional_ends_) {
    EndAt(last);
  }
  PageAnswer page;
  page.entries.reserve(entries_.size());
  for (auto& [key, merged] : entries_) {
    page.entries.push_back(std::move(merged.entry));
  }
  page.more = horizon_.has_value();
  page.through = horizon_.value_or("");
  entries_.clear();
  return page;
}

}  // namespace quorate
