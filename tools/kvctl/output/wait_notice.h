// Says on standard error what a command waits for, on a terminal and into a pipe.
#ifndef TOOLS_KVCTL_OUTPUT_WAIT_NOTICE_H_
#define TOOLS_KVCTL_OUTPUT_WAIT_NOTICE_H_

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "tools/kvctl/cli/context.h"

namespace quorate::kvctl {

// How often a command with --wait polls the cluster.
inline constexpr std::chrono::milliseconds kPollInterval{300};

// Silent in the first second; then news every two seconds at most, and the same again every thirty.
// Beside JSON always silent: programs expect the error alone there.
class WaitNotice {
 public:
  explicit WaitNotice(const Context& context) : context_(context) {}

  // `what` is called only when it is time to say something.
  void Tell(const std::function<std::string()>& what);

 private:
  using SteadyClock = std::chrono::steady_clock;

  const Context& context_;
  SteadyClock::time_point next_ = SteadyClock::now() + std::chrono::seconds(1);
  SteadyClock::time_point again_{};
  std::string told_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_WAIT_NOTICE_H_
