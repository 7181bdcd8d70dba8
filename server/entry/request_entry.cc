#include "server/entry/request_entry.h"

#include <utility>

#include "proto/error_detail.h"
#include "server/entry/admission_metrics.h"
#include "server/runtime/log.h"

namespace quorate {

RequestEntry::RequestEntry(RequestEntryOptions options, const Clock* clock)
    : options_(std::move(options)),
      clock_(clock),
      admission_(options_.limits),
      metrics_(options_.observe),
      collectors_(AddAdmissionMetrics(registry(), &admission_)) {}

void RequestEntry::CountRefusal(RequestMethodMetrics* method, const std::string& peer,
                                const absl::Status& why) const {
  RequestObservation observation;
  observation.Begin(method, nullptr, clock_->Now());
  observation.End(why, *clock_, [&] { return RequestDescription{.peer = peer}; });
}

bool RequestEntry::Tick() {
  constexpr Duration kDropCachesInterval = std::chrono::seconds(3);
  const MonotonicTime now = clock_->Now();
  const MemoryLevel before = admission_.memory_level();
  admission_.Tick(now, options_.memory_bytes ? options_.memory_bytes() : 0);
  const MemoryLevel level = admission_.memory_level();
  if (level != before) {
    LogWarning("admission/memory", {{"level", MemoryLevelName(level)},
                                    {"used_bytes", admission_.memory_bytes()},
                                    {"limit_bytes", admission_.limits().memory_bytes_max}});
  }
  if (level != MemoryLevel::kNormal && options_.drop_caches &&
      now - caches_dropped_ >= kDropCachesInterval) {
    caches_dropped_ = now;
    options_.drop_caches(admission_.IsPressureLasting(now));
  }
  // Large requests, even refused ones, can leave a hundred MiB of freed memory in a second.
  if (level != MemoryLevel::kNormal && options_.return_memory) {
    options_.return_memory();
  }
  const uint64_t seen_before = std::exchange(requests_seen_, admission_.taken_total());
  return level != MemoryLevel::kNormal || requests_seen_ != seen_before ||
         admission_.requests() != 0;
}

absl::Status NodeStoppingError(bool maybe_done) {
  return MakeError(kv::v1::REASON_SHUTTING_DOWN,
                   maybe_done ? kv::v1::OUTCOME_UNKNOWN : kv::v1::OUTCOME_NOT_DONE,
                   "the node is stopping and did not finish this request");
}

}  // namespace quorate
