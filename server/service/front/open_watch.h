// The watches that a port carries to its clients.
#ifndef SERVER_SERVICE_FRONT_OPEN_WATCH_H_
#define SERVER_SERVICE_FRONT_OPEN_WATCH_H_

#include <atomic>
#include <memory>
#include <set>
#include <string>

#include "common/mutex.h"
#include "server/service/front/request_metrics.h"
#include "server/service/services.h"

namespace quorate {

class OpenWatch;

// All watches of one port, so that a node that stops can end them. They take nothing of the
// admission: the service bounds their number and their memory.
//
// Owned by the port's server; outlives its watches. Any thread.
class OpenWatches {
 public:
  // Without a service every watch is UNIMPLEMENTED.
  OpenWatches(WatchService* service, RequestMethodMetrics* metrics, const Clock* clock)
      : service_(service), metrics_(metrics), clock_(clock) {}

  // Ends all as SHUTTING_DOWN, those to come too. When it returns no stream of the service is left,
  // and the service is never called again. Waits for no client and no reply.
  void EndAll() ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] bool ended() const { return ended_.load(); }

 private:
  friend class OpenWatch;

  WatchService* const service_;
  RequestMethodMetrics* const metrics_;
  const Clock* const clock_;
  std::atomic<bool> ended_{false};  // set under the lock
  Mutex mutex_;
  std::set<OpenWatch*> watches_ ABSL_GUARDED_BY(mutex_);
};

// A WatchStream that any thread may end at any time. For the metrics and the log it is one request,
// which its first message answers.
//
// Owned by the call that carries it, which destroys it only when no Next is open.
class OpenWatch {
 public:
  explicit OpenWatch(OpenWatches* all);
  ~OpenWatch();
  OpenWatch(const OpenWatch&) = delete;
  OpenWatch& operator=(const OpenWatch&) = delete;

  // Once, before Next. `request` outlives the watch.
  void Begin(const kv::v1::WatchRequest* request,
             std::shared_ptr<const internal::v1::Caller> caller) ABSL_LOCKS_EXCLUDED(mutex_);
  // As WatchStream::Next, but the reply comes even if the service drops it, and it must not call
  // the watch: it may run under its lock.
  void Next(Reply<kv::v1::WatchResponse> reply) ABSL_LOCKS_EXCLUDED(mutex_);
  // Destroys the stream; an open Next, and all later ones, get the first `why`. Before Begin too.
  void End(const absl::Status& why) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  class Waiter;
  class ServiceReply;

  void Observe(const absl::Status& status);

  OpenWatches* const all_;
  const std::shared_ptr<Waiter> waiter_;
  const kv::v1::WatchRequest* request_ = nullptr;
  std::string peer_;
  RequestObservation observation_;

  // Held during calls of the stream, which takes one at a time. The service's replies never take
  // it.
  Mutex mutex_;
  std::unique_ptr<WatchStream> stream_ ABSL_GUARDED_BY(mutex_);
  absl::Status end_ ABSL_GUARDED_BY(mutex_);
  bool asked_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_OPEN_WATCH_H_
