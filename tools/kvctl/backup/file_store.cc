#include "tools/kvctl/backup/file_store.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <system_error>

#include "common/directory_sync.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/cli/config_file.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

namespace fs = std::filesystem;

absl::Status FileFailed(std::string_view verb, const fs::path& path, int error) {
  const std::string message = fmt::format("cannot {} {}: {}", verb, Printable(path.string()),
                                          std::generic_category().message(error));
  return error == ENOENT   ? absl::NotFoundError(message)
         : error == EACCES ? absl::PermissionDeniedError(message)
         : error == EFBIG  ? absl::DataLossError(message)
                           : absl::UnavailableError(message);
}

// A directory that does not exist has no entries.
absl::Status ForEachEntry(const fs::path& directory, const auto& visit) {
  std::error_code error;
  for (fs::directory_iterator entry(directory, error); !error && entry != end(entry);
       entry.increment(error)) {
    visit(*entry, entry->path().filename());
  }
  return error && error.value() != ENOENT ? FileFailed("list", directory, error.value())
                                          : absl::OkStatus();
}

absl::Status SyncEntriesOf(const fs::path& path) {
  const int error = SyncDirectory(path);
  return error == 0 ? absl::OkStatus() : FileFailed("sync", path, error);
}

absl::Status MakePrivateDirectory(const fs::path& path) {
  std::error_code ignored;
  if (fs::is_directory(path, ignored)) {
    return absl::OkStatus();
  }
  fs::create_directories(path.parent_path(), ignored);  // mkdir reports what is wrong
  if (mkdir(path.c_str(), S_IRWXU) != 0 && !fs::is_directory(path, ignored)) {
    return FileFailed("create", path, errno);
  }
  return SyncEntriesOf(path / "..");
}

class DirectoryStore final : public FileStore {
 public:
  explicit DirectoryStore(const std::string& directory)
      : root_((fs::path(directory) / "").parent_path()) {}

  absl::Status Put(const std::string& path, const std::string& bytes) override {
    const fs::path file = root_ / path;
    absl::Status status = MakePrivateDirectory(root_);
    status = status.ok() ? MakePrivateDirectory(file.parent_path()) : status;
    status = status.ok() ? WriteAtomically(bytes, file) : status;
    return status.ok() ? SyncEntriesOf(file.parent_path())
                       : absl::UnavailableError(status.message());
  }

  absl::StatusOr<std::string> Get(const std::string& path) override {
    const fs::path file = root_ / path;
    std::error_code error;
    const uintmax_t size = fs::file_size(file, error);  // fails for all but regular files
    if (error || size > kFileBytesMax) {
      return FileFailed("read", file, error ? error.value() : EFBIG);
    }
    std::string bytes(size, '\0');
    errno = EIO;
    if (!std::ifstream(file, std::ios::binary)
             .read(bytes.data(), static_cast<std::streamsize>(size))) {
      return FileFailed("read", file, errno);
    }
    return bytes;
  }

  absl::StatusOr<std::set<std::string>> ListFolders() override {
    std::set<std::string> folders;
    const absl::Status status =
        ForEachEntry(root_, [&](const auto& entry, const std::string& name) {
          if (std::error_code gone; IsBackupName(name) && !entry.is_regular_file(gone)) {
            folders.insert(name);
          }
        });
    if (!status.ok()) {
      return absl::UnavailableError(status.message());
    }
    return folders;
  }

  absl::StatusOr<FileSizes> List(const std::string& folder, const NameFilter& filter) override {
    FileSizes files;
    const absl::Status status =
        ForEachEntry(root_ / folder, [&](const auto& entry, const std::string& name) {
          if (std::error_code gone; filter.Matches(name) && entry.is_regular_file(gone)) {
            files[name] = entry.file_size(gone);
          }
        });
    if (!status.ok()) {
      return status;
    }
    return files;
  }

  absl::Status Delete(const std::string& folder, const std::vector<std::string>& names) override {
    const fs::path directory = root_ / folder;
    for (const std::string& name : names) {
      if (const fs::path file = directory / name; unlink(file.c_str()) != 0 && errno != ENOENT) {
        return FileFailed("delete", file, errno);
      }
    }
    // The folder goes with its last file.
    return rmdir(directory.c_str()) == 0 || errno == ENOENT ? absl::OkStatus()
                                                            : SyncEntriesOf(directory);
  }

  [[nodiscard]] std::string Locate(const std::string& path) const override {
    return Printable(path.empty() ? root_.string() : (root_ / path).string());
  }

 private:
  const fs::path root_;
};

}  // namespace

std::unique_ptr<FileStore> OpenDirectory(const std::string& directory) {
  return std::make_unique<DirectoryStore>(directory);
}

}  // namespace quorate::kvctl
