#include "runtime/server/compose/retired_options.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::compose {
namespace {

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
  if (value.is_sequence()) return value.items.empty() && text == "[]";
  return value.is_scalar() && !text.empty() && value.text == text;
}

}  // namespace

std::vector<retired_value> remove_retired_options(config::component_entry& entry,
                                                  const sdk::component_type& type) {
  std::vector<retired_value> found;
  std::erase_if(entry.options.entries, [&](const config::located_entry& written) {
    const auto& name = written.key.text;
    const auto* const retired = find_retired_option(type, name);
    if (retired == nullptr) return false;
    if (written.value.broken || is_written_as(written.value, retired->accepted)) return true;
    const auto level = is_written_as(written.value, retired->tolerated) ? sdk::severity::warning
                                                                        : sdk::severity::error;
    const auto message =
        type.name + " no longer has the option " + name + ": " + std::string{retired->reason};
    found.push_back({level, {name, message, std::string{retired->advice}}});
    return true;
  });
  return found;
}

}  // namespace troupe::compose
