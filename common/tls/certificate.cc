#include "common/tls/certificate.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <map>

#include "common/status_macros.h"
#include "common/tls/openssl.h"
#include "common/tls/tls_settings.h"
#include "common/tls/user_names.h"

namespace quorate {
namespace {

constexpr size_t kTextBytesMax = 253;  // the longest host name
constexpr size_t kAuthoritiesNamedMax = 4;
constexpr size_t kCommonNamesMax = 4;
constexpr size_t kHolderNamesKept = 1024;

// Handshakes refuse keys and signatures below this level, which the system's configuration sets.
int SecurityLevel() {
  static const int kLevel = [] {
    const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context(SSL_CTX_new(TLS_method()),
                                                               SSL_CTX_free);
    return context == nullptr ? 0 : SSL_CTX_get_security_level(context.get());
  }();
  return kLevel;
}

std::string PrintableText(const ASN1_STRING* string) {
  unsigned char* utf8 = nullptr;
  const int length = ASN1_STRING_to_UTF8(&utf8, string);
  const size_t shown = std::min(static_cast<size_t>(std::max(length, 0)), kTextBytesMax);
  std::string text;
  for (size_t i = 0; i < shown; ++i) {
    const unsigned char byte = utf8[i];
    const bool plain = byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\';
    text += plain ? std::string(1, static_cast<char>(byte)) : fmt::format("\\x{:02x}", byte);
  }
  OPENSSL_free(utf8);
  ERR_clear_error();
  return text;
}

WallSeconds SecondsOf(const ASN1_TIME* time) {
  std::tm parts{};
  return WallSeconds(std::chrono::seconds(ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0));
}

// OpenSSL's default callback would prompt at the terminal.
int NoPassphrase(char* /*into*/, int /*size*/, int /*writes*/, void* /*data*/) { return -1; }

Certificate Shared(X509* x509) {
  X509_up_ref(x509);
  return Certificate(x509);
}

absl::Status Distrust(X509_STORE_CTX* context, const Certificates& chain,
                      const Certificates& authorities, WallSeconds now) {
  X509* const current = X509_STORE_CTX_get_current_cert(context);
  const Certificate faulty = current == nullptr ? chain.front() : Shared(current);
  const int error = X509_STORE_CTX_get_error(context);
  switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
      RETURN_IF_ERROR(faulty.CheckTime(now));
      break;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE: {
      std::vector<std::string> names(authorities.size());
      std::transform(authorities.begin(), authorities.end(), names.begin(),
                     [](const Certificate& authority) { return authority.name(); });
      return UntrustedChainError(chain, names);
    }
    case X509_V_ERR_INVALID_PURPOSE:
      return absl::UnauthenticatedError(
          fmt::format("certificate \"{}\" cannot be used: {}; a user's extended key usage needs "
                      "clientAuth, and a node's also serverAuth",
                      faulty.name(), X509_verify_cert_error_string(error)));
    default:
      break;
  }
  return absl::UnauthenticatedError(fmt::format("certificate \"{}\" cannot be used: {}",
                                                faulty.name(),
                                                X509_verify_cert_error_string(error)));
}

}  // namespace

std::string DateText(WallSeconds time) {
  const std::time_t seconds = time.time_since_epoch().count();
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%SZ", &parts)};
}

absl::StatusOr<PrivateKey> ParsePrivateKey(std::string_view pem) {
  EVP_PKEY* const key = PEM_read_bio_PrivateKey(BioOf(pem).get(), nullptr, NoPassphrase, nullptr);
  ERR_clear_error();
  if (key != nullptr) {
    return PrivateKey(key, EVP_PKEY_free);
  }
  return absl::InvalidArgumentError(
      pem.contains("ENCRYPTED")
          ? "is protected by a passphrase; remove it with `openssl pkey -in FILE`"
          : "holds no private key in PEM");
}

absl::StatusOr<Certificates> ParseCertificates(std::string_view pem) {
  const auto bio = BioOf(pem);
  Certificates certificates;
  ERR_clear_error();
  while (X509* const next = PEM_read_bio_X509(bio.get(), nullptr, NoPassphrase, nullptr)) {
    certificates.emplace_back(next);
  }
  const bool at_the_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const std::string error = TakeOpenSslError();
  if (!at_the_end) {
    return absl::InvalidArgumentError(
        fmt::format("is damaged or cut off in certificate {}: {}", certificates.size() + 1, error));
  }
  if (certificates.empty()) {
    return absl::InvalidArgumentError(
        "holds no certificate in PEM, which begins with -----BEGIN CERTIFICATE-----");
  }
  return certificates;
}

std::string CommonNameText(const X509_NAME* name) {
  std::vector<std::string> names;
  for (int index = X509_NAME_get_index_by_NID(name, NID_commonName, -1);
       index >= 0 && names.size() < kCommonNamesMax;
       index = X509_NAME_get_index_by_NID(name, NID_commonName, index)) {
    names.push_back(PrintableText(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, index))));
  }
  return fmt::format("{}", fmt::join(names, ","));
}

std::string HolderName(const X509* certificate) {
  const std::string name = CommonNameText(X509_get_subject_name(certificate));
  return name.empty() ? kNoCommonName : name;
}

std::string HolderNameInPem(std::string_view pem) {
  // Cached, because every call needs the name and parsing takes longer than most calls.
  thread_local std::map<std::string, std::string, std::less<>> known;
  auto found = known.find(pem);
  if (found == known.end()) {
    if (known.size() >= kHolderNamesKept) {
      known.clear();
    }
    const auto chain = ParseCertificates(pem);
    found =
        known.emplace(pem, chain.ok() ? HolderName(chain->front().x509()) : kNoCommonName).first;
  }
  return found->second;
}

Certificate::Certificate(X509* x509) : x509_(x509, X509_free) {}

std::string Certificate::name() const { return CommonNameText(X509_get_subject_name(x509())); }

std::string Certificate::issuer() const { return CommonNameText(X509_get_issuer_name(x509())); }

std::vector<std::string> Certificate::hosts() const {
  const OpenSslOwned<GENERAL_NAMES> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(x509(), NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> found;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const auto* value = static_cast<const ASN1_STRING*>(
        GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type));
    const int bytes = type == GEN_IPADD ? ASN1_STRING_length(value) : 0;
    if (type == GEN_DNS) {
      found.push_back(PrintableText(value));
    } else if (bytes == sizeof(in_addr) || bytes == sizeof(in6_addr)) {
      std::array<char, INET6_ADDRSTRLEN> text{};
      found.emplace_back(inet_ntop(bytes == sizeof(in_addr) ? AF_INET : AF_INET6,
                                   ASN1_STRING_get0_data(value), text.data(), text.size()));
    }
  }
  return found;
}

WallSeconds Certificate::valid_from() const { return SecondsOf(X509_get0_notBefore(x509())); }

WallSeconds Certificate::valid_until() const { return SecondsOf(X509_get0_notAfter(x509())); }

bool Certificate::is_authority() const { return X509_check_ca(x509()) != 0; }

bool Certificate::HasKey(const PrivateKey& key) const {
  const bool has = X509_check_private_key(x509(), key.get()) == 1;
  ERR_clear_error();
  return has;
}

absl::Status Certificate::CheckTime(WallSeconds now) const {
  if (now >= valid_until()) {
    return absl::UnauthenticatedError(
        fmt::format("certificate \"{}\" expired at {}", name(), DateText(valid_until())));
  }
  if (now < valid_from()) {
    return absl::UnauthenticatedError(
        fmt::format("certificate \"{}\" is not valid before {}; is this machine's clock right?",
                    name(), DateText(valid_from())));
  }
  return absl::OkStatus();
}

absl::StatusOr<WallSeconds> VerifyChain(const Certificates& chain, const Certificates& authorities,
                                        TlsSide side, WallSeconds now) {
  const OpenSslOwned<X509_STORE> store(X509_STORE_new());
  for (const Certificate& authority : authorities) {
    X509_STORE_add_cert(store.get(), authority.x509());
  }
  const OpenSslOwned<STACK_OF(X509)> between(sk_X509_new_null());
  for (const Certificate& link : chain) {
    sk_X509_push(between.get(), link.x509());
  }
  const OpenSslOwned<X509_STORE_CTX> context(X509_STORE_CTX_new());
  X509_STORE_CTX_init(context.get(), store.get(), chain.front().x509(), between.get());
  X509_STORE_CTX_set_default(context.get(), side == TlsSide::kServer ? "ssl_server" : "ssl_client");
  X509_STORE_CTX_set_time(context.get(), 0, now.time_since_epoch().count());
  X509_STORE_CTX_set_flags(context.get(), kVerifyFlags);
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context.get()), SecurityLevel());
  const bool trusted = X509_verify_cert(context.get()) == 1;
  ERR_clear_error();
  if (!trusted) {
    return Distrust(context.get(), chain, authorities, now);
  }
  WallSeconds until = WallSeconds::max();
  const STACK_OF(X509)* const way = X509_STORE_CTX_get0_chain(context.get());
  for (int i = 0; i < sk_X509_num(way); ++i) {
    until = std::min(until, SecondsOf(X509_get0_notAfter(sk_X509_value(way, i))));
  }
  return until;
}

absl::Status UntrustedChainError(const Certificates& chain,
                                 const std::vector<std::string>& trusted) {
  const auto named = static_cast<ptrdiff_t>(std::min(trusted.size(), kAuthoritiesNamedMax));
  return absl::UnauthenticatedError(fmt::format(
      "certificate \"{}\" is untrusted: its issuer is \"{}\", but the trusted {} \"{}\"{}",
      chain.front().name(), chain.back().issuer(), trusted.size() == 1 ? "CA is" : "CAs are",
      fmt::join(trusted.begin(), trusted.begin() + named, "\", \""),
      trusted.size() > kAuthoritiesNamedMax ? " and more" : ""));
}

absl::Status CheckNamedNode(const Certificate& certificate) {
  const std::vector<std::string> hosts = certificate.hosts();
  if (certificate.name() == kNodeName && std::ranges::contains(hosts, kNodeName)) {
    return absl::OkStatus();
  }
  return absl::UnauthenticatedError(fmt::format(
      "certificate \"{0}\" is not a node's: those have \"{1}\" as their common name and "
      "among their DNS names, as `kvctl cert node` makes them",
      certificate.name(), kNodeName));
}

}  // namespace quorate
