#ifndef SERVER_QUORUM_OWNER_ROUND_H_
#define SERVER_QUORUM_OWNER_ROUND_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/backoff.h"
#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "proto/keyspace_settings.h"
#include "server/quorum/quorum_partition.h"
#include "server/runtime/runtime.h"
#include "server/storage/version.h"

namespace quorate {

// What one owner has said so far.
struct OwnerReply {
  QuorumPartition::Owner owner;
  std::optional<internal::v1::OwnerAnswer> answer{};
  // The newest version that it reported; none if it has no record or has not answered.
  Version version{};
  // It was sent a merge and has not definitely refused it.
  bool maybe_stored = false;
  // It has refused permanently, so retrying is useless.
  bool out = false;
  // It is reachable but cannot serve, because it is damaged or, for a write, still starting.
  bool unfit = false;
  // It has not answered a write, and is out, unfit or seems dead.
  bool missed = false;
  // Set for a stand-in (sloppy keyspaces): the index of the owner that it replaces.
  std::optional<size_t> stands_in_for{};
  // This stand-in and its owner have both answered, and count as one.
  bool duplicate = false;
  // Why there is no answer, for error messages.
  std::string refusal{};
};

using OwnerReplies = std::vector<OwnerReply>;

// Returns whether the reply counts towards the quorum.
[[nodiscard]] inline bool HasAnswered(const OwnerReply& reply) {
  return reply.answer.has_value() && !reply.duplicate;
}

// Sends one request to a partition's owners until enough have answered. It first asks only as many
// as it needs, preferring this node and near ones, and asks the rest when one is slow or refuses.
// Temporary refusals are retried.
//
// A silent owner is waited for until the deadline. In case a write was lost, the round probes the
// owner at growing intervals, and resends only if the owner lacks it. While the write is in the
// owner's log, the probe waits there (ServeOwner). So even a slow owner logs a write only once.
//
// In sloppy keyspaces, it asks one stand-in for each owner that seems dead
// (OwnerClient::SeemsAlive) or says that it cannot serve. A stand-in has only recent writes, so its
// answer never ends a read that an owner could still answer.
//
// A round keeps itself alive until it is done. Thread-safe.
class OwnerRound : public std::enable_shared_from_this<OwnerRound> {
 public:
  // An owner that cannot serve yet gets this long before a stand-in replaces it.
  static constexpr Duration kStartTime = std::chrono::seconds(1);

  struct Options {
    internal::v1::OwnerRequest request;
    // The fewest answers that can be enough.
    size_t needed = 1;
    // Ask all owners at once, not only as many as are needed.
    bool ask_all = false;
    // The owners probably have this merge, so probe them before sending it.
    bool likely_there = false;
    // Ask this node only when another has answered, or when none can and its own answer is enough.
    bool self_last = false;
    MonotonicTime deadline;
    // Decides whether the replies suffice. It runs after each answer, never concurrently.
    std::function<bool(const OwnerReplies&)> enough;
  };
  // `enough` is false if the deadline has passed, too few owners can still answer, or the placement
  // has changed (OwnerClient::Renewed).
  using Done = absl::AnyInvocable<void(OwnerReplies replies, bool enough)>;

  // `context` must outlive the round. `done` runs once, by the deadline, on any thread.
  static void Run(const QuorumContext* context, const QuorumPartition& partition, Options options,
                  Done done);

 private:
  // The other owners are asked after this much silence beyond the round trip. Reads may hedge
  // sooner (LatencyTracker).
  static constexpr Duration kHedgeDelay = std::chrono::milliseconds(kHedgeMsMax);
  // A request counts as lost after this timeout, which doubles each time. Probes are cheap, so
  // theirs grows only to kProbeIntervalMax.
  static constexpr Backoff kAnswerTimeout{.first = std::chrono::milliseconds(250),
                                          .max = std::chrono::seconds(16'384)};
  static constexpr Duration kProbeIntervalMax = std::chrono::seconds(2);
  static constexpr Backoff kRetryPause{.first = kHedgeDelay, .max = std::chrono::seconds(1)};
  static constexpr Duration kCheckIntervalMax = std::chrono::milliseconds(500);

  OwnerRound(const QuorumContext* context, const QuorumPartition& partition, Options options,
             Done done);

  void Begin();
  void AskMore(size_t count);
  void AskAll() { AskMore(SIZE_MAX); }
  // Asks all remaining owners, and stand-ins for those that are now unreachable.
  void Escalate();
  // Schedules the next progress check, which repeats until the round ends.
  void ScheduleCheck(Duration next);
  void CheckProgress();
  [[nodiscard]] std::vector<NodeId> FreeStandIns() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AddStandIns() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] bool IsReached(const QuorumPartition::Owner& owner) const;
  void GiveUp() { Finish(false); }
  void Ask(size_t index);
  void OnAnswer(size_t index, absl::StatusOr<internal::v1::OwnerAnswer> answer);
  // Records the answer. If the owner must be asked again, returns the delay.
  [[nodiscard]] std::optional<Duration> RecordAnswer(
      size_t index, absl::StatusOr<internal::v1::OwnerAnswer> answer)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AskAgain(size_t index, Duration pause);
  // Returns whether this is the local owner, and `self_last` still holds it back.
  [[nodiscard]] bool MustWait(size_t index) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns the next owner to ask, if there is one, and marks it as asked.
  [[nodiscard]] std::optional<size_t> TakeNext();
  // Returns whether no request is open, awaiting a retry or about to be sent.
  [[nodiscard]] bool IsIdle() const;
  void EscalateIfIdle();
  // Returns whether the owner at this index has not answered, and yet may.
  [[nodiscard]] bool MayStillAnswer(size_t index) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] bool IsEnough() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Ends a read that has waited only for an owner which no longer can answer. Returns whether it
  // did.
  bool FinishWithStandIns();
  // Returns whether the outstanding answers can no longer be enough.
  [[nodiscard]] bool IsHopeless() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Ends the round if it has not ended.
  void Finish(bool enough);

  const QuorumContext* const context_;
  const QuorumPartition partition_;
  const Options options_;
  const MonotonicTime begun_;
  Duration round_trip_{};  // to the farthest owner that is needed; only the constructor sets it

  mutable Mutex mutex_;
  // Owners are asked in this order.
  OwnerReplies replies_ ABSL_GUARDED_BY(mutex_);
  struct Progress {
    bool begun = false;
    bool open = false;  // asked, or to be asked again
    int attempts = 0;
    int timeouts = 0;  // consecutive timeouts
    int sent = 0;      // full requests, not counting probes
    int refused = 0;   // full requests that were definitely refused
    // The current or next request is the full one, not a probe.
    bool whole = true;
    bool clock_agrees = false;  // it has accepted a request with OwnerRequest.wall_us
    MonotonicTime since{};      // when the last request was sent
    MonotonicTime until{};
  };
  std::vector<Progress> progress_ ABSL_GUARDED_BY(mutex_);
  size_t asking_ ABSL_GUARDED_BY(mutex_) = 0;  // returned by TakeNext, perhaps not yet asked
  bool finished_ ABSL_GUARDED_BY(mutex_) = false;
  TimerId check_timer_ ABSL_GUARDED_BY(mutex_) = 0;
  Done done_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_QUORUM_OWNER_ROUND_H_
