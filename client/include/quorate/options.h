// What callers can choose: for a whole Client, and for each call.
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

// In the options of a call, this very value stands for ClientOptions::default_timeout.
inline constexpr std::chrono::nanoseconds kDefaultTimeout = std::chrono::seconds(5);

// A call that no node could serve so far, and that pauses before it tries again.
struct Retry {
  absl::Status cause;              // the most telling failure so far
  std::chrono::nanoseconds spent;  // since the call began
  std::chrono::nanoseconds left;   // until its timeout
};

struct ClientOptions {
  // host:port of the client ports of one or more nodes; each may be a list, as KVCTL_ENDPOINTS is,
  // and http:// before one is ignored. One that answers is enough: the others are learned from it.
  // More help when that one is down at the start. All are of one cluster: calls are kRefused where
  // two answer. The client stays with it, also when another one is founded there.
  std::vector<std::string> endpoints{};
  // Operations begun and not ended, over all threads, and the bytes of keys and values that they
  // carry. More are refused at once as kOverloaded and not done, and cost no memory; waiting for
  // one to end is up to the caller. One operation is always begun.
  size_t inflight_max = 16'384;
  size_t inflight_bytes_max = size_t{256} << 20;
  // Is told when the store has broken a promise, on a thread of the library; must not block, nor
  // destroy the Client. Client::breaches counts them, whether or not this is set.
  std::function<void(const Breach& breach)> on_breach{};
  // For programs that read a key or two and end. A get of a keyspace that the client has not used
  // yet goes to the endpoint that has answered, which passes it on: that may cost a hop, and saves
  // loading where up to 4096 partitions are. Where it does not help, the client routes as ever.
  // Gets that are passed on are not checked for breaches.
  bool short_lived = false;
  // Of calls whose options leave `timeout` at kDefaultTimeout; more than zero. A call that names
  // exactly 5 s cannot be told from those: where this is set, write 5001 ms there.
  std::chrono::nanoseconds default_timeout = kDefaultTimeout;
  // For logs and progress lines: runs before each such pause, on any thread and on several at once.
  // Must not block, nor use or destroy the Client.
  std::function<void(const Retry& retry)> on_retry{};
};

// Whose copy may answer a read, and how old it may be.
enum class ReadMode : uint8_t {
  kDefault,       // the keyspace's
  kLinearizable,  // sees every write acknowledged before the read began
  kBounded,       // any replica that is shown to be at most so old
  kSession,       // any replica that has all that the session has seen
  kAny,           // any replica, however old
};
// How many owners of a partition: a number, or a word that goes by `replicas`.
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
};
std::string PrintedText(ReadMode mode);
std::string PrintedText(QuorumSize size);

struct ReadOptions {
  // The call ends within it, retries included. At most one day. It ends sooner, as kCannotServe and
  // not done, where no node that answers has heard for seconds from as many owners of a quorum
  // keyspace as are needed: whether to wait for them, and call again, is up to the caller.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // Keyspaces with replication = raft. All but kLinearizable ask the nearest replica first. Unset,
  // with a session: kSession.
  ReadMode read = ReadMode::kDefault;
  // kBounded: 1 ms to an hour; zero: the keyspace's, or 5 s.
  std::chrono::milliseconds staleness_bound{0};
  // Is told what the read sees, whatever the mode.
  std::optional<Session> session{};
  // Quorum keyspaces: more owners than the keyspace's read_quorum; fewer change nothing.
  QuorumSize quorum = QuorumSize::kDefault;
};

// What must hold for a write to happen. At most one is set; none: unconditional. Raft keyspaces.
struct Condition {
  bool if_absent = false;
  std::optional<Version> if_version{};
  // These two need feature level 12 on all nodes; below it the write is kNotAvailableYet.
  bool if_present = false;
  // The key holds exactly this, which may be empty. Counts as a value where bytes are bounded;
  // with the value that is written at most kValueBytesMax.
  std::optional<std::string> if_value{};

  static Condition IfAbsent() { return {.if_absent = true}; }
  static Condition IfVersion(const Version& version) { return {.if_version = version}; }
  static Condition IfPresent() { return {.if_present = true}; }
  static Condition IfValue(std::string value) { return {.if_value = std::move(value)}; }
};

struct WriteOptions {
  // As ReadOptions::timeout. A write still on its way when it passes has an unknown outcome.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  Condition condition{};
  // Repeats an earlier write of unknown outcome: same key, value, condition and ttl. Unset: a new
  // write, which the library names by itself.
  std::optional<RequestId> request_id{};
  // Later reads of the session see this write.
  std::optional<Session> session{};
  // Quorum keyspaces: more owners than the keyspace's write_quorum; fewer change nothing.
  QuorumSize quorum = QuorumSize::kDefault;
  // Quorum keyspaces: GetResult::context of the read that this write follows from. With
  // Conflict::kSiblings it replaces the values that were read and no others; without a context a
  // Put replaces none, and a Delete all that there are.
  std::string context{};
  // Put and Touch: the key expires so long after this write; at most kTtlMax. Unset: the keyspace's
  // Policy::ttl. Either replaces the expiry that the key had. Above kNeverExpires it needs feature
  // level 12 on all nodes; below that the write is kNotAvailableYet, and never stored without it.
  std::optional<std::chrono::milliseconds> ttl{};
};

struct IncrementOptions {
  // As WriteOptions::timeout.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // Repeats an earlier increment of unknown outcome: same key and delta.
  std::optional<RequestId> request_id{};
  // As WriteOptions::session.
  std::optional<Session> session{};
  // As WriteOptions::ttl, where the increment creates the key. One that is there keeps its expiry.
  std::optional<std::chrono::milliseconds> ttl{};
};

// Which keys. Everything empty: the whole keyspace.
struct ScanRange {
  // Only keys with this prefix. Not together with begin and end.
  std::string prefix{};
  // First key.
  std::string begin{};
  // First key no longer wanted; empty: to the end.
  std::string end{};
  // Only the partition of this routing key ("hash tag"), with its other keys too. Empty: all.
  std::string routing_key{};
};

struct ScanOptions {
  // For one page; as ReadOptions::timeout.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // Most entries of this page; 0: as many as page_bytes allows.
  uint64_t limit = 0;
  // Most bytes of keys and values in a page; 0: 1 MiB; at most 4 MiB. One entry always fits.
  uint32_t page_bytes = 0;
  // Leave values out.
  bool keys_only = false;
  // From the page before; empty: the first page.
  std::string page_token{};
  // As ReadOptions::read, for each page by itself. kSession is refused; where it is the keyspace's
  // default, a scan is linearizable.
  ReadMode read = ReadMode::kDefault;
  // As ReadOptions::staleness_bound.
  std::chrono::milliseconds staleness_bound{0};
  // From the last key of the range to the first. kNotAvailableYet until all nodes have feature
  // level 15.
  bool reverse = false;
};

struct AdminOptions {
  // As ReadOptions::timeout.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // Only report what a change would do. Init, TransferLeader and RunRepair refuse it.
  bool dry_run = false;
};

}  // namespace quorate::client

#endif  // QUORATE_OPTIONS_H_
