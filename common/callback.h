#ifndef COMMON_CALLBACK_H_
#define COMMON_CALLBACK_H_

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"

namespace quorate {

// Receives an asynchronous result. It is called once, possibly before the initiating call returns.
template <class T>
using Callback = absl::AnyInvocable<void(absl::StatusOr<T>)>;

}  // namespace quorate

#endif  // COMMON_CALLBACK_H_
