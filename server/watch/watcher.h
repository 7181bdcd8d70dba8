#ifndef SERVER_WATCH_WATCHER_H_
#define SERVER_WATCH_WATCHER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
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

// What all watchers of a node share. The pointers must stay valid until the loop is closed.
struct WatcherContext {
  Clock* clock;
  GatedLoop loop;
  const PublishedView* view;
  const Liveness* liveness;
  ChangeClient* client;
  WatchBudget* budget;
  size_t page_bytes;
  Counter* events;
  Counter* resets;
  std::atomic<size_t>* weight;                 // of all watchers
  std::function<NodeId(GroupId)> leader_of{};  // zero: unknown
  // Returns whether a detour to the node has just begun, so that messages may have been lost.
  std::function<bool(NodeId)> has_new_detour = [](NodeId) { return false; };
};

// Serves one client's watch: polls its partitions and merges their responses into one stream.
//
// Each partition is a lane with a cursor and at most one open poll. Polls are sent only while the
// client waits for a message. A response that exceeds the budget is dropped and requested again
// when memory is free. So a slow client holds two messages, and only its cursors fall behind. Lanes
// that have caught up take small responses; the others fetch large ones, four at a time.
//
// If the keyspace gets new partitions, it reads all the former ones to their end, and then the new
// ones from their start.
//
// Invariant: the cursors cover exactly the events delivered or in the outbox. The node's Watches
// owns it, on the watch loop. Response handlers only record results; Pump continues in a new task.
class Watcher : public std::enable_shared_from_this<Watcher> {
 public:
  Watcher(const WatcherContext* context, WatchPlan plan);

  // Implements WatchStream::Next.
  void Next(Callback<kv::v1::WatchResponse> reply);
  // Releases all resources. The pending Next, and every later one, fails with `why`.
  void End(const absl::Status& why);
  // Call this every kWatchTick.
  void Tick(MonotonicTime now);
  // Returns whether known changes are undelivered, or no replica serves one of the partitions.
  [[nodiscard]] bool IsLagging(MonotonicTime now) const;
  // Returns how much it counts against WatchLimits::polls_max.
  [[nodiscard]] size_t weight() const;

 private:
  using Manner = internal::v1::ChangesRequest::Manner;

  struct Lane {
    ReplicaChoice choice{};
    Manner manner = internal::v1::ChangesRequest::MANNER_PROBE;  // of the open poll, or the next
    NodeId asked{};                                              // zero: no poll is open
    uint64_t call = 0;
    // For messages: the partition, and its leader when the poll was sent.
    GroupId group{};
    NodeId leader{};
    MonotonicTime asked_at{};
    // The size of a response that exceeded the budget. The next poll reserves it beforehand.
    size_t needed_bytes = 0;
    bool paging = false;  // it is listing its current state
    bool stalled = false;
    bool unconfirmed = false;   // the watch was resumed, and no replica has served this lane since
    bool detour_works = false;  // the last answer came while a detour was new
  };

  // Makes a lane for each cursor, and queues it accordingly.
  void Begin();
  // Begins again at `cursor`, in the partitions of this keyspace.
  void BeginIn(const kv::v1::Keyspace& partitions, const internal::v1::WatchCursor& cursor);
  // Returns the keyspace that has the lanes' partitions, or null if they are no longer kept.
  const kv::v1::Keyspace* FollowCutover(const ClusterView& view, const kv::v1::Keyspace& keyspace);
  void Schedule();
  void Pump();
  void PollLanes(const ClusterView& view, const kv::v1::Keyspace& keyspace);
  // Returns false if the node has no free fetch slot. The caller must then queue the lane again.
  bool Poll(const ClusterView& view, const kv::v1::Keyspace& keyspace, size_t lane);
  NodeId Choose(const kv::v1::PartitionPlacement& placement, NodeId self, Lane* lane) const;
  [[nodiscard]] size_t AnswerBytesMax(bool fetches) const;
  void FollowLeaders();
  void AwaitTurn(NodeId node);
  void LeaveMovedReplicas();
  // Gives up the open poll, without counting that against its replica.
  void AskAgain(size_t lane);
  void EndRound(size_t lane);
  void OnAnswer(size_t lane, internal::v1::ChangesResponse answer);
  void Take(size_t lane, internal::v1::ChangesResponse answer);
  void Queue(size_t lane, Manner manner);
  void QueueAfterFailure(size_t lane);
  // Returns the node that was polled.
  NodeId ClosePoll(Lane* lane);
  void ForgetPolls();
  void StopPaging(Lane* lane);
  void Reset(const kv::v1::Keyspace& keyspace);
  void Deliver();

  const WatcherContext& context_;
  WatchPlan plan_;  // its token has the cursors, lane by lane
  std::vector<Lane> lanes_;
  // Lanes without an open poll are in one of these.
  std::deque<size_t> unstarted_;  // waiting for their turn to list the current state
  std::deque<size_t> idle_;
  std::deque<size_t> behind_;
  std::vector<size_t> paused_;  // until the next tick
  size_t paging_ = 0;
  size_t fetching_ = 0;
  size_t incomplete_ = 0;  // lanes that are not in PHASE_CHANGES
  size_t stalled_ = 0;
  size_t unconfirmed_ = 0;
  // The partitions are former ones, and all open polls were sent since that was known.
  bool draining_ = false;
  size_t drained_ = 0;  // lanes that have reached the end of such a partition
  bool gap_ = false;    // found, and not yet acted on
  std::string last_refusal_;
  uint64_t epoch_ = 0;  // of the cluster state at the last tick

  kv::v1::WatchResponse outbox_;
  size_t outbox_bytes_ = 0;
  size_t handed_bytes_ = 0;  // of the last message, until the next is asked for
  // Set until a resumed watch has sent its first message, which waits so long for its lanes.
  std::optional<MonotonicTime> first_message_by_;
  MonotonicTime next_progress_{};
  MonotonicTime handed_at_{};
  Callback<kv::v1::WatchResponse> reply_;
  absl::Status ended_;  // reported once the outbox is empty
  bool scheduled_ = false;
  bool awaits_turn_ = false;
};

}  // namespace quorate

#endif  // SERVER_WATCH_WATCHER_H_
