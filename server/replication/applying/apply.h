#ifndef SERVER_REPLICATION_APPLYING_APPLY_H_
#define SERVER_REPLICATION_APPLYING_APPLY_H_

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/replication/applying/apply_work.h"
#include "server/replication/applying/command_chunks.h"
#include "server/replication/applying/data_checks.h"
#include "server/replication/applying/feed_collector.h"
#include "server/replication/applying/key_reads.h"
#include "server/replication/applying/page_reader.h"
#include "server/replication/applying/replica_state.h"
#include "server/replication/change_feed.h"
#include "server/replication/gate.h"
#include "server/replication/host_context.h"
#include "server/storage/data_store.h"

namespace quorate {

// An apply loop: writes the committed entries of one worker's groups to the data store. All work
// that arrives while one batch is written goes into the next. Writes are answered from here, once
// their batch is visible. That makes lease reads linearizable (lease_view.h) and saves a trip
// through the worker.
//
// Each replica's work is done in order, so a read sees all entries submitted before it. If an entry
// needs keys from the disk, its replica waits for a prefetch (prefetch.h) while the others go on.
// It waits in the same way while the chunks of a large command are joined, and while the disk
// lacks room for what an entry rewrites (rewrites.h).
//
// Submit, Post and Close may be called from any thread. Everything else runs on the loop, inside
// the gate.
class Applier : public std::enable_shared_from_this<Applier> {
 public:
  Applier(Executor* loop, std::shared_ptr<HostContext> context, std::shared_ptr<PageReader> pages)
      : loop_(loop),
        context_(std::move(context)),
        pages_(std::move(pages)),
        checks_(context_.get(),
                [this](absl::AnyInvocable<void()> task) { PostBackground(std::move(task)); }) {}

  void Submit(std::vector<ApplyWork> work);
  // Runs the task on the apply loop, after all work submitted so far that does not wait for a
  // prefetch. Drops it after Close.
  void Post(absl::AnyInvocable<void()> task);
  // Like Post, but on the background loop.
  void PostBackground(absl::AnyInvocable<void()> task);
  // Flushes the data store on the background loop, then calls `done`. A failure poisons the node.
  void FlushData(absl::AnyInvocable<void()> done);
  // Finishes the replica's work, fails its page reads, and then runs `removal` on the background
  // loop. Call it on the apply loop, once no more work can arrive for the replica.
  void RemoveAfterWork(ReplicaId replica, absl::AnyInvocable<void()> removal);
  // After this returns, none of its tasks runs on the apply or background loop.
  void Close();

 private:
  struct Answer {
    std::shared_ptr<WriteRequest> request;
    absl::StatusOr<WriteAnswer> answer;
  };
  // A replica that waits for a prefetch.
  struct Waiting {
    std::vector<ApplyWork> work{};  // starts with the entry that missed
    absl::AnyInvocable<void()> removal{};
    raft::LogIndex prefetched{};  // before this pause
    bool for_space = false;
  };
  using Notices =
      std::map<size_t, std::pair<std::shared_ptr<AppliedSink>, std::vector<AppliedNotice>>>;

  void Drain();
  // Empties `work` and returns true if its replica waits, or if it only refuses reads.
  bool SetAside(ApplyWork& work);
  // Entries up to `prefetched` are applied even if they must wait for the disk.
  void Turn(std::vector<ApplyWork> work, raft::LogIndex prefetched);
  // Makes the replica wait with all of `work` after its first `entries` and `writes`.
  void Postpone(ApplyWork& work, ptrdiff_t entries, ptrdiff_t writes, bool for_space);
  // Starts what a postponed replica waits for.
  void ResumeLater(ReplicaId replica, raft::LogIndex prefetched);
  void Resume(ReplicaId replica, raft::LogIndex prefetched);
  void RetryForSpace(ReplicaId replica);
  static void RefuseReads(Waiting& waiting);
  void JoinNext();
  // Applies one entry to the batch, or quarantines the replica.
  std::optional<ReplicaState::Outcome> ApplyEntry(ReplicaState& replica, const raft::Entry& entry,
                                                  const internal::v1::Command* command);
  void InstallSnapshot(ApplyWork& work);
  void PoisonStore(const absl::Status& status);
  // Returns whether the entry is left to a later turn, because applying it would read the disk.
  bool WaitsForDisk(const ReplicaState& replica, const raft::Entry& entry,
                    const internal::v1::Command* command, raft::LogIndex prefetched);
  // Applies one replica's entries, committing whenever the batch is full. If the replica is
  // watched, its changes are added to `update`.
  void ApplyEntries(ApplyWork& work, raft::LogIndex prefetched, FeedCollector* feed);
  void CountOutcome(const ReplicaState::Outcome& outcome, const ReplicaState& replica);
  // Queues the answers to the writes of one entry, or hands them back if it met a lock.
  void TakeOutcome(std::span<const std::shared_ptr<WriteRequest>> writes,
                   ReplicaState::Outcome& outcome, ApplyWork& work);
  // Writes the batch and answers its writes. Returns false if the store is poisoned.
  bool Commit();
  void ServeReads(ApplyWork& work, KeyReads* keys);
  void ServePage(const ApplyWork& work, std::shared_ptr<ReadRequest> read, KeyReads* keys);
  // Builds the digest, one page per turn, and answers once it is complete.
  void ServeDigest(const std::shared_ptr<ReplicaState>& replica, std::shared_ptr<ReadRequest> read,
                   std::shared_ptr<AppliedSink> worker);
  void AddDigestPage(const std::shared_ptr<ReplicaState>& replica,
                     std::shared_ptr<ReadRequest> read, std::shared_ptr<AppliedSink> worker);
  void Notify(ApplyWork& work, Notices* notices);

  Executor* const loop_;
  const std::shared_ptr<HostContext> context_;
  const std::shared_ptr<PageReader> pages_;
  Gate gate_;
  Gate background_gate_;
  DataChecks checks_;

  Mutex inbox_mutex_;
  std::vector<ApplyWork> inbox_ ABSL_GUARDED_BY(inbox_mutex_);
  MonotonicTime scheduled_at_ ABSL_GUARDED_BY(inbox_mutex_);
  bool scheduled_ ABSL_GUARDED_BY(inbox_mutex_) = false;

  // Only the apply loop uses the members below.
  ApplyBatch batch_;
  // All replicas share this buffer. One each would pin a command in memory and miss the CPU cache.
  internal::v1::Command decoded_;
  std::vector<Answer> answers_;  // sent once batch_ is written
  // The replicas with entries in batch_. The turn's work owns them, so each turn ends with Commit.
  std::vector<std::pair<ReplicaState*, GroupSlot*>> in_batch_;
  // This turn's changes, which are published once they are in the store.
  std::vector<ChangeFeed::Update> updates_;
  std::map<ReplicaId, Waiting> waiting_;
  std::vector<ReplicaId> postponed_;  // in this turn, so their prefetches have not started
  size_t cold_entries_ = 0;           // in this turn, that read the disk despite a prefetch
  // The replicas that wait at a last chunk. Only the first one's command is in memory.
  std::deque<ReplicaId> joining_;
  std::unique_ptr<JoinedCommand> joined_;  // for the next entry to apply
  bool poisoned_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_APPLY_H_
