#include "tools/kvctl/access/cert_directory.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "common/clock.h"
#include "common/status_macros.h"
#include "common/tls/tls_material.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/config_file.h"

namespace quorate::kvctl {
namespace {

// For machines whose clocks are behind.
constexpr std::chrono::hours kValidBeforeNow(1);
constexpr char kNextEnding[] = ".next";

Validity ValidityFor(std::chrono::seconds time) {
  const WallSeconds now = WallSecondsOf(KernelClock());
  return {.from = now - kValidBeforeNow, .until = now + time};
}

absl::Status CannotWrite(const std::string& path) {
  return absl::InternalError(
      fmt::format("{} cannot be written: {}", path, std::generic_category().message(errno)));
}

// Writes a file next to `path` with the same owner and mode, so that a node can still read it.
absl::Status WriteBeside(const std::string& path, const std::string& text, mode_t mode) {
  const std::string next = path + kNextEnding;
  RETURN_IF_ERROR(WriteAtomically(text, next));
  struct stat old{};
  const bool replaces = stat(path.c_str(), &old) == 0;
  const bool done = (!replaces || chown(next.c_str(), old.st_uid, old.st_gid) == 0) &&
                    chmod(next.c_str(), replaces ? old.st_mode & ACCESSPERMS : mode) == 0;
  return done ? absl::OkStatus() : CannotWrite(path);
}

}  // namespace

TlsPaths CertDirectory::PathsOf(const std::string& name) const {
  const auto file = [this](const std::string& stem, const char* end) {
    return (std::filesystem::path(path_) / (stem + end)).string();
  };
  return {
      .ca = file(kAuthorityName, ".crt"), .cert = file(name, ".crt"), .key = file(name, ".key")};
}

absl::Status CertDirectory::MakeAuthority(std::chrono::seconds valid) const {
  const absl::Status status = CheckAbsent(kAuthorityName, "use another --dir for a new CA");
  return status.ok() ? Keep(kAuthorityName, Issuer::NewAuthority(ValidityFor(valid))) : status;
}

absl::Status CertDirectory::MakeNode(const Request& request, std::vector<std::string> hosts) const {
  if (!IsContextName(request.name)) {
    return absl::InvalidArgumentError("the name of a node's files is 1 to 64 of a-z A-Z 0-9 - _ .");
  }
  if (hosts.empty()) {
    hosts = {"localhost", "127.0.0.1", "::1"};
  }
  const auto issuer = IssuerFor(request);
  return issuer.ok() ? Keep(request.name, issuer->ForNode(hosts, ValidityFor(request.valid)))
                     : issuer.status();
}

absl::Status CertDirectory::MakeUser(const Request& request) const {
  const auto issuer = IssuerFor(request);
  return issuer.ok() ? Keep(request.name, issuer->ForUser(request.name, ValidityFor(request.valid)))
                     : issuer.status();
}

absl::StatusOr<Issuer> CertDirectory::IssuerFor(const Request& request) const {
  if (request.name == kAuthorityName) {
    return absl::InvalidArgumentError("ca.crt and ca.key are the authority's; take another name");
  }
  if (const auto status = CheckAbsent(request.name, "--replace replaces it");
      !status.ok() && !request.replace) {
    return status;
  }
  const TlsPaths paths = PathsOf(kAuthorityName);
  const auto texts = ReadTlsTexts(paths);
  if (!texts.ok()) {
    return absl::InvalidArgumentError(
        fmt::format("{}; `kvctl cert ca` creates a CA, and --dir selects an existing one",
                    std::string(texts.status().message())));
  }
  auto issuer = Issuer::Of(*texts, paths);
  if (issuer.ok()) {
    if (const auto status = issuer->certificate().CheckTime(WallSecondsOf(KernelClock()));
        !status.ok()) {
      return InFile(paths.cert, status);
    }
  }
  return issuer;
}

absl::Status CertDirectory::CheckAbsent(const std::string& name, const char* advice) const {
  const TlsPaths paths = PathsOf(name);
  for (const std::string& path : {paths.cert, paths.key}) {
    if (std::error_code error; std::filesystem::exists(path, error)) {
      return absl::AlreadyExistsError(fmt::format("{} already exists; {}", path, advice));
    }
  }
  return absl::OkStatus();
}

absl::Status CertDirectory::Keep(const std::string& name,
                                 const absl::StatusOr<Issued>& issued) const {
  if (!issued.ok()) {
    return issued.status();
  }
  // Write both before renaming either, or a full disk could leave a certificate without its key.
  const TlsPaths paths = PathsOf(name);
  absl::Status status = WriteBeside(paths.key, issued->key, 0600);
  status.Update(WriteBeside(paths.cert, issued->cert, 0644));
  for (const std::string& path : {paths.key, paths.cert}) {
    const std::string next = path + kNextEnding;
    if (status.ok() && std::rename(next.c_str(), path.c_str()) != 0) {
      status = CannotWrite(path);
    }
    std::remove(next.c_str());
  }
  return status;
}

}  // namespace quorate::kvctl
