// Pure functions that translate watch messages to server-sent events (HTML Standard, section 9.2;
// docs/using/http.md).
#ifndef SERVER_FRONT_HTTP_HTTP_WATCH_EVENTS_H_
#define SERVER_FRONT_HTTP_HTTP_WATCH_EVENTS_H_

#include <string>

#include "absl/status/status.h"
#include "kv/v1/key_value.pb.h"
#include "server/front/http/http_answer.h"

namespace quorate {

// Returns the status and headers of a watch.
[[nodiscard]] HttpAnswer HttpWatchAnswer();

// Fails if the resume token is too long for the client to send back in a header.
[[nodiscard]] absl::Status CheckHttpWatchToken(const kv::v1::WatchResponse& message);

// Returns the event that goes before those of `message`, or nothing. The current state is read
// afresh on resume, so a client that has acted on a part of such a message could keep a key that
// has since been deleted. This event's id makes that client's next watch begin with a reset.
//
// Pass it each message of a watch. It remembers in `is_ready`, which is false at first, that the
// current state has been sent, and then decodes no more tokens until a reset.
[[nodiscard]] std::string HttpWatchOpeningEvent(const kv::v1::WatchResponse& message,
                                                bool* is_ready);

// Returns at least 1. A message without events, or with stalled partitions, adds `progress` last.
[[nodiscard]] int HttpWatchEventCount(const kv::v1::WatchResponse& message);
// Only the last event has the resume token as its id, since the token covers the whole message.
void AppendHttpWatchEvent(const kv::v1::WatchResponse& message, int index, bool keys_only,
                          std::string* text);
// The last event of a watch.
[[nodiscard]] std::string HttpWatchErrorEvent(const absl::Status& error);

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_WATCH_EVENTS_H_
