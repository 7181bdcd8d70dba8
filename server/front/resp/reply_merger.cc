#include "server/front/resp/reply_merger.h"

#include <fmt/format.h>

#include <utility>

#include "server/redis/command.h"

namespace quorate::resp {

void ReplyMerger::Add(std::string_view part) {
  if (part.starts_with('-')) {
    if (error_.empty() || part.starts_with("-UNKNOWN")) {
      error_ = part;
    }
    return;
  }
  type_ = part.front();
  if (body_.size() + part.size() > redis::kReplyBytesMax) {
    error_ = fmt::format("-ERR the reply would exceed {} MiB; ask for less at a time\r\n",
                         redis::kReplyBytesMax >> 20);
  } else if (type_ == ':' || type_ == '*') {
    const size_t line_end = part.find('\r');
    sum_ += redis::ParseInteger(part.substr(1, line_end - 1)).value_or(0);
    body_ += part.substr(line_end + 2);
  } else if (body_.empty() || body_.starts_with("$-") || body_.starts_with('_')) {
    body_ = part;
  }
}

std::string ReplyMerger::Take(bool writes) {
  const ReplyMerger all = std::exchange(*this, {});
  if (all.error_.empty()) {
    return all.type_ == ':' || all.type_ == '*'
               ? fmt::format("{}{}\r\n{}", all.type_, all.sum_, all.body_)
               : all.body_;
  }
  return writes && all.type_ != 0 && !all.error_.starts_with("-UNKNOWN")
             ? "-UNKNOWN the command took effect in only some partitions: " + all.error_.substr(1)
             : all.error_;
}

}  // namespace quorate::resp
