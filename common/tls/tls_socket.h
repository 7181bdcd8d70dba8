// TLS over a descriptor, where gRPC does not speak it for us.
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

// What the first byte of a connection tells; it is left to be read. Does not wait.
[[nodiscard]] Opening OpeningOf(int descriptor);

using TlsContext = std::shared_ptr<SSL_CTX>;

// For HTTP. Asks its clients for a certificate, and takes none or one of the authorities.
[[nodiscard]] absl::StatusOr<TlsContext> ServingContext(const TlsMaterial& material);
// Asks for gRPC and **believes anybody**: to see what a server shows, never to tell it something.
[[nodiscard]] absl::StatusOr<TlsContext> ProbingContext();

// One connection, on the side that its context is made for. Used by one thread at a time. Nothing
// waits, and nothing raises SIGPIPE.
class TlsSocket {
 public:
  // What Receive has to have room for, so that nothing is left inside where no poll sees it.
  static constexpr size_t kRecordBytesMax = size_t{16} << 10;

  // `descriptor` does not block, and stays the caller's.
  TlsSocket(const TlsContext& context, int descriptor);
  ~TlsSocket();
  TlsSocket(const TlsSocket&) = delete;
  TlsSocket& operator=(const TlsSocket&) = delete;

  // As recv and send, errno too; either goes on with the handshake first. After EAGAIN, Send is
  // called with the same bytes.
  ssize_t Receive(char* into, size_t bytes_max);
  ssize_t Send(std::string_view bytes);
  // Tells the other side, if there is room, that nothing was cut off.
  void SayEnd();

  // In the certificate that a client has shown, as HolderName; empty: it has shown none.
  [[nodiscard]] std::string ClientName() const;

  // What a server has shown, however the handshake ended; and the names of those it trusts.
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
