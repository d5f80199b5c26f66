// OpenSSL's own RFC 2253 format differs from Java's in keywords and escapes. ACLs that were written
// for ZooKeeper hold Java's.
#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include <openssl/objects.h>
#include <openssl/x509v3.h>

#include <troupe/base/text.hpp>

#include "runtime/base/tls/openssl.hpp"

namespace troupe::tls {
namespace {

const char* java_keyword(const ASN1_OBJECT* type) {
  switch (OBJ_obj2nid(type)) {
  case NID_commonName:
    return "CN";
  case NID_countryName:
    return "C";
  case NID_localityName:
    return "L";
  case NID_stateOrProvinceName:
    return "ST";
  case NID_organizationName:
    return "O";
  case NID_organizationalUnitName:
    return "OU";
  case NID_streetAddress:
    return "STREET";
  case NID_domainComponent:
    return "DC";
  case NID_userId:
    return "UID";
  default:
    return nullptr;
  }
}

std::string dotted_oid(const ASN1_OBJECT* type) {
  const auto size = static_cast<std::size_t>(std::max(OBJ_obj2txt(nullptr, 0, type, 1), 0));
  std::string text(size + 1, '\0');
  OBJ_obj2txt(text.data(), static_cast<int>(text.size()), type, 1);
  text.resize(size);
  return text;
}

std::string hex_of_der(const ASN1_STRING* value) {
  unsigned char* der = nullptr;
  const int size = i2d_ASN1_PRINTABLE(value, &der);
  auto text = "#" + to_hex(as_chars(std::span{der, static_cast<std::size_t>(std::max(size, 0))}));
  OPENSSL_free(der);
  return text;
}

std::string escape_attribute(std::string_view value) {
  constexpr std::string_view special = ",=+<>#;\"\\";
  const auto first = value.find_first_not_of(" \r");
  const auto last = value.find_last_not_of(" \r");
  std::string text;
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (value[i] == '\0') {
      text += "\\00";
      continue;
    }
    if (i < first || i > last || special.find(value[i]) != std::string_view::npos) text += '\\';
    text += value[i];
  }
  return text;
}

std::string format_attribute(const X509_NAME_ENTRY* entry) {
  const auto* type = X509_NAME_ENTRY_get_object(entry);
  const auto* value = X509_NAME_ENTRY_get_data(entry);
  const char* keyword = java_keyword(type);
  if (!keyword) return dotted_oid(type) + "=" + hex_of_der(value);
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, value);
  const auto text =
      size < 0
          ? hex_of_der(value)
          : escape_attribute({reinterpret_cast<const char*>(utf8), static_cast<std::size_t>(size)});
  OPENSSL_free(utf8);
  return keyword + ("=" + text);
}

}  // namespace

std::string java_name(const X509_NAME* name) {
  // The relative names appear last to first; the attributes within one keep their order.
  std::string text;
  const int count = X509_NAME_entry_count(name);
  for (int i = 0; i < count;) {
    const int set = X509_NAME_ENTRY_set(X509_NAME_get_entry(name, i));
    std::string relative;
    for (; i < count && X509_NAME_ENTRY_set(X509_NAME_get_entry(name, i)) == set; ++i)
      relative += (relative.empty() ? "" : "+") + format_attribute(X509_NAME_get_entry(name, i));
    text.insert(0, text.empty() ? relative : relative + ",");
  }
  return text;
}

std::string alternative_name(const X509* certificate, identity_source type) {
  if (type == identity_source::subject) return {};
  const auto [wanted, keyword] = type == identity_source::uri   ? std::pair{GEN_URI, "URI="}
                                 : type == identity_source::dns ? std::pair{GEN_DNS, "DNS="}
                                                                : std::pair{GEN_EMAIL, "EMAIL="};
  const owner<GENERAL_NAMES, GENERAL_NAMES_free> names{static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr))};
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const auto* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != wanted) continue;
    const auto* text = reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.ia5));
    const auto size = static_cast<std::size_t>(ASN1_STRING_length(name->d.ia5));
    return keyword + escape_attribute({text, size});
  }
  return {};
}

}  // namespace troupe::tls
