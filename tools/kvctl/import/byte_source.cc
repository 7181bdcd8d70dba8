#include "tools/kvctl/import/byte_source.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <span>
#include <system_error>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/import/byte_filter.h"

namespace quorate::kvctl {
namespace {

using namespace std::string_view_literals;

constexpr size_t kPieceBytes = size_t{256} << 10;
constexpr int kIdleEveryMs = 100;
// Long enough for every magic number, and shorter than any JSON record.
constexpr size_t kMarkBytesMax = 8;
constexpr size_t kTarMarkAt = 257;

// Another source, of which the beginning has been read already, through a filter or as it is.
class FilteredSource final : public ByteSource {
 public:
  // `owned` is `from`, or null.
  FilteredSource(ByteSource* from, std::unique_ptr<ByteSource> owned)
      : from_(from), owned_(std::move(owned)) {}

  // Before all else: at least kMarkBytesMax bytes, unless it is shorter.
  absl::StatusOr<std::string_view> Beginning() {
    while (waiting_.size() < kMarkBytesMax && !ended_) {
      RETURN_IF_ERROR(Fetch());
    }
    return std::string_view(waiting_);
  }
  void Drop(size_t bytes) { waiting_.erase(0, bytes); }
  void SetFilter(std::unique_ptr<ByteFilter> filter) { filter_ = std::move(filter); }

  absl::StatusOr<bool> ReadMore(std::string* bytes) override {
    if (filter_ == nullptr && waiting_.empty()) {
      return ended_ ? false : from_->ReadMore(bytes);
    }
    if (filter_ == nullptr) {
      bytes->append(std::exchange(waiting_, {}));
      return true;
    }
    piece_.resize(kPieceBytes);
    while (true) {
      std::string_view in = waiting_;
      std::span<char> out = piece_;
      ASSIGN_OR_RETURN(const auto whole, filter_->Step(&in, &out));
      const bool has_moved = in.size() < waiting_.size() || out.size() < piece_.size();
      is_whole_ = has_moved ? whole : is_whole_;
      waiting_.erase(0, waiting_.size() - in.size());
      if (out.size() < piece_.size()) {
        bytes->append(piece_, 0, piece_.size() - out.size());
        return true;
      }
      if (!has_moved && ended_) {
        return is_whole_ && waiting_.empty()
                   ? absl::StatusOr<bool>(false)
                   : absl::InvalidArgumentError(
                         "the file is cut off: it ends amid compressed data or a character");
      }
      RETURN_IF_ERROR(has_moved ? absl::OkStatus() : Fetch());
    }
  }

 private:
  absl::Status Fetch() {
    const auto more = from_->ReadMore(&waiting_);
    ended_ = more.ok() && !*more;
    return more.status();
  }

  ByteSource* const from_;
  const std::unique_ptr<ByteSource> owned_;
  std::unique_ptr<ByteFilter> filter_;
  std::string waiting_;
  std::string piece_;
  bool ended_ = false;
  bool is_whole_ = true;
};

absl::Status RefuseOtherFiles(std::string_view beginning) {
  constexpr std::pair<std::string_view, std::string_view> kOthers[] = {
      {"PK\3\4", "a zip archive or a spreadsheet: unpack it, or save it as CSV"},
      {"\xd0\xcf\x11\xe0", "a spreadsheet: save it as CSV"},
      {"\x04\x22\x4d\x18", "compressed by lz4: pipe it through lz4 -dc"},
      {"REDIS00", "a Redis dump: import what redis-cli --csv prints, with --format redis"},
      {"SQLite f", "an SQLite database: import what sqlite3 -csv -header prints"}};
  for (const auto& [mark, what] : kOthers) {
    if (beginning.starts_with(mark)) {
      return absl::InvalidArgumentError(fmt::format("it is {}", what));
    }
  }
  const bool is_tar = beginning.size() > kTarMarkAt &&
                      beginning.substr(kTarMarkAt).starts_with("ustar") &&
                      beginning[kTarMarkAt - 1] == '\0';
  return is_tar ? absl::InvalidArgumentError("it is a tar archive: pipe it through tar -xO")
                : absl::OkStatus();
}

// Consumes the byte order mark. An empty result means UTF-8.
absl::StatusOr<std::string> EncodingOf(FilteredSource* source, const std::string& named) {
  const auto beginning = source->Beginning();
  RETURN_IF_ERROR(beginning.ok() ? RefuseOtherFiles(*beginning) : beginning.status());
  if (named == kBinaryEncoding) {
    return "";
  }
  constexpr std::pair<std::string_view, std::string_view> kMarks[] = {
      {"\xef\xbb\xbf", ""},
      {"\xff\xfe\0\0"sv, "UTF-32LE"},
      {"\0\0\xfe\xff"sv, "UTF-32BE"},
      {"\xff\xfe", "UTF-16LE"},
      {"\xfe\xff", "UTF-16BE"}};
  for (const auto& [mark, encoding] : kMarks) {
    if (beginning->starts_with(mark)) {
      source->Drop(mark.size());
      return std::string(encoding);
    }
  }
  if (const size_t zero = beginning->substr(0, 4).find('\0');
      named.empty() && zero != std::string_view::npos) {
    return absl::InvalidArgumentError(fmt::format(
        "it is not text, or UTF-16 without a byte order mark: if so, say --encoding UTF-16{}",
        zero % 2 == 0 ? "BE" : "LE"));
  }
  return named;
}

}  // namespace

absl::StatusOr<std::unique_ptr<FileSource>> FileSource::Open(const std::string& path) {
  const int descriptor = path == "-" ? dup(STDIN_FILENO) : open(path.c_str(), O_RDONLY | O_CLOEXEC);
  struct stat info{};
  if (descriptor < 0 || fstat(descriptor, &info) != 0) {
    return absl::InvalidArgumentError(
        fmt::format("cannot read {}: {}", path, std::generic_category().message(errno)));
  }
  const bool has_size = S_ISREG(info.st_mode) && path != "-";
  std::unique_ptr<FileSource> file(
      new FileSource(descriptor, has_size ? static_cast<size_t>(info.st_size) : 0));
  if (S_ISDIR(info.st_mode)) {
    return absl::InvalidArgumentError(fmt::format("cannot read {}: it is a directory", path));
  }
  return file;
}

FileSource::~FileSource() { close(descriptor_); }

absl::StatusOr<bool> FileSource::ReadMore(std::string* bytes) {
  pollfd wait{.fd = descriptor_, .events = POLLIN, .revents = 0};
  for (int time_ms = 0; idle_ && poll(&wait, 1, time_ms) == 0; time_ms = kIdleEveryMs) {
    idle_();
  }
  const size_t before = bytes->size();
  bytes->resize(before + kPieceBytes);
  const ssize_t count = TEMP_FAILURE_RETRY(read(descriptor_, bytes->data() + before, kPieceBytes));
  if (count < 0) {
    bytes->resize(before);
    return absl::DataLossError("the input cannot be read: " +
                               std::generic_category().message(errno));
  }
  bytes->resize(before + static_cast<size_t>(count));
  bytes_read_ += static_cast<size_t>(count);
  return count > 0;
}

absl::StatusOr<std::unique_ptr<ByteSource>> DecodedText(ByteSource* file,
                                                        const std::string& encoding) {
  auto unpacked = std::make_unique<FilteredSource>(file, nullptr);
  ASSIGN_OR_RETURN(const auto beginning, unpacked->Beginning());
  unpacked->SetFilter(UnpackerFor(beginning));
  ByteSource* const from = unpacked.get();
  auto text = std::make_unique<FilteredSource>(from, std::move(unpacked));
  ASSIGN_OR_RETURN(const auto found, EncodingOf(text.get(), encoding));
  if (!found.empty()) {
    auto decoder = DecoderFor(found);
    if (decoder == nullptr) {
      return absl::InvalidArgumentError(
          fmt::format("--encoding: there is no '{}'; iconv -l lists them", found));
    }
    text->SetFilter(std::move(decoder));
  }
  return text;
}

}  // namespace quorate::kvctl
