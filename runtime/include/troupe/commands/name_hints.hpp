/// Suggests the nearest name when a command names an object that does not exist.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <algorithm>
#include <stdexcept>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/sdk/component_type.hpp>

namespace troupe::cli {

/// Returns the names of one kind of object, as far as the caller may read them.
using name_lister = std::vector<std::string> (*)(recipe_client&);

/// Returns `field` of the elements of `list`, from the first ten pages of `method`. A hint must not
/// change a command's outcome, so an error only ends the list.
inline std::vector<std::string> listed_names(recipe_client& client, const std::string& method,
                                             const std::string& list, const std::string& field,
                                             json_value params = json_value::object()) {
  constexpr int max_pages = 10;
  std::vector<std::string> names;
  try {
    for (int i = 0; i < max_pages; ++i) {
      const auto page = client.call(method, params);
      for (const auto& element : page.at(list))
        names.push_back(element.value(field, ""));
      if (page.value("next", "").empty()) break;
      params["after"] = page.at("next");
    }
  } catch (const std::runtime_error&) {
    return names;
  }
  return names;
}

/// Returns `; did you mean "NAME"?`, or an empty text if `name` is known or none is near.
inline std::string name_hint(const std::string& name, const std::vector<std::string>& known) {
  if (std::ranges::count(known, name) != 0) return {};
  const auto meant = sdk::nearest(name, known);
  return meant.empty() ? "" : formatted("; did you mean \"{}\"?", harmless(meant));
}

/// Runs `work`, and adds the hint to a refusal with `no_node`.
template <class Work>
int with_name_hint(recipe_client& client, const std::string& name, name_lister known,
                   const Work& work) {
  try {
    return work();
  } catch (const recipe_refusal& refusal) {
    if (refusal.error != error_code::no_node || name.empty()) throw;
    throw recipe_refusal{refusal.error, refusal.what() + name_hint(name, known(client))};
  }
}

/// As `recipe_commands::add`, for a subcommand about the object that the argument `subject` names.
template <class Arguments>
declared_command<Arguments> add_with_hint(const recipe_commands& commands, const std::string& name,
                                          const std::string& summary,
                                          int (*run)(recipe_client&, const Arguments&),
                                          std::string Arguments::* subject, name_lister known) {
  struct binding {
    Arguments given;
    int (*run)(recipe_client&, const Arguments&);
    std::string Arguments::* subject;
    name_lister known;
  };
  const auto run_bound = [](recipe_client& client, const binding& bound) {
    return with_name_hint(client, bound.given.*bound.subject, bound.known,
                          [&] { return bound.run(client, bound.given); });
  };
  const auto declared = commands.add(name, summary, +run_bound);
  declared.given = {Arguments{}, run, subject, known};
  return {declared.command, declared.given.given};
}

}  // namespace troupe::cli
