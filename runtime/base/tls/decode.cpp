#include "runtime/base/tls/decode.hpp"

#include <algorithm>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>

#include <troupe/base/text.hpp>

namespace troupe::tls {
namespace {

using bio_ptr = owner<BIO, BIO_free>;

bio_ptr bio_over(std::string_view bytes) {
  bio_ptr bio{BIO_new_mem_buf(bytes.empty() ? "" : bytes.data(), static_cast<int>(bytes.size()))};
  TROUPE_CHECK(bio != nullptr, "OpenSSL must allocate a BIO");
  return bio;
}

bool is_pem(std::string_view bytes) { return bytes.find("-----BEGIN ") != std::string_view::npos; }

/// Whether the last read failed only because no further PEM block follows.
bool at_end_of_pem() { return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE; }

/// OpenSSL's default callback would prompt on the terminal.
int no_password(char*, int, int, void*) { return -1; }

struct password_request {
  const optional_password& password;
  bool made = false;
};

int supply_password(char* to, int capacity, int, void* argument) {
  auto& request = *static_cast<password_request*>(argument);
  request.made = true;
  if (!request.password || request.password->size() > static_cast<std::size_t>(capacity)) return -1;
  std::copy(request.password->begin(), request.password->end(), to);
  return static_cast<int>(request.password->size());
}

failure password_failure(const optional_password& password) {
  return {password
              ? "cannot be decrypted with the given password; correct the password, or encrypt "
                "this file with it"
              : "is encrypted; name a password file, or use an unencrypted copy"};
}

result<certificate_bundle> decode_pkcs12(std::string_view bytes,
                                         const optional_password& password) {
  const owner<PKCS12, PKCS12_free> store{d2i_PKCS12_bio(bio_over(bytes).get(), nullptr)};
  if (!store) return failure{"is neither PEM nor PKCS#12; convert it with openssl or keytool"};
  EVP_PKEY* key = nullptr;
  X509* own = nullptr;
  STACK_OF(X509)* others = nullptr;
  if (PKCS12_parse(store.get(), password ? password->c_str() : "", &key, &own, &others) != 1) {
    if (ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE)
      return password_failure(password);
    return failure{formatted("cannot be decoded ({}); export it again with AES encryption",
                             take_openssl_error())};
  }
  certificate_bundle bundle{{}, key_ptr{key}};
  if (own) bundle.certificates.emplace_back(own);
  while (auto* other = sk_X509_shift(others))
    bundle.certificates.emplace_back(other);
  sk_X509_free(others);
  if (bundle.certificates.empty())
    return failure{"contains no certificate; name a file that has one"};
  return bundle;
}

}  // namespace

std::string decode_password(std::string_view bytes) {
  bytes = without_byte_order_mark(bytes);
  return std::string{bytes.substr(0, bytes.find_first_of("\r\n"))};
}

result<certificate_bundle> decode_certificates(std::string_view bytes,
                                               const optional_password& password) {
  ERR_clear_error();
  if (bytes.empty()) return failure{"is empty; name a file that has a certificate"};
  if (!is_pem(bytes)) return decode_pkcs12(bytes, password);
  const auto bio = bio_over(bytes);
  certificate_bundle bundle;
  while (auto* next = PEM_read_bio_X509_AUX(bio.get(), nullptr, no_password, nullptr))
    bundle.certificates.emplace_back(next);
  if (!at_end_of_pem())
    return failure{
        formatted("is truncated or corrupt ({}); replace the file", take_openssl_error())};
  if (bundle.certificates.empty())
    return failure{"contains no certificate; name a file that has one"};
  return bundle;
}

result<key_ptr> decode_key(std::string_view bytes, const optional_password& password) {
  password_request request{password};
  key_ptr key{PEM_read_bio_PrivateKey(bio_over(bytes).get(), nullptr, supply_password, &request)};
  if (key) return key;
  if (request.made) return password_failure(password);
  return failure{"cannot be read as a private key in PEM format; name a file that has one"};
}

result<std::vector<crl_ptr>> decode_crls(std::string_view bytes) {
  ERR_clear_error();
  const auto bio = bio_over(bytes);
  std::vector<crl_ptr> lists;
  if (is_pem(bytes)) {
    while (auto* next = PEM_read_bio_X509_CRL(bio.get(), nullptr, no_password, nullptr))
      lists.emplace_back(next);
    if (!at_end_of_pem())
      return failure{
          formatted("is truncated or corrupt ({}); replace the file", take_openssl_error())};
  } else if (auto* only = d2i_X509_CRL_bio(bio.get(), nullptr)) {
    lists.emplace_back(only);
  }
  if (lists.empty())
    return failure{"contains no revocation list in PEM or DER format; name a file that has one"};
  return lists;
}

}  // namespace troupe::tls
