#include "runtime/program/cli/deployment_schema.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/sdk/named_options.hpp>

#include "runtime/base/config/deployment_file.hpp"
#include "runtime/base/config/option_scalar.hpp"
#include "runtime/server/compose/describe.hpp"

namespace troupe::cli {
namespace {

using namespace std::chrono_literals;
using schema_json = nlohmann::ordered_json;
using sdk::option_kind;
using sdk::option_spec;

/// `${NAME}`, `${NAME:-default}` or `${node.id}`, anywhere in a value.
constexpr const char* variable_pattern = R"(\$\{(node\.id|[A-Za-z_][A-Za-z0-9_]*(:-[^}]*)?)\})";
constexpr const char* server_id_pattern = "^([1-9][0-9]?|1[0-9][0-9]|2[0-4][0-9]|25[0-4])$";

/// A value of `type`, or a string of that form, or a string with a variable. The server reads
/// every scalar as text, so quotes around a number change nothing.
schema_json scalar_schema(const char* type, const std::string& form, const std::string& expected) {
  return {{"type", type == std::string{"string"} ? schema_json(type)
                                                 : schema_json::array({type, "string"})},
          {"pattern", "^(" + form + ")$|" + variable_pattern},
          {"patternErrorMessage", formatted("Expected {}, or ${{VARIABLE}}.", expected)}};
}

schema_json text_schema() { return {{"type", {"string", "number", "boolean"}}}; }

schema_json variable_schema() { return {{"type", "string"}, {"pattern", variable_pattern}}; }

schema_json integer_schema(std::optional<std::int64_t> min, std::optional<std::int64_t> max) {
  auto schema = scalar_schema("integer", "-?(0|[1-9][0-9]*)", "a whole number");
  if (min) schema["minimum"] = *min;
  if (max) schema["maximum"] = *max;
  return schema;
}

schema_json quantity_schema(const std::string& units, const std::string& expected) {
  return scalar_schema("string", R"(\+?(([0-9]+(\.[0-9]*)?|\.[0-9]+)()" + units + "))+", expected);
}

schema_json address_schema() {
  return scalar_schema("string",
                       R"(([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+(%[A-Za-z0-9._-]+)?\]):)"
                       "(0|[1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|"
                       "655[0-2][0-9]|6553[0-5])",
                       "host:port");
}

schema_json list_schema(schema_json item) {
  return {{"type", "array"}, {"items", std::move(item)}};
}

schema_json closed_object() { return {{"type", "object"}, {"additionalProperties", false}}; }

schema_json by_server_id(schema_json value) {
  auto schema = closed_object();
  schema["patternProperties"][server_id_pattern] = std::move(value);
  return schema;
}

schema_json schema_of_kind(const option_spec& spec) {
  switch (spec.kind) {
  case option_kind::boolean:
    return scalar_schema("boolean", "true|True|TRUE|false|False|FALSE", "true or false");
  case option_kind::integer:
    return integer_schema(spec.minimum, spec.maximum);
  case option_kind::size_bytes:
    return quantity_schema("B|KiB|MiB|GiB|TiB", "a size such as 64MiB");
  case option_kind::duration:
    return quantity_schema("ns|us|ms|s|m|h|d", "a duration such as 200ms or 1h30m");
  case option_kind::choice:
    return {{"anyOf", {schema_json{{"enum", spec.choices}}, variable_schema()}}};
  case option_kind::address:
    return address_schema();
  case option_kind::list_of_text:
    return list_schema(text_schema());
  case option_kind::addresses_by_id:
    return by_server_id(address_schema());
  case option_kind::ids:
    return list_schema(integer_schema(1, 254));
  case option_kind::numbers_by_id:
    return by_server_id(integer_schema(spec.minimum, spec.maximum));
  case option_kind::groups_of_ids:
    return list_schema(list_schema(integer_schema(1, 254)));
  case option_kind::text:
    break;
  }
  return text_schema();
}

/// Returns null if the option has no default.
schema_json default_in_json(const sdk::option_value& value) {
  if (std::holds_alternative<std::monostate>(value)) return nullptr;
  if (const auto* flag = std::get_if<bool>(&value)) return *flag;
  if (const auto* number = std::get_if<std::int64_t>(&value)) return *number;
  if (const auto* text = std::get_if<std::string>(&value)) return *text;
  if (const auto* where = std::get_if<sdk::address>(&value)) return sdk::to_string(*where);
  if (const auto* list = std::get_if<std::vector<std::string>>(&value)) return *list;
  return config::format_option(value);
}

/// Adds the options to the properties of `object`. `timeout.min` goes into the group `timeout`.
void add_option_schemas(schema_json& object, const std::vector<option_spec>& specs) {
  for (const auto& spec : specs) {
    auto schema = schema_of_kind(spec);
    schema["description"] = formatted("{} ({})", spec.doc, compose::describe_option(spec));
    if (auto value = default_in_json(spec.default_value); !value.is_null())
      schema["default"] = std::move(value);

    const auto dot = spec.name.find('.');
    const auto top = spec.name.substr(0, dot);
    if (spec.required && !sdk::is_per_entry(spec)) {
      auto& required = object["required"];
      if (required.empty() || required.back() != top) required.push_back(top);
    }
    auto& property = object["properties"][top];
    if (dot == std::string::npos) {
      property = std::move(schema);
      continue;
    }
    if (sdk::is_per_entry(spec)) property["type"] = "object";
    auto& group = sdk::is_per_entry(spec) ? property["additionalProperties"] : property;
    if (group.is_null()) group = closed_object();
    const auto key = spec.name.substr(spec.name.rfind('.') + 1);
    group["properties"][key] = std::move(schema);
    if (spec.required) group["required"].push_back(key);
  }
}

schema_json section_schema(const char* description, const std::vector<option_spec>& specs) {
  auto schema = closed_object();
  schema["description"] = description;
  add_option_schemas(schema, specs);
  return schema;
}

schema_json node_schema() {
  return section_schema(
      "This server.",
      {// A file for all members may leave the id to --set.
       option_spec::integer("id", "The server's id. Set it here, or with --set node.id=ID.")
           .between(1, 254)
           .not_required(),
       option_spec::text("data_dir",
                         "The data directory. A relative path starts at the working directory. "
                         "Required, except with storage.memory.")
           .not_required(),
       option_spec::list("local_admins",
                         "Users of this machine, by name or id, whose loopback connections may "
                         "back up, reload, manage users and store a job's command. Root and the "
                         "server's user always may. Do not list the user of a proxy.")
           .by_default(std::vector<std::string>{config::backup_user})
           .reloadable(),
       option_spec::text("zookeeper_data_dir", "ZooKeeper's dataDir, imported at the first start.")
           .not_required(),
       option_spec::text("zookeeper_log_dir", "ZooKeeper's dataLogDir, if it has one.")
           .not_required(),
       option_spec::boolean("zookeeper_allow_missing_log",
                            "Allows the import even if ZooKeeper's transaction log is missing. "
                            "This can lose writes.")
           .by_default(false),
       option_spec::boolean("zookeeper_has_data",
                            "Declares that ZooKeeper has data, so that the server does not serve "
                            "an empty tree if that data is missing. If left out: true with "
                            "zookeeper_data_dir, and otherwise false.")
           .not_required()});
}

schema_json runtime_schema() {
  return section_schema(
      "Threads and event loops.",
      {option_spec::integer("reactors", "The number of threads that run components. A component "
                                        "runs on the first one unless its `on` names another.")
           .between(1, config::max_reactors)
           .by_default(1),
       option_spec::integer("io_threads",
                            "The number of threads that read, write and encrypt for the clients "
                            "of each reactor. They need idle processors.")
           .between(0, config::max_io_threads)
           .by_default(0),
       option_spec::choice(
           "scheduling", {"auto", "normal", "batch"},
           "When reactor threads use Linux's SCHED_BATCH policy: with many local clients (auto), "
           "never (normal), or with many clients on any host (batch).")
           .by_default("auto"),
       option_spec::boolean("io_uring",
                            "Batches system calls with io_uring, where Linux allows it.")
           .by_default(true),
       option_spec::duration("busy_poll",
                             "Maximum time that reactor threads poll for a message before they "
                             "sleep.")
           .between(0ms, 1ms)
           .by_default(0ms),
       option_spec::choice("log_level", {"debug", "info", "warning", "error"},
                           "The lowest level of events that the server logs.")
           .not_required()
           .reloadable()});
}

schema_json plugins_schema(const sdk::catalog& types) {
  std::set<std::string> names;
  for (const auto* type : types.all())
    if (!type->plugin.empty()) names.insert(type->plugin);
  const schema_json by_name{{"type", "string"},
                            {"pattern", std::string{"^[^/]+$|"} + variable_pattern},
                            {"examples", names}};
  auto schema = list_schema(
      {{"anyOf",
        {by_name,
         section_schema(
             "A plugin outside the search path.",
             {option_spec::text(
                 "path",
                 "The plugin's library. A relative path starts at this file's directory.")})}}});
  schema["description"] = "Shared libraries with more component types.";
  schema["maxItems"] = config::max_plugins;
  return schema;
}

std::string summary_with_plugin(const sdk::component_type& type) {
  return type.summary +
         (type.plugin.empty() ? "" : formatted(" Needs the plugin {}.", type.plugin));
}

schema_json type_schema(const sdk::component_type& type) {
  auto wires = closed_object();
  wires["description"] = "The components to use, where several provide the same role.";
  for (const auto& need : type.needs) {
    wires["properties"][need.wire] = {
        {"type", "string"},
        {"description", formatted("A component that provides the role {}.", need.role.name)}};
  }
  auto schema = closed_object();
  schema["properties"]["type"]["description"] = summary_with_plugin(type);
  schema["properties"]["wires"] = std::move(wires);
  add_option_schemas(schema, {option_spec::integer(
                                  "on", "The index of the reactor thread that runs the component.")
                                  .between(0, config::max_reactors - 1)
                                  .by_default(0)});
  add_option_schemas(schema, type.options);
  return schema;
}

/// Selects the options by `type` with if and then. A choice among all types would make an editor
/// report the mistakes of the wrong type.
schema_json component_schema(const sdk::catalog& types) {
  schema_json names;
  schema_json schema{{"type", "object"}, {"required", schema_json::array({"type"})}};
  for (const auto* type : types.all()) {
    names["enum"].push_back(type->name);
    names["enumDescriptions"].push_back(summary_with_plugin(*type));
    schema_json rule;
    rule["if"]["properties"]["type"]["const"] = type->name;
    rule["if"]["required"] = schema_json::array({"type"});
    rule["then"] = type_schema(*type);
    schema["allOf"].push_back(std::move(rule));
  }
  schema["properties"]["type"] = {{"description", "The component's type."},
                                  {"anyOf", {std::move(names), variable_schema()}}};
  return schema;
}

}  // namespace

std::string deployment_schema(const sdk::catalog& types) {
  auto components = closed_object();
  components["description"] = "The server's components, by name.";
  components["minProperties"] = 1;
  components["maxProperties"] = config::max_components;
  components["propertyNames"]["not"]["enum"] = schema_json::array({"node", "runtime"});
  components["patternProperties"]["^[a-z][a-z0-9_-]{0,63}$"] = component_schema(types);

  schema_json root{{"$schema", "http://json-schema.org/draft-07/schema#"},
                   {"title", "Troupe deployment file"}};
  root.update(closed_object());
  add_option_schemas(root,
                     {option_spec::integer("troupe", "The version of the deployment file format.")
                          .between(config::deployment_format, config::deployment_format)});
  root["required"].push_back("node");
  root["required"].push_back("components");
  root["patternProperties"]["^x-"]["description"] = "Ignored; a place for YAML anchors.";
  root["properties"]["node"] = node_schema();
  root["properties"]["runtime"] = runtime_schema();
  root["properties"]["plugins"] = plugins_schema(types);
  root["properties"]["components"] = std::move(components);
  return root.dump(2, ' ', false, schema_json::error_handler_t::replace) + '\n';
}

}  // namespace troupe::cli
