// QUORATE_CHECK for the layers above raft/, which owns it.
#ifndef COMMON_CHECK_H_
#define COMMON_CHECK_H_

#include "raft/check.h"  // IWYU pragma: export

#endif  // COMMON_CHECK_H_
