#ifndef SERVER_REPLICATION_APPLYING_APPLY_H_
#define SERVER_REPLICATION_APPLYING_APPLY_H_

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/replication/applying/apply_work.h"
#include "server/replication/applying/data_checks.h"
#include "server/replication/applying/page_reader.h"
#include "server/replication/applying/replica_state.h"
#include "server/replication/change_feed.h"
#include "server/replication/gate.h"
#include "server/replication/host_context.h"
#include "server/storage/data_store.h"

namespace quorate {

// The apply loop: writes the committed entries of all groups to the data store. All work that
// arrives while one batch is written goes into the next. Writes are answered from here, once their
// batch is visible. That makes lease reads linearizable (lease_view.h) and saves a trip through the
// worker.
//
// Submit, Post and Close may be called from any thread. Everything else runs on runtime.apply,
// inside the gate. Each worker's work is done in order, so a read sees all entries submitted before
// it.
class Applier : public std::enable_shared_from_this<Applier> {
 public:
  explicit Applier(std::shared_ptr<HostContext> context)
      : context_(std::move(context)),
        checks_(context_.get(),
                [this](absl::AnyInvocable<void()> task) { PostBackground(std::move(task)); }),
        pages_(context_.get(),
               [this](absl::AnyInvocable<void()> task) { PostBackground(std::move(task)); }) {}

  void Submit(std::vector<ApplyWork> work);
  // Runs the task on the apply loop, after all work submitted so far. Drops it after Close.
  void Post(absl::AnyInvocable<void()> task);
  // Like Post, but on the background loop.
  void PostBackground(absl::AnyInvocable<void()> task);
  // Flushes the data store on the background loop, then calls `done`. A failure poisons the node.
  void FlushData(absl::AnyInvocable<void()> done);
  // Cancels the replica's queued page reads, and runs `removal` on the background loop after any
  // that is running. Call it on the apply loop, once no more reads can arrive for the replica.
  void RemoveAfterPageReads(ReplicaId replica, absl::AnyInvocable<void()> removal) {
    pages_.Forget(replica);
    PostBackground(std::move(removal));
  }
  // After this returns, no task of the host runs on the apply or background loop.
  void Close();

 private:
  struct Answer {
    std::shared_ptr<WriteRequest> request;
    absl::StatusOr<WriteAnswer> answer;
  };
  using Notices =
      std::map<size_t, std::pair<std::shared_ptr<AppliedSink>, std::vector<AppliedNotice>>>;

  void Drain();
  void Turn(std::vector<ApplyWork> work);
  void InstallSnapshot(ApplyWork& work);
  void PoisonStore(const absl::Status& status);
  // Applies one replica's entries, committing whenever the batch is full. If the replica is
  // watched, its changes are added to `update`.
  void ApplyEntries(ApplyWork& work, ChangeFeed::Update* update);
  // Starts collecting the replica's changes for the feed. Returns null if it is not watched.
  ChangeFeed::Update* BeginFeedUpdate(ReplicaState& replica);
  void CountOutcome(ReplicaState::Outcome& outcome, const ReplicaState& replica,
                    ChangeFeed::Update* update);
  // Writes the batch and answers its writes. Returns false if the store is poisoned.
  bool Commit();
  void ServeReads(ApplyWork& work);
  void ServeGet(ReplicaState& replica, ReadRequest& read);
  void ServeGetMany(ReplicaState& replica, ReadRequest& read);
  [[nodiscard]] absl::StatusOr<ReadAnswer> ReadKey(const ReplicaState& replica,
                                                   const ReadRequest& read,
                                                   const std::string& key) const;
  // Builds the digest, one page per turn, and answers once it is complete.
  void ServeDigest(const std::shared_ptr<ReplicaState>& replica, std::shared_ptr<ReadRequest> read,
                   std::shared_ptr<AppliedSink> worker);
  void Notify(ApplyWork& work, Notices* notices);

  const std::shared_ptr<HostContext> context_;
  Gate gate_;
  Gate background_gate_;
  DataChecks checks_;
  PageReader pages_;

  Mutex inbox_mutex_;
  std::vector<ApplyWork> inbox_ ABSL_GUARDED_BY(inbox_mutex_);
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
  bool poisoned_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_APPLY_H_
