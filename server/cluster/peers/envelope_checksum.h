// The end-to-end checksum of envelopes between nodes.
#ifndef SERVER_CLUSTER_PEERS_ENVELOPE_CHECKSUM_H_
#define SERVER_CLUSTER_PEERS_ENVELOPE_CHECKSUM_H_

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

// TCP's checksum has only 16 bits, and every middlebox that rewrites a packet recomputes it. This
// one covers the whole path from the sender's encoder to the receiver's decoder.
inline constexpr size_t kEnvelopeChecksumBytes = 8;

// Appends XXH3-64 of the bytes so far.
void AppendEnvelopeChecksum(std::string* bytes);
// Returns the payload, or nullopt if the checksum does not match.
[[nodiscard]] std::optional<std::string_view> VerifyEnvelopeChecksum(std::string_view bytes);

}  // namespace quorate

#endif  // SERVER_CLUSTER_PEERS_ENVELOPE_CHECKSUM_H_
