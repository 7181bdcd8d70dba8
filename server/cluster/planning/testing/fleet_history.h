// What happens to a fleet, as text: drawn, played, and shrunk to what still shows a fault.
//
//   node a/b 2        joins, in that zone ("-": none) and with that weight
//   raft 8 3          a keyspace is created: 8 partitions of 3 replicas
//   quorum 8 3 2 1    the same; writes ask for 2 owners, reads for 1
//   silent 3          node 3 is away for seconds; `gone 3`: for long; `up 3`: it is back
//   fail 3            a store of node 3 has failed, until it is `up` again
//   disk 3 1000 200   its volume has 1000 MiB, of which other files take 200
//   data 1 40         partitions of the first keyspace hold up to 40 MiB each
//   drain 3           `undrain 3`; `remove 3`, where it is not up
//   damage 3 0        its first replica cannot read some value
//   silence 3 0       its first replica takes no part any more
//   cancel 0          a person cancels the first open move
//   late              what the reconciler plans now is applied in the next round, instead of what
//                     it would plan then
//   run 2 all         two rounds: its steps, then the groups (`even`, `odd`, `untold`, `none`:
//                     GroupsGo), then disks are measured; `run 2 all unmeasured`: they are not
//
// A line that makes no sense when its turn comes does nothing, so each can be left out.
#ifndef SERVER_CLUSTER_PLANNING_TESTING_FLEET_HISTORY_H_
#define SERVER_CLUSTER_PLANNING_TESTING_FLEET_HISTORY_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "server/cluster/planning/testing/fleet_judge.h"
#include "server/cluster/planning/testing/move_count.h"

namespace quorate::fakes {

using FleetHistory = std::vector<std::string>;

// On the ways to rest.
struct MoveTally {
  Copies with_room{};
  Copies with_tight_disks{};
};

// Every second one has disks.
[[nodiscard]] FleetHistory DrawHistory(uint64_t seed);

// Plays the history, then lets the fleet come to rest three times and judges it each time: when
// nothing more happens, and who is silent has been so for long; when people have given up what is
// gone, and let partitions go on from what is left; and when nodes have joined, so that there are
// enough. What is wrong then is a dead end. Stops at the first fault that is not in `known`.
[[nodiscard]] Findings Play(const FleetHistory& history, const std::set<Fault>& known = {},
                            MoveTally* tally = nullptr);

// A short history that shows the same fault.
[[nodiscard]] FleetHistory Shrink(FleetHistory history, Fault fault);

// To be read by people, and pasted into a test.
[[nodiscard]] std::string TextOf(const FleetHistory& history);
[[nodiscard]] FleetHistory HistoryOf(const std::string& text);

}  // namespace quorate::fakes

#endif  // SERVER_CLUSTER_PLANNING_TESTING_FLEET_HISTORY_H_
