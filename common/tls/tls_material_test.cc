#include "common/tls/tls_material.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "common/tls/openssl.h"
#include "common/tls/test_authority.h"

namespace quorate {
namespace {

class TlsMaterialTest : public testing::Test {
 protected:
  [[nodiscard]] std::string Problem() const {
    return MessageOf(ReadClientMaterial(paths_, WallSecondsOf(KernelClock())).status());
  }
  void ExpectProblem(const std::string& path, const char* what) const {
    EXPECT_THAT(Problem(), testing::AllOf(testing::HasSubstr(path), testing::HasSubstr(what)));
    EXPECT_EQ(ERR_peek_error(), 0U) << "is left for the next call of this thread";
  }

  const TestAuthority authority_;
  TlsPaths paths_ = authority_.User("anna");
  const TlsTexts texts_ = *ReadTlsTexts(paths_);
};

TEST_F(TlsMaterialTest, TakesFilesAsPeopleSaveThem) {
  WriteTestFile(paths_.ca,
                "\xEF\xBB\xBF" + texts_.ca + "\n# the next one\n" + TestAuthority().pem());
  std::string both;
  for (const char c : texts_.key + texts_.cert) {
    both += c == '\n' ? "\r\n" : std::string(1, c);
  }
  WriteTestFile(paths_.cert, both);
  paths_.key = paths_.cert;
  const auto material = ReadClientMaterial(paths_, WallSecondsOf(KernelClock()));
  ASSERT_TRUE(material.ok()) << material.status();
  EXPECT_EQ(material->authorities.size(), 2U);
  EXPECT_EQ(material->chain.at(0).name(), "anna");
}

TEST_F(TlsMaterialTest, NamesTheFileAndWhatIsWrongWithIt) {
  WriteTestFile(paths_.key, ReadTlsTexts(authority_.User("ben"))->key);
  ExpectProblem(paths_.key, "is not the key of certificate \"anna\"");
  WriteTestFile(paths_.key, texts_.cert);
  ExpectProblem(paths_.key, "holds no private key");
  WriteTestFile(paths_.cert, "");
  ExpectProblem(paths_.cert, "holds no certificate");
  WriteTestFile(paths_.ca, texts_.ca + texts_.ca.substr(0, 200));
  ExpectProblem(paths_.ca, "cut off in certificate 2");
  WriteTestFile(paths_.ca, std::string("\x30\x82\x01\x00", 4));
  ExpectProblem(paths_.ca, "is not PEM");
  WriteTestFile(paths_.ca, std::string((size_t{1} << 20) + 1, 'a'));
  ExpectProblem(paths_.ca, "more than the 1048576 allowed");
  std::filesystem::remove(paths_.ca);
  ExpectProblem(paths_.ca, "No such file");
  ASSERT_EQ(mkfifo(paths_.ca.c_str(), 0600), 0);
  ExpectProblem(paths_.ca, "is not a plain file");
}

TEST_F(TlsMaterialTest, AKeyWithAPassphraseIsRefusedAndNobodyIsAskedForIt) {
  const OpenSslOwned<BIO> file(BIO_new_file(paths_.key.c_str(), "w"));
  PEM_write_bio_PrivateKey(file.get(), ParsePrivateKey(texts_.key)->get(), EVP_aes_128_cbc(),
                           reinterpret_cast<const unsigned char*>("secret"), 6, nullptr, nullptr);
  BIO_flush(file.get());
  ExpectProblem(paths_.key, "is protected by a passphrase");
}

TEST_F(TlsMaterialTest, AKeyInPlaceOfItsFileIsNotShown) {
  paths_.key = texts_.key;
  EXPECT_EQ(Problem(), "expected a file name, but got the key or certificate itself");
}

TEST_F(TlsMaterialTest, HalfOfWhatIsNeededIsNotTakenForPlaintext) {
  paths_.key.clear();
  EXPECT_THAT(Problem(), testing::HasSubstr("go together"));
  paths_.ca.clear();
  EXPECT_THAT(Problem(), testing::HasSubstr("trusted CAs, but none was given"));
}

TEST_F(TlsMaterialTest, AClientsOwnExpiryIsToldBeforeItConnects) {
  paths_ = authority_.User("anna", ValidFor(-std::chrono::minutes(1)));
  ExpectProblem(paths_.cert, "certificate \"anna\" expired at");
}

}  // namespace
}  // namespace quorate
