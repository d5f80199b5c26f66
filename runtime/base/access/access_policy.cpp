#include <troupe/base/access_policy.hpp>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include <arpa/inet.h>
#include <openssl/crypto.h>

#include <troupe/base/delegation.hpp>
#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>

namespace troupe {
namespace {

/// A denial shows at most this much of a path or an identity.
constexpr std::size_t max_shown_bytes = 512;

std::span<const identity> subjects_of(const identities& caller) {
  return caller ? std::span{*caller} : std::span<const identity>{};
}

bool is_super_user(const identities& caller) {
  return std::ranges::count(subjects_of(caller), std::string_view{"super"}, &identity::scheme) > 0;
}

/// A login names the caller better than an address, which other callers share.
std::vector<identity> address_last(const identities& caller) {
  const auto subjects = subjects_of(caller);
  std::vector<identity> sorted{subjects.begin(), subjects.end()};
  std::ranges::stable_partition(sorted, [](const identity& own) { return own.scheme != "ip"; });
  return sorted;
}

identity identity_of(const access_token& token) {
  return {std::string{token_scheme}, std::string{token_id(token.hash)}};
}

/// The gateways write an IPv6 address in different ways. Returns nothing for other identities.
std::optional<identity> normalised_address(const identity& subject) {
  if (subject.scheme != "ip" || subject.id.find(':') == std::string::npos) return std::nullopt;
  in6_addr address{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (inet_pton(AF_INET6, subject.id.c_str(), &address) != 1 ||
      inet_ntop(AF_INET6, &address, text.data(), text.size()) == nullptr)
    return std::nullopt;
  return identity{"ip", text.data()};
}

identity owner_key(const identity& subject) {
  return normalised_address(subject).value_or(subject);
}

/// The result is UTF-8, as the protocols require of a message.
std::string shown_text(std::string_view text) {
  const auto start = utf8_prefix(text, max_shown_bytes);
  if (!is_utf8(start)) return "(not UTF-8)";
  return std::string{start} + (start.size() < text.size() ? "..." : "");
}

const char* acl_permission_name(std::int32_t wanted) {
  if ((wanted & permission_read) != 0) return "read";
  if ((wanted & permission_write) != 0) return "write";
  if ((wanted & permission_create) != 0) return "create";
  return (wanted & permission_delete) != 0 ? "delete" : "admin";
}

/// Returns the path of the object that `path` is a part of, or an empty text.
std::string aliased_path(std::span<const path_alias> aliases, std::string_view path) {
  for (const auto& [parts, objects] : aliases)
    if (is_at_or_below(path, parts)) return objects + std::string{path.substr(parts.size())};
  return {};
}

/// A team that uses a name outside its own needs no grant, but another name.
std::string advice_after_denial(const caller_grants& held, std::int32_t wanted,
                                std::string_view path) {
  for (const auto* const role : held.roles) {
    for (const auto& grant : role->grants) {
      if (!grant.path.ends_with("-*") || !grant.gives(wanted)) continue;
      const auto stem = grant.stem();
      const auto parent = stem.substr(0, stem.rfind('/') + 1);
      if (parent == "/" || !path.starts_with(parent)) continue;
      return formatted("use a name that begins with `{}`, or ask an administrator for a grant",
                       shown_text(stem.substr(parent.size())));
    }
  }
  return "ask an administrator for a grant";
}

}  // namespace

/// Of several grants, it returns the one with the longest stem.
const access_grant* access_role::find(std::int32_t wanted, std::string_view path) const {
  constexpr std::size_t max_scanned_grants = 32;
  const auto first = grants.begin();
  auto end = grants.end();
  if (grants.size() <= max_scanned_grants) {
    while (end != first)
      if (--end; end->covers(path) && end->gives(wanted)) return &*end;
    return nullptr;
  }
  // This visits only the grants whose stems are prefixes of `path`, and one other between two.
  for (auto key = path;
       (end = std::ranges::upper_bound(first, end, key, {}, &access_grant::stem)) != first;) {
    const auto& grant = *--end;
    if (grant.gives(wanted) && grant.covers(path)) return &grant;
    const auto shared = std::ranges::mismatch(key, grant.stem()).in1 - key.begin();
    key = key.substr(0, static_cast<std::size_t>(shared));
  }
  return nullptr;
}

bool caller_grants::allow(std::int32_t wanted, std::string_view path,
                          const access_grant** used) const {
  if (is_unrestricted) return true;
  for (const auto* const role : roles) {
    const auto* const grant = role->find(wanted, path);
    if (grant == nullptr) continue;
    if (used != nullptr) *used = grant;
    return true;
  }
  if (const auto object = aliased_path(aliases, path); !object.empty())
    return caller_grants{false, false, roles}.allow(wanted, object, used);
  return is_user && (wanted & permission_read) != 0 && path == config_path;
}

bool caller_grants::allow_below(std::int32_t wanted, std::string_view path) const {
  if (const auto object = aliased_path(aliases, path);
      !object.empty() && caller_grants{false, false, roles}.allow_below(wanted, object))
    return true;
  const auto prefix = path == "/" ? std::string{path} : std::string{path} + '/';
  return std::ranges::any_of(roles, [&](const access_role* role) {
    auto next =
        std::ranges::lower_bound(role->grants, std::string_view{prefix}, {}, &access_grant::stem);
    for (; next != role->grants.end() && next->path.starts_with(prefix); ++next)
      if (next->gives(wanted) && next->path != path) return true;
    return false;
  });
}

identities embedded_caller(identities named) {
  if (named) return named;
  return std::make_shared<const std::vector<identity>>(
      1, identity{std::string{embedded_scheme}, "application"});
}

const std::shared_ptr<const access_policy>& access_policy::none() {
  static const auto empty = std::make_shared<const access_policy>();
  return empty;
}

const access_policy::owner* access_policy::resolve(const identity& subject) const {
  const auto address = normalised_address(subject);
  const auto found = owners_.find(address ? *address : subject);
  if (found == owners_.end()) return nullptr;
  const auto* const token = found->second.token;
  return token != nullptr && has_expired(*token) ? nullptr : &found->second;
}

template <class Visitor>
bool access_policy::any_owner(const identities& caller, Visitor visit) const {
  static const identity anyone{"world", "anyone"};
  const auto accepts = [&](const identity& subject) {
    const auto* const found = resolve(subject);
    return found != nullptr && visit(*found);
  };
  return std::ranges::any_of(subjects_of(caller), accepts) || accepts(anyone);
}

access_policy::match access_policy::find_grant(const identities& caller, std::int32_t wanted,
                                               std::string_view path) const {
  match found;
  const auto object = aliased_path(aliases_, path);
  any_owner(caller, [&](const owner& holder) {
    return std::ranges::any_of(holder.user->roles, [&](const std::string& name) {
      const auto role = roles_.find(name);
      if (role == roles_.end()) return false;
      const auto* grant = role->second->find(wanted, path);
      if (grant == nullptr && !object.empty()) grant = role->second->find(wanted, object);
      if (grant != nullptr) found = {holder.name, name, grant};
      return grant != nullptr;
    });
  });
  return found;
}

caller_grants access_policy::grants_of(const identities& caller) const {
  const bool is_embedded =
      std::ranges::count(subjects_of(caller), embedded_scheme, &identity::scheme) > 0;
  caller_grants found{is_embedded || is_super_user(caller) || is_listed_admin(caller)};
  if (found.is_unrestricted) return found;
  found.aliases = aliases_;
  any_owner(caller, [&](const owner& holder) {
    found.is_user = true;
    for (const auto& name : holder.user->roles)
      if (const auto role = roles_.find(name); role != roles_.end())
        found.roles.push_back(role->second.get());
    return false;
  });
  return found;
}

/// `admins` may name a `user` identity, which a connection keeps after a revocation.
bool access_policy::is_listed_admin(const identities& caller) const {
  const auto subjects = subjects_of(caller);
  return std::ranges::find_first_of(subjects, admins_) != subjects.end() && !is_revoked(caller);
}

bool access_policy::is_admin(const identities& caller) const {
  if (admins_.empty() ? is_super_user(caller) : is_listed_admin(caller)) return true;
  return find_grant(caller, grant_admin, "/").grant != nullptr;
}

std::vector<std::string> access_policy::users_of(const identities& caller) const {
  std::vector<std::string> names;
  any_owner(caller, [&](const owner& holder) {
    const auto place = std::ranges::lower_bound(names, holder.name);
    if (place == names.end() || *place != holder.name) names.insert(place, holder.name);
    return false;
  });
  return names;
}

std::string access_policy::describe(const identities& caller) const {
  const auto subjects = subjects_of(caller);
  for (const auto& subject : address_last(caller))
    if (const auto* const holder = resolve(subject)) return "user " + holder->name;
  for (const auto& [scheme, id] : subjects) {
    if (scheme == token_scheme) return "the revoked or expired token " + shown_text(id);
    if (scheme == "x509" || scheme == "sasl") return scheme + ':' + shown_text(id);
    // A password without a colon would be the whole name.
    if (scheme == "digest") return "a digest login that belongs to no user";
  }
  const auto address = std::ranges::find(subjects, std::string_view{"ip"}, &identity::scheme);
  return address == subjects.end() ? "an anonymous client" : "anonymous client " + address->id;
}

std::string access_policy::denial(const identities& caller, std::int32_t wanted,
                                  std::string_view path) const {
  if (is_at_or_below(path, access_path))
    return formatted("only the commands `troupe user`, `role`, `token` and `auth` can use {}",
                     access_path);
  if (grants(caller, wanted, path)) {
    return formatted("{} lacks the permission {} on {}: access control grants it, but an ACL "
                     "denies it, and both must allow it",
                     describe(caller), acl_permission_name(wanted), shown_text(path));
  }
  return formatted("{} lacks the permission {} on {}: no assigned role grants it; {}",
                   describe(caller), grant_permissions_text(wanted & -wanted), shown_text(path),
                   users_of(caller).empty() ? std::string{"log in as a user that has it"}
                                            : advice_after_denial(grants_of(caller), wanted, path));
}

identity_set::outcome access_policy::log_in(identity_set& caller, std::string_view token,
                                            std::string_view user) const {
  const access_token presented{token_hash(token)};
  auto subject = identity_of(presented);
  const auto* const holder = resolve(subject);
  if (holder == nullptr || holder->token == nullptr || (!user.empty() && user != holder->name))
    return identity_set::outcome::refused;
  const auto& stored = holder->token->hash;
  if (stored.size() != presented.hash.size() ||
      CRYPTO_memcmp(stored.data(), presented.hash.data(), stored.size()) != 0)
    return identity_set::outcome::refused;
  const bool fits =
      caller.add(std::move(subject)) && caller.add({std::string{user_scheme}, holder->name});
  return fits ? identity_set::outcome::accepted : identity_set::outcome::too_many;
}

void access_policy::add_user_identities(identity_set& caller) const {
  if (owners_.empty()) return;
  for (const auto& subject : address_last(caller.current()))
    if (const auto* const holder = resolve(subject))
      caller.add({std::string{user_scheme}, holder->name});
}

bool access_policy::is_revoked(const identities& caller) const {
  return std::ranges::any_of(subjects_of(caller), [&](const identity& subject) {
    if (subject.scheme == token_scheme) return resolve(subject) == nullptr;
    if (subject.scheme == certificate_scheme)
      return std::ranges::any_of(revoked_certificates_, [&](const auto& source) {
        return source.second->contains(subject.id);
      });
    return subject.scheme == user_scheme &&
           !any_owner(caller, [&](const owner& holder) { return holder.name == subject.id; });
  });
}

std::string_view access_policy::owner_of(const identity& subject) const {
  const auto found = owners_.find(owner_key(subject));
  return found == owners_.end() ? std::string_view{} : found->second.name;
}

std::optional<wall_time> access_policy::next_expiry() const {
  std::optional<wall_time> next;
  for (const auto& [name, user] : users_)
    for (const auto& token : user->tokens)
      if (token.expires != wall_time{} && !has_expired(token) && (!next || token.expires < *next))
        next = token.expires;
  return next;
}

identities with_certificates(const identities& caller, const std::vector<std::string>& ids) {
  if (!caller || ids.empty()) return caller;
  auto all = std::make_shared<std::vector<identity>>(*caller);
  for (const auto& id : ids)
    all->push_back({std::string{certificate_scheme}, id});
  return all;
}

void access_policy::clear_records() {
  mode_ = access_mode::off;
  owners_.clear();
  users_.clear();
  roles_.clear();
}

void access_policy::set_aliases(std::string_view mount, const std::vector<path_alias>& aliases) {
  std::erase_if(aliases_, [&](const path_alias& old) { return is_at_or_below(old.parts, mount); });
  aliases_.insert(aliases_.end(), aliases.begin(), aliases.end());
}

void access_policy::set_user(const std::string& name, std::shared_ptr<const access_user> user) {
  const auto release = [&](const identity& subject) {
    if (owner_of(subject) == name) owners_.erase(owner_key(subject));
  };
  const identity delegate{std::string{delegate_scheme}, name};
  if (const auto old = users_.find(name); old != users_.end()) {
    release(delegate);
    std::ranges::for_each(old->second->identities, release);
    std::ranges::for_each(old->second->tokens, release, identity_of);
    users_.erase(old);
  }
  if (!user) return;
  for (const auto& subject : user->identities)
    owners_.emplace(owner_key(subject), owner{name, user.get(), nullptr});
  for (const auto& token : user->tokens)
    if (!is_retired(token)) owners_.emplace(identity_of(token), owner{name, user.get(), &token});
  owners_.emplace(delegate, owner{name, user.get(), nullptr});
  users_.emplace(name, std::move(user));
}

void access_policy::set_role(const std::string& name, std::shared_ptr<const access_role> role) {
  if (role) {
    roles_.insert_or_assign(name, std::move(role));
  } else {
    roles_.erase(name);
  }
}

std::string charged_client(const identities& caller) {
  const auto subjects = subjects_of(caller);
  for (const std::string_view scheme : {"user", "x509", "sasl", "ip"}) {
    const auto found = std::ranges::find(subjects, scheme, &identity::scheme);
    if (found != subjects.end()) return found->scheme + ':' + shown_text(found->id);
  }
  return "this server";
}

std::string_view denial_of(const write_result& result) noexcept {
  const bool has_reason =
      (result.error == error_code::no_auth || result.error == error_code::quota_exceeded) &&
      !result.path.starts_with('/');
  return has_reason ? result.path : std::string_view{};
}

std::string_view denial_of(const read_result& result) noexcept {
  return result.error == error_code::no_auth ? result.data.view() : std::string_view{};
}

}  // namespace troupe
