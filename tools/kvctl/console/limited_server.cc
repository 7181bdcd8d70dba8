#include "tools/kvctl/console/limited_server.h"

#include <sys/socket.h>
#include <algorithm>
#include <string>

namespace quorate::kvctl {
namespace {

// Fails once more than the limit has been read.
class LimitedStream final : public httplib::Stream {
 public:
  LimitedStream(httplib::Stream* socket, size_t bytes_max) : socket_(socket), left_(bytes_max) {}

  ssize_t read(char* into, size_t size) override {
    const ssize_t got = left_ == 0 ? -1 : socket_->read(into, std::min(size, left_));
    left_ -= got > 0 ? static_cast<size_t>(got) : 0;
    return got;
  }
  ssize_t write(const char* bytes, size_t size) override { return socket_->write(bytes, size); }
  [[nodiscard]] bool is_readable() const override { return socket_->is_readable(); }
  [[nodiscard]] bool is_writable() const override { return socket_->is_writable(); }
  void get_remote_ip_and_port(std::string& /*ip*/, int& /*port*/) const override {}
  void get_local_ip_and_port(std::string& /*ip*/, int& /*port*/) const override {}
  [[nodiscard]] socket_t socket() const override { return socket_->socket(); }

 private:
  httplib::Stream* const socket_;
  size_t left_;
};

class LimitedServer final : public httplib::Server {
 public:
  explicit LimitedServer(size_t bytes_max) : bytes_max_(bytes_max) {}

  using httplib::Server::process_request;

 private:
  // The library in Debian 13 also takes both addresses.
  static bool Serve(auto* server, httplib::Stream& stream) {
    bool closed = false;
    if constexpr (requires { server->process_request(stream, true, closed, nullptr); }) {
      return server->process_request(stream, true, closed, nullptr);
    } else {
      return server->process_request(stream, "", 0, "", 0, true, closed, nullptr);
    }
  }

  bool process_and_close_socket(socket_t socket) override {
    const bool served = httplib::detail::process_client_socket(
        socket, read_timeout_sec_, 0, write_timeout_sec_, 0, [this](httplib::Stream& whole) {
          LimitedStream limited(&whole, bytes_max_);
          return Serve(this, limited);
        });
    shutdown(socket, SHUT_RDWR);
    close(socket);
    return served;
  }

  const size_t bytes_max_;
};

}  // namespace

std::unique_ptr<httplib::Server> NewLimitedServer(size_t bytes_max) {
  return std::make_unique<LimitedServer>(bytes_max);
}

}  // namespace quorate::kvctl
