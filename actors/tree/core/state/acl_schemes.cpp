#include "actors/tree/core/state/acl_schemes.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include <arpa/inet.h>

#include <troupe/base/text.hpp>

#include "actors/tree/core/state/distinguished_name.hpp"

namespace troupe::tree {
namespace {

/// An address, 4 or 16 bytes, and how many of its bits count.
struct ip_range {
  std::vector<unsigned char> bytes;
  std::size_t bits = 0;
};

std::optional<std::vector<unsigned char>> parse_address(std::string_view text) {
  const std::string copy{text};
  unsigned char bytes[16];
  if (inet_pton(AF_INET, copy.c_str(), bytes) == 1) return std::vector(bytes, bytes + 4);
  if (inet_pton(AF_INET6, copy.c_str(), bytes) == 1) return std::vector(bytes, bytes + 16);
  return std::nullopt;
}

std::optional<ip_range> parse_range(std::string_view text) {
  if (text.find('\0') != std::string_view::npos) return std::nullopt;
  const auto slash = text.find('/');
  auto address = parse_address(text.substr(0, slash));
  if (!address) return std::nullopt;
  std::size_t bits = address->size() * 8;
  if (slash != std::string_view::npos) {
    const auto given = parse_number<std::size_t>(text.substr(slash + 1));
    if (!given || *given > bits) return std::nullopt;
    bits = *given;
  }
  return ip_range{*std::move(address), bits};
}

bool is_in_range(std::string_view theirs, std::string_view wanted) {
  const auto address = parse_range(theirs);
  const auto range = parse_range(wanted);
  if (!address || !range || address->bytes.size() != range->bytes.size()) return false;
  const auto whole = range->bits / 8, rest = range->bits % 8;
  if (!std::equal(range->bytes.begin(), range->bytes.begin() + static_cast<std::ptrdiff_t>(whole),
                  address->bytes.begin()))
    return false;
  return rest == 0 || ((range->bytes[whole] ^ address->bytes[whole]) >> (8 - rest)) == 0;
}

/// `user:hash`: one colon, where colons at the very end do not count (as in ZooKeeper).
bool is_digest_id(std::string_view id) {
  while (id.ends_with(':'))
    id.remove_suffix(1);
  return std::count(id.begin(), id.end(), ':') == 1;
}

/// A Kerberos principal: `name`, or `name@realm`, or `name/host@realm`.
bool is_principal(std::string_view id) {
  const auto at = id.find('@');
  if (at == std::string_view::npos) return true;
  const auto name = id.substr(0, at), realm = id.substr(at + 1);
  return std::count(name.begin(), name.end(), '/') <= 1 &&
         realm.find_first_of("@/") == std::string_view::npos;
}

}  // namespace

bool is_valid_id(const scheme_set& allowed, std::string_view scheme, std::string_view id) {
  if (scheme == "digest") return allowed.digest && is_digest_id(id);
  if (scheme == "ip") return allowed.ip && parse_range(id).has_value();
  if (scheme == "x509") return allowed.x509 && is_distinguished_name(id);
  if (scheme == "sasl") return allowed.sasl && is_principal(id);
  return scheme == "user" && is_user_name(id);
}

bool is_user_name(std::string_view name) noexcept {
  constexpr std::size_t max_bytes = 64;
  constexpr std::string_view punctuation = "_.@-";
  const auto is_alphanumeric = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  return !name.empty() && name.size() <= max_bytes && is_alphanumeric(name.front()) &&
         std::all_of(name.begin(), name.end(), [&](char c) {
           return is_alphanumeric(c) || punctuation.find(c) != std::string_view::npos;
         });
}

bool is_authenticated(std::string_view scheme) noexcept {
  return scheme == "digest" || scheme == "sasl" || scheme == "x509" || scheme == "user";
}

bool matches(std::string_view scheme, std::string_view theirs, std::string_view wanted) {
  if (scheme == "ip") return is_in_range(theirs, wanted);
  if (scheme == "x509") return theirs == wanted || is_same_name(theirs, wanted);
  if (scheme == "sasl" && theirs == "super") return true;
  return is_authenticated(scheme) && theirs == wanted;
}

}  // namespace troupe::tree
