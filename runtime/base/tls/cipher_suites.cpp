#include "runtime/base/tls/cipher_suites.hpp"

#include <troupe/base/check.hpp>

#include "runtime/base/tls/openssl.hpp"

namespace troupe::tls {
namespace {

std::map<std::string, cipher_suite> list_cipher_suites() {
  const owner<SSL_CTX, SSL_CTX_free> ssl{SSL_CTX_new(TLS_method())};
  TROUPE_CHECK(ssl != nullptr, "OpenSSL must offer TLS");
  SSL_CTX_set_cipher_list(ssl.get(), "HIGH:!aNULL:!eNULL:!PSK:!SRP");
  const auto* const offered = SSL_CTX_get_ciphers(ssl.get());
  std::map<std::string, cipher_suite> suites;
  for (int i = 0; i < sk_SSL_CIPHER_num(offered); ++i) {
    const auto* const suite = sk_SSL_CIPHER_value(offered, i);
    // Only the suites of TLS 1.3 leave the key exchange open.
    if (const char* name = SSL_CIPHER_standard_name(suite))
      suites[name] = {SSL_CIPHER_get_name(suite), SSL_CIPHER_get_kx_nid(suite) == NID_kx_any};
  }
  return suites;
}

}  // namespace

const std::map<std::string, cipher_suite>& cipher_suites() {
  static const auto suites = list_cipher_suites();
  return suites;
}

}  // namespace troupe::tls
