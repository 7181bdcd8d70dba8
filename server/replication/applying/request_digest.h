// Tells a retry from another write that was sent under the same request id by mistake.
//
// A retry must never be refused, so a digest covers only what every retry repeats: each operation's
// kind, key, value, delta and condition. It leaves out ttls, since a node fills them in from a
// policy that may change, and an import counts them down. Digests are stored, so every build must
// compute the same ones. No digest is 0, which stands for none.
#ifndef SERVER_REPLICATION_APPLYING_REQUEST_DIGEST_H_
#define SERVER_REPLICATION_APPLYING_REQUEST_DIGEST_H_

#include <cstdint>

#include "internal/v1/command.pb.h"

namespace quorate {

// Sets the digest of a client's write that has a request id, if the cluster's level allows it. Each
// step of a non-atomic batch gets the digest that it would have as a single write.
void SetRequestDigests(uint32_t feature_level, internal::v1::Command* command);

// Returns `digest` with the steps of an atomic batch added. Begin with 0. The result does not
// depend on how a transaction's steps are spread over batches, which changes with the partitions.
[[nodiscard]] uint32_t AddToDigest(uint32_t digest, const internal::v1::BatchCommand& batch);

// Returns whether both digests are known and differ.
[[nodiscard]] inline bool AreOfDifferentWrites(uint32_t first, uint32_t second) {
  return first != 0 && second != 0 && first != second;
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_REQUEST_DIGEST_H_
