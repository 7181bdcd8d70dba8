// Finds out why no connection to a node comes about. gRPC says only that none did.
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

// A probe connects by itself and looks at what the node shows: whether it speaks TLS, its
// certificate, whom it trusts. It sends no request, and nothing is decided by it: what it finds is
// a sentence for people.
//
// Owned by a transport. Any thread; probes run one at a time on a thread of its own, which begins
// with the first. The destructor breaks them off.
class ConnectionProbes {
 public:
  // What connections are made with just now; asked on that thread. Null: they are plaintext.
  using Source = std::function<absl::StatusOr<TlsMaterial>()>;

  struct Finding {
    // Empty: nothing that has to do with TLS; nobody listens there, say.
    std::string cause{};
    // No probe has ended yet.
    bool is_pending = false;
  };

  // `clock` outlives it.
  ConnectionProbes(const Clock* clock, Source source);
  ~ConnectionProbes();

  // For whoever has just failed to connect: what was found lately. Sees to it that there is a
  // probe every few seconds, and never waits.
  [[nodiscard]] Finding Ask(const std::string& address) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Known {
    std::string cause{};
    MonotonicTime probed{};  // when the last one ended; none: none has
    bool is_under_way = false;
  };

  void Run(const std::string& address) ABSL_LOCKS_EXCLUDED(mutex_);

  const Clock* const clock_;
  const Source source_;
  std::atomic<bool> stopping_{false};
  Mutex mutex_;
  std::map<std::string, Known> known_ ABSL_GUARDED_BY(mutex_);
  // Made under the lock. Last, so that its thread ends before the rest.
  std::unique_ptr<EventLoop> loop_;
};

}  // namespace quorate

#endif  // COMMON_TLS_CONNECTION_PROBES_H_
