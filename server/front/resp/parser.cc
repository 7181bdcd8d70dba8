#include "server/front/resp/parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "server/redis/arguments.h"

namespace quorate::resp {
namespace {

// These four are Redis's own.
constexpr size_t kLineBytesMax = size_t{64} << 10;
constexpr int64_t kBulkBytesMax = int64_t{512} << 20;
constexpr int64_t kUnauthenticatedArgumentsMax = 10;
constexpr size_t kUnauthenticatedBytesMax = size_t{16} << 10;

constexpr std::string_view kInlineBlanks = " \t\r\v\f";

bool StartsWithWord(std::string_view text) {
  return !text.empty() && kInlineBlanks.find(text[0]) == std::string_view::npos;
}

char TakeByte(std::string_view* text) {
  const char first = text->front();
  text->remove_prefix(1);
  return first;
}

// `text` follows a backslash, and is not empty.
char TakeEscaped(std::string_view* text) {
  const char letter = TakeByte(text);
  uint8_t byte = 0;
  if (letter == 'x' && text->size() >= 2 &&
      std::from_chars(text->data(), text->data() + 2, byte, 16).ptr == text->data() + 2) {
    text->remove_prefix(2);
    return static_cast<char>(byte);
  }
  const size_t known = std::string_view("nrtba").find(letter);
  return known == std::string_view::npos ? letter : "\n\r\t\b\a"[known];
}

// Returns false unless a closing quote ends the word.
bool TakeQuoted(char quote, std::string_view* text, std::string* word) {
  while (!text->empty()) {
    const char next = TakeByte(text);
    if (next == quote) {
      return !StartsWithWord(*text);
    }
    const bool escapes = next == '\\' && !text->empty() && (quote == '"' || text->front() == quote);
    word->push_back(escapes ? TakeEscaped(text) : next);
  }
  return false;
}

}  // namespace

Parser::Result Parser::Parse(std::string_view* input, bool authenticated) {
  Result result = Result::kIncomplete;
  while (result == Result::kIncomplete && !input->empty()) {
    result = bulk_left_ > 0 ? TakeBulk(input) : TakeLine(input, authenticated);
  }
  return result;
}

void Parser::Release() {
  internal::v1::RedisCommand().Swap(&command_);  // Clear would keep the memory
  bytes_ = 0;
}

Parser::Result Parser::TakeLine(std::string_view* input, bool authenticated) {
  std::string_view line = input->substr(0, input->find('\n'));
  if (line_.size() + line.size() > (authenticated ? kLineBytesMax : kUnauthenticatedBytesMax)) {
    const char first = line_.empty() ? line[0] : line_[0];
    return Broken(arguments_left_ > 0 ? "too big bulk count string"
                  : first == '*'      ? "too big mbulk count string"
                                      : "too big inline request");
  }
  if (line.size() == input->size()) {
    line_.append(std::exchange(*input, {}));
    return Result::kIncomplete;
  }
  input->remove_prefix(line.size() + 1);
  std::string joined;
  if (!line_.empty()) {
    joined.swap(line_);
    line = joined.append(line);
  }
  line.remove_suffix(line.ends_with('\r') ? 1 : 0);
  return arguments_left_ > 0     ? BeginBulk(line, authenticated)
         : line.starts_with('*') ? BeginArray(line, authenticated)
                                 : SplitInline(line);
}

Parser::Result Parser::BeginArray(std::string_view line, bool authenticated) {
  const int64_t count = redis::ParseInteger(line.substr(1)).value_or(INT64_MAX);
  if (count > INT32_MAX) {
    return Broken("invalid multibulk length");
  }
  if (!authenticated && count > kUnauthenticatedArgumentsMax) {
    return Broken("unauthenticated multibulk length");
  }
  arguments_left_ = std::max<int64_t>(count, 0);
  skips_ = false;
  return Result::kIncomplete;
}

Parser::Result Parser::BeginBulk(std::string_view line, bool authenticated) {
  if (!line.starts_with('$')) {
    return Broken(fmt::format("expected '$', got '{}'", line.empty() ? ' ' : line[0]));
  }
  const int64_t length = redis::ParseInteger(line.substr(1)).value_or(-1);
  if (length < 0 || length > kBulkBytesMax) {
    return Broken("invalid bulk length");
  }
  const size_t total = bytes_ + kArgumentOverheadBytes + static_cast<size_t>(length);
  if (!authenticated && total > kUnauthenticatedBytesMax) {
    return Broken("unauthenticated bulk length");
  }
  bulk_left_ = static_cast<size_t>(length) + 2;
  if (skips_) {
    return Result::kIncomplete;
  }
  if (total > kCommandBytesMax) {
    skips_ = true;
    error_ = fmt::format("ERR the command exceeds {} bytes, counting {} more for each argument",
                         kCommandBytesMax, kArgumentOverheadBytes);
    return Result::kTooLarge;
  }
  command_.add_arguments();
  bytes_ += kArgumentOverheadBytes;
  return Result::kIncomplete;
}

Parser::Result Parser::TakeBulk(std::string_view* input) {
  if (!skips_ && bulk_left_ > 2) {
    const std::string_view content = input->substr(0, bulk_left_ - 2);
    command_.mutable_arguments()->rbegin()->append(content);
    bytes_ += content.size();
  }
  const size_t taken = std::min(input->size(), bulk_left_);
  input->remove_prefix(taken);
  bulk_left_ -= taken;
  return bulk_left_ == 0 && --arguments_left_ == 0 && !skips_ ? Result::kCommand
                                                              : Result::kIncomplete;
}

Parser::Result Parser::SplitInline(std::string_view line) {
  // This is another protocol, such as TLS, or the middle of a value.
  if (line.contains('\0')) {
    return Broken("zero byte in inline request");
  }
  while (true) {
    line.remove_prefix(std::min(line.find_first_not_of(kInlineBlanks), line.size()));
    if (line.empty()) {
      return command_.arguments().empty() ? Result::kIncomplete : Result::kCommand;
    }
    std::string* const word = command_.add_arguments();
    while (StartsWithWord(line)) {
      const char next = TakeByte(&line);
      if (next != '"' && next != '\'') {
        word->push_back(next);
      } else if (!TakeQuoted(next, &line, word)) {
        return Broken("unbalanced quotes in request");
      }
    }
    bytes_ += kArgumentOverheadBytes + word->size();
  }
}

Parser::Result Parser::Broken(std::string_view why) {
  error_ = fmt::format("ERR Protocol error: {}", why);
  return Result::kBroken;
}

std::string_view TakeReply(std::string_view* replies) {
  const std::string_view all = *replies;
  for (int64_t left = 1; left > 0 && !replies->empty(); --left) {
    const char type = replies->front();
    size_t bytes = std::min(replies->find('\n'), replies->size() - 1) + 1;
    int count = -1;
    std::from_chars(replies->data() + 1, replies->data() + bytes, count);
    if (count >= 0 && (type == '$' || type == '=')) {
      bytes += static_cast<size_t>(count) + 2;
    } else if (count > 0 && (type == '*' || type == '~' || type == '%')) {
      left += int64_t{count} * (type == '%' ? 2 : 1);
    }
    replies->remove_prefix(std::min(bytes, replies->size()));
  }
  return all.substr(0, all.size() - replies->size());
}

}  // namespace quorate::resp
