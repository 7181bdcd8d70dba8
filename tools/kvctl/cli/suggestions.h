// What is wrong with a word of a command line, and what was likely meant. Pure.
#ifndef TOOLS_KVCTL_CLI_SUGGESTIONS_H_
#define TOOLS_KVCTL_CLI_SUGGESTIONS_H_

#include <string>

#include "tools/kvctl/cli/command_info.h"

namespace quorate::kvctl {

// For a line that the parser has refused. Empty: all its commands and flags are known.
[[nodiscard]] std::string TypingAdvice(const TypedLine& typed);
// The same for a value that is missing, or that is no node's id.
[[nodiscard]] std::string ValueAdvice(const TypedLine& typed);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_SUGGESTIONS_H_
