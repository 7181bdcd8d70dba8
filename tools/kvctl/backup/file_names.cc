#include "tools/kvctl/backup/file_names.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

namespace quorate::kvctl {
namespace {

constexpr char kNameTime[] = "%Y%m%dT%H%M%E3SZ";
constexpr size_t kNameTimeLength = 20;
constexpr size_t kNameHashLength = 16;

// Returns whether the name is a valid time, a dash and so many hexadecimal digits.
bool IsTimeAndHex(std::string_view name, size_t digits) {
  return name.size() == kNameTimeLength + 1 + digits && name[kNameTimeLength] == '-' &&
         name.find_first_not_of("0123456789abcdef", kNameTimeLength + 1) == std::string::npos &&
         name.starts_with(absl::FormatTime(kNameTime, TimeInName(name), absl::UTCTimeZone()));
}

}  // namespace

std::string Sha256Of(std::string_view bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> sum{};
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), sum.data());
  return fmt::format("{:02x}", fmt::join(sum, ""));
}

std::string TimeText(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone());
}

absl::Time TimeOfText(const std::string& text) {
  absl::Time time;
  return absl::ParseTime(absl::RFC3339_full, text, &time, nullptr) ? time : absl::InfinitePast();
}

std::string BackupName(absl::Time began, uint32_t random) {
  return fmt::format("{}-{:08x}", absl::FormatTime(kNameTime, began, absl::UTCTimeZone()), random);
}

bool IsBackupName(std::string_view name) { return IsTimeAndHex(name, 8); }

std::string ManifestName(absl::Time time, std::string_view bytes) {
  return fmt::format("{}{}-{}.json", kManifestPrefix,
                     absl::FormatTime(kNameTime, time, absl::UTCTimeZone()),
                     Sha256Of(bytes).substr(0, kNameHashLength));
}

bool IsManifestName(std::string_view name) {
  return name.starts_with(kManifestPrefix) && name.ends_with(".json") &&
         IsTimeAndHex(name.substr(0, name.rfind('.')).substr(kManifestPrefix.size()),
                      kNameHashLength);
}

std::string RecordsName(std::string_view keyspace, std::string_view sha256) {
  return fmt::format("{}{}-{}.jsonl.zst", kRecordsPrefix, keyspace,
                     sha256.substr(0, kNameHashLength));
}

bool IsRecordsName(std::string_view name) {
  return name.starts_with(kRecordsPrefix) && std::ranges::all_of(name, [](char c) {
           return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' ||
                  c == '.';
         });
}

std::string_view KeyspaceInName(std::string_view records_name) {
  records_name.remove_prefix(std::min(records_name.size(), kRecordsPrefix.size()));
  return records_name.substr(0, records_name.rfind('-'));
}

absl::Time TimeInName(std::string_view name) {
  const std::string text(
      name.substr(name.starts_with(kManifestPrefix) ? kManifestPrefix.size() : 0, kNameTimeLength));
  return text.size() < kNameTimeLength
             ? absl::InfinitePast()
             : TimeOfText(fmt::format("{}-{}-{}:{}:{}", text.substr(0, 4), text.substr(4, 2),
                                      text.substr(6, 5), text.substr(11, 2), text.substr(13)));
}

}  // namespace quorate::kvctl
