/// Validates the administrators' changes of the access policy.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/result.hpp>

namespace troupe::tree {

/// docs/reference/limits.md lists these. They bound the copy of the policy that each change makes,
/// and keep the answer to a query at about 10 MB.
namespace access_limits {
inline constexpr std::size_t users = 5'000, roles = 5'000;
inline constexpr std::size_t grants = 20'000, grants_per_role = 1'000;
inline constexpr std::size_t logins = 20'000;  ///< Identities and tokens of all users together.
inline constexpr std::size_t identities_per_user = 32, tokens_per_user = 32, roles_per_user = 32;
inline constexpr std::size_t retired_tokens_per_user = 1'000;
inline constexpr std::size_t path_bytes = 512, identity_bytes = 512;
}  // namespace access_limits

/// The new data of one znode of the policy; nothing deletes the znode.
struct record_change {
  std::string path;
  std::optional<std::string> data;
};

/// Returns the change that `op`, which is no query, makes, or the refusal. Every operation changes
/// one record, whose new data may equal the old.
result<record_change, write_result> plan_change(const access_policy& policy, const access_op& op,
                                                const identities& caller, wall_time now);
/// Counts the tokens that are not retired.
std::size_t count_tokens(const access_user& user);

/// Returns the identity as a gateway gives it to a connection, or the refusal.
result<identity, write_result> checked_identity(const identity& given);
/// Returns the refusal if no role can have this grant.
std::optional<write_result> check_grant(const std::string& path, std::int32_t permissions);
/// The refusal for a name that fails `is_user_name`. `kind` is a noun such as "user".
write_result invalid_name(const std::string& kind);
write_result over_limit(std::size_t limit, const std::string& things);

/// These count what `access_limits::logins` and `access_limits::grants` bound.
std::size_t count_logins(const access_policy& policy);
std::size_t count_grants(const access_policy& policy);

/// Whether the operation only takes access away, or ends access control.
bool is_withdrawal(const access_op& op) noexcept;

/// The refusal for a user or role that does not exist. `kind` is "user" or "role".
write_result unknown_name(std::string_view kind, const std::string& name);

/// A connection that has logged in with all of the user's identities and valid tokens.
identities all_logins(const access_policy& policy, const std::string& name,
                      const access_user& user);

/// Returns `SCHEME:ID`, with `x` in place of a digest's hash.
std::string masked_text(const identity& subject);

}  // namespace troupe::tree
