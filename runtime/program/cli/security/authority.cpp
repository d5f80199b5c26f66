#include "runtime/program/cli/security/authority.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <memory>
#include <stdexcept>
#include <string_view>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <troupe/base/text.hpp>

namespace troupe::cli::security {
namespace {

constexpr int authority_days = 3650;
constexpr int certificate_days = 825;  // Apple's clients reject server certificates beyond this.
constexpr long clock_skew_seconds = 3600;

using certificate_ptr = std::unique_ptr<X509, decltype(&X509_free)>;
using key_ptr = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using bio_ptr = std::unique_ptr<BIO, decltype(&BIO_free)>;

void require_openssl(bool succeeded, const char* step) {
  if (succeeded) return;
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  throw std::runtime_error(
      formatted("OpenSSL cannot {}: {}; check the OpenSSL installation and its configuration", step,
                reason != nullptr ? reason : "unknown error"));
}

bool is_ip_address(const std::string& host) {
  in6_addr address{};
  return ::inet_pton(AF_INET, host.c_str(), &address) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), &address) == 1;
}

certificate_ptr unsigned_certificate(const std::string& name, EVP_PKEY& key, int days) {
  certificate_ptr certificate{X509_new(), X509_free};
  const std::unique_ptr<BIGNUM, decltype(&BN_free)> serial{BN_new(), BN_free};
  auto* const x509 = certificate.get();
  require_openssl(certificate && serial && X509_set_version(x509, X509_VERSION_3) == 1 &&
                      BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
                      BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(x509)) != nullptr &&
                      X509_gmtime_adj(X509_getm_notBefore(x509), -clock_skew_seconds) != nullptr &&
                      X509_time_adj_ex(X509_getm_notAfter(x509), days, -clock_skew_seconds,
                                       nullptr) != nullptr &&
                      X509_NAME_add_entry_by_txt(
                          X509_get_subject_name(x509), "CN", MBSTRING_UTF8,
                          reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0) == 1 &&
                      X509_set_pubkey(x509, &key) == 1,
                  "create a certificate");
  return certificate;
}

void add_extension(X509& certificate, X509& issuer, int id, const std::string& value) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, &issuer, &certificate, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, decltype(&X509_EXTENSION_free)> extension{
      X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str()), X509_EXTENSION_free};
  require_openssl(extension && X509_add_ext(&certificate, extension.get(), -1) == 1,
                  "add an extension to a certificate");
}

void sign(X509& certificate, X509& issuer, EVP_PKEY& issuer_key) {
  require_openssl(X509_set_issuer_name(&certificate, X509_get_subject_name(&issuer)) == 1,
                  "name the issuer of a certificate");
  add_extension(certificate, issuer, NID_subject_key_identifier, "hash");
  add_extension(certificate, issuer, NID_authority_key_identifier, "keyid,issuer");
  require_openssl(X509_sign(&certificate, &issuer_key, EVP_sha256()) > 0, "sign a certificate");
}

template <class Writer>
std::string written_pem(const Writer& write) {
  const bio_ptr memory{BIO_new(BIO_s_mem()), BIO_free};
  require_openssl(memory && write(memory.get()) == 1, "write PEM");
  std::string text(BIO_ctrl_pending(memory.get()), '\0');
  BIO_read(memory.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

std::string to_pem(X509& certificate) {
  return written_pem([&](BIO* out) { return PEM_write_bio_X509(out, &certificate); });
}

bio_ptr reader_of(const std::string& text) {
  bio_ptr memory{BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free};
  require_openssl(memory != nullptr, "read PEM");
  return memory;
}

/// Keeps OpenSSL from asking at the terminal.
int no_password(char*, int, int, void*) { return -1; }

certificate_ptr certificate_in(const std::string& pem) {
  return {PEM_read_bio_X509(reader_of(pem).get(), nullptr, no_password, nullptr), X509_free};
}

key_ptr key_in(const std::string& pem) {
  return {PEM_read_bio_PrivateKey(reader_of(pem).get(), nullptr, no_password, nullptr),
          EVP_PKEY_free};
}

key_ptr subject_key(const std::string& pem) {
  auto key = key_in(pem);
  if (key) return key;
  ERR_clear_error();
  throw std::invalid_argument("the private key is not in PEM format, or has a password; move it "
                              "away to get a new one");
}

const char* authority_problem(X509* certificate, EVP_PKEY* key) {
  if (certificate == nullptr)
    return "the CA's certificate is not in PEM format; use the ca.pem that `troupe init-security` "
           "wrote";
  if (key == nullptr)
    return "the CA's key is not in PEM format, or has a password; use the ca-key.pem that `troupe "
           "init-security` wrote";
  if (X509_check_ca(certificate) == 0)
    return "the certificate is not that of a CA; use the ca.pem that `troupe init-security` wrote";
  if (X509_check_private_key(certificate, key) != 1)
    return "the CA's key does not belong to the first certificate in ca.pem; use the two files of "
           "one CA";
  if (X509_cmp_current_time(X509_get0_notAfter(certificate)) <= 0)
    return "the CA has expired; create a new one with `troupe init-security NEW_DIR`";
  return nullptr;
}

std::string alternative_names(const std::vector<std::string>& hosts) {
  return joined(hosts, ",", [](const std::string& host) {
    if (!is_certificate_host(host))
      throw std::logic_error(formatted(
          "internal error: the invalid host name {} was not rejected earlier; report this as a bug",
          host));
    return (is_ip_address(host) ? "IP:" : "DNS:") + host;
  });
}

}  // namespace

std::string new_private_key() {
  const key_ptr key{EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free};
  require_openssl(key != nullptr, "generate a key");
  return written_pem([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

key_pair new_authority(const std::string& private_key) {
  const auto key = subject_key(private_key);
  // A distinct name lets a trust store hold the old and the new CA during a rotation.
  const auto certificate =
      unsigned_certificate("Troupe CA " + random_hex_key().substr(0, 8), *key, authority_days);
  add_extension(*certificate, *certificate, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  add_extension(*certificate, *certificate, NID_key_usage, "critical,keyCertSign,cRLSign");
  sign(*certificate, *certificate, *key);
  return {to_pem(*certificate), private_key};
}

key_pair issue(const key_pair& authority, const std::string& name,
               const std::vector<std::string>& hosts, const std::string& private_key) {
  const auto issuer = certificate_in(authority.certificate);
  const auto issuer_key = key_in(authority.key);
  if (const char* const problem = authority_problem(issuer.get(), issuer_key.get())) {
    ERR_clear_error();
    throw std::invalid_argument(problem);
  }

  const auto key = subject_key(private_key);
  const auto certificate = unsigned_certificate(name, *key, certificate_days);
  const auto* const issuer_expiry = X509_get0_notAfter(issuer.get());
  if (ASN1_TIME_compare(issuer_expiry, X509_get0_notAfter(certificate.get())) < 0)
    require_openssl(X509_set1_notAfter(certificate.get(), issuer_expiry) == 1,
                    "set a certificate's expiry date");
  add_extension(*certificate, *issuer, NID_basic_constraints, "critical,CA:FALSE");
  add_extension(*certificate, *issuer, NID_key_usage, "critical,digitalSignature");
  add_extension(*certificate, *issuer, NID_ext_key_usage,
                hosts.empty() ? "clientAuth" : "serverAuth,clientAuth");
  if (!hosts.empty())
    add_extension(*certificate, *issuer, NID_subject_alt_name, alternative_names(hosts));
  sign(*certificate, *issuer, *issuer_key);
  return {to_pem(*certificate), private_key};
}

std::string expiry_date(const std::string& certificate) {
  const auto parsed = certificate_in(certificate);
  std::tm time{};
  require_openssl(parsed && ASN1_TIME_to_tm(X509_get0_notAfter(parsed.get()), &time) == 1,
                  "read a certificate's expiry date");
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%F", &time)};
}

bool is_certificate_host(const std::string& host) {
  if (is_ip_address(host)) return true;
  const auto is_name_character = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  const auto name = std::string_view{host}.substr(host.starts_with("*.") ? 2 : 0);
  // A name of only digits and dots is a mistyped address.
  return host.size() <= 253 && std::ranges::all_of(name, is_name_character) &&
         name.find_first_not_of("0123456789.") != std::string_view::npos &&
         !name.starts_with('.') && !name.starts_with('-') && !name.ends_with('.') &&
         name.find("..") == std::string_view::npos;
}

std::string random_hex_key() {
  std::array<unsigned char, 32> bytes{};
  require_openssl(RAND_priv_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1,
                  "generate a secret");
  return to_hex(as_chars(bytes));
}

std::string sha256_hex(const std::string& text) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  require_openssl(
      EVP_Digest(text.data(), text.size(), hash.data(), nullptr, EVP_sha256(), nullptr) == 1,
      "hash a file");
  return to_hex(as_chars(hash));
}

}  // namespace troupe::cli::security
