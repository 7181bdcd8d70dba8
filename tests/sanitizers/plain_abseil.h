// Read before every source of a build with the address sanitizer (cmake/QuorateSanitizers.cmake).
// Under it, Abseil's headers since 2023 lay hash tables out differently and poison their slots,
// which Debian's compiled half of Abseil knows nothing of: the first insertions crash.
#ifndef TESTS_SANITIZERS_PLAIN_ABSEIL_H_
#define TESTS_SANITIZERS_PLAIN_ABSEIL_H_

#include "absl/base/config.h"

#undef ABSL_HAVE_ADDRESS_SANITIZER

#endif  // TESTS_SANITIZERS_PLAIN_ABSEIL_H_
