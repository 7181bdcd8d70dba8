#include "server/service/read_ahead.h"

#include <algorithm>

namespace quorate {

ReadAhead::Next ReadAhead::NextAction() const {
  if (full_) {
    return Next::kFull;
  }
  if (bytes() + expected_ <= bytes_max_) {
    return Next::kRead;
  }
  if (inflight_ > 0) {
    return Next::kWait;
  }
  return held_ >= bytes_max_ / 2 ? Next::kFull : Next::kRead;
}

bool ReadAhead::End(size_t bytes) {
  --inflight_;
  expected_ = std::max(bytes, expected_ / 2);
  // An absent key fits even behind a first value that is larger than the whole answer.
  if (bytes != 0 && held_ != 0 && held_ + bytes > bytes_max_) {
    full_ = true;
    return false;
  }
  held_ += bytes;
  return true;
}

size_t ValueSizes::Expected(uint64_t keyspace_id) {
  const MutexLock lock(&mutex_);
  const auto found = expected_.find(keyspace_id);
  return found == expected_.end() ? kExpectedFirst : found->second;
}

void ValueSizes::Note(uint64_t keyspace_id, size_t expected) {
  const MutexLock lock(&mutex_);
  if (expected_.size() >= kKeyspacesMax && !expected_.contains(keyspace_id)) {
    expected_.clear();
  }
  expected_[keyspace_id] = expected;
}

}  // namespace quorate
