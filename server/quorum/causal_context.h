// The context token, which a client passes back with a write to say which values it had read.
#ifndef SERVER_QUORUM_CAUSAL_CONTEXT_H_
#define SERVER_QUORUM_CAUSAL_CONTEXT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "internal/v1/siblings.pb.h"

namespace quorate {

// Encodes the context with a checksum seeded by keyspace and key. That detects a truncated token or
// one of another key, but not a forged one.
[[nodiscard]] std::string EncodeContext(const internal::v1::CausalContext& context,
                                        uint64_t keyspace_id, std::string_view key);
// Returns nullopt if the token is damaged or belongs to another key.
[[nodiscard]] std::optional<internal::v1::CausalContext> DecodeContext(std::string_view token,
                                                                       uint64_t keyspace_id,
                                                                       std::string_view key);

}  // namespace quorate

#endif  // SERVER_QUORUM_CAUSAL_CONTEXT_H_
