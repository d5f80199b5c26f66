/// Options that repeat under names which the deployment file chooses. A type that declares
/// `receivers.*.format` accepts `receivers: { ops: { format: slack } }`, and gets the value as
/// `receivers.ops.format`. A required option is required in each entry.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/options.hpp>

namespace troupe::sdk {

inline constexpr std::string_view any_entry = ".*.";

inline bool is_per_entry(const option_spec& spec) {
  return spec.name.find(any_entry) != std::string::npos;
}

/// Returns the names of the entries of `group`, such as "ops" for "receivers".
inline std::set<std::string> entry_names(const option_values& values, const std::string& group) {
  std::set<std::string> names;
  const auto start = group.size() + 1;
  for (const auto& [option, value] : values.all())
    if (option.starts_with(group + '.'))
      names.insert(option.substr(start, option.find('.', start) - start));
  names.erase("*");
  return names;
}

/// Returns `specs` with a copy of each per-entry option for every entry of `values` or `others`.
inline std::vector<option_spec> expand_entries(const std::vector<option_spec>& specs,
                                               const option_values& values,
                                               const option_values& others = {}) {
  std::vector<option_spec> expanded;
  for (const auto& spec : specs) {
    if (!is_per_entry(spec)) {
      expanded.push_back(spec);
      continue;
    }
    const auto group = spec.name.substr(0, spec.name.find('.'));
    auto names = entry_names(values, group);
    names.merge(entry_names(others, group));
    for (const auto& name : names)
      expanded.emplace_back(spec).name.replace(group.size() + 1, 1, name);
  }
  return expanded;
}

}  // namespace troupe::sdk
