#include "runtime/testing/contract/contract_log.hpp"

#include <algorithm>

namespace troupe::testing {

bool contract_log::write(sdk::log::level /*at*/, std::string_view name,
                         std::span<const sdk::log::field> fields, const std::string& /*line*/) {
  const auto value_of = [fields](std::string_view key) {
    const auto found = std::ranges::find(fields, key, &sdk::log::field::key);
    return found == fields.end() ? std::string{} : found->value;
  };
  if (value_of("mount") != mount_) return true;
  if (name == "recipe_message_anonymous") anonymous_receivers_.insert(value_of("receiver"));
  if (name == "recipe_timer_failed") timer_failure_ = value_of("reason");
  return true;
}

}  // namespace troupe::testing
