// The audit log on a disk.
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
  // Of each kind, on their way to the disk.
  size_t waiting_bytes_max = size_t{8} << 20;
};

// admin.jsonl, refused.jsonl and data.jsonl, each made with its first line. No request waits for
// the disk: a line that finds no room or cannot be written is lost, and counted.
//
// Owned by main(), which stops `writer` before it destroys this. Any thread.
class AuditFiles final : public AuditLog {
 public:
  // `writer` may block. It and `metrics` are there for as long as lines come.
  AuditFiles(AuditFileOptions options, Executor* writer, MetricsRegistry* metrics);
  ~AuditFiles() override;

  // Makes the folder, for its owner alone, and says why nothing could be written there.
  [[nodiscard]] absl::Status Prepare() const;
  void Append(AuditKind kind, std::string line) override;

 private:
  struct File;

  void Write(size_t kind, const std::string& line);

  const AuditFileOptions options_;
  Executor* const writer_;
  Counter& lost_;
  std::array<std::atomic<size_t>, 3> waiting_bytes_{};
  // The writer's. Null: not open.
  std::array<std::unique_ptr<File>, 3> files_;
  bool failing_ = false;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_AUDIT_FILES_H_
