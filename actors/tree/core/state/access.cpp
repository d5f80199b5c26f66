#include "actors/tree/core/state/access.hpp"

#include <algorithm>
#include <string_view>
#include <tuple>

#include <absl/container/flat_hash_set.h>

#include <troupe/base/access_policy.hpp>

namespace troupe::tree {
namespace {

/// A list of so few is gone through sooner than it is looked up.
constexpr std::size_t few_entries = 8;

// A comparison with a view is inlined; one with a C string is a call.
using namespace std::string_view_literals;

bool is_world(const identity& who) { return who.scheme == "world"sv && who.id == "anyone"sv; }

std::size_t entry_bytes(const identity& who) noexcept {
  constexpr std::size_t without_texts = 16;
  return without_texts + who.scheme.size() + who.id.size();
}

bool lets_in(const identity& entry, const std::vector<identity>& who) {
  if (is_world(entry)) return true;
  return std::any_of(who.begin(), who.end(), [&](const identity& one) {
    return one.scheme == entry.scheme && matches(entry.scheme, one.id, entry.id);
  });
}

/// Whether `subject` comes from the login `USER:TOKEN`. `user:USER` outlives that token.
bool is_token_digest(const identity& subject, const std::vector<identity>& caller) {
  if (subject.scheme != "digest" ||
      std::ranges::count(caller, token_scheme, &identity::scheme) == 0)
    return false;
  const identity user{std::string{user_scheme}, subject.id.substr(0, subject.id.find(':'))};
  return std::ranges::count(caller, user) > 0;
}

}  // namespace

bool is_allowed(const acl& list, std::int32_t wanted, const identities& who) {
  static const std::vector<identity> nobody;
  if (list.empty()) return true;
  if (is_policy_acl(list)) [[unlikely]]
    return who == policy_writer();
  const auto& ids = who ? *who : nobody;
  for (const auto& one : ids)
    if (one.scheme == "super"sv) return true;
  return std::any_of(list.begin(), list.end(), [&](const acl_entry& entry) {
    return (entry.permissions & wanted) != 0 && lets_in(entry.who, ids);
  });
}

bool known_permissions::allow(const acl& list, std::int32_t wanted, const identities& who) {
  if (list.size() <= few_entries) return is_allowed(list, wanted, who);
  auto& known = known_[&list];
  if (known.to != who) known = {who};
  for (auto open = wanted & permission_all & ~known.asked; open != 0; open &= open - 1)
    if (const auto one = open & -open; is_allowed(list, one, who)) known.allowed |= one;
  known.asked |= wanted;
  return (known.allowed & wanted) != 0;
}

bool meets(root_requirement required, const acl& root, const identities& caller) {
  if (required == root_requirement::none) return true;
  for (std::int32_t bit = 1; bit < permission_all; bit <<= 1)
    if (!is_allowed(root, bit, caller)) return false;
  const bool is_open = (allowed_to_anyone(root) & permission_all) == permission_all;
  return required == root_requirement::all || !is_open;
}

const identities& server_itself() {
  static const identities itself =
      std::make_shared<const std::vector<identity>>(std::vector<identity>{{"super", ""}});
  return itself;
}

const identities& policy_writer() {
  static const identities writer = std::make_shared<const std::vector<identity>>(*server_itself());
  return writer;
}

const acl& policy_acl() {
  static const acl list{{0, {"troupe", "access"}}};
  return list;
}

std::int32_t allowed_to_anyone(const acl& list) {
  if (list.empty()) return ~0;
  std::int32_t granted = 0;
  for (const auto& entry : list)
    if (is_world(entry.who)) granted |= entry.permissions;
  return granted;
}

std::optional<acl> fix_up(acl list, const identities& who, const scheme_set& allowed) {
  // Nearly every list is this one.
  if (list.size() == 1 && is_world(list.front().who)) return list;
  if (list.size() > most_acl_entries) return std::nullopt;
  acl fixed;
  absl::flat_hash_set<std::tuple<std::int32_t, std::string_view, std::string_view>> seen;
  std::size_t bytes = 0;
  const auto add = [&](std::int32_t permissions, const identity& whose) {
    bytes += entry_bytes(whose);
    fixed.push_back({permissions, whose});
  };
  for (const auto& [permissions, whose] : list) {
    if (list.size() > 1 && !seen.emplace(permissions, whose.scheme, whose.id).second) continue;
    const auto before = fixed.size();
    if (whose.scheme == "auth") {
      if (who)
        for (const auto& one : *who)
          if (is_authenticated(one.scheme) && !is_token_digest(one, *who)) add(permissions, one);
    } else if (!find_token(whose.id).empty()) {
      return std::nullopt;  // Every reader of the ACL would learn the token.
    } else if (is_world(whose) || is_valid_id(allowed, whose.scheme, whose.id)) {
      add(permissions, whose);
    }
    if (fixed.size() == before || fixed.size() > most_acl_entries || bytes > most_acl_bytes)
      return std::nullopt;
  }
  if (fixed.empty()) return std::nullopt;
  return fixed;
}

std::size_t bytes_of(const acl& list) noexcept {
  std::size_t bytes = 0;
  for (const auto& one : list)
    bytes += entry_bytes(one.who);
  return bytes;
}

acl masked(const acl& list) {
  acl shown = list;
  for (auto& entry : shown)
    if (entry.who.scheme == "digest")
      entry.who.id = entry.who.id.substr(0, entry.who.id.find(':')) + ":x";
  return shown;
}

}  // namespace troupe::tree
