#include "actors/tree/configured_options.hpp"

#include <algorithm>

#include "actors/tree/memory_limit.hpp"

namespace troupe::tree {

tree_options options_of(const sdk::option_values& values, sdk::disk& disk) {
  const auto& schemes = values.list("acl_schemes");
  const auto allows = [&](const char* scheme) {
    return std::find(schemes.begin(), schemes.end(), scheme) != schemes.end();
  };
  tree_options options;
  options.extended_types = values.boolean("extended_types");
  options.enforce_quota = values.boolean("enforce_quota");
  options.initial_access_control = values.boolean("initial_access_control");
  options.skip_acl = values.boolean("skip_acl");
  options.schemes = {allows("digest"), allows("ip"), allows("x509"), allows("sasl")};
  options.decision_accesses = static_cast<std::size_t>(values.integer("decision_accesses"));
  options.container_never_used = values.milliseconds("container_never_used");
  options.change_window_bytes = values.bytes("change_window");
  if (values.has("max_bytes"))
    options.max_bytes = values.bytes("max_bytes");
  else if (const auto memory = available_memory(disk))
    options.max_bytes = default_max_bytes(*memory);
  if (values.has("max_watch_bytes"))
    options.max_watch_bytes = values.bytes("max_watch_bytes");
  else if (const auto memory = available_memory(disk))
    options.max_watch_bytes = default_max_watch_bytes(*memory);
  options.retry_window = values.milliseconds("retry_window");
  if (values.has("max_retry_bytes"))
    options.max_retry_bytes = values.bytes("max_retry_bytes");
  else if (options.max_bytes != 0)
    options.max_retry_bytes = std::max<std::uint64_t>(options.max_bytes / 8, 8 << 20);
  return options;
}

}  // namespace troupe::tree
