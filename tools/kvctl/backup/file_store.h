#ifndef TOOLS_KVCTL_BACKUP_FILE_STORE_H_
#define TOOLS_KVCTL_BACKUP_FILE_STORE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace quorate::kvctl {

// The files of one folder, by name. A file's path is FOLDER/NAME.
using FileSizes = std::map<std::string, uint64_t>;

// Selects the names that begin with `prefix` and sort after `after`.
struct NameFilter {
  std::string prefix{};
  std::string after{};

  [[nodiscard]] bool Matches(const std::string& name) const {
    return name.starts_with(prefix) && name > after;
  }
};

// Where backups are kept: a directory or an S3 bucket. Every call blocks, and its errors name the
// file. UNAVAILABLE means that a later try may succeed. Not thread-safe.
class FileStore {
 public:
  // Larger files are refused without being read.
  static constexpr size_t kFileBytesMax = size_t{64} << 20;

  virtual ~FileStore() = default;

  // Creates or replaces a file, atomically and durably.
  virtual absl::Status Put(const std::string& path, const std::string& bytes) = 0;
  // Fails with NOT_FOUND if there is no such file.
  virtual absl::StatusOr<std::string> Get(const std::string& path) = 0;
  // Returns the folders that are named like backups. Some may be empty.
  virtual absl::StatusOr<std::set<std::string>> ListFolders() = 0;
  virtual absl::StatusOr<FileSizes> List(const std::string& folder, const NameFilter& filter) = 0;
  // Deletes the files durably, and roughly in order. They need not exist.
  virtual absl::Status Delete(const std::string& folder, const std::vector<std::string>& names) = 0;
  // Returns the path as users would type it.
  [[nodiscard]] virtual std::string Locate(const std::string& path) const = 0;
};

// Creates nothing until the first Put. What it creates is private to its owner.
[[nodiscard]] std::unique_ptr<FileStore> OpenDirectory(const std::string& directory);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_FILE_STORE_H_
