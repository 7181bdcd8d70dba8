// Keys and values on the command line.
#ifndef TOOLS_KVCTL_CLI_BYTE_ARGUMENT_H_
#define TOOLS_KVCTL_CLI_BYTE_ARGUMENT_H_

#include <istream>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {

// Decodes an argument. "@FILE" and "-" yield the raw bytes of a file and of standard input, and
// "@@" escapes a leading "@". Returns INVALID_ARGUMENT if reading or decoding fails, or if standard
// input is used twice.
absl::StatusOr<std::string> ReadByteArgument(const std::string& text, Encoding encoding);

// Like ReadByteArgument, but prefixes errors with `name`, the flag or argument.
absl::Status ReadNamedBytes(std::string_view name, const std::string& text, Encoding encoding,
                            std::string* bytes);

// As std::getline, but it stops once the line has more than `bytes_max` bytes.
bool ReadLine(std::istream& in, size_t bytes_max, std::string* line);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_BYTE_ARGUMENT_H_
