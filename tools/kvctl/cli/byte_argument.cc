#include "tools/kvctl/cli/byte_argument.h"

#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <system_error>

#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

absl::StatusOr<std::string> ReadAllOf(std::istream& in) {
  constexpr size_t kBytesMax = size_t{64} << 20;
  std::string bytes;
  for (std::istreambuf_iterator<char> byte(in), end; byte != end; ++byte) {
    if (bytes.size() == kBytesMax) {
      return absl::InvalidArgumentError("it has more than 64 MiB, which no key or value can have");
    }
    bytes.push_back(*byte);
  }
  return bytes;
}

absl::StatusOr<std::string> ReadStandardInput() {
  static bool taken = false;
  if (taken) {
    return absl::InvalidArgumentError("only one argument can be - (standard input)");
  }
  taken = true;
  return ReadAllOf(std::cin);
}

absl::StatusOr<std::string> ReadFile(const std::string& path) {
  std::error_code error;
  // Reading a directory as a stream would throw.
  if (!std::filesystem::is_directory(path, error)) {
    std::ifstream file(path, std::ios::binary);
    auto bytes = ReadAllOf(file);
    if (file.is_open() && !file.bad()) {
      return bytes;
    }
  }
  return absl::InvalidArgumentError(
      fmt::format("the file '{}' cannot be read; a text that begins with @ is written @@", path));
}

}  // namespace

absl::StatusOr<std::string> ReadByteArgument(const std::string& text, Encoding encoding) {
  if (text == "-") {
    return ReadStandardInput();
  }
  if (text.starts_with("@@")) {
    return Decode(text.substr(1), encoding);
  }
  return text.starts_with('@') ? ReadFile(text.substr(1)) : Decode(text, encoding);
}

absl::Status ReadNamedBytes(std::string_view name, const std::string& text, Encoding encoding,
                            std::string* bytes) {
  auto read = ReadByteArgument(text, encoding);
  if (!read.ok()) {
    return absl::InvalidArgumentError(std::string(name) + ": " +
                                      std::string(read.status().message()));
  }
  bytes->swap(*read);
  return absl::OkStatus();
}

bool ReadLine(std::istream& in, size_t bytes_max, std::string* line) {
  line->clear();
  char byte = 0;
  while (line->size() <= bytes_max && in.get(byte) && byte != '\n') {
    line->push_back(byte);
  }
  return in.good() || !line->empty();
}

}  // namespace quorate::kvctl
