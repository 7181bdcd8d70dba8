#ifndef SERVER_ENTRY_OPEN_WATCH_H_
#define SERVER_ENTRY_OPEN_WATCH_H_

#include <atomic>
#include <memory>
#include <set>

#include "common/mutex.h"
#include "server/entry/request_entry.h"
#include "server/entry/services.h"

namespace quorate {

class OpenWatch;

// Tracks a port's watches, so that a stopping node can end them.
//
// The port's server owns it, and it outlives its watches. It is thread-safe.
class OpenWatches {
 public:
  // Without a service every watch is UNIMPLEMENTED.
  OpenWatches(WatchService* service, RequestEntry* entry)
      : service_(service), entry_(entry), method_(entry->MethodFor<kv::v1::WatchRequest>()) {}

  // Ends all current and future watches with SHUTTING_DOWN, without waiting for clients or replies.
  // Afterwards no WatchStream is left, and the service is never called again.
  void EndAll() ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] bool ended() const { return ended_.load(); }

 private:
  friend class OpenWatch;

  WatchService* const service_;
  RequestEntry* const entry_;
  const EntryMethod method_;
  std::atomic<bool> ended_{false};  // set under the lock
  Mutex mutex_;
  std::set<OpenWatch*> watches_ ABSL_GUARDED_BY(mutex_);
};

// A WatchStream that any thread may end at any time. Metrics and logs count it as one request,
// which completes with the first message.
//
// Its call owns it, and must not destroy it while a Next is pending.
class OpenWatch {
 public:
  explicit OpenWatch(OpenWatches* all);
  ~OpenWatch();
  OpenWatch(const OpenWatch&) = delete;
  OpenWatch& operator=(const OpenWatch&) = delete;

  // Call it once, before Next. `request` must outlive the watch.
  void Begin(const kv::v1::WatchRequest* request,
             std::shared_ptr<const internal::v1::Caller> caller);
  // Like WatchStream::Next, but replies even if the service drops the callback. `reply` may run
  // under the watch's lock, so it must not call the watch.
  void Next(Reply<kv::v1::WatchResponse> reply) ABSL_LOCKS_EXCLUDED(mutex_);
  // Destroys the stream. Pending and later Next calls get the first `why`. It may precede Begin.
  void End(const absl::Status& why) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  class Waiter;
  class FirstMessage;

  OpenWatches* const all_;
  const std::shared_ptr<Waiter> waiter_;
  const kv::v1::WatchRequest* request_ = nullptr;
  std::shared_ptr<const internal::v1::Caller> caller_;

  // Serializes calls to the stream. The service's replies never take it.
  Mutex mutex_;
  std::unique_ptr<WatchStream> stream_ ABSL_GUARDED_BY(mutex_);
  absl::Status end_ ABSL_GUARDED_BY(mutex_);
  bool asked_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate

#endif  // SERVER_ENTRY_OPEN_WATCH_H_
