#include "server/redis/streams/stream_id.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/arguments.h"

namespace quorate::redis {
namespace {

// Unlike other integers, these may begin with zeros, spaces or a plus sign.
bool ParseStreamIdPart(std::string_view text, uint64_t* number) {
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  *number = std::strtoull(terminated.c_str(), &end, 10);
  return errno == 0 && !text.empty() && *end == '\0' && ParseInteger(text).value_or(0) >= 0;
}

absl::StatusOr<StreamId> ParseStreamIntervalEnd(std::string_view text, bool is_last) {
  const uint64_t missing_sequence = is_last ? UINT64_MAX : 0;
  if (!text.starts_with('(')) {
    return ParseStreamBound(text, missing_sequence);
  }
  ASSIGN_OR_RETURN(const StreamId id, ParseStreamId(text.substr(1), missing_sequence));
  if (id == (is_last ? StreamId() : kStreamIdMax)) {
    return CommandError(
        fmt::format("ERR invalid {} ID for the interval", is_last ? "end" : "start"));
  }
  return is_last ? id.Previous() : id.Next();
}

}  // namespace

StreamId StreamId::OfKey(std::string_view key) {
  Unpacker in(key.substr(key.size() - std::min(key.size(), kPackedBytes)));
  return Unpack(in);
}

std::string StreamId::Packed() const {
  std::string packed;
  PackOrdered(ms, &packed);
  PackOrdered(sequence, &packed);
  return packed;
}

std::string StreamId::Text() const { return fmt::format("{}-{}", ms, sequence); }

absl::StatusOr<StreamId> ParseStreamId(std::string_view text, uint64_t missing_sequence) {
  constexpr size_t kTextBytesMax = 127;
  const std::string_view parts = Excerpt(text, kTextBytesMax);
  const size_t dash = parts.find('-');
  StreamId id{.sequence = missing_sequence};
  if (text.size() > kTextBytesMax || !ParseStreamIdPart(parts.substr(0, dash), &id.ms) ||
      (dash != std::string_view::npos &&
       !ParseStreamIdPart(parts.substr(dash + 1), &id.sequence))) {
    return CommandError("ERR Invalid stream ID specified as stream command argument");
  }
  return id;
}

absl::StatusOr<StreamId> ParseStreamBound(std::string_view text, uint64_t missing_sequence) {
  if (text == "-" || text == "+") {
    return text == "-" ? StreamId() : kStreamIdMax;
  }
  return ParseStreamId(text, missing_sequence);
}

absl::StatusOr<StreamInterval> ParseStreamInterval(std::string_view first, std::string_view last) {
  StreamInterval interval;
  ASSIGN_OR_RETURN(interval.first, ParseStreamIntervalEnd(first, /*is_last=*/false));
  ASSIGN_OR_RETURN(interval.last, ParseStreamIntervalEnd(last, /*is_last=*/true));
  return interval;
}

}  // namespace quorate::redis
