// All watches of one node, composed: those of its clients, and the polls at its replicas.
#ifndef SERVER_WATCH_WATCHES_H_
#define SERVER_WATCH_WATCHES_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>

#include "server/watch/change_exchange.h"
#include "server/watch/change_server.h"
#include "server/watch/watch_limits.h"
#include "server/watch/watcher.h"

namespace quorate {

// The door to the watch loop (docs/decisions/0017-watches-are-polls.md). Owned by the node. Any
// thread; replies come on the loop, but for refusals.
class Watches {
 public:
  // All outlive Stop.
  struct Parts {
    ChangeFeed* feed;
    const DataStore* data;
    ReplicaHost* host;
    ReplicaReader* reader;
    PeerMessenger* messenger;
    const PublishedView* view;
    const Liveness* liveness;
    uint64_t nonce;  // of this start
  };
  Watches(const Runtime& runtime, const Parts& parts, const WatchLimits& limits);
  ~Watches() { Stop(); }

  // The watch's number. QUEUE_FULL beyond the limits.
  [[nodiscard]] absl::StatusOr<uint64_t> Open(WatchPlan plan);
  // As WatchStream::Next.
  void Next(uint64_t watch, Callback<kv::v1::WatchResponse> reply);
  // Once for each that was opened.
  void Close(uint64_t watch);
  // Ends all as SHUTTING_DOWN, and later ones too. Not from a loop.
  void Stop();

  [[nodiscard]] EnvelopeReceiver* receiver() { return &exchange_; }

 private:
  void Tick();

  const WatchLimits limits_;
  Clock* const clock_;
  const GatedLoop loop_;
  const GatedLoop background_;
  Gauge& open_gauge_;
  Gauge& lagging_gauge_;
  std::atomic<size_t> event_bytes_{0};  // as of the last tick
  std::atomic<uint64_t> last_{0};
  std::atomic<size_t> open_{0};
  std::atomic<size_t> weight_{0};

  // The loop's own.
  ChangeServer server_;
  ChangeExchange exchange_;
  WatchBudget room_;
  const WatcherContext context_;
  std::map<uint64_t, std::shared_ptr<Watcher>> watchers_;
  bool ticking_ = false;

  const std::shared_ptr<void> memory_metric_;
};

}  // namespace quorate

#endif  // SERVER_WATCH_WATCHES_H_
