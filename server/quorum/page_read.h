#ifndef SERVER_QUORUM_PAGE_READ_H_
#define SERVER_QUORUM_PAGE_READ_H_

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/callback.h"
#include "common/mutex.h"
#include "server/quorum/quorum_partition.h"
#include "server/replication/replica_answers.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Merges owners' pages into the newest record of each key, leaving out deleted keys. The result
// covers only the range that all pages cover, so it may be empty and still have more
// (PageAnswer::through). An input page that has more must have examined at least one key.
//
// With `siblings`, the values are sibling records and are decoded. Fails with kDataLoss if one is
// unreadable, because leaving its key out would claim that the key does not exist.
[[nodiscard]] absl::StatusOr<PageAnswer> MergePages(std::vector<PageAnswer> pages,
                                                    bool siblings = false, KeyOrder order = {});

// Removes the entries behind `key`, where the next page then begins.
void EndPageAt(const std::string& key, KeyOrder order, PageAnswer* page);

// A page of an atomic partition that must not be returned before `keys` have been read one by one.
// Their newest records, which may be tombstones, are on too few owners or seem to have expired.
struct UnsettledPage {
  QuorumPartition partition;
  PageAnswer answer;
  std::vector<std::string> keys;  // not empty
  KeyOrder order{};
  bool keys_only = false;
};

// Reads one page of a quorum partition in key order. It asks all live owners, plus stand-ins if the
// partition is sloppy and they are too few. It merges the first `read_quorum` answers of each owner
// set, without read repair. If they hold only tombstones, the page is empty. If too few nodes are
// alive, it fails without asking any (TooFewAlive).
//
// A read keeps itself alive until it is done. Thread-safe.
class PageRead : public std::enable_shared_from_this<PageRead> {
 public:
  // A page ends at the last of so many unsettled keys.
  static constexpr size_t kUnsettledMax = 256;
  using Settle = std::function<void(UnsettledPage, Callback<PageAnswer>)>;

  // `context` must outlive the read. `done` runs once, by the deadline, on any thread. Only an
  // atomic partition needs `settle`.
  static void Run(const QuorumContext* context, QuorumPartition partition, PageQuery query,
                  MonotonicTime deadline, Callback<PageAnswer> done, Settle settle = nullptr);

 private:
  PageRead(const QuorumContext* context, QuorumPartition partition, PageQuery query,
           MonotonicTime deadline, Callback<PageAnswer> done, Settle settle);

  struct Answered {
    QuorumPartition::Owner owner;  // or its stand-in
    bool silent = false;
    bool may_answer_later = false;  // it has refused or timed out, but seems alive and fit
    std::optional<PageAnswer> page{};
  };

  void Ask();
  // Chooses the node to ask for each owner.
  [[nodiscard]] std::vector<Answered> TargetsOf(const QuorumPartition& partition,
                                                const std::set<NodeId>& unfit) const;
  [[nodiscard]] static bool AreEnough(const std::vector<Answered>& answers, size_t needed);
  void GiveUp();
  void OnPage(uint64_t round, size_t owner, absl::StatusOr<PageAnswer> page);
  // Returns the first kUnsettledMax unsettled keys, in order.
  [[nodiscard]] std::vector<std::string> UnsettledKeys(const std::vector<Answered>& answers,
                                                       const QuorumPartition& partition) const;
  // Merges the pages of a round that has enough.
  void Take(std::vector<Answered> answers, QuorumPartition partition);
  void Finish(absl::StatusOr<PageAnswer> page);

  const QuorumContext* const context_;
  const MonotonicTime deadline_;
  const bool siblings_;
  const bool keys_only_;
  const PageQuery query_;
  const Settle settle_;

  Mutex mutex_;
  QuorumPartition partition_ ABSL_GUARDED_BY(mutex_);
  uint64_t round_ ABSL_GUARDED_BY(mutex_) = 0;  // answers to earlier rounds are dropped
  std::vector<Answered> answers_ ABSL_GUARDED_BY(mutex_);
  // Owners that have said that they are damaged.
  std::set<NodeId> damaged_ ABSL_GUARDED_BY(mutex_);
  TimerId timer_ ABSL_GUARDED_BY(mutex_) = 0;  // for the deadline; cancelled by Finish
  std::optional<Callback<PageAnswer>> done_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_QUORUM_PAGE_READ_H_
