#ifndef TOOLS_KVCTL_IMPORT_BYTE_SOURCE_H_
#define TOOLS_KVCTL_IMPORT_BYTE_SOURCE_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"

namespace quorate::kvctl {

// A stream of bytes that is read once. Not thread-safe.
class ByteSource {
 public:
  virtual ~ByteSource() = default;
  // Appends up to a few hundred KiB, blocking only for the first byte. Returns false at the end.
  virtual absl::StatusOr<bool> ReadMore(std::string* bytes) = 0;
};

// Reads a file, or standard input for "-".
class FileSource final : public ByteSource {
 public:
  // INVALID_ARGUMENT says why it cannot be read.
  static absl::StatusOr<std::unique_ptr<FileSource>> Open(const std::string& path);
  ~FileSource() override;
  FileSource(const FileSource&) = delete;
  FileSource& operator=(const FileSource&) = delete;

  absl::StatusOr<bool> ReadMore(std::string* bytes) override;

  // Returns 0 for a pipe or other input that can be read only once.
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] size_t bytes_read() const { return bytes_read_; }
  // `idle` runs before a read that will block, and ten times a second while it does.
  void WhileWaiting(std::function<void()> idle) { idle_ = std::move(idle); }

 private:
  FileSource(int descriptor, size_t size) : descriptor_(descriptor), size_(size) {}

  const int descriptor_;
  const size_t size_;
  size_t bytes_read_ = 0;
  std::function<void()> idle_;
};

// The encoding that passes bytes through unchanged.
inline constexpr std::string_view kBinaryEncoding = "binary";

// Returns the contents as UTF-8 without a byte order mark. It decompresses gzip, bzip2, xz and
// zstd, and decodes by the mark, or else by `encoding` (an iconv name; empty means UTF-8). Other
// input, such as a zip archive, is INVALID_ARGUMENT. `file` must outlive the result.
absl::StatusOr<std::unique_ptr<ByteSource>> DecodedText(ByteSource* file,
                                                        const std::string& encoding);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_BYTE_SOURCE_H_
