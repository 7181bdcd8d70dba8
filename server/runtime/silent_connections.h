#ifndef SERVER_RUNTIME_SILENT_CONNECTIONS_H_
#define SERVER_RUNTIME_SILENT_CONNECTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/runtime/runtime.h"

namespace quorate {

struct AcceptedConnection {
  int listener = -1;
  int descriptor = -1;
};

// Holds accepted connections until they send their first byte or time out. Each costs a descriptor
// and about a hundred bytes.
//
// Owned by the GrpcAcceptor, and used on its thread. The destructor closes those that remain.
class SilentConnections {
 public:
  explicit SilentConnections(Duration timeout);
  ~SilentConnections();
  SilentConnections(const SilentConnections&) = delete;
  SilentConnections& operator=(const SilentConnections&) = delete;

  // Is readable while a connection has data or has hung up. Negative if descriptors had run out.
  [[nodiscard]] int descriptor() const { return epoll_; }

  void Add(AcceptedConnection connection, MonotonicTime now);
  // Hands over up to `most` connections that have data. Closes those found to have hung up.
  [[nodiscard]] std::vector<AcceptedConnection> TakeReadable(size_t most);
  // Closes the connection that has been silent longest, and returns its descriptor.
  std::optional<int> CloseOldest();
  // Closes the connections that have timed out. Returns the next timeout, if there is one.
  std::optional<MonotonicTime> CloseOverdue(MonotonicTime now);

 private:
  struct Waiting {
    AcceptedConnection connection;
    MonotonicTime until;
  };
  // Keyed by arrival number, so the oldest comes first.
  using Table = std::map<uint64_t, Waiting>;

  AcceptedConnection Remove(Table::iterator waiting);

  const Duration timeout_;
  const int epoll_;
  Table waiting_;
  uint64_t last_number_ = 0;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_SILENT_CONNECTIONS_H_
