// Turns a stream of bytes into another, piece by piece: unpacks it, or decodes it.
#ifndef TOOLS_KVCTL_IMPORT_BYTE_FILTER_H_
#define TOOLS_KVCTL_IMPORT_BYTE_FILTER_H_

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace quorate::kvctl {

// One thread.
class ByteFilter {
 public:
  ByteFilter() = default;
  virtual ~ByteFilter() = default;
  ByteFilter(const ByteFilter&) = delete;
  ByteFilter& operator=(const ByteFilter&) = delete;

  // Takes from the beginning of *in and fills that of *out; both lose what was used. True: what was
  // taken so far is whole, so the input may end here.
  virtual absl::StatusOr<bool> Step(std::string_view* in, std::span<char>* out) = 0;
};

// For bytes that begin so. Null: they are not compressed in a way that is known.
[[nodiscard]] std::unique_ptr<ByteFilter> UnpackerFor(std::string_view beginning);
// To UTF-8. Null: iconv knows no such encoding.
[[nodiscard]] std::unique_ptr<ByteFilter> DecoderFor(const std::string& encoding);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_BYTE_FILTER_H_
