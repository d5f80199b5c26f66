#include <troupe/base/feature_level.hpp>

#include <troupe/base/text.hpp>

namespace troupe {

std::string to_string(feature_level level) { return std::to_string(static_cast<int>(level)); }

std::string level_obstacle(const level_status& status) {
  const auto member = formatted("member {}", status.limited_by.value);
  switch (status.limit) {
  case level_limit::older_release:
    return member + " runs an older release; upgrade it";
  case level_limit::max_level:
    return formatted("{} has max_level; restart it without that option once all members are "
                     "upgraded, which ends the way back to the previous release",
                     member);
  case level_limit::none:
    break;
  }
  if (!status.absent) return {};
  return formatted("member {} is absent; upgrade and start it, or remove it", status.absent->value);
}

std::string level_refusal(std::string_view feature, feature_level needed,
                          const level_status& status) {
  const auto obstacle = level_obstacle(status);
  return formatted("{} needs feature level {}; finish the upgrade first{}", feature,
                   to_string(needed), obstacle.empty() ? "" : ": " + obstacle);
}

}  // namespace troupe
