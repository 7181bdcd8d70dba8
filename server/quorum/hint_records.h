// A node stores the hints of all partitions together, keyed by partition number and then key.
#ifndef SERVER_QUORUM_HINT_RECORDS_H_
#define SERVER_QUORUM_HINT_RECORDS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/replication/replica_answers.h"

namespace quorate {

inline constexpr size_t kHintPrefixBytes = 8;

// `group` is the partition's number in the cluster state.
[[nodiscard]] std::string HintRecordOf(uint64_t group, std::string_view key);
// These turn a query of a partition into a query of its hints, and the resulting page back.
[[nodiscard]] PageQuery HintsFor(uint64_t group, PageQuery query);
[[nodiscard]] PageAnswer PartitionPageOf(PageAnswer hints);

}  // namespace quorate

#endif  // SERVER_QUORUM_HINT_RECORDS_H_
