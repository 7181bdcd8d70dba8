// What `<<` prints of the types of the public headers.
#include <initializer_list>
#include <ostream>
#include <string>
#include <string_view>
#include <utility>

#include "fmt/format.h"
#include "quorate/batch.h"
#include "quorate/cluster.h"
#include "quorate/options.h"
#include "quorate/result.h"
#include "quorate/watch.h"

namespace quorate::client {
namespace {

constexpr std::pair<ExactReason, std::string_view> kExactReasonWords[] = {
    {ExactReason::kNone, "none"},
    {ExactReason::kInvalidField, "invalid-field"},
    {ExactReason::kKeyNotFound, "key-not-found"},
    {ExactReason::kKeyspaceNotFound, "keyspace-not-found"},
    {ExactReason::kKeyspaceExists, "keyspace-exists"},
    {ExactReason::kConditionFalse, "condition-false"},
    {ExactReason::kNotInitialised, "not-initialised"},
    {ExactReason::kWrongCluster, "wrong-cluster"},
    {ExactReason::kNotAvailableYet, "not-available-yet"},
    {ExactReason::kTokenOfOlderEra, "token-of-older-era"},
    {ExactReason::kNotLeader, "not-leader"},
    {ExactReason::kNoLeader, "no-leader"},
    {ExactReason::kWrongNode, "wrong-node"},
    {ExactReason::kStaleEpoch, "stale-epoch"},
    {ExactReason::kLeaderLost, "leader-lost"},
    {ExactReason::kShuttingDown, "shutting-down"},
    {ExactReason::kStorePoisoned, "store-poisoned"},
    {ExactReason::kDeadline, "deadline"},
    {ExactReason::kQueueFull, "queue-full"},
    {ExactReason::kLogFull, "log-full"},
    {ExactReason::kRequestIdExpired, "request-id-expired"},
    {ExactReason::kCorrupt, "corrupt"},
    {ExactReason::kInternalFault, "internal-fault"},
    {ExactReason::kMemoryPressure, "memory-pressure"},
    {ExactReason::kBatchNotApplied, "batch-not-applied"},
    {ExactReason::kAnswerTooLarge, "answer-too-large"},
    {ExactReason::kNotANumber, "not-a-number"},
    {ExactReason::kNumberOverflow, "number-overflow"},
    {ExactReason::kTooFewOwners, "too-few-owners"},
    {ExactReason::kNeedsRaft, "needs-raft"},
    {ExactReason::kTooStale, "too-stale"},
    {ExactReason::kTooManySiblings, "too-many-siblings"},
    {ExactReason::kChangesGone, "changes-gone"},
    {ExactReason::kNoName, "no-name"},
    {ExactReason::kNoGrant, "no-grant"},
    {ExactReason::kQuotaExceeded, "quota-exceeded"},
    {ExactReason::kConflict, "conflict"},
};

// `words` in the order of the enumerators; what has none is printed as its number.
template <class Enum>
std::string WordOf(Enum value, std::initializer_list<std::string_view> words) {
  const auto number = static_cast<size_t>(value);
  return number < words.size() ? std::string(words.begin()[number])
                               : std::to_string(static_cast<int>(value));
}

}  // namespace

std::ostream& operator<<(std::ostream& out, const PrintedValue& value) { return out << value.text; }

std::string PrintedText(Outcome outcome) { return std::string(OutcomeName(outcome)); }
std::string PrintedText(Reason reason) { return std::string(ReasonName(reason)); }
std::string PrintedText(ServedBy served_by) { return std::string(ServedByName(served_by)); }
std::string PrintedText(const Version& version) { return version.ToHex(); }
std::string PrintedText(const RequestId& id) { return id.ToString(); }

std::string PrintedText(const Result& result) {
  return result.ok() ? PrintedText(result.outcome)
                     : fmt::format("{} ({}): {}", OutcomeName(result.outcome),
                                   ReasonName(result.reason), std::string(result.status.message()));
}

std::string PrintedText(ExactReason reason) {
  for (const auto& [known, word] : kExactReasonWords) {
    if (known == reason) {
      return std::string(word);
    }
  }
  return std::to_string(static_cast<int>(reason));
}

std::string PrintedText(ReadMode mode) {
  return WordOf(mode, {"default", "linearizable", "bounded", "session", "any"});
}

std::string PrintedText(QuorumSize size) {
  return WordOf(size,
                {"default", "1", "2", "3", "4", "5", "6", "7", "quorum", "all", "local", "each"});
}

std::string PrintedText(BatchOperation::Kind kind) {
  return WordOf(kind, {"get", "put", "delete", "increment", "touch", "check"});
}

std::string PrintedText(WatchEvent::Kind kind) {
  return WordOf(kind, {"put", "delete", "expire", "present", "ready", "reset"});
}

std::string PrintedText(Replication replication) {
  return WordOf(replication, {"default", "raft", "quorum"});
}

std::string PrintedText(Routing routing) {
  return WordOf(routing, {"default", "tag", "whole", "redis", "redis-cluster"});
}

std::string PrintedText(ScriptUse scripts) { return WordOf(scripts, {"default", "on", "off"}); }

std::string PrintedText(Durability durability) {
  return WordOf(durability, {"default", "fsync", "buffered"});
}

std::string PrintedText(LeaseUse lease) { return WordOf(lease, {"default", "on", "off"}); }

std::string PrintedText(OnPartition on_partition) {
  return WordOf(on_partition, {"default", "strict", "sloppy"});
}

std::string PrintedText(Eviction evict) { return WordOf(evict, {"default", "lru", "lfu"}); }

std::string PrintedText(Conflict conflict) {
  return WordOf(conflict, {"default", "lww", "siblings"});
}

std::string PrintedText(ReplicaRole role) {
  return WordOf(role, {"none", "follower", "candidate", "leader", "owner"});
}

std::string PrintedText(ClusterTaskKind kind) {
  return WordOf(kind, {"unknown", "move", "rebuild", "drain", "policy", "purge", "held-up",
                       "replace", "balance", "lock", "drop", "copy", "restore"});
}

}  // namespace quorate::client
