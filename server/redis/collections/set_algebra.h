// Intersections, unions and differences of sets.
#ifndef SERVER_REDIS_COLLECTIONS_SET_ALGEBRA_H_
#define SERVER_REDIS_COLLECTIONS_SET_ALGEBRA_H_

#include <cstdint>

#include "absl/status/status.h"
#include "server/redis/collections/tree.h"
#include "server/redis/command.h"

namespace quorate::redis {

enum class SetCombination : uint8_t { kIntersection, kUnion, kDifference };

// Checks the types of all `keys`, of which there is at least one. Then it visits each element of
// the result once.
absl::Status VisitCombinedSets(const Call& call, Arguments keys, SetCombination combination,
                               Tree::Visitor visit);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_SET_ALGEBRA_H_
