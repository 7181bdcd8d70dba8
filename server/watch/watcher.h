// The client's end of one watch: polls its partitions, and makes one stream of their answers.
#ifndef SERVER_WATCH_WATCHER_H_
#define SERVER_WATCH_WATCHER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/callback.h"
#include "kv/v1/key_value.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/watch/change_exchange.h"
#include "server/watch/replica_choice.h"
#include "server/watch/watch_budget.h"
#include "server/watch/watch_loop.h"
#include "server/watch/watch_plan.h"

namespace quorate {

class Liveness;

// What all watchers of a node work with. All outlives the loop's closing.
struct WatcherContext {
  Clock* clock;
  GatedLoop loop;
  const PublishedView* view;
  const Liveness* liveness;
  ChangeClient* line;
  WatchBudget* room;
  size_t page_bytes;
  Counter* events;
  Counter* resets;
};

// Each partition is a lane with a cursor and at most one open poll. Polls are sent only while the
// client asks for a message, and an answer for which there is no room is dropped and asked for
// again once there is room: a watcher that is slow holds two messages, and falls behind in its
// cursors, not in memory. Lanes that wait take small answers only; who is behind fetches large
// ones, four at a time.
//
// Invariant: the cursors stand for exactly what was handed to the client and what is in the outbox.
// Owned by the node's Watches; on the watch loop. Answers only note what they bring, and Pump goes
// on in a task of its own.
class Watcher : public std::enable_shared_from_this<Watcher> {
 public:
  Watcher(const WatcherContext* context, WatchPlan plan);

  // WatchStream::Next.
  void Next(Callback<kv::v1::WatchResponse> reply);
  // Gives back all that it holds. An open reply, and any later one, gets `why`.
  void End(const absl::Status& why);
  // Each kWatchTick.
  void Tick(MonotonicTime now);
  // It knows of changes that its client has not got, or has a partition that nobody serves.
  [[nodiscard]] bool IsLagging(MonotonicTime now) const;
  // Against WatchLimits::polls_max.
  [[nodiscard]] size_t weight() const;

 private:
  using Manner = internal::v1::ChangesRequest::Manner;

  struct Lane {
    ReplicaChoice choice{};
    Manner manner = internal::v1::ChangesRequest::MANNER_PROBE;  // of the open poll, or the next
    NodeId asked{};                                              // zero: no poll is open
    uint64_t question = 0;
    MonotonicTime asked_at{};
    // Of an answer that found no room. The next poll reserves as much before it is sent.
    size_t needed_bytes = 0;
    bool paging = false;  // it is one of those that tell their state now
    bool stalled = false;
  };

  // Lays out the lanes by their cursors.
  void Begin();
  void Schedule();
  void Pump();
  void PollLanes(const ClusterView& view, const kv::v1::Keyspace& keyspace);
  // False: it has to wait for its turn at that node, and is still the caller's to queue.
  bool Poll(const ClusterView& view, const kv::v1::Keyspace& keyspace, size_t lane);
  void AwaitTurn(NodeId node);
  void LeaveMovedReplicas();
  void EndRound(size_t lane);
  void OnAnswer(size_t lane, internal::v1::ChangesResponse answer);
  void Take(size_t lane, internal::v1::ChangesResponse answer);
  void Queue(size_t lane, Manner manner);
  void QueueAfterFailure(size_t lane);
  // Returns whom it had asked.
  NodeId ClosePoll(Lane* lane);
  void ForgetPolls();
  void StopPaging(Lane* lane);
  void Reset();
  void Deliver();

  const WatcherContext& context_;
  WatchPlan plan_;  // its token has the cursors, lane by lane
  std::vector<Lane> lanes_;
  // Lanes without an open poll are in one of these.
  std::deque<size_t> unbegun_;  // their state waits for that of others
  std::deque<size_t> idle_;
  std::deque<size_t> behind_;
  std::vector<size_t> paused_;  // until the next tick
  size_t paging_ = 0;
  size_t fetching_ = 0;
  size_t incomplete_ = 0;  // lanes that are not in PHASE_CHANGES
  size_t stalled_ = 0;
  bool gap_ = false;  // found, and not yet acted on
  std::string last_refusal_;
  uint64_t epoch_ = 0;  // of the cluster state at the last tick

  kv::v1::WatchResponse outbox_;
  size_t outbox_bytes_ = 0;
  size_t handed_bytes_ = 0;  // of the last message, until the next is asked for
  MonotonicTime next_mark_{};
  MonotonicTime handed_at_{};
  Callback<kv::v1::WatchResponse> reply_;
  absl::Status ended_;  // told behind the outbox
  bool scheduled_ = false;
  bool awaits_turn_ = false;
};

}  // namespace quorate

#endif  // SERVER_WATCH_WATCHER_H_
