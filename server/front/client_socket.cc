#include "server/front/client_socket.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>

#include "common/address.h"
#include "common/local_accounts.h"
#include "server/front/credentials.h"
#include "server/runtime/tls/node_tls.h"

namespace quorate {
namespace {

// Returns "protocol:host:port".
std::string PeerName(const char* protocol, int descriptor) {
  const std::string address = AddressOfOtherEnd(descriptor);
  return address.empty() ? std::string(protocol) : fmt::format("{}:{}", protocol, address);
}

}  // namespace

ClientSocket::ClientSocket(int descriptor, const char* protocol, const char* option, NodeTls* tls,
                           const LocalAccounts* accounts)
    : descriptor_(descriptor),
      peer_(PeerName(protocol, descriptor)),
      is_other_account_(accounts != nullptr && !accounts->Admits(descriptor)),
      option_(option),
      node_tls_(tls),
      knows_kind_(ModeOf(tls) == TlsMode::kOff) {
  // The timeout inherited from the listener would drop a client that only pauses its reading.
  const int none = 0;
  setsockopt(descriptor_, IPPROTO_TCP, TCP_USER_TIMEOUT, &none, sizeof(none));
}

ClientSocket::~ClientSocket() { close(descriptor_); }

ssize_t ClientSocket::Receive(char* into, size_t bytes_max) {
  if (!knows_kind_) {
    const Opening opening = OpeningOf(descriptor_);
    if (opening == Opening::kNothingYet || opening == Opening::kEnded) {
      errno = EAGAIN;
      return opening == Opening::kEnded ? 0 : -1;
    }
    knows_kind_ = true;
    node_tls_->Count(option_, opening);
    if (opening == Opening::kTls) {
      tls_ = std::make_unique<TlsSocket>(node_tls_->keys()->serving, descriptor_);
    }
  }
  return tls_ && !sending_ended_ ? tls_->Receive(into, bytes_max)
                                 : recv(descriptor_, into, bytes_max, 0);
}

ssize_t ClientSocket::Send(std::string_view bytes) {
  return tls_ ? tls_->Send(bytes) : send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
}

void ClientSocket::EndSending() {
  sending_ended_ = true;
  if (tls_ && !output_abandoned_) {
    tls_->SendCloseNotify();
  }
  shutdown(descriptor_, SHUT_WR);
}

void ClientSocket::AbandonOutput() {
  output_abandoned_ = true;
  const linger reset{.l_onoff = 1, .l_linger = 0};
  setsockopt(descriptor_, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
}

Credentials ClientSocket::credentials() const {
  return {.address = peer_,
          .has_tls = tls_ != nullptr,
          .certificate_name = tls_ == nullptr ? "" : tls_->ClientName(),
          .is_other_account = is_other_account_};
}

bool ClientSocket::LacksTls() const {
  return tls_ == nullptr && ModeOf(node_tls_) == TlsMode::kRequire;
}

}  // namespace quorate
