#ifndef TOOLS_KVCTL_IMPORT_BYTE_FILTER_H_
#define TOOLS_KVCTL_IMPORT_BYTE_FILTER_H_

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace quorate::kvctl {

// Decompresses or transcodes a byte stream incrementally. Not thread-safe.
class ByteFilter {
 public:
  ByteFilter() = default;
  virtual ~ByteFilter() = default;
  ByteFilter(const ByteFilter&) = delete;
  ByteFilter& operator=(const ByteFilter&) = delete;

  // Reads from *in, writes to *out, and advances both. Returns true if the input may end here.
  virtual absl::StatusOr<bool> Step(std::string_view* in, std::span<char>* out) = 0;
};

// Chooses a decompressor by the first bytes. Returns null if they match no known format.
[[nodiscard]] std::unique_ptr<ByteFilter> UnpackerFor(std::string_view beginning);
// Returns a converter to UTF-8, or null if iconv does not know the encoding.
[[nodiscard]] std::unique_ptr<ByteFilter> DecoderFor(const std::string& encoding);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_BYTE_FILTER_H_
