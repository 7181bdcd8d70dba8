#include "tools/kvctl/redis/redis_connection.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <iterator>
#include <system_error>
#include <utility>

#include "common/address.h"
#include "common/check.h"
#include "common/status_macros.h"
#include "common/tls/openssl.h"
#include "common/tls/tls_socket.h"
#include "fmt/format.h"
#include "tools/kvctl/redis/reply_reader.h"

namespace quorate::kvctl {

// The socket and its buffers. hiredis has its own, but Debian 12's lacks TLS.
struct RedisConnection::State {
  explicit State(const RedisOptions& given) : options(given), reader(given.reply_bytes_max) {}
  ~State() { Close(); }

  void Close() {
    if (descriptor >= 0) {
      close(std::exchange(descriptor, -1));
    }
  }

  [[nodiscard]] absl::Status Failure(int error) const {
    if (!tls_error.empty()) {
      return absl::UnauthenticatedError(options.address + ": TLS failed: " + tls_error);
    }
    return absl::UnavailableError(
        fmt::format("{}: {}{}", options.address,
                    error == 0 || error == EPROTO ? "the connection ended"
                                                  : std::generic_category().message(error),
                    is_in_handshake        ? "; does this port have TLS?"
                    : tls && !has_received ? "; does it require a client certificate?"
                                           : ""));
  }

  // Returns false after the timeout.
  [[nodiscard]] bool Wait(bool to_send) const {
    pollfd wanted{descriptor, static_cast<int16_t>(to_send ? POLLIN | POLLOUT : POLLIN), 0};
    const auto time = static_cast<int>(std::clamp<int64_t>(options.timeout.count(), 1, INT32_MAX));
    return TEMP_FAILURE_RETRY(poll(&wanted, 1, time)) > 0;
  }

  absl::Status Connect() {
    const HostAndPort target = HostAndPortOf(options.address);
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (const int error = getaddrinfo(target.host.c_str(), target.port.c_str(), &hints, &found)) {
      return absl::UnavailableError(options.address + ": " + gai_strerror(error));
    }
    int error = EHOSTUNREACH;
    for (const addrinfo* each = found; each != nullptr && error != 0; each = each->ai_next) {
      Close();
      descriptor = socket(each->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
      error =
          descriptor >= 0 && connect(descriptor, each->ai_addr, each->ai_addrlen) == 0 ? 0 : errno;
      socklen_t size = sizeof(error);
      if (error == EINPROGRESS &&
          (!Wait(/*to_send=*/true) ||
           getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &size) != 0)) {
        error = ETIMEDOUT;
      }
    }
    freeaddrinfo(found);
    const int on = 1;
    setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    return error == 0 ? absl::OkStatus() : Failure(error);
  }

  static void OnTlsEvent(const SSL* ssl, int event, int alert) {
    auto* const self = static_cast<State*>(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), 0));
    std::string& name = self->options.tls_name;
    if (event == SSL_CB_HANDSHAKE_START && !IsNumericHost(name)) {  // hosted services route by SNI
      SSL_ctrl(const_cast<SSL*>(ssl), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
               name.data());
    } else if (event == SSL_CB_HANDSHAKE_DONE) {
      self->is_in_handshake = false;
    } else if (const auto result = SSL_get_verify_result(ssl); result != X509_V_OK) {
      self->tls_error = fmt::format("its certificate is not trusted for {}: {}", name,
                                    X509_verify_cert_error_string(result));
    } else if (event == SSL_CB_READ_ALERT && (alert >> 8) == SSL3_AL_FATAL) {
      self->tls_error = (alert & 0xff) == SSL_AD_CERTIFICATE_REQUIRED
                            ? "it requires a client certificate"
                            : fmt::format("it answered '{}'", SSL_alert_desc_string_long(alert));
    }
  }

  absl::Status StartTls() {
    const TlsContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
    SSL_CTX* const raw = context.get();
    QUORATE_CHECK(raw != nullptr);
    const auto check = [](int result, const std::string& what) {
      return result == 1 ? absl::OkStatus()
                         : absl::InvalidArgumentError(fmt::format("cannot use '{}' for TLS: {}",
                                                                  what, TakeOpenSslError()));
    };
    const auto& [ca, cert, key] = options.tls_paths;
    for (const std::string& path :
         {ca, cert, key}) {  // our errors never quote a key typed as a path
      RETURN_IF_ERROR(path.empty() ? absl::OkStatus() : ReadPemFile(path).status());
    }
    RETURN_IF_ERROR(check(ca.empty() ? SSL_CTX_set_default_verify_paths(raw)
                                     : SSL_CTX_load_verify_file(raw, ca.c_str()),
                          ca));
    if (!cert.empty()) {
      RETURN_IF_ERROR(check(SSL_CTX_use_certificate_chain_file(raw, cert.c_str()), cert));
      RETURN_IF_ERROR(check(SSL_CTX_use_PrivateKey_file(raw, key.c_str(), SSL_FILETYPE_PEM), key));
    }
    std::string& name = options.tls_name;
    if (name.empty()) {
      name = HostAndPortOf(options.address).host;
    }
    X509_VERIFY_PARAM* const rules = SSL_CTX_get0_param(raw);
    X509_VERIFY_PARAM_set_flags(rules, kVerifyFlags);
    RETURN_IF_ERROR(check(IsNumericHost(name)
                              ? X509_VERIFY_PARAM_set1_ip_asc(rules, name.c_str())
                              : X509_VERIFY_PARAM_set1_host(rules, name.data(), name.size()),
                          name));
    SSL_CTX_set_verify(raw, SSL_VERIFY_PEER, nullptr);
    SSL_CTX_set_min_proto_version(raw, TLS1_2_VERSION);
    SSL_CTX_set_mode(raw, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_ex_data(raw, 0, this);
    SSL_CTX_set_info_callback(raw, OnTlsEvent);
    tls = std::make_unique<TlsSocket>(context, descriptor);
    is_in_handshake = true;
    return absl::OkStatus();
  }

  // Sends and receives once without waiting, and returns whether any bytes moved. It does both
  // because a server may stop reading until its replies are read.
  absl::StatusOr<bool> Transfer() {
    ssize_t written = 0;
    if (const std::string_view rest = std::string_view(output).substr(sent); !rest.empty()) {
      // If this fails, so does receiving, but that may first bring the reason.
      written = tls ? tls->Send(rest) : send(descriptor, rest.data(), rest.size(), MSG_NOSIGNAL);
      sent += static_cast<size_t>(std::max<ssize_t>(written, 0));
    }
    if (sent == output.size()) {
      output.clear();
      sent = 0;
    }
    std::array<char, TlsSocket::kRecordBytesMax> buffer;
    const ssize_t count = tls ? tls->Receive(buffer.data(), buffer.size())
                              : recv(descriptor, buffer.data(), buffer.size(), 0);
    if (count > 0) {
      has_received = true;
      RETURN_IF_ERROR(reader.Feed({buffer.data(), static_cast<size_t>(count)}));
    } else if (count == 0 || errno != EAGAIN) {
      return Failure(count == 0 ? 0 : errno);
    }
    return written > 0 || count > 0;
  }

  RedisOptions options;
  ReplyReader reader;
  int descriptor = -1;
  bool is_in_handshake = false;
  bool has_received = false;
  std::string tls_error;
  std::unique_ptr<TlsSocket> tls;
  std::string output;
  size_t sent = 0;  // bytes of `output`
};

RedisConnection::RedisConnection(std::unique_ptr<State> state) : state_(std::move(state)) {}
RedisConnection::~RedisConnection() = default;

absl::StatusOr<std::unique_ptr<RedisConnection>> RedisConnection::Open(
    const RedisOptions& options) {
  std::unique_ptr<RedisConnection> self(new RedisConnection(std::make_unique<State>(options)));
  RETURN_IF_ERROR(self->state_->Connect());
  RETURN_IF_ERROR(options.tls ? self->state_->StartTls() : absl::OkStatus());
  const auto call = [&](const RedisCommand& command) -> absl::Status {
    ASSIGN_OR_RETURN(const RedisReply reply, self->Call(command));
    if (!reply.is_error()) {
      return absl::OkStatus();
    }
    // A server that does not know AUTH quotes its arguments.
    std::string text = reply.text.substr(0, reply.text.find(", with args"));
    if (command[0] == "AUTH" && !options.password.empty() &&
        text.find(options.password) != std::string::npos) {
      text = reply.error_code();
    }
    text = fmt::format("{} refused {}: {}", options.address, command[0], text);
    if (reply.error_code() == "TRYAGAIN" || reply.error_code() == "BUSY" ||
        reply.text.starts_with("ERR max number")) {
      return absl::UnavailableError(text);
    }
    return command[0] == "SELECT" && reply.error_code() == "ERR" ? absl::OutOfRangeError(text)
                                                                 : absl::UnauthenticatedError(text);
  };
  if (!options.user.empty()) {
    RETURN_IF_ERROR(call({"AUTH", options.user, options.password}));
  } else if (!options.password.empty()) {
    RETURN_IF_ERROR(call({"AUTH", options.password}));
  }
  if (options.database != 0) {
    RETURN_IF_ERROR(call({"SELECT", std::to_string(options.database)}));
  }
  if (options.counts_all_slots) {
    RETURN_IF_ERROR(call({"CLIENT", "ALL-SLOTS", "ON"}));
  }
  return self;
}

absl::StatusOr<RedisReply> RedisConnection::Call(const RedisCommand& command) {
  ASSIGN_OR_RETURN(auto replies, Pipeline({&command, 1}));
  return std::move(replies.front());
}

absl::StatusOr<std::vector<RedisReply>> RedisConnection::Pipeline(
    std::span<const RedisCommand> commands) {
  for (const RedisCommand& command : commands) {
    Send(command);
  }
  ASSIGN_OR_RETURN(auto replies, Receive(commands.size()));
  replies.resize(commands.size());  // a server may add an error before it closes
  return replies;
}

void RedisConnection::Send(const RedisCommand& command) {
  std::string& output = state_->output;
  fmt::format_to(std::back_inserter(output), "*{}\r\n", command.size());
  for (const std::string& word : command) {
    output.append("$")
        .append(std::to_string(word.size()))
        .append("\r\n")
        .append(word)
        .append("\r\n");
  }
}

absl::StatusOr<std::vector<RedisReply>> RedisConnection::Receive(size_t count) {
  State& state = *state_;
  do {
    ASSIGN_OR_RETURN(const bool has_moved, state.Transfer());
    if (!has_moved && count > 0 && !state.Wait(!state.output.empty() && !state.is_in_handshake)) {
      return state.Failure(ETIMEDOUT);
    }
  } while (state.reader.size() < count);
  return state.reader.Take();
}

}  // namespace quorate::kvctl
