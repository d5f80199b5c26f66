#include "actors/gateway/http/access/token_table.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <openssl/crypto.h>

#include <troupe/base/login_policy.hpp>
#include <troupe/base/text.hpp>

#include "runtime/base/internal/sha256.hpp"

namespace troupe::http {
namespace {

constexpr std::string_view line_blanks = " \t\r";
constexpr std::string_view hash_prefix = "sha256:";

result<token_table::hash> parse_hash(std::string_view digits) {
  token_table::hash hash{};
  const auto bytes = from_hex(digits);
  if (!bytes || bytes->size() != hash.size())
    return failure{"sha256: must be followed by 64 hexadecimal digits"};
  std::ranges::copy(*bytes, hash.begin());
  // `sha256sum` of an unset shell variable gives this hash.
  if (hash == internal::sha256("") || hash == internal::sha256("\n"))
    return failure{"this is the hash of an empty token"};
  return hash;
}

result<token_table::hash> parse_token(std::string_view word) {
  if (word.starts_with(hash_prefix)) return parse_hash(word.substr(hash_prefix.size()));
  // The characters of RFC 6750, section 2.1.
  constexpr std::string_view allowed =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~+/=";
  if (word.find_first_not_of(allowed) != word.npos)
    return failure{"the line must begin with a token of letters, digits and -._~+/="};
  if (word.size() < token_table::min_token_bytes) {
    return failure{
        formatted("the token is shorter than {} characters", token_table::min_token_bytes)};
  }
  return internal::sha256(word);
}

}  // namespace

result<identity> parse_identity(std::string_view text) {
  const auto colon = std::min(text.find(':'), text.size());
  const auto scheme = text.substr(0, colon);
  const auto id = text.substr(std::min(colon + 1, text.size()));
  if ((scheme != "digest" && scheme != "sasl" && scheme != "x509") || id.empty())
    return failure{"the identity must be sasl:NAME, x509:SUBJECT or digest:USER:HASH"};
  constexpr std::size_t max_id_bytes = 4096;
  if (id.size() > max_id_bytes) return failure{"the identity is longer than 4096 bytes"};
  if (id != trim_blanks(id))
    return failure{"the identity's name must not begin or end with a space"};
  if (scheme == "x509") return parse_super_user(text);
  constexpr std::size_t digest_hash_bytes = 28;
  const auto hash_begin = id.find(':') + 1;
  if (scheme == "digest" &&
      (hash_begin == 0 || id.size() - hash_begin != digest_hash_bytes || !id.ends_with('='))) {
    return failure{"a digest identity is digest:USER:HASH, not the password; HASH is the base64 "
                   "of the SHA-1 of USER:PASSWORD"};
  }
  return identity{std::string{scheme}, std::string{id}};
}

result<token_table> token_table::parse(std::string_view text) {
  if (text.size() >= max_file_bytes) return failure{"the file must be smaller than 64KiB"};
  const auto decoded = decode_text(text);
  if (!decoded)
    return failure{formatted("line {}: {}", decoded.error().line, encoding_error::message)};
  text = *decoded;
  token_table table;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto line_end = std::min(text.find('\n'), text.size());
    const auto line = trim_blanks(text.substr(0, line_end));
    text.remove_prefix(std::min(line_end + 1, text.size()));
    if (line.empty() || line.starts_with('#')) continue;
    const auto at_line = [number](const std::string& message) {
      return failure{formatted("line {}: {}", number, message)};
    };
    const auto word = line.substr(0, line.find_first_of(line_blanks));
    const auto token_hash = parse_token(word);
    if (!token_hash) return at_line(token_hash.error().message);
    auto subject = parse_identity(trim_blanks(line.substr(word.size())));
    if (!subject) return at_line(subject.error().message);
    if (subject->id.find(" #") != std::string::npos)
      return at_line("a comment must have a line of its own");
    if (std::ranges::count(table.entries_, *token_hash, &entry::token_hash) != 0)
      return at_line("an earlier line has the same token, but each token must be unique");
    table.entries_.push_back({*token_hash, *std::move(subject)});
  }
  return table;
}

const token_table::entry* token_table::find(std::string_view token) const {
  const auto presented = internal::sha256(token);
  const entry* found = nullptr;
  for (const auto& each : entries_)
    if (CRYPTO_memcmp(each.token_hash.data(), presented.data(), presented.size()) == 0)
      found = &each;
  return found;
}

bool token_table::contains(const entry& earlier) const {
  return std::ranges::find(entries_, earlier) != entries_.end();
}

}  // namespace troupe::http
