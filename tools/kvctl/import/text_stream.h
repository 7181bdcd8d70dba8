#ifndef TOOLS_KVCTL_IMPORT_TEXT_STREAM_H_
#define TOOLS_KVCTL_IMPORT_TEXT_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "tools/kvctl/import/byte_source.h"

namespace quorate::kvctl {

// Buffers text and counts lines. A read error ends the text and sets status(). Not thread-safe.
class TextStream {
 public:
  // The lookahead limit. The largest value fits even with every byte escaped.
  static constexpr size_t kHeldBytesMax = size_t{128} << 20;

  // `source` must outlive the stream.
  explicit TextStream(ByteSource* source) : source_(source) {}
  explicit TextStream(std::string_view all) : held_(all) {}

  // Returns the buffered, unconsumed text, which is valid until the next More or Has.
  [[nodiscard]] std::string_view held() const { return std::string_view(held_).substr(taken_); }
  // Reads more into the buffer. Returns false at the end.
  bool More();
  // Reads until `bytes` are buffered. Returns false if the text ends first.
  bool Has(size_t bytes) {
    while (held_.size() - taken_ < bytes) {
      if (!More()) {
        return false;
      }
    }
    return true;
  }
  // The next byte; -1 at the end.
  int Peek() { return Has(1) ? static_cast<uint8_t>(held_[taken_]) : -1; }
  // Consumes buffered bytes. The result is valid until the next More or Has.
  std::string_view Take(size_t bytes);
  // Consumes one or more bytes that are known to contain no line ending.
  void TakeWithinLine(size_t bytes) {
    taken_ += bytes;
    behind_return_ = false;
  }
  // Consumes white space and returns Peek().
  int SkipSpace();

  // Returns the line of the next byte, counting from 1.
  [[nodiscard]] uint64_t line() const { return line_; }
  [[nodiscard]] const absl::Status& status() const { return status_; }

 private:
  ByteSource* source_ = nullptr;  // null: it has ended
  std::string held_;
  size_t taken_ = 0;
  uint64_t line_ = 1;
  bool behind_return_ = false;
  absl::Status status_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_TEXT_STREAM_H_
