#include "actors/broadcast/level_start.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::broadcast {

level_offer own_level_offer(const sdk::option_values& options) {
  level_offer own;
  if (options.has("max_level"))
    own.max_level = static_cast<feature_level>(options.integer("max_level"));
  return own;
}

feature_level recover_required_level(const role::storage::recovery::end& stored,
                                     feature_level loaded, const level_offer& own) {
  const auto required = std::max(stored.required_level, loaded);
  if (own.max_level != feature_level::none && own.max_level < required) {
    sdk::log::warning(
        "downgrade_impossible",
        {{"reason", formatted("the data has reached feature level {}, which no option takes back",
                              to_string(required))},
         {"do", "restart without max_level; for an older release, restore a backup "
                "from before the upgrade"}});
  }
  return required;
}

}  // namespace troupe::broadcast
