#ifndef SERVER_FRONT_RESP_PARSER_H_
#define SERVER_FRONT_RESP_PARSER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "internal/v1/redis.pb.h"

namespace quorate::resp {

// The largest command or MULTI. Each argument counts kArgumentOverheadBytes more than its length.
inline constexpr size_t kCommandBytesMax = size_t{17} << 20;
inline constexpr size_t kArgumentOverheadBytes = 48;

// Splits a client's bytes into commands, which are arrays of bulk strings or inline text. It keeps
// an incomplete command, and allocates only for bytes that have arrived. One thread uses it.
class Parser {
 public:
  enum class Result : uint8_t {
    kIncomplete,
    kCommand,
    kTooLarge,  // the parser skips the rest of this command
    kBroken,    // nothing more can be parsed
  };

  // Consumes `input` up to the first result. Clients that are not authenticated get small limits.
  [[nodiscard]] Result Parse(std::string_view* input, bool authenticated);

  // After kCommand it has at least one argument, and the caller may move it away.
  [[nodiscard]] internal::v1::RedisCommand& command() { return command_; }
  // The size of that command, or of what has arrived of the next.
  [[nodiscard]] size_t bytes() const { return bytes_ + line_.size(); }
  // Frees the command. Call it after kCommand and kTooLarge, before the next Parse.
  void Release();
  // The error reply for kTooLarge or kBroken.
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  Result TakeLine(std::string_view* input, bool authenticated);
  Result TakeBulk(std::string_view* input);
  Result BeginArray(std::string_view line, bool authenticated);
  Result BeginBulk(std::string_view line, bool authenticated);
  Result SplitInline(std::string_view line);
  Result Broken(std::string_view why);

  internal::v1::RedisCommand command_;
  size_t bytes_ = 0;
  std::string line_;            // the start of a line whose end is missing
  int64_t arguments_left_ = 0;  // with the current one
  size_t bulk_left_ = 0;        // with its line break
  bool skips_ = false;
  std::string error_;
};

// Removes the first of the node's own encoded replies, and returns it.
[[nodiscard]] std::string_view TakeReply(std::string_view* replies);

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_PARSER_H_
