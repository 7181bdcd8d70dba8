#include "server/storage/envelope.h"

#include <fmt/format.h>

#include "server/storage/byte_codec.h"

#include <memory>

namespace quorate {
namespace {

// Tombstones use format 2, so that builds without tombstones reject them with a clear error.
constexpr uint64_t kEnvelopeFormat = 1;
constexpr uint64_t kEnvelopeFormatOfDeletions = 2;
constexpr uint64_t kDeletedFlag = 1;
constexpr uint64_t kChecksumSeed = 0;

absl::Status Damaged(std::string_view what) {
  return absl::DataLossError(fmt::format("damaged value record: {}", what));
}

std::string EncodeHead(const Envelope& envelope, size_t bytes_to_follow) {
  std::string out;
  const std::string_view follows =
      envelope.follows.IsNone() ? std::string_view() : envelope.follows.view();
  out.reserve(48 + follows.size() + envelope.transaction.size() + bytes_to_follow);
  AppendBigEndian<1>(&out, envelope.deleted ? kEnvelopeFormatOfDeletions : kEnvelopeFormat);
  out.append(envelope.version.view());
  AppendBigEndian<8>(&out, envelope.expiry_us);
  AppendBigEndian<1>(&out, envelope.deleted ? kDeletedFlag : 0);
  AppendBigEndian<8>(&out, envelope.key_hash);
  AppendLengthPrefixed(&out, follows);
  AppendLengthPrefixed(&out, envelope.transaction);
  return out;
}

}  // namespace

std::pair<std::string, std::string> EncodeAroundValue(const Envelope& envelope) {
  std::string head = EncodeHead(envelope, 0);
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state(XXH3_createState(),
                                                                       &XXH3_freeState);
  XXH3_64bits_reset_withSeed(state.get(), kChecksumSeed);
  XXH3_64bits_update(state.get(), head.data(), head.size());
  XXH3_64bits_update(state.get(), envelope.value.data(), envelope.value.size());
  std::string tail;
  AppendBigEndian<4>(&tail, static_cast<uint32_t>(XXH3_64bits_digest(state.get())));
  return {std::move(head), std::move(tail)};
}

std::string EncodeEnvelope(const Envelope& envelope) {
  std::string out = EncodeHead(envelope, envelope.value.size());
  out.append(envelope.value);
  AppendChecksum(&out, kChecksumSeed);
  return out;
}

absl::StatusOr<Envelope> DecodeEnvelope(std::string_view bytes) {
  if (bytes.empty()) {
    return Damaged("no bytes");
  }
  if (!CheckAndStripChecksum(&bytes, kChecksumSeed)) {
    return Damaged("checksum mismatch");
  }
  ByteReader reader(bytes);
  uint64_t format = 0;
  if (!reader.Read<1>(&format) || format == 0) {
    return Damaged("no format byte");
  }
  if (format > kEnvelopeFormatOfDeletions) {
    return absl::UnimplementedError(fmt::format(
        "value record has format {}, this version knows up to {}; start a newer version of Quorate",
        format, kEnvelopeFormatOfDeletions));
  }
  Envelope envelope;
  std::string_view version;
  uint64_t flags = 0;
  if (!reader.ReadBytes(Version::kSize, &version) || !reader.Read<8>(&envelope.expiry_us) ||
      !reader.Read<1>(&flags) || !reader.Read<8>(&envelope.key_hash)) {
    return Damaged("cut short");
  }
  if (flags != (format == kEnvelopeFormatOfDeletions ? kDeletedFlag : 0)) {
    return Damaged(fmt::format("format {} with flags {:#x}", format, flags));
  }
  envelope.deleted = flags != 0;
  envelope.version = *Version::FromBytes(version);
  std::string_view follows;
  if (!reader.ReadLengthPrefixed(&follows)) {
    return Damaged("followed version");
  }
  if (!follows.empty()) {
    const auto followed = Version::FromBytes(follows);
    if (!followed || followed->IsNone()) {
      return Damaged("followed version");
    }
    envelope.follows = *followed;
  }
  if (!reader.ReadLengthPrefixed(&envelope.transaction)) {
    return Damaged("transaction field");
  }
  envelope.value = reader.rest();
  return envelope;
}

}  // namespace quorate
