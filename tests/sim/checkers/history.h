// What clients saw: operations with their beginning, end and outcome. The checkers' only input; the
// format of its lines is in docs/internals/formats.md.
#ifndef TESTS_SIM_CHECKERS_HISTORY_H_
#define TESTS_SIM_CHECKERS_HISTORY_H_

#include <chrono>
#include <cstdint>
#include <istream>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::sim {

enum class HistoryOp : uint8_t {
  kRead,       // `key`
  kWrite,      // `value` to `key`
  kDelete,     // `key`
  kCas,        // `value` to `key` where `expected` is there
  kIncrement,  // adds `delta` to the number in `key`; `value` is the sum
  kAdd,        // `value` as an element to the set named `key`
  kScan,       // of the set or the accounts named `key`; `steps` are the reads it amounts to
  kTxn,        // all of `steps` at one moment
  kRedis,      // the request `expected` on the keys of the group `key`; `value` is the reply
};

enum class HistoryEnd : uint8_t {
  kOpen,  // no end was seen: the same as kInfo
  kOk,    // took effect between begin and end
  kFail,  // never took effect and never will
  kInfo,  // unknown: may take effect at any time after its begin, or never
};

// One step of a transaction, or one entry that a scan showed.
struct HistoryStep {
  enum class Kind : uint8_t { kRead, kReadList, kWrite, kCas, kAppend, kAdd };
  Kind kind = Kind::kRead;
  std::string key{};
  std::optional<std::string> expected{};  // as HistoryEntry::expected
  // What is written, appended or added (the text of a number); what a read saw, nothing if absent.
  std::optional<std::string> value{};
  std::vector<std::string> list{};  // what a read of a list saw

  static HistoryStep Read(std::string key, std::optional<std::string> seen = {}) {
    return {.kind = Kind::kRead, .key = std::move(key), .value = std::move(seen)};
  }
  static HistoryStep ReadList(std::string key, std::vector<std::string> seen = {}) {
    return {.kind = Kind::kReadList, .key = std::move(key), .list = std::move(seen)};
  }
  static HistoryStep Write(std::string key, std::string value) {
    return {.kind = Kind::kWrite, .key = std::move(key), .value = std::move(value)};
  }
  static HistoryStep Cas(std::string key, std::optional<std::string> expected, std::string value) {
    return {.kind = Kind::kCas,
            .key = std::move(key),
            .expected = std::move(expected),
            .value = std::move(value)};
  }
  static HistoryStep Append(std::string key, std::string element) {
    return {.kind = Kind::kAppend, .key = std::move(key), .value = std::move(element)};
  }
  static HistoryStep Add(std::string key, int64_t delta) {
    return {.kind = Kind::kAdd, .key = std::move(key), .value = std::to_string(delta)};
  }

  friend bool operator==(const HistoryStep&, const HistoryStep&) = default;
};

// How much of a partition's log an answer rests on. Positions of different eras, as of different
// groups, say nothing about each other.
struct HistoryPosition {
  uint64_t group = 0;
  uint32_t era = 0;
  uint64_t applied_index = 0;  // at least this much had been applied

  friend bool operator==(const HistoryPosition&, const HistoryPosition&) = default;
};

struct HistoryEntry {
  uint64_t process = 0;
  std::string key{};
  HistoryOp op = HistoryOp::kRead;
  // Compare-and-set: what must be there; nothing means absent.
  std::optional<std::string> expected{};
  // Writes: the new value. Reads that are kOk: what was seen; nothing means absent.
  std::optional<std::string> value{};
  int64_t delta = 0;
  std::vector<HistoryStep> steps{};
  // Scans: what was looked at is behind `after` and up to `up_to`, where these are not empty.
  std::string after{};
  std::string up_to{};
  // Scans: all of it was read at one moment. Not so when pages were merged.
  bool is_snapshot = false;
  // Read after all faults had ended.
  bool is_final = false;
  // For keys of which old or several values may be seen. Reads: all values that were there; writes
  // and deletions: those that they replace, and no others.
  std::vector<std::string> siblings{};
  std::string version{};  // of what was written or seen, where it is known; each write's is greater
  std::string session{};  // whose answers never go back; empty: none
  // Instead of the above: the answer may be old, and the session learns what it shows.
  bool only_tells_session = false;
  // Reads: what was seen reflects all that was acknowledged this long before `begin`.
  std::optional<std::chrono::nanoseconds> age{};
  // Told by the answer, refusals that say what is there included.
  std::optional<HistoryPosition> position{};
  bool is_linearizable = false;  // it says so of itself
  std::string client{};          // where it runs, where that matters
  std::string node{};            // that was asked, where that is known
  std::string error{};           // of what is not kOk
  std::chrono::nanoseconds begin{};
  std::chrono::nanoseconds end{};
  HistoryEnd outcome = HistoryEnd::kOpen;
};

// What was done to the cluster meanwhile. No checker looks at it; readers do.
struct HistoryFault {
  std::string what;   // "partition"
  std::string value;  // "1,2|3"
  std::chrono::nanoseconds time{};
};

// Grows as a run goes on. All times are of one monotonic clock. One thread.
class History {
 public:
  // Begins an operation on one register; returns its number.
  size_t Invoke(uint64_t process, const std::string& key, HistoryOp op,
                std::optional<std::string> expected, std::optional<std::string> value,
                std::chrono::nanoseconds now);
  // Begins any operation; those of `entry` that belong to its end are still to come.
  size_t Invoke(HistoryEntry entry);
  // `read`: what a read saw, the sum of an increment, or a Redis reply; otherwise ignored.
  void Ok(size_t operation, std::optional<std::string> read, std::chrono::nanoseconds now);
  // Transactions and scans: all steps, with what their reads saw.
  void Ok(size_t operation, std::vector<HistoryStep> steps, std::chrono::nanoseconds now);
  // What the answer told besides, before it ends the operation.
  void Tell(size_t operation, std::string version,
            std::optional<std::chrono::nanoseconds> age = std::nullopt,
            std::vector<std::string> siblings = {});
  // What the answer rests on, before or after it ends the operation.
  void Place(size_t operation, std::optional<HistoryPosition> position, bool is_linearizable);
  // The same, by a client::Receipt, which checkers need not know.
  template <class Receipt>
  void Place(size_t operation, const Receipt& receipt) {
    std::optional<HistoryPosition> position;
    if (const auto& told = receipt.position) {
      position = {told->group_id, told->era, told->applied_index};
    }
    Place(operation, position, receipt.linearizable);
  }
  void Fail(size_t operation, std::chrono::nanoseconds now, std::string error = {});
  void Info(size_t operation, std::chrono::nanoseconds now, std::string error = {});

  // What others saw at the same time. Their processes get numbers that none has here.
  void Add(const History& others);
  void AddFault(HistoryFault fault) { faults_.push_back(std::move(fault)); }
  // All faults have ended: whatever begins from now on is final.
  void BeginFinal() { is_final_ = true; }

  [[nodiscard]] const std::vector<HistoryEntry>& entries() const { return entries_; }
  [[nodiscard]] const std::vector<HistoryFault>& faults() const { return faults_; }
  // One JSON object for each begin, each end and each fault, in order of time.
  void WriteJsonLines(const std::string& keyspace, std::ostream& out) const;
  // What WriteJsonLines wrote. Nothing when a line is not of that format, or ends what never began;
  // `why` then says which.
  static std::optional<History> ReadJsonLines(std::istream& in, std::string* why = nullptr);

 private:
  std::vector<HistoryEntry> entries_;
  std::vector<HistoryFault> faults_;
  bool is_final_ = false;
};

// "write k3 = v7 by 12, 1.203 s – 1.240 s, ok".
[[nodiscard]] std::string Describe(const HistoryEntry& entry);

// The number that `text` is, and all of it.
[[nodiscard]] std::optional<int64_t> WholeNumber(std::string_view text);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CHECKERS_HISTORY_H_
