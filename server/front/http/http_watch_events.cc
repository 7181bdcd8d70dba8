#include "server/front/http/http_watch_events.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>

#include "common/encoding.h"
#include "proto/error_detail.h"
#include "server/front/http/http_head.h"
#include "server/front/http/http_text.h"
#include "server/service/json_text.h"
#include "server/watch/watch_token.h"

namespace quorate {
namespace {

// As text it has twice the bytes, and leaves 4 KiB to the rest of a head.
constexpr size_t kWatchTokenBytesMax = (kHttpHeadBytesMax - (size_t{4} << 10)) / 2;

std::string NameOfEventKind(kv::v1::WatchEventKind kind) {
  constexpr std::string_view kPrefix = "WATCH_EVENT_KIND_";
  return LowerCase(kv::v1::WatchEventKind_Name(kind).substr(kPrefix.size()));
}

void AppendEventFields(const kv::v1::WatchEvent& event, bool keys_only, std::string* json) {
  const kv::v1::WatchEventKind kind = event.kind();
  if (kind == kv::v1::WATCH_EVENT_KIND_READY || kind == kv::v1::WATCH_EVENT_KIND_RESET) {
    return;
  }
  const bool present = kind == kv::v1::WATCH_EVENT_KIND_PRESENT;
  AppendJsonBytes("key", event.key(), json);
  if (!keys_only && (present || kind == kv::v1::WATCH_EVENT_KIND_PUT)) {
    *json += ',';
    AppendJsonBytes("value", event.value(), json);
  }
  *json +=
      fmt::format(R"(,"version":"{}","partition":{})", ToHex(event.version()), event.partition());
  if (present) {
    *json += fmt::format(R"(,"as_of":"{}")", ToHex(event.as_of()));
  }
}

std::string ProgressEvent(const kv::v1::WatchResponse& message) {
  return fmt::format("event: progress\ndata: {{\"stalled_partitions\":[{}]}}\n",
                     fmt::join(message.stalled_partitions(), ","));
}

}  // namespace

HttpAnswer HttpWatchAnswer() {
  HttpAnswer answer = HttpScanAnswer();
  answer.headers["Content-Type"] = "text/event-stream";
  answer.headers["X-Accel-Buffering"] = "no";  // or nginx holds events back until it has many
  return answer;
}

absl::Status CheckHttpWatchToken(const kv::v1::WatchResponse& message) {
  const size_t bytes = message.resume_token().size();
  if (bytes <= kWatchTokenBytesMax) {
    return absl::OkStatus();
  }
  return InvalidField(
      "keyspace",
      fmt::format("has too many partitions for this watch by HTTP: its token has {} bytes, and "
                  "Last-Event-ID holds at most {}; watch a key or a routing_key, or use gRPC",
                  bytes, kWatchTokenBytesMax));
}

std::string HttpWatchOpeningEvent(const kv::v1::WatchResponse& message, bool* is_ready) {
  const auto has = [&message](kv::v1::WatchEventKind kind) {
    return std::ranges::contains(message.events(), kind, &kv::v1::WatchEvent::kind);
  };
  if (*is_ready && !has(kv::v1::WATCH_EVENT_KIND_RESET)) {
    return "";
  }
  const auto token = DecodeWatchToken(message.resume_token());
  *is_ready = token.ok() && token->ready;
  if (!token.ok() || HttpWatchEventCount(message) == 1 ||
      (*is_ready && !has(kv::v1::WATCH_EVENT_KIND_READY))) {
    return "";
  }
  // No keyspace has the id 0, so every node takes this for the token of a dropped one.
  const WatchToken gap{.bounds_hash = token->bounds_hash, .keyspace_id = 0};
  return fmt::format("{}id: {}\n\n", ProgressEvent(message), ToHex(EncodeWatchToken(gap)));
}

int HttpWatchEventCount(const kv::v1::WatchResponse& message) {
  const bool progress = message.events().empty() || !message.stalled_partitions().empty();
  return message.events_size() + (progress ? 1 : 0);
}

void AppendHttpWatchEvent(const kv::v1::WatchResponse& message, int index, bool keys_only,
                          std::string* text) {
  if (index < message.events_size()) {
    *text += fmt::format("event: {}\ndata: {{", NameOfEventKind(message.events(index).kind()));
    AppendEventFields(message.events(index), keys_only, text);
    *text += "}\n";
  } else {
    *text += ProgressEvent(message);
  }
  if (index + 1 == HttpWatchEventCount(message)) {
    *text += fmt::format("id: {}\n", ToHex(message.resume_token()));
  }
  *text += '\n';
}

std::string HttpWatchErrorEvent(const absl::Status& error) {
  return fmt::format("event: error\ndata: {}\n", HttpScanErrorLine(error));
}

}  // namespace quorate
