#ifndef COMMON_LOCAL_ACCOUNTS_H_
#define COMMON_LOCAL_ACCOUNTS_H_

#include <sys/types.h>

#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "common/mutex.h"

namespace quorate {

// The accounts of this machine that may use a loopback port without a credential: the process's
// own, root, and those that it was given. It asks the kernel who owns the other end of a TCP
// connection (sock_diag(7)), which takes microseconds and never waits.
//
// It outlives the ports that use it, and is thread-safe.
class LocalAccounts {
 public:
  // Fails if the kernel or a sandbox does not tell the owners of sockets.
  static absl::StatusOr<std::unique_ptr<LocalAccounts>> Open(std::vector<uid_t> others);
  ~LocalAccounts();
  LocalAccounts(const LocalAccounts&) = delete;
  LocalAccounts& operator=(const LocalAccounts&) = delete;

  // `descriptor` is an accepted connection. Returns false too if the owner cannot be told: the
  // other end is closed already, or in another network namespace.
  [[nodiscard]] bool Admits(int descriptor) const;

 private:
  explicit LocalAccounts(std::vector<uid_t> admitted);
  [[nodiscard]] std::optional<uid_t> OwnerOfOtherEnd(int descriptor) const
      ABSL_LOCKS_EXCLUDED(mutex_);

  const std::vector<uid_t> admitted_;
  const int kernel_;     // a netlink socket
  mutable Mutex mutex_;  // keeps a question to the kernel and its answer together
};

}  // namespace quorate

#endif  // COMMON_LOCAL_ACCOUNTS_H_
