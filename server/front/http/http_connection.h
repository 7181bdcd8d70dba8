#ifndef SERVER_FRONT_HTTP_HTTP_CONNECTION_H_
#define SERVER_FRONT_HTTP_HTTP_CONNECTION_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "server/front/client_socket.h"
#include "server/runtime/runtime.h"

namespace internal::v1 {
class Caller;
}  // namespace internal::v1

namespace quorate {

struct HttpHead;

// How often a blocked thread checks whether it should keep waiting.
inline constexpr Duration kHttpPollInterval = std::chrono::milliseconds(100);

// A client may lag `behind_max` behind the rate `bytes_per_second`. With a timeout per wait, a
// client that trickles bytes could hold its thread for ever.
struct HttpTimeouts {
  Duration behind_max;  // zero stops all reading, even of data that has arrived
  size_t bytes_per_second;
};

struct HttpPort {
  // The kvd flag, without dashes, that names the port in errors and metrics.
  const char* option = "";
  // Must outlive the port. Null means plaintext.
  NodeTls* tls = nullptr;
  // Outlives the port. Other accounts need a credential. Null admits every account.
  const LocalAccounts* accounts = nullptr;
};

// Buffered I/O with timeouts on one HTTP connection. It closes its descriptor. HttpConnections owns
// it, and one thread uses it at a time.
class HttpConnection {
 public:
  // `descriptor` must be non-blocking. `timeouts` is called repeatedly during a wait.
  HttpConnection(int descriptor, const Clock* clock, std::function<HttpTimeouts()> timeouts,
                 HttpPort port = {});

  // These are used between requests, and never block.
  enum class Arrival : uint8_t { kNothingYet, kHead, kEnd };
  // Returns kHead once the request head is complete or exceeds the size limit.
  [[nodiscard]] Arrival Receive();
  [[nodiscard]] std::string TakeHead();
  // Half-closes the connection, and discards input until the client closes. A full close would
  // reset a client that is still sending a body, and it would never see the error.
  void EndSending() { socket_.EndSending(); }

  // These block, during a request. They return 0 or false if the client is gone or too slow.
  [[nodiscard]] size_t Read(char* into, size_t bytes_max);
  // Pushes back the last `bytes` of the previous Read.
  void Unread(size_t bytes) { taken_ -= bytes; }
  // A small write stays buffered until the next Write or Flush.
  [[nodiscard]] bool Write(std::string_view bytes);
  [[nodiscard]] bool Flush();

  // Returns true if the client has closed at least its sending side.
  [[nodiscard]] bool ClientIsGone() const;
  [[nodiscard]] bool LacksTls() const { return socket_.LacksTls(); }
  // Returns the caller of this request, never null.
  [[nodiscard]] std::shared_ptr<const internal::v1::Caller> CallerWith(
      const HttpHead& head, std::string_view region = {}) const;
  // Returns the time at which the head was complete.
  [[nodiscard]] MonotonicTime arrived() const { return arrived_; }
  [[nodiscard]] const Clock& clock() const { return *clock_; }
  [[nodiscard]] int descriptor() const { return socket_.descriptor(); }

 private:
  // Returns false at the end of the input.
  bool Fill();
  bool FindHead();
  bool Send(std::string_view bytes);
  bool Await(int16_t events);
  void Credit(size_t bytes);

  ClientSocket socket_;  // its output is abandoned once a write has failed
  const Clock* const clock_;
  const std::function<HttpTimeouts()> timeouts_;
  std::string received_;
  size_t taken_ = 0;       // bytes of received_ that were consumed
  size_t searched_ = 0;    // bytes of received_ searched for the end of a head
  size_t head_bytes_ = 0;  // size of the head at the start of received_
  std::string unsent_;
  MonotonicTime arrived_{};
  Duration behind_{};
};

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_CONNECTION_H_
