#ifndef TOOLS_KVCTL_OUTPUT_RETRY_NOTICE_H_
#define TOOLS_KVCTL_OUTPUT_RETRY_NOTICE_H_

#include <functional>
#include <string_view>

#include "quorate/options.h"

namespace quorate::kvctl {

// Returns a ClientOptions::on_retry that reports the cause of retries after a second, then every
// ten. On a terminal, a refused connection is reported sooner. `say` may run on any thread.
[[nodiscard]] std::function<void(const client::Retry&)> RetryNotice(
    std::function<void(std::string_view)> say);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_RETRY_NOTICE_H_
