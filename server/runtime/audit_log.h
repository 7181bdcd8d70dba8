// Where lines of the audit log go.
#ifndef SERVER_RUNTIME_AUDIT_LOG_H_
#define SERVER_RUNTIME_AUDIT_LOG_H_

#include <cstdint>
#include <string>

namespace quorate {

// Each has files and bounds of its own: no flood of one kind pushes out lines of another.
enum class AuditKind : uint8_t { kAdmin, kRefused, kData };

// Files in production (audit_files.h), memory in tests. Outlives the node. Any thread.
class AuditLog {
 public:
  virtual ~AuditLog() = default;
  // One line, without its end. Does not wait.
  virtual void Append(AuditKind kind, std::string line) = 0;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_AUDIT_LOG_H_
