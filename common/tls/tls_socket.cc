#include "common/tls/tls_socket.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "common/check.h"
#include "common/tls/openssl.h"

namespace quorate {
namespace {

// The content type of a handshake's record (RFC 8446, section 5.1). HTTP begins with a letter.
constexpr char kHandshakeRecord = 0x16;

bool WouldBlock(ssize_t result) { return result < 0 && (errno == EAGAIN || errno == EINTR); }

int ReceiveForOpenSsl(BIO* bio, char* into, int size) {
  const ssize_t count =
      recv(*static_cast<int*>(BIO_get_data(bio)), into, static_cast<size_t>(size), 0);
  BIO_clear_retry_flags(bio);
  if (WouldBlock(count)) {
    BIO_set_retry_read(bio);
  }
  return static_cast<int>(count);
}

int SendForOpenSsl(BIO* bio, const char* bytes, int size) {
  const ssize_t count =
      send(*static_cast<int*>(BIO_get_data(bio)), bytes, static_cast<size_t>(size), MSG_NOSIGNAL);
  BIO_clear_retry_flags(bio);
  if (WouldBlock(count)) {
    BIO_set_retry_write(bio);
  }
  return static_cast<int>(count);
}

// OpenSSL's socket BIO writes without MSG_NOSIGNAL, so SIGPIPE could kill a client's program.
const BIO_METHOD* QuietSocketMethod() {
  static const BIO_METHOD* const kMethod = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "quiet socket");
    BIO_meth_set_read(method, ReceiveForOpenSsl);
    BIO_meth_set_write(method, SendForOpenSsl);
    using Word = decltype(BIO_ctrl(nullptr, 0, 0, nullptr));
    BIO_meth_set_ctrl(method, [](BIO*, int command, Word, void*) -> Word {
      return command == BIO_CTRL_FLUSH ? 1 : 0;
    });
    return method;
  }();
  return kMethod;
}

absl::StatusOr<TlsContext> ContextOf(const SSL_METHOD* method, const TlsMaterial& material) {
  TlsContext context(SSL_CTX_new(method), SSL_CTX_free);
  SSL_CTX* const raw = context.get();
  bool good = raw != nullptr && SSL_CTX_set_min_proto_version(raw, TLS1_2_VERSION) == 1;
  if (good && !material.chain.empty()) {
    good = SSL_CTX_use_certificate(raw, material.chain.front().x509()) == 1 &&
           SSL_CTX_use_PrivateKey(raw, material.key.get()) == 1;
  }
  for (size_t i = 1; good && i < material.chain.size(); ++i) {
    good = SSL_CTX_add1_chain_cert(raw, material.chain[i].x509()) == 1;
  }
  if (!good) {
    return absl::InvalidArgumentError("cannot use this certificate for TLS: " + TakeOpenSslError());
  }
  SSL_CTX_set_mode(raw, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                            SSL_MODE_RELEASE_BUFFERS);
  // Return after each record, or a stream of records without data could occupy the thread.
  SSL_CTX_clear_mode(raw, SSL_MODE_AUTO_RETRY);
  // Sessions are never resumed, so each connection's certificate is verified.
  SSL_CTX_set_options(raw, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(raw, 0);
  return context;
}

}  // namespace

Opening OpeningOf(int descriptor) {
  char first = 0;
  const ssize_t count = recv(descriptor, &first, 1, MSG_PEEK | MSG_DONTWAIT);
  if (count <= 0) {
    return WouldBlock(count) ? Opening::kNothingYet : Opening::kEnded;
  }
  return first == kHandshakeRecord ? Opening::kTls : Opening::kPlaintext;
}

absl::StatusOr<TlsContext> ServingContext(const TlsMaterial& material) {
  auto context = ContextOf(TLS_server_method(), material);
  if (!context.ok()) {
    return context;
  }
  for (const Certificate& authority : material.authorities) {
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context->get()), authority.x509());
    SSL_CTX_add_client_CA(context->get(), authority.x509());
  }
  SSL_CTX_set_verify(context->get(), SSL_VERIFY_PEER, nullptr);
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context->get()), kVerifyFlags);
  // For TLS 1.2: only what has forward secrecy and authenticated encryption, as with gRPC.
  SSL_CTX_set_cipher_list(context->get(), "ECDHE+AESGCM:ECDHE+CHACHA20");
  ERR_clear_error();
  return context;
}

absl::StatusOr<TlsContext> ProbingContext() {
  constexpr std::array<unsigned char, 3> kHttp2 = {2, 'h', '2'};
  auto context = ContextOf(TLS_client_method(), {});
  if (context.ok()) {
    SSL_CTX_set_alpn_protos(context->get(), kHttp2.data(), kHttp2.size());
  }
  return context;
}

TlsSocket::TlsSocket(const TlsContext& context, int descriptor)
    : descriptor_(descriptor), ssl_(SSL_new(context.get())) {
  BIO* const bio = BIO_new(QuietSocketMethod());
  QUORATE_CHECK(ssl_ != nullptr && bio != nullptr);
  BIO_set_data(bio, &descriptor_);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  if (SSL_is_server(ssl_) == 1) {
    SSL_set_accept_state(ssl_);
  } else {
    SSL_set_connect_state(ssl_);
  }
}

TlsSocket::~TlsSocket() { SSL_free(ssl_); }

ssize_t TlsSocket::Receive(char* into, size_t bytes_max) {
  ERR_clear_error();
  const int size = static_cast<int>(std::min(bytes_max, kRecordBytesMax));
  return Outcome(failed_ ? -1 : SSL_read(ssl_, into, size));
}

ssize_t TlsSocket::Send(std::string_view bytes) {
  ERR_clear_error();
  const int size = static_cast<int>(std::min(bytes.size(), kRecordBytesMax));
  const ssize_t count = Outcome(failed_ ? -1 : SSL_write(ssl_, bytes.data(), size));
  if (count == 0) {  // the peer has closed, and nothing was sent
    errno = EPIPE;
    return -1;
  }
  return count;
}

ssize_t TlsSocket::Outcome(int result) {
  if (result > 0) {
    return result;
  }
  const int error = failed_ ? SSL_ERROR_SSL : SSL_get_error(ssl_, result);
  ERR_clear_error();
  if (error == SSL_ERROR_ZERO_RETURN) {
    return 0;
  }
  failed_ = error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE;
  errno = failed_ ? EPROTO : EAGAIN;
  return -1;
}

void TlsSocket::SendCloseNotify() {
  if (!failed_) {
    SSL_shutdown(ssl_);
    ERR_clear_error();
  }
}

std::string TlsSocket::ClientName() const {
  const X509* const shown = SSL_get0_peer_certificate(ssl_);
  return shown == nullptr ? "" : HolderName(shown);
}

Certificates TlsSocket::ServerChain() const {
  const STACK_OF(X509)* const shown = SSL_get_peer_cert_chain(ssl_);
  Certificates chain;
  for (int i = 0; i < sk_X509_num(shown); ++i) {
    X509* const link = sk_X509_value(shown, i);
    X509_up_ref(link);
    chain.emplace_back(link);
  }
  return chain;
}

std::vector<std::string> TlsSocket::ServerAuthorities() const {
  const STACK_OF(X509_NAME)* const ca_list = SSL_get0_peer_CA_list(ssl_);
  std::vector<std::string> names(static_cast<size_t>(std::max(sk_X509_NAME_num(ca_list), 0)));
  for (size_t i = 0; i < names.size(); ++i) {
    names[i] = CommonNameText(sk_X509_NAME_value(ca_list, static_cast<int>(i)));
  }
  return names;
}

}  // namespace quorate
