/// Keeps the access that a replaced history has revoked out of the restored one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/restore_info.hpp>

#include "runtime/server/offline/stored_tree.hpp"

namespace troupe::offline {

struct kept_revocations {
  std::size_t tokens = 0;
  std::size_t users = 0;
  std::size_t grants = 0;  ///< Removed or reduced grants, and users' lost roles and identities.
  std::vector<std::string> users_without_token = {};  ///< These have lost their last token.
};

/// The users and roles of the data directory that a restore replaces.
class replaced_access {
public:
  /// Returns nothing if the directory is unreadable, or has never had a user.
  static std::optional<replaced_access> read(const std::string& directory,
                                             const storage::shared_keys& keys);

  /// Removes the access that the replaced history has revoked, and adds none. Returns nothing, and
  /// changes nothing, if that history belongs to another ensemble.
  std::optional<kept_revocations> revoke_in(tree::state& restored, wall_time time) const;

private:
  /// A history that lacks a record's last change may never have had that record's contents.
  [[nodiscard]] bool contains(zxid change) const;
  void revoke_from_users(tree::state& restored, wall_time time, kept_revocations& kept) const;
  void revoke_from_roles(tree::state& restored, wall_time time, kept_revocations& kept) const;

  zxid users_czxid_ = {};  ///< With the time, it identifies the parent znode of the users.
  std::int64_t users_ctime_ms_ = 0;
  zxid last_ = {};
  std::vector<restore_info> restores_;
  std::map<std::string, access_user> users_;
  std::map<std::string, access_role> roles_;
};

}  // namespace troupe::offline
