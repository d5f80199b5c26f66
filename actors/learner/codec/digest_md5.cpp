#include "actors/learner/codec/digest_md5.hpp"

#include <map>

#include <openssl/evp.h>

#include <troupe/base/text.hpp>

namespace troupe::zk_learner {
namespace {

/// Empty if OpenSSL offers no MD5, as in FIPS mode.
std::string md5_of(std::string_view bytes) {
  unsigned char hash[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), hash, &size, EVP_md5(), nullptr) != 1) return {};
  return {reinterpret_cast<const char*>(hash), size};
}

/// The RFC hashes a UTF-8 text in ISO 8859-1 if all its characters are there.
std::string narrowed(const std::string& text) {
  std::string narrow;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const unsigned byte = static_cast<unsigned char>(text[i]);
    if (byte < 0x80)
      narrow += text[i];
    else if ((byte & 0xfeU) == 0xc2 && i + 1 < text.size())
      narrow += static_cast<char>(byte << 6U | (static_cast<unsigned char>(text[++i]) & 0x3fU));
    else
      return text;
  }
  return narrow;
}

std::string quoted_value(const std::string& text) {
  std::string out = "\"";
  for (const char character : text) {
    if (character == '"' || character == '\\') out += '\\';
    out += character;
  }
  return out + '"';
}

/// Parses `name=value,name="value"`. The first value of a name counts.
std::map<std::string, std::string> directives_of(std::string_view text) {
  std::map<std::string, std::string> directives;
  std::string name, value;
  bool has_name = false, is_quoted = false;
  for (std::size_t i = 0; i <= text.size(); ++i) {
    if (i == text.size() || (text[i] == ',' && !is_quoted)) {
      directives.emplace(name, value);
      name.clear();
      value.clear();
      has_name = false;
    } else if (!has_name) {
      has_name = text[i] == '=';
      if (!has_name && text[i] != ' ') name += text[i];
    } else if (text[i] == '"') {
      is_quoted = !is_quoted;
    } else {
      value += text[i] == '\\' && i + 1 < text.size() ? text[++i] : text[i];
    }
  }
  return directives;
}

}  // namespace

result<digest_response> answer_challenge(const digest_login& login, std::string_view challenge) {
  auto directives = directives_of(challenge);
  const auto& realm = directives["realm"];
  const auto& nonce = directives["nonce"];
  if (nonce.empty()) return failure{"the leader's SASL challenge is not one of DIGEST-MD5"};
  const auto secret =
      md5_of(narrowed(login.user) + ":" + narrowed(realm) + ":" + narrowed(login.password));
  if (secret.empty()) return failure{"DIGEST-MD5 needs MD5, which this OpenSSL does not offer"};
  const auto key = to_hex(md5_of(secret + ":" + nonce + ":" + login.client_nonce));
  const auto proof = [&](const std::string& method) {
    return to_hex(md5_of(formatted("{}:{}:00000001:{}:auth:{}", key, nonce, login.client_nonce,
                                   to_hex(md5_of(method + ":" + login.uri)))));
  };
  return digest_response{"charset=utf-8,username=" + quoted_value(login.user) +
                             ",realm=" + quoted_value(realm) + ",nonce=" + quoted_value(nonce) +
                             ",nc=00000001,cnonce=" + quoted_value(login.client_nonce) +
                             ",digest-uri=" + quoted_value(login.uri) +
                             ",response=" + proof("AUTHENTICATE") + ",qop=auth",
                         "rspauth=" + proof("")};
}

}  // namespace troupe::zk_learner
