#ifndef SERVER_RUNTIME_AUDIT_FILES_H_
#define SERVER_RUNTIME_AUDIT_FILES_H_

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "server/runtime/audit_log.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct AuditFileOptions {
  std::string folder;
  // At this size admin.jsonl becomes admin.1.jsonl, and so on.
  size_t file_bytes_max = size_t{32} << 20;
  size_t old_files_max = 4;
  // The limit of queued, unwritten bytes per AuditKind.
  size_t waiting_bytes_max = size_t{8} << 20;
  // The longest wait for a line to be synced. It is well below kvctl's default timeout, so that an
  // operator can repair a cluster whose audit disk hangs.
  Duration sync_wait_max = std::chrono::seconds(2);
};

// Writes the audit log to admin.jsonl, refused.jsonl and data.jsonl, each created on first use.
// On a full queue or a write error, a line is dropped and counted. A line that somebody waits for
// is synced. If that takes too long, it counts as lost too, though it may still be written.
//
// Owned by main(), which stops both loops before it destroys this. Thread-safe.
class AuditFiles final : public AuditLog {
 public:
  // These must live as long as lines are appended or queued.
  struct Parts {
    const Clock* clock;
    Executor* writer;  // it may block
    Executor* timers;  // it never blocks
    MetricsRegistry* metrics;
  };

  AuditFiles(AuditFileOptions options, const Parts& parts);
  ~AuditFiles() override;

  // Creates the directory with owner-only permissions. Fails if it is not writable.
  [[nodiscard]] absl::Status Prepare() const;
  void Append(AuditKind kind, std::string line, Task then) override;

 private:
  struct File;
  struct Waiter;

  // Returns false if the line is lost.
  [[nodiscard]] bool Write(size_t kind, const std::string& line, bool syncs);
  // Counts a line that was not kept, and lets its waiter go on. `waiter` may be null. Only the
  // first call for a waiter has an effect.
  void Settle(Waiter* waiter, bool is_kept);

  const AuditFileOptions options_;
  const Parts parts_;
  Counter& lost_;
  std::array<std::atomic<size_t>, 3> waiting_bytes_{};
  // Used only on the writer. Null until opened.
  std::array<std::unique_ptr<File>, 3> files_;
  bool failing_ = false;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_AUDIT_FILES_H_
