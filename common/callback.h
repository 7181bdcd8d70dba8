// How what is asked elsewhere answers.
#ifndef COMMON_CALLBACK_H_
#define COMMON_CALLBACK_H_

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"

namespace quorate {

// Called once, maybe before the call that it was given to returns.
template <class T>
using Callback = absl::AnyInvocable<void(absl::StatusOr<T>)>;

}  // namespace quorate

#endif  // COMMON_CALLBACK_H_
