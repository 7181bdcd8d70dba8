// What a session has seen, as servers and clients keep it: for each part of a keyspace's hash space
// the newest version that there was when it was answered. Pure functions.
#ifndef PROTO_SESSION_TOKEN_H_
#define PROTO_SESSION_TOKEN_H_

#include <cstdint>
#include <string>

#include "kv/v1/placement.pb.h"

namespace quorate {

// The newest version that the token names of any hash from `begin` to `end` of the keyspace, 16
// bytes; empty: it names none.
[[nodiscard]] std::string SeenIn(const kv::v1::SessionToken& token, uint64_t keyspace_id,
                                 uint64_t begin, uint64_t end);

// The token names this too. It never goes back, and says the same thing once: an entry gives way to
// a later one of the same hashes, or of more. A new entry comes last.
void AddSeen(const kv::v1::SessionTokenEntry& entry, kv::v1::SessionToken* token);

}  // namespace quorate

#endif  // PROTO_SESSION_TOKEN_H_
