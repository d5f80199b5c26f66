/// The one place where the tree decides whether a caller may use a path.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/access_policy.hpp>

#include "actors/tree/core/state/access.hpp"

namespace troupe::tree {

struct access_request {
  const identities& caller;
  std::int32_t wanted = 0;  ///< One of these `permission` bits suffices.
  std::string_view path;    ///< The znode or object that needs the grant.
  /// A grant of one of these permissions at or below `path` suffices too. ZooKeeper's clients look
  /// for the ancestors of their znodes, and create those that are missing.
  std::int32_t or_below = 0;
};

/// A request that the mode `audit_only` has let pass without a grant.
struct missing_grant {
  std::string caller, permission, path;
  auto operator<=>(const missing_grant&) const = default;
};

/// Holds the policy that the znodes at and below `access_path` describe, and applies it.
class authorizer {
public:
  /// Whether the caller has a grant and passes the ACL. `list` is null if the znode does not exist,
  /// or if its ACL is known to allow the request.
  [[nodiscard]] bool allows(const access_request& request, const acl* list,
                            known_permissions& known) const {
    if (mode_ != access_mode::off && !passes_grants(request)) return false;
    return list == nullptr || passes_acl(*list, request.wanted, request.caller, known);
  }
  /// The grant half of `allows`.
  [[nodiscard]] bool allows(const access_request& request) const {
    return mode_ == access_mode::off || passes_grants(request);
  }
  /// The ACL half of `allows`.
  [[nodiscard]] bool passes_acl(const acl& list, std::int32_t wanted, const identities& caller,
                                known_permissions& known) const {
    return known.allow(list, wanted, caller) || (!enforces_acls_ && !is_policy_acl(list));
  }
  /// Whether the caller may administer the tree. `required` comes from the caller's gateway, and
  /// matters only until the policy `requires_admin`. `root` is the ACL of `/`.
  [[nodiscard]] bool admits(root_requirement required, const acl& root,
                            const identities& caller) const;
  /// The reason for the refusal of a request; empty unless the mode is `on`.
  [[nodiscard]] std::string denial(const access_request& request) const;

  [[nodiscard]] access_mode mode() const noexcept { return mode_; }
  [[nodiscard]] const access_policy& policy() const noexcept { return *policy_; }
  /// The policy does not change while the result exists: the next change makes a copy.
  [[nodiscard]] std::shared_ptr<const access_policy> share() const { return policy_; }
  /// Returns an authorizer with the same policy, which reports its missing grants to this one.
  [[nodiscard]] authorizer fork() const;

  /// A znode with the policy's ACL has this data now, or has been deleted.
  void set_record(std::string_view path, std::optional<std::string_view> data);
  /// Forgets the mode, the users and the roles.
  void clear_records();
  void set_admins(std::vector<identity> admins) { edit().set_admins(std::move(admins)); }
  void set_aliases(std::string_view mount, const std::vector<path_alias>& aliases) {
    if (!aliases.empty() || !policy_->aliases().empty()) edit().set_aliases(mount, aliases);
  }
  void set_revoked_certificates(std::uint32_t source, access_policy::certificate_set ids) {
    edit().set_revoked_certificates(source, std::move(ids));
  }
  void set_time(wall_time now) { edit().set_time(now); }
  void stop_enforcing_acls() noexcept { enforces_acls_ = false; }

  /// Returns the missing grants since the last call. Each is reported once for each policy, as far
  /// as a bounded memory of them reaches.
  [[nodiscard]] std::vector<missing_grant> take_missing_grants() {
    return std::exchange(findings_->fresh, {});
  }

private:
  struct cached_caller {
    identities caller;  ///< Keeps the address, which is the key, from being reused.
    std::uint64_t generation = 0;
    caller_grants grants;
    const access_grant* last_used = nullptr;
  };
  struct findings {
    std::set<missing_grant> seen;
    std::vector<missing_grant> fresh;
  };

  [[nodiscard]] bool passes_grants(const access_request& request) const;
  [[nodiscard]] bool search_grants(const access_request& request, cached_caller& cached) const;
  void note_missing_grant(const access_request& request) const;
  [[nodiscard]] access_policy& edit();

  access_mode mode_ = access_mode::off;  ///< That of `policy_`.
  bool enforces_acls_ = true;
  std::shared_ptr<access_policy> policy_ = std::make_shared<access_policy>();
  std::uint64_t generation_ = 1;  ///< Grows with each change, which outdates all of `cache_`.
  mutable std::vector<cached_caller> cache_;  ///< Direct-mapped. Empty until the mode needs it.
  std::size_t cache_mask_ = 0;                ///< The size of `cache_`, less 1.
  std::shared_ptr<findings> findings_ = std::make_shared<findings>();
};

}  // namespace troupe::tree
