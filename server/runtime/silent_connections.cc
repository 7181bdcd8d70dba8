#include "server/runtime/silent_connections.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>

namespace quorate {

SilentConnections::SilentConnections(Duration timeout)
    : timeout_(timeout), epoll_(epoll_create1(EPOLL_CLOEXEC)) {}

SilentConnections::~SilentConnections() {
  CloseOverdue(MonotonicTime::max());
  if (epoll_ >= 0) {
    close(epoll_);
  }
}

void SilentConnections::Add(AcceptedConnection connection, MonotonicTime now) {
  epoll_event event{};
  event.events = EPOLLIN | EPOLLRDHUP;
  event.data.u64 = ++last_number_;
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, connection.descriptor, &event) != 0) {
    close(connection.descriptor);
    return;
  }
  waiting_.emplace(last_number_, Waiting{.connection = connection, .until = now + timeout_});
}

std::vector<AcceptedConnection> SilentConnections::TakeReadable(size_t most) {
  if (most == 0 || waiting_.empty()) {
    return {};
  }
  std::vector<epoll_event> events(waiting_.size());
  const int count = epoll_wait(epoll_, events.data(), static_cast<int>(events.size()), 0);
  events.resize(static_cast<size_t>(std::max(count, 0)));
  // Serve the newest first. In a long queue the oldest are about to time out and reconnect, so
  // serving them would waste every turn.
  std::sort(events.begin(), events.end(), [](const epoll_event& one, const epoll_event& other) {
    return one.data.u64 > other.data.u64;
  });
  std::vector<AcceptedConnection> readable;
  for (const epoll_event& event : events) {
    const auto waiting = waiting_.find(uint64_t{event.data.u64});
    if (event.events != EPOLLIN) {
      close(Remove(waiting).descriptor);
    } else if (readable.size() < most) {
      readable.push_back(Remove(waiting));
    }
  }
  return readable;
}

std::optional<int> SilentConnections::CloseOldest() {
  if (waiting_.empty()) {
    return std::nullopt;
  }
  const int descriptor = Remove(waiting_.begin()).descriptor;
  close(descriptor);
  return descriptor;
}

std::optional<MonotonicTime> SilentConnections::CloseOverdue(MonotonicTime now) {
  while (!waiting_.empty()) {
    if (const MonotonicTime until = waiting_.begin()->second.until; until > now) {
      return until;
    }
    CloseOldest();
  }
  return std::nullopt;
}

AcceptedConnection SilentConnections::Remove(Table::iterator waiting) {
  const AcceptedConnection connection = waiting->second.connection;
  waiting_.erase(waiting);
  epoll_ctl(epoll_, EPOLL_CTL_DEL, connection.descriptor, nullptr);
  return connection;
}

}  // namespace quorate
