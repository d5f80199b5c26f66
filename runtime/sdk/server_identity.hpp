/// The identity of the reads and writes that the SDK makes for a recipe.
#pragma once

#include <memory>
#include <vector>

#include <troupe/base/acl.hpp>

namespace troupe::sdk {

/// No ACL hides a znode or an event from it. All users share one list, because the tree caches
/// grants by its address.
inline const identities& server_identity() {
  static const identities server =
      std::make_shared<const std::vector<identity>>(1, identity{"super", ""});
  return server;
}

}  // namespace troupe::sdk
