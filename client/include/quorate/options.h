// Options for a whole Client and for each call.
#ifndef QUORATE_OPTIONS_H_
#define QUORATE_OPTIONS_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "quorate/breach.h"
#include "quorate/result.h"
#include "quorate/session.h"

namespace quorate::client {

// Keys have 1..4096 bytes.
inline constexpr size_t kKeyBytesMax = 4096;
// No keyspace allows more; most allow less (Policy::value_bytes_max, by default 1 MiB).
inline constexpr size_t kValueBytesMax = size_t{16} << 20;

// As a ttl: the key stays until it is deleted, whatever the keyspace's ttl.
inline constexpr std::chrono::milliseconds kNeverExpires{0};
// The longest ttl: 100 years.
inline constexpr std::chrono::milliseconds kTtlMax{3'155'760'000'000};

// In a call's options, exactly this value means ClientOptions::default_timeout.
inline constexpr std::chrono::nanoseconds kDefaultTimeout = std::chrono::seconds(5);
// Returns a timeout that never means the default: 5 s become a nanosecond less.
[[nodiscard]] constexpr std::chrono::nanoseconds ExactTimeout(std::chrono::nanoseconds timeout) {
  return timeout == kDefaultTimeout ? timeout - std::chrono::nanoseconds(1) : timeout;
}

// Describes a call that no node has served yet, and that is about to back off and retry.
struct Retry {
  absl::Status cause;              // the most informative failure so far
  std::chrono::nanoseconds spent;  // since the call began
  std::chrono::nanoseconds left;   // until its timeout
};

struct ClientOptions {
  // The client addresses (host:port) of one or more nodes. Each may be a list, like
  // KVCTL_ENDPOINTS, and a leading http:// is ignored. One reachable node is enough to discover the
  // rest. Calls fail with kRefused if endpoints of two clusters respond. The client stays bound to
  // its first cluster, even if a new one is created at the same addresses.
  std::vector<std::string> endpoints{};
  // Limits on the operations in flight over all threads, and on their key and value bytes. Further
  // calls fail at once (kOverloaded, not done) and use no memory; the caller decides whether to
  // wait. A single operation is always admitted.
  size_t inflight_max = 16'384;
  size_t inflight_bytes_max = size_t{256} << 20;
  // Called on a library thread when a linearizability violation is detected. It must not block or
  // destroy the Client. Client::breaches counts violations even if this is unset.
  std::function<void(const Breach& breach)> on_breach{};
  // For programs that read a few keys and exit. A get in a keyspace that the client has not used
  // yet goes to an endpoint that has responded, which forwards it. That may cost a hop, but
  // avoids loading the placement of up to 4096 partitions. If it fails, the client routes as usual.
  // Forwarded gets are not checked for linearizability violations.
  bool short_lived = false;
  // The timeout of calls that leave theirs at kDefaultTimeout; must be positive. An explicit
  // timeout of exactly 5 s looks the same as the default, so pass it through ExactTimeout.
  std::chrono::nanoseconds default_timeout = kDefaultTimeout;
  // Called before each backoff, for logs and progress output. It may run on several threads at
  // once, and must not block, or use or destroy the Client.
  std::function<void(const Retry& retry)> on_retry{};
  // The region that this program runs in: the first level of its nodes' --zone, such as "eu" for
  // "eu/a". Requests that need no leader try nodes there first. Otherwise, and if this is empty or
  // no node has it, they prefer the nodes that answer fastest. A region turns short_lived off, and
  // says whose owners a QuorumSize::kLocal counts.
  std::string region{};
};

// Which replicas may serve a read, and how stale it may be.
enum class ReadMode : uint8_t {
  kDefault,       // the keyspace's read mode
  kLinearizable,  // sees every write acknowledged before the read began
  kBounded,       // any replica known to be within the staleness bound
  kSession,       // any replica that has all that the session has seen
  kAny,           // any replica, however old
};
// A number of a partition's owners, either fixed or relative to `replicas`.
enum class QuorumSize : uint8_t {
  kDefault,  // quorum
  kOne,
  kTwo,
  kThree,
  kFour,
  kFive,
  kSix,
  kSeven,
  kQuorum,  // a majority
  kAll,
  // A majority of the owners in the client's region (ClientOptions::region), or else in the home.
  kLocal,
  kEach,  // a majority in every region
};
std::string PrintedText(ReadMode mode);
std::string PrintedText(QuorumSize size);

struct ReadOptions {
  // Bounds the whole call, including retries; at most one day. In a quorum keyspace, a call fails
  // sooner (kCannotServe, not done) if every responding node has been unable to reach enough owners
  // for seconds. The caller decides whether to wait and call again.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // For raft keyspaces. Modes other than kLinearizable try the nearest replica first. With a
  // session, the default is kSession.
  ReadMode read = ReadMode::kDefault;
  // For kBounded: 1 ms to an hour. Zero means the keyspace's bound, or else 5 s.
  std::chrono::milliseconds staleness_bound{0};
  // The session records what the read sees, in every mode.
  std::optional<Session> session{};
  // In a quorum keyspace, raises read_quorum for this call. A lower value has no effect.
  QuorumSize quorum = QuorumSize::kDefault;
};

// A write's precondition, for raft keyspaces. Set at most one field; none means unconditional.
struct Condition {
  bool if_absent = false;
  std::optional<Version> if_version{};
  bool if_present = false;
  // The key must hold exactly this value, which may be empty. It counts towards byte limits, and
  // together with the written value must not exceed kValueBytesMax.
  std::optional<std::string> if_value{};

  static Condition IfAbsent() { return {.if_absent = true}; }
  static Condition IfVersion(const Version& version) { return {.if_version = version}; }
  static Condition IfPresent() { return {.if_present = true}; }
  static Condition IfValue(std::string value) { return {.if_value = std::move(value)}; }
};

struct WriteOptions {
  // Like ReadOptions::timeout. A write that is in flight when it expires has an unknown outcome.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  Condition condition{};
  // Retries a write whose outcome was unknown; key, value, condition and ttl must be the same. If
  // unset, this is a new write, and the library assigns its id.
  std::optional<RequestId> request_id{};
  // Later reads of the session see this write.
  std::optional<Session> session{};
  // In a quorum keyspace, raises write_quorum for this call. A lower value has no effect.
  QuorumSize quorum = QuorumSize::kDefault;
  // In a quorum keyspace, the GetResult::context of the read that this write is based on. With
  // Conflict::kSiblings, the write replaces exactly the values that were read. Without a context, a
  // Put replaces none, and a Delete removes all.
  std::string context{};
  // For Put and Touch: the time until the key expires, at most kTtlMax. Unset means Policy::ttl.
  // Either replaces the key's previous expiry.
  std::optional<std::chrono::milliseconds> ttl{};
};

struct IncrementOptions {
  // As WriteOptions::timeout.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // Repeats an earlier increment of unknown outcome: same key and delta.
  std::optional<RequestId> request_id{};
  // As WriteOptions::session.
  std::optional<Session> session{};
  // Like WriteOptions::ttl if the increment creates the key. An existing key keeps its expiry.
  std::optional<std::chrono::milliseconds> ttl{};
};

// The keys to scan. If all fields are empty, that is the whole keyspace.
struct ScanRange {
  // Only keys with this prefix. With begin or end, the keys that match all of them.
  std::string prefix{};
  // The inclusive start of the range.
  std::string begin{};
  // The exclusive end of the range; empty means unbounded.
  std::string end{};
  // If set, scans only this routing key's (hash tag's) partition, including its other keys.
  std::string routing_key{};
};

struct ScanOptions {
  // For one page; as ReadOptions::timeout.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // The maximum number of entries in the page; 0 means as many as page_bytes allows.
  uint64_t limit = 0;
  // Limits a page's key and value bytes: at most 4 MiB, and 0 means 1 MiB. One entry always fits.
  uint32_t page_bytes = 0;
  bool keys_only = false;
  // The previous page's next_page_token; empty for the first page.
  std::string page_token{};
  // As ReadOptions::read, for each page by itself. kSession is refused; where it is the keyspace's
  // default, a scan is linearizable.
  ReadMode read = ReadMode::kDefault;
  // As ReadOptions::staleness_bound.
  std::chrono::milliseconds staleness_bound{0};
  // Scans in descending order.
  bool reverse = false;
  // As ReadOptions::quorum.
  QuorumSize quorum = QuorumSize::kDefault;
};

struct AdminOptions {
  // As ReadOptions::timeout.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // Only report what a change would do. Init, TransferLeader and RunRepair refuse it.
  bool dry_run = false;
};

}  // namespace quorate::client

#endif  // QUORATE_OPTIONS_H_
