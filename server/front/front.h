#ifndef SERVER_FRONT_FRONT_H_
#define SERVER_FRONT_FRONT_H_

#include "common/executor.h"

namespace quorate {

// A port that translates one protocol into IncomingRequests (server/entry/incoming_request.h).
//
// main() owns it. To shut down, call Drain, stop the services (which completes all replies), and
// then destroy the front, which waits for those replies.
class Front {
 public:
  virtual ~Front() = default;

  [[nodiscard]] virtual int port() const = 0;
  // Sets what the protocol's health check reports, which starts as not serving. It is thread-safe.
  virtual void SetServing(bool /*serving*/) {}
  // Ends all current and future watches with SHUTTING_DOWN, without waiting for their clients. No
  // WatchStream is left when it returns.
  virtual void EndWatches() = 0;
  // Ends the watches, rejects new requests, waits up to `grace` for those in flight, and cancels
  // the rest. Call it once.
  virtual void Drain(Duration grace) = 0;
};

}  // namespace quorate

#endif  // SERVER_FRONT_FRONT_H_
