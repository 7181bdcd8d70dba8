#ifndef QUORATE_BREACH_H_
#define QUORATE_BREACH_H_

#include <cstdint>
#include <string>

#include "quorate/result.h"

namespace quorate::client {

// A linearizability violation that the client detected in one partition. `later` claims to be
// linearizable and was requested after `earlier` completed, yet reflects less of the log. It thus
// missed data that had been read or acknowledged. Both responses still reach their callers.
struct Breach {
  std::string keyspace;
  uint32_t partition = 0;
  // In `earlier`, only node_id, served_by and position are set.
  Receipt earlier;
  Receipt later;
  // The number of violations since the last report, including this one.
  uint64_t count = 1;
};

// Describes both responses in one line.
[[nodiscard]] std::string BreachText(const Breach& breach);

}  // namespace quorate::client

#endif  // QUORATE_BREACH_H_
