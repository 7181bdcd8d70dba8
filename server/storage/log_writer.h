// The node's single writer of Raft logs (group commit). It merges the appends of all workers into
// one write with at most one fsync. Only one write is in flight; whatever arrives meanwhile forms
// the next. Appends that ask for no fsync get one in the background within a second.
#ifndef SERVER_STORAGE_LOG_WRITER_H_
#define SERVER_STORAGE_LOG_WRITER_H_

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "server/runtime/runtime.h"
#include "server/storage/log_append.h"

namespace quorate {

class LogStore;

class LogWriter {
 public:
  // The writer starts an fsync this long after the first unsynced write. A power loss can undo only
  // the writes of that interval plus the fsync's duration. That is a useful guarantee (the same as
  // Redis' "everysec") at negligible cost. Earlier writes do not wait for this fsync, but writes
  // that arrive during it do.
  static constexpr Duration kUnsyncedMax = std::chrono::seconds(1);

  // The pointers outlive the writer.
  static std::unique_ptr<LogWriter> Create(const Runtime& runtime, LogStore* store);
  virtual ~LogWriter() = default;

  // Queues the appends of one worker turn, from any thread. `durable` runs on the log writer's
  // loop, in submission order, once they are written and, if requested, fsynced. An empty turn
  // waits for earlier ones. After an error, this turn and all later ones get that error until the
  // process restarts, because retrying a failed fsync is unsafe (Rebello et al., ATC 2020).
  virtual void Submit(std::vector<LogAppend> appends,
                      absl::AnyInvocable<void(absl::Status)> durable) = 0;
  // Fsyncs everything submitted so far, then runs `done` on the log writer's loop. It fails like
  // Submit. Any thread.
  virtual void Sync(absl::AnyInvocable<void(absl::Status)> done) = 0;
  // Returns when the oldest unfinished turn was submitted, if there is one. Any thread.
  [[nodiscard]] virtual std::optional<MonotonicTime> OldestPending() const = 0;
  // See LogStore::DurableBatch.
  [[nodiscard]] virtual uint64_t DurableBatch() const = 0;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_LOG_WRITER_H_
