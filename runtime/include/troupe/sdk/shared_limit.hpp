/// A limit on a mount's objects that one user cannot exhaust (docs/operate/quotas.md).
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::sdk {

struct shared_limit {
  std::string_view name;  ///< As for `txn::check_limit`.
  std::uint64_t max = 0;
  znode counted;     ///< Has one child for each object, with the object's name.
  znode objects;     ///< A user holds the object NAME if it has a write grant on `objects/NAME`.
  char slash = '/';  ///< Stands for a slash in the names below `counted`.
};

/// The number of objects that may exist beyond `max`.
[[nodiscard]] constexpr std::uint64_t reserve_of(std::uint64_t max) { return (max + 4) / 5; }

[[nodiscard]] std::uint64_t count_objects(txn& in, const shared_limit& limit);
/// Whether the caller may add an object. With access control, a user that holds few objects may use
/// the reserve. The less of it is free, the fewer objects that user may hold.
[[nodiscard]] bool has_share(txn& in, const shared_limit& limit);
/// Refuses the call with `limit_exceeded` unless `has_share`.
void require_share(txn& in, const shared_limit& limit);

/// Reports the finding `object_limit_reached` while one of the limits is reached. Call it once.
/// `subject` is that of `health::recipe_finding`.
void report_limits(recipe& owner, std::string_view subject,
                   std::function<std::vector<shared_limit>(txn&)> limits);

}  // namespace troupe::sdk
