// What is demanded of watches: each equals the log.
//
// The log is put together from the writes that were acknowledged, with their versions, and from the
// data in the end. What else a watch tells must be a write of unknown outcome or the expiry of a
// key that was given a ttl; it joins the log, and is demanded of all other watches. Then, of each:
//
// - a key's changes follow each other, and its state, as in the log, and a partition's changes
//   never go back; those of one log entry come in one message;
// - from READY on nothing of its range is left out, and a watch from now tells nothing older;
// - a state has all that was acknowledged before it was asked for, and all that was told before a
//   reset;
// - a copy that is kept from the events equals the data in the end.
//
// All is of one era. Pure functions.
#ifndef TESTS_SIM_WORKLOADS_WATCH_JUDGE_H_
#define TESTS_SIM_WORKLOADS_WATCH_JUDGE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "quorate/batch.h"
#include "quorate/result.h"
#include "quorate/watch.h"
#include "server/runtime/runtime.h"

namespace quorate::sim {

// One that has changed its key, or may have.
struct WatchedWrite {
  std::string key;
  bool deletes = false;
  // Unset: a deletion, or an increment of unknown outcome.
  std::optional<std::string> value{};
  MonotonicTime begin{};
  // Unset: its outcome is unknown, and so is its version.
  std::optional<MonotonicTime> end{};
  client::Version version{};
};

struct SeenMessage {
  // When the watch was last opened or resumed, and when this came.
  MonotonicTime asked{};
  MonotonicTime at{};
  std::vector<client::WatchEvent> events{};
  std::string token{};
  std::vector<uint32_t> stalled{};
  bool was_empty = false;  // even before the events of other workloads were taken out
};

// One watch, through all its resumptions.
struct SeenWatch {
  std::string name{};
  client::WatchRange range{};
  bool from_now = false;
  bool keys_only = false;
  // It went on until it had had time to hear of everything.
  bool to_the_end = false;
  std::vector<SeenMessage> messages{};

  [[nodiscard]] uint64_t Count(client::WatchEvent::Kind kind) const;
};

struct WatchRun {
  uint32_t partitions = 1;
  // Their number changes, and `partitions` is the highest.
  bool repartitions = false;
  bool resets_allowed = false;
  std::vector<WatchedWrite> writes{};
  // Keys that were given a ttl at some time.
  std::set<std::string> may_expire{};
  // Read when nothing changed any more. Unset: the run did not get so far.
  std::optional<std::vector<client::ScanEntry>> data{};
  std::vector<SeenWatch> watches{};

  // Notes what came of an operation that was sent at `begin`.
  void Add(const client::BatchOperation& asked, const client::BatchOperationResult& result,
           MonotonicTime begin, MonotonicTime end);
};

struct WatchVerdict {
  // The first of each watch, and those of the log.
  std::vector<std::string> violations;
  // How often the situations came up that the demands are about.
  std::map<std::string, uint64_t> counts;
};

[[nodiscard]] WatchVerdict JudgeWatches(const WatchRun& run);

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_WATCH_JUDGE_H_
