// Reads and parses the files of TlsPaths.
#ifndef COMMON_TLS_TLS_MATERIAL_H_
#define COMMON_TLS_TLS_MATERIAL_H_

#include <string>

#include "absl/status/statusor.h"
#include "common/tls/certificate.h"
#include "common/tls/tls_settings.h"

namespace quorate {

// The raw contents of the files; empty where no path is set.
struct TlsTexts {
  std::string ca{};
  std::string cert{};
  std::string key{};

  bool operator==(const TlsTexts&) const = default;
};

// The parsed files. There is at least one CA, and a chain always has its key.
struct TlsMaterial {
  Certificates authorities{};
  Certificates chain{};  // empty without an own certificate
  PrivateKey key{};
};

// All errors are INVALID_ARGUMENT, name the file, and never quote its content.
[[nodiscard]] absl::StatusOr<std::string> ReadSmallFile(const std::string& path);
[[nodiscard]] absl::StatusOr<std::string> ReadPemFile(const std::string& path);
[[nodiscard]] absl::StatusOr<TlsTexts> ReadTlsTexts(const TlsPaths& paths);
[[nodiscard]] absl::StatusOr<TlsMaterial> ParseTlsTexts(const TlsTexts& texts,
                                                        const TlsPaths& paths);

// Reads and parses a client's files. Returns UNAUTHENTICATED if its chain is not valid at `now`.
[[nodiscard]] absl::StatusOr<TlsMaterial> ReadClientMaterial(const TlsPaths& paths,
                                                             WallSeconds now);

// The same status with "`path`: " in front.
[[nodiscard]] absl::Status InFile(const std::string& path, const absl::Status& status);

}  // namespace quorate

#endif  // COMMON_TLS_TLS_MATERIAL_H_
