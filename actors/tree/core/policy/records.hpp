/// The znodes that store the access policy (docs/internals/formats.md).
#pragma once

#include <string>
#include <string_view>

#include <troupe/base/access_policy.hpp>

namespace troupe::tree {

inline constexpr std::string_view users_path = "/zookeeper/access/users";
inline constexpr std::string_view roles_path = "/zookeeper/access/roles";

std::string to_record(access_mode mode);
std::string to_record(const access_user& user);
std::string to_record(const access_role& role);

// No text makes these fail. A line that they do not understand gives no access.

/// Returns `on` for an unknown mode.
access_mode parse_mode_record(std::string_view text);
access_user parse_user_record(std::string_view text);
access_role parse_role_record(std::string_view text);

/// Removes the text up to `separator`, and the separator, from `rest`. Returns that text.
std::string_view take_field(std::string_view& rest, char separator = ' ');
/// Whether `text` has the form that `token_hash` returns.
bool is_token_hash(std::string_view text);
/// Restores the order that `access_role` requires, and keeps the first grant of each path.
void sort_grants(access_role& role);

}  // namespace troupe::tree
