#ifndef CLIENT_SRC_CALLS_ATTEMPT_TIMEOUTS_H_
#define CLIENT_SRC_CALLS_ATTEMPT_TIMEOUTS_H_

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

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
  Duration quick_check{};  // see QuickCheckFor; zero once the node has shown that it lives

  // Only AttemptTimeouts uses the fields below.
  int number = 0;                 // among the operation's attempts; 0: none is open
  OpenAttempt* before = nullptr;  // links in the list of recently sent attempts
  OpenAttempt* behind = nullptr;
  std::pair<MonotonicTime, uint64_t> next_check{};  // its key in the map of slow attempts
  bool slow = false;
  std::optional<MonotonicTime> doubted_at;  // its first quick check
};

// Decides when to abandon an unanswered attempt. It gives up early on a silent node, and waits
// longer for one that is slow but alive. Slow nodes are probed twice a second, and any other
// response from them also counts as a sign of life.
//
// The response or OnSilence, whichever comes first, continues the operation. A late response to an
// earlier attempt may still complete it, which saves a retry.
//
// A short timeout is too short to tell slow from dead by waiting. Such a call asks a witness, the
// node that it would try next. It leaves early only if the witness answers while its own node
// answers nothing, and, where it needs the leader, if the witness names another one.
//
// A fast response costs two short locks, and without short timeouts the timer fires at most twice a
// second. Each client has one, kept alive by its timers and probes. Thread-safe.
class AttemptTimeouts : public std::enable_shared_from_this<AttemptTimeouts> {
 public:
  // The arguments must outlive the transport's last response and the last timer.
  AttemptTimeouts(Transport* transport, const Clock* clock, Executor* executor,
                  std::shared_ptr<Router> router)
      : transport_(transport), clock_(clock), executor_(executor), router_(std::move(router)) {}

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
    MonotonicTime heard = MonotonicTime::min();     // when the last answered request was sent
    bool asked = false;                             // a probe is in flight
    MonotonicTime answered = MonotonicTime::min();  // when its last answer came
  };
  using WitnessName = std::pair<std::string /*address*/, std::string /*keyspace*/>;
  struct Witness {
    MonotonicTime asked = MonotonicTime::min();
    bool is_open = false;
    // These describe its last answer.
    MonotonicTime heard = MonotonicTime::min();  // as Node::heard
    Duration took{};
    std::map<uint64_t /*group*/, uint64_t /*node*/> leaders;
  };
  // What a check does after it has released the lock.
  struct Findings {
    std::vector<std::pair<std::shared_ptr<Operation>, bool /*lives*/>> silent;
    std::vector<std::string> unheard;
    std::vector<WitnessName> witnesses;
    std::set<std::string> left_early;
  };

  void SetTimer(MonotonicTime when) ABSL_LOCKS_EXCLUDED(mutex_);
  void CheckAttempts(MonotonicTime timer) ABSL_LOCKS_EXCLUDED(mutex_);
  void CheckSlow(OpenAttempt* attempt, MonotonicTime now, Findings* findings)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] bool WitnessSaysLeave(OpenAttempt* attempt, MonotonicTime now, Findings* findings)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AskWitness(const WitnessName& name) ABSL_LOCKS_EXCLUDED(mutex_);
  void ProbeLiveness(const std::string& address) ABSL_LOCKS_EXCLUDED(mutex_);
  void Unlink(OpenAttempt* attempt) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ScheduleCheck(OpenAttempt* attempt, MonotonicTime when)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Transport* const transport_;
  const Clock* const clock_;
  Executor* const executor_;
  const std::shared_ptr<Router> router_;

  Mutex mutex_;
  // The recent attempts, in the order sent.
  OpenAttempt* first_ ABSL_GUARDED_BY(mutex_) = nullptr;
  OpenAttempt* last_ ABSL_GUARDED_BY(mutex_) = nullptr;
  // The slow attempts and those with a short timeout, ordered by the time of their next check.
  std::map<std::pair<MonotonicTime, uint64_t>, OpenAttempt*> slow_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_check_id_ ABSL_GUARDED_BY(mutex_) = 0;
  // The nodes that have a slow attempt.
  std::map<std::string, Node> nodes_ ABSL_GUARDED_BY(mutex_);
  // After a node has answered a probe, short timeouts cause no other for a while.
  std::map<std::string, MonotonicTime> trusted_until_ ABSL_GUARDED_BY(mutex_);
  std::map<WitnessName, Witness> witnesses_ ABSL_GUARDED_BY(mutex_);
  // The timer that counts; one that an earlier timer has replaced does nothing.
  MonotonicTime timer_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::max();
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_ATTEMPT_TIMEOUTS_H_
