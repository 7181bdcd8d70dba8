#ifndef RAFT_CONFIGURATION_H_
#define RAFT_CONFIGURATION_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/config.h"
#include "raft/types.h"

namespace quorate::raft {

// Payload of an EntryKind::kConfig entry:
//
//   | format = 1 (1 byte) | epoch (8 bytes) | voters | outgoing | learners |
//
// Each list: count (1 byte), then ids (8 bytes each). All numbers are little endian.
//
// The configuration must be valid.
std::string EncodeConfiguration(const Configuration& configuration);
// Returns kDataLoss, with the reason, for bytes that EncodeConfiguration cannot have produced.
absl::StatusOr<Configuration> DecodeConfiguration(std::string_view bytes);

// Returns kInvalidArgument unless there is a voter, no learner is in `voters`, and each list is
// sorted and has at most kMembersMax distinct, non-zero ids. A learner may be in `outgoing`: it is
// being demoted, and votes until the group leaves the joint configuration.
inline constexpr size_t kMembersMax = 64;
absl::Status CheckConfiguration(const Configuration& configuration);

// Returns the configuration that starts the change from `now` to `target`, neither of them joint.
// It is joint if the voters differ, and `target` itself otherwise (Raft thesis, section 4.3).
Configuration FirstStep(const Configuration& now, const Configuration& target);
Configuration LeaveJoint(Configuration joint);

// The configurations in a replica's log. The latest takes effect as soon as it is appended,
// committed or not (Raft thesis, section 4.1), so truncating the log may restore an earlier one.
// Owned by RaftCore; same thread.
class ConfigurationHistory {
 public:
  // `base` is the configuration at `index`, where the log starts.
  ConfigurationHistory(LogIndex index, Configuration base) {
    history_.emplace_back(index, std::move(base));
  }

  [[nodiscard]] const Configuration& latest() const { return history_.back().second; }
  // Returns the index of the latest configuration's entry, or of the log's start.
  [[nodiscard]] LogIndex latest_index() const { return history_.back().first; }
  // Returns true if `self` is a voter, or if the entry that removes it is not yet committed: its
  // log may then be the only one that can win an election (Raft thesis, section 4.2.2).
  [[nodiscard]] bool MayLead(ReplicaId self, LogIndex commit) const;
  // `index` must be above latest_index().
  void Add(LogIndex index, Configuration configuration);
  // Drops the configurations after `previous`. Returns true if there were any.
  bool CutAfter(LogIndex previous);
  // Drops the configurations that a committed one has superseded.
  void CommittedTo(LogIndex commit);
  // Restarts the history at a snapshot.
  void Reset(LogIndex index, Configuration base);

 private:
  std::vector<std::pair<LogIndex, Configuration>> history_;  // never empty
};

}  // namespace quorate::raft

#endif  // RAFT_CONFIGURATION_H_
