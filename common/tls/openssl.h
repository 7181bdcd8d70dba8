// Smart pointers and helpers for OpenSSL's objects.
#ifndef COMMON_TLS_OPENSSL_H_
#define COMMON_TLS_OPENSSL_H_

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <string_view>

namespace quorate {

// Verifies as gRPC does: any trusted CA ends a chain, even an intermediate one.
inline constexpr auto kVerifyFlags = X509_V_FLAG_PARTIAL_CHAIN;

// The deleter of OpenSslOwned.
struct OpenSslFree {
  void operator()(BIGNUM* number) const { BN_free(number); }
  void operator()(BIO* bio) const { BIO_free(bio); }
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(GENERAL_NAMES* names) const { GENERAL_NAMES_free(names); }
  void operator()(X509_EXTENSION* extension) const { X509_EXTENSION_free(extension); }
  void operator()(X509_STORE* store) const { X509_STORE_free(store); }
  void operator()(X509_STORE_CTX* context) const { X509_STORE_CTX_free(context); }
  // Frees the list but not its elements.
  void operator()(STACK_OF(X509) * list) const { sk_X509_free(list); }
};

template <class T>
using OpenSslOwned = std::unique_ptr<T, OpenSslFree>;

// Returns a BIO that reads `text`, which must outlive it.
inline OpenSslOwned<BIO> BioOf(std::string_view text) {
  return OpenSslOwned<BIO>(
      BIO_new_mem_buf(text.empty() ? "" : text.data(), static_cast<int>(text.size())));
}

// Returns why this thread's last OpenSSL call failed, and clears the thread's error queue. A
// leftover error would be mistaken for a failure of the next call, including one by gRPC.
inline std::string TakeOpenSslError() {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return reason == nullptr ? "no reason given" : reason;
}

}  // namespace quorate

#endif  // COMMON_TLS_OPENSSL_H_
