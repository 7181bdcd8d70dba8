#ifndef SERVER_FRONT_HTTP_HTTP_WATCH_CALL_H_
#define SERVER_FRONT_HTTP_HTTP_WATCH_CALL_H_

#include <atomic>
#include <cstddef>
#include <optional>

#include "common/mutex.h"
#include "server/entry/open_watch.h"
#include "server/front/http/http_exchange.h"

namespace quorate {

// The state that a port's watches share. It outlives them.
struct HttpWatches {
  HttpWatches(WatchService* service, RequestEntry* entry, size_t threads)
      : open(service, entry), threads_max(threads) {}

  OpenWatches open;
  const size_t threads_max;
  std::atomic<size_t> threads_taken{0};
};

// Streams a watch as server-sent events, and requests a message once the previous one is sent. The
// serving thread owns it, and is occupied until the watch ends.
class HttpWatchCall {
 public:
  HttpWatchCall(HttpWatches* watches, const HttpConnection* connection,
                kv::v1::WatchRequest request);
  ~HttpWatchCall();
  HttpWatchCall(const HttpWatchCall&) = delete;
  HttpWatchCall& operator=(const HttpWatchCall&) = delete;

  // Waits for the first message, so that a rejected watch gets the right HTTP status. Call it once.
  // This object must outlive the reply.
  [[nodiscard]] HttpReply Begin(const HttpHead& head);

 private:
  [[nodiscard]] absl::Status TakeThread();
  // Stores the next message in message_.
  [[nodiscard]] absl::Status AwaitMessage() ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] HttpPiece NextPiece();

  HttpWatches* const watches_;
  const HttpConnection* const connection_;
  const kv::v1::WatchRequest request_;
  bool has_thread_ = false;
  kv::v1::WatchResponse message_;
  int events_sent_ = 0;    // of message_
  bool is_ready_ = false;  // see HttpWatchOpeningEvent

  Mutex mutex_;
  CondVar has_come_;
  std::optional<absl::StatusOr<kv::v1::WatchResponse>> come_ ABSL_GUARDED_BY(mutex_);
  OpenWatch watch_;
};

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_WATCH_CALL_H_
