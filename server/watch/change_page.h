// From rows of changes and pages of keys to what one poll is answered. Pure.
#ifndef SERVER_WATCH_CHANGE_PAGE_H_
#define SERVER_WATCH_CHANGE_PAGE_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "internal/v1/command.pb.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/replication/replica_answers.h"

namespace quorate {

class DataStore;

// What an event takes in memory.
[[nodiscard]] size_t BytesOf(const kv::v1::WatchEvent& event);
// For how many of WatchLimits::polls_max it counts: one, and more with long keys.
[[nodiscard]] size_t WeightOf(const internal::v1::ChangesRequest& request);
// It is in the midst of the present state, and has no key yet: no change concerns it.
[[nodiscard]] bool HasNoKeyYet(const internal::v1::ChangesRequest& request);
[[nodiscard]] internal::v1::ChangesResponse EndedAs(internal::v1::ChangesResponse::Result result,
                                                    std::string_view why = {});

// Gathers whole log entries that follow the request's cursor. While the present state is told, only
// changes of the keys that were told count: the others come as they are by then.
class ChangePage {
 public:
  // `request` outlives it.
  explicit ChangePage(const internal::v1::ChangesRequest* request);

  // The rows in their order. False: it does not fit, and the page ends before it.
  bool Add(const internal::v1::ChangeRow& row);
  // It was shown all rows up to there, unless one did not fit.
  [[nodiscard]] internal::v1::ChangesResponse Through(uint64_t stamp) &&;

 private:
  const internal::v1::ChangesRequest& request_;
  internal::v1::ChangesResponse response_;
  size_t bytes_ = 0;
};

// The same from the replica's store, for a bounded time of reading. Blocks on the disk.
[[nodiscard]] internal::v1::ChangesResponse ReadHistory(const DataStore& data, ReplicaId replica,
                                                        const internal::v1::ChangesRequest& request,
                                                        uint64_t through_stamp);

// Puts the next keys of the present state behind the changes, if these have got as far as the
// moment that the keys show. Else the keys are read again later.
void AddPresent(const internal::v1::ChangesRequest& request, PageAnswer keys,
                internal::v1::ChangesResponse* changes);

}  // namespace quorate

#endif  // SERVER_WATCH_CHANGE_PAGE_H_
