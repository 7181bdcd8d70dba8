// Pure functions that explain a refused command line and suggest what was meant.
#ifndef TOOLS_KVCTL_CLI_SUGGESTIONS_H_
#define TOOLS_KVCTL_CLI_SUGGESTIONS_H_

#include <string>

#include "tools/kvctl/cli/command_info.h"

namespace quorate::kvctl {

// Explains an unknown command or flag, or a surplus argument. Returns "" if it finds none.
[[nodiscard]] std::string SuggestCorrection(const TypedLine& typed);
// Explains a missing value or an invalid node id. Returns "" if it finds none.
[[nodiscard]] std::string ExplainBadValue(const TypedLine& typed);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_SUGGESTIONS_H_
