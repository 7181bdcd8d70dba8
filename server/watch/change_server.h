#ifndef SERVER_WATCH_CHANGE_SERVER_H_
#define SERVER_WATCH_CHANGE_SERVER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/periodic_task.h"
#include "server/replication/change_feed.h"
#include "server/storage/disk_space.h"
#include "server/watch/waiting_polls.h"
#include "server/watch/watch_limits.h"
#include "server/watch/watch_loop.h"

namespace quorate {

class DataStore;
class ReplicaHost;
class ReplicaReader;

// Answers the polls of local and remote watchers from this node's replicas. It keeps no state for a
// watcher, since each poll carries its cursor. Applied changes are committed, so any replica may
// report them. But only a replica that keeps proving that it is up to date (ReplicaReader) may
// report that *nothing* changed; otherwise an isolated node would hold its watchers forever.
//
// The node's Watches owns it. Use it on the watch loop only.
class ChangeServer {
 public:
  // The pointers must stay valid until the loop is closed, and `data` until the host stops.
  struct Parts {
    Clock* clock;
    GatedLoop loop;
    ChangeFeed* feed;
    const DataStore* data;
    ReplicaHost* host;
    ReplicaReader* reader;
    const DiskSpace* space;  // may be null
  };
  ChangeServer(Parts parts, const WatchLimits& limits);

  // `reply` runs once, on the loop, perhaps before this returns. It must not call Serve.
  void Serve(internal::v1::ChangesRequest request,
             absl::AnyInvocable<void(internal::v1::ChangesResponse)> reply);

 private:
  struct Partition {
    WaitingPolls waiting;
    // The polls that wait for the running proof, and those that arrived too late for it.
    std::vector<OwnedPoll> proving;
    std::vector<OwnedPoll> to_prove;
    bool asking = false;
    MonotonicTime next_proof{};
    std::optional<MonotonicTime> failing_since;
    bool doubted = false;  // its proofs have failed for kWatchGracePeriod
    size_t polls = 0;      // unanswered, at any stage
    MonotonicTime last_answer{};
  };
  struct HistoryRead {
    OwnedPoll poll;
    ReplicaId replica;
    uint64_t through_stamp = 0;
  };

  void Step(OwnedPoll poll);
  void AwaitProof(OwnedPoll poll);
  void Prove(GroupId group, Partition* partition);
  void OnProof(GroupId group, const absl::Status& proof);
  void ReadKeys(OwnedPoll poll);
  void OnKeys(OwnedPoll poll, absl::StatusOr<PageAnswer> keys);
  void ReadChanges(OwnedPoll poll, const FeedHead& head);
  void ReadNextHistory();
  void OnChanges(OwnedPoll poll, internal::v1::ChangesResponse changes);
  void Answer(OwnedPoll poll, internal::v1::ChangesResponse response);
  void Refuse(OwnedPoll poll, std::string_view why);
  void OnFeedAdvanced();
  PeriodicTask::NextRun Tick();
  // Returns whether the replicas here may be dropping new entries for lack of space.
  [[nodiscard]] bool IsDiskExhausted() const;
  [[nodiscard]] Duration ProofInterval() const;

  const Parts parts_;
  const WatchLimits limits_;
  std::map<GroupId, Partition> partitions_;  // those whose changes the feed collects
  size_t weight_ = 0;                        // of all polls
  std::deque<HistoryRead> history_reads_;    // not yet begun
  size_t histories_in_progress_ = 0;
  PeriodicTask ticker_;
};

}  // namespace quorate

#endif  // SERVER_WATCH_CHANGE_SERVER_H_
