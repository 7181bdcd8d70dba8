// Pure functions that evaluate the owners' replies.
#ifndef SERVER_QUORUM_VERDICT_H_
#define SERVER_QUORUM_VERDICT_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/quorum/owner_round.h"
#include "server/quorum/quorum_partition.h"

namespace quorate {

// During a move, every count is that of the owner set in which it is lowest.
[[nodiscard]] size_t CountAnswers(const OwnerReplies& replies);
// Returns null if no owner has answered.
[[nodiscard]] const OwnerReply* Newest(const OwnerReplies& replies);
// Counts the owners known to have this version or a newer one.
[[nodiscard]] size_t CountWith(const OwnerReplies& replies, const Version& version);
// The nodes that answered with at least a given version, sorted and without duplicates.
struct AnsweringNodes {
  std::vector<NodeId> owners{};
  std::vector<NodeId> stand_ins{};
  std::string region{};  // kv.v1.ConsistencyReceipt.region
};
[[nodiscard]] AnsweringNodes NodesWith(const OwnerReplies& replies, const Version& version,
                                       const std::string& region = "");

enum class ExpiryVerdict : uint8_t {
  kOpen,     // more answers would be needed
  kLives,    // the newest record is no value with a ttl, or most owners' clocks are before its end
  kExpired,  // most owners had nothing newer when their clocks had passed its end
};
// Judges the newest record among the answers to a read, of which there must be one.
[[nodiscard]] ExpiryVerdict JudgeExpiry(const OwnerReplies& replies);

enum class WriteVerdict : uint8_t {
  kWait,
  kDone,     // a write quorum has it
  kRestamp,  // too many have a newer version, and the answers include the newest acknowledged
};

// With `newer_counts`, an owner that has a newer version counts as an acknowledgement. Otherwise it
// counts as a refusal, so that a slow clock cannot make a write lose to one acknowledged earlier.
[[nodiscard]] WriteVerdict JudgeWrite(const OwnerReplies& replies, const Version& version,
                                      size_t write_quorum, bool newer_counts);

// Returns whether any owner may have stored the write.
[[nodiscard]] bool MayBeStored(const OwnerReplies& replies);

struct FailedOperation {
  bool write = false;
  bool may_be_stored = false;
};
// Returns the error for a round that got too few answers.
[[nodiscard]] absl::Status TooFewAnswered(const QuorumPartition& partition,
                                          const OwnerReplies& replies, size_t needed,
                                          FailedOperation what);
// Returns the error for an operation that is not attempted because too few owners seem alive.
[[nodiscard]] absl::Status TooFewAlive(const QuorumPartition& partition, size_t alive,
                                       size_t needed, bool write);

}  // namespace quorate

#endif  // SERVER_QUORUM_VERDICT_H_
