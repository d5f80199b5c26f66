/// A certificate authority for tests.
#pragma once

#include <cstdint>
#include <string>

#include <catch2/catch.hpp>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "runtime/base/tls/decode.hpp"

namespace troupe::tls_test {

/// When the simulator's wall clock starts.
inline constexpr wall_time start_time{1'700'000'000'000};
inline constexpr std::int64_t day_s = 86'400;

constexpr wall_time days_later(std::int64_t days) { return {start_time.ms + days * day_s * 1000}; }

struct credential {
  std::string certificate, key;  ///< PEM.
  long serial = 0;
};

/// Ed25519 signatures have a fixed size, so a simulation with the same seed sends the same sizes.
class authority {
public:
  explicit authority(const std::string& name, const authority* parent = nullptr,
                     std::int64_t days = 3650)
      : last_serial_(parent ? 1000 : 0) {
    certificate_ = unsigned_certificate(name, key_.get(), days);
    add_extension(certificate_.get(), NID_basic_constraints, "critical,CA:TRUE");
    (parent ? parent : this)->sign(certificate_.get());
  }

  [[nodiscard]] std::string pem() const {
    return to_pem([&](BIO* to) { return PEM_write_bio_X509(to, certificate_.get()); });
  }

  /// `hosts` is a subjectAltName, such as "DNS:a,IP:::1".
  credential issue(const std::string& name, const std::string& hosts = "", std::int64_t days = 30) {
    const auto key = new_key();
    const auto made = unsigned_certificate(name, key.get(), days);
    if (!hosts.empty()) add_extension(made.get(), NID_subject_alt_name, hosts);
    sign(made.get());
    return {to_pem([&](BIO* to) { return PEM_write_bio_X509(to, made.get()); }),
            to_pem([&](BIO* to) {
              return PEM_write_bio_PrivateKey(to, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
            }),
            last_serial_};
  }

  /// A list that revokes one certificate and lasts for 20 days.
  [[nodiscard]] std::string crl(long serial) const {
    const tls::crl_ptr list{X509_CRL_new()};
    X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(certificate_.get()));
    X509_CRL_set1_lastUpdate(list.get(), asn1_time(-1).get());
    X509_CRL_set1_nextUpdate(list.get(), asn1_time(20).get());
    auto* const entry = X509_REVOKED_new();
    const tls::owner<ASN1_INTEGER, ASN1_INTEGER_free> number{ASN1_INTEGER_new()};
    ASN1_INTEGER_set(number.get(), serial);
    X509_REVOKED_set_serialNumber(entry, number.get());
    X509_REVOKED_set_revocationDate(entry, asn1_time(-1).get());
    X509_CRL_add0_revoked(list.get(), entry);
    REQUIRE(X509_CRL_sign(list.get(), key_.get(), nullptr) > 0);
    return to_pem([&](BIO* to) { return PEM_write_bio_X509_CRL(to, list.get()); });
  }

private:
  static tls::key_ptr new_key() {
    return tls::key_ptr{EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519")};
  }

  static tls::owner<ASN1_TIME, ASN1_TIME_free> asn1_time(std::int64_t days) {
    return tls::owner<ASN1_TIME, ASN1_TIME_free>{
        ASN1_TIME_set(nullptr, days_later(days).ms / 1000)};
  }

  template <class Writer>
  static std::string to_pem(Writer write) {
    const tls::owner<BIO, BIO_free> bio{BIO_new(BIO_s_mem())};
    REQUIRE(write(bio.get()) == 1);
    std::string text(BIO_ctrl_pending(bio.get()), '\0');
    BIO_read(bio.get(), text.data(), static_cast<int>(text.size()));
    return text;
  }

  static void add_extension(X509* to, int nid, const std::string& value) {
    const tls::owner<X509_EXTENSION, X509_EXTENSION_free> extension{
        X509V3_EXT_conf_nid(nullptr, nullptr, nid, value.c_str())};
    REQUIRE(X509_add_ext(to, extension.get(), -1) == 1);
  }

  tls::certificate_ptr unsigned_certificate(const std::string& name, EVP_PKEY* key,
                                            std::int64_t days) {
    tls::certificate_ptr made{X509_new()};
    X509_set_version(made.get(), X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(made.get()), ++last_serial_);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(made.get()), "CN", MBSTRING_UTF8,
                               reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
    X509_set1_notBefore(made.get(), asn1_time(-1).get());
    X509_set1_notAfter(made.get(), asn1_time(days).get());
    X509_set_pubkey(made.get(), key);
    return made;
  }

  void sign(X509* certificate) const {
    X509_set_issuer_name(certificate, X509_get_subject_name(certificate_.get()));
    REQUIRE(X509_sign(certificate, key_.get(), nullptr) > 0);
  }

  long last_serial_;  ///< An intermediate authority's own certificate has the number 1001.
  tls::key_ptr key_ = new_key();
  tls::certificate_ptr certificate_;
};

/// The files of one end. An empty argument leaves its file out.
inline tls::files files_of(const credential& own, const std::string& ca,
                           const std::string& crl = "") {
  const auto name = [](const std::string& contents, const char* file) {
    return contents.empty() ? "" : file;
  };
  return {{name(own.certificate, "own.pem"), name(own.key, "own.key"), "", name(ca, "ca.pem"),
           name(crl, "crl.pem")},
          {own.certificate, own.key, "", ca, crl}};
}

inline tls::shared_context context_of(const tls::files& files) {
  auto loaded = tls::context::load(files, start_time);
  if (!loaded) FAIL(loaded.error().message);
  return *loaded;
}

}  // namespace troupe::tls_test
