#ifndef SERVER_REPLICATION_RAFT_GROUPS_STOP_COUNTER_H_
#define SERVER_REPLICATION_RAFT_GROUPS_STOP_COUNTER_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "absl/status/statusor.h"
#include "raft/raft_node.h"
#include "server/replication/applying/apply_work.h"
#include "server/replication/host_context.h"
#include "server/replication/wall_bounds.h"

namespace quorate {

// Returns what a majority of `voters` clocks shows at least and at most, given the bounds of some
// of them, or nullopt if those are too few. Where it takes two clocks, a wrong one only widens
// them.
[[nodiscard]] std::optional<WallBounds> BoundsOfMajority(std::span<WallBounds> known,
                                                         size_t voters);

// Makes a leader's group time count a stop, which no steady clock has measured (CommandTimes). Each
// command says what a majority of the voters' wall clocks show at most. The first of a term also
// says what they showed at least, as of the election, and the group time advances by the difference
// to the command before. Later ones do not, nor does the first after a transfer: while a group has
// a leader, no jump of wall clocks ends a ttl (docs/decisions/0016-records-expire-by-the-log.md).
//
// The Group owns it and uses it on its thread. The arguments of the constructor are the Group's.
class StopCounter {
 public:
  // A new leader waits this long for the voters' clocks. Its reads wait as long for the command
  // that counts the stop, which a full disk may refuse.
  static constexpr Duration kWaitMax = std::chrono::seconds(3);
  static constexpr Duration kReadClocksEvery = std::chrono::milliseconds(100);

  StopCounter(const HostContext* context, const ReplicaSpec* spec, const raft::RaftNode* node)
      : context_(context), spec_(spec), node_(node) {}

  // Call it before each Step.
  void Notice(const raft::Message& message);
  // Returns the wall times for a command proposed now, or an error while it must wait for them.
  [[nodiscard]] absl::StatusOr<CommandWallTimes> TimesOfNext(MonotonicTime now);
  void OnProposed(const internal::v1::Command& command, raft::LogIndex index);
  void OnApplied(const AppliedNotice& notice);
  // Decides whether the group time lags. The steady clock has counted since `counted_from`.
  void Update(MonotonicTime counted_from, MonotonicTime now);

  // Returns whether this leader may have records that expired in a stop, so that reads must wait.
  [[nodiscard]] bool lags() const { return lags_ && !has_waited_; }
  // Returns whether they have waited in vain. Only records without a ttl may then be served.
  [[nodiscard]] bool misses_stop() const { return lags_ && has_waited_; }
  // Returns whether it must propose an ExpireCommand to hide them. Another command might meet a
  // lock.
  [[nodiscard]] bool WantsCommand() const { return lags_ && applied_at_ && !expire_; }

 private:
  // The steady clock carries the bounds forward from `at`.
  struct Reading {
    WallBounds bounds;
    MonotonicTime at;
  };

  // Starts over in a new term. Returns whether this replica leads a group that counts stops.
  bool Follow(MonotonicTime now);
  [[nodiscard]] std::optional<Reading> ReadClocks(MonotonicTime now) const;
  // Returns Command.wall_ms_min for a first command that is proposed now.
  [[nodiscard]] uint64_t MsAtLeast(MonotonicTime now) const;

  const HostContext* const context_;
  const ReplicaSpec* const spec_;
  const raft::RaftNode* const node_;

  raft::Term transferred_from_;
  std::optional<Reading> latest_;
  // As of the last entry that was applied.
  raft::LogIndex applied_;
  uint64_t applied_ms_max_ = 0;
  bool has_rows_ = false;
  // Of the last term that this replica has led.
  raft::Term term_;
  MonotonicTime elected_at_;
  bool awaits_clocks_ = false;
  std::optional<Reading> at_election_;
  std::optional<MonotonicTime> applied_at_;  // when it had applied an entry of that term
  bool has_proposed_ = false;
  std::optional<raft::LogIndex> expire_;  // its first ExpireCommand
  bool has_waited_ = false;               // for kWaitMax since `applied_at_`
  bool lags_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_STOP_COUNTER_H_
