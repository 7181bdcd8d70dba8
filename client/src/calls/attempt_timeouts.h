// Which attempts are waited for, and for how long.
#ifndef CLIENT_SRC_CALLS_ATTEMPT_TIMEOUTS_H_
#define CLIENT_SRC_CALLS_ATTEMPT_TIMEOUTS_H_

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "client/src/calls/retry_policy.h"
#include "client/src/routing/router.h"
#include "client/src/transport/transport.h"
#include "common/executor.h"
#include "common/mutex.h"

namespace quorate::client {

class Operation;

// An operation's attempt under way. Part of the operation, and guarded by AttemptTimeouts while it
// is open.
struct OpenAttempt {
  Operation* operation = nullptr;
  Target target;
  MonotonicTime sent;
  AttemptTerms terms;

  // Patience's own.
  int number = 0;                 // among the operation's attempts; 0: none is open
  OpenAttempt* before = nullptr;  // among the young ones
  OpenAttempt* behind = nullptr;
  std::pair<MonotonicTime, uint64_t> look{};  // its place among the slow ones
  bool slow = false;
};

// Slow is not dead. An attempt without an answer is cut off when nothing is heard of its node
// either; at one that lives it is waited for, longer. Who is slow is asked something small twice a
// second, and all other answers of it count as well.
//
// An attempt is carried on by whichever comes first, its answer or OnSilence. Late answers of
// earlier ones may end an operation, so that nothing is asked again for nothing.
//
// What is answered soon costs two short locks, and the client a timer twice a second at most. One
// per client, held by its timers and questions; any thread.
class AttemptTimeouts : public std::enable_shared_from_this<AttemptTimeouts> {
 public:
  // All outlive the last answer of the transport and the last timer.
  AttemptTimeouts(Transport* transport, const Clock* clock, Executor* executor)
      : transport_(transport), clock_(clock), executor_(executor) {}

  // Attempt `number` is about to be sent; none of its operation is open. The operation lives until
  // the transport has answered.
  void Begin(OpenAttempt* attempt, int number) ABSL_LOCKS_EXCLUDED(mutex_);
  // The answer to the operation's attempt `number`, now open or an earlier one. True: the caller
  // carries the operation on. `is_answer`: the node gave it; `late_counts`: of an earlier attempt,
  // too.
  [[nodiscard]] bool End(OpenAttempt* attempt, int number, bool is_answer, bool late_counts)
      ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Node {
    MonotonicTime heard = MonotonicTime::min();  // it answered what was asked then
    bool asked = false;                          // and has not answered
  };

  void Look() ABSL_LOCKS_EXCLUDED(mutex_);
  void AskWhetherItLives(const std::string& address) ABSL_LOCKS_EXCLUDED(mutex_);
  void Unlink(OpenAttempt* attempt) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void LookAgainAt(OpenAttempt* attempt, MonotonicTime when) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Transport* const transport_;
  const Clock* const clock_;
  Executor* const executor_;

  Mutex mutex_;
  // In the order in which they were sent.
  OpenAttempt* first_ ABSL_GUARDED_BY(mutex_) = nullptr;
  OpenAttempt* last_ ABSL_GUARDED_BY(mutex_) = nullptr;
  // By the time of the next look.
  std::map<std::pair<MonotonicTime, uint64_t>, OpenAttempt*> slow_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_look_ ABSL_GUARDED_BY(mutex_) = 0;
  // Those that are slow with something.
  std::map<std::string, Node> nodes_ ABSL_GUARDED_BY(mutex_);
  bool timer_set_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_ATTEMPT_TIMEOUTS_H_
