// Early returns for functions that return absl::Status or absl::StatusOr. Coroutines use CO_TRY and
// CO_ASSIGN instead. No public header may include this, since other libraries use the same names.
#ifndef COMMON_STATUS_MACROS_H_
#define COMMON_STATUS_MACROS_H_

#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

// Evaluates an absl::Status once, and returns it if it is an error.
#define RETURN_IF_ERROR(...)                                                 \
  do {                                                                       \
    if (absl::Status quorate_status = (__VA_ARGS__); !quorate_status.ok()) { \
      return quorate_status;                                                 \
    }                                                                        \
  } while (false)

// Evaluates an absl::StatusOr once. Returns its error, or moves its value into `target`, which may
// be a declaration without a comma. This is several statements, so it needs braces after an `if`.
#define ASSIGN_OR_RETURN(target, ...) \
  QUORATE_ASSIGN_OR_RETURN(QUORATE_JOIN(quorate_result_, __LINE__), target, __VA_ARGS__)

#define QUORATE_PASTE(a, b) a##b
#define QUORATE_JOIN(a, b) QUORATE_PASTE(a, b)
#define QUORATE_ASSIGN_OR_RETURN(result, target, ...) \
  auto result = (__VA_ARGS__);                        \
  if (!result.ok()) {                                 \
    return result.status();                           \
  }                                                   \
  target = *std::move(result)

#endif  // COMMON_STATUS_MACROS_H_
