/// Keeps the tokens that a replaced history has revoked out of the restored one.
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
  std::vector<std::string> users_without_token = {};  ///< These have lost their last token.
};

/// The tokens of the data directory that a restore replaces.
class replaced_tokens {
public:
  /// Returns nothing if the directory is unreadable, or has never had a user.
  static std::optional<replaced_tokens> read(const std::string& directory,
                                             const storage::shared_keys& keys);

  /// Removes the tokens that the replaced history has revoked, and adds none. Returns nothing, and
  /// changes nothing, if that history belongs to another ensemble.
  std::optional<kept_revocations> revoke_in(tree::state& restored, wall_time time) const;

private:
  /// A history that lacks a user's last change may never have had that user's tokens.
  [[nodiscard]] bool contains(zxid change) const;

  zxid users_czxid_ = {};  ///< With the time, it identifies the parent znode of the users.
  std::int64_t users_ctime_ms_ = 0;
  zxid last_ = {};
  std::vector<restore_info> restores_;
  std::map<std::string, std::vector<access_token>> by_user_;
};

}  // namespace troupe::offline
