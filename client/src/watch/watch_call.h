#ifndef CLIENT_SRC_WATCH_WATCH_CALL_H_
#define CLIENT_SRC_WATCH_WATCH_CALL_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/src/routing/router.h"
#include "client/src/transport/transport.h"
#include "common/executor.h"
#include "common/mutex.h"
#include "quorate/result.h"
#include "quorate/watch.h"

namespace quorate::client {

struct CoreParts;

// Runs one watch, reading a node's stream on demand. After a transient failure, 12 s of silence or
// 10 s of stalled partitions, it resumes at another node from the last delivered token, so no event
// is lost or repeated. It tries each node once per round, and pauses between rounds. It is idle
// unless a Next is pending, and does not count as in flight.
//
// ClientCore::Watch creates it, and its user and a pending Next own it. It is thread-safe: every
// event is a step, and steps run serially on the thread that queued the first. Its state thus needs
// no lock, and inline responses do not nest.
class WatchCall final : public std::enable_shared_from_this<WatchCall> {
 public:
  WatchCall(std::shared_ptr<CoreParts> parts, const std::string& keyspace, const WatchRange& range,
            const WatchOptions& options);

  // Makes a watch of one partition try its leader first. Call it before the first Next.
  void PreferLeader() { prefers_leader_ = true; }
  // Requests the next update; the first call starts the watch. Only one may be pending, and the
  // handler may call Next again. After the watch ends, each call repeats the final result.
  void Next(Handler<WatchUpdate> handler);
  // Fails the pending Next and all later ones with kCancelled, as closing the client does. The
  // handler may run on another thread after this returns. Idempotent.
  void Cancel();

 private:
  // The stream to the current node.
  struct NodeStream {
    std::unique_ptr<WatchChannel> stream{};  // null if there is no current node
    uint64_t node_id = 0;
    std::string address{};
    MonotonicTime opened{};
    bool answered = false;
    // The node sent more than the opening message, which even a node that cannot serve sends.
    bool proven = false;
    std::optional<MonotonicTime> stalled_since{};
  };

  void Run(Task step) ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns a callback that runs `step`, unless the current wait has ended by then.
  template <class Argument>
  [[nodiscard]] auto InThisWait(void (WatchCall::*step)(Argument));
  // Starts a wait that times out at `when` by running `step`. Returns false if the watch ended.
  bool WaitUntil(MonotonicTime when, void (WatchCall::*step)(const absl::Status&));
  void EndWait();

  void OnNext(Handler<WatchUpdate> handler);
  // Serves the pending Next, at another node if necessary.
  void Continue();
  // Returns when the watch fails if no node serves it.
  [[nodiscard]] MonotonicTime GiveUpAt() const;
  [[nodiscard]] Router::Lookup FindRoute(Route* route) const;
  void Connect();
  void OnKeyspaceUnknown();
  void Refresh();
  void OnRefreshed(const absl::Status& status);
  void NextRound();
  void Pause(Duration delay);
  void OnTime(const absl::Status& status);

  void Read();
  void OnAnswer(absl::StatusOr<kv::v1::WatchResponse> answer);
  void OnSilence(const absl::Status& status);
  void OnFailure(const absl::Status& status);
  void AbandonStream(const absl::Status& why);

  void End(absl::Status status, Reason reason);
  void EndRefused(const absl::Status& status);
  void Deliver(WatchUpdate update);

  const std::shared_ptr<CoreParts> parts_;
  const std::optional<Duration> give_up_after_;
  const uint64_t turn_;
  bool prefers_leader_ = false;

  Mutex mutex_;
  bool stepping_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Task> steps_ ABSL_GUARDED_BY(mutex_);

  kv::v1::WatchRequest request_;  // with the last token that was handed over
  Handler<WatchUpdate> handler_;  // of the open Next
  std::optional<Result> end_;
  NodeStream current_;
  uint64_t wait_ = 0;    // the number of finished waits
  uint64_t ticket_ = 0;  // the current wait; a pending Next always has one, for Close to find
  int attempts_ = 0;

  Tried tried_;
  int round_ = 0;
  int keyspace_lookups_ = 0;
  MonotonicTime left_at_{};      // when the last stream was abandoned
  absl::Status failure_status_;  // OK if nothing has failed yet
  Reason failure_reason_ = Reason::kUnreachable;
  // Advanced to exclude the time during which no Next was pending.
  MonotonicTime unserved_since_;
  MonotonicTime idle_since_;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_WATCH_WATCH_CALL_H_
