#include "tools/kvbench/event_times.h"

namespace quorate::kvbench {

void EventTimes::Acknowledged(const Version& version, TimePoint at) {
  writes_.emplace_hint(writes_.end(), version, at);
  if (writes_.size() > writes_max_) {
    writes_.erase(writes_.begin());
    has_forgotten_ = true;
  }
}

void EventTimes::Count(const Version& version, TimePoint at, WatchMeasurements* measured) const {
  const auto write = writes_.lower_bound(version);
  const bool known = write != writes_.end() &&
                     (write->first == version || (has_forgotten_ && write == writes_.begin()));
  const bool early = !known || at < write->second;
  measured->events_early += early ? 1 : 0;
  measured->delays.Record(early ? TimePoint::duration::zero() : at - write->second);
}

}  // namespace quorate::kvbench
