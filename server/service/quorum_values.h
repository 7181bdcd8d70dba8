// Between the API and the coordinator of quorum keyspaces: what a write stores, and the contexts
// that tie it to a read. Pure.
#ifndef SERVER_SERVICE_QUORUM_VALUES_H_
#define SERVER_SERVICE_QUORUM_VALUES_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "server/quorum/coordinator.h"

namespace quorate {

// GetResponse.context.
[[nodiscard]] std::string ContextOf(const QuorumRead& read, uint64_t keyspace_id,
                                    std::string_view key);

// `context`: as a read of this key gave it; empty: the writer does not say what it knew.
// INVALID_FIELD when it is none.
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
