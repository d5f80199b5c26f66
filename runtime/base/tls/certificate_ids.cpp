// The ids by which a stored caller's certificate is found in a later revocation list.
#include <span>
#include <string_view>

#include <troupe/base/text.hpp>

#include "runtime/base/tls/openssl.hpp"

namespace troupe::tls {
namespace {

/// The hash is that of the name's canonical form, so a list may encode the name differently. Two
/// issuers with one hash could only make a certificate count as revoked.
std::string issuer_prefix(const X509_NAME* issuer) {
  return std::to_string(X509_NAME_hash_ex(issuer, nullptr, nullptr, nullptr)) + ":";
}

std::string serial_text(const ASN1_INTEGER* serial) {
  const auto size = static_cast<std::size_t>(ASN1_STRING_length(serial));
  return to_hex(as_chars(std::span{ASN1_STRING_get0_data(serial), size}));
}

}  // namespace

certificate_set revoked_ids_of(const std::vector<owner<X509_CRL, X509_CRL_free>>& lists) {
  auto ids = std::make_shared<std::set<std::string>>();
  for (const auto& list : lists) {
    const auto prefix = issuer_prefix(X509_CRL_get_issuer(list.get()));
    const auto* const entries = X509_CRL_get_REVOKED(list.get());
    for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i) {
      const auto* const entry = sk_X509_REVOKED_value(entries, i);
      ids->insert(prefix + serial_text(X509_REVOKED_get0_serialNumber(entry)));
    }
  }
  return ids;
}

const certificate_set& context::revoked_ids() const noexcept { return state_->revoked_ids; }

std::vector<std::string> engine::peer_certificate_ids() const {
  std::vector<std::string> ids;
  if (const auto chain = verified_chain().lock()) {
    for (const auto& certificate : chain->certificates)
      ids.push_back(issuer_prefix(X509_get_issuer_name(certificate.get())) +
                    serial_text(X509_get0_serialNumber(certificate.get())));
  }
  return ids;
}

}  // namespace troupe::tls
