/// Gives a recipe's change handler the changes below its mount, with their data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/typed/decider.hpp"

namespace troupe::sdk::typed {

/// Pulls one page of changes at a time from the tree's change window, so it needs no queue of its
/// own. Exists for one term as leader.
class change_follower {
public:
  /// Asks the tree for the changes behind a zxid, or for the newest zxid if none is given. The
  /// answer must come to `received`.
  using reader = std::function<void(std::optional<zxid> after)>;

  change_follower(decider& actor, std::shared_ptr<const recipe::handlers> handlers, reader read);

  /// A watch has fired below the mount.
  void changed();
  void received(const role::tree::changes& page);

private:
  void pull();
  /// Both handlers run under one name, because a fault of one is usually a fault of the other.
  void submit(decider::work what);

  decider& actor_;
  std::shared_ptr<const recipe::handlers> handlers_;
  reader read_;
  std::optional<zxid> position_;  ///< Unset if changes were missed and the recipe must catch up.
  bool busy_ = false;             ///< A page is being read or handled.
  bool more_ = false;             ///< There may be changes behind `position_`.
  std::size_t in_flight_ = 0;
  timer retry_;
};

}  // namespace troupe::sdk::typed
