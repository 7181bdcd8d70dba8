#ifndef SERVER_RUNTIME_CONNECTION_CORKS_H_
#define SERVER_RUNTIME_CONNECTION_CORKS_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "common/mutex.h"

namespace quorate {

// Packs a thread's consecutive responses into shared packets. gRPC writes each response at once,
// and a packet costs both sides about as much as serving a read. So from a connection's second
// response in a Burst, its socket is corked (TCP_CORK) until the burst ends or kCorkedAnswersMax
// responses are waiting. A single response is never delayed.
//
// gRPC owns the descriptors, and reveals neither a call's descriptor nor when it closes one. The
// lookup by client port may thus find the wrong socket, or none. That only loses the gain, because
// every corked descriptor is uncorked within the same burst.
//
// Owned by the port's acceptor. Thread-safe.
class ConnectionCorks {
 public:
  // Enough to share the cost; few enough that a client works on some while others are served.
  static constexpr size_t kCorkedAnswersMax = 16;

  // Registers a newly accepted connection.
  void Add(int descriptor) ABSL_LOCKS_EXCLUDED(mutex_);
  // Call before responding to the client whose address ends in ":PORT". The current burst must not
  // block, since it holds back all writes to the connection. Does nothing outside a burst.
  void BeforeAnswer(std::string_view address) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  Mutex mutex_;
  // The latest connection from each client port. Never cleared, since ports are limited.
  absl::flat_hash_map<uint16_t, int> descriptors_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_CONNECTION_CORKS_H_
