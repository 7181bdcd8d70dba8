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

// A ChangesRequest that is being served.
struct ChangePoll {
  internal::v1::ChangesRequest request;
  absl::AnyInvocable<void(internal::v1::ChangesResponse)> reply;
  MonotonicTime until{};  // when it stops waiting
  // The replica has proved, since the poll arrived, that it has every acknowledged write.
  bool proven = false;
  // A page of the current state. It is sent after the changes up to its stamp.
  std::optional<PageAnswer> keys{};
};
using OwnedPoll = std::unique_ptr<ChangePoll>;

// Holds the polls of one partition that have caught up and wait for their keys to change. A write
// wakes only the polls that it may affect, and finds those of a key or routing key by lookup.
// Cursors advance lazily, to `checked_` when a poll is removed, so the watcher of a quiet key in a
// busy partition never falls behind.
//
// Invariant: no change between a poll's cursor and `checked_` affects it. Use it on the watch loop.
class WaitingPolls {
 public:
  [[nodiscard]] bool empty() const { return of_keys_.empty() && of_ranges_.empty(); }
  // The poll's cursor must be at the head of the feed.
  void Add(OwnedPoll poll);
  // Removes the polls that the feed's new changes may affect, or all of them if it cannot tell.
  [[nodiscard]] std::vector<OwnedPoll> TakeAffected(const ChangeFeed& feed, GroupId group);
  [[nodiscard]] std::vector<OwnedPoll> TakeIf(const std::function<bool(const ChangePoll&)>& goes);

 private:
  void Take(OwnedPoll poll, std::vector<OwnedPoll>* taken) const;
  void TakeRangesIf(const std::function<bool(const ChangePoll&)>& goes,
                    std::vector<OwnedPoll>* taken);

  uint32_t era_ = 0;
  uint64_t checked_ = 0;
  std::multimap<std::string_view, OwnedPoll> of_keys_;  // by the poll's key or routing key
  std::vector<OwnedPoll> of_ranges_;
};

}  // namespace quorate

#endif  // SERVER_WATCH_WAITING_POLLS_H_
