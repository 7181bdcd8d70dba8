// One connection to an HTTP port: its bytes, and how long its client is waited for.
#ifndef SERVER_SERVICE_FRONT_HTTP_CONNECTION_H_
#define SERVER_SERVICE_FRONT_HTTP_CONNECTION_H_

#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "server/runtime/runtime.h"

namespace internal::v1 {
class Caller;
}  // namespace internal::v1

namespace quorate {

class NodeTls;
class TlsSocket;
struct HttpHead;

// How often a thread that waits looks whether that is still of use.
inline constexpr Duration kHttpLookInterval = std::chrono::milliseconds(100);

// A client may fall so far behind one that moves so many bytes. A bound on each single wait would
// let one that sends a byte now and then keep its thread for ever.
struct HttpTimeouts {
  Duration behind_max;  // zero: nothing more is read, not even what has come
  size_t bytes_per_second;
};

struct HttpPort {
  // Of kvd, without dashes: names the port in errors and metrics.
  const char* option = "";
  // Outlives the port. Null: plaintext.
  NodeTls* tls = nullptr;
};

// Owned by HttpConnections, and by one thread at a time. Closes its descriptor.
class HttpConnection {
 public:
  // `descriptor` does not block. `patience` is asked again and again during a wait.
  HttpConnection(int descriptor, const Clock* clock, std::function<HttpTimeouts()> patience,
                 HttpPort port = {});
  ~HttpConnection();
  HttpConnection(const HttpConnection&) = delete;
  HttpConnection& operator=(const HttpConnection&) = delete;

  // Between requests; none of these waits.
  enum class Arrival : uint8_t { kNothingYet, kHead, kEnd };
  // kHead: a whole one, or more than one may have.
  [[nodiscard]] Arrival Receive();
  [[nodiscard]] std::string TakeHead();
  // Nothing more is sent, and what comes is dropped until the client closes. To close at once would
  // reset a client that still sends a body, which then never sees why it was refused.
  void EndSending();

  // During a request; these wait for the client. 0, false: it is gone, or too slow.
  [[nodiscard]] size_t Read(char* into, size_t bytes_max);
  // The last so many bytes of the last Read come again.
  void Unread(size_t bytes) { taken_ -= bytes; }
  // Of a few bytes none leaves before the next Write or Flush.
  [[nodiscard]] bool Write(std::string_view bytes);
  [[nodiscard]] bool Flush();

  // It has closed its side at least.
  [[nodiscard]] bool ClientIsGone() const;
  // It is in plaintext, and the node requires TLS.
  [[nodiscard]] bool LacksTls() const;
  // Who asks with that head. Never null.
  [[nodiscard]] std::shared_ptr<const internal::v1::Caller> CallerWith(const HttpHead& head) const;
  // When the head was whole.
  [[nodiscard]] MonotonicTime arrived() const { return arrived_; }
  [[nodiscard]] const std::string& peer() const { return peer_; }
  [[nodiscard]] const Clock& clock() const { return *clock_; }
  [[nodiscard]] int descriptor() const { return descriptor_; }

 private:
  // False: the client sends no more.
  bool Fill();
  ssize_t ReceiveSome(char* into, size_t bytes_max);
  bool FindHead();
  bool Send(std::string_view bytes);
  bool Await(int16_t events);
  void Credit(size_t bytes);

  const int descriptor_;
  const Clock* const clock_;
  const std::function<HttpTimeouts()> patience_;
  const std::string peer_;
  const HttpPort port_;
  bool knows_kind_;                 // whether it is TLS
  std::unique_ptr<TlsSocket> tls_;  // null: plaintext
  std::string received_;
  size_t taken_ = 0;       // of received_
  size_t searched_ = 0;    // of received_, for the end of a head
  size_t head_bytes_ = 0;  // at its beginning
  std::string unsent_;
  MonotonicTime arrived_{};
  Duration behind_{};
  bool sends_ = true;
  bool broken_ = false;  // a write failed
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_CONNECTION_H_
