// Questions to other nodes that wait for their answers.
#ifndef SERVER_EXCHANGE_PENDING_RPCS_H_
#define SERVER_EXCHANGE_PENDING_RPCS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "common/callback.h"
#include "common/mutex.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Matches answers to questions by number; each question ends once, by its time, with its answer or
// DEADLINE_EXCEEDED. Any thread; `done` comes on the thread that brought the answer or on the
// control loop, and must not block.
template <class Answer>
class PendingRpcs {
 public:
  // Memory is bounded by what the askers hold, and so is what one partition takes of it; this only
  // stops a runaway: more than all requests that a node serves, with a question to each owner.
  static constexpr size_t kOpenMax = size_t{1} << 18;

  // `control` outlives the book, and its tasks do not run after it. `first` differs from start to
  // start, so that answers to an earlier life match nothing.
  PendingRpcs(Executor* control, uint64_t first) : control_(control), next_(first) {}

  // The question's number. Nothing: too many are open; `done` was told so.
  std::optional<uint64_t> Open(MonotonicTime until, Callback<Answer> done) {
    const std::optional<uint64_t> question = Enter(done);
    if (!question) {
      done(absl::ResourceExhaustedError("too many questions to other nodes are open"));
      return std::nullopt;
    }
    const TimerId timer = control_->PostAt(until, [this, number = *question] {
      End(number, absl::DeadlineExceededError("no answer from the node that was asked"));
    });
    const MutexLock lock(&mutex_);
    if (const auto found = open_.find(*question); found != open_.end()) {
      found->second.timer = timer;  // else it came at once: nobody was asked yet
    }
    return question;
  }

  // Nothing happens when it has ended already, or was asked in an earlier life.
  void End(uint64_t question, absl::StatusOr<Answer> answer) {
    std::optional<Question> ended;
    {
      const MutexLock lock(&mutex_);
      const auto found = open_.find(question);
      if (found == open_.end()) {
        return;
      }
      ended = std::move(found->second);
      open_.erase(found);
    }
    control_->Cancel(ended->timer);
    ended->done(std::move(answer));
  }

 private:
  struct Question {
    Callback<Answer> done;
    TimerId timer = 0;  // of its time-out
  };

  // Takes `done` if there is room.
  std::optional<uint64_t> Enter(Callback<Answer>& done) {
    const MutexLock lock(&mutex_);
    if (open_.size() >= kOpenMax) {
      return std::nullopt;
    }
    open_.emplace(++next_, Question{.done = std::move(done)});
    return next_;
  }

  Executor* const control_;
  Mutex mutex_;
  uint64_t next_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, Question> open_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_PENDING_RPCS_H_
