// Sizes and limits of the API that nodes, clients and tools must agree on.
#ifndef COMMON_API_LIMITS_H_
#define COMMON_API_LIMITS_H_

#include <cstddef>
#include <cstdint>

namespace quorate {

inline constexpr size_t kVersionBytes = 16;
inline constexpr size_t kClientIdBytes = 16;
// Clients round the time of a request id down to this, because a node can put several writes into
// one log entry only if their times are equal.
inline constexpr uint64_t kRequestIdTimeStepUs = 4000;

// A hundred years: in nanoseconds it still fits into 63 bits.
inline constexpr uint64_t kTtlMsMax = 3'155'760'000'000;
inline constexpr uint64_t kKeepDroppedMsMax = uint64_t{366} * 86'400'000;
inline constexpr int kTransactionOperationsMax = 256;
// The largest answer is a backup's page with a whole batch of touches and puts.
inline constexpr int kGrpcAnswerBytesMax = 24 << 20;

}  // namespace quorate

#endif  // COMMON_API_LIMITS_H_
