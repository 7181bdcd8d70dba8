#include "common/tls/issuer.h"

#include <fmt/format.h>
#include <strings.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "common/address.h"
#include "common/random.h"
#include "common/status_macros.h"
#include "common/tls/openssl.h"
#include "common/tls/tls_settings.h"
#include "common/tls/user_names.h"

namespace quorate {
namespace {

constexpr int kSerialBits = 127;
constexpr size_t kHostBytesMax = 253;

bool IsHostName(std::string_view text) {
  const auto allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  };
  return !text.empty() && text.size() <= kHostBytesMax &&
         std::isalnum(static_cast<unsigned char>(text.front())) != 0 &&
         std::all_of(text.begin(), text.end(), allowed);
}

// Formats a host in OpenSSL's configuration syntax, where a comma would start another entry.
absl::StatusOr<std::string> AlternativeName(const std::string& host) {
  if (IsNumericHost(host)) {
    return "IP:" + host;
  }
  if (IsHostName(host.starts_with("*.") ? host.substr(2) : host)) {
    return "DNS:" + host;
  }
  return absl::InvalidArgumentError(fmt::format(
      "'{}' is neither a host name nor an address; write it without port and brackets", host));
}

bool SetSerial(X509* x509) {
  const OpenSslOwned<BIGNUM> serial(BN_new());
  return BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(x509)) != nullptr;
}

bool SetValidity(X509* x509, Validity validity) {
  const auto set = [](ASN1_TIME* field, WallSeconds time) {
    return ASN1_TIME_set(field, time.time_since_epoch().count()) != nullptr;
  };
  return set(X509_getm_notBefore(x509), validity.from) &&
         set(X509_getm_notAfter(x509), validity.until);
}

bool AddExtension(X509* x509, X509* signer, int kind, const std::string& value) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, signer, x509, nullptr, nullptr, 0);
  const OpenSslOwned<X509_EXTENSION> extension(
      X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  return extension != nullptr && X509_add_ext(x509, extension.get(), -1) == 1;
}

// Keys on Edwards curves have their own digest, and take no other.
bool SignWith(X509* x509, EVP_PKEY* key) {
  const bool has_digest = EVP_PKEY_is_a(key, "ED25519") == 1 || EVP_PKEY_is_a(key, "ED448") == 1;
  return X509_sign(x509, key, has_digest ? nullptr : EVP_sha256()) > 0;
}

// Empty: it failed.
template <class Write>
std::string Written(const Write& write) {
  const OpenSslOwned<BIO> bio(BIO_new(BIO_s_mem()));
  char* text = nullptr;
  const auto size = write(bio.get()) == 1 ? BIO_get_mem_data(bio.get(), &text) : 0;
  return size > 0 ? std::string(text, static_cast<size_t>(size)) : "";
}

}  // namespace

// A certificate's fields other than its key and validity.
struct Issuer::Subject {
  std::string name;
  std::vector<std::pair<int, std::string>> extensions;
};

Issuer::Issuer(Certificate certificate, PrivateKey key)
    : certificate_(std::move(certificate)), key_(std::move(key)) {}

absl::StatusOr<Issued> Issuer::NewAuthority(Validity validity) {
  return Sign({.name = fmt::format("Quorate authority {:08x}", static_cast<uint32_t>(KernelSeed())),
               .extensions = {{NID_basic_constraints, "critical,CA:TRUE"},
                              {NID_key_usage, "critical,keyCertSign,cRLSign"}}},
              validity, nullptr);
}

absl::StatusOr<Issuer> Issuer::Of(const TlsTexts& texts, const TlsPaths& paths) {
  const auto key = ParsePrivateKey(texts.key);
  const auto certificates = ParseCertificates(texts.ca);
  if (!key.ok() || !certificates.ok()) {
    return key.ok() ? InFile(paths.ca, certificates.status()) : InFile(paths.key, key.status());
  }
  for (const Certificate& each : *certificates) {
    if (each.is_authority() && each.HasKey(*key)) {
      return Issuer(each, *key);
    }
  }
  return absl::InvalidArgumentError(
      fmt::format("{} is not the key of any CA in {}", paths.key, paths.ca));
}

absl::StatusOr<Issued> Issuer::ForNode(const std::vector<std::string>& hosts,
                                       Validity validity) const {
  std::string names = fmt::format("DNS:{}", kNodeName);
  for (const std::string& host : hosts) {
    ASSIGN_OR_RETURN(const auto name, AlternativeName(host));
    names += "," + name;
  }
  return Sign({.name = kNodeName,
               .extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                              {NID_key_usage, "critical,digitalSignature"},
                              {NID_ext_key_usage, "serverAuth,clientAuth"},
                              {NID_subject_alt_name, names}}},
              validity, this);
}

absl::StatusOr<Issued> Issuer::ForUser(const std::string& name, Validity validity) const {
  if (!IsUserName(name)) {
    return absl::InvalidArgumentError(kUserNameRule);
  }
  // Ignores case as host names do, because a common name may be used as a host name.
  if (strcasecmp(name.substr(0, name.find_last_not_of('.') + 1).c_str(), kNodeName) == 0) {
    return absl::InvalidArgumentError(
        fmt::format("\"{}\" is reserved for nodes and cannot be a user name", kNodeName));
  }
  return Sign({.name = name,
               .extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                              {NID_key_usage, "critical,digitalSignature"},
                              {NID_ext_key_usage, "clientAuth"}}},
              validity, this);
}

absl::StatusOr<Issued> Issuer::Sign(const Subject& subject, Validity validity, const Issuer* by) {
  const OpenSslOwned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const Certificate made(X509_new());
  X509* const x509 = made.x509();
  X509* const signer = by == nullptr ? x509 : by->certificate_.x509();
  if (by != nullptr) {
    validity.until = std::min(validity.until, by->certificate_.valid_until());
  }
  const auto* const name = reinterpret_cast<const unsigned char*>(subject.name.c_str());
  bool good =
      key != nullptr && X509_set_version(x509, X509_VERSION_3) == 1 && SetSerial(x509) &&
      SetValidity(x509, validity) && X509_set_pubkey(x509, key.get()) == 1 &&
      X509_NAME_add_entry_by_NID(X509_get_subject_name(x509), NID_commonName, MBSTRING_UTF8, name,
                                 -1, -1, 0) == 1 &&
      X509_set_issuer_name(x509, X509_get_subject_name(signer)) == 1 &&
      AddExtension(x509, signer, NID_subject_key_identifier, "hash") &&
      (by == nullptr || AddExtension(x509, signer, NID_authority_key_identifier, "keyid,issuer"));
  for (const auto& [kind, value] : subject.extensions) {
    good = good && AddExtension(x509, signer, kind, value);
  }
  good = good && SignWith(x509, by == nullptr ? key.get() : by->key_.get());
  Issued issued;
  if (good) {
    issued.cert = Written([&](BIO* bio) { return PEM_write_bio_X509(bio, x509); });
    issued.key = Written([&](BIO* bio) {
      return PEM_write_bio_PrivateKey(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    });
  }
  if (issued.cert.empty() || issued.key.empty()) {
    return absl::InternalError("cannot create the certificate: " + TakeOpenSslError());
  }
  return issued;
}

}  // namespace quorate
