#include "runtime/server/compose/retired_options.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/feature_level.hpp>
#include <troupe/base/text.hpp>

namespace troupe::compose {
namespace {

constexpr std::string_view every_value = "*";

/// A value that is neither `accepted` nor `tolerated` is an error.
struct retired_option {
  std::string_view owner;  ///< A component type, or a role for all types that give it.
  std::string_view name;
  std::string_view accepted;   ///< Asks for what now always happens, and so passes silently.
  std::string_view tolerated;  ///< Troupe has shipped it, so it only gets a warning. Or empty.
  std::string_view reason;
  std::string_view advice = "delete the option";
};

constexpr std::array retired_options{
    retired_option{.owner = "recipe",
                   .name = "inherit_acl",
                   .accepted = "true",
                   .tolerated = "false",
                   .reason = "a new znode below a mount always inherits its parent's ACL"},
    retired_option{.owner = "gateway.http",
                   .name = "local_admins",
                   .accepted = "[]",
                   .tolerated = "",
                   .reason = "one list now applies to all ports",
                   .advice = "move the option to the section `node`, whose default is "
                             "[troupe-backup]"},
    retired_option{.owner = "broadcast",
                   .name = "allow_downgrade",
                   .accepted = "false",
                   .tolerated = "",
                   .reason = "the feature level never falls"},
    retired_option{.owner = "recipe",
                   .name = "remembered_bytes",
                   .accepted = every_value,
                   .tolerated = "",
                   .reason = "the tree stores the results of all calls"},
};

/// Returns null if the option is not retired. A type may declare a retired name for itself.
const retired_option* find_retired_option(const sdk::component_type& type, std::string_view name) {
  if (std::ranges::count(type.options, name, &sdk::option_spec::name) > 0) return nullptr;
  for (const auto& option : retired_options) {
    if (option.name == name && (option.owner == type.name || option.owner == type.gives.name))
      return &option;
  }
  return nullptr;
}

bool is_written_as(const config::located_value& value, std::string_view text) {
  if (text == every_value) return true;
  if (value.is_sequence()) return value.items.empty() && text == "[]";
  return value.is_scalar() && !text.empty() && value.text == text;
}

/// The option's range excludes these levels too, but its error would not say what to do.
bool holds_retired_level(const sdk::component_type& type, const config::located_entry& written) {
  if (type.gives.name != "broadcast" || written.key.text != "max_level") return false;
  const auto& text = written.value.text;
  const auto level = parse_number<int>(text).value_or(0);
  return level > 0 && level < static_cast<int>(min_level) && text == std::to_string(level);
}

sdk::option_problem retired_level_problem(const std::string& level) {
  return {"max_level", formatted("max_level is {}, but the lowest feature level is 8", level),
          "set it to 8 or delete it. With 8, the whole ensemble rises to level 8, and can return "
          "only to 0.8.0. Without it, the level rises to 9 once all members are upgraded, and "
          "there is no way back. See docs/operate/upgrade.md"};
}

}  // namespace

std::vector<retired_value> remove_retired_options(config::component_entry& entry,
                                                  const sdk::component_type& type) {
  std::vector<retired_value> found;
  std::erase_if(entry.options.entries, [&](const config::located_entry& written) {
    if (holds_retired_level(type, written)) {
      found.push_back({sdk::severity::error, retired_level_problem(written.value.text)});
      return true;
    }
    const auto& name = written.key.text;
    const auto* const retired = find_retired_option(type, name);
    if (retired == nullptr) return false;
    if (written.value.broken || is_written_as(written.value, retired->accepted)) return true;
    const auto level = is_written_as(written.value, retired->tolerated) ? sdk::severity::warning
                                                                        : sdk::severity::error;
    const auto message =
        formatted("{} no longer has the option {}: {}", type.name, name, retired->reason);
    found.push_back({level, {name, message, std::string{retired->advice}}});
    return true;
  });
  return found;
}

}  // namespace troupe::compose
