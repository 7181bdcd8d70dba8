// Keys and values on the command line.
#ifndef TOOLS_KVCTL_CLI_BYTE_ARGUMENT_H_
#define TOOLS_KVCTL_CLI_BYTE_ARGUMENT_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {

// "@FILE": the file's bytes; "-": what comes from standard input; both as they are. "@@…": the text
// "@…". All else is decoded. INVALID_ARGUMENT when it cannot be read or decoded, or when standard
// input is wanted a second time.
absl::StatusOr<std::string> ReadByteArgument(const std::string& text, Encoding encoding);

// The same into *bytes; errors begin with `name`, that of the flag or argument.
absl::Status ReadNamedBytes(std::string_view name, const std::string& text, Encoding encoding,
                            std::string* bytes);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_BYTE_ARGUMENT_H_
