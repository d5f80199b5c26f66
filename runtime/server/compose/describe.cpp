#include "runtime/server/compose/describe.hpp"

#include <algorithm>
#include <map>

#include "runtime/base/config/option_scalar.hpp"
#include <troupe/base/text.hpp>
#include <troupe/config/diagnostic.hpp>

namespace troupe::compose {

namespace {

using sdk::component_type;
using sdk::option_kind;
using sdk::option_spec;

std::string kind_name(const option_spec& spec) {
  switch (spec.kind) {
  case option_kind::boolean:
    return "true or false";
  case option_kind::integer:
    return spec.unit.empty() ? "number" : "number of " + spec.unit;
  case option_kind::size_bytes:
    return "size";
  case option_kind::duration:
    return "duration";
  case option_kind::text:
    return "text";
  case option_kind::choice:
    return "one of " + config::one_of(spec.choices);
  case option_kind::address:
    return "host:port";
  case option_kind::list_of_text:
    return "list of texts";
  case option_kind::addresses_by_id:
    return "mapping from server id to host:port";
  case option_kind::ids:
    return "list of server ids";
  case option_kind::numbers_by_id:
    return spec.unit.empty() ? "mapping from server id to number"
                             : "mapping from server id to number of " + spec.unit;
  case option_kind::groups_of_ids:
    return "list of lists of server ids";
  }
  return {};
}

std::string default_of(const option_spec& spec) {
  if (spec.required) return "required";
  if (std::holds_alternative<std::monostate>(spec.default_value)) return "not set by default";
  return "default " + config::format_option(spec.default_value);
}

const char* policy_text(sdk::failure_policy policy) {
  switch (policy) {
  case sdk::failure_policy::stop_node:
    return "the server stops";
  case sdk::failure_policy::restart:
    return "it is restarted, with back-off; a failure during startup stops the server";
  case sdk::failure_policy::dispensable:
    return "it is restarted, with back-off; the server stays ready without it";
  }
  return "";
}

std::string role_text(const sdk::role_ref& role) {
  return formatted("{}, version {}", role.name, role.version);
}

std::string role_yaml(const sdk::role_ref& role) {
  return formatted("role: {}, version: {}", role.name, role.version);
}

/// Free text as a YAML scalar.
std::string yaml_text(const std::string& text) {
  std::string out = "\"";
  for (char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    out += c == '\n' ? ' ' : c;
  }
  return out + '"';
}

std::string padded(std::string text, std::size_t width) {
  text.resize(std::max(text.size(), width), ' ');
  return text;
}

std::string option_yaml(const option_spec& spec, const std::string& indent) {
  const bool has_default = !std::holds_alternative<std::monostate>(spec.default_value);
  std::string out = indent + spec.name + ":\n";
  const auto line = [&](const std::string& key, const std::string& value) {
    out += formatted("{}  {}: {}\n", indent, key, value);
  };
  line("doc", yaml_text(spec.doc));
  line("takes", yaml_text(describe_option(spec)));
  line("required", spec.required ? "true" : "false");
  if (spec.is_reloadable) line("reloadable", "true");
  if (spec.is_agreed && !spec.is_secret) line("must_agree", "true");
  if (has_default) line("default", config::format_option(spec.default_value));
  return out;
}

}  // namespace

const char* name_of(sdk::failure_policy policy) {
  switch (policy) {
  case sdk::failure_policy::stop_node:
    return "stop_node";
  case sdk::failure_policy::restart:
    return "restart";
  case sdk::failure_policy::dispensable:
    return "dispensable";
  }
  return "";
}

std::string option_marks(const sdk::option_spec& spec) {
  return std::string{spec.is_reloadable ? "; reloadable" : ""} +
         (spec.is_agreed && !spec.is_secret ? "; members must agree" : "");
}

std::string describe_option(const option_spec& spec) {
  auto out = kind_name(spec);
  if (spec.minimum && spec.maximum) {
    out += formatted(", from {} to {}", config::format_bound(spec, *spec.minimum),
                     config::format_bound(spec, *spec.maximum));
  } else if (spec.minimum) {
    out += ", at least " + config::format_bound(spec, *spec.minimum);
  } else if (spec.maximum) {
    out += ", at most " + config::format_bound(spec, *spec.maximum);
  }
  return out;
}

std::string describe_types(const sdk::catalog& types) {
  std::map<std::string, std::vector<const component_type*>> by_role;
  std::size_t width = 0;
  for (const auto* type : types.all()) {
    by_role[type->gives.name].push_back(type);
    width = std::max(width, type->name.size());
  }
  std::string out;
  for (const auto& [role, givers] : by_role) {
    out += (out.empty() ? "" : "\n") + role + '\n';
    for (const auto* type : givers) {
      out += formatted("  {}  {}{}\n", padded(type->name, width), type->summary,
                       type->plugin.empty() ? "" : formatted(" (plugin {})", type->plugin));
    }
  }
  return out + "\n`troupe describe TYPE` shows what a type needs and its options.\n";
}

std::string describe_types_yaml(const sdk::catalog& types) {
  std::string out;
  for (const auto* type : types.all())
    out += describe_type_yaml(*type);
  return out.empty() ? "{}\n" : out;
}

std::string describe_type(const component_type& type) {
  std::string out = formatted("{}: {}\n\n", type.name, type.summary);
  if (!type.plugin.empty()) out += formatted("plugin      {}\n", type.plugin);
  out += formatted("gives       {}\n", role_text(type.gives));
  if (type.needs.empty()) out += "needs       nothing\n";
  for (const auto& need : type.needs) {
    out += formatted("needs       {} (wire {}{}", role_text(need.role), need.wire,
                     need.optional ? ", optional)\n" : ")\n");
  }
  out += formatted("on failure  {}\n", policy_text(type.on_failure));
  if (type.options.empty()) return out + "options     none\n";
  out += "options\n";
  for (const auto& spec : type.options) {
    out += formatted("  {}  ({}; {}{})\n", spec.name, describe_option(spec), default_of(spec),
                     option_marks(spec));
    out += formatted("      {}\n", spec.doc);
  }
  return out;
}

std::string describe_type_yaml(const component_type& type) {
  std::string out = formatted("{}:\n  summary: {}\n", type.name, yaml_text(type.summary));
  if (!type.plugin.empty()) out += formatted("  plugin: {}\n", type.plugin);
  out += formatted("  gives: {{ {} }}\n", role_yaml(type.gives));
  out += type.needs.empty() ? "  needs: {}\n" : "  needs:\n";
  for (const auto& need : type.needs) {
    out += formatted("    {}: {{ {}, optional: {} }}\n", need.wire, role_yaml(need.role),
                     need.optional ? "true" : "false");
  }
  out += formatted("  on_failure: {}\n", name_of(type.on_failure));
  out += type.options.empty() ? "  options: {}\n" : "  options:\n";
  for (const auto& spec : type.options)
    out += option_yaml(spec, "    ");
  return out;
}

}  // namespace troupe::compose
