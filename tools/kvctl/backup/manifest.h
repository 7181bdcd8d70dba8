// Reads and checks the manifests of a backup, and the files that they name.
#ifndef TOOLS_KVCTL_BACKUP_MANIFEST_H_
#define TOOLS_KVCTL_BACKUP_MANIFEST_H_

#include <string>
#include <string_view>

#include "internal/v1/manifest.pb.h"
#include "tools/kvctl/backup/file_store.h"
#include "tools/kvctl/backup/record_file.h"

namespace quorate::kvctl {

using internal::v1::Manifest;
using internal::v1::SavedFile;
using internal::v1::SavedKeyspace;

inline constexpr uint32_t kBackupFormat = 1;

[[nodiscard]] std::string ManifestText(const Manifest& manifest);
// Reads a manifest or a progress file. One that is damaged, too new, or names a path outside its
// folder is DATA_LOSS.
absl::StatusOr<Manifest> ReadManifest(FileStore& store, const std::string& backup,
                                      const std::string& name);
// Passes a file's records to `take`, but only if it has the size and checksum that `file` says.
absl::Status ReadSavedFile(FileStore& store, const std::string& backup, const SavedFile& file,
                           TakeRecord take);
// Returns DATA_LOSS, naming the file.
[[nodiscard]] absl::Status DamagedFile(const FileStore& store, const std::string& path,
                                       std::string_view why);

[[nodiscard]] inline bool HasSnapshots(const SavedKeyspace& keyspace) {
  return keyspace.policy().replication() != kv::v1::REPLICATION_QUORUM;
}
// Returns null if the manifest has no such keyspace.
[[nodiscard]] const SavedKeyspace* FindSaved(const Manifest& manifest, std::string_view name);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_MANIFEST_H_
