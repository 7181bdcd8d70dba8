#include "server/replication/raft_groups/envelope_split.h"

#include <numeric>
#include <utility>

namespace quorate {
namespace {

using internal::v1::RaftMessage;

// Upper bounds on the encoded size of the numeric fields of a message and of an entry.
constexpr size_t kNumbersBytes = 192;
constexpr size_t kEntryNumbersBytes = 40;

// Returns an upper bound on the encoded size, which is much cheaper than the exact size.
size_t BytesOf(const RaftMessage& message) {
  const auto& entries = message.append_request().entries();
  return std::accumulate(entries.begin(), entries.end(), kNumbersBytes,
                         [](size_t bytes, const internal::v1::LogEntry& entry) {
                           return bytes + kEntryNumbersBytes + entry.payload().size();
                         });
}

}  // namespace

std::vector<std::vector<RaftMessage>> SplitIntoEnvelopes(std::vector<RaftMessage> messages) {
  std::vector<std::vector<RaftMessage>> envelopes;
  const size_t total = std::accumulate(
      messages.begin(), messages.end(), size_t{0},
      [](size_t bytes, const RaftMessage& message) { return bytes + BytesOf(message); });
  if (total <= kEnvelopeBytes) {
    envelopes.push_back(std::move(messages));
    return envelopes;
  }
  // Full: the first message begins an envelope.
  size_t bytes = kEnvelopeBytes;
  for (const bool appends : {false, true}) {
    for (RaftMessage& message : messages) {
      if (message.has_append_request() != appends) {
        continue;
      }
      const size_t more = BytesOf(message);
      if (bytes + more > kEnvelopeBytes) {
        envelopes.emplace_back();
        bytes = 0;
      }
      bytes += more;
      envelopes.back().push_back(std::move(message));
    }
  }
  return envelopes;
}

}  // namespace quorate
