#ifndef TOOLS_KVCTL_OUTPUT_JSON_H_
#define TOOLS_KVCTL_OUTPUT_JSON_H_

#include "nlohmann/json.hpp"

namespace quorate::kvctl {

// Members print in the order in which they were added.
using Json = nlohmann::ordered_json;

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_JSON_H_
