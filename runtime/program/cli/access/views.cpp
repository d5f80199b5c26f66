#include "runtime/program/cli/access/views.hpp"

#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/commands/times.hpp>

namespace troupe::cli::access_control {
namespace {

/// Joins a list of strings. An empty list shows as a dash.
std::string list_text(const json& words, const char* separator = ",") {
  if (words.is_string()) return words.get<std::string>();
  const auto text = joined(words.get<std::vector<std::string>>(), separator);
  return text.empty() ? "-" : text;
}

/// A subject of a certificate can contain commas and spaces.
std::string identities_text(const json& user) { return list_text(user.at("identities"), "; "); }

const char* yes_or_no(const json& flag) { return flag.get<bool>() ? "yes" : "no"; }

}  // namespace

std::string users_text(const json& answer) {
  table_rows rows;
  for (const auto& user : answer.at("users")) {
    rows.push_back({user.at("name"), yes_or_no(user.at("admin")), list_text(user.at("roles")),
                    std::to_string(user.at("tokens").size()), identities_text(user)});
  }
  return aligned_table({"name", "admin", "roles", "tokens", "identities"}, rows);
}

std::string roles_text(const json& answer) {
  table_rows rows;
  for (const auto& role : answer.at("roles")) {
    rows.push_back(
        {role.at("name"), std::to_string(role.at("grants").size()), list_text(role.at("users"))});
  }
  return aligned_table({"name", "grants", "users"}, rows);
}

json tokens_in(const json& answer) {
  auto tokens = json::array();
  for (const auto& user : answer.at("users")) {
    for (auto token : user.at("tokens")) {
      token["user"] = user.at("name");
      tokens.push_back(std::move(token));
    }
  }
  return {{"tokens", std::move(tokens)}};
}

std::string tokens_text(const json& answer) {
  table_rows rows;
  for (const auto& token : answer.at("tokens")) {
    const auto& expires = token.at("expires_ms");
    auto expiry = expires.is_null() ? "never" : utc_text(expires.get<std::int64_t>());
    if (token.at("expired").get<bool>()) expiry += " (expired)";
    rows.push_back({token.at("id"), token.at("user"),
                    utc_text(token.at("created_ms").get<std::int64_t>()), expiry});
  }
  return aligned_table({"id", "user", "created", "expires"}, rows);
}

std::string user_text(const json& user) {
  auto text = fields_text({{"name", user.at("name")},
                           {"admin", yes_or_no(user.at("admin"))},
                           {"roles", list_text(user.at("roles"))},
                           {"identities", identities_text(user)}});
  if (!user.at("tokens").empty())
    text += '\n' + tokens_text(tokens_in({{"users", json::array({user})}}));
  return text;
}

std::string role_text(const json& role) {
  table_rows rows;
  for (const auto& grant : role.at("grants"))
    rows.push_back({list_text(grant.at("permissions")), grant.at("path")});
  return fields_text({{"name", role.at("name")}, {"users", list_text(role.at("users"))}}) + '\n' +
         aligned_table({"permissions", "path"}, rows);
}

std::string explanation_text(const json& answer) {
  auto text = std::string{answer.at("allowed").get<bool>() ? "allowed: " : "denied: "} +
              backup::value_text(answer.at("reason")) + '\n';
  if (answer.at("mode") != "on") {
    text += formatted(
        "Access control is {}, so only the ACL applies until you run `troupe auth enable`.\n",
        backup::value_text(answer.at("mode")));
  }
  return text;
}

}  // namespace troupe::cli::access_control
