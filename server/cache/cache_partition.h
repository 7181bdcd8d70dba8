#ifndef SERVER_CACHE_CACHE_PARTITION_H_
#define SERVER_CACHE_CACHE_PARTITION_H_

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "server/cache/cache_context.h"
#include "server/cache/victim_chooser.h"

namespace quorate {

// Keeps one local replica of a cache within its share of the budget, while that replica leads.
// Above the share it evicts in rounds: a reader reads a page, and one command removes its victims.
// Writes wait while the stored and the admitted bytes reach 110 % of the share. An idle partition
// has no timer.
//
// Caches, the round's tasks and each Room share ownership. Thread-safe. CacheKeeper describes most
// of the methods.
class CachePartition : public std::enable_shared_from_this<CachePartition> {
 public:
  using Room = CacheKeeper::Room;
  // A leader that is cut off steps down sooner, so that its writes do not blame the budget.
  static constexpr Duration kWaitMax = std::chrono::seconds(2);

  struct Figures {
    std::string keyspace{};
    bool leads = false;
    CacheSize size{};
    uint64_t share_bytes = 0;
    uint64_t hits = 0;
    uint64_t misses = 0;
    uint64_t evictions = 0;
  };

  // Call Configure next.
  CachePartition(const CacheContext* context, const ReplicaSpec& spec);

  void Configure(const ReplicaSpec& spec, size_t table_bytes_max);
  // Starts no more work, and passes the waiting writes on, for the host to refuse.
  void Close();

  void AwaitRoom(size_t bytes, MonotonicTime deadline, Callback<Room> done);
  void OnRead(std::string_view key, bool found, bool is_logged);
  void OnStored(const CachedRecord& record);
  void OnRemoved(std::string_view key);
  void OnApplied(CacheSize size);
  void OnReplaced();

  [[nodiscard]] ReplicaId replica() const { return replica_; }
  [[nodiscard]] Figures figures() const;

 private:
  struct Waiter {
    size_t bytes = 0;
    MonotonicTime until{};
    Callback<Room> done{};
  };
  struct Round {
    bool is_redis = false;
    bool surveys = false;
    std::string from{};
    uint64_t keys = 0;
  };
  using Answers = std::vector<std::pair<Callback<Room>, absl::StatusOr<Room>>>;

  [[nodiscard]] bool Leads() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] bool HasRoom() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] bool IsStuck() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] bool NeedsRound() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] uint64_t BytesToFree() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] Room TakeRoom(size_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] absl::Status FullError() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] Answers AnswerWaiters(bool is_tick) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  void SizeTable() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Posts a Pump if there is work for it.
  void Wake() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // These are the halves of Wake. What a node's Stop can reach must unlock between them, because
  // the simulator then runs a task inside Post.
  [[nodiscard]] bool ClaimPump() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void PostPump();
  void ReturnRoom(size_t bytes);
  // Makes sure of a tick by about `when`.
  void SetTimer(MonotonicTime when) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Runs on the control loop, and in Close.
  void Pump(bool is_tick);
  void BeginRound() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Runs on a reader, in place of the first round of a term.
  void CatchUp(uint64_t term);
  void OnCaughtUp(uint64_t term);
  // Orphaned pages must go before any key does.
  void SweepBefore(Round round);
  void OnSwept(Round round);
  // These two run on a reader.
  void RunRound(const Round& round);
  void Evict(std::vector<DataPage::Entry> victims, const CacheSpec& spec);
  void EndRound(uint64_t keys, uint64_t bytes);

  const CacheContext* const context_;
  const GroupId group_;
  const ReplicaId replica_;

  mutable Mutex mutex_;
  CacheSpec spec_ ABSL_GUARDED_BY(mutex_);
  size_t table_bytes_max_ ABSL_GUARDED_BY(mutex_) = 0;
  VictimChooser chooser_ ABSL_GUARDED_BY(mutex_);
  Figures figures_ ABSL_GUARDED_BY(mutex_);
  Counter* hits_ ABSL_GUARDED_BY(mutex_) = nullptr;
  Counter* misses_ ABSL_GUARDED_BY(mutex_) = nullptr;
  std::deque<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);
  uint64_t admitted_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // of all Rooms
  // Above the limit, writes may take half of what evictions free. Otherwise a budget that was
  // lowered by much would stop them for minutes.
  int64_t credit_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  // Consecutive rounds that evicted nothing. After a few, each waits for a tick.
  int failed_rounds_ ABSL_GUARDED_BY(mutex_) = 0;
  // The last term in which this replica led and had applied all entries of earlier terms.
  uint64_t caught_up_term_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime tick_at_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::max();
  bool surveyed_last_ ABSL_GUARDED_BY(mutex_) = false;
  bool in_round_ ABSL_GUARDED_BY(mutex_) = false;
  bool pump_posted_ ABSL_GUARDED_BY(mutex_) = false;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate

#endif  // SERVER_CACHE_CACHE_PARTITION_H_
