// Pure parsers for the arguments of commands. The message of an error is its reply.
#ifndef SERVER_REDIS_ARGUMENTS_H_
#define SERVER_REDIS_ARGUMENTS_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace quorate::redis {

inline constexpr uint32_t kDatabases = 16;

// The command's name comes first.
using Arguments = std::span<const std::string_view>;

// Ignores the case of `argument`. The keyword is in lower case.
[[nodiscard]] bool IsKeyword(std::string_view argument, std::string_view keyword);
[[nodiscard]] std::string LowerCase(std::string_view text);
[[nodiscard]] std::string UpperCase(std::string_view text);

// Accepts "7" and "-7", but not "07", "+7" or " 7".
absl::StatusOr<int64_t> ParseInteger(std::string_view text);
absl::StatusOr<uint32_t> ParseDatabase(std::string_view text);
// Accepts the infinities, but not NaN.
absl::StatusOr<long double> ParseLongDouble(std::string_view text);

// `reply` begins with its code, such as "ERR".
absl::Status CommandError(const std::string& reply);
absl::Status SyntaxError();
// `name` is in lower case: "get", or "client|setname" for a subcommand.
absl::Status ArityError(std::string_view name);
// There are at least two arguments.
absl::Status UnknownSubcommandError(Arguments arguments);
// Returns the part of an argument that an error quotes.
inline constexpr size_t kExcerptBytesMax = 128;
[[nodiscard]] std::string_view Excerpt(std::string_view argument,
                                       size_t bytes_max = kExcerptBytesMax);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_ARGUMENTS_H_
