#include "runtime/base/config/deployment_file.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/sdk/component_type.hpp>

#include "runtime/base/config/fields.hpp"
#include "runtime/base/config/overlay.hpp"
#include <troupe/config/scalars.hpp>

namespace troupe::config {

namespace {

using shape = located_value::shape;

constexpr std::size_t max_name = 64;

/// The data directory of a server that names none. No process can create it, so the server touches
/// no other server's files, and the error for a relative path shows the cause.
constexpr const char* absent_data_dir = "/proc/self/node.data_dir-is-not-set";

/// Whether other products list their servers under this key.
bool names_ensemble(std::string_view key) {
  return key == "cluster" || key == "ensemble" || key == "members" || key == "peers" ||
         key == "servers";
}

/// Reads the parts of a deployment one by one.
class frame_reader {
public:
  frame_reader(const located_value& root, report& errors) : root_(root), errors_(errors) {}

  deployment_file run() {
    if (!check_format()) return {};
    check_top_keys();
    read_node();
    read_runtime();
    read_plugins();
    read_components();
    return std::move(file_);
  }

private:
  void check_top_keys() {
    auto others = root_;
    std::erase_if(others.entries, [](const auto& entry) { return names_ensemble(entry.key.text); });
    refuse_unknown_keys(others, {"troupe", "node", "runtime", "plugins", "components"},
                        "the deployment", errors_);
    for (const auto& entry : root_.entries) {
      if (!names_ensemble(entry.key.text)) continue;
      errors_.error(entry.key.where,
                    formatted("unknown key {} in the deployment", quoted(entry.key.text)),
                    "list the members in a component, as in peers: { type: peer.tcp, members: "
                    "{ 1: HOST:PORT, ... } }; docs/operate/ensembles.md has a whole file");
    }
  }

  bool check_format() {
    if (!root_.is_mapping()) {
      if (!root_.broken) {
        errors_.error(root_.where,
                      formatted("a deployment must be a mapping, but this is {}",
                                root_.is_null() ? "empty" : describe(root_.kind)),
                      "write `key: value` lines, beginning with `troupe: 1`");
      }
      return false;
    }
    const auto* version = root_.find("troupe");
    if (version == nullptr) {
      missing_key("troupe", "write `troupe: 1` as the first line: the version of the format");
      return true;
    }
    const auto& value = version->value;
    if (!expect_shape(value, shape::scalar, "troupe", errors_)) return true;
    if (value.text == std::to_string(deployment_format)) return true;
    errors_.error(value.where, "this program does not read deployment format " + quoted(value.text),
                  formatted("write `troupe: {}`, or use a release that reads this format",
                            deployment_format));
    return false;
  }

  /// Errors about what is not there point at the start of the file.
  void missing_key(const std::string& key, std::string hint) {
    errors_.error({0, root_.where.line, root_.where.column, 1},
                  formatted("the key {} is missing", quoted(key)), std::move(hint));
  }

  [[nodiscard]] bool has_component(const char* type) const {
    const auto* components = root_.find("components");
    return components != nullptr &&
           std::ranges::any_of(components->value.entries, [&](const auto& component) {
             const auto* given = component.value.find("type");
             return given != nullptr && given->value.text == type;
           });
  }

  void read_node() {
    const auto* node = root_.find("node");
    if (node == nullptr) {
      missing_key("node", "write node: { id: 1, data_dir: ./data }");
      return;
    }
    if (!expect_shape(node->value, shape::mapping, "node", errors_)) return;
    auto other_keys = node->value;
    if (const auto* given = node->value.find("role")) {
      errors_.error(given->key.where, "unknown key \"role\" in node",
                    "the members elect their leader; to make a member an observer, list its id in "
                    "the option `observers` of peer.tcp, as in observers: [ 4 ]");
      std::erase_if(other_keys.entries, [](const auto& entry) { return entry.key.text == "role"; });
    }
    refuse_unknown_keys(other_keys,
                        {"id", "data_dir", "local_admins", "zookeeper_data_dir",
                         "zookeeper_log_dir", "zookeeper_allow_missing_log", "zookeeper_has_data"},
                        "node", errors_);
    read_zookeeper_dirs(node->value);
    if (const auto* users = node->value.find("local_admins")) read_local_admins(users->value);
    const auto* id = node->value.find("id");
    const auto* data_dir = node->value.find("data_dir");
    if (id == nullptr) {
      errors_.error(node->key.where, "node has no id",
                    "write node: { id: 1, ... }; ids go from 1 "
                    "to 254");
    } else {
      file_.node_id = read_integer(id->value, "node.id", 1, 254, 1, errors_);
    }
    if (data_dir == nullptr && has_component("storage.memory") && !has_component("storage.wal")) {
      file_.data_dir = absent_data_dir;
    } else if (data_dir == nullptr) {
      errors_.error(node->key.where, "node has no data_dir",
                    "write node: { data_dir: ./data, ... }");
    } else if (expect_shape(data_dir->value, shape::scalar, "node.data_dir", errors_)) {
      file_.data_dir = data_dir->value.text;
      if (file_.data_dir.empty())
        errors_.error(data_dir->value.where, "node.data_dir is empty", "name a directory");
    }
  }

  void read_local_admins(const located_value& users) {
    file_.local_admins.clear();
    const auto list = read_as_list("node.local_admins", users, errors_);
    if (!list) return;
    for (const auto& user : list->items) {
      if (expect_shape(user, shape::scalar, "a user in node.local_admins", errors_))
        file_.local_admins.push_back({user.text, user.where});
    }
  }

  void read_zookeeper_dirs(const located_value& node) {
    const auto read = [&](const std::string& key) {
      const auto* entry = node.find(key);
      if (entry == nullptr || !expect_shape(entry->value, shape::scalar, "node." + key, errors_))
        return std::string{};
      if (entry->value.text.empty())
        errors_.error(entry->value.where, formatted("node.{} is empty", key), "name a directory");
      return entry->value.text;
    };
    file_.zookeeper_data_dir = read("zookeeper_data_dir");
    file_.zookeeper_log_dir = read("zookeeper_log_dir");
    const auto* log_dir = node.find("zookeeper_log_dir");
    if (log_dir != nullptr && node.find("zookeeper_data_dir") == nullptr) {
      errors_.error(log_dir->key.where, "node.zookeeper_log_dir needs node.zookeeper_data_dir",
                    "add zookeeper_data_dir with the dataDir of zoo.cfg");
    }
    if (const auto* allow = node.find("zookeeper_allow_missing_log")) {
      read_boolean(allow->value, "node.zookeeper_allow_missing_log",
                   file_.zookeeper_allow_missing_log);
      if (file_.zookeeper_allow_missing_log && node.find("zookeeper_data_dir") == nullptr) {
        errors_.error(allow->key.where,
                      "node.zookeeper_allow_missing_log needs node.zookeeper_data_dir",
                      "add zookeeper_data_dir, or remove this option");
      }
    }
    file_.zookeeper_has_data = !file_.zookeeper_data_dir.empty();
    if (const auto* has_data = node.find("zookeeper_has_data"))
      read_boolean(has_data->value, "node.zookeeper_has_data", file_.zookeeper_has_data);
  }

  void read_runtime() {
    const auto* runtime = root_.find("runtime");
    if (runtime == nullptr) return;
    if (!expect_shape(runtime->value, shape::mapping, "runtime", errors_)) return;
    refuse_unknown_keys(runtime->value,
                        {"reactors", "io_threads", "scheduling", "io_uring", "busy_poll",
                         "log_level"},
                        "runtime", errors_);
    if (const auto* reactors = runtime->value.find("reactors")) {
      file_.reactors =
          read_integer(reactors->value, "runtime.reactors", 1, max_reactors, max_reactors, errors_);
      file_.reactors_at = reactors->value.where;
    }
    if (const auto* threads = runtime->value.find("io_threads"))
      file_.io_threads =
          read_integer(threads->value, "runtime.io_threads", 0, max_io_threads, 0, errors_);
    if (const auto* scheduling = runtime->value.find("scheduling"))
      read_scheduling(scheduling->value);
    if (const auto* io_uring = runtime->value.find("io_uring"))
      read_boolean(io_uring->value, "runtime.io_uring", file_.io_uring);
    if (const auto* window = runtime->value.find("busy_poll")) read_busy_poll(window->value);
    if (const auto* level = runtime->value.find("log_level")) read_log_level(level->value);
  }

  void read_log_level(const located_value& level) {
    if (!expect_shape(level, shape::scalar, "runtime.log_level", errors_)) return;
    const auto* const found = std::ranges::find(log_level_names, level.text);
    if (found != std::end(log_level_names))
      file_.log_level = static_cast<sdk::log::level>(found - log_level_names);
    else
      errors_.error(level.where, "runtime.log_level cannot be " + quoted(level.text),
                    "write debug, info, warning or error");
  }

  void read_busy_poll(const located_value& window) {
    if (!expect_shape(window, shape::scalar, "runtime.busy_poll", errors_)) return;
    const auto read = parse_duration(window.text);
    if (!read.value)
      errors_.error(window.where, "runtime.busy_poll: " + read.problem.message, read.problem.hint);
    else if (*read.value > std::chrono::milliseconds{1})
      errors_.error(window.where, "runtime.busy_poll is longer than 1ms",
                    "write at most 1ms, such as 200us; 0us turns busy polling off");
    else
      file_.busy_poll = *read.value;
  }

  void read_boolean(const located_value& wanted, const std::string& name, bool& into) {
    if (!expect_shape(wanted, shape::scalar, name, errors_)) return;
    const auto read = parse_boolean(wanted.text);
    if (read.value)
      into = *read.value;
    else
      errors_.error(wanted.where, formatted("{}: {}", name, read.problem.message),
                    read.problem.hint);
  }

  void read_scheduling(const located_value& how) {
    if (!expect_shape(how, shape::scalar, "runtime.scheduling", errors_)) return;
    if (how.text == "batch")
      file_.scheduling = scheduling_mode::batch;
    else if (how.text == "normal")
      file_.scheduling = scheduling_mode::normal;
    else if (how.text != "auto")
      errors_.error(how.where, "runtime.scheduling cannot be " + quoted(how.text),
                    "write auto, normal or batch");
  }

  void read_plugins() {
    const auto* plugins = root_.find("plugins");
    if (plugins == nullptr) return;
    const auto before = errors_.size();
    if (expect_shape(plugins->value, shape::sequence, "plugins", errors_)) {
      if (plugins->value.items.size() > max_plugins) {
        errors_.error(plugins->key.where, formatted("there are more than {} plugins", max_plugins),
                      "remove the plugins that no component uses");
      } else {
        for (const auto& plugin : plugins->value.items)
          read_plugin(plugin);
      }
    }
    file_.plugins_broken = errors_.size() != before;
  }

  void read_plugin(const located_value& plugin) {
    if (plugin.is_mapping()) return read_plugin_path(plugin);
    if (!expect_shape(plugin, shape::scalar, "a plugin", errors_)) return;
    if (plugin.text.find('/') != std::string::npos || plugin.text.ends_with(".so")) {
      errors_.error(plugin.where, quoted(plugin.text) + " is not the name of a plugin",
                    formatted("write {{ path: {} }} for a file", plugin.text));
    } else if (plugin.text.empty()) {
      errors_.error(plugin.where, "the name of a plugin is empty", "write a name, such as lock");
    } else {
      file_.plugins.push_back({{plugin.text, plugin.where}, false});
    }
  }

  void read_plugin_path(const located_value& plugin) {
    refuse_unknown_keys(plugin, {"path"}, "a plugin", errors_);
    const auto* path = plugin.find("path");
    if (path == nullptr) {
      errors_.error(plugin.where, "this plugin has no path", "write { path: ./libmine.so }");
    } else if (expect_shape(path->value, shape::scalar, "path", errors_)) {
      if (path->value.text.empty()) {
        errors_.error(path->value.where, "the path of a plugin is empty", "name its .so file");
      } else {
        file_.plugins.push_back({{path->value.text, path->value.where}, true});
      }
    }
  }

  void read_components() {
    const auto* components = root_.find("components");
    if (components == nullptr) {
      missing_key("components", "list the server's components, as configs/single.yaml does");
      return;
    }
    if (!expect_shape(components->value, shape::mapping, "components", errors_)) return;
    if (components->value.entries.empty()) {
      errors_.error(components->key.where, "there are no components",
                    "configs/single.yaml shows a small deployment");
    }
    if (components->value.entries.size() > max_components) {
      errors_.error(components->key.where,
                    formatted("there are more than {} components", max_components),
                    "remove the components that the server does not need");
      return;
    }
    for (const auto& entry : components->value.entries) {
      if (!entry.key.text.empty()) read_component(entry);
    }
  }

  void check_name(const located_text& name) {
    const auto allowed = [](char c) {
      return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
    };
    const bool fits = name.text.size() <= max_name && name.text[0] >= 'a' && name.text[0] <= 'z' &&
                      std::all_of(name.text.begin(), name.text.end(), allowed);
    if (!fits) {
      errors_.error(
          name.where, quoted(name.text) + " is not a component name",
          formatted(
              "a name is a lower-case letter and then at most {} characters from a-z, 0-9, _ and -",
              max_name - 1));
    } else if (name.text == "node" || name.text == "runtime") {
      errors_.error(name.where, "a component cannot be called " + quoted(name.text),
                    "--set would confuse it with the section of that name; choose another name");
    }
  }

  void read_component(const located_entry& entry) {
    check_name(entry.key);
    component_entry component;
    component.name = entry.key;
    component.options.kind = shape::mapping;
    if (expect_shape(entry.value, shape::mapping, "component " + quoted(entry.key.text), errors_)) {
      for (const auto& field : entry.value.entries)
        read_field(field, component);
      if (entry.value.find("type") == nullptr) {
        errors_.error(entry.key.where,
                      formatted("component {} has no type", quoted(entry.key.text)),
                      "write `type: ...`; `troupe describe` lists the types");
      }
    }
    file_.components.push_back(std::move(component));
  }

  void read_field(const located_entry& field, component_entry& component) {
    const auto& key = field.key.text;
    const auto& value = field.value;
    if (key == "type") {
      if (expect_shape(value, shape::scalar, "type", errors_)) {
        component.type = {value.text, value.where};
      }
    } else if (key == "on") {
      component.reactor = read_reactor(value);
    } else if (key == "wires") {
      component.wires_broken = !expect_shape(value, shape::mapping, "wires", errors_);
      if (!component.wires_broken) read_wires(value, component);
    } else {
      component.options.entries.push_back(field);
    }
  }

  std::int64_t read_reactor(const located_value& value) {
    if (!expect_shape(value, shape::scalar, "on", errors_)) return 0;
    const auto number = parse_integer(value.text);
    const auto count = file_.reactors;
    if (number.value && *number.value >= 0 && *number.value < count) return *number.value;
    errors_.error(value.where, "there is no reactor " + quoted(value.text),
                  count == 1 ? "the only reactor is number 0; write 0, or raise runtime.reactors"
                             : formatted("reactors are numbered from 0 to {}", count - 1));
    return 0;
  }

  void read_wires(const located_value& wires, component_entry& component) {
    for (const auto& wire : wires.entries) {
      if (wire.key.text.empty()) continue;
      const auto name = "wire " + quoted(wire.key.text);
      if (expect_shape(wire.value, shape::scalar, name, errors_)) {
        component.wires.push_back({wire.key, {wire.value.text, wire.value.where}});
      } else {
        component.wires_broken = true;
      }
    }
  }

  const located_value& root_;
  report& errors_;
  deployment_file file_;
};

}  // namespace

deployment_file read_deployment(const located_value& root, report& errors) {
  return frame_reader(root, errors).run();
}

}  // namespace troupe::config
