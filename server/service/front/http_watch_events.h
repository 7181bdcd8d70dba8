// From the messages of a watch to server-sent events (HTML Standard, section 9.2;
// docs/using/http.md). Pure.
#ifndef SERVER_SERVICE_FRONT_HTTP_WATCH_EVENTS_H_
#define SERVER_SERVICE_FRONT_HTTP_WATCH_EVENTS_H_

#include <string>

#include "absl/status/status.h"
#include "kv/v1/key_value.pb.h"
#include "server/service/front/http_answer.h"

namespace quorate {

// What stands before the events; without a body.
[[nodiscard]] HttpAnswer HttpWatchAnswer();

// An error: the message's token is too long to come back in the head of a request.
[[nodiscard]] absl::Status CheckHttpWatchToken(const kv::v1::WatchResponse& message);

// At least one: behind its own, a message that has none or tells of stalled partitions has the
// event `progress`.
[[nodiscard]] int HttpWatchEventCount(const kv::v1::WatchResponse& message);
// The last one has the token as its id: that stands for all of the message.
void AppendHttpWatchEvent(const kv::v1::WatchResponse& message, int index, bool keys_only,
                          std::string* text);
// The last event of a watch.
[[nodiscard]] std::string HttpWatchErrorEvent(const absl::Status& error);

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_WATCH_EVENTS_H_
