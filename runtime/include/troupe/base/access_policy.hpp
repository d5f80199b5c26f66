/// Users, roles, grants and tokens, and the functions that authorise every request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/identity_set.hpp>
#include <troupe/base/operation.hpp>
#include <troupe/base/time.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe {

/// The znodes at and below this path store the policy. No client can read, watch or change them.
inline constexpr std::string_view access_path = "/zookeeper/access";

/// The identity `token:ID` says that a connection has presented that token.
inline constexpr std::string_view token_scheme = "token";
/// The identity `user:NAME` is for ACLs, and outlives the user's tokens. It never gives a grant.
inline constexpr std::string_view user_scheme = "user";
/// The identity `certificate:ID` names a certificate in the caller's chain. Only the calls of
/// recipes carry it, so that `is_revoked` can judge a stored caller.
inline constexpr std::string_view certificate_scheme = "certificate";

/// An embedding application that names no identities has one of this scheme. It has every grant,
/// because it could name any identity, but ACLs apply to it as to an anonymous client.
inline constexpr std::string_view embedded_scheme = "embedded";
/// Returns `named`, or the identity of `embedded_scheme` if `named` is null.
identities embedded_caller(identities named);

/// Returns the caller with a `certificate` identity for each of `ids`.
identities with_certificates(const identities& caller, const std::vector<std::string>& ids);

/// Names the client that the caller's use of a shared resource is charged to: its user, else its
/// certificate or SASL name, else its address. A digest does not count, because any client can
/// invent one.
std::string charged_client(const identities& caller);

/// The permissions of a grant, as bits of `permission`. `admin` includes the other two.
inline constexpr std::int32_t grant_read = permission_read;
inline constexpr std::int32_t grant_write =
    permission_write | permission_create | permission_delete;
inline constexpr std::int32_t grant_admin = permission_admin;

/// Parses a list such as "read,write". Returns nothing if it is empty or has another word.
std::optional<std::int32_t> parse_grant_permissions(std::string_view text);
/// The inverse of `parse_grant_permissions`. Each of write, create and delete shows as "write".
std::string grant_permissions_text(std::int32_t permissions);

/// Returns "off", "audit-only" or "on".
std::string_view to_string(access_mode mode) noexcept;

/// Makes the text of a token from `token_entropy_bytes` unpredictable bytes.
std::string make_token(std::string_view entropy);
inline constexpr std::size_t token_entropy_bytes = 32;
/// Whether `text` has the form that `make_token` gives: `troupe_` and 64 hexadecimal digits.
bool is_token(std::string_view text) noexcept;
/// Returns the first token in `text`, or an empty view.
std::string_view find_token(std::string_view text) noexcept;
/// SHA-256 of the token, as 64 hexadecimal digits. Servers store only this.
std::string token_hash(std::string_view token);
/// The public name of a token, which lists and the audit log show.
constexpr std::string_view token_id(std::string_view hash) noexcept { return hash.substr(0, 16); }

struct access_grant {
  /// A znode, with its subtree. With `*` at the end: every path that starts with the rest.
  std::string path;
  std::int32_t permissions = 0;

  [[nodiscard]] bool covers(std::string_view znode) const noexcept {
    const auto prefix = stem();
    const auto size = prefix.size();
    // The stem's last byte rules out most other paths, without a call of memcmp.
    if (size == 0 || znode.size() < size || znode[size - 1] != prefix.back()) return false;
    return size < path.size() ? znode.starts_with(prefix) : is_at_or_below(znode, path);
  }
  /// Whether the grant has at least one of the `permission` bits in `wanted`.
  [[nodiscard]] bool gives(std::int32_t wanted) const noexcept {
    return (permissions & (wanted | grant_admin)) != 0;
  }
  /// `path` without its `*`.
  [[nodiscard]] std::string_view stem() const noexcept {
    return std::string_view{path}.substr(0, path.size() - (path.ends_with('*') ? 1 : 0));
  }
  bool operator==(const access_grant&) const = default;
};

/// A recipe keeps the parts of its objects below several parents. A grant that covers
/// `objects/NAME` then also covers `parts/NAME`.
struct path_alias {
  std::string parts, objects;
  bool operator==(const path_alias&) const = default;
};

struct access_role {
  std::vector<access_grant> grants = {};  ///< Sorted by stem, then by path. Paths are unique.

  /// Returns a grant that gives one of the permissions `wanted` at `path`, or null.
  [[nodiscard]] const access_grant* find(std::int32_t wanted, std::string_view path) const;
  bool operator==(const access_role&) const = default;
};

struct access_token {
  std::string hash;
  wall_time created = {};
  wall_time expires = {};  ///< Zero: never.
  bool operator==(const access_token&) const = default;
};

struct access_user {
  /// `x509`, `sasl`, `digest`, one `ip` address, or `world:anyone`, which every caller has.
  std::vector<identity> identities = {};
  std::vector<std::string> roles = {};
  std::vector<access_token> tokens = {};
  bool operator==(const access_user&) const = default;
};

/// All grants of one caller. Valid as long as the policy is unchanged.
struct caller_grants {
  bool is_unrestricted = false;  ///< A super user, or an administrator of the deployment file.
  bool is_user = false;          ///< Every user may read `/zookeeper/config`, as Curator does.
  std::vector<const access_role*> roles = {};
  std::span<const path_alias> aliases = {};

  /// Whether the caller has one of the permissions `wanted` at `path`. If a role's grant decides,
  /// and `used` is not null, that grant is stored there. The parentheses keep the macro `allow`
  /// of caf/test/dsl.hpp from expanding.
  [[nodiscard]] bool(allow)(std::int32_t wanted, std::string_view path,
                            const access_grant** used = nullptr) const;
  /// Whether a role gives one of the permissions `wanted` strictly below `path`.
  [[nodiscard]] bool allow_below(std::int32_t wanted, std::string_view path) const;
};

/// The policy that one server has applied. The tree sends each gateway an immutable copy with
/// `role::tree::output::policy`, and a decision gets it from `tree_view::policy`.
///
/// A caller has the grants of all users that its identities belong to. Each call resolves the
/// identities again. A caller without identities is anonymous. The policy reads no clock: the tree
/// sends a new copy when a token expires.
class access_policy {
public:
  template <class Record>
  using by_name = std::map<std::string, std::shared_ptr<const Record>, std::less<>>;

  using certificate_set = std::shared_ptr<const std::set<std::string>>;

  /// The grant that decides a request. The views last as long as the policy is unchanged.
  struct match {
    std::string_view user, role;
    const access_grant* grant = nullptr;  ///< Null if no grant gives the permission.
  };

  /// The policy with the mode `off`, and without users or administrators. Never null.
  static const std::shared_ptr<const access_policy>& none();

  [[nodiscard]] access_mode mode() const noexcept { return mode_; }

  // ---------------------------------------------------------------- authorisation

  /// The grant half of authorisation; the tree adds the znode's ACL. True unless the mode is `on`
  /// and the caller lacks all of the `permission` bits `wanted` at `path`, which need not exist.
  /// Administrators and super users have every grant.
  [[nodiscard]] bool grants(const identities& caller, std::int32_t wanted,
                            std::string_view path) const {
    return mode_ != access_mode::on || would_grant(caller, wanted, path);
  }
  /// The result of `grants` with the mode `on`.
  [[nodiscard]] bool would_grant(const identities& caller, std::int32_t wanted,
                                 std::string_view path) const {
    return (grants_of(caller).allow)(wanted, path);
  }
  [[nodiscard]] caller_grants grants_of(const identities& caller) const;
  [[nodiscard]] match find_grant(const identities& caller, std::int32_t wanted,
                                 std::string_view path) const;
  /// Whether the caller has a grant of `wanted` strictly below `path`. Such a caller may see that
  /// `path` exists, and may open a recipe that is mounted there.
  [[nodiscard]] bool has_grant_below(const identities& caller, std::int32_t wanted,
                                     std::string_view path) const {
    return grants_of(caller).allow_below(wanted, path);
  }

  /// Whether the caller has an identity of the deployment file's `admins`, has the grant `admin` on
  /// `/`, or is a super user while that option is empty. This holds in every mode.
  [[nodiscard]] bool is_admin(const identities& caller) const;
  /// Whether only `is_admin` gives administrative rights: the deployment file names administrators,
  /// or the mode is `on`. Otherwise the rules for loopback clients and the ACL of `/` apply too.
  [[nodiscard]] bool requires_admin() const noexcept {
    return mode_ == access_mode::on || !admins_.empty();
  }

  /// The reason for a refusal, which names the caller, the permission and the path. It blames the
  /// grants if `grants` is false, and otherwise the ACL. It never starts with a slash.
  [[nodiscard]] std::string denial(const identities& caller, std::int32_t wanted,
                                   std::string_view path) const;
  /// Returns a text such as "user ann" or "anonymous client 10.0.0.7", without any hash.
  [[nodiscard]] std::string describe(const identities& caller) const;

  // ---------------------------------------------------------------- logins

  /// Verifies a token, in every mode, and adds `token:ID` and `user:NAME` to `caller`. A `user`
  /// that is not empty must be the token's owner, as in the digest credential `USER:TOKEN`.
  [[nodiscard]] identity_set::outcome log_in(identity_set& caller, std::string_view token,
                                             std::string_view user = {}) const;
  /// Adds `user:NAME` for each user that the caller's other identities belong to, except through
  /// `world:anyone`. Call it before the first request, and after each login.
  void add_user_identities(identity_set& caller) const;
  /// Whether the caller has a `token`, `user` or `certificate` identity that is no longer valid, in
  /// every mode. A gateway closes such a connection, and a recipe ends what it runs in that
  /// caller's name.
  [[nodiscard]] bool is_revoked(const identities& caller) const;
  /// The names of the caller's users, sorted.
  [[nodiscard]] std::vector<std::string> users_of(const identities& caller) const;

  // ---------------------------------------------------------------- contents

  [[nodiscard]] const by_name<access_user>& users() const noexcept { return users_; }
  [[nodiscard]] const by_name<access_role>& roles() const noexcept { return roles_; }
  /// The option `admins` of this server's deployment file. It is not replicated.
  [[nodiscard]] const std::vector<identity>& admins() const noexcept { return admins_; }
  [[nodiscard]] const std::vector<path_alias>& aliases() const noexcept { return aliases_; }
  /// The user that has this identity or, for `token:ID`, this token, even if it has expired.
  /// Empty if there is none.
  [[nodiscard]] std::string_view owner_of(const identity& subject) const;
  [[nodiscard]] bool has_expired(const access_token& token) const noexcept {
    return token.expires != wall_time{} && token.expires <= time_;
  }
  /// When the next valid token expires.
  [[nodiscard]] std::optional<wall_time> next_expiry() const;

  void set_mode(access_mode mode) noexcept { mode_ = mode; }
  void set_admins(std::vector<identity> admins) { admins_ = std::move(admins); }
  /// Replaces the aliases below `mount`. They come from the mounted recipes, on each server.
  void set_aliases(std::string_view mount, const std::vector<path_alias>& aliases);
  /// Replaces the ids that the revocation lists of one gateway of this server name.
  void set_revoked_certificates(std::uint32_t source, certificate_set ids) {
    revoked_certificates_[source] = std::move(ids);
  }
  /// Forgets what is replicated: the mode, the users and the roles.
  void clear_records();
  /// Tokens that expire at or before `now` become invalid.
  void set_time(wall_time now) noexcept { time_ = now; }
  /// Null removes the user or role.
  void set_user(const std::string& name, std::shared_ptr<const access_user> user);
  void set_role(const std::string& name, std::shared_ptr<const access_role> role);

private:
  /// The owner of an identity or token. The pointers lead into the record that `users_` shares.
  struct owner {
    std::string name;
    const access_user* user = nullptr;
    const access_token* token = nullptr;
  };

  struct identity_hash {
    std::size_t operator()(const identity& subject) const noexcept {
      return std::hash<std::string>{}(subject.id);
    }
  };

  /// Null if no user has the identity, or if it is an expired token.
  [[nodiscard]] const owner* resolve(const identity& subject) const;
  /// Calls `visit` with the caller's owners, until it returns true.
  template <class Visitor>
  bool any_owner(const identities& caller, Visitor visit) const;
  [[nodiscard]] bool is_listed_admin(const identities& caller) const;

  access_mode mode_ = access_mode::off;
  wall_time time_;
  std::vector<identity> admins_;
  std::vector<path_alias> aliases_;
  std::map<std::uint32_t, certificate_set> revoked_certificates_;  ///< None is null.
  by_name<access_user> users_;
  by_name<access_role> roles_;
  /// Has every identity and `token:ID` of `users_`.
  std::unordered_map<identity, owner, identity_hash> owners_;
};

/// Returns the reason that the tree gives for `no_auth`, from `access_policy::denial`, or for a
/// write's `quota_exceeded`. It is empty for other results, and for an ACL's refusal unless the
/// mode is `on`. A gateway passes it to the client and to the audit log.
std::string_view denial_of(const write_result& result) noexcept;
std::string_view denial_of(const read_result& result) noexcept;

}  // namespace troupe
