#include "tools/kvctl/output/retry_notice.h"

#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

// A pipe that is full would hold the request up, and one without a reader end it by SIGPIPE.
bool IsStandardErrorRead() {
  pollfd error{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  return poll(&error, 1, 0) == 1 && error.revents == POLLOUT;
}

}  // namespace

std::function<void(const client::Retry&)> RetryNotice(std::function<void(std::string_view)> say) {
  using std::chrono::seconds;
  const auto next = std::make_shared<std::atomic<std::chrono::steady_clock::time_point>>();
  return [say = std::move(say), next](const client::Retry& retry) {
    const std::string cause = Printable(std::string(retry.cause.message()));
    // By then the client's probe has found a better cause, if there is one.
    const bool is_prompt = IsNeverSent(retry.cause) && isatty(STDERR_FILENO) != 0;
    const bool matters = retry.spent >= std::chrono::milliseconds(is_prompt ? 200 : 1000);
    const auto now = std::chrono::steady_clock::now();
    auto due = next->load();
    if (matters && retry.left >= seconds(1) && now >= due && IsStandardErrorRead() &&
        next->compare_exchange_strong(due, now + seconds(10))) {
      say(fmt::format("{} (trying for {} s more)", cause,
                      std::chrono::round<seconds>(retry.left).count()));
    }
  };
}

}  // namespace quorate::kvctl
