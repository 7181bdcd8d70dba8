// Bytes as JSON carries them. Pure functions.
#ifndef SERVER_SERVICE_JSON_TEXT_H_
#define SERVER_SERVICE_JSON_TEXT_H_

#include <string>
#include <string_view>

namespace quorate {

// With its quotes. What is not UTF-8 becomes U+FFFD, so this is for messages, not for data.
void AppendJsonString(std::string_view text, std::string* json);
// "NAME":"…" where the bytes are UTF-8, else "NAME_b64":"…": as `kvctl export` writes them.
void AppendJsonBytes(std::string_view name, std::string_view bytes, std::string* json);

}  // namespace quorate

#endif  // SERVER_SERVICE_JSON_TEXT_H_
