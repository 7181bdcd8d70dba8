// The watchers of a run, by the client library.
#ifndef TOOLS_KVBENCH_WATCHERS_GRPC_H_
#define TOOLS_KVBENCH_WATCHERS_GRPC_H_

#include <memory>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/kvbench/event_times.h"
#include "tools/kvbench/figures.h"
#include "tools/kvbench/options.h"

namespace quorate::kvbench {

// Options.watchers watches from now on, all of one client. Events come on the library's threads;
// the methods are for the driver's.
class Watchers {
 public:
  // Returns when all have begun.
  static absl::StatusOr<std::unique_ptr<Watchers>> Open(const Options& options);
  ~Watchers();
  Watchers(const Watchers&) = delete;
  Watchers& operator=(const Watchers&) = delete;

  void Acknowledged(std::string_view version, EventTimes::TimePoint at);
  // Forgets the events that were counted. Resets and watches that ended stay.
  void BeginCounting();
  [[nodiscard]] WatchFigures figures() const;

 private:
  struct Tally;
  struct Parts;

  Watchers();

  const std::shared_ptr<Tally> tally_;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_WATCHERS_GRPC_H_
