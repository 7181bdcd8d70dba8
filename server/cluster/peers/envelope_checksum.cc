#include "server/cluster/peers/envelope_checksum.h"

#include "server/storage/byte_codec.h"

namespace quorate {

void AppendEnvelopeChecksum(std::string* bytes) {
  AppendBigEndian<kEnvelopeChecksumBytes>(bytes, Checksum64(*bytes, /*seed=*/0));
}

std::optional<std::string_view> VerifyEnvelopeChecksum(std::string_view bytes) {
  if (bytes.size() < kEnvelopeChecksumBytes) {
    return std::nullopt;
  }
  const std::string_view envelope = bytes.substr(0, bytes.size() - kEnvelopeChecksumBytes);
  ByteReader seal(bytes.substr(envelope.size()));
  uint64_t stored = 0;
  (void)seal.Read<kEnvelopeChecksumBytes>(&stored);
  if (stored != Checksum64(envelope, /*seed=*/0)) {
    return std::nullopt;
  }
  return envelope;
}

}  // namespace quorate
