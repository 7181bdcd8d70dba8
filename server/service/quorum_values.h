// Pure functions that convert between the API's writes and causal contexts and the coordinator's.
#ifndef SERVER_SERVICE_QUORUM_VALUES_H_
#define SERVER_SERVICE_QUORUM_VALUES_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "server/quorum/coordinator.h"

namespace quorate {

// Returns the value of GetResponse.context.
[[nodiscard]] std::string ContextOf(const QuorumRead& read, uint64_t keyspace_id,
                                    std::string_view key);

// Adds a context from a read of this key to `value`. An empty one means a blind write. Returns
// INVALID_FIELD if the context is invalid.
[[nodiscard]] absl::StatusOr<QuorumValue> QuorumValueOf(uint64_t keyspace_id, QuorumValue value,
                                                        std::string_view context);

// The same for a put or a delete, alone or in a batch.
template <class Write>
[[nodiscard]] absl::StatusOr<QuorumValue> QuorumValueOf(uint64_t keyspace_id, const Write& write) {
  QuorumValue value{.key = write.key(), .deleted = true};
  if constexpr (requires { write.value(); }) {
    value.value = write.value();
    value.deleted = false;
    if (write.has_ttl_ms()) {
      value.ttl_ms = write.ttl_ms();
    }
  }
  return QuorumValueOf(keyspace_id, std::move(value), write.context());
}

}  // namespace quorate

#endif  // SERVER_SERVICE_QUORUM_VALUES_H_
