// An event of a watch as kvctl hands it on: as a line, or to a command.
#ifndef TOOLS_KVCTL_DATA_EVENT_TEXT_H_
#define TOOLS_KVCTL_DATA_EVENT_TEXT_H_

#include <map>
#include <string>

#include "quorate/watch.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {

// All but ready and reset.
bool IsOfAKey(const client::WatchEvent& event);

struct EventStyle {
  bool keys_only = false;
  bool base64 = false;  // also what is text
};

// One object of JSON, and a line end.
std::string EventLine(const client::WatchEvent& event, EventStyle style);
// For people: kind, key and value.
std::string EventWords(const client::WatchEvent& event, bool keys_only, Encoding encoding);

// KVCTL_EVENT_KIND and, of a key, KVCTL_EVENT_KEY (as SetBytesVariable has it) and
// KVCTL_EVENT_VERSION.
std::map<std::string, std::string> EventVariables(const client::WatchEvent& event);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_EVENT_TEXT_H_
