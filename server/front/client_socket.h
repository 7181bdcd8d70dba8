#ifndef SERVER_FRONT_CLIENT_SOCKET_H_
#define SERVER_FRONT_CLIENT_SOCKET_H_

#include <sys/types.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace quorate {

class LocalAccounts;
class NodeTls;
class TlsSocket;
struct Credentials;

// An accepted socket of an HTTP or Redis port. It speaks TLS if the client's first byte does.
// No method blocks, and one thread uses it at a time.
class ClientSocket {
 public:
  // It owns `descriptor`, which must be non-blocking. `protocol` names the client in logs, and
  // `option` names the port in metrics. `tls` outlives it, and null means plaintext. Null
  // `accounts` admit every account.
  ClientSocket(int descriptor, const char* protocol, const char* option, NodeTls* tls,
               const LocalAccounts* accounts);
  ~ClientSocket();
  ClientSocket(const ClientSocket&) = delete;
  ClientSocket& operator=(const ClientSocket&) = delete;

  // These work like their namesakes in TlsSocket.
  [[nodiscard]] ssize_t Receive(char* into, size_t bytes_max);
  [[nodiscard]] ssize_t Send(std::string_view bytes);
  // Half-closes the connection. Later input is not decrypted, so the caller must discard it.
  void EndSending();
  // Gives up the output that the client has not taken, which the kernel would otherwise keep after
  // the close. The client sees a reset.
  void AbandonOutput();

  // These two are valid once Receive has returned data.
  [[nodiscard]] Credentials credentials() const;
  // Returns true if the connection is plaintext although the node requires TLS.
  [[nodiscard]] bool LacksTls() const;

  [[nodiscard]] bool sending_ended() const { return sending_ended_; }
  [[nodiscard]] bool output_abandoned() const { return output_abandoned_; }
  [[nodiscard]] int descriptor() const { return descriptor_; }

 private:
  const int descriptor_;
  const std::string peer_;
  const bool is_other_account_;
  const char* const option_;
  NodeTls* const node_tls_;
  bool knows_kind_;                 // TLS or plaintext has been detected
  std::unique_ptr<TlsSocket> tls_;  // null: plaintext
  bool sending_ended_ = false;
  bool output_abandoned_ = false;
};

}  // namespace quorate

#endif  // SERVER_FRONT_CLIENT_SOCKET_H_
