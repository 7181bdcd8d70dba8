#include "server/redis/streams/stream_trim.h"

#include <algorithm>

#include "common/status_macros.h"
#include "server/redis/collections/counts.h"

namespace quorate::redis {

absl::StatusOr<Arguments> StreamTrim::Parse(Arguments words) {
  for (; words.size() >= 2; words = words.subspan(2)) {
    if (IsKeyword(words[0], "limit")) {
      RETURN_IF_ERROR(ParseInteger(words[1]).status());
      ASSIGN_OR_RETURN(limit_, ParseCount(words[1], 0, "ERR The LIMIT argument must be >= 0."));
      continue;
    }
    const bool by_length = IsKeyword(words[0], "maxlen");
    if (!by_length && !IsKeyword(words[0], "minid")) {
      break;
    }
    if (HasThreshold()) {
      return CommandError(
          "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    if (words.size() > 2 && (words[1] == "~" || words[1] == "=")) {
      is_approximate_ = words[1] == "~";
      words = words.subspan(1);
    }
    if (by_length) {
      RETURN_IF_ERROR(ParseInteger(words[1]).status());
      ASSIGN_OR_RETURN(length_max_,
                       ParseCount(words[1], 0, "ERR The MAXLEN argument must be >= 0."));
    } else {
      ASSIGN_OR_RETURN(id_min_, ParseStreamId(words[1]));
    }
  }
  return words;
}

absl::Status StreamTrim::Check(bool is_required) const {
  if (!HasThreshold() && limit_.value_or(0) != 0) {
    return CommandError(
        "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  }
  if (!HasThreshold() && is_required) {
    return CommandError("ERR syntax error, XTRIM must be called with a trimming strategy");
  }
  if (limit_ && !is_approximate_) {
    return CommandError("ERR syntax error, LIMIT cannot be used without the special ~ option");
  }
  return absl::OkStatus();
}

Ranks StreamTrim::Excess(Stream& stream, uint64_t removed) const {
  constexpr uint64_t kUsualLimit = 100 * Stream::kNodeEntries;
  const uint64_t length = stream.entries().size();
  uint64_t count = id_min_ ? stream.entries().RankOf(id_min_->Packed())
                           : length - std::min(length, length_max_.value_or(length));
  if (is_approximate_ && limit_ != 0U) {
    count = std::min(count, limit_.value_or(kUsualLimit) - removed);
  }
  if (is_approximate_ && count < length) {
    // Nodes are counted from the first entry that was ever added.
    count -= std::min(count, (stream.added - length + count) % Stream::kNodeEntries);
  }
  return {0, count};
}

}  // namespace quorate::redis
