// TLS on a plain socket, for connections that do not go through gRPC.
#ifndef COMMON_TLS_TLS_SOCKET_H_
#define COMMON_TLS_TLS_SOCKET_H_

#include <openssl/types.h>
#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/tls/tls_material.h"

namespace quorate {

enum class Opening : uint8_t { kNothingYet, kTls, kPlaintext, kEnded };

// Classifies a connection by peeking at its first byte. Does not block.
[[nodiscard]] Opening OpeningOf(int descriptor);

using TlsContext = std::shared_ptr<SSL_CTX>;

// Returns a context for the HTTP port. A client certificate is optional, but must be trusted.
[[nodiscard]] absl::StatusOr<TlsContext> ServingContext(const TlsMaterial& material);
// Returns a context that offers HTTP/2 and **trusts any server**. Use it only to inspect a server,
// never to send data.
[[nodiscard]] absl::StatusOr<TlsContext> ProbingContext();

// One TLS connection, as client or server according to its context. Not thread-safe. No method
// blocks or raises SIGPIPE.
class TlsSocket {
 public:
  // Receive needs a buffer of this size, or data could stay inside OpenSSL, unseen by poll.
  static constexpr size_t kRecordBytesMax = size_t{16} << 10;

  // `descriptor` must be non-blocking. The caller keeps ownership.
  TlsSocket(const TlsContext& context, int descriptor);
  ~TlsSocket();
  TlsSocket(const TlsSocket&) = delete;
  TlsSocket& operator=(const TlsSocket&) = delete;

  // These work like recv and send, including errno, and first advance the handshake. After EAGAIN,
  // call Send again with the same bytes.
  ssize_t Receive(char* into, size_t bytes_max);
  ssize_t Send(std::string_view bytes);
  // Tells the peer that the stream was not truncated, if the socket buffer has space.
  void SendCloseNotify();

  // Returns the HolderName of the client's certificate; empty if it presented none.
  [[nodiscard]] std::string ClientName() const;

  // These return the server's chain and the names of its trusted CAs, even if the handshake failed.
  [[nodiscard]] Certificates ServerChain() const;
  [[nodiscard]] std::vector<std::string> ServerAuthorities() const;

 private:
  ssize_t Outcome(int result);

  int descriptor_;  // ssl_ points at it
  SSL* const ssl_;
  bool failed_ = false;
};

}  // namespace quorate

#endif  // COMMON_TLS_TLS_SOCKET_H_
