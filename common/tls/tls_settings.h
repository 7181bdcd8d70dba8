#ifndef COMMON_TLS_TLS_SETTINGS_H_
#define COMMON_TLS_TLS_SETTINGS_H_

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate {

// Nodes in adjacent modes interoperate, so TLS can be turned on or off by rolling restarts.
enum class TlsMode : uint8_t {
  kOff,      // accepts plaintext, dials plaintext
  kAllow,    // accepts both,      dials plaintext
  kPrefer,   // accepts both,      dials TLS
  kRequire,  // accepts TLS,       dials TLS
};
inline constexpr std::array<std::string_view, 4> kTlsModeNames = {"off", "allow", "prefer",
                                                                  "require"};

// The paths of PEM files.
struct TlsPaths {
  std::string ca{};    // one or more trusted CAs
  std::string cert{};  // the own certificate, then any intermediates; empty: none
  std::string key{};   // that certificate's private key

  [[nodiscard]] bool empty() const { return ca.empty() && cert.empty() && key.empty(); }
};

// The name in the certificate of every node, and of nobody else.
inline constexpr char kNodeName[] = "node";

}  // namespace quorate

#endif  // COMMON_TLS_TLS_SETTINGS_H_
