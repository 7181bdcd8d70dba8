// Formats a watch event as a line of output, or as variables for a program.
#ifndef TOOLS_KVCTL_DATA_EVENT_TEXT_H_
#define TOOLS_KVCTL_DATA_EVENT_TEXT_H_

#include <map>
#include <string>

#include "quorate/watch.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {

// Returns true for all events except ready and reset.
bool IsOfAKey(const client::WatchEvent& event);

struct EventStyle {
  bool keys_only = false;
  bool base64 = false;  // encode valid UTF-8 too
};

// Returns a JSON object and a newline.
std::string EventLine(const client::WatchEvent& event, EventStyle style);
// Returns kind, key and value for a terminal.
std::string EventWords(const client::WatchEvent& event, bool keys_only, Encoding encoding);

// Returns KVCTL_EVENT_KIND and, for a key event, _KEY (see SetBytesVariable) and _VERSION.
std::map<std::string, std::string> EventVariables(const client::WatchEvent& event);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_EVENT_TEXT_H_
