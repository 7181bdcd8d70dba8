// All connections to an HTTP port, and the threads that serve them.
#ifndef SERVER_SERVICE_FRONT_HTTP_CONNECTIONS_H_
#define SERVER_SERVICE_FRONT_HTTP_CONNECTIONS_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/mutex.h"
#include "server/runtime/grpc_acceptor.h"
#include "server/runtime/runtime.h"
#include "server/service/front/http_connection.h"

namespace httplib {
class ThreadPool;
}  // namespace httplib

namespace quorate {

struct HttpConnectionLimits {
  // Requests served at a time; further ones wait for a thread, one a connection.
  size_t threads = 128;
  // At the bound a new one takes the place of the one that has been without a request for longest.
  size_t connections_max = 1024;
  // For the whole head of the next request; and HttpTimeouts::behind_max.
  Duration client_timeout = std::chrono::seconds(30);
};

// The HTTP library's own server gives each connection a thread for as long as it is open, so that a
// few silent or kept ones shut out all others. Here one thread watches all that are between
// requests, and a connection gets a thread once a head has arrived whole.
//
// Owned by its server. Start and Drain from one thread, all else from any.
class HttpConnections {
 public:
  // Takes the head and answers it. False: no further request can be read from this connection.
  using Serve = std::function<bool(HttpConnection*)>;

  static absl::StatusOr<std::unique_ptr<HttpConnections>> Listen(const std::string& address,
                                                                 const HttpConnectionLimits& limits,
                                                                 const Clock* clock, HttpPort port);
  ~HttpConnections();

  [[nodiscard]] int port() const { return acceptor_->port(); }
  // Once. While `short_of_room`, or requests wait for a thread, slow clients get little time.
  void Start(Serve serve, std::function<bool()> short_of_room);
  // Closes the port, and returns when no request is served any more. Clients are waited for during
  // `grace` only. A second call does nothing.
  void Drain(Duration grace) ABSL_LOCKS_EXCLUDED(mutex_);

  [[nodiscard]] bool draining() const { return draining_.load(); }
  // The grace of Drain has passed.
  [[nodiscard]] bool IsOver() const { return draining() && clock_->Now() >= over_at_; }

 private:
  using Connection = std::shared_ptr<HttpConnection>;
  struct Idle {
    Connection connection;
    MonotonicTime until;
  };
  // By a number that rises, so the oldest comes first.
  using IdleOnes = std::map<uint64_t, Idle>;

  HttpConnections(const HttpConnectionLimits& limits, const Clock* clock, HttpPort port);
  [[nodiscard]] HttpTimeouts AttemptTimeouts() const;
  void Take(int descriptor) ABSL_LOCKS_EXCLUDED(mutex_);
  void Watch() ABSL_LOCKS_EXCLUDED(mutex_);
  void ReceiveOf(uint64_t number) ABSL_LOCKS_EXCLUDED(mutex_);
  void ServeOne(const Connection& connection) ABSL_LOCKS_EXCLUDED(mutex_);
  // To a thread, to the idle ones, or to its end.
  void Place(Connection connection, HttpConnection::Arrival arrival)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Connection Remove(IdleOnes::iterator idle) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const HttpConnectionLimits limits_;
  const Clock* const clock_;
  const HttpPort port_;
  const int epoll_;
  const int wake_;  // an eventfd; readable: it drains
  std::unique_ptr<GrpcAcceptor> acceptor_;
  Serve serve_;
  std::function<bool()> short_of_room_;
  std::unique_ptr<httplib::ThreadPool> pool_;
  MonotonicTime over_at_{};  // set before draining_
  std::atomic<bool> draining_{false};
  std::atomic<size_t> busy_{0};  // with a thread, or waiting for one

  Mutex mutex_;
  IdleOnes idle_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_number_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_CONNECTIONS_H_
