// What the files of TlsPaths hold.
#ifndef COMMON_TLS_TLS_MATERIAL_H_
#define COMMON_TLS_TLS_MATERIAL_H_

#include <string>

#include "absl/status/statusor.h"
#include "common/tls/certificate.h"
#include "common/tls/tls_settings.h"

namespace quorate {

// As they stand there; of a file that is not named, nothing.
struct TlsTexts {
  std::string ca{};
  std::string cert{};
  std::string key{};

  bool operator==(const TlsTexts&) const = default;
};

// Well formed: there is an authority, and a chain comes with its key.
struct TlsMaterial {
  Certificates authorities{};
  Certificates chain{};  // empty: none of its own
  PrivateKey key{};
};

// All errors are INVALID_ARGUMENT, name the file, and show nothing of what it holds.
[[nodiscard]] absl::StatusOr<std::string> ReadSmallFile(const std::string& path);
[[nodiscard]] absl::StatusOr<std::string> ReadPemFile(const std::string& path);
[[nodiscard]] absl::StatusOr<TlsTexts> ReadTlsTexts(const TlsPaths& paths);
[[nodiscard]] absl::StatusOr<TlsMaterial> ParseTlsTexts(const TlsTexts& texts,
                                                        const TlsPaths& paths);

// Both, for a client; and UNAUTHENTICATED where its own chain is not valid now.
[[nodiscard]] absl::StatusOr<TlsMaterial> ReadClientMaterial(const TlsPaths& paths,
                                                             WallSeconds now);

// The same status with "`path`: " in front.
[[nodiscard]] absl::Status InFile(const std::string& path, const absl::Status& status);

}  // namespace quorate

#endif  // COMMON_TLS_TLS_MATERIAL_H_
