#ifndef SERVER_RUNTIME_GRPC_ACCEPTOR_H_
#define SERVER_RUNTIME_GRPC_ACCEPTOR_H_

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "server/runtime/connection_corks.h"
#include "server/runtime/silent_connections.h"

struct addrinfo;  // NOLINT(readability-identifier-naming): the C library's own

namespace quorate {

// Accepts connections for a gRPC server, up to a limit. gRPC's own listener has no limit. When the
// process runs out of file descriptors it closes its port permanently, and the data store fails
// too. So we own the socket and close excess connections at once. Their clients try another node
// and come back with backoff.
//
// gRPC does not report when a connection ends. We detect that from its descriptor, which is then
// closed or refers to another file.
//
// Runs its own thread from Start to Stop. The statistics may be read from any thread.
class GrpcAcceptor {
 public:
  // Takes ownership of a connected descriptor.
  using Take = std::function<void(int listener, int descriptor)>;
  enum class When : uint8_t {
    kAccepted,
    // After its first byte, and at most 200 per second, because TLS handshakes run on the thread
    // that carries Raft's heartbeats. At the limit, a new connection evicts one that is silent.
    kReadable,
  };

  // Listens on all addresses of host:port; port 0 picks a free one. Errors come from
  // ExplainListenFailure, and name `flag`.
  static absl::StatusOr<std::unique_ptr<GrpcAcceptor>> Listen(const std::string& address,
                                                              const std::string& flag,
                                                              size_t connections_max);
  ~GrpcAcceptor();
  GrpcAcceptor(const GrpcAcceptor&) = delete;
  GrpcAcceptor& operator=(const GrpcAcceptor&) = delete;

  [[nodiscard]] int port() const { return port_; }
  // Starts passing connections to `take`. Call it once.
  void Start(Take take, When when = When::kAccepted);
  // Closes the port; no Take runs after it. A second call does nothing.
  void Stop();

  // Counts the open connections, in linear time.
  [[nodiscard]] size_t connections() ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] uint64_t refused() const { return refused_.load(std::memory_order_relaxed); }
  [[nodiscard]] ConnectionCorks& corks() { return corks_; }

 private:
  struct Connection {
    int descriptor;
    dev_t device;
    ino_t inode;
  };

  static constexpr Duration kSilenceMax = std::chrono::seconds(10);

  explicit GrpcAcceptor(size_t connections_max) : connections_max_(connections_max) {}
  // Returns 0 or an errno.
  int Bind(const std::string& host, const std::string& port);
  int BindOne(const addrinfo& address, bool only_one);
  void Run();
  // Returns the poll timeout until the next call.
  int HandOverReadable();
  // Returns false if no connection was waiting, or none can be accepted now.
  bool AcceptOne(int listener);
  bool Admit(int descriptor) ABSL_LOCKS_EXCLUDED(mutex_);
  bool FreeSlot() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ForgetClosed() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t connections_max_;
  int port_ = 0;
  std::vector<int> listeners_;
  int wake_ = -1;  // an eventfd that signals Stop
  const KernelClock clock_;
  Take take_;
  When when_ = When::kAccepted;
  SilentConnections silent_{kSilenceMax};
  ConnectionCorks corks_;
  MonotonicTime interval_ends_{};
  size_t hand_overs_left_ = 0;  // hand-overs allowed until interval_ends_
  std::thread thread_;
  std::atomic<uint64_t> refused_{0};

  Mutex mutex_;
  std::vector<Connection> connections_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime scanned_at_ ABSL_GUARDED_BY(mutex_){};
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_GRPC_ACCEPTOR_H_
