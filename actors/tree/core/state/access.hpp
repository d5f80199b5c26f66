/// Access control: who may do what.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include <absl/container/flat_hash_map.h>

#include <troupe/base/acl.hpp>
#include <troupe/base/operation.hpp>

#include "actors/tree/core/state/acl_schemes.hpp"

namespace troupe::tree {

/// Limits of a list that a client gives, and of what `auth` makes of it. It is gone through for
/// every access to its node, and copied for whoever asks for it.
inline constexpr std::size_t most_acl_entries = 1000, most_acl_bytes = 128 * 1024;

/// Whether somebody with the identities `who` (null: none) has at least one of the permissions
/// `wanted` under `list`. An empty list allows everything, and so does an identity of scheme super.
bool is_allowed(const acl& list, std::int32_t wanted, const identities& who);

/// `is_allowed` for one request, which may ask about the same long list for each of its thousands
/// of operations. Lists are known by their addresses.
class known_permissions {
public:
  [[nodiscard]] bool allow(const acl& list, std::int32_t wanted, const identities& who);
  /// This list is new, and may be where another one was.
  void forget(const acl& list) { known_.erase(&list); }
  void clear() noexcept {
    if (!known_.empty()) known_.clear();
  }

private:
  struct granted {
    identities to;
    std::int32_t asked = 0, allowed = 0;  ///< permissions
  };
  absl::flat_hash_map<const acl*, granted> known_;
};

/// Whether `root`, the ACL of `/`, gives the caller what an administrative operation requires.
bool meets(root_requirement required, const acl& root, const identities& caller);

/// The server itself, which may do everything.
const identities& server_itself();

/// The caller that writes the znodes of the access policy. Checks know it by its address.
const identities& policy_writer();
/// The ACL of those znodes, which marks them as the policy's, because no client can set it.
/// `is_allowed` refuses every caller but `policy_writer`, even a super user.
const acl& policy_acl();
inline bool is_policy_acl(const acl& list) {
  return list.size() == 1 && list.front().permissions == 0 && list == policy_acl();
}

/// The permissions that `is_allowed` grants whoever asks.
std::int32_t allowed_to_anyone(const acl& list);

/// The list as it is stored: duplicates removed, `auth` replaced by the caller's authenticated
/// identities. Nothing if the list is not valid. The order of first appearance is kept, so equal
/// requests give equal lists. One that is over the limits, or that `auth` makes so, is not valid.
std::optional<acl> fix_up(acl list, const identities& who, const scheme_set& allowed);

/// What the list adds to a transaction, about.
std::size_t bytes_of(const acl& list) noexcept;

/// The list as somebody without ADMIN may see it: hashes of digest entries are replaced by "x".
acl masked(const acl& list);

}  // namespace troupe::tree
