// What a program is told about TLS.
#ifndef COMMON_TLS_TLS_SETTINGS_H_
#define COMMON_TLS_TLS_SETTINGS_H_

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate {

// Nodes whose modes are neighbours work together, so a cluster moves from the first to the last,
// or back, one node at a time.
enum class TlsMode : uint8_t {
  kOff,      // takes plaintext, dials plaintext
  kAllow,    // takes both,      dials plaintext
  kPrefer,   // takes both,      dials TLS
  kRequire,  // takes TLS,       dials TLS
};
inline constexpr std::array<std::string_view, 4> kTlsModeNames = {"off", "allow", "prefer",
                                                                  "require"};

// Files in PEM.
struct TlsPaths {
  std::string ca{};    // the authorities that are trusted, one or more
  std::string cert{};  // its own certificate, then those that lead to an authority; empty: none
  std::string key{};   // of that certificate

  [[nodiscard]] bool empty() const { return ca.empty() && cert.empty() && key.empty(); }
};

// The name in the certificate of every node, and of nobody else.
inline constexpr char kNodeName[] = "node";

}  // namespace quorate

#endif  // COMMON_TLS_TLS_SETTINGS_H_
