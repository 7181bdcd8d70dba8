// Pure functions on session tokens, which hold the newest version seen in each hash range.
#ifndef PROTO_SESSION_TOKEN_H_
#define PROTO_SESSION_TOKEN_H_

#include <cstdint>
#include <string>

#include "kv/v1/placement.pb.h"

namespace quorate {

// Returns the newest version among the entries that overlap hashes [begin, end]; empty if none do.
[[nodiscard]] std::string SeenIn(const kv::v1::SessionToken& token, uint64_t keyspace_id,
                                 uint64_t begin, uint64_t end);

// Appends `entry`, unless an existing entry covers it, and removes the entries that it covers. One
// entry covers another if its range includes the other's and its version is at least as new.
void AddSeen(const kv::v1::SessionTokenEntry& entry, kv::v1::SessionToken* token);

}  // namespace quorate

#endif  // PROTO_SESSION_TOKEN_H_
