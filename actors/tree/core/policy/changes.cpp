#include "actors/tree/core/policy/changes.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <troupe/base/delegation.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/policy/records.hpp"
#include "actors/tree/core/state/access.hpp"
#include "actors/tree/core/state/distinguished_name.hpp"

namespace troupe::tree {
namespace {

using planned_change = result<record_change, write_result>;

write_result policy_refusal(error_code error, std::string reason) {
  return {error, std::move(reason), {}};
}

write_result invalid_argument(std::string reason) {
  return policy_refusal(error_code::bad_arguments, std::move(reason));
}

/// Returns the identity as a gateway gives it to a connection, unless no connection can have it.
std::optional<identity> login_identity(const identity& given) {
  const auto& [scheme, id] = given;
  if (given == identity{"world", "anyone"}) return given;
  const auto is_control = [](unsigned char byte) { return byte < ' ' || byte == 0x7f; };
  if (!find_token(id).empty()) return std::nullopt;  // Only the hash of a token may be stored.
  if (id.empty() || id.size() > access_limits::identity_bytes || !is_utf8(id) ||
      std::ranges::any_of(id, is_control) || scheme == user_scheme ||
      (scheme == "ip" && id.find('/') != std::string::npos) ||
      !is_valid_id({true, true, true, true}, scheme, id))
    return std::nullopt;
  return identity{scheme, scheme == "x509" ? canonical_name(id) : id};
}

/// Whether a digest's id ends in the Base64 of a SHA-1 or a longer hash, and so in no password.
bool has_digest_hash(std::string_view id) {
  constexpr std::size_t sha1_digits = 28;
  const auto hash = id.substr(id.find(':') + 1);
  const auto digits = hash.substr(0, hash.find_last_not_of('=') + 1);
  const auto is_base64 = [](char digit) {
    return (digit >= 'A' && digit <= 'Z') || (digit >= 'a' && digit <= 'z') ||
           (digit >= '0' && digit <= '9') || digit == '+' || digit == '/';
  };
  return hash.size() >= sha1_digits && hash.size() % 4 == 0 &&
         std::ranges::all_of(digits, is_base64);
}

std::size_t logins_of(const access_user& user) {
  return user.identities.size() + count_tokens(user);
}

/// A retired token can still be revoked, because a leak may be discovered after a rotation.
std::string user_with_token(const access_policy& policy, std::string_view id) {
  const auto owner = policy.owner_of({std::string{token_scheme}, std::string{id}});
  if (!owner.empty()) return std::string{owner};
  for (const auto& [name, user] : policy.users())
    if (token_with_id(*user, id) != nullptr) return name;
  return {};
}

class change_planner {
public:
  change_planner(const access_policy& policy, const access_op& op, wall_time now)
      : policy_(policy), op_(op), now_(now), user_name_(op.user) {}

  planned_change plan_user() {
    using enum access_op::action;
    if (op_.what == revoke_token) {
      user_name_ = user_with_token(policy_, revoked_id());
      // The text may be a token that the operator took for its id, so the reason omits it.
      if (user_name_.empty())
        return policy_refusal(error_code::no_node, "no token has this id; see `troupe token list`");
    }
    if (!is_user_name(user_name_)) return invalid_name("user");
    if (const auto found = policy_.users().find(user_name_); found != policy_.users().end()) {
      user_ = *found->second;
    } else if (op_.what != add_user) {
      return unknown_name("user", user_name_);
    } else if (policy_.users().size() >= access_limits::users) {
      return over_limit(access_limits::users, "users");
    }
    record_change change{std::string{users_path} + '/' + user_name_, {}};
    if (op_.what == remove_user) return change;
    const auto logins_before = logins_of(user_);
    if (auto refusal = edit_user()) return *std::move(refusal);
    if (logins_of(user_) > logins_before &&
        count_logins(policy_) + logins_of(user_) - logins_before > access_limits::logins)
      return over_limit(access_limits::logins, "identities and tokens of all users together");
    change.data = to_record(user_);
    return change;
  }

  planned_change plan_role() {
    using enum access_op::action;
    if (!is_user_name(op_.role)) return invalid_name("role");
    if (const auto found = policy_.roles().find(op_.role); found != policy_.roles().end()) {
      role_ = *found->second;
    } else if (op_.what != grant) {
      return unknown_name("role", op_.role);
    } else if (policy_.roles().size() >= access_limits::roles) {
      return over_limit(access_limits::roles, "roles");
    }
    if (auto refusal = op_.what == remove_role ? check_unused() : edit_role())
      return *std::move(refusal);
    record_change change{std::string{roles_path} + '/' + op_.role, {}};
    if (op_.what != remove_role) change.data = to_record(role_);
    return change;
  }

private:
  using problem = std::optional<write_result>;

  problem edit_user() {
    using enum access_op::action;
    if (op_.what == add_user) return add_identities();
    if (op_.what == remove_identities) return drop_identities();
    if (op_.what == assign_role) return add_role();
    if (op_.what == create_token) return add_token();
    if (op_.what == revoke_token) {
      auto token = *token_with_id(user_, revoked_id());
      token.expires = handed_over;
      end_token(token, op_.token.ends_with(keep_rules_suffix));
      return std::nullopt;
    }
    if (!is_user_name(op_.role)) return invalid_name("role");
    if (std::erase(user_.roles, op_.role) != 0) return std::nullopt;
    return policy_refusal(error_code::no_node,
                          formatted("user {} does not have the role {}; see `troupe user show {}`",
                                    user_name_, op_.role, user_name_));
  }

  [[nodiscard]] std::string_view revoked_id() const {
    std::string_view id = op_.token;
    if (id.ends_with(keep_rules_suffix)) id.remove_suffix(keep_rules_suffix.size());
    return id;
  }

  /// `ended` must be a copy of one of the user's tokens.
  void end_token(const access_token& ended, bool retires) {
    auto& tokens = user_.tokens;
    const auto id = token_id(ended.hash);
    std::erase_if(tokens, [id](const access_token& token) { return token_id(token.hash) == id; });
    if (!retires) return;
    if (tokens.size() - count_tokens(user_) >= access_limits::retired_tokens_per_user)
      tokens.erase(std::ranges::find_if(tokens, is_retired));
    tokens.push_back({std::string{id}, ended.created, ended.expires});
  }

  problem add_identities() {
    for (const auto& given : op_.subjects) {
      const auto subject = checked_identity(given);
      if (!subject) return subject.error();
      if (const auto owner = policy_.owner_of(*subject); !owner.empty() && owner != user_name_) {
        return policy_refusal(error_code::node_exists,
                              formatted("{} belongs to user {}; remove it from that user first",
                                        masked_text(*subject), owner));
      }
      if (std::ranges::count(user_.identities, *subject) != 0) continue;
      if (user_.identities.size() >= access_limits::identities_per_user)
        return over_limit(access_limits::identities_per_user, "identities for one user");
      user_.identities.push_back(*subject);
    }
    return std::nullopt;
  }

  /// Lists hide a digest's hash, so the text that they show is accepted too.
  problem drop_identities() {
    if (op_.subjects.empty())
      return invalid_argument("no identity was given; name the identities to remove");
    for (const auto& given : op_.subjects) {
      const auto subject = login_identity(given);
      const auto is_meant = [&](const identity& held) {
        return held == subject || masked_text(held) == given.scheme + ':' + given.id;
      };
      if (std::erase_if(user_.identities, is_meant) != 0) continue;
      return policy_refusal(error_code::no_node,
                            formatted("user {} does not have {}; see `troupe user show {}`",
                                      user_name_, subject ? masked_text(*subject) : "that identity",
                                      user_name_));
    }
    return std::nullopt;
  }

  problem add_role() {
    if (!policy_.roles().contains(op_.role)) return unknown_name("role", op_.role);
    const auto place = std::ranges::lower_bound(user_.roles, op_.role);
    if (place != user_.roles.end() && *place == op_.role) return std::nullopt;
    if (user_.roles.size() >= access_limits::roles_per_user)
      return over_limit(access_limits::roles_per_user, "roles for one user");
    user_.roles.insert(place, op_.role);
    return std::nullopt;
  }

  /// Also retires the user's expired tokens, so that a rotation needs no clean-up.
  problem add_token() {
    if (!is_token_hash(op_.token))
      return invalid_argument(
          "a token's hash must be its SHA-256 as 64 lower-case hexadecimal digits");
    if (op_.lifetime < milliseconds{0} || op_.lifetime > std::chrono::years{300})
      return invalid_argument("a token's lifetime cannot be negative, or longer than 300 years");
    if (std::ranges::count(user_.tokens, op_.token, &access_token::hash) != 0) return std::nullopt;
    if (!policy_.owner_of({std::string{token_scheme}, std::string{token_id(op_.token)}}).empty())
      return policy_refusal(error_code::node_exists, "another token has this id; make a new token");
    for (const auto& token : policy_.users().at(user_name_)->tokens)
      if (!is_retired(token) && token.expires != wall_time{} && token.expires <= now_)
        end_token(token, true);
    if (count_tokens(user_) >= access_limits::tokens_per_user)
      return over_limit(access_limits::tokens_per_user, "tokens for one user");
    const bool expires = op_.lifetime != milliseconds{0};
    user_.tokens.push_back({op_.token, now_, expires ? now_ + op_.lifetime : wall_time{}});
    return std::nullopt;
  }

  problem edit_role() {
    if (auto refusal = check_grant(op_.path, op_.permissions)) return refusal;
    const auto held = std::ranges::find(role_.grants, op_.path, &access_grant::path);
    const bool has_path = held != role_.grants.end();
    if (op_.what == access_op::action::revoke) {
      if (!has_path || (held->permissions & op_.permissions) == 0) {
        return policy_refusal(
            error_code::no_node,
            formatted("role {} has no grant of {} on exactly {}; see `troupe role show {}`",
                      op_.role, grant_permissions_text(op_.permissions), op_.path, op_.role));
      }
      held->permissions &= ~op_.permissions;
      if (held->permissions == 0) role_.grants.erase(held);
    } else if (has_path) {
      held->permissions |= op_.permissions;
    } else if (role_.grants.size() >= access_limits::grants_per_role) {
      return over_limit(access_limits::grants_per_role, "grants for one role");
    } else if (count_grants(policy_) >= access_limits::grants) {
      return over_limit(access_limits::grants, "grants of all roles together");
    } else {
      role_.grants.push_back({op_.path, op_.permissions});
      sort_grants(role_);
    }
    return std::nullopt;
  }

  [[nodiscard]] problem check_unused() const {
    for (const auto& [name, user] : policy_.users()) {
      if (std::ranges::count(user->roles, op_.role) == 0) continue;
      return policy_refusal(
          error_code::not_empty,
          formatted("user {} has the role {}; revoke it from all users first", name, op_.role));
    }
    return std::nullopt;
  }

  const access_policy& policy_;
  const access_op& op_;
  const wall_time now_;
  std::string user_name_;
  access_user user_;  ///< The record that `plan_user` edits.
  access_role role_;  ///< The record that `plan_role` edits.
};

/// Whether the caller, or any user that can log in, is an administrator after `change`.
bool keeps_admin(access_policy policy, const record_change& change, const identities& caller) {
  const std::string name{base_name(change.path)};
  const auto& data = change.data;
  if (parent_path(change.path) == users_path) {
    policy.set_user(name, data ? std::make_shared<access_user>(parse_user_record(*data)) : nullptr);
  } else {
    policy.set_role(name, data ? std::make_shared<access_role>(parse_role_record(*data)) : nullptr);
  }
  return policy.is_admin(caller) || std::ranges::any_of(policy.users(), [&](const auto& user) {
           return policy.is_admin(all_logins(policy, user.first, *user.second));
         });
}

}  // namespace

result<record_change, write_result> plan_change(const access_policy& policy, const access_op& op,
                                                const identities& caller, wall_time now) {
  using enum access_op::action;
  if (op.what != set_mode) {
    change_planner planner{policy, op, now};
    const bool edits_role = op.what == grant || op.what == revoke || op.what == remove_role;
    auto change = edits_role ? planner.plan_role() : planner.plan_user();
    const bool may_lock_out =
        policy.mode() == access_mode::on && policy.admins().empty() && is_withdrawal(op);
    if (!change || !may_lock_out || keeps_admin(policy, *change, caller)) return change;
    return invalid_argument(
        "this would lock out the last administrator; first give another user a login and a "
        "separate role with the grant admin on /. To replace a token, create the new one first");
  }
  if (op.mode == access_mode::audit_only && policy.mode() == access_mode::on) {
    return invalid_argument("access control is on, and the mode audit-only enforces no grants. To "
                            "open the tree on purpose, run `troupe auth disable` and then `troupe "
                            "auth enable --audit-only`");
  }
  if (op.mode == access_mode::on && !policy.is_admin(caller)) {
    return invalid_argument(
        formatted("access control would lock out {}; log in as a user with the grant admin on /, "
                  "or with an identity from the option admins of gateway.http. To create such a "
                  "user, run `troupe user add root`, `troupe role grant admins admin /`, `troupe "
                  "user grant root admins` and `troupe token create root`",
                  policy.describe(caller)));
  }
  return record_change{std::string{access_path}, to_record(op.mode)};
}

result<identity, write_result> checked_identity(const identity& given) {
  const auto subject = login_identity(given);
  if (!subject) {
    return invalid_argument(
        formatted("an identity must be x509:SUBJECT (such as x509:CN=ann), sasl:NAME, "
                  "digest:NAME:HASH, ip:ADDRESS or world:anyone, with at most {} bytes",
                  access_limits::identity_bytes));
  }
  if (subject->scheme == "digest" && !has_digest_hash(subject->id)) {
    return invalid_argument("digest:NAME:HASH takes a hash, not the password; `printf %s "
                            "NAME:PASSWORD | openssl sha1 -binary | base64` prints it");
  }
  return *subject;
}

std::optional<write_result> check_grant(const std::string& path, std::int32_t permissions) {
  if (parse_grant_permissions(grant_permissions_text(permissions)) != permissions)
    return invalid_argument("a grant needs one or more of the permissions read, write and admin");
  if (path.size() > access_limits::path_bytes || !is_valid_path(path) ||
      path.find('*') < path.size() - 1) {
    return invalid_argument(formatted("the path of a grant must be a valid znode path of at most "
                                      "{} bytes; only its last character may be `*`",
                                      access_limits::path_bytes));
  }
  if (!is_at_or_below(path, access_path)) return std::nullopt;
  return invalid_argument(formatted(
      "a grant cannot give access to {}; to make a user an administrator, grant admin on /",
      access_path));
}

write_result invalid_name(const std::string& kind) {
  return invalid_argument(formatted("the name of a {} must have 1 to 64 ASCII letters, digits or "
                                    "the characters `_.@-`, and start with a letter or digit",
                                    kind));
}

write_result over_limit(std::size_t limit, const std::string& things) {
  return {error_code::limit_exceeded,
          formatted("the limit is {} {}; remove some first", limit, things),
          {},
          static_cast<std::int64_t>(limit)};
}

std::size_t count_tokens(const access_user& user) {
  return user.tokens.size() -
         static_cast<std::size_t>(std::ranges::count_if(user.tokens, is_retired));
}

std::size_t count_logins(const access_policy& policy) {
  std::size_t count = 0;
  for (const auto& [name, user] : policy.users())
    count += logins_of(*user);
  return count;
}

std::size_t count_grants(const access_policy& policy) {
  std::size_t count = 0;
  for (const auto& [name, role] : policy.roles())
    count += role->grants.size();
  return count;
}

bool is_withdrawal(const access_op& op) noexcept {
  using enum access_op::action;
  if (op.what == set_mode) return op.mode == access_mode::off;
  return op.what != add_user && op.what != assign_role && op.what != create_token &&
         op.what != grant;
}

write_result unknown_name(std::string_view kind, const std::string& name) {
  const std::string noun{kind};
  if (!is_user_name(name)) return invalid_name(noun);
  return policy_refusal(error_code::no_node,
                        formatted("there is no {} {}; see `troupe {} list`", noun, name, noun));
}

identities all_logins(const access_policy& policy, const std::string& name,
                      const access_user& user) {
  auto subjects = user.identities;
  for (const auto& token : user.tokens)
    if (!policy.has_expired(token) && !is_retired(token))
      subjects.push_back({std::string{token_scheme}, std::string{token_id(token.hash)}});
  if (!subjects.empty()) subjects.push_back({std::string{user_scheme}, name});
  return std::make_shared<const std::vector<identity>>(std::move(subjects));
}

std::string masked_text(const identity& subject) {
  return subject.scheme + ':' + masked({{0, subject}}).front().who.id;
}

}  // namespace troupe::tree
