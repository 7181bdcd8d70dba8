// The results of client calls. Every call has one of three outcomes: done, definitely not done, or
// unknown. Results are plain values, usable on any thread.
#ifndef QUORATE_RESULT_H_
#define QUORATE_RESULT_H_

#include <array>
#include <chrono>
#include <compare>
#include <cstdint>
#include <iosfwd>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"

namespace quorate::client {

// Receives a call's result. It runs exactly once, on a library thread, or on the caller's before
// the call returns. It may start new calls, but must not block or destroy the Client. A blocking
// call on one of its Client's own threads would deadlock, so it sends nothing and fails at once
// (kNotDone with kRefused).
template <class R>
using Handler = absl::AnyInvocable<void(R)>;

enum class Outcome : uint8_t {
  // It took effect between the call and the answer.
  kDone,
  // It had no effect and never will. Every failed read has this outcome.
  kNotDone,
  // Writes only: it may have been applied, or may be applied at any later time. Repeat it with
  // WriteOptions::request_id set to the result's request_id, or read the key.
  kUnknown,
};

// The machine-readable cause of a failure. Result::status has the human-readable one.
enum class Reason : uint8_t {
  kNone,              // done
  kInvalidArgument,   // a field is malformed or out of bounds; the status names it
  kKeyNotFound,       // the key does not exist
  kKeyspaceNotFound,  // no keyspace has this name
  kKeyspaceExists,    // a keyspace of this name has another policy
  kConditionFalse,    // the Condition did not hold
  kNotANumber,        // an increment met a value that is not the text of a number
  kNumberOverflow,    // the sum of an increment is out of range
  kNotInitialised,    // the node belongs to no cluster yet
  kNotAvailableYet,   // in the API, but not in the server's version
  kRefused,           // another definite refusal (wrong cluster, token of an older era)
  kUnreachable,       // no node answered before the deadline
  kDeadline,          // the deadline passed while nodes were processing the call
  kCannotServe,       // no leader, or too few reachable replicas (quorum keyspaces fail early)
  kOverloaded,        // a bounded queue or log is full, or a quota used up
  kRequestIdExpired,  // the request id is older than what the servers remember
  kCorrupt,           // stored data failed its checksum
  kNotAuthorised,     // the caller is unauthenticated or lacks permission
  kInternal,          // a defect; report it
  kCancelled,         // the Client was closed, or a watch was cancelled
};

// The reason that the node reported. Values and numbers match kv.v1.Reason, and kv/v1/errors.proto
// explains them. Reason groups these and is frozen. This enum grows, and newer nodes may send
// numbers that it lacks, so give every switch a default.
enum class ExactReason : int32_t {
  kNone = 0,  // success, or no node gave a reason (no response, timeout, Client closed)
  kInvalidField = 1,
  kKeyNotFound = 2,
  kKeyspaceNotFound = 3,
  kKeyspaceExists = 4,
  kConditionFalse = 5,
  kNotInitialised = 6,
  kWrongCluster = 7,
  kNotAvailableYet = 8,
  kTokenOfOlderEra = 9,
  kNotLeader = 10,
  kNoLeader = 11,
  kWrongNode = 12,
  kStaleEpoch = 13,
  kLeaderLost = 14,
  kShuttingDown = 15,
  kStorePoisoned = 16,
  kDeadline = 17,
  kQueueFull = 18,
  kLogFull = 19,
  kRequestIdExpired = 20,
  kCorrupt = 21,
  kInternalFault = 22,
  kMemoryPressure = 23,
  kBatchNotApplied = 24,
  kAnswerTooLarge = 25,
  kNotANumber = 26,
  kNumberOverflow = 27,
  kTooFewOwners = 28,
  kNeedsRaft = 29,
  kTooStale = 30,
  kTooManySiblings = 31,
  kChangesGone = 32,
  kNoName = 33,
  kNoGrant = 34,
  kQuotaExceeded = 35,
  kConflict = 36,
};

// "key-not-found" and the like: stable names for scripts and logs.
std::string_view ReasonName(Reason reason);
// "done", "not-done", "unknown".
std::string_view OutcomeName(Outcome outcome);

// Names one state of one key: 16 opaque bytes. Versions of one key grow with each write.
struct Version {
  std::array<uint8_t, 16> bytes{};

  // 32 lower-case hexadecimal digits.
  [[nodiscard]] std::string ToHex() const;
  static std::optional<Version> FromHex(std::string_view hex);

  friend auto operator<=>(const Version&, const Version&) = default;
};

// Identifies a write so that it can be retried safely. Servers answer a retry with the original
// response for up to ten minutes, or less in a busy cluster. Later its outcome is unknown.
struct RequestId {
  std::array<uint8_t, 16> client_id{};
  uint64_t sequence = 0;
  uint64_t cluster_time_us = 0;

  // "<32 hex digits>-<sequence>-<cluster time>".
  [[nodiscard]] std::string ToString() const;
  static std::optional<RequestId> Parse(std::string_view text);

  friend bool operator==(const RequestId&, const RequestId&) = default;
};

// How an answer was served.
enum class ServedBy : uint8_t {
  kUnspecified,
  kLeaderLease,      // the leader alone, under its lease
  kLeaderReadIndex,  // the leader, confirmed by a majority
  kCommit,           // a write, durable on a majority and applied on the leader
  kRequestMemory,    // a retried write, answered from the deduplication table
  kPartitionMerge,   // several partitions, each linearizable, together not one snapshot
  kQuorumRead,       // quorum keyspaces: the newest of what its owners answered
  kQuorumWrite,      // quorum keyspaces: a write, durable on as many owners as it needs
  kReplica,          // a replica, leader or not, from what it had applied
};
std::string_view ServedByName(ServedBy served_by);

// How much of one partition's log a response reflects.
struct LogPosition {
  uint64_t group_id = 0;
  // The history that the log belongs to. Positions of different eras are not comparable.
  uint32_t era = 0;
  // At least this much had been applied when the answer was made.
  uint64_t applied_index = 0;

  friend bool operator==(const LogPosition&, const LogPosition&) = default;
};

// Says how a call was served. It is set on success and for failures that depend on stored data
// (kKeyNotFound, kConditionFalse, kNotANumber, kNumberOverflow); else served_by is kUnspecified.
struct Receipt {
  ServedBy served_by = ServedBy::kUnspecified;
  // The node that answered; 0: unknown.
  uint64_t node_id = 0;
  // The response reflects all writes acknowledged before the request began, and no later
  // linearizable response is older.
  bool linearizable = false;
  // In a quorum keyspace, the sorted node ids of the owners behind the response or scan page.
  std::vector<uint64_t> owners{};
  // In a quorum keyspace, the write got a second, higher version because owners held data newer
  // than its coordinator's clock. Readers may briefly have seen the value under the first version.
  bool restamped = false;
  // The response reflects all writes acknowledged this long before the request arrived. It is 0 if
  // the response is linearizable or otherwise known to be current, and unset if the staleness is
  // unknown or the call was a blind write.
  std::optional<uint64_t> age_max_ms{};
  // Sloppy keyspaces: nodes that stood in for owners that could not be reached, sorted.
  std::vector<uint64_t> stand_ins{};
  // Set if the node reports it, for a response from one raft partition. Within a group and era, a
  // linearizable response is never behind one that completed before it began.
  std::optional<LogPosition> position{};
  // With a kLocal quorum, the only region whose owners were counted.
  std::string region{};
};

// The part that all results share.
struct Result {
  // OK exactly when outcome is kDone.
  absl::Status status;
  Outcome outcome = Outcome::kDone;
  Reason reason = Reason::kNone;
  // Requests sent, retries included; look-ups of the cluster state do not count.
  int attempts = 0;

  [[nodiscard]] bool ok() const { return outcome == Outcome::kDone; }
  // Returns ok(). False does not mean that nothing happened: see kUnknown.
  explicit operator bool() const { return ok(); }
  // A get was answered, and there is no such key.
  [[nodiscard]] bool absent() const { return reason == Reason::kKeyNotFound; }
  [[nodiscard]] ExactReason exact_reason() const;
};

// The library's only exception: value_or was called on a read that failed, so nobody knows whether
// the key exists. what() is the result as `<<` prints it.
class ReadError : public std::runtime_error {
 public:
  explicit ReadError(const Result& failed);
};

// A missing key is kNotDone with kKeyNotFound.
struct GetResult : Result {
  std::string value;
  // With Conflict::kSiblings, the values concurrent with `value` and each other, newest first.
  std::vector<std::string> siblings;
  // In a quorum keyspace, the opaque causal context of this read, valid only for this key. Pass it
  // to the write that is based on the read (WriteOptions::context).
  std::string context;
  Version version;
  Receipt receipt;
  // The time until the key expires, at least 1 ms; an estimate. Unset: it does not expire.
  std::optional<std::chrono::milliseconds> ttl{};

  // Returns the value, or `otherwise` if the key is absent. It throws ReadError if the read failed.
  // Client::Transact catches that for its own reads, but a Handler must not let it escape.
  [[nodiscard]] std::string value_or(std::string_view otherwise) const;
  // The value; empty unless ok().
  [[nodiscard]] const std::string& operator*() const { return value; }
};

struct WriteResult : Result {
  // On success, the version of the new value or the deletion. Touch returns the unchanged version.
  Version version;
  // Delete: whether there was a value.
  bool existed = false;
  Receipt receipt;
  // Use it to retry safely after an unknown outcome. Unset if nothing was sent.
  std::optional<RequestId> request_id;
  // The key's version after kConditionFalse, kNotANumber or kNumberOverflow; unset if it is absent.
  std::optional<Version> current_version;
  // The key's value after kConditionFalse. Unset if the key is absent, if the value exceeds 2048
  // bytes, or if this is the response to a retry, including the library's own.
  std::optional<std::string> current_value{};
};

struct IncrementResult : WriteResult {
  // On success, the sum. A retry returns the original sum.
  int64_t value = 0;

  [[nodiscard]] int64_t value_or(int64_t otherwise) const { return ok() ? value : otherwise; }
};

struct ScanEntry {
  std::string key;
  std::string value;  // empty with keys_only
  Version version;
  std::vector<std::string> siblings{};             // as GetResult::siblings
  std::optional<std::chrono::milliseconds> ttl{};  // as GetResult::ttl
};

// One page of a scan, in key order.
struct ScanPage : Result {
  std::vector<ScanEntry> entries;
  // Pass it to the next Scan of the same range. It is empty on the last page.
  std::string next_page_token;
  Receipt receipt;
};

// The result of Keyspace::Page. After a failure it has no entries.
struct CursorPage : Result {
  std::vector<ScanEntry> entries;
  // Continues the same range and direction, also in the other libraries. It is safe in a URL, and
  // reveals the last key read. It is empty on the last page.
  std::string cursor;
};

struct DeletePrefixResult : Result {
  // The keys that are known to be deleted, also after a failure.
  uint64_t count = 0;
};

struct ClusterPingResult : Result {
  // The time until a node answered, including any connecting and failover.
  std::chrono::nanoseconds round_trip{0};
};

// These return what `<<` prints: the names and texts above. A result prints as "done", or as its
// outcome, reason and message. The other headers have overloads for their enums.
std::string PrintedText(Outcome outcome);
std::string PrintedText(Reason reason);
std::string PrintedText(ExactReason reason);
std::string PrintedText(ServedBy served_by);
std::string PrintedText(const Version& version);
std::string PrintedText(const RequestId& id);
std::string PrintedText(const Result& result);

// `<<` takes its argument through this conversion, so that a program's own operator for one of
// these types, or for all enums, wins overload resolution instead of being ambiguous.
struct PrintedValue {
  template <class T>
    requires requires(const T& value) { PrintedText(value); }
  explicit(false) PrintedValue(const T& value) : text(PrintedText(value)) {}

  std::string text;
};
std::ostream& operator<<(std::ostream& out, const PrintedValue& value);

}  // namespace quorate::client

#endif  // QUORATE_RESULT_H_
