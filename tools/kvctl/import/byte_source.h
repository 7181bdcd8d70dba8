// The bytes of a file as they were before it was compressed or encoded.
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

// Read once, from the beginning. One thread.
class ByteSource {
 public:
  virtual ~ByteSource() = default;
  // Appends some bytes, some hundred KiB at most, and waits for no more than the first. False: the
  // end.
  virtual absl::StatusOr<bool> ReadMore(std::string* bytes) = 0;
};

// A file, or "-": standard input.
class FileSource final : public ByteSource {
 public:
  // INVALID_ARGUMENT says why it cannot be read.
  static absl::StatusOr<std::unique_ptr<FileSource>> Open(const std::string& path);
  ~FileSource() override;
  FileSource(const FileSource&) = delete;
  FileSource& operator=(const FileSource&) = delete;

  absl::StatusOr<bool> ReadMore(std::string* bytes) override;

  // 0: it is a pipe or the like, and can be read only once.
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] size_t bytes_read() const { return bytes_read_; }
  // Is called before a read that will have to wait, and ten times a second while it does.
  void WhileWaiting(std::function<void()> idle) { idle_ = std::move(idle); }

 private:
  FileSource(int descriptor, size_t size) : descriptor_(descriptor), size_(size) {}

  const int descriptor_;
  const size_t size_;
  size_t bytes_read_ = 0;
  std::function<void()> idle_;
};

// As an encoding: the bytes are no text, and stay as they are.
inline constexpr std::string_view kBinaryEncoding = "binary";

// What `file` holds, as UTF-8 without a byte order mark: unpacked where it is gzip, bzip2, xz or
// zstd, and decoded by its mark, else from `encoding` (a name that iconv knows; empty: UTF-8).
// INVALID_ARGUMENT names what it is instead, such as a zip archive or UTF-16 without a mark.
// `file` outlives it.
absl::StatusOr<std::unique_ptr<ByteSource>> DecodedText(ByteSource* file,
                                                        const std::string& encoding);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_BYTE_SOURCE_H_
