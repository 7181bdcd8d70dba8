#include "common/tls/tls_material.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "common/status_macros.h"

namespace quorate {
namespace {

// Five times the size of a bundle of all public CAs.
constexpr size_t kPemBytesMax = size_t{1} << 20;

absl::StatusOr<std::string> ReadWhole(int file) {
  struct stat status{};
  if (fstat(file, &status) != 0 || !S_ISREG(status.st_mode)) {
    return absl::InvalidArgumentError("is not a plain file");
  }
  if (std::cmp_greater(status.st_size, kPemBytesMax)) {
    return absl::InvalidArgumentError(
        fmt::format("has {} bytes, more than the {} allowed", status.st_size, kPemBytesMax));
  }
  std::string text(static_cast<size_t>(status.st_size), '\0');
  if (read(file, text.data(), text.size()) != status.st_size) {
    return absl::InvalidArgumentError("cannot be read to its end");
  }
  return text;
}

}  // namespace

absl::Status InFile(const std::string& path, const absl::Status& status) {
  return {status.code(), fmt::format("{}: {}", path, std::string(status.message()))};
}

absl::StatusOr<std::string> ReadPemFile(const std::string& path) {
  if (path.contains("-----BEGIN")) {
    return absl::InvalidArgumentError(
        "expected a file name, but got the key or certificate itself");
  }
  auto text = ReadSmallFile(path);
  if (text.ok() && text->find('\0') != std::string::npos) {
    return InFile(path, absl::InvalidArgumentError("is not PEM, which is text; `openssl x509` and "
                                                   "`openssl pkey` convert with -inform der"));
  }
  return text;
}

absl::StatusOr<std::string> ReadSmallFile(const std::string& path) {
  // Without O_NONBLOCK, opening a pipe would wait for its writer.
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (file < 0) {
    return InFile(path, absl::InvalidArgumentError(std::generic_category().message(errno)));
  }
  auto text = ReadWhole(file);
  close(file);
  return text.ok() ? std::move(text) : InFile(path, text.status());
}

absl::StatusOr<TlsTexts> ReadTlsTexts(const TlsPaths& paths) {
  if (paths.ca.empty()) {
    return absl::InvalidArgumentError("TLS needs a file of trusted CAs, but none was given");
  }
  if (paths.cert.empty() != paths.key.empty()) {
    return absl::InvalidArgumentError(
        "a certificate and its key go together: name the files of both, or of neither");
  }
  TlsTexts texts;
  for (const auto& [path, text] :
       {std::pair(&paths.ca, &texts.ca), std::pair(&paths.cert, &texts.cert),
        std::pair(&paths.key, &texts.key)}) {
    ASSIGN_OR_RETURN(*text, path->empty() ? std::string() : ReadPemFile(*path));
  }
  return texts;
}

absl::StatusOr<TlsMaterial> ParseTlsTexts(const TlsTexts& texts, const TlsPaths& paths) {
  auto authorities = ParseCertificates(texts.ca);
  if (!authorities.ok()) {
    return InFile(paths.ca, authorities.status());
  }
  if (paths.cert.empty()) {
    return TlsMaterial{.authorities = *std::move(authorities)};
  }
  auto chain = ParseCertificates(texts.cert);
  if (!chain.ok()) {
    return InFile(paths.cert, chain.status());
  }
  auto key = ParsePrivateKey(texts.key);
  if (!key.ok()) {
    return InFile(paths.key, key.status());
  }
  if (!chain->front().HasKey(*key)) {
    return absl::InvalidArgumentError(fmt::format("{} is not the key of certificate \"{}\" in {}",
                                                  paths.key, chain->front().name(), paths.cert));
  }
  return TlsMaterial{
      .authorities = *std::move(authorities), .chain = *std::move(chain), .key = *std::move(key)};
}

absl::StatusOr<TlsMaterial> ReadClientMaterial(const TlsPaths& paths, WallSeconds now) {
  ASSIGN_OR_RETURN(const auto texts, ReadTlsTexts(paths));
  auto material = ParseTlsTexts(texts, paths);
  if (material.ok() && !material->chain.empty()) {
    if (const absl::Status status = material->chain.front().CheckTime(now); !status.ok()) {
      return InFile(paths.cert, status);
    }
  }
  return material;
}

}  // namespace quorate
