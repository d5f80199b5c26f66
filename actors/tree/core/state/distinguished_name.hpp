/// The ids of x509 ACL entries: names in the manner of RFC 2253, such as `CN=ann, O=Acme`.
#pragma once

#include <string>
#include <string_view>

namespace troupe::tree {

/// Whether the identity of some certificate can match `id`. That excludes quoted values,
/// hexadecimal escapes, and keywords that Java's X500Principal does not print.
bool is_distinguished_name(std::string_view id);

/// Whether two names differ at most in the case of keywords and in spaces around separators.
bool is_same_name(std::string_view first, std::string_view second);

/// Returns a valid name as a certificate's identity has it: with upper-case keywords, and without
/// spaces around separators.
std::string canonical_name(std::string_view id);

}  // namespace troupe::tree
