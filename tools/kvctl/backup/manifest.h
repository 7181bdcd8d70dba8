// Reads and checks the manifests of a backup, and the files that they name.
#ifndef TOOLS_KVCTL_BACKUP_MANIFEST_H_
#define TOOLS_KVCTL_BACKUP_MANIFEST_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "internal/v1/manifest.pb.h"
#include "tools/kvctl/backup/file_store.h"
#include "tools/kvctl/backup/record_file.h"

namespace quorate::kvctl {

using internal::v1::Manifest;
using internal::v1::SavedFile;
using internal::v1::SavedKeyspace;

inline constexpr uint32_t kBackupFormat = 2;

// Returns the manifest as it is stored, in the lowest format that can hold it. If it has
// recipients, the users are encrypted, and the cursors lose their keys.
absl::StatusOr<std::string> ManifestText(Manifest manifest);
// Takes any bytes. DATA_LOSS says what is wrong with them.
absl::StatusOr<Manifest> ParseManifest(const std::string& text);
// Returns the users and rules, which `identity` decrypts if need be.
absl::StatusOr<kv::v1::Access> SavedAccess(const Manifest& manifest, const std::string& identity);
// Reads a manifest or a progress file. One that is damaged, too new, or names a path outside its
// folder is DATA_LOSS.
absl::StatusOr<Manifest> ReadManifest(FileStore& store, const std::string& backup,
                                      const std::string& name);
// Returns the file as it is stored, if it has the size and checksum that `file` says.
absl::StatusOr<std::string> GetSavedFile(FileStore& store, const std::string& backup,
                                         const SavedFile& file);
// Passes the records of such a file to `take`. An encrypted one needs `identity`.
absl::Status ReadSavedFile(FileStore& store, const std::string& backup, const SavedFile& file,
                           const std::string& identity, TakeRecord take);
// Returns DATA_LOSS, naming the file.
[[nodiscard]] absl::Status DamagedFile(const FileStore& store, const std::string& path,
                                       std::string_view why);

[[nodiscard]] inline bool HasSnapshots(const SavedKeyspace& keyspace) {
  return keyspace.policy().replication() != kv::v1::REPLICATION_QUORUM;
}
// Returns whether the first copy of the keyspace is unfinished.
[[nodiscard]] bool HasKeysLeft(const SavedKeyspace& keyspace);
[[nodiscard]] inline bool IsRestorable(const SavedKeyspace& keyspace) {
  return keyspace.failure().empty();
}
// Returns the time up to which the snapshot has all acknowledged writes of the keyspace.
[[nodiscard]] absl::Time TimeOfCopy(const Manifest& manifest, const SavedKeyspace& keyspace);
// Returns whether the backup was to save a keyspace of this name.
[[nodiscard]] bool Selects(const Manifest& manifest, std::string_view name);
// Returns whether both are of one cluster, and were to save the same keyspaces.
[[nodiscard]] bool HaveSameSource(const Manifest& a, const Manifest& b);
// Returns the keyspaces that could not be saved, and perhaps "the users", each with the reason.
using Missing = std::map<std::string, std::string>;
[[nodiscard]] Missing MissingIn(const Manifest& manifest);
void RemoveSaved(Manifest* manifest, absl::FunctionRef<bool(const SavedKeyspace&)> is_unwanted);
// Returns null if the manifest has no such keyspace.
[[nodiscard]] const SavedKeyspace* FindSaved(const Manifest& manifest, std::string_view name);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_MANIFEST_H_
