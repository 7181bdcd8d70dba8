// One question to the owners of a partition, asked until enough of them have answered.
#ifndef SERVER_QUORUM_OWNER_ROUND_H_
#define SERVER_QUORUM_OWNER_ROUND_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "server/quorum/quorum_partition.h"
#include "server/runtime/runtime.h"
#include "server/storage/version.h"

namespace quorate {

// What one owner has said so far.
struct OwnerReply {
  QuorumPartition::Owner owner;
  // Its answer, once it gave one.
  std::optional<internal::v1::OwnerAnswer> answer{};
  // The newest version it has, as far as it said; none: it has none, or has not answered.
  Version version{};
  // A merge that it has not answered yet, did not answer, or did not surely refuse.
  bool maybe_stored = false;
  // Will not answer otherwise, however often it is asked.
  bool out = false;
  // It is there, but cannot serve: it is damaged, or still being started.
  bool unfit = false;
  // Of a write that needs one answer: it has given none, and its node is not heard from.
  bool missed = false;
  // Not an owner, but a node that stands in for the one at this position (sloppy keyspaces).
  std::optional<size_t> stands_in_for{};
  // It and the owner that it stands in for have both answered: they count as one.
  bool doubled = false;
  // Why there is no answer, for people.
  std::string refusal{};
};

using OwnerVoices = std::vector<OwnerReply>;

// Whether the voice counts as an owner's.
[[nodiscard]] inline bool HasAnswered(const OwnerReply& voice) {
  return voice.answer.has_value() && !voice.doubled;
}

// Asks as many as are needed first, those that seem alive and this node before others; the rest
// when one of these is slow or refuses. Who refuses for the time being is asked again.
//
// Slow is not dead: an owner that is silent is waited for as long as there is time. Since a message
// may have been lost, it is asked in ever longer intervals whether it has what it was sent, and is
// sent that again only if not; while it has it in its log, that question waits there (ServeOwner).
// So an owner logs a write once, however slow it is.
//
// In sloppy keyspaces other nodes are asked in the place of owners that are out of reach, each for
// one of them: their nodes were not heard from for some time (OwnerClient::SeemsAlive), or say
// that they cannot serve.
//
// Keeps itself alive until it is done. Any thread.
class OwnerRound : public std::enable_shared_from_this<OwnerRound> {
 public:
  struct Question {
    internal::v1::OwnerRequest request;
    // Answers without which there cannot be enough.
    size_t needed = 1;
    // Ask all owners at once, not only as many as are needed.
    bool ask_all = false;
    // A merge that owners probably have: they are asked for it before it is sent.
    bool likely_there = false;
    // Ask this node only when another has answered, or when none can and its own answer is enough.
    bool self_last = false;
    MonotonicTime deadline;
    // Whether these suffice. Looked at after each answer, one at a time.
    std::function<bool(const OwnerVoices&)> enough;
  };
  // `enough`: the question's. False: the deadline has passed, too few are left that could answer,
  // or the partition is placed otherwise by now (OwnerClient::Renewed).
  using Done = absl::AnyInvocable<void(OwnerVoices voices, bool enough)>;

  // `context` outlives it. `done` is called once, by the deadline, on any thread.
  static void Run(const QuorumContext* context, const QuorumPartition& partition, Question question,
                  Done done);

 private:
  // An owner that is silent for so long is not waited for before other owners are asked. Reads do
  // not wait much longer than most answers take (LatencyTracker).
  static constexpr Duration kPatience = std::chrono::milliseconds(50);
  // When a question may have been lost: doubled each time. Of the small ones, which cost nothing,
  // there is one every kAskEveryMax.
  static constexpr Duration kAnswerTimeout = std::chrono::milliseconds(250);
  static constexpr Duration kAskEveryMax = std::chrono::seconds(2);
  static constexpr Duration kPauseMax = std::chrono::seconds(1);
  static constexpr Duration kLookEveryMax = std::chrono::milliseconds(500);
  // What an owner that cannot serve yet is given before others stand in for it.
  static constexpr Duration kStartTime = std::chrono::seconds(1);

  OwnerRound(const QuorumContext* context, const QuorumPartition& partition, Question question,
             Done done);

  void Begin();
  void AskMore(size_t count);
  void AskAll() { AskMore(SIZE_MAX); }
  // Everybody, and stand-ins for whoever is out of reach by now.
  void LosePatience();
  // Looks after the round `next` from now, and so on until its end.
  void LookIn(Duration next);
  void Look();
  [[nodiscard]] std::vector<NodeId> FreeStandIns() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AddStandIns() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] bool IsReached(const QuorumPartition::Owner& owner) const;
  void GiveUp() { Finish(false); }
  void Ask(size_t index);
  void OnAnswer(size_t index, absl::StatusOr<internal::v1::OwnerAnswer> answer);
  // Takes the answer down. Something: this owner is to be asked again after that time.
  [[nodiscard]] std::optional<Duration> Note(size_t index,
                                             absl::StatusOr<internal::v1::OwnerAnswer> answer)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AskAgain(size_t index, Duration pause);
  // Until another one has answered.
  [[nodiscard]] bool MustWait(size_t index) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The next in the row, marked as asked; nothing: there is none.
  [[nodiscard]] std::optional<size_t> TakeNext();
  // Nobody who was asked has an answer to give any more, and nobody is just being asked.
  [[nodiscard]] bool IsIdle() const;
  void GoOnWhenIdle();
  // Nobody is left whose answer could still make it enough.
  [[nodiscard]] bool IsHopeless() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Ends the round if it has not ended.
  void Finish(bool enough);

  const QuorumContext* const context_;
  const QuorumPartition partition_;
  const Question question_;
  const MonotonicTime begun_;

  mutable Mutex mutex_;
  // In the order in which they are asked.
  OwnerVoices voices_ ABSL_GUARDED_BY(mutex_);
  struct Asked {
    bool begun = false;
    bool open = false;  // asked, or to be asked again
    int questions = 0;
    int unheard = 0;  // of these, the last ones in a row that met with silence
    int sent = 0;     // of these, those that were more than whether it has what was sent before
    int refused = 0;  // of those, surely
    // The next or present question is the whole one.
    bool whole = true;
    bool clock_agrees = false;  // it has taken a question with OwnerRequest.wall_us
    MonotonicTime since{};      // the last time
    MonotonicTime until{};
  };
  std::vector<Asked> asks_ ABSL_GUARDED_BY(mutex_);
  size_t asking_ ABSL_GUARDED_BY(mutex_) = 0;  // taken, and perhaps not asked yet
  bool finished_ ABSL_GUARDED_BY(mutex_) = false;
  TimerId look_ ABSL_GUARDED_BY(mutex_) = 0;  // the next one
  Done done_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_QUORUM_OWNER_ROUND_H_
