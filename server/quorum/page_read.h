// A page of a quorum partition in key order, as enough of its owners have it.
#ifndef SERVER_QUORUM_PAGE_READ_H_
#define SERVER_QUORUM_PAGE_READ_H_

#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "common/callback.h"
#include "common/mutex.h"
#include "server/quorum/quorum_partition.h"
#include "server/replication/replica_answers.h"
#include "server/runtime/runtime.h"

namespace quorate {

// The newest of each key, without those that were removed, as far as all pages go: an owner that
// has more than it gave has said nothing of keys behind those that it looked at. So the page may
// have no entry and go on all the same: PageAnswer::through.
//
// Pure. Every page that has more has looked at some key. `siblings`: as QuorumPartition's; the
// values are records of siblings then, and come out as what these hold. Errors: kDataLoss, one of
// them cannot be read; a page without its key would say that there is none.
[[nodiscard]] absl::StatusOr<PageAnswer> MergePages(std::vector<PageAnswer> pages,
                                                    bool siblings = false, KeyOrder order = {});

// Asks all owners that seem alive; in sloppy partitions, where these are too few, also those that
// stand in for the others. Takes the first `read_quorum` answers of each set of owners; what it
// shows is written back to nobody. Where all that they gave was removed, so does the page end.
// Where too few are alive it asks nobody, and says so as other reads do (TooFewAlive).
//
// Keeps itself alive until it is done. Any thread.
class PageRead : public std::enable_shared_from_this<PageRead> {
 public:
  // `context` outlives it. `done` is called once, by the deadline, on any thread.
  static void Run(const QuorumContext* context, QuorumPartition partition, PageQuery query,
                  MonotonicTime deadline, Callback<PageAnswer> done);

 private:
  PageRead(const QuorumContext* context, QuorumPartition partition, PageQuery query,
           MonotonicTime deadline, Callback<PageAnswer> done);

  struct Answered {
    QuorumPartition::Owner owner;  // or who stands in for it
    bool silent = false;
    std::optional<PageAnswer> page{};
  };

  void Ask();
  // Whom to ask, for each owner.
  [[nodiscard]] std::vector<Answered> RowOf(const QuorumPartition& partition) const;
  [[nodiscard]] static bool AreEnough(const std::vector<Answered>& answers, size_t needed);
  void GiveUp();
  void OnPage(uint64_t round, size_t owner, absl::StatusOr<PageAnswer> page);
  // Of a round that has enough answers. `up_to_date`: the partition's.
  void Take(std::vector<Answered> answers, bool up_to_date);
  void Finish(absl::StatusOr<PageAnswer> page);

  const QuorumContext* const context_;
  const MonotonicTime deadline_;
  const bool siblings_;
  const bool keys_only_;
  const PageQuery query_;

  Mutex mutex_;
  QuorumPartition partition_ ABSL_GUARDED_BY(mutex_);
  uint64_t round_ ABSL_GUARDED_BY(mutex_) = 0;  // of questions; answers to earlier ones are dropped
  std::vector<Answered> answers_ ABSL_GUARDED_BY(mutex_);
  TimerId timer_ ABSL_GUARDED_BY(mutex_) = 0;  // of the deadline; goes with the answer
  std::optional<Callback<PageAnswer>> done_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_QUORUM_PAGE_READ_H_
