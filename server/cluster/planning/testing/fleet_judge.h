// What is wrong with how the reconciler and the planner treat a fleet.
#ifndef SERVER_CLUSTER_PLANNING_TESTING_FLEET_JUDGE_H_
#define SERVER_CLUSTER_PLANNING_TESTING_FLEET_JUDGE_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "server/cluster/planning/testing/fleet.h"

namespace quorate::fakes {

enum class Fault : uint8_t {
  kLacksReplicas,    // and there are nodes for them
  kLeftOnDrained,    // and another node could take it
  kLeftDamaged,      // and it could be rebuilt
  kBadlySpread,      // and an exchange would do better
  kPlacedBadly,      // moved, or filled up, to a worse zone than was free
  kMovedTwice,       // while nothing happened
  kStuck,            // a move is open for ever
  kBegunInVain,      // a move began that could not end
  kMajorityLost,     // by a step
  kMetaVoters,       // too few, too many, on drained nodes
  kMetaBadlySpread,  // and an exchange would do better
  kRefused,          // a step that the state refuses, or that changes nothing
  kRestless,         // it does not end
  kFillsDisk,        // a move began that leaves its disk beyond the bound
  kTooManyMoves,     // more than 1.25 times the fewest, on the way to rest
  kUneven,           // a new keyspace is outside its bounds
};

// "left on drained".
[[nodiscard]] std::string NameOf(Fault fault);

struct Finding {
  Fault fault{};
  std::string what{};  // for people
};
using Findings = std::vector<Finding>;

// Applies a step that was planned just now. `moved`: incarnations that came to another node while
// nothing happened but that; those that come now are added.
[[nodiscard]] Findings ApplyAndJudge(const internal::v1::ClusterCommand& step,
                                     std::set<uint64_t>* moved, Fleet* fleet);

// Some node that takes replicas may have no room for some of them. Then one may go to a worse zone
// first, and move again when room was made.
[[nodiscard]] bool AreDisksTight(const Fleet& fleet);

// Nothing changes any more.
[[nodiscard]] Findings JudgeRest(const Fleet& fleet);

// The youngest keyspace, just created. Only where all nodes stand in one zone and have room: there
// it is plain how much each should hold.
[[nodiscard]] Findings JudgeNewKeyspace(const Fleet& fleet);

}  // namespace quorate::fakes

#endif  // SERVER_CLUSTER_PLANNING_TESTING_FLEET_JUDGE_H_
