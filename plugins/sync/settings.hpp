/// What all parts of the recipe share: the options of a mount, and the layout of its znodes.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <troupe/sdk/shared_limit.hpp>
#include <troupe/sdk/txn.hpp>

namespace synchronization {

namespace sdk = troupe::sdk;
using troupe::error_code;

// The children of the mount. Each is the parent of all objects of one kind.
inline constexpr std::string_view barriers_znode = "barriers";
inline constexpr std::string_view double_barriers_znode = "double-barriers";
inline constexpr std::string_view latches_znode = "latches";
inline constexpr std::string_view counters_znode = "counters";
inline constexpr std::string_view rate_limits_znode = "rate-limits";

struct settings {
  std::uint64_t max_objects = 0;
  std::uint64_t max_parties = 0;
  sdk::counter barrier_removed, generation_started, generation_broken, latch_opened,
      counter_changed, rate_granted, rate_denied;
};
using shared_settings = std::shared_ptr<const settings>;

/// Returns a child whose name comes from the tree. ZooKeeper clients may use names that
/// `znode::operator/` refuses.
inline sdk::znode listed_child(const sdk::znode& parent, std::string_view name) {
  return sdk::znode{parent.path() + "/" + std::string{name}};
}

inline sdk::shared_limit object_limit(const sdk::txn& txn, const settings& options,
                                      const sdk::znode& parent) {
  return {"max_objects", options.max_objects, parent, txn.mount() / parent.name()};
}

/// Refuses the call unless `parent` has room for one more object.
inline void require_room_in(sdk::txn& txn, const settings& options, const sdk::znode& parent) {
  txn.require_room();
  sdk::require_share(txn, object_limit(txn, options, parent));
}

/// Refuses the call unless the caller may delete `node`.
inline void require_delete(sdk::txn& txn, const sdk::znode& node) {
  txn.require_at_parent(node, troupe::permission_delete);
  txn.require(node, troupe::permission_delete);
}

}  // namespace synchronization
