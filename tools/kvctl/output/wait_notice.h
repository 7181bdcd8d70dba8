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

// Reports on standard error what a command waits for: after a second, then at most every two, and
// every thirty if nothing changed. It is silent with JSON, where programs expect only errors there.
class WaitNotice {
 public:
  explicit WaitNotice(const Context& context) : context_(context) {}

  // `what` is called only when it is time to say something.
  void Report(const std::function<std::string()>& what);

 private:
  using SteadyClock = std::chrono::steady_clock;

  const Context& context_;
  SteadyClock::time_point next_ = SteadyClock::now() + std::chrono::seconds(1);
  SteadyClock::time_point again_{};
  std::string reported_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_WAIT_NOTICE_H_
