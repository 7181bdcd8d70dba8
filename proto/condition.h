#ifndef PROTO_CONDITION_H_
#define PROTO_CONDITION_H_

#include "kv/v1/key_value.pb.h"

namespace quorate {

// A write whose condition is present but names no test is unconditional.
[[nodiscard]] inline bool IsConditionSet(const kv::v1::Condition& condition) {
  return condition.test_case() != kv::v1::Condition::TEST_NOT_SET;
}

}  // namespace quorate

#endif  // PROTO_CONDITION_H_
