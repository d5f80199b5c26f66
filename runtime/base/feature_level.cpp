#include <troupe/base/feature_level.hpp>

namespace troupe {

std::string to_string(feature_level level) { return std::to_string(static_cast<int>(level)); }

std::string first_release_of(feature_level level) { return "0." + to_string(level) + ".0"; }

std::string level_obstacle(const level_status& status) {
  const auto member = "member " + std::to_string(status.limited_by.value);
  const auto removal = "; restart it without that option once all members are upgraded, which ends "
                       "the way back to release " +
                       first_release_of(status.level);
  switch (status.limit) {
  case level_limit::older_release:
    return member + " runs an older release; upgrade it";
  case level_limit::max_level:
    return member + " has max_level" + removal;
  case level_limit::allow_downgrade:
    return member + " has allow_downgrade" + removal;
  case level_limit::none:
    break;
  }
  if (!status.absent) return {};
  return "member " + std::to_string(status.absent->value) + " is absent; start it with release " +
         first_release_of(program_level) + ", or remove it";
}

std::string level_refusal(std::string_view feature, feature_level needed,
                          const level_status& status) {
  const auto obstacle = level_obstacle(status);
  return std::string{feature} + " needs feature level " + to_string(needed) + " (release " +
         first_release_of(needed) + " or later on all members); finish the upgrade first" +
         (obstacle.empty() ? "" : ": " + obstacle);
}

}  // namespace troupe
