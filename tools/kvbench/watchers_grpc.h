#ifndef TOOLS_KVBENCH_WATCHERS_GRPC_H_
#define TOOLS_KVBENCH_WATCHERS_GRPC_H_

#include <memory>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/kvbench/event_times.h"
#include "tools/kvbench/measurements.h"
#include "tools/kvbench/options.h"

namespace quorate::kvbench {

// Runs Options.watchers watches with from_now, through one Client. Events arrive on the library's
// threads. Call the methods from the driver's thread.
class Watchers {
 public:
  // Returns when all have begun.
  static absl::StatusOr<std::unique_ptr<Watchers>> Open(const Options& options);
  ~Watchers();
  Watchers(const Watchers&) = delete;
  Watchers& operator=(const Watchers&) = delete;

  void Acknowledged(std::string_view version, EventTimes::TimePoint at);
  // Clears the event counts, but keeps the counts of resets and failed watches.
  void BeginCounting();
  [[nodiscard]] WatchMeasurements measured() const;

 private:
  struct Tally;
  struct Parts;

  Watchers();

  const std::shared_ptr<Tally> tally_;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_WATCHERS_GRPC_H_
