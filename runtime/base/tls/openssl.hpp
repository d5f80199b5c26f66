/// Owners for OpenSSL's objects, and the helpers that the TLS sources share.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <troupe/base/tls.hpp>

namespace troupe::tls {

template <auto Free>
struct deleter {
  template <class T>
  void operator()(T* object) const noexcept {
    Free(object);
  }
};
template <class T, auto Free>
using owner = std::unique_ptr<T, deleter<Free>>;

struct peer_chain {
  std::vector<owner<X509, X509_free>> certificates;
};

struct context::state {
  owner<SSL_CTX, SSL_CTX_free> ssl;
  identity_source identity = identity_source::subject;
  std::string certificate_file;
  std::string first_to_expire;  ///< Names the file to which `expiry` belongs.
  std::optional<wall_time> expiry;
  std::vector<owner<X509_CRL, X509_CRL_free>> revocation_lists;
  certificate_set revoked_ids = std::make_shared<const std::set<std::string>>();
};

/// Returns the ids of the certificates that the lists name.
certificate_set revoked_ids_of(const std::vector<owner<X509_CRL, X509_CRL_free>>& lists);

/// Returns the reason of this thread's oldest OpenSSL error, and clears all of them.
std::string take_openssl_error();

/// Formats a name as Java's X500Principal.getName() does, which is a variant of RFC 2253.
std::string java_name(const X509_NAME* name);

/// Formats the first SAN of a type as a name with one attribute. Empty if there is none.
std::string alternative_name(const X509* certificate, identity_source type);

/// Whether the certificate is valid for a DNS name or an IP address.
bool is_valid_for_host(X509* certificate, const std::string& host);

}  // namespace troupe::tls
