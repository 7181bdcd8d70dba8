#include "server/replication/applying/evicted_times.h"

#include <algorithm>

namespace quorate {
namespace {

// Returns whether `later` is at most kJoinsWithinUs after `earlier`.
bool IsNear(uint64_t earlier, uint64_t later) {
  return later <= earlier || later - earlier <= EvictedTimes::kJoinsWithinUs;
}

}  // namespace

EvictedTimes::EvictedTimes(const internal::v1::ReplicaMeta& meta) {
  if (meta.eviction_horizon_us() > 0) {
    spans_.push_back({.first_us = 0, .last_us = meta.eviction_horizon_us()});
  }
  for (const internal::v1::ForgottenSpan& span : meta.forgotten()) {
    spans_.push_back({.first_us = span.first_us(), .last_us = span.last_us()});
  }
}

void EvictedTimes::Store(internal::v1::ReplicaMeta* meta) const {
  meta->clear_eviction_horizon_us();
  Store(meta->mutable_forgotten());
}

void EvictedTimes::Store(
    google::protobuf::RepeatedPtrField<internal::v1::ForgottenSpan>* spans) const {
  spans->Clear();
  for (const Span& span : spans_) {
    internal::v1::ForgottenSpan* const stored = spans->Add();
    stored->set_first_us(span.first_us);
    stored->set_last_us(span.last_us);
  }
}

void EvictedTimes::Add(uint64_t first_us, uint64_t last_us) {
  // The first span that does not end too far before it.
  auto at = std::find_if(spans_.begin(), spans_.end(),
                         [&](const Span& span) { return IsNear(span.last_us, first_us); });
  if (at == spans_.end() || !IsNear(last_us, at->first_us)) {
    spans_.insert(at, {.first_us = first_us, .last_us = last_us});
    if (spans_.size() > kSpansMax) {
      spans_[1].first_us = spans_[0].first_us;
      spans_.erase(spans_.begin());
    }
    return;
  }
  at->first_us = std::min(at->first_us, first_us);
  at->last_us = std::max(at->last_us, last_us);
  for (auto next = at + 1; next != spans_.end() && IsNear(at->last_us, next->first_us);) {
    at->last_us = std::max(at->last_us, next->last_us);
    next = spans_.erase(next);
  }
}

bool EvictedTimes::Contains(uint64_t time_us) const {
  return std::any_of(spans_.begin(), spans_.end(), [&](const Span& span) {
    return span.first_us <= time_us && time_us <= span.last_us;
  });
}

}  // namespace quorate
