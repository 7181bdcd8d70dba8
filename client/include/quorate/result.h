// What every call of the client library comes back with.
//
// An answer is one of three: done, definitely not done, or unknown. Plain values, free of ownership
// rules; any thread.
#ifndef QUORATE_RESULT_H_
#define QUORATE_RESULT_H_

#include <array>
#include <chrono>
#include <compare>
#include <cstdint>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"

namespace quorate::client {

// Takes one result. Called exactly once, on a thread of the library or on the caller's own before
// the call returns. It must not block and must not destroy the Client; it may start new calls. A
// blocking call on a thread of its own Client could never be answered: it ends at once, kNotDone
// with kRefused, and sends nothing.
template <class R>
using Handler = absl::AnyInvocable<void(R)>;

enum class Outcome : uint8_t {
  // It took effect between the call and the answer.
  kDone,
  // It had no effect and never will have. All failed reads are this.
  kNotDone,
  // Writes only: it may have been applied, or may be applied at any later time. Repeat it with
  // WriteOptions::request_id set to the result's request_id, or read the key.
  kUnknown,
};

// Why a call is not done, for programs. Result::status says it for people.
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
  kRefused,           // another definite refusal (foreign cluster, token of an older era)
  kUnreachable,       // no node answered before the deadline
  kDeadline,          // nodes were at work on it when the deadline passed
  kCannotServe,       // nodes answered, but none could keep the keyspace's promise: no leader, too
                      // few replicas reachable (in quorum keyspaces told before the time-out)
  kOverloaded,        // a bounded queue or log is full, or a quota used up
  kRequestIdExpired,  // the request id is older than what the servers remember
  kCorrupt,           // stored data failed its checksum
  kNotAuthorised,     // not allowed, or not known who asks
  kInternal,          // a defect; report it
  kCancelled,         // the Client was closed, or a watch was cancelled
};

// Why exactly, as the node said it: one value for each of kv.v1.Reason, under the same number, and
// explained there (kv/v1/errors.proto). Reason joins several of these, and stays as it is. This one
// grows, and later nodes may send numbers that have no name here: give a switch a default.
enum class ExactReason : int32_t {
  kNone = 0,  // done, or nobody gave one: no answer, the time was up, the Client was closed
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

// Names one write, so that it can be repeated safely: the servers remember it for a while (about
// ten minutes) and answer a repeat with the first answer.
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
  kRequestMemory,    // a repeated write: the first answer, remembered
  kPartitionMerge,   // several partitions, each linearizable, together not one snapshot
  kQuorumRead,       // quorum keyspaces: the newest of what its owners answered
  kQuorumWrite,      // quorum keyspaces: a write, durable on as many owners as it needs
  kReplica,          // a replica, leader or not, from what it had applied
};
std::string_view ServedByName(ServedBy served_by);

// How much of one partition's log an answer rests on.
struct LogPosition {
  uint64_t group_id = 0;
  // The history that the log belongs to. Positions of different eras say nothing about each other.
  uint32_t era = 0;
  // At least this much had been applied when the answer was made.
  uint64_t applied_index = 0;

  friend bool operator==(const LogPosition&, const LogPosition&) = default;
};

// Of what was done, and of refusals that tell what is there: kKeyNotFound, kConditionFalse,
// kNotANumber, kNumberOverflow. Others have none, and kUnspecified in it.
struct Receipt {
  ServedBy served_by = ServedBy::kUnspecified;
  // The node that answered; 0: unknown.
  uint64_t node_id = 0;
  // The answer reflects everything acknowledged before the request began, and no later one is
  // behind it.
  bool linearizable = false;
  // Quorum keyspaces: nodes of the owners that the answer rests on, sorted; of a scan all that had
  // a part in the page.
  std::vector<uint64_t> owners{};
  // Quorum keyspaces: the write was given a second, later version, since owners held something
  // newer than its coordinator's clock; the value may have been seen for a moment under the first.
  bool restamped = false;
  // The answer reflects everything acknowledged this long before the request arrived; 0 when
  // linearizable, and for others that are known to miss nothing. Unset: nothing shows how old it
  // is, or it is a write that looked at nothing.
  std::optional<uint64_t> age_max_ms{};
  // Sloppy keyspaces: nodes that stood in for owners that could not be reached, sorted.
  std::vector<uint64_t> stand_ins{};
  // Raft keyspaces, answers about one partition. No linearizable answer of the same group and era
  // is behind one that ended before it began. Unset: not told.
  std::optional<LogPosition> position{};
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
  // As ok(). False is not "nothing happened": see kUnknown.
  explicit operator bool() const { return ok(); }
  // A get was answered, and there is no such key.
  [[nodiscard]] bool absent() const { return reason == Reason::kKeyNotFound; }
  [[nodiscard]] ExactReason exact_reason() const;
};

// A missing key is kNotDone with kKeyNotFound.
struct GetResult : Result {
  std::string value;
  // Keyspaces with Conflict::kSiblings: values of writes that did not know of the one above, nor of
  // each other; the latest first.
  std::vector<std::string> siblings;
  // Quorum keyspaces: what this read has shown. Opaque bytes, of this key alone; give them to the
  // write that follows from it (WriteOptions::context).
  std::string context;
  Version version;
  Receipt receipt;
  // The time until the key expires, at least 1 ms; an estimate. Unset: it does not expire.
  std::optional<std::chrono::milliseconds> ttl{};

  // `otherwise` when the key is absent, and also when the read failed: absent() tells which.
  [[nodiscard]] std::string value_or(std::string_view otherwise) const {
    return ok() ? value : std::string(otherwise);
  }
  // The value; empty unless ok().
  [[nodiscard]] const std::string& operator*() const { return value; }
};

struct WriteResult : Result {
  // Done: of the new value or the deletion; after a Touch the one that the value had and keeps.
  Version version;
  // Delete: whether there was a value.
  bool existed = false;
  Receipt receipt;
  // The write's name; with an unknown outcome it makes a repeat safe. Unset when nothing was sent.
  std::optional<RequestId> request_id;
  // kConditionFalse, kNotANumber, kNumberOverflow: the version that is there; unset when the key is
  // absent.
  std::optional<Version> current_version;
  // kConditionFalse: the value that is there. Unset when the key is absent, when the value has more
  // than 2048 bytes, and in the answer to a repeat, also one that the library sent by itself.
  std::optional<std::string> current_value{};
};

struct IncrementResult : WriteResult {
  // Done: the sum. A repeat gets that of the first time.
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
  // Hand it to the next Scan with the same range; empty: this was the last page.
  std::string next_page_token;
  Receipt receipt;
};

// What `<<` prints: the names and texts above; of a result "done", or its outcome, reason and
// message. The other headers have the same for their enums.
std::string PrintedText(Outcome outcome);
std::string PrintedText(Reason reason);
std::string PrintedText(ExactReason reason);
std::string PrintedText(ServedBy served_by);
std::string PrintedText(const Version& version);
std::string PrintedText(const RequestId& id);
std::string PrintedText(const Result& result);

// `<<` takes its argument by a conversion, so that an operator which a program has written for one
// of these types, or for all enums, is the better match and no ambiguity.
struct PrintedValue {
  template <class T>
    requires requires(const T& value) { PrintedText(value); }
  explicit(false) PrintedValue(const T& value) : text(PrintedText(value)) {}

  std::string text;
};
std::ostream& operator<<(std::ostream& out, const PrintedValue& value);

}  // namespace quorate::client

#endif  // QUORATE_RESULT_H_
