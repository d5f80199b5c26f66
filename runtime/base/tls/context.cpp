#include <algorithm>
#include <ctime>
#include <span>
#include <utility>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <troupe/base/text.hpp>
#include <troupe/base/tls_probe.hpp>

#include "runtime/base/internal/c_locale.hpp"
#include "runtime/base/internal/revocation_gaps.hpp"
#include "runtime/base/tls/cipher_suites.hpp"
#include "runtime/base/tls/decode.hpp"

namespace troupe::tls {
namespace {

wall_time to_wall_time(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return {};
  return {static_cast<std::int64_t>(::timegm(&parts)) * 1000};
}

std::string format_utc(wall_time time) {
  return internal::format_utc("%Y-%m-%d %H:%M:%S UTC", time.ms / 1000);
}

/// `end` may be null.
std::optional<std::string> validity_error(const ASN1_TIME* start, const ASN1_TIME* end,
                                          wall_time now) {
  if (now < to_wall_time(start))
    return formatted("is not valid before {}; check the clock", format_utc(to_wall_time(start)));
  if (end && now >= to_wall_time(end))
    return formatted("expired at {}; renew it", format_utc(to_wall_time(end)));
  return std::nullopt;
}

std::optional<std::string> validity_error(const X509* certificate, wall_time now) {
  const auto error =
      validity_error(X509_get0_notBefore(certificate), X509_get0_notAfter(certificate), now);
  if (!error) return std::nullopt;
  return formatted("({}) {}", java_name(X509_get_subject_name(certificate)), *error);
}

failure file_failure(const char* kind, const std::string& name, const std::string& problem) {
  ERR_clear_error();
  return {formatted("the {} '{}' {}", kind, name, problem)};
}

class context_loader {
public:
  context_loader(const files& from, wall_time now)
      : names_(from.names), contents_(from.contents), now_(now) {
    if (!names_.password_file.empty()) password_ = decode_password(contents_.password_file);
    state_->ssl.reset(SSL_CTX_new(TLS_method()));
    TROUPE_CHECK(ssl() != nullptr, "OpenSSL must offer TLS");
    state_->identity = names_.identity;
    state_->certificate_file = names_.certificate;
    // The system's OpenSSL configuration may be stricter.
    if (SSL_CTX_get_min_proto_version(ssl()) < TLS1_2_VERSION)
      SSL_CTX_set_min_proto_version(ssl(), TLS1_2_VERSION);
    // For TLS 1.2: only forward secrecy and authenticated encryption, as in TLS 1.3.
    SSL_CTX_set_cipher_list(ssl(), "ECDHE+AESGCM:ECDHE+CHACHA20");
    SSL_CTX_set_options(ssl(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_session_cache_mode(ssl(), SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(ssl(), 0);
    SSL_CTX_set_mode(ssl(), SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  }

  void accept_any_certificate() {
    SSL_CTX_set_cert_verify_callback(ssl(), [](X509_STORE_CTX*, void*) { return 1; }, nullptr);
  }

  result<shared_context> load(bool is_client) && {
    if (auto error = select_cipher_suites()) return *error;
    if (auto error = load_identity()) return *error;
    if (auto* own = SSL_CTX_get0_certificate(ssl());
        own && !is_client && X509_check_purpose(own, X509_PURPOSE_SSL_SERVER, 0) != 1)
      return file_failure("certificate", names_.certificate,
                          "is not for servers; use one whose extended key usage has serverAuth, "
                          "and whose key usage has digitalSignature");
    if (auto error = load_authorities()) return *error;
    if (auto error = load_chain()) return *error;
    if (!is_client) announce_authorities();
    if (auto error = load_crls()) return *error;
    if (is_client && names_.ca.empty()) SSL_CTX_set_default_verify_paths(ssl());
    ERR_clear_error();
    return std::make_shared<const context>(std::move(state_));
  }

  std::vector<std::string> authorities_without_crl() && {
    std::vector<std::string> found;
    if (names_.crl.empty() || load_identity() || load_authorities() || load_crls()) return found;
    for (const auto& authority : authorities_) {
      auto* const ca = authority.get();
      if (validity_error(ca, now_) || has_crl(ca) || has_signed_authority(ca)) continue;
      // Successive CAs often have the same name.
      found.push_back(formatted("{}, valid from {}", java_name(X509_get_subject_name(ca)),
                                format_utc(to_wall_time(X509_get0_notBefore(ca)))));
    }
    ERR_clear_error();
    return found;
  }

private:
  [[nodiscard]] SSL_CTX* ssl() const { return state_->ssl.get(); }

  void expires_at(const ASN1_TIME* end, const char* kind, const std::string& file) {
    if (state_->expiry && *state_->expiry <= to_wall_time(end)) return;
    state_->expiry = to_wall_time(end);
    state_->first_to_expire = formatted("the {} '{}'", kind, file);
  }

  std::optional<failure> select_cipher_suites() {
    if (names_.cipher_suites.empty()) return std::nullopt;
    std::string tls12, tls13;
    for (const auto& name : names_.cipher_suites) {
      const auto found = cipher_suites().find(name);
      if (found == cipher_suites().end())
        return failure{formatted(
            "unknown or weak cipher suite '{}'; use a standard name such as TLS_AES_256_GCM_SHA384",
            name)};
      auto& list = found->second.is_tls13 ? tls13 : tls12;
      list += (list.empty() ? "" : ":") + found->second.openssl_name;
    }
    if (tls13.empty() && SSL_CTX_get_min_proto_version(ssl()) > TLS1_2_VERSION)
      return failure{"the cipher suites are all for TLS 1.2, but the system's OpenSSL "
                     "configuration has MinProtocol=TLSv1.3; add TLS_AES_256_GCM_SHA384"};
    if (tls12.empty()) SSL_CTX_set_min_proto_version(ssl(), TLS1_3_VERSION);
    if (tls13.empty()) SSL_CTX_set_max_proto_version(ssl(), TLS1_2_VERSION);
    SSL_CTX_set_dh_auto(ssl(), 1);  // The DHE suites need parameters.
    if (SSL_CTX_set_ciphersuites(ssl(), tls13.c_str()) != 1 ||
        (!tls12.empty() && SSL_CTX_set_cipher_list(ssl(), tls12.c_str()) != 1))
      return failure{
          formatted("OpenSSL rejects the cipher suites: {}; choose others", take_openssl_error())};
    return std::nullopt;
  }

  std::optional<failure> load_identity() {
    if (names_.certificate.empty()) {
      if (names_.key.empty()) return std::nullopt;
      return file_failure("key", names_.key, "has no certificate; name the certificate file too");
    }
    const auto fail = [&](const std::string& problem) {
      return file_failure("certificate", names_.certificate, problem);
    };
    auto bundle = decode_certificates(contents_.certificate, password_);
    if (!bundle) return fail(bundle.error().message);
    auto* const own = bundle->certificates.front().get();
    if (const auto error = validity_error(own, now_)) return fail(*error);
    expires_at(X509_get0_notAfter(own), "certificate", names_.certificate);
    if (SSL_CTX_use_certificate(ssl(), own) != 1)
      return fail(formatted("is not usable: {}; replace it", take_openssl_error()));
    if (auto error = load_key(*bundle)) return error;
    chain_ = std::move(bundle->certificates);
    return std::nullopt;
  }

  /// The issuer of `subject` among `candidates` that lasts longest, preferring the valid ones.
  [[nodiscard]] X509* issuer_of(X509* subject, std::span<const certificate_ptr> candidates) const {
    const auto rank = [&](const X509* certificate) {
      return std::pair{!validity_error(certificate, now_),
                       to_wall_time(X509_get0_notAfter(certificate))};
    };
    X509* best = nullptr;
    for (const auto& candidate : candidates) {
      if (X509_check_issued(candidate.get(), subject) != X509_V_OK) continue;
      if (best == nullptr || rank(candidate.get()) > rank(best)) best = candidate.get();
    }
    return best;
  }

  /// Only the path from the own certificate to a CA must be valid. Other certificates of the file
  /// are spare, such as an old cross-signed root, and are sent only if they are valid.
  std::optional<failure> load_chain() {
    X509* subject = chain_.empty() ? nullptr : chain_.front().get();
    for (std::size_t depth = 1; depth < chain_.size(); ++depth) {
      const auto* const authority = issuer_of(subject, authorities_);
      if (authority != nullptr && !validity_error(authority, now_)) break;
      subject = issuer_of(subject, chain_);
      if (subject == nullptr) break;
      if (const auto error = validity_error(subject, now_))
        return file_failure("issuer's certificate in", names_.certificate,
                            *error + ", or remove it if the other side trusts that issuer");
      expires_at(X509_get0_notAfter(subject), "issuer's certificate in", names_.certificate);
    }
    for (std::size_t i = 1; i < chain_.size(); ++i) {
      if (validity_error(chain_[i].get(), now_)) continue;
      if (SSL_CTX_add1_chain_cert(ssl(), chain_[i].get()) != 1)
        return file_failure("certificate", names_.certificate,
                            formatted("is not usable: {}; replace it", take_openssl_error()));
    }
    return std::nullopt;
  }

  /// A client with several keys selects one by these names. A list that is too long for Java's
  /// handshake messages is left out, which means any CA.
  void announce_authorities() {
    constexpr int max_list_bytes = 16 * 1024;
    int bytes = 0;
    for (const auto& authority : authorities_)
      bytes += 2 + i2d_X509_NAME(X509_get_subject_name(authority.get()), nullptr);
    if (bytes > max_list_bytes) return;
    for (const auto& authority : authorities_) {
      const int added = SSL_CTX_add_client_CA(ssl(), authority.get());
      TROUPE_CHECK(added == 1, "OpenSSL must be able to copy a CA's name");
    }
  }

  std::optional<failure> load_key(certificate_bundle& bundle) {
    const bool separate = !names_.key.empty();
    const auto& name = separate ? names_.key : names_.certificate;
    if (separate || !bundle.key) {
      auto key = decode_key(separate ? contents_.key : contents_.certificate, password_);
      if (!key && separate) return file_failure("key file", name, key.error().message);
      if (!key && contents_.certificate.find("PRIVATE KEY-----") == std::string::npos)
        return file_failure("certificate", name, "contains no private key; name the key file too");
      if (!key) return file_failure("key in", name, key.error().message);
      bundle.key = std::move(*key);
    }
    if (X509_check_private_key(bundle.certificates.front().get(), bundle.key.get()) != 1)
      return file_failure("key in", name,
                          formatted("does not match the first certificate in '{}'; name the "
                                    "matching key, and put its certificate first",
                                    names_.certificate));
    if (SSL_CTX_use_PrivateKey(ssl(), bundle.key.get()) != 1)
      return file_failure("key in", name,
                          formatted("is not usable: {}; replace it", take_openssl_error()));
    return std::nullopt;
  }

  /// A bundle may hold expired authorities, as long as one is valid.
  std::optional<failure> load_authorities() {
    if (names_.ca.empty()) return std::nullopt;
    auto bundle = decode_certificates(contents_.ca, password_);
    if (!bundle) return file_failure("CA file", names_.ca, bundle.error().message);
    if (std::ranges::none_of(bundle->certificates, [](const auto& one) {
          return X509_check_ca(one.get()) != 0 || X509_self_signed(one.get(), 0) == 1;
        }))
      return file_failure("CA file", names_.ca,
                          "has no CA certificate; name the certificate of the issuer");
    auto* const store = SSL_CTX_get_cert_store(ssl());
    // An intermediate authority in the file is a trust anchor, as in Java.
    X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    const ASN1_TIME* last_expiry = nullptr;
    std::string problem;
    for (const auto& authority : bundle->certificates) {
      if (X509_STORE_add_cert(store, authority.get()) != 1)
        return file_failure("CA file", names_.ca,
                            formatted("is not usable: {}; replace it", take_openssl_error()));
      const auto* const expiry = X509_get0_notAfter(authority.get());
      if (const auto error = validity_error(authority.get(), now_))
        problem = *error;
      else if (!last_expiry || to_wall_time(expiry) > to_wall_time(last_expiry))
        last_expiry = expiry;
    }
    if (!last_expiry) return file_failure("CA certificate", names_.ca, problem);
    expires_at(last_expiry, "CA certificate", names_.ca);
    authorities_ = std::move(bundle->certificates);
    return std::nullopt;
  }

  std::optional<failure> load_crls() {
    if (names_.crl.empty()) return std::nullopt;
    const auto fail = [&](const std::string& problem) {
      return file_failure("CRL file", names_.crl, problem);
    };
    auto lists = decode_crls(contents_.crl);
    if (!lists) return fail(lists.error().message);
    auto* const store = SSL_CTX_get_cert_store(ssl());
    for (const auto& list : *lists) {
      const auto* end = X509_CRL_get0_nextUpdate(list.get());
      if (const auto error = validity_error(X509_CRL_get0_lastUpdate(list.get()), end, now_))
        return fail(*error);
      if (end) expires_at(end, "CRL file", names_.crl);
      if (X509_STORE_add_crl(store, list.get()) != 1)
        return fail(formatted("is not usable: {}; replace it", take_openssl_error()));
    }
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
    state_->revoked_ids = revoked_ids_of(*lists);
    state_->revocation_lists = *std::move(lists);
    return std::nullopt;
  }

  [[nodiscard]] bool has_crl(X509* ca) const {
    return std::ranges::any_of(state_->revocation_lists, [&](const auto& list) {
      return X509_NAME_cmp(X509_CRL_get_issuer(list.get()), X509_get_subject_name(ca)) == 0 &&
             X509_CRL_verify(list.get(), X509_get0_pubkey(ca)) == 1;
    });
  }

  [[nodiscard]] bool has_signed_authority(X509* ca) const {
    const auto is_intermediate = [&](const certificate_ptr& other) {
      return X509_check_ca(other.get()) != 0 && X509_self_signed(other.get(), 1) != 1 &&
             X509_verify(other.get(), X509_get0_pubkey(ca)) == 1;
    };
    return std::ranges::any_of(authorities_, is_intermediate) ||
           std::ranges::any_of(chain_, is_intermediate);
  }

  const settings& names_;
  const settings& contents_;
  wall_time now_;
  optional_password password_;
  std::vector<certificate_ptr> chain_;  ///< The certificate file's; the own one is the first.
  std::vector<certificate_ptr> authorities_;
  std::unique_ptr<context::state> state_ = std::make_unique<context::state>();
};

}  // namespace

std::string take_openssl_error() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason ? reason : "unknown error";
}

context::context(std::unique_ptr<state> loaded) : state_(std::move(loaded)) {}
context::~context() = default;

std::optional<std::string> context::expiry_error(wall_time now) const {
  if (!state_->expiry || now < *state_->expiry) return std::nullopt;
  return formatted("{} expired at {}; renew it", state_->first_to_expire,
                   format_utc(*state_->expiry));
}

std::optional<std::string> context::member_error(const std::string& host, bool as_client) const {
  auto* const own = SSL_CTX_get0_certificate(state_->ssl.get());
  if (own == nullptr) return std::nullopt;
  const auto name = formatted("the certificate '{}' ", state_->certificate_file);
  if (!is_valid_for_host(own, host))
    return formatted("{}is not valid for {}, this member's host in `members`; issue one with that "
                     "subject alternative name",
                     name, host);
  if (as_client && X509_check_purpose(own, X509_PURPOSE_SSL_CLIENT, 0) != 1)
    return formatted(
        "{}is not for clients, but a member also connects to the others; issue one whose extended "
        "key usage has serverAuth and clientAuth, and whose key usage has digitalSignature",
        name);
  return std::nullopt;
}

result<shared_context> context::load(const files& from, wall_time now) {
  return context_loader{from, now}.load(false);
}

result<shared_context> context::load_for_client(const settings& names) {
  const auto read = read_files(names);
  if (!read) return read.error();
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return context_loader{*read, {std::chrono::duration_cast<milliseconds>(now).count()}}.load(true);
}

std::vector<std::string> authorities_without_crl(const files& from, wall_time now) {
  return context_loader{from, now}.authorities_without_crl();
}

result<shared_context> load_probe_context() {
  const files none;
  context_loader loader{none, {}};
  loader.accept_any_certificate();
  return std::move(loader).load(false);
}

bool context::revokes(const peer_chain& chain) const {
  for (const auto& list : state_->revocation_lists) {
    for (const auto& certificate : chain.certificates) {
      X509_REVOKED* entry = nullptr;
      if (X509_CRL_get0_by_cert(list.get(), &entry, certificate.get()) == 1) return true;
    }
  }
  return false;
}

std::optional<wall_time> context::expiry() const noexcept { return state_->expiry; }

}  // namespace troupe::tls
