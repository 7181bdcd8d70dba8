// What the owners' answers come to. Pure functions.
#ifndef SERVER_QUORUM_VERDICT_H_
#define SERVER_QUORUM_VERDICT_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "server/quorum/owner_round.h"
#include "server/quorum/quorum_partition.h"

namespace quorate {

// Numbers of owners are those in the set of owners where they are the fewest.
[[nodiscard]] size_t CountAnswers(const OwnerVoices& voices);
// Null when nobody has answered.
[[nodiscard]] const OwnerReply* Newest(const OwnerVoices& voices);
// Owners known to have this version, or a newer one.
[[nodiscard]] size_t CountWith(const OwnerVoices& voices, const Version& version);
// Nodes that have answered, and have at least this version; sorted, each once.
struct AnsweringNodes {
  std::vector<NodeId> owners{};
  std::vector<NodeId> stand_ins{};
};
[[nodiscard]] AnsweringNodes NodesWith(const OwnerVoices& voices, const Version& version);

enum class WriteVerdict : uint8_t {
  kWait,
  kDone,     // as many as were asked for have it
  kRestamp,  // so many have something newer that it can never be so, and who knows the newest of
             // all has answered
};

// `newer_counts`: an owner with something newer has taken the write, and replaced it. Otherwise it
// has refused it: a write that came after another one was acknowledged must not lose to it because
// its coordinator's clock is slow.
[[nodiscard]] WriteVerdict JudgeWrite(const OwnerVoices& voices, const Version& version,
                                      size_t write_quorum, bool newer_counts);

// Whether an owner may have what was sent, though not enough are known to.
[[nodiscard]] bool MayBeStored(const OwnerVoices& voices);

struct FailedOperation {
  bool write = false;
  bool may_be_stored = false;
};
// The error of a round that did not come to enough answers.
[[nodiscard]] absl::Status TooFewAnswered(const QuorumPartition& partition,
                                          const OwnerVoices& voices, size_t needed,
                                          FailedOperation what);
// The error of an operation that need not be tried: fewer seem alive than are needed.
[[nodiscard]] absl::Status TooFewAlive(const QuorumPartition& partition, size_t alive,
                                       size_t needed, bool write);

}  // namespace quorate

#endif  // SERVER_QUORUM_VERDICT_H_
