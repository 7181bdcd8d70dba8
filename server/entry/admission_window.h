#ifndef SERVER_ENTRY_ADMISSION_WINDOW_H_
#define SERVER_ENTRY_ADMISSION_WINDOW_H_

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/callback.h"
#include "common/mutex.h"
#include "common/random.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Limits the work that each keyspace has in flight, so that the node's queues stay short
// (docs/decisions/0031-admit-by-delay.md). All keyspaces have the same share, which shrinks while
// the node is overloaded and grows otherwise. So only those that use most are held back. Their
// requests wait here briefly, and are then refused with QUEUE_FULL. Admission bounds their memory.
//
// A keyspace that has lately asked for less than its part of the node's work is always admitted. So
// are a few requests beside a hot key. A node that is not overloaded refuses nothing.
//
// The node owns it, and stops its loops before destroying it. Thread-safe.
class AdmissionWindow {
 private:
  struct Account;

 public:
  // A keyspace has an account for each kind. Bulk work has a share of its own, which shrinks
  // sooner.
  enum class Kind : uint8_t { kSmall, kLock, kPipeline, kBlocked, kBulk };

  struct Request {
    std::string_view keyspace{};
    Kind kind = Kind::kSmall;
    // Forwarded requests have their own accounts, or two nodes could wait for each other's.
    bool forwarded = false;
    size_t cost = 0;  // in bytes
    // It continues a scan or a restore, so it waits but is never refused.
    bool continues = false;
    MonotonicTime deadline = MonotonicTime::max();
    std::optional<uint64_t> routing_hash{};  // of a single operation
  };
  // An admitted request's part of the window. If it is never returned, it lapses within seconds.
  struct Slot {
    std::shared_ptr<Account> account;
    size_t cost = 0;
    uint64_t lapses_in = 0;  // the first generation in which it does not count
    MonotonicTime taken;
  };

  explicit AdmissionWindow(const Runtime& runtime);

  // Returns a slot, or QUEUE_FULL, or nothing if the request must Wait.
  [[nodiscard]] std::optional<absl::StatusOr<Slot>> TryEnter(const Request& request);
  // `start` runs once, before the deadline, on Runtime::requests or else with an error.
  void Wait(const Request& request, Callback<Slot> start);
  // The time of a request that was not `served` says nothing of the node's speed.
  void Leave(const Slot& slot, bool served);
  // Returns a reply that first calls Leave.
  template <class Response>
  [[nodiscard]] Callback<Response> LeaveBefore(Slot slot, Callback<Response> reply) {
    return [this, slot = std::move(slot),
            reply = std::move(reply)](absl::StatusOr<Response> answer) mutable {
      Leave(slot, answer.ok() || absl::IsNotFound(answer.status()));
      reply(std::move(answer));
    };
  }
  // Refuses all requests that wait, now or later.
  void Stop();

 private:
  static constexpr size_t kGenerationsMax = 12;
  static constexpr uint32_t kHashRanges = 64;

  struct Waiting {
    size_t cost = 0;
    MonotonicTime since;
    MonotonicTime until;
    MonotonicTime deadline;
    bool continues = false;
    Callback<Slot> start;
  };
  struct Account {
    std::string keyspace;
    Kind kind = Kind::kSmall;
    size_t inflight = 0;                                  // the sum of `by_generation`
    std::array<size_t, kGenerationsMax> by_generation{};  // by Slot::lapses_in
    std::deque<Waiting> waiting{};
    MonotonicTime rests_until{};  // bulk work pauses if even one request is more than its share
    // The cost of recent requests, which is halved with each generation.
    size_t admitted_lately = 0;
    size_t refused_lately = 0;
    int flood_generations = 0;  // for how many in a row most requests were refused
    std::array<size_t, kHashRanges> asked_lately{};  // by routing hash
    Counter* delayed = nullptr;                      // these two are null until they are needed
    Counter* refused = nullptr;
  };
  struct Share {
    [[nodiscard]] bool IsLate(const Pressure::State& state, Duration target) const;
    // Ends the current interval. `thirds_kept` matters only if the share `shrinks`.
    void Resize(bool shrinks, size_t thirds_kept, MonotonicTime now);

    size_t bytes = 0;
    MonotonicTime pressed_until{};  // it has shrunk lately, so requests may be refused
    bool has_shrunk = false;        // at the last adjustment
    // These describe the current interval.
    size_t peak_bytes = 0;  // of any one account
    Duration latency_sum{0};
    int64_t finished = 0;
  };
  // A keyspace's accounts, by kind and origin; null until they are used.
  using Accounts = std::array<std::shared_ptr<Account>, 10>;
  using Decided = std::vector<std::pair<Callback<Slot>, absl::StatusOr<Slot>>>;

  const std::shared_ptr<Account>& AccountOf(const Request& request)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Share& ShareOf(const Account& account) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return account.kind == Kind::kBulk ? bulk_ : small_;
  }
  [[nodiscard]] size_t ShareUsedBy(const Account& account) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] bool Fits(const Account& account, size_t cost, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] static bool IsBesideHotKey(const Account& account, const Request& request);
  Slot Take(const std::shared_ptr<Account>& account, size_t cost, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Refuse(Account* account, size_t cost, Duration time_left)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns false, and leaves `waiting` as it is, after Stop.
  bool Enqueue(const Request& request, Waiting* waiting);
  // Adjusts the shares if an interval has passed.
  void Adjust(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ResizeBulkShare(const Pressure::State& state, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void NextGeneration() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ScheduleStart() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Starts the requests that fit now. With `on_timer`, it also decides on those whose time is up.
  void StartWaiting(bool on_timer);
  void Decide(const std::shared_ptr<Account>& account, bool on_timer, MonotonicTime now,
              Decided* decided) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock* const clock_;
  Executor* const loop_;
  const std::shared_ptr<Pressure> pressure_;
  const std::shared_ptr<MetricsRegistry> metrics_;
  MetricFamily<Counter>& delayed_;
  MetricFamily<Counter>& refused_;

  Mutex mutex_;
  std::map<std::string, Accounts, std::less<>> accounts_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<Account>> with_waiting_ ABSL_GUARDED_BY(mutex_);
  size_t admitted_lately_ ABSL_GUARDED_BY(mutex_) = 0;    // by all accounts
  MonotonicTime delays_until_ ABSL_GUARDED_BY(mutex_){};  // bulk work has lately delayed others
  SeededRandom random_ ABSL_GUARDED_BY(mutex_);
  Share small_ ABSL_GUARDED_BY(mutex_);
  Share bulk_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime adjusted_at_ ABSL_GUARDED_BY(mutex_){};
  uint64_t generation_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime generation_began_ ABSL_GUARDED_BY(mutex_){};
  bool start_scheduled_ ABSL_GUARDED_BY(mutex_) = false;
  bool timer_set_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::shared_ptr<void>> collectors_;  // last, because they read the other members
};

}  // namespace quorate

#endif  // SERVER_ENTRY_ADMISSION_WINDOW_H_
