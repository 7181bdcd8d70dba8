#include "server/redis/execution/large_reads.h"

#include <algorithm>
#include <utility>

#include "server/redis/execution/snapshot_records.h"
#include "server/runtime/process_memory.h"

namespace quorate::redis {
namespace {

constexpr size_t kLargeReadsMax = 4;

size_t LargeReadsFor(size_t memory_bytes_max) {
  // A reply is copied as it grows, and again on its way to the client.
  const size_t each = HeldBytesMaxFor(memory_bytes_max) + 3 * kReplyBytesMax;
  return memory_bytes_max == 0 ? kLargeReadsMax
                               : std::clamp<size_t>(memory_bytes_max / 4 / each, 1, kLargeReadsMax);
}

}  // namespace

LargeReads::LargeReads(const ExecutionParts* parts)
    : parts_(*parts), running_max_(LargeReadsFor(parts->memory_bytes_max)) {}

void LargeReads::Post(GroupId group, Task read) {
  {
    const MutexLock lock(&mutex_);
    if (is_closed_) {
      return;
    }
    waiting_.push_back({group, std::move(read)});
  }
  StartNext(/*ended=*/0);
}

void LargeReads::StartNext(size_t ended) {
  Waiting next;
  {
    const MutexLock lock(&mutex_);
    running_ -= ended;
    if (waiting_.empty() || running_ >= running_max_) {
      return;
    }
    ++running_;
    next = std::move(waiting_.front());
    waiting_.pop_front();
  }
  parts_.host->PostRead(next.group, /*slow=*/true, [this, read = std::move(next.read)]() mutable {
    read();
    // The allocator keeps freed memory for the same thread, and the next read may run on another.
    if (running_max_ == 1) {
      ReturnFreeMemory();
    }
    StartNext(/*ended=*/1);
  });
}

void LargeReads::Close() {
  std::deque<Waiting> dropped;
  const MutexLock lock(&mutex_);
  is_closed_ = true;
  dropped.swap(waiting_);
}

}  // namespace quorate::redis
