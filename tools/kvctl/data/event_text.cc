#include "tools/kvctl/data/event_text.h"

#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/record.h"
#include "tools/kvctl/process/child_process.h"

namespace quorate::kvctl {

bool IsOfAKey(const client::WatchEvent& event) {
  using Kind = client::WatchEvent::Kind;
  return event.kind != Kind::kReady && event.kind != Kind::kReset;
}

std::string EventLine(const client::WatchEvent& event, EventStyle style) {
  using Kind = client::WatchEvent::Kind;
  Json json;
  json["kind"] = client::PrintedText(event.kind);
  if (IsOfAKey(event)) {
    SetBytes(json, "key", event.key, style.base64);
    if (!style.keys_only && (event.kind == Kind::kPut || event.kind == Kind::kPresent)) {
      SetBytes(json, "value", event.value, style.base64);
    }
    json["version"] = event.version.ToHex();
    json["partition"] = event.partition;
  }
  if (event.kind == Kind::kPresent) {
    json["as_of"] = event.as_of.ToHex();
  }
  return json.dump() + "\n";
}

std::string EventWords(const client::WatchEvent& event, bool keys_only, Encoding encoding) {
  using Kind = client::WatchEvent::Kind;
  std::string words = client::PrintedText(event.kind);
  if (IsOfAKey(event)) {
    words += "\t" + Printable(Encode(event.key, encoding));
  }
  if (!keys_only && (event.kind == Kind::kPut || event.kind == Kind::kPresent)) {
    words += "\t" + Printable(Encode(event.value, encoding));
  }
  return words + "\n";
}

std::map<std::string, std::string> EventVariables(const client::WatchEvent& event) {
  std::map<std::string, std::string> variables;
  variables["KVCTL_EVENT_KIND"] = client::PrintedText(event.kind);
  if (IsOfAKey(event)) {
    SetBytesVariable("KVCTL_EVENT_KEY", event.key, &variables);
    variables["KVCTL_EVENT_VERSION"] = event.version.ToHex();
  }
  return variables;
}

}  // namespace quorate::kvctl
