// The replica's end of watches: answers polls, of this node's watchers and of other nodes'.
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
#include "server/replication/change_feed.h"
#include "server/watch/waiting_polls.h"
#include "server/watch/watch_limits.h"
#include "server/watch/watch_loop.h"

namespace quorate {

class DataStore;
class ReplicaHost;
class ReplicaReader;

// Remembers nothing of a watcher: the cursor in each poll says all. What a replica has applied is
// committed, so any replica can tell it. But that *nothing* has happened only one may say that
// keeps showing to be up to date (ReplicaReader); else a node that is cut off would keep its
// watchers content for ever.
//
// Owned by the node's Watches; on the watch loop.
class ChangeServer {
 public:
  // All outlive the closing of both loops.
  struct Parts {
    Clock* clock;
    GatedLoop loop;
    GatedLoop background;
    ChangeFeed* feed;
    const DataStore* data;
    ReplicaHost* host;
    ReplicaReader* reader;
  };
  ChangeServer(Parts parts, const WatchLimits& limits);

  // `reply` comes once, on the loop, perhaps before this returns; it must not call Serve.
  void Serve(internal::v1::ChangesRequest request,
             absl::AnyInvocable<void(internal::v1::ChangesResponse)> reply);

 private:
  struct Partition {
    WaitingPolls waiting;
    // For the proof that is under way, and those that came too late for it.
    std::vector<OwnedPoll> proving;
    std::vector<OwnedPoll> to_prove;
    bool asking = false;
    MonotonicTime next_proof{};
    std::optional<MonotonicTime> failing_since;
    bool doubted = false;  // its proofs have failed for kWatchPatience
    size_t polls = 0;      // wherever they are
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
  void OnNews();
  void Tick();

  const Parts parts_;
  const WatchLimits limits_;
  std::map<GroupId, Partition> partitions_;  // those that the feed gathers
  size_t weight_ = 0;                        // of all polls
  // One at a time: a flush on the background loop waits for no more than that.
  std::deque<HistoryRead> history_reads_;
  bool reading_history_ = false;
  bool ticking_ = false;
};

}  // namespace quorate

#endif  // SERVER_WATCH_CHANGE_SERVER_H_
