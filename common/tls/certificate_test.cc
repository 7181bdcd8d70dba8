#include "common/tls/certificate.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/tls/openssl.h"
#include "common/tls/test_authority.h"

namespace quorate {
namespace {

class CertificateTest : public testing::Test {
 protected:
  static WallSeconds Day(int day) { return WallSeconds(std::chrono::days(20'000 + day)); }
  static Certificates ChainOf(const absl::StatusOr<Issued>& issued) {
    return *ParseCertificates(issued->cert);
  }

  const TestAuthority authority_{{Day(0), Day(100)}};
  const Certificates trusted_ = *ParseCertificates(authority_.pem());
  const Certificates node_ =
      ChainOf(authority_.issuer().ForNode({"db1.example", "10.0.0.1", "::1"}, {Day(1), Day(10)}));
  const Certificates user_ = ChainOf(authority_.issuer().ForUser("anna", {Day(1), Day(500)}));
};

TEST_F(CertificateTest, SaysWhatItWasIssuedWith) {
  EXPECT_EQ(node_[0].name(), "node");
  EXPECT_EQ(node_[0].issuer(), authority_.name());
  EXPECT_THAT(node_[0].hosts(), testing::ElementsAre("node", "db1.example", "10.0.0.1", "::1"));
  EXPECT_EQ(DateText(node_[0].valid_until()), "2024-10-14T00:00:00Z");
  EXPECT_FALSE(node_[0].is_authority());
  EXPECT_FALSE(user_[0].is_authority());
  EXPECT_TRUE(trusted_[0].is_authority());
  EXPECT_EQ(user_[0].valid_until(), Day(100)) << "it ends with its authority";
}

TEST_F(CertificateTest, ANodeServesAndDialsAndAUserOnlyDials) {
  EXPECT_EQ(*VerifyChain(node_, trusted_, TlsSide::kServer, Day(5)), Day(10));
  EXPECT_TRUE(VerifyChain(node_, trusted_, TlsSide::kClient, Day(5)).ok());
  EXPECT_TRUE(VerifyChain(user_, trusted_, TlsSide::kClient, Day(5)).ok());
  EXPECT_FALSE(VerifyChain(user_, trusted_, TlsSide::kServer, Day(5)).ok());
  EXPECT_TRUE(CheckNamedNode(node_[0]).ok());
  EXPECT_FALSE(CheckNamedNode(user_[0]).ok());
}

TEST_F(CertificateTest, ExpiredEarlyAndForeignOnesAreNamedAsSuch) {
  const auto why = [&](const Certificates& authorities, WallSeconds now) {
    return MessageOf(VerifyChain(node_, authorities, TlsSide::kServer, now).status());
  };
  EXPECT_EQ(why(trusted_, Day(11)), "certificate \"node\" expired at 2024-10-14T00:00:00Z");
  EXPECT_THAT(why(trusted_, Day(0)), testing::HasSubstr("is not valid before 2024-10-05"));
  const TestAuthority other({Day(0), Day(100)});
  EXPECT_EQ(why(*ParseCertificates(other.pem()), Day(5)),
            "certificate \"node\" is untrusted: its issuer is \"" + authority_.name() +
                "\", but the trusted CA is \"" + other.name() + "\"");
  EXPECT_EQ(why(*ParseCertificates(other.pem() + authority_.pem()), Day(5)), "");
}

TEST_F(CertificateTest, NoNameOrHostBringsInAnother) {
  const Validity validity{Day(1), Day(2)};
  for (const std::string& name : std::vector<std::string>{
           "node", "NODE", "node.", "", "../x", "a\nb", "=1", "a,CN=node", std::string(65, 'a')}) {
    EXPECT_TRUE(absl::IsInvalidArgument(authority_.issuer().ForUser(name, validity).status()))
        << name;
  }
  for (const char* host : {"", "a,DNS:b", "db1:7400", "[::1]", "@section", "*"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(authority_.issuer().ForNode({host}, validity).status()))
        << host;
  }
}

TEST_F(CertificateTest, AStrangersNameStaysText) {
  const Certificate stranger(X509_new());
  const std::string name("node\0\"\n\x1b[1m\\", 12);
  X509_NAME_add_entry_by_NID(X509_get_subject_name(stranger.x509()), NID_commonName, MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(name.data()), 12, -1, 0);
  EXPECT_EQ(stranger.name(), R"(node\x00\x22\x0a\x1b[1m\x5c)");
}

}  // namespace
}  // namespace quorate
