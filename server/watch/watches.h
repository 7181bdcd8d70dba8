#ifndef SERVER_WATCH_WATCHES_H_
#define SERVER_WATCH_WATCHES_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "common/periodic_task.h"
#include "server/watch/change_exchange.h"
#include "server/watch/change_server.h"
#include "server/watch/watch_limits.h"
#include "server/watch/watcher.h"

namespace quorate {

// The entry point to a node's watches: those of its clients, and the polls at its replicas
// (docs/decisions/0017-watches-are-polls.md). The node owns it. Thread-safe. Replies run on the
// watch loop, except for refusals.
class Watches {
 public:
  // The pointers must stay valid until Stop returns.
  struct Parts {
    ChangeFeed* feed;
    const DataStore* data;
    ReplicaHost* host;
    ReplicaReader* reader;
    PeerMessenger* messenger;
    const PublishedView* view;
    const Liveness* liveness;
    const DiskSpace* space = nullptr;
    uint64_t nonce;  // identifies this run of the node
    // Where to poll for messages. Without it, only the leaders of local replicas are known.
    std::function<NodeId(GroupId)> leader_of{};
  };
  Watches(const Runtime& runtime, const Parts& parts, const WatchLimits& limits);
  ~Watches() { Stop(); }

  // Returns the new watch's number, or QUEUE_FULL if it would exceed a limit.
  [[nodiscard]] absl::StatusOr<uint64_t> Open(WatchPlan plan);
  // Implements WatchStream::Next.
  void Next(uint64_t watch, Callback<kv::v1::WatchResponse> reply);
  // Call this once for each opened watch.
  void Close(uint64_t watch);
  // Ends all current and future watches with SHUTTING_DOWN. Do not call it from an event loop.
  void Stop();

  [[nodiscard]] EnvelopeReceiver* receiver() { return &exchange_; }

 private:
  PeriodicTask::NextRun Tick();

  const WatchLimits limits_;
  Clock* const clock_;
  const GatedLoop loop_;
  Gauge& open_gauge_;
  Gauge& lagging_gauge_;
  std::atomic<size_t> event_bytes_{0};  // as of the last tick
  std::atomic<uint64_t> last_{0};
  std::atomic<size_t> open_{0};
  std::atomic<size_t> weight_{0};

  // Only the watch loop uses these.
  ChangeServer server_;
  ChangeExchange exchange_;
  WatchBudget budget_;
  const WatcherContext context_;
  std::map<uint64_t, std::shared_ptr<Watcher>> watchers_;
  PeriodicTask ticker_;

  const std::shared_ptr<void> memory_metric_;
};

}  // namespace quorate

#endif  // SERVER_WATCH_WATCHES_H_
