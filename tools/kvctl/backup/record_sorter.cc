#include "tools/kvctl/backup/record_sorter.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <queue>
#include <system_error>

#include "common/status_macros.h"
#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

// The merge holds one block of each run in memory.
constexpr size_t kSortedBlockBytes = size_t{64} << 10;

size_t MemoryOf(const kv::v1::StoredRecord& record) {
  constexpr size_t kOverheadBytes = 256;
  return record.ByteSizeLong() + kOverheadBytes;
}

void SortByKey(kv::v1::RecordPage* page) {
  auto& records = *page->mutable_records();
  std::stable_sort(records.pointer_begin(), records.pointer_end(),
                   [](const auto* one, const auto* other) { return one->key() < other->key(); });
}

}  // namespace

absl::Status RecordSorter::Add(kv::v1::StoredRecord record) {
  held_bytes_ += MemoryOf(record);
  *held_.add_records() = std::move(record);
  return held_bytes_ > memory_bytes_ ? Spill() : absl::OkStatus();
}

absl::Status RecordSorter::FileError() const {
  const std::string why = std::generic_category().message(errno);
  return absl::ResourceExhaustedError(fmt::format(
      "the records cannot be sorted in {} ({}); TMPDIR names another directory", directory_, why));
}

absl::Status RecordSorter::Spill() {
  if (file_ == nullptr) {
    std::string path = directory_ + "/kvctl-XXXXXX";
    const int descriptor = mkstemp(path.data());
    if (descriptor < 0) {
      return FileError();
    }
    file_.reset(fdopen(descriptor, "w+"));
    if (unlink(path.c_str()) != 0 || file_ == nullptr) {
      return FileError();
    }
  }
  SortByKey(&held_);
  Run& run = runs_.emplace_back();
  for (int next = 0; next < held_.records_size();) {
    kv::v1::RecordPage block;
    for (size_t bytes = 0; bytes < kSortedBlockBytes && next < held_.records_size(); ++next) {
      bytes += MemoryOf(held_.records(next));
      block.add_records()->Swap(held_.mutable_records(next));
    }
    const std::string text = block.SerializeAsString();
    run.blocks.push_back({.offset = ftello(file_.get()), .bytes = text.size()});
    if (std::fwrite(text.data(), 1, text.size(), file_.get()) != text.size()) {
      return FileError();
    }
  }
  held_.Clear();
  held_bytes_ = 0;
  return std::fflush(file_.get()) == 0 ? absl::OkStatus() : FileError();
}

absl::Status RecordSorter::Refill(Run* run) {
  if (run->next < run->page.records_size() || run->blocks.empty()) {
    return absl::OkStatus();
  }
  const Block block = run->blocks.front();
  run->blocks.pop_front();
  run->next = 0;
  std::string text(block.bytes, '\0');
  errno = EIO;  // a short or malformed block sets none
  const bool is_read = std::cmp_equal(
      pread(fileno(file_.get()), text.data(), text.size(), block.offset), text.size());
  return is_read && run->page.ParseFromString(text) ? absl::OkStatus() : FileError();
}

absl::Status RecordSorter::Drain(TakeRecord take) {
  SortByKey(&held_);
  runs_.emplace_back().page.Swap(&held_);
  const auto comes_later = [](const Run* one, const Run* other) {
    const int order =
        one->page.records(one->next).key().compare(other->page.records(other->next).key());
    return order != 0 ? order > 0 : one > other;
  };
  std::priority_queue<Run*, std::vector<Run*>, decltype(comes_later)> waiting(comes_later);
  const auto offer = [&](Run* run) {
    absl::Status status = Refill(run);
    if (status.ok() && run->next < run->page.records_size()) {
      waiting.push(run);
    }
    return status;
  };
  for (Run& run : runs_) {
    RETURN_IF_ERROR(offer(&run));
  }
  while (!waiting.empty()) {
    Run* const run = waiting.top();
    waiting.pop();
    kv::v1::StoredRecord record = std::move(*run->page.mutable_records(run->next++));
    RETURN_IF_ERROR(offer(run));
    if (waiting.empty() || waiting.top()->page.records(waiting.top()->next).key() != record.key()) {
      RETURN_IF_ERROR(take(std::move(record)));
    }
  }
  return absl::OkStatus();
}

}  // namespace quorate::kvctl
