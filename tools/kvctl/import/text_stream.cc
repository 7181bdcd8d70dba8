#include "tools/kvctl/import/text_stream.h"

#include "fmt/format.h"

namespace quorate::kvctl {

bool TextStream::More() {
  if (source_ == nullptr) {
    return false;
  }
  held_.erase(0, taken_);
  taken_ = 0;
  const auto more =
      held_.size() < kHeldBytesMax
          ? source_->ReadMore(&held_)
          : absl::InvalidArgumentError(fmt::format("no record ends within {} MiB: a quote is left "
                                                   "open, or the file has no line breaks",
                                                   kHeldBytesMax >> 20));
  if (!more.ok() || !*more) {
    status_ = more.status();
    source_ = nullptr;
  }
  return source_ != nullptr;
}

std::string_view TextStream::Take(size_t bytes) {
  const std::string_view text = held().substr(0, bytes);
  taken_ += text.size();
  // A line ends with CR, LF, or both.
  for (size_t at = text.find('\r'); at != std::string_view::npos; at = text.find('\r', at + 1)) {
    ++line_;
  }
  for (size_t at = text.find('\n'); at != std::string_view::npos; at = text.find('\n', at + 1)) {
    line_ += (at == 0 ? behind_return_ : text[at - 1] == '\r') ? 0 : 1;
  }
  behind_return_ = text.empty() ? behind_return_ : text.back() == '\r';
  return text;
}

int TextStream::SkipSpace() {
  int next = Peek();
  for (; next == ' ' || next == '\t' || next == '\r' || next == '\n'; next = Peek()) {
    if (next == ' ') {
      TakeWithinLine(1);
    } else {
      Take(1);
    }
  }
  return next;
}

}  // namespace quorate::kvctl
