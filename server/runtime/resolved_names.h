// Host names that stand for several nodes.
#ifndef SERVER_RUNTIME_RESOLVED_NAMES_H_
#define SERVER_RUNTIME_RESOLVED_NAMES_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/runtime/runtime.h"

namespace quorate {

// Resolves names in the background, and again when they are asked for after a second. A lookup
// cannot be cancelled, so it runs on a thread that may outlive this object; a name has one at a
// time.
//
// Owned by the transport between nodes. Any thread.
class ResolvedNames {
 public:
  // Returns the numeric hosts of a name in one address family, AF_INET or AF_INET6. May block.
  using Lookup = std::function<std::vector<std::string>(const std::string& host, int family)>;

  // `clock` outlives it. Without `lookup` it asks the system's resolver.
  explicit ResolvedNames(const Clock* clock, Lookup lookup = nullptr);

  // As PeerNetwork::AddressesOf. One address of each family is one node.
  [[nodiscard]] std::optional<std::vector<std::string>> AddressesOf(const std::string& address);

 private:
  struct Shared;

  const Clock* const clock_;
  const std::shared_ptr<Shared> shared_;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_RESOLVED_NAMES_H_
