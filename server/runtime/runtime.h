// The seams through which everything between gRPC and the disk reaches the world: time, event
// loops, randomness, the peer network and files. Production implements them on threads and the
// kernel; the simulator on virtual time from one seed. Nothing above this folder may use anything
// else.
#ifndef SERVER_RUNTIME_RUNTIME_H_
#define SERVER_RUNTIME_RUNTIME_H_

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/executor.h"  // IWYU pragma: export
#include "server/runtime/metrics.h"

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace quorate {

// A node has three connections to each peer, so that no kind of message waits behind a larger one.
enum class PeerConnection : uint8_t {
  kMain,     // Raft's appends, the cluster state and reports
  kBulk,     // other keys and values of clients
  kControl,  // heartbeats, elections and joining
};

// One-way datagrams between nodes, addressed by "host:port" of a node's peer port. Each may be
// lost, delayed, duplicated or reordered; in practice the production network keeps order per
// connection. Requests and answers are matched by the layers above.
class PeerNetwork {
 public:
  // `from` is the sender's own account of its address, `bytes` one encoded envelope.
  using Receiver = absl::AnyInvocable<void(std::string bytes)>;

  virtual ~PeerNetwork() = default;
  // Any thread. Never blocks; drops when the peer's queue bound is reached or it cannot be reached.
  virtual void Send(const std::string& address, std::string bytes) = 0;
  // Send uses the main connection.
  virtual void SendOn(PeerConnection /*connection*/, const std::string& address,
                      std::string bytes) {
    Send(address, std::move(bytes));
  }
  // To be called with each heartbeat. Sends `marker`, which names only sender and receiver, over
  // the main and bulk connections, so that they are open and reach the right node when needed.
  virtual void KeepConnected(const std::string& /*address*/, const std::string& /*marker*/) {}
  // Only from within the Receiver, for a heartbeat or marker. A connection that for a while brings
  // only those for other nodes is closed, and its sender resolves the name again.
  virtual void NoteAddressee(bool /*is_this_node*/) {}
  // The addresses of a name that stands for several nodes; else the address itself. Any thread.
  // Never blocks: unset until the name has been resolved once.
  [[nodiscard]] virtual std::optional<std::vector<std::string>> AddressesOf(
      const std::string& address) {
    return std::vector<std::string>{address};
  }
  // Set once, before the first Send. Called on any thread, one call at a time per sending peer.
  // After SetReceiver(nullptr) returns, no call is under way and none will come.
  virtual void SetReceiver(Receiver receiver) = 0;

  // The way to one address, for senders that can hold back or choose another. Any thread.
  struct Way {
    size_t queued_bytes = 0;
    bool slow = false;  // clients' data has been waiting for the link for a quarter of a second
    bool broken =
        false;  // the last connection has ended, or could not be made, and no new one is there
  };
  [[nodiscard]] virtual Way WayTo(const std::string& /*address*/) const { return {}; }
};

// All seams of one node. Pointers are not owned here and outlive the node. Loops may be shared by
// several roles: a small machine runs one worker.
struct Runtime {
  Clock* clock = nullptr;
  // At least one. A Raft group lives on workers[group id mod size].
  std::vector<Executor*> workers;
  // Blocking loops: the log writer's fsyncs; applying to the data store; scans, checksums.
  Executor* log_writer = nullptr;
  Executor* apply = nullptr;
  Executor* background = nullptr;
  // Serves watches, whose thousands must not hold up a worker. Null: the first worker does.
  Executor* watches = nullptr;
  PeerNetwork* network = nullptr;
  // RocksDB's view of files, threads and time.
  rocksdb::Env* env = nullptr;
  // Names the time since the machine's last start: while it is the same, all that a process has
  // written is there, synced or not. Empty: cannot be told.
  std::string boot_id;
  // Seeds all generators of the node: the kernel's randomness in production.
  uint64_t seed = 0;
  // Where every layer tells its figures. Never null; what holds a child of it holds this.
  std::shared_ptr<MetricsRegistry> metrics = std::make_shared<MetricsRegistry>();
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_RUNTIME_H_
