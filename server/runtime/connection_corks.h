// Lets the answers that one thread gives in a row share packets.
#ifndef SERVER_RUNTIME_CONNECTION_CORKS_H_
#define SERVER_RUNTIME_CONNECTION_CORKS_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "common/mutex.h"

namespace quorate {

// gRPC writes each answer to its socket at once, and each packet costs both sides about as much as
// serving a read. So from a connection's second answer in a Burst on, the kernel is told to gather
// them (TCP_CORK), until the burst ends or kAnswersTogether have gathered. A lone answer is never
// held.
//
// gRPC owns the descriptors, and tells neither which one a call came by nor when it closes one.
// They are looked up by the client's port, so the answer may be another socket, or none. That costs
// the gain and nothing else: each descriptor that is corked is uncorked within the same burst.
//
// Owned by the port's acceptor. Any thread.
class ConnectionCorks {
 public:
  // Enough to share the cost; few enough that a client works on some while others are served.
  static constexpr size_t kAnswersTogether = 16;

  // A connection that was just accepted.
  void Add(int descriptor) ABSL_LOCKS_EXCLUDED(mutex_);
  // The calling thread is about to answer the client whose address ends in ":PORT". Only within a
  // burst that never waits, since all that is written to the connection is held meanwhile. Does
  // nothing outside a burst.
  void BeforeAnswer(std::string_view address) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  Mutex mutex_;
  // Of the last connection from each port; never cleared, since there are only so many ports.
  absl::flat_hash_map<uint16_t, int> descriptors_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_CONNECTION_CORKS_H_
