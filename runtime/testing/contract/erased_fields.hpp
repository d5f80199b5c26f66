/// Finds the stored fields that one release of a recipe keeps and another erases.
#pragma once

#include <string>

#include "runtime/testing/contract/mount_admin.hpp"

namespace troupe::testing {

/// A mount before and after one call.
struct mount_change {
  mount_image before, after;
};

/// Returns the path of a Cap'n Proto record in which `actual` has reset a value that `expected`
/// has kept. Empty if there is none.
[[nodiscard]] std::string record_with_erased_field(const mount_change& expected,
                                                   const mount_change& actual);

}  // namespace troupe::testing
