#include "runtime/server/compose/findings.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::compose {
namespace {

/// Returns the value of an option such as `timeout.min`, or null. For `guards[0]`: the list.
const config::located_value* written_value(const config::component_entry& entry,
                                           std::string_view option) {
  const auto* value = &entry.options;
  for (const auto key : split(option.substr(0, option.find('[')), ".")) {
    const auto* found = value->find(key);
    if (found == nullptr) return nullptr;
    value = &found->value;
  }
  return value == &entry.options ? nullptr : value;
}

}  // namespace

const config::component_entry& findings::entry_of(const planned_component& component) const {
  return *std::ranges::find_if(
      file_.components, [&](const auto& entry) { return entry.name.text == component.name; });
}

bool findings::is_set(const planned_component& component, const std::string& option) const {
  return written_value(entry_of(component), option) != nullptr;
}

void findings::add(sdk::severity level, const planned_component& component,
                   sdk::option_problem problem) {
  const auto& entry = entry_of(component);
  const auto* value = written_value(entry, problem.option);
  const auto where = value != nullptr ? value->where : entry.name.where;
  if (level == sdk::severity::error) {
    errors_.error(where, std::move(problem.message), std::move(problem.hint));
    return;
  }
  warnings_.push_back(
      {location_of(where), component.name, std::move(problem.message), std::move(problem.hint)});
}

void findings::warn_at(const config::place& where, std::string section, std::string message,
                       std::string hint) {
  warnings_.push_back(
      {location_of(where), std::move(section), std::move(message), std::move(hint)});
}

std::string findings::location_of(const config::place& where) const {
  const auto& source = errors_.source_at(where.source);
  if (!source.numbered || where.line == 0) return source.name;
  return source.name + ':' + std::to_string(where.line) + ':' + std::to_string(where.column);
}

std::vector<std::string> warning_lines(const plan& deployment) {
  std::vector<std::string> lines;
  for (const auto& warning : deployment.warnings) {
    lines.push_back(formatted("{}: warning: {}", warning.location, warning.message));
    if (!warning.hint.empty()) lines.push_back("      = hint: " + warning.hint);
  }
  return lines;
}

void log_warnings(const plan& deployment) {
  for (const auto& warning : deployment.warnings) {
    sdk::log::warning("deployment_warning", {{"at", warning.location},
                                             {"component", warning.component},
                                             {"reason", warning.message},
                                             {"do", warning.hint}});
  }
}

}  // namespace troupe::compose
