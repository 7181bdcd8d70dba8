// Builds the response to one poll from change rows and pages of keys.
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

// Returns the memory that an event uses.
[[nodiscard]] size_t BytesOf(const kv::v1::WatchEvent& event);
// Returns how much a poll counts against WatchLimits::polls_max: one, or more with long keys.
[[nodiscard]] size_t WeightOf(const internal::v1::ChangesRequest& request);
// Returns whether the watch is listing the current state and has no key yet, so needs no changes.
[[nodiscard]] bool HasNoKeyYet(const internal::v1::ChangesRequest& request);
[[nodiscard]] internal::v1::ChangesResponse EndedAs(internal::v1::ChangesResponse::Result result,
                                                    std::string_view why = {});

// Collects whole log entries after the request's cursor. While a watch lists the current state, it
// gets changes only for keys already listed; the other keys are read later, with their changes.
class ChangePage {
 public:
  // `request` must outlive it.
  explicit ChangePage(const internal::v1::ChangesRequest* request);

  // Adds the next row. Returns false if the row does not fit, which ends the page before it.
  bool Add(const internal::v1::ChangeRow& row);
  // Finishes the page. Add must have been given all rows up to `stamp`, unless one did not fit.
  [[nodiscard]] internal::v1::ChangesResponse Through(uint64_t stamp) &&;

 private:
  const internal::v1::ChangesRequest& request_;
  internal::v1::ChangesResponse response_;
  size_t bytes_ = 0;
};

// Builds such a page from the history on disk, reading a limited amount. Blocks on the disk.
[[nodiscard]] internal::v1::ChangesResponse ReadHistory(const DataStore& data, ReplicaId replica,
                                                        const internal::v1::ChangesRequest& request,
                                                        uint64_t through_stamp);

// Appends the next keys of the current state, if `changes` has reached the stamp at which they were
// read. Otherwise a later poll reads the keys again.
void AddCurrentState(const internal::v1::ChangesRequest& request, PageAnswer keys,
                     internal::v1::ChangesResponse* changes);

}  // namespace quorate

#endif  // SERVER_WATCH_CHANGE_PAGE_H_
