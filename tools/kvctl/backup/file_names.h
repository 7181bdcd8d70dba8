// The names of a backup's folders and files (docs/internals/backups.md). Pure functions.
#ifndef TOOLS_KVCTL_BACKUP_FILE_NAMES_H_
#define TOOLS_KVCTL_BACKUP_FILE_NAMES_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/time/time.h"

namespace quorate::kvctl {

inline constexpr char kProgressName[] = "progress.json";
inline constexpr std::string_view kManifestPrefix = "manifest-";
inline constexpr std::string_view kRecordsPrefix = "records-";
inline constexpr std::string_view kEncryptedSuffix = ".age";

[[nodiscard]] inline std::string PathIn(const std::string& backup, const std::string& name) {
  return backup + "/" + name;
}
// Returns the SHA-256 in hexadecimal.
[[nodiscard]] std::string Sha256Of(std::string_view bytes);
// RFC 3339, in UTC, to the millisecond.
[[nodiscard]] std::string TimeText(absl::Time time);
// Returns the infinite past for anything but RFC 3339.
[[nodiscard]] absl::Time TimeOfText(const std::string& text);

// A backup is a folder: a full copy, and the snapshots that follow it.
[[nodiscard]] std::string BackupName(absl::Time began, uint32_t random);
[[nodiscard]] bool IsBackupName(std::string_view name);
// The other names include the start of the file's SHA-256. So no file is ever changed, even if two
// processes write one backup.
[[nodiscard]] std::string ManifestName(absl::Time time, std::string_view bytes);
[[nodiscard]] bool IsManifestName(std::string_view name);
[[nodiscard]] std::string RecordsName(std::string_view keyspace, std::string_view sha256);
[[nodiscard]] bool IsRecordsName(std::string_view name);
[[nodiscard]] std::string_view KeyspaceInName(std::string_view records_name);
// Takes the name of a backup or a manifest.
[[nodiscard]] absl::Time TimeInName(std::string_view name);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_FILE_NAMES_H_
