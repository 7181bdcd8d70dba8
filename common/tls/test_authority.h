// An authority for tests, and the files of what it signs.
#ifndef COMMON_TLS_TEST_AUTHORITY_H_
#define COMMON_TLS_TEST_AUTHORITY_H_

#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "common/clock.h"
#include "common/tls/issuer.h"

namespace quorate {

// From an hour ago until so long from now, by this machine's clock.
inline Validity ValidFor(std::chrono::seconds time) {
  const WallSeconds now = WallSecondsOf(KernelClock());
  return {.from = now - std::chrono::hours(1), .until = now + time};
}

inline void WriteTestFile(const std::string& path, const std::string& text) {
  std::ofstream(path, std::ios::binary) << text;
}

// Has a folder of its own, which goes with it. Each holder has its own file of authorities.
class TestAuthority {
 public:
  explicit TestAuthority(Validity validity = ValidFor(std::chrono::days(30)))
      : own_(*Issuer::NewAuthority(validity)),
        issuer_(*Issuer::Of({.ca = own_.cert, .key = own_.key}, {})) {
    EXPECT_NE(mkdtemp(folder_.data()), nullptr);
  }
  ~TestAuthority() { std::filesystem::remove_all(folder_); }
  TestAuthority(const TestAuthority&) = delete;
  TestAuthority& operator=(const TestAuthority&) = delete;

  [[nodiscard]] const std::string& pem() const { return own_.cert; }
  [[nodiscard]] const Issuer& issuer() const { return issuer_; }
  [[nodiscard]] std::string name() const { return issuer_.certificate().name(); }

  [[nodiscard]] TlsPaths Trusting() const { return {.ca = Keep("nobody", {}).ca}; }
  // Again with the same name: its files are replaced.
  TlsPaths Node(const std::string& name, Validity validity = ValidFor(std::chrono::days(1))) const {
    return Keep(name, *issuer_.ForNode({"127.0.0.1"}, validity));
  }
  TlsPaths User(const std::string& name, Validity validity = ValidFor(std::chrono::days(1))) const {
    return Keep(name, *issuer_.ForUser(name, validity));
  }

 private:
  [[nodiscard]] TlsPaths Keep(const std::string& name, const Issued& issued) const {
    const std::string stem = folder_ + "/" + name;
    TlsPaths paths{.ca = stem + ".ca", .cert = stem + ".crt", .key = stem + ".key"};
    WriteTestFile(paths.ca, own_.cert);
    WriteTestFile(paths.cert, issued.cert);
    WriteTestFile(paths.key, issued.key);
    return paths;
  }

  std::string folder_ = testing::TempDir() + "quorate-tls-XXXXXX";
  const Issued own_;
  const Issuer issuer_;
};

inline std::string MessageOf(const absl::Status& status) { return std::string(status.message()); }

}  // namespace quorate

#endif  // COMMON_TLS_TEST_AUTHORITY_H_
