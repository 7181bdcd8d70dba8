#include "server/service/quorum_values.h"

#include <utility>

#include "proto/error_detail.h"
#include "server/quorum/causal_context.h"

namespace quorate {

std::string ContextOf(const QuorumRead& read, uint64_t keyspace_id, std::string_view key) {
  internal::v1::CausalContext context;
  StoreSeen(read.seen, context.mutable_seen());
  // Only siblings have a history of each owner's writes; else the version says what was read.
  if (read.seen.empty()) {
    context.set_version(read.version.ToBytes());
  }
  return EncodeContext(context, keyspace_id, key);
}

absl::StatusOr<QuorumValue> QuorumValueOf(uint64_t keyspace_id, QuorumValue value,
                                          std::string_view context) {
  if (context.empty()) {
    return value;
  }
  const auto decoded = DecodeContext(context, keyspace_id, value.key);
  if (!decoded) {
    return InvalidField("context",
                        "is damaged, or belongs to another key: pass the context from a read of "
                        "this key, unchanged");
  }
  value.known = SeenIn(decoded->seen());
  value.follows = Version::FromBytes(decoded->version());
  return value;
}

}  // namespace quorate
