// Connections that were accepted and not handed on yet, since they have not said a byte.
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

// Keeps them until they speak, for a while at most. One costs its descriptor and a hundred bytes.
//
// Owned by the GrpcAcceptor, and used on its thread. Closes those that are left at its end.
class SilentConnections {
 public:
  explicit SilentConnections(Duration patience);
  ~SilentConnections();
  SilentConnections(const SilentConnections&) = delete;
  SilentConnections& operator=(const SilentConnections&) = delete;

  // Readable while one of them has spoken or hung up. Negative: the process had none left.
  [[nodiscard]] int descriptor() const { return epoll_; }

  void Add(AcceptedConnection connection, MonotonicTime now);
  // Up to `most` of those that have spoken, which are the caller's from then on. Closes those that
  // it finds to have hung up: work ends with its asker.
  [[nodiscard]] std::vector<AcceptedConnection> TakeHeard(size_t most);
  // Closes the one that has been silent for longest, and tells which descriptor that was.
  std::optional<int> CloseOldest();
  // Returns when the next one will be overdue; unset: there is none.
  std::optional<MonotonicTime> CloseOverdue(MonotonicTime now);

 private:
  struct Waiting {
    AcceptedConnection connection;
    MonotonicTime until;
  };
  // By a number that rises, so the oldest comes first.
  using Table = std::map<uint64_t, Waiting>;

  AcceptedConnection Remove(Table::iterator waiting);

  const Duration patience_;
  const int epoll_;
  Table waiting_;
  uint64_t last_number_ = 0;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_SILENT_CONNECTIONS_H_
