#ifndef SERVER_RUNTIME_AUDIT_LOG_H_
#define SERVER_RUNTIME_AUDIT_LOG_H_

#include <cstdint>
#include <string>

#include "common/executor.h"

namespace quorate {

// Each kind has its own files and limits, so a flood of one kind cannot displace another.
enum class AuditKind : uint8_t { kAdmin, kRefused, kData };

// The audit log's sink: files in production, memory in tests. Outlives the node. Thread-safe.
class AuditLog {
 public:
  virtual ~AuditLog() = default;
  // Appends one line, given without its newline. Does not block. `then` may be null. Otherwise it
  // runs once, on any thread or at once: when the line is synced, or has been counted as lost.
  virtual void Append(AuditKind kind, std::string line, Task then) = 0;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_AUDIT_LOG_H_
