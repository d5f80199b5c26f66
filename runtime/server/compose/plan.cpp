#include "runtime/server/compose/plan.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "runtime/server/compose/composition.hpp"
#include "runtime/server/compose/findings.hpp"
#include "runtime/server/compose/plan_order.hpp"
#include "runtime/server/compose/plan_wires.hpp"
#include "runtime/server/compose/retired_options.hpp"
#include "runtime/base/config/option_reader.hpp"

namespace troupe::compose {

namespace {

constexpr const char* types_hint =
    "`troupe describe` lists the types; add --plugin NAME for a plugin's types";

bool has_all_options(const sdk::component_type& type, const config::component_entry& entry) {
  return std::ranges::all_of(entry.options.entries, [&](const auto& given) {
    return std::ranges::any_of(type.options, [&](const sdk::option_spec& spec) {
      return spec.name.substr(0, spec.name.find('.')) == given.key.text;
    });
  });
}

/// A shared prefix such as `recipe.` alone makes no typo likely.
bool is_likely_typo(const std::string& given, const std::string& type) {
  const auto own_part = [](const std::string& name) { return name.substr(name.find('.') + 1); };
  return !sdk::nearest(own_part(given), {own_part(type)}).empty();
}

/// Returns the types that an unknown one may stand for. If the entry's options fit only one of
/// several types with its prefix, such as `election.`, they outweigh the spelling. If two fit and
/// the spelling resembles neither, it returns both.
std::vector<std::string> intended_types(const config::component_entry& entry,
                                        const sdk::catalog& types) {
  const auto prefix = entry.type.text.substr(0, entry.type.text.find('.')) + '.';
  auto related = types.all();
  std::erase_if(related, [&](const auto* type) { return !type->name.starts_with(prefix); });
  const auto unfit =
      std::erase_if(related, [&](const auto* type) { return !has_all_options(*type, entry); });
  if (unfit > 0 && related.size() == 1) return {related.front()->name};
  const auto similar = types.suggest(entry.type.text);
  if (similar.empty()) return {};
  if (related.size() == 2 && !is_likely_typo(entry.type.text, similar))
    return {related.front()->name, related.back()->name};
  return {similar};
}

/// @param incomplete a plugin is missing, so that a type may be unknown because of that.
const sdk::component_type* find_type(const config::component_entry& entry,
                                     const sdk::catalog& types, bool incomplete,
                                     config::report& errors) {
  if (entry.type.text.empty()) {
    // A missing type is reported already; one that is there but empty is not.
    if (entry.type.where.line > 0) {
      errors.error(entry.type.where, "the type is empty", types_hint);
    }
    return nullptr;
  }
  const auto* type = types.find(entry.type.text);
  if (type == nullptr) {
    auto meant = intended_types(entry, types);
    if (incomplete && (meant.size() != 1 || !is_likely_typo(entry.type.text, meant.front())))
      return nullptr;
    for (auto& name : meant)
      name = config::quoted(name);
    errors.error(entry.type.where, "there is no component type " + config::quoted(entry.type.text),
                 meant.empty() ? types_hint : formatted("did you mean {}?", config::one_of(meant)));
  }
  return type;
}

}  // namespace

bool planned_component::has_trait(std::string_view trait) const {
  return std::ranges::find(declared.traits, trait) != declared.traits.end();
}

const planned_component* plan::find_type(std::string_view type) const {
  const auto found = std::ranges::find_if(
      components, [&](const auto& component) { return component.type->name == type; });
  return found == components.end() ? nullptr : &*found;
}

const planned_component* plan::find(std::string_view name) const {
  const auto found = std::find_if(components.begin(), components.end(),
                                  [&](const planned_component& c) { return c.name == name; });
  return found == components.end() ? nullptr : &*found;
}

plan make_plan(const config::deployment_file& file, const sdk::catalog& types,
               config::report& errors) {
  plan result;
  result.node_id = static_cast<std::uint8_t>(file.node_id);
  result.data_dir = file.data_dir;
  result.zookeeper_data_dir = file.zookeeper_data_dir;
  result.zookeeper_log_dir = file.zookeeper_log_dir;
  result.zookeeper_allow_missing_log = file.zookeeper_allow_missing_log;
  result.zookeeper_has_data = file.zookeeper_has_data;
  result.reactors = static_cast<std::size_t>(file.reactors);
  result.io_threads = static_cast<std::size_t>(file.io_threads);
  result.scheduling = file.scheduling;
  result.io_uring = file.io_uring;
  result.busy_poll = file.busy_poll;
  result.log_level = file.log_level;
  std::vector<wiring> members;
  for (const auto& entry : file.components) {
    members.push_back({&entry, find_type(entry, types, file.plugins_broken, errors), {}});
  }
  resolve_wires(members, types, errors);
  for (const auto index : wiring_order(members, errors)) {
    const auto& member = members[index];
    planned_component component;
    component.name = member.entry->name.text;
    component.type = member.type;
    component.reactor = static_cast<std::size_t>(member.entry->reactor);
    if (member.type != nullptr) {
      findings found{file, errors, result.warnings};
      auto entry = *member.entry;
      for (auto& [level, problem] : remove_retired_options(entry, *member.type))
        found.add(level, component, std::move(problem));
      component.options =
          config::read_options(entry, *member.type, server_id{result.node_id}, errors);
    }
    for (const auto& [wire, target] : member.wires) {
      component.wires[wire] = members[target].entry->name.text;
    }
    result.components.push_back(std::move(component));
  }
  check_composition(result, file, errors);
  return result;
}

}  // namespace troupe::compose
