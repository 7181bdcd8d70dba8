#ifndef COMMON_TLS_CONNECTION_PROBES_H_
#define COMMON_TLS_CONNECTION_PROBES_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/executor.h"
#include "common/mutex.h"
#include "common/tls/tls_material.h"

namespace quorate {

class EventLoop;

// Diagnoses failed connections to nodes, since gRPC gives no cause. A probe opens its own
// connection and checks whether the node speaks TLS, its certificate, and the CAs that it trusts.
// It sends no request, and its result is used only in messages.
//
// Owned by a transport, and thread-safe. Probes run one at a time on a thread that starts with the
// first probe. The destructor aborts them.
class ConnectionProbes {
 public:
  // Returns the TLS material in use. Called on the probe thread. Null means plaintext.
  using Source = std::function<absl::StatusOr<TlsMaterial>()>;

  struct Finding {
    // Empty if the failure is unrelated to TLS, for example if nothing listens at the address.
    std::string cause{};
    // No probe has ended yet.
    bool is_pending = false;
  };

  // `clock` outlives it.
  ConnectionProbes(const Clock* clock, Source source);
  ~ConnectionProbes();

  // Call after a failed connection attempt. Returns the latest finding without blocking, and starts
  // a new probe every few seconds.
  [[nodiscard]] Finding Ask(const std::string& address) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Known {
    std::string cause{};
    MonotonicTime probed{};  // when the last probe ended; zero if none has
    bool is_under_way = false;
  };

  void Run(const std::string& address) ABSL_LOCKS_EXCLUDED(mutex_);

  const Clock* const clock_;
  const Source source_;
  std::atomic<bool> stopping_{false};
  Mutex mutex_;
  std::map<std::string, Known> known_ ABSL_GUARDED_BY(mutex_);
  // Created under the lock. Declared last, so that its thread stops before other members go.
  std::unique_ptr<EventLoop> loop_;
};

}  // namespace quorate

#endif  // COMMON_TLS_CONNECTION_PROBES_H_
