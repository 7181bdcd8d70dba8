// One watch of a user on its way, over as many nodes as it takes.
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

// Reads one node's line as far as it is asked to. Where that fails in a way that may pass, is
// silent for 12 s, or has had stalled partitions for 10 s, it goes on at another node with the last
// token that was handed over: so nothing is lost or repeated. Each node is asked once a round, with
// a pause between rounds. It does nothing while no Next is open, and does not count as in flight.
//
// Made by ClientCore::Watch; owned by its user, and by an open Next. Any thread. All that happens
// to it is a step; steps run one at a time and never inside each other, on the thread that brought
// the first of them. So its state needs no lock, and answers that come at once do not nest.
class WatchCall final : public std::enable_shared_from_this<WatchCall> {
 public:
  WatchCall(std::shared_ptr<CoreParts> parts, const std::string& keyspace, const WatchRange& range,
            const WatchOptions& options);

  // Before the first Next: a watch of one partition asks its leader first.
  void PreferLeader() { prefers_leader_ = true; }
  // The next update, as Handler says; the first call begins the watch. One at a time, from within
  // the handler too. Behind the end, that is told again.
  void Next(Handler<WatchUpdate> handler);
  // An open Next ends with kCancelled, on another thread perhaps after this has returned, and so do
  // later ones. Closing the client does the same. Idempotent.
  void Cancel();

 private:
  // Of the node that is asked now.
  struct Line {
    std::unique_ptr<WatchChannel> stream{};  // null: none is
    std::string address{};
    MonotonicTime opened{};
    bool answered = false;
    // It has said more than that it has begun, which a node does that can serve nothing, too.
    bool proven = false;
    std::optional<MonotonicTime> stalled_since{};
  };

  void Run(Task step) ABSL_LOCKS_EXCLUDED(mutex_);
  // What makes `step` of the end of the present wait, and nothing once that is over.
  template <class Argument>
  [[nodiscard]] auto InThisWait(void (WatchCall::*step)(Argument));
  // Begins a wait, which `step` ends at `when` unless something else does. False: the watch ended.
  bool WaitUntil(MonotonicTime when, void (WatchCall::*step)(const absl::Status&));
  void EndWait();

  void OnNext(Handler<WatchUpdate> handler);
  // With an open Next: reads on, at another node if need be.
  void GoOn();
  // When it is given up, as things stand.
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
  void LeaveLine(const absl::Status& why);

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
  Line line_;
  uint64_t wait_ = 0;    // counts those that are over
  uint64_t ticket_ = 0;  // of the present one; an open Next always has one, so Close finds it
  int attempts_ = 0;
  bool was_served_ = false;

  Tried tried_;
  int round_ = 0;
  int keyspace_lookups_ = 0;
  bool met_older_node_ = false;  // in this round
  MonotonicTime left_at_{};      // the last line
  absl::Status told_;            // why; OK: nothing has failed yet
  Reason told_reason_ = Reason::kUnreachable;
  // Moved on by the time in which no Next was open.
  MonotonicTime unserved_since_;
  MonotonicTime idle_since_;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_WATCH_WATCH_CALL_H_
