// The arithmetic of INCRBY, HINCRBY and their forms for floats. An error's message is the reply.
#ifndef SERVER_REDIS_INCREMENTS_H_
#define SERVER_REDIS_INCREMENTS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace quorate::redis {

absl::StatusOr<int64_t> IncrementedInteger(int64_t number, int64_t step);
// Returns the text to store.
absl::StatusOr<std::string> IncrementedFloat(long double number, long double step);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_INCREMENTS_H_
