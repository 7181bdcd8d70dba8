// The polls of one partition that have seen all, and wait for a change of their keys.
#ifndef SERVER_WATCH_WAITING_POLLS_H_
#define SERVER_WATCH_WAITING_POLLS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "internal/v1/peer.pb.h"
#include "server/replication/change_feed.h"
#include "server/replication/replica_answers.h"
#include "server/runtime/runtime.h"

namespace quorate {

// A ChangesRequest on its way through a replica's node.
struct ChangePoll {
  internal::v1::ChangesRequest request;
  absl::AnyInvocable<void(internal::v1::ChangesResponse)> reply;
  MonotonicTime until{};  // it waits no longer
  // Since it came, the replica has shown that it has all that was acknowledged.
  bool proven = false;
  // Of the present state: they follow the changes up to their moment.
  std::optional<PageAnswer> keys{};
};
using OwnedPoll = std::unique_ptr<ChangePoll>;

// A write wakes only those that it may concern, and finds watchers of keys and routing keys without
// looking at the others. Nobody's cursor is touched for the writes that pass it by: whoever is
// taken out gets the stamp up to which all were looked after, so a watcher of a quiet key in a busy
// partition never falls behind.
//
// Invariant: no change between a poll's cursor and `looked_` concerns it. On the watch loop.
class WaitingPolls {
 public:
  [[nodiscard]] bool empty() const { return of_keys_.empty() && of_ranges_.empty(); }
  // Its cursor is at the feed's head.
  void Add(OwnedPoll poll);
  // Those that the feed's news may concern; all, where it cannot tell.
  [[nodiscard]] std::vector<OwnedPoll> TakeConcerned(const ChangeFeed& feed, GroupId group);
  [[nodiscard]] std::vector<OwnedPoll> TakeIf(const std::function<bool(const ChangePoll&)>& goes);

 private:
  void Take(OwnedPoll poll, std::vector<OwnedPoll>* taken) const;
  void TakeRangesIf(const std::function<bool(const ChangePoll&)>& goes,
                    std::vector<OwnedPoll>* taken);

  uint32_t era_ = 0;
  uint64_t looked_ = 0;
  std::multimap<std::string_view, OwnedPoll> of_keys_;  // by the poll's key or routing key
  std::vector<OwnedPoll> of_ranges_;
};

}  // namespace quorate

#endif  // SERVER_WATCH_WAITING_POLLS_H_
