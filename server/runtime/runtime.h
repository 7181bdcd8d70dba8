// The interfaces through which all code between gRPC and the disk reaches time, event loops,
// randomness, the peer network and files. Production implements them with threads and the kernel,
// and the simulator with virtual time and one seed. Higher layers must not bypass them.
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
#include "server/runtime/pressure.h"

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace quorate {

// A node has three connections to each peer, so that no kind of message waits behind a larger one.
enum class PeerConnection : uint8_t {
  kMain,     // Raft's appends, the cluster state and reports
  kBulk,     // clients' keys and values outside Raft's appends
  kControl,  // heartbeats, elections and joining
};

// One-way datagrams between nodes, addressed by "host:port" of a node's peer port. Each may be
// lost, delayed, duplicated or reordered; in practice the production network keeps order per
// connection. Requests and answers are matched by the layers above.
class PeerNetwork {
 public:
  // `bytes` is one encoded envelope.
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
  // Call only from within the Receiver, for a heartbeat or marker. A connection that for a while
  // carries only those for other nodes is closed, so that its sender resolves the name again.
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

  // The state of the link to one address, for senders that can throttle or reroute. Any thread.
  struct LinkState {
    size_t queued_bytes = 0;
    bool slow = false;    // client data has been waiting for the link for 250 ms
    bool broken = false;  // the last connection ended or failed, and there is no new one yet
  };
  [[nodiscard]] virtual LinkState LinkStateOf(const std::string& /*address*/) const { return {}; }
};

// One node's environment. The pointers are not owned here and outlive the node. Several roles may
// share a loop: a small machine runs one worker.
struct Runtime {
  Clock* clock = nullptr;
  // At least one. A Raft group lives on workers[group id mod size].
  std::vector<Executor*> workers;
  // The next four may block on the disk. This one writes and syncs the Raft logs.
  Executor* log_writer = nullptr;
  // At least one. The entries of worker i go to the data store on apply[i mod size].
  std::vector<Executor*> apply{};
  // Flushes, snapshots, checksums and removals.
  Executor* background = nullptr;
  // One for each read that may wait for the disk at a time. Empty: the background loop reads.
  std::vector<Executor*> readers{};
  // Serves watches, so that thousands of them do not delay a worker. Null: the first worker does.
  Executor* watches = nullptr;
  // Starts large requests and those that had to wait, so that copying their values delays neither
  // the network's thread nor a worker. Null: the first worker does.
  Executor* requests = nullptr;
  // They run the Redis commands that write, and may block. Empty: the background loop does.
  std::vector<Executor*> redis{};
  PeerNetwork* network = nullptr;
  // RocksDB's view of files, threads and time.
  rocksdb::Env* env = nullptr;
  // Identifies the machine's current boot; empty if unknown. While it is unchanged, no write has
  // been lost, even if it was never synced.
  std::string boot_id;
  // Seeds all generators of the node: the kernel's randomness in production.
  uint64_t seed = 0;
  // Never null. Code that keeps a reference to a metric must keep this pointer too.
  std::shared_ptr<MetricsRegistry> metrics = std::make_shared<MetricsRegistry>();
  // Never null. The node's queues report their delays to it.
  std::shared_ptr<Pressure> pressure = std::make_shared<Pressure>();
};

// Names Runtime::apply[number] in metrics and as a thread. The first keeps its released name.
inline std::string ApplyLoopName(size_t number) {
  return number == 0 ? "apply" : "apply_" + std::to_string(number);
}

}  // namespace quorate

#endif  // SERVER_RUNTIME_RUNTIME_H_
