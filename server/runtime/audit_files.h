#ifndef SERVER_RUNTIME_AUDIT_FILES_H_
#define SERVER_RUNTIME_AUDIT_FILES_H_

#include <array>
#include <atomic>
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
};

// Writes the audit log to admin.jsonl, refused.jsonl and data.jsonl, each created on first use.
// Requests never wait for the disk: on a full queue or a write error, a line is dropped and
// counted.
//
// Owned by main(), which stops `writer` before it destroys this. Thread-safe.
class AuditFiles final : public AuditLog {
 public:
  // `writer` is a loop that may block. It and `metrics` must live as long as lines are appended.
  AuditFiles(AuditFileOptions options, Executor* writer, MetricsRegistry* metrics);
  ~AuditFiles() override;

  // Creates the directory with owner-only permissions. Fails if it is not writable.
  [[nodiscard]] absl::Status Prepare() const;
  void Append(AuditKind kind, std::string line) override;

 private:
  struct File;

  void Write(size_t kind, const std::string& line);

  const AuditFileOptions options_;
  Executor* const writer_;
  Counter& lost_;
  std::array<std::atomic<size_t>, 3> waiting_bytes_{};
  // Used only on `writer_`. Null until opened.
  std::array<std::unique_ptr<File>, 3> files_;
  bool failing_ = false;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_AUDIT_FILES_H_
