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

// An attempt in flight. Its operation owns it, and AttemptTimeouts' mutex guards it while open.
struct OpenAttempt {
  Operation* operation = nullptr;
  Target target;
  MonotonicTime sent;
  AttemptDeadlines deadlines;

  // Only AttemptTimeouts uses the fields below.
  int number = 0;                 // among the operation's attempts; 0: none is open
  OpenAttempt* before = nullptr;  // links in the list of recently sent attempts
  OpenAttempt* behind = nullptr;
  std::pair<MonotonicTime, uint64_t> next_check{};  // its key in the map of slow attempts
  bool slow = false;
};

// Decides when to abandon an unanswered attempt. It gives up early on a silent node, and waits
// longer for one that is slow but alive. Slow nodes are probed twice a second, and any other
// response from them also counts as a sign of life.
//
// The response or OnSilence, whichever comes first, continues the operation. A late response to an
// earlier attempt may still complete it, which saves a retry.
//
// A fast response costs two short locks, and the timer fires at most twice a second. Each client
// has one, kept alive by its timers and probes. Thread-safe.
class AttemptTimeouts : public std::enable_shared_from_this<AttemptTimeouts> {
 public:
  // The arguments must outlive the transport's last response and the last timer.
  AttemptTimeouts(Transport* transport, const Clock* clock, Executor* executor)
      : transport_(transport), clock_(clock), executor_(executor) {}

  // Registers attempt `number` before it is sent. Its operation must have no other open attempt,
  // and must live until the transport responds.
  void Begin(OpenAttempt* attempt, int number) ABSL_LOCKS_EXCLUDED(mutex_);
  // Reports the end of attempt `number`, and returns whether the caller should continue the
  // operation. `is_answer` means that the node itself responded. With `late_counts`, the response
  // to an abandoned attempt is accepted too.
  [[nodiscard]] bool End(OpenAttempt* attempt, int number, bool is_answer, bool late_counts)
      ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Node {
    MonotonicTime heard = MonotonicTime::min();  // when the last answered request was sent
    bool asked = false;                          // a probe is in flight
  };

  void CheckAttempts() ABSL_LOCKS_EXCLUDED(mutex_);
  void ProbeLiveness(const std::string& address) ABSL_LOCKS_EXCLUDED(mutex_);
  void Unlink(OpenAttempt* attempt) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ScheduleCheck(OpenAttempt* attempt, MonotonicTime when)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Transport* const transport_;
  const Clock* const clock_;
  Executor* const executor_;

  Mutex mutex_;
  // The recent attempts, in the order sent.
  OpenAttempt* first_ ABSL_GUARDED_BY(mutex_) = nullptr;
  OpenAttempt* last_ ABSL_GUARDED_BY(mutex_) = nullptr;
  // The slow attempts, ordered by the time of their next check.
  std::map<std::pair<MonotonicTime, uint64_t>, OpenAttempt*> slow_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_check_id_ ABSL_GUARDED_BY(mutex_) = 0;
  // The nodes that have a slow attempt.
  std::map<std::string, Node> nodes_ ABSL_GUARDED_BY(mutex_);
  bool timer_set_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_ATTEMPT_TIMEOUTS_H_
