#include "server/storage/log_sizes.h"

#include <algorithm>

namespace quorate {
namespace {

constexpr uint64_t kRunBytes = 64 << 10;

}  // namespace

uint64_t LogSizes::Run::Share(uint64_t entries) const {
  return static_cast<uint64_t>(static_cast<double>(bytes) * static_cast<double>(entries) /
                               static_cast<double>(count()));
}

void LogSizes::Append(raft::LogIndex index, uint64_t bytes) {
  const uint64_t end_offset = (runs_.empty() ? 0 : runs_.back().end_offset) + bytes;
  if (runs_.empty() || runs_.back().bytes + bytes > kRunBytes) {
    runs_.push_back({.first = index, .last = index, .bytes = bytes, .end_offset = end_offset});
    return;
  }
  runs_.back().last = index;
  runs_.back().bytes += bytes;
  runs_.back().end_offset = end_offset;
}

void LogSizes::CutFrom(raft::LogIndex first) {
  while (!runs_.empty() && runs_.back().first >= first) {
    runs_.pop_back();
  }
  if (runs_.empty() || runs_.back().last < first) {
    return;
  }
  Run& run = runs_.back();
  const uint64_t gone = run.Share(run.last.value() - first.value() + 1);
  run.last = first.Previous();
  run.bytes -= gone;
  run.end_offset -= gone;
}

void LogSizes::DropTo(raft::LogIndex last) {
  while (!runs_.empty() && runs_.front().last <= last) {
    runs_.pop_front();
  }
  if (runs_.empty() || runs_.front().first > last) {
    return;
  }
  Run& run = runs_.front();
  const uint64_t gone = run.Share(last.value() - run.first.value() + 1);
  run.first = last.Next();
  run.bytes -= gone;
}

void LogSizes::Clear() { runs_.clear(); }

raft::LogIndex LogSizes::LastThatFits(raft::LogIndex first, uint64_t bytes) const {
  auto run =
      std::upper_bound(runs_.begin(), runs_.end(), first,
                       [](raft::LogIndex index, const Run& other) { return index < other.first; });
  if (run == runs_.begin()) {
    return first;
  }
  --run;
  uint64_t sum = run->Share(run->last.value() - first.value() + 1);
  raft::LogIndex last = run->last;
  for (++run; run != runs_.end() && sum < bytes; ++run) {
    if (run->count() == 1 && sum + run->bytes > bytes) {
      break;
    }
    sum += run->bytes;
    last = run->last;
  }
  return last;
}

uint64_t LogSizes::BytesAfter(raft::LogIndex index) const {
  const auto run = std::ranges::upper_bound(runs_, index, {}, &Run::last);
  if (run == runs_.end()) {
    return 0;
  }
  return runs_.back().end_offset - run->end_offset +
         run->Share(std::min(run->count(), run->last.value() - index.value()));
}

raft::LogIndex LogSizes::LastBefore(uint64_t bytes) const {
  uint64_t kept = 0;
  for (auto run = runs_.rbegin(); run != runs_.rend(); ++run) {
    kept += run->bytes;
    if (kept < bytes) {
      continue;
    }
    const auto spare = static_cast<double>(kept - bytes) / static_cast<double>(run->bytes);
    const auto entries = static_cast<uint64_t>(spare * static_cast<double>(run->count()));
    return raft::LogIndex(run->first.Previous().value() + entries);
  }
  return raft::LogIndex();
}

}  // namespace quorate
