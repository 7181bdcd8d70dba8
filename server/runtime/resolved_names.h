#ifndef SERVER_RUNTIME_RESOLVED_NAMES_H_
#define SERVER_RUNTIME_RESOLVED_NAMES_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/runtime/runtime.h"

namespace quorate {

// A DNS cache for host names that may stand for several nodes. It resolves in the background, and
// refreshes an entry that is read after a second or more. A lookup cannot be cancelled, so its
// thread may outlive this object. Each name has at most one lookup running.
//
// Owned by the peer transport. Thread-safe.
class ResolvedNames {
 public:
  // Returns the numeric hosts of a name in one address family, AF_INET or AF_INET6. May block.
  using Lookup = std::function<std::vector<std::string>(const std::string& host, int family)>;

  // `clock` outlives it. Without `lookup` it asks the system's resolver.
  explicit ResolvedNames(const Clock* clock, Lookup lookup = nullptr);

  // See PeerNetwork::AddressesOf. A name with one IPv4 and one IPv6 address counts as one node.
  [[nodiscard]] std::optional<std::vector<std::string>> AddressesOf(const std::string& address);

 private:
  struct Shared;

  const Clock* const clock_;
  const std::shared_ptr<Shared> shared_;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_RESOLVED_NAMES_H_
