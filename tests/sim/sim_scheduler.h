// The simulator's heart: one queue of events on virtual time, run by one thread.
//
// Everything that happens in a simulated run is an event here: a task of an event loop, a message
// that arrives, a RocksDB job, a fault. Events run in the order of (virtual time, order of
// posting), virtual time jumps from one to the next, and every choice is drawn from one seed; so
// the same seed gives the same run, and `hash()` shows it.
#ifndef TESTS_SIM_SIM_SCHEDULER_H_
#define TESTS_SIM_SIM_SCHEDULER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <vector>

#include "common/random.h"
#include "server/runtime/runtime.h"

namespace quorate::sim {

// Stands for "no node" where a node's number is asked for.
inline constexpr uint32_t kNoNode = ~uint32_t{0};

// Owned by the test; outlives everything that runs on it. One thread.
class SimScheduler {
 public:
  explicit SimScheduler(uint64_t seed);
  SimScheduler(const SimScheduler&) = delete;
  SimScheduler& operator=(const SimScheduler&) = delete;

  // Virtual time, the same for all nodes. Their own clocks (SimClock) may differ from it.
  [[nodiscard]] MonotonicTime Now() const { return now_; }

  // Runs `task` at `when`, or next if that has passed. `label` is a literal that names the kind of
  // event, `node` whom it concerns; both go into the hash.
  void At(MonotonicTime when, const char* label, uint32_t node, Task task);
  void After(Duration delay, const char* label, uint32_t node, Task task) {
    At(now_ + delay, label, node, std::move(task));
  }

  // Runs the next event; false when there is none.
  bool RunOne();
  // Runs all events up to `end`, then stands at `end`.
  void RunUntil(MonotonicTime end);
  void RunFor(Duration duration) { RunUntil(now_ + duration); }
  // Runs until `done()` (looked at after each event) or until `limit` has passed. Says which.
  bool RunUntilTrue(const std::function<bool()>& done, Duration limit);

  // The present event does something that takes so long, such as a disk's work. What its node sends
  // leaves by then, and the loop whose task it is goes on then; nobody else waits. Between events:
  // nothing.
  void Take(Duration time) {
    if (running_) {
      taken_ += time;
    }
  }
  // For the rest of the present event nothing takes time.
  void TakeNoMore() {
    running_ = false;
    taken_ = Duration::zero();
  }
  // By the present event so far.
  [[nodiscard]] Duration taken() const { return taken_; }

  // Called after each event, e.g. to check invariants. Null removes it.
  void SetAfterEvent(std::function<void()> hook) { after_event_ = std::move(hook); }

  // Adds something that happened within an event (a file written) to the hash.
  void Note(std::string_view label, uint32_t node, uint64_t value);
  // Over all events and notes so far, in order.
  [[nodiscard]] uint64_t hash() const { return hash_; }
  [[nodiscard]] uint64_t events() const { return events_run_; }
  // What runs, or ran last.
  struct Happening {
    const char* label = "";
    uint32_t node = kNoNode;
    Duration taken{};  // once it has ended
  };
  [[nodiscard]] const Happening& last() const { return last_; }

  // A generator of its own for one part of the simulation, found by name: what one part draws, and
  // whether another part exists at all, changes nothing for the others. So a run that leaves out
  // one fault is the same run until then. What comes anew after a crash says when it began its
  // life: that stays the same when an earlier crash is left out, and a number of lives would not.
  // Asked for once more, it is another one: two lives may begin in one moment.
  [[nodiscard]] SeededRandom RandomFor(std::string_view name, uint32_t node = kNoNode,
                                       MonotonicTime since = {});
  [[nodiscard]] uint64_t seed() const { return seed_; }

 private:
  struct Event {
    const char* label = nullptr;
    uint32_t node = kNoNode;
    Task task;
  };
  // The heap holds these and leaves the events where they are: a task is dear to move.
  struct Due {
    MonotonicTime when;
    uint64_t sequence;
    size_t event;  // in events_
  };
  // For a heap whose front is the earliest event.
  struct Later {
    bool operator()(const Due& a, const Due& b) const {
      return a.when != b.when ? a.when > b.when : a.sequence > b.sequence;
    }
  };

  const uint64_t seed_;
  MonotonicTime now_;
  uint64_t next_sequence_ = 0;
  uint64_t events_run_ = 0;
  Happening last_;
  bool running_ = false;  // an event that may take time
  Duration taken_{};
  uint64_t hash_;
  std::vector<Due> heap_;
  std::vector<Event> events_;
  std::vector<size_t> free_;              // places in events_
  std::map<uint64_t, uint64_t> streams_;  // how often each was asked for
  std::function<void()> after_event_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_SIM_SCHEDULER_H_
