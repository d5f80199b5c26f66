#include "actors/tree/core/policy/records.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <troupe/base/delegation.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::tree {
namespace {

std::optional<wall_time> parse_record_time(std::string_view text) {
  const auto ms = parse_number<std::int64_t>(text);
  return ms ? std::optional{wall_time{*ms}} : std::nullopt;
}

}  // namespace

std::string_view take_field(std::string_view& rest, char separator) {
  const auto field = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), field.size() + 1));
  return field;
}

std::string to_record(access_mode mode) { return formatted("mode {}\n", to_string(mode)); }

std::string to_record(const access_user& user) {
  std::string text;
  for (const auto& [scheme, id] : user.identities)
    text.append("identity ").append(scheme).append(":").append(id).append("\n");
  for (const auto& role : user.roles)
    text.append("role ").append(role).append("\n");
  for (const auto& token : user.tokens) {
    text.append(is_retired(token) ? "retired " : "token ").append(token.hash);
    text.append(" ").append(std::to_string(token.created.ms));
    text.append(" ").append(std::to_string(token.expires.ms)).append("\n");
  }
  return text;
}

std::string to_record(const access_role& role) {
  std::string text;
  for (const auto& [path, permissions] : role.grants) {
    text.append("grant ").append(grant_permissions_text(permissions));
    text.append(" ").append(path).append("\n");
  }
  return text;
}

access_mode parse_mode_record(std::string_view text) {
  for (const auto mode : {access_mode::off, access_mode::audit_only})
    if (text.starts_with(to_record(mode))) return mode;
  return access_mode::on;
}

access_user parse_user_record(std::string_view text) {
  access_user user;
  for (auto line : split(text, "\n")) {
    const auto keyword = take_field(line);
    if (keyword == "role") {
      user.roles.emplace_back(line);
    } else if (keyword == "identity") {
      const auto scheme = take_field(line, ':');
      if (scheme != token_scheme && scheme != user_scheme && scheme != delegate_scheme)
        user.identities.push_back({std::string{scheme}, std::string{line}});
    } else if (keyword == "token" || keyword == "retired") {
      const auto hash = take_field(line);
      const auto created = parse_record_time(take_field(line));
      const auto expires = parse_record_time(line);
      const bool is_valid = keyword == "token" ? is_token_hash(hash) : hash == token_id(hash);
      if (is_valid && created && expires)
        user.tokens.push_back({std::string{hash}, *created, *expires});
    }
  }
  return user;
}

access_role parse_role_record(std::string_view text) {
  access_role role;
  for (auto line : split(text, "\n")) {
    if (take_field(line) != "grant") continue;
    const auto permissions = parse_grant_permissions(take_field(line));
    if (permissions && is_valid_path(line))
      role.grants.push_back({std::string{line}, *permissions});
  }
  sort_grants(role);
  return role;
}

bool is_token_hash(std::string_view text) {
  constexpr std::size_t digits = 64;
  return text.size() == digits && is_lower_hex(text);
}

void sort_grants(access_role& role) {
  auto& grants = role.grants;
  std::ranges::stable_sort(grants, {}, [](const access_grant& grant) {
    return std::pair{grant.stem(), grant.path.size()};
  });
  const auto same_path = [](const auto& a, const auto& b) { return a.path == b.path; };
  grants.erase(std::unique(grants.begin(), grants.end(), same_path), grants.end());
}

}  // namespace troupe::tree
