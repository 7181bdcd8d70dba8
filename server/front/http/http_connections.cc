#include "server/front/http/http_connections.h"

#include <httplib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/status_macros.h"
#include "server/runtime/process_memory.h"

namespace quorate {
namespace {

constexpr size_t kSlowBytesPerSecond = size_t{16} << 10;
constexpr HttpTimeouts kCrowdedTimeouts{.behind_max = std::chrono::seconds(2),
                                        .bytes_per_second = size_t{1} << 20};
// The acceptor learns late which connections have ended, and short ones come by thousands. This
// bounds its list; what bounds connections is in Take.
constexpr size_t kAcceptorEntries = 65536;

}  // namespace

absl::StatusOr<std::unique_ptr<HttpConnections>> HttpConnections::Listen(
    const std::string& address, const HttpConnectionLimits& limits, const Clock* clock,
    HttpPort port) {
  ASSIGN_OR_RETURN(auto acceptor, GrpcAcceptor::Listen(address, std::string("--") + port.option,
                                                       kAcceptorEntries));
  std::unique_ptr<HttpConnections> connections(new HttpConnections(limits, clock, port));
  connections->acceptor_ = std::move(acceptor);
  epoll_event end{};  // its number, 0, is no connection's
  end.events = EPOLLIN;
  if (epoll_ctl(connections->epoll_, EPOLL_CTL_ADD, connections->wake_, &end) != 0) {
    return absl::UnavailableError("no file descriptor is left; raise `ulimit -n`");
  }
  return connections;
}

HttpConnections::HttpConnections(const HttpConnectionLimits& limits, const Clock* clock,
                                 HttpPort port)
    : limits_(limits),
      clock_(clock),
      port_(port),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_(eventfd(0, EFD_CLOEXEC)) {}

HttpConnections::~HttpConnections() {
  Drain(Duration::zero());
  for (const int descriptor : {epoll_, wake_}) {
    if (descriptor >= 0) {
      close(descriptor);
    }
  }
}

void HttpConnections::Start(Serve serve, std::function<bool()> under_pressure) {
  serve_ = std::move(serve);
  under_pressure_ = std::move(under_pressure);
  pool_ = std::make_unique<httplib::ThreadPool>(limits_.threads + 1);
  pool_->enqueue([this] { Watch(); });
  acceptor_->Start([this](int /*listener*/, int descriptor) { Take(descriptor); });
}

void HttpConnections::Drain(Duration grace) {
  if (draining()) {
    return;
  }
  acceptor_->Stop();
  {
    MutexLock lock(&mutex_);
    over_at_ = clock_->Now() + grace;
    draining_.store(true);
    idle_.clear();
  }
  if (pool_) {
    eventfd_write(wake_, 1);
    pool_->shutdown();
  }
}

HttpTimeouts HttpConnections::CurrentTimeouts() const {
  HttpTimeouts timeouts{.behind_max = limits_.client_timeout,
                        .bytes_per_second = kSlowBytesPerSecond};
  if (busy_.load() > limits_.threads || under_pressure_()) {
    timeouts = {.behind_max = std::min(timeouts.behind_max, kCrowdedTimeouts.behind_max),
                .bytes_per_second = kCrowdedTimeouts.bytes_per_second};
  }
  if (IsOver()) {
    timeouts.behind_max = Duration::zero();
  }
  return timeouts;
}

void HttpConnections::Take(int descriptor) {
  auto connection = std::make_shared<HttpConnection>(
      descriptor, clock_, [this] { return CurrentTimeouts(); }, port_);
  const HttpConnection::Arrival arrival = connection->Receive();
  MutexLock lock(&mutex_);
  if (idle_.size() + busy_.load() >= limits_.connections_max) {
    if (idle_.empty()) {
      return;
    }
    Remove(idle_.begin());
  }
  Place(std::move(connection), arrival);
}

void HttpConnections::Watch() {
  std::array<epoll_event, 64> events{};
  // One that becomes idle meanwhile is due no sooner.
  Duration wait = limits_.client_timeout;
  while (!draining()) {
    const auto wait_ms = std::chrono::ceil<std::chrono::milliseconds>(
        std::min<Duration>(wait, std::chrono::hours(1)));
    const int count = epoll_wait(epoll_, events.data(), static_cast<int>(events.size()),
                                 static_cast<int>(wait_ms.count()));
    for (int i = 0; i < count; ++i) {
      ReceiveOf(events[static_cast<size_t>(i)].data.u64);
    }
    MutexLock lock(&mutex_);
    const MonotonicTime now = clock_->Now();
    while (!idle_.empty() && idle_.begin()->second.until <= now) {
      Remove(idle_.begin());
    }
    wait = idle_.empty() ? limits_.client_timeout : idle_.begin()->second.until - now;
  }
}

// Without the lock while it receives: that may be a TLS handshake, which takes a millisecond.
void HttpConnections::ReceiveOf(uint64_t number) {
  Connection connection;
  {
    MutexLock lock(&mutex_);
    const auto idle = idle_.find(number);
    if (idle == idle_.end()) {
      return;
    }
    connection = idle->second.connection;
  }
  const HttpConnection::Arrival arrival = connection->Receive();
  MutexLock lock(&mutex_);
  if (const auto idle = idle_.find(number);
      idle != idle_.end() && arrival != HttpConnection::Arrival::kNothingYet) {
    Place(Remove(idle), arrival);
  }
}

void HttpConnections::ServeOne(const Connection& connection) {
  DisableThreadCache();  // With caches, the pool's many idle threads would hold tens of MiB.
  const bool keeps = serve_(connection.get());
  // The answer ends only now that its request holds nothing, or a client that asks again at once
  // could be refused for what it has just finished.
  if (!connection->Flush() || !keeps) {
    connection->EndSending();
  }
  const HttpConnection::Arrival arrival = connection->Receive();
  MutexLock lock(&mutex_);
  busy_.fetch_sub(1);
  Place(connection, arrival);
}

void HttpConnections::Place(Connection connection, HttpConnection::Arrival arrival) {
  if (draining() || arrival == HttpConnection::Arrival::kEnd) {
    return;
  }
  if (arrival == HttpConnection::Arrival::kHead) {
    busy_.fetch_add(1);
    pool_->enqueue([this, next = std::move(connection)] { ServeOne(next); });
    return;
  }
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = ++last_number_;
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, connection->descriptor(), &event) == 0) {
    idle_.emplace(last_number_, Idle{.connection = std::move(connection),
                                     .until = clock_->Now() + limits_.client_timeout});
  }
}

HttpConnections::Connection HttpConnections::Remove(IdleMap::iterator idle) {
  Connection connection = std::move(idle->second.connection);
  idle_.erase(idle);
  epoll_ctl(epoll_, EPOLL_CTL_DEL, connection->descriptor(), nullptr);
  return connection;
}

}  // namespace quorate
