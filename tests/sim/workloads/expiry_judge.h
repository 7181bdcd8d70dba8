// What answers about records that expire must be, as a function of values.
//
// All times are true, virtual ones. In a raft keyspace a record
//   - is not seen gone before its ttl, by the fastest steady clock of the run, has passed since its
//     write or touch was sent;
//   - is not seen again once it was seen gone, nor after it was replaced or deleted;
//   - is not seen by who asks after a moment at which its group's leader kept up, and the group had
//     counted ttl + kExpiryLateMax, by the slowest clock, since the write or touch was answered.
//
// A group counts, of each leader, the time from when that one last appended to its log before
// it was elected, or started, whichever is later: until now while it leads, else until the sending
// of the last write that it acknowledged. So the bound is the same with faults and without, time
// with no leader included, but for what a change of leader may lose. While all clocks are right,
// that is at most kExpiryStopLossMax, even after a stop of all nodes.
//
// In a quorum keyspace a value is seen exactly until its ttl has passed by some node's wall clock:
// the slack is what these differ by, and kExpiryWallSlack. It hides older values for good.
//
// A write of unknown outcome may take effect at any time after it was sent, or never.
#ifndef TESTS_SIM_WORKLOADS_EXPIRY_JUDGE_H_
#define TESTS_SIM_WORKLOADS_EXPIRY_JUDGE_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/runtime/runtime.h"

namespace quorate::sim {

// A leader keeps up while it applies within this time all that it has appended.
inline constexpr Duration kExpiryCommitMax = std::chrono::milliseconds(25);
// The 100 ms that are promised, a commit that is under way, the removal's own, and the watch's
// step.
inline constexpr Duration kExpiryLateMax = std::chrono::milliseconds(160);
// The margin for wall clocks, and the delay of a heartbeat.
inline constexpr Duration kExpiryStopLossMax = std::chrono::milliseconds(2100);
inline constexpr Duration kExpiryWallSlack = std::chrono::milliseconds(10);

struct TimeSpan {
  Duration from{};
  Duration until{};
};

// One leader's term.
struct Reign {
  TimeSpan led{};
  // When it last appended before that, or started.
  Duration counts_from{};
  // Moments at which it had been keeping up for longer than kExpiryLateMax. Ascending.
  std::vector<TimeSpan> kept_up{};
};

// What one call did to one key, and what it saw there before that.
struct ExpiryStep {
  enum class Did : uint8_t { kNothing, kSet, kTouch, kRemove };
  enum class Saw : uint8_t { kNothing, kAbsent, kPresent };

  Duration begin{};
  // Unset: the outcome is unknown.
  std::optional<Duration> end{};
  Did did = Did::kNothing;
  // No two writes have the same. Empty: a counter's, which cannot be told apart.
  std::string value{};
  Duration ttl{};  // 0: never
  Saw saw = Saw::kNothing;
  // Empty: any.
  std::string seen{};
  // Reads: the time that was said to be left; 0: it does not expire.
  std::optional<Duration> left{};
  // Of what it wrote or read, in their order. Empty: not told.
  std::string version{};
  // Quorum keyspaces: the least that any wall clock showed during the call; the most; and the most
  // that any had ever shown by its end.
  TimeSpan wall{};
  Duration wall_ever{};
  // The request may still be on its way somewhere.
  bool repeated = false;
};

struct ExpiryKey {
  bool quorum = false;
  uint64_t group = 0;  // raft keyspaces; 0: not known
  std::vector<ExpiryStep> steps{};
};

struct ExpiryRun {
  std::map<std::string, ExpiryKey> keys;
  // By group, in their order.
  std::map<uint64_t, std::vector<Reign>> reigns;
  // Of steady clocks.
  double rate_min = 1;
  double rate_max = 1;
  // Until then all clocks were right, and all nodes of a release that counts stops.
  Duration stops_count_until{};
};

struct ExpiryVerdict {
  // One for each key at most.
  std::vector<std::string> violations;
  // How sharp it was, by name.
  std::map<std::string, uint64_t> counts;
};

[[nodiscard]] ExpiryVerdict JudgeExpiry(const ExpiryRun& run);

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_EXPIRY_JUDGE_H_
