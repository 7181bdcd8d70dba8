#ifndef SERVER_FRONT_HTTP_HTTP_CONNECTIONS_H_
#define SERVER_FRONT_HTTP_HTTP_CONNECTIONS_H_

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
#include "server/front/http/http_connection.h"
#include "server/runtime/grpc_acceptor.h"
#include "server/runtime/runtime.h"

namespace httplib {
class ThreadPool;
}  // namespace httplib

namespace quorate {

struct HttpConnectionLimits {
  // Limits concurrent requests. Others wait for a thread, at most one per connection.
  size_t threads = 128;
  // At this limit, a new connection evicts the one that has been idle longest.
  size_t connections_max = 1024;
  // The time allowed for the next request's head. It is also HttpTimeouts::behind_max.
  Duration client_timeout = std::chrono::seconds(30);
};

// Serves the connections of an HTTP port. The HTTP library's own server dedicates a thread to each
// connection, so a few idle ones lock out all others. Here one thread polls the idle connections,
// and a connection gets a worker only once a complete head has arrived.
//
// Its server owns it. Call Start and Drain from one thread. The rest is thread-safe.
class HttpConnections {
 public:
  // Serves one request. Returns false if the connection cannot be reused.
  using Serve = std::function<bool(HttpConnection*)>;

  static absl::StatusOr<std::unique_ptr<HttpConnections>> Listen(const std::string& address,
                                                                 const HttpConnectionLimits& limits,
                                                                 const Clock* clock, HttpPort port);
  ~HttpConnections();

  [[nodiscard]] int port() const { return acceptor_->port(); }
  // Call it once. Timeouts shrink while `under_pressure` is true or requests wait for a thread.
  void Start(Serve serve, std::function<bool()> under_pressure);
  // Closes the port and waits for all requests, giving clients at most `grace`. It is idempotent.
  void Drain(Duration grace) ABSL_LOCKS_EXCLUDED(mutex_);

  [[nodiscard]] bool draining() const { return draining_.load(); }
  // Returns true once Drain's grace period has passed.
  [[nodiscard]] bool IsOver() const { return draining() && clock_->Now() >= over_at_; }

 private:
  using Connection = std::shared_ptr<HttpConnection>;
  struct Idle {
    Connection connection;
    MonotonicTime until;
  };
  // The keys increase, so the oldest connection comes first.
  using IdleMap = std::map<uint64_t, Idle>;

  HttpConnections(const HttpConnectionLimits& limits, const Clock* clock, HttpPort port);
  [[nodiscard]] HttpTimeouts CurrentTimeouts() const;
  void Take(int descriptor) ABSL_LOCKS_EXCLUDED(mutex_);
  void Watch() ABSL_LOCKS_EXCLUDED(mutex_);
  void ReceiveOf(uint64_t number) ABSL_LOCKS_EXCLUDED(mutex_);
  void ServeOne(const Connection& connection) ABSL_LOCKS_EXCLUDED(mutex_);
  // Hands the connection to a worker, marks it idle, or closes it.
  void Place(Connection connection, HttpConnection::Arrival arrival)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Connection Remove(IdleMap::iterator idle) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const HttpConnectionLimits limits_;
  const Clock* const clock_;
  const HttpPort port_;
  const int epoll_;
  const int wake_;  // an eventfd that Drain signals
  std::unique_ptr<GrpcAcceptor> acceptor_;
  Serve serve_;
  std::function<bool()> under_pressure_;
  std::unique_ptr<httplib::ThreadPool> pool_;
  MonotonicTime over_at_{};  // set before draining_
  std::atomic<bool> draining_{false};
  std::atomic<size_t> busy_{0};  // connections that have or await a worker

  Mutex mutex_;
  IdleMap idle_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_number_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_CONNECTIONS_H_
