/// Decodes PEM, DER and PKCS#12 files. A failure continues a sentence that names the file.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/tls/openssl.hpp"

namespace troupe::tls {

using certificate_ptr = owner<X509, X509_free>;
using key_ptr = owner<EVP_PKEY, EVP_PKEY_free>;
using crl_ptr = owner<X509_CRL, X509_CRL_free>;
/// Nothing if there is no password file.
using optional_password = std::optional<std::string>;

struct certificate_bundle {
  std::vector<certificate_ptr> certificates;  ///< Never empty.
  key_ptr key;                                ///< Set only for a PKCS#12 file with a key.
};

/// The first line, without a byte order mark and the line ending.
std::string decode_password(std::string_view bytes);
result<certificate_bundle> decode_certificates(std::string_view bytes,
                                               const optional_password& password);
result<key_ptr> decode_key(std::string_view bytes, const optional_password& password);
result<std::vector<crl_ptr>> decode_crls(std::string_view bytes);

}  // namespace troupe::tls
