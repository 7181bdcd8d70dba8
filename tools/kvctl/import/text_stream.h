// Text that is read from its beginning, with a look ahead and the number of the line.
#ifndef TOOLS_KVCTL_IMPORT_TEXT_STREAM_H_
#define TOOLS_KVCTL_IMPORT_TEXT_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "tools/kvctl/import/byte_source.h"

namespace quorate::kvctl {

// An error of its source looks like the end, and is in status(). One thread.
class TextStream {
 public:
  // The longest look ahead: the largest value fits with each of its bytes escaped.
  static constexpr size_t kHeldBytesMax = size_t{128} << 20;

  // `source` outlives it.
  explicit TextStream(ByteSource* source) : source_(source) {}
  explicit TextStream(std::string_view all) : held_(all) {}

  // What is read and not yet taken. Lives until the next More or Has.
  [[nodiscard]] std::string_view held() const { return std::string_view(held_).substr(taken_); }
  // Makes that longer. False: there is no more.
  bool More();
  // Whether so many bytes are held, after reading on if need be.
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
  // Of those held. They live as long.
  std::string_view Take(size_t bytes);
  // The same for at least one byte, where the caller knows that none ends a line.
  void TakeWithinLine(size_t bytes) {
    taken_ += bytes;
    behind_return_ = false;
  }
  // Takes what is white space, and tells what follows as Peek does.
  int SkipSpace();

  // Of the next byte, from 1.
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
