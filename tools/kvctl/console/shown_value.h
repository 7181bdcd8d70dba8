// What the key browsers of native and of Redis keyspaces have in common.
#ifndef TOOLS_KVCTL_CONSOLE_SHOWN_VALUE_H_
#define TOOLS_KVCTL_CONSOLE_SHOWN_VALUE_H_

#include <cstdint>
#include <string>

#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {

inline constexpr uint64_t kRowsOfAPage = 50;
// A large value ends a scan's answer early, and deleted keys or a pattern can leave it empty.
inline constexpr uint64_t kScansOfAPageMax = 2 * kRowsOfAPage;
inline constexpr size_t kValueLengthShown = size_t{64} << 10;

// Returns the beginning of a value, as text or else with escapes.
inline Json ShownValue(const std::string& value, size_t length) {
  const bool is_text = IsUtf8(value);
  const std::string text = is_text ? Cut(value, length) : Printable(value.substr(0, length / 4));
  const bool is_cut = is_text ? text != value : value.size() > length / 4;
  return {{"text", is_cut && !is_text ? text + "…" : text},
          {"binary", !is_text},
          {"cut", is_cut},
          // The page cannot tell this from the beginning alone.
          {"cut_json", is_cut && length == kValueLengthShown && Json::accept(value)},
          {"size", BytesText(value.size())}};
}

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CONSOLE_SHOWN_VALUE_H_
