// Pure functions that write bytes as JSON.
#ifndef SERVER_SERVICE_JSON_TEXT_H_
#define SERVER_SERVICE_JSON_TEXT_H_

#include <string>
#include <string_view>

namespace quorate {

// Appends a quoted string. Invalid UTF-8 becomes U+FFFD, so use it for messages, not data.
void AppendJsonString(std::string_view text, std::string* json);
// Appends "NAME":"…" for UTF-8 and "NAME_b64":"…" for other bytes, as `kvctl export` does.
void AppendJsonBytes(std::string_view name, std::string_view bytes, std::string* json);

}  // namespace quorate

#endif  // SERVER_SERVICE_JSON_TEXT_H_
