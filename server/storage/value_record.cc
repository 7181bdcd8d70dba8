#include "server/storage/value_record.h"

#include <fmt/format.h>

#include "server/storage/byte_codec.h"

#include <memory>

namespace quorate {
namespace {

// Tombstones use format 2, so that builds without tombstones reject them with a clear error.
constexpr uint64_t kValueRecordFormat = 1;
constexpr uint64_t kValueRecordFormatOfDeletions = 2;
constexpr uint64_t kDeletedFlag = 1;
constexpr uint64_t kChecksumSeed = 0;

absl::Status Damaged(std::string_view what) {
  return absl::DataLossError(fmt::format("damaged value record: {}", what));
}

std::string EncodeHead(const ValueRecord& record, size_t bytes_to_follow) {
  std::string out;
  const std::string_view follows =
      record.follows.IsNone() ? std::string_view() : record.follows.view();
  out.reserve(48 + follows.size() + record.transaction.size() + bytes_to_follow);
  AppendBigEndian<1>(&out, record.deleted ? kValueRecordFormatOfDeletions : kValueRecordFormat);
  out.append(record.version.view());
  AppendBigEndian<8>(&out, record.expiry_us);
  AppendBigEndian<1>(&out, record.deleted ? kDeletedFlag : 0);
  AppendBigEndian<8>(&out, record.key_hash);
  AppendLengthPrefixed(&out, follows);
  AppendLengthPrefixed(&out, record.transaction);
  return out;
}

}  // namespace

std::pair<std::string, std::string> EncodeAroundValue(const ValueRecord& record) {
  std::string head = EncodeHead(record, 0);
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state(XXH3_createState(),
                                                                       &XXH3_freeState);
  XXH3_64bits_reset_withSeed(state.get(), kChecksumSeed);
  XXH3_64bits_update(state.get(), head.data(), head.size());
  XXH3_64bits_update(state.get(), record.value.data(), record.value.size());
  std::string tail;
  AppendBigEndian<4>(&tail, static_cast<uint32_t>(XXH3_64bits_digest(state.get())));
  return {std::move(head), std::move(tail)};
}

std::string EncodeValueRecord(const ValueRecord& record) {
  std::string out = EncodeHead(record, record.value.size());
  out.append(record.value);
  AppendChecksum(&out, kChecksumSeed);
  return out;
}

absl::StatusOr<ValueRecord> DecodeValueRecord(std::string_view bytes) {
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
  if (format > kValueRecordFormatOfDeletions) {
    return absl::UnimplementedError(fmt::format(
        "value record has format {}, this version knows up to {}; start a newer version of Quorate",
        format, kValueRecordFormatOfDeletions));
  }
  ValueRecord record;
  std::string_view version;
  uint64_t flags = 0;
  if (!reader.ReadBytes(Version::kSize, &version) || !reader.Read<8>(&record.expiry_us) ||
      !reader.Read<1>(&flags) || !reader.Read<8>(&record.key_hash)) {
    return Damaged("cut short");
  }
  if (flags != (format == kValueRecordFormatOfDeletions ? kDeletedFlag : 0)) {
    return Damaged(fmt::format("format {} with flags {:#x}", format, flags));
  }
  record.deleted = flags != 0;
  record.version = *Version::FromBytes(version);
  std::string_view follows;
  if (!reader.ReadLengthPrefixed(&follows)) {
    return Damaged("followed version");
  }
  if (!follows.empty()) {
    const auto followed = Version::FromBytes(follows);
    if (!followed || followed->IsNone()) {
      return Damaged("followed version");
    }
    record.follows = *followed;
  }
  if (!reader.ReadLengthPrefixed(&record.transaction)) {
    return Damaged("transaction field");
  }
  record.value = reader.rest();
  return record;
}

}  // namespace quorate
