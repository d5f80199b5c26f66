// The texts of tokens, permissions and modes.
#include <algorithm>
#include <array>

#include <openssl/evp.h>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "runtime/base/internal/sha256.hpp"

namespace troupe {
namespace {

constexpr std::string_view token_prefix = "troupe_";

struct permission_word {
  std::string_view word;
  std::int32_t bits;
};
constexpr std::array<permission_word, 3> permission_words{
    {{"read", grant_read}, {"write", grant_write}, {"admin", grant_admin}}};

}  // namespace

std::optional<std::int32_t> parse_grant_permissions(std::string_view text) {
  std::int32_t permissions = 0;
  while (true) {
    const auto comma = text.find(',');
    const auto* const known =
        std::ranges::find(permission_words, text.substr(0, comma), &permission_word::word);
    if (known == permission_words.end()) return std::nullopt;
    permissions |= known->bits;
    if (comma == std::string_view::npos) return permissions;
    text.remove_prefix(comma + 1);
  }
}

std::string grant_permissions_text(std::int32_t permissions) {
  std::vector<std::string_view> words;
  for (const auto& [word, bits] : permission_words)
    if ((permissions & bits) != 0) words.push_back(word);
  return joined(words, ",");
}

std::string_view to_string(access_mode mode) noexcept {
  if (mode == access_mode::off) return "off";
  return mode == access_mode::audit_only ? "audit-only" : "on";
}

std::string make_token(std::string_view entropy) {
  TROUPE_CHECK(entropy.size() == token_entropy_bytes, "a token needs all of its random bytes");
  return std::string{token_prefix} + to_hex(entropy);
}

bool is_token(std::string_view text) noexcept {
  return text.size() == token_prefix.size() + 2 * token_entropy_bytes &&
         text.starts_with(token_prefix) && is_lower_hex(text.substr(token_prefix.size()));
}

std::string_view find_token(std::string_view text) noexcept {
  for (auto at = text.find(token_prefix); at != text.npos; at = text.find(token_prefix, at + 1)) {
    const auto found = text.substr(at, token_prefix.size() + 2 * token_entropy_bytes);
    if (is_token(found)) return found;
  }
  return {};
}

internal::sha256_digest internal::sha256(std::string_view text) {
  // `SHA256` and `EVP_sha256` look the algorithm up for each hash, which doubles its cost.
  static const EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  sha256_digest digest{};
  const int hashed =
      EVP_Digest(text.data(), text.size(), digest.data(), nullptr, algorithm, nullptr);
  TROUPE_CHECK(hashed == 1, "OpenSSL must offer SHA-256");
  return digest;
}

std::string token_hash(std::string_view token) { return to_hex(as_chars(internal::sha256(token))); }

}  // namespace troupe
