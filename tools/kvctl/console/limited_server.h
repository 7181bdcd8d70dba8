#ifndef TOOLS_KVCTL_CONSOLE_LIMITED_SERVER_H_
#define TOOLS_KVCTL_CONSOLE_LIMITED_SERVER_H_

#include <httplib.h>

#include <cstddef>
#include <memory>

namespace quorate::kvctl {

// Returns an HTTP server that reads one request of at most `bytes_max` from each connection. The
// library alone limits neither the headers nor a body of undeclared length.
[[nodiscard]] std::unique_ptr<httplib::Server> NewLimitedServer(size_t bytes_max);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CONSOLE_LIMITED_SERVER_H_
