#include "runtime/server/compose/reload_steps.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/roles/coordinator.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/named_options.hpp>

#include "runtime/base/config/option_scalar.hpp"

namespace troupe::compose {
namespace {

using change_kind = reload_change::kind;

bool gives_recipe(const planned_component& component) {
  return component.type->gives.name == role::recipe::name;
}

std::string title_of(const planned_component& component) {
  const auto mount = mount_of(component);
  return component.type->name + (mount.empty() ? "" : " at " + mount);
}

std::string shown_value(const sdk::option_value& value) {
  const auto text = config::format_option(value);
  return text.empty() ? "not set" : text;
}

std::string transition(const sdk::option_value& from, const sdk::option_value& to) {
  return formatted("{} -> {}", shown_value(from), shown_value(to));
}

template <class Map>
typename Map::mapped_type value_in(const Map& values, const std::string& key) {
  const auto found = values.find(key);
  return found == values.end() ? typename Map::mapped_type{} : found->second;
}

/// One difference between two versions of a component.
struct component_difference {
  std::string key;  ///< An option, or `type`, `on` or `wires`.
  std::string detail;
  bool reloadable = false;
};

std::string wires_text(const planned_component& component) {
  const auto text_of = [](const auto& wire) {
    return formatted("{}: {}", wire.first, wire.second);
  };
  return formatted("{{ {} }}", joined(component.wires, ", ", text_of));
}

std::vector<component_difference> differences_of(const planned_component& from,
                                                 const planned_component& to) {
  if (from.type->name != to.type->name)
    return {{"type", formatted("{} -> {}", from.type->name, to.type->name)}};
  if (from.type->plugin != to.type->plugin)
    return {{"type", "from plugin " + transition(from.type->plugin, to.type->plugin)}};
  std::vector<component_difference> found;
  if (from.reactor != to.reactor)
    found.push_back({"on", formatted("{} -> {}", from.reactor, to.reactor)});
  if (from.wires != to.wires)
    found.push_back({"wires", formatted("{} -> {}", wires_text(from), wires_text(to))});
  for (const auto& spec : sdk::expand_entries(from.type->options, from.options, to.options)) {
    const auto before = value_in(from.options.all(), spec.name);
    const auto after = value_in(to.options.all(), spec.name);
    if (before != after) {
      const char* const hidden = to.options.has(spec.name) ? "a new value" : "removed";
      found.push_back(
          {spec.name, spec.is_secret ? hidden : transition(before, after), spec.is_reloadable});
    } else if (value_in(from.file_hashes, spec.name) != value_in(to.file_hashes, spec.name)) {
      found.push_back({spec.name, "the file has changed", spec.is_reloadable});
    }
  }
  return found;
}

const plugin::loaded_plugin* plugin_named(const plan& within, const std::string& name) {
  const auto found = std::ranges::find(within.plugins, name, &plugin::loaded_plugin::name);
  return found == within.plugins.end() ? nullptr : &*found;
}

class reload_planner {
public:
  reload_planner(const plan& running, const plan& edited) : running_(running), edited_(edited) {}

  reload_steps run() && {
    steps_.next = running_;
    steps_.next.components.clear();
    steps_.next.warnings = edited_.warnings;
    compare_frames();
    compare_local_admins();
    find_obstacles();
    for (const auto& component : running_.components)
      carry_over(component);
    for (const auto& component : edited_.components)
      append(component);
    for (const auto& component : steps_.next.components)
      if (starts(component.name)) steps_.start.push_back(component.name);
    compare_plugins();
    return std::move(steps_);
  }

private:
  void note(change_kind what, std::string subject, std::string detail) {
    steps_.changes.push_back({what, std::move(subject), std::move(detail)});
  }

  void compare_fixed(const char* key, const sdk::option_value& from, const sdk::option_value& to) {
    if (from != to) note(change_kind::needs_restart, key, transition(from, to));
  }

  /// The keys of the import from ZooKeeper matter only before the first start.
  void compare_frames() {
    const auto scheduling = [](const plan& of) -> std::string {
      if (of.scheduling == config::scheduling_mode::automatic) return "auto";
      return of.scheduling == config::scheduling_mode::normal ? "normal" : "batch";
    };
    compare_fixed("node.id", std::int64_t{running_.node_id}, std::int64_t{edited_.node_id});
    compare_fixed("node.data_dir", running_.data_dir, edited_.data_dir);
    compare_fixed("runtime.reactors", static_cast<std::int64_t>(running_.reactors),
                  static_cast<std::int64_t>(edited_.reactors));
    compare_fixed("runtime.io_threads", static_cast<std::int64_t>(running_.io_threads),
                  static_cast<std::int64_t>(edited_.io_threads));
    compare_fixed("runtime.scheduling", scheduling(running_), scheduling(edited_));
    compare_fixed("runtime.io_uring", running_.io_uring, edited_.io_uring);
    compare_fixed("runtime.busy_poll", running_.busy_poll, edited_.busy_poll);
    const auto level = [](const plan& of) -> std::string {
      return config::log_level_names[static_cast<int>(
          of.log_level.value_or(sdk::log::level::info))];
    };
    if (level(running_) == level(edited_)) return;
    steps_.next.log_level = edited_.log_level.value_or(sdk::log::level::info);
    note(change_kind::changed, "runtime.log_level",
         formatted("{} -> {}", level(running_), level(edited_)));
  }

  void compare_local_admins() {
    if (running_.local_admins == edited_.local_admins) return;
    steps_.next.local_admins = edited_.local_admins;
    note(change_kind::changed, "node.local_admins",
         formatted("user ids [{}] -> [{}]", joined(running_.local_admins, ", "),
                   joined(edited_.local_admins, ", ")));
  }

  /// Whether the edited plan can be reached only by starting or stopping this component.
  [[nodiscard]] bool needs_new_instance(const std::string& name) const {
    const auto* const from = running_.find(name);
    const auto* const to = edited_.find(name);
    return from == nullptr || to == nullptr ||
           !std::ranges::all_of(differences_of(*from, *to), &component_difference::reloadable);
  }

  [[nodiscard]] bool starts(const std::string& name) const {
    return !obstacles_.contains(name) && needs_new_instance(name);
  }

  /// One obstacle can cause another, so this repeats until it finds no more.
  void find_obstacles() {
    std::vector<std::string> candidates;
    for (const auto& component : running_.components)
      if (needs_new_instance(component.name)) candidates.push_back(component.name);
    for (const auto& component : edited_.components)
      if (running_.find(component.name) == nullptr) candidates.push_back(component.name);
    const auto is_blocked = [this](const std::string& name) {
      const auto* const from = running_.find(name);
      const auto* const to = edited_.find(name);
      auto reason = from != nullptr ? obstacle_to_stopping(*from) : std::nullopt;
      if (!reason && to != nullptr) reason = obstacle_to_starting(*to, from == nullptr);
      if (reason) obstacles_[name] = *reason;
      return reason.has_value();
    };
    while (std::erase_if(candidates, is_blocked) > 0) {
    }
  }

  /// Returns the first component that the file lacks although no reload can remove it, or null.
  /// Such a file is probably truncated.
  [[nodiscard]] const planned_component* lost_component() const {
    const auto found = std::ranges::find_if(running_.components, [this](const auto& component) {
      return !gives_recipe(component) && edited_.find(component.name) == nullptr;
    });
    return found == running_.components.end() ? nullptr : &*found;
  }

  [[nodiscard]] std::optional<std::string>
  obstacle_to_stopping(const planned_component& component) const {
    if (!gives_recipe(component)) return "";
    for (const auto& other : running_.components)
      for (const auto& [wire, target] : other.wires)
        if (target == component.name) return formatted("component {} is wired to it", other.name);
    const auto* const edited = edited_.find(component.name);
    if (const auto* const lost = lost_component(); lost != nullptr && edited == nullptr) {
      return formatted("the file also lacks component {} and may be cut off, so nothing is "
                       "removed. Check the file before a restart",
                       lost->name);
    }
    const auto mount = mount_of(component);
    if (edited != nullptr && !mount.empty() && mount_of(*edited) != mount) {
      return formatted("the recipe's existing data would stay at {}. If the new mount is a "
                       "mistake, correct it before a restart. To move the recipe without its data, "
                       "remove it, reload, and add it again",
                       mount);
    }
    return std::nullopt;
  }

  [[nodiscard]] std::optional<std::string> obstacle_to_starting(const planned_component& component,
                                                                bool is_new) const {
    const bool coordinates = component.type->gives.name == role::coordinator::name;
    if (!gives_recipe(component) && !(is_new && coordinates)) return "";
    if (component.reactor >= running_.reactors)
      return formatted("reactor {} does not exist yet", component.reactor);
    for (const auto& [wire, target] : component.wires) {
      if (!obstacles_.contains(target)) continue;
      const auto* const present = running_.find(target);
      if (present == nullptr || present->type->gives != edited_.find(target)->type->gives)
        return "it needs component " + target;
    }
    const auto mount = mount_of(component);
    for (const auto& other : running_.components) {
      const auto taken = mount_of(other);
      if (mount.empty() || taken.empty() || !obstacles_.contains(other.name)) continue;
      if (is_at_or_below(mount, taken) || is_at_or_below(taken, mount))
        return formatted("component {} still has the mount {}", other.name, taken);
    }
    return std::nullopt;
  }

  [[nodiscard]] std::string with_obstacle(const std::string& name, const std::string& text) const {
    const auto reason = value_in(obstacles_, name);
    return reason.empty() ? text : formatted("{}; {}", text, reason);
  }

  void carry_over(const planned_component& from) {
    const auto* const to = edited_.find(from.name);
    if (starts(from.name)) return to != nullptr ? restart(from, *to) : remove(from);
    if (to != nullptr) return reconfigure(from, *to);
    steps_.next.components.push_back(from);
    note(change_kind::needs_restart, from.name,
         with_obstacle(from.name, "remove " + title_of(from)));
  }

  void remove(const planned_component& recipe) {
    steps_.stop.push_back(recipe.name);
    steps_.unmount.push_back(recipe.name);
    note(change_kind::removed, recipe.name, title_of(recipe) + "; its data stays in the tree");
  }

  void restart(const planned_component& from, const planned_component& to) {
    steps_.stop.push_back(from.name);
    if (title_of(from) != title_of(to) || from.type->plugin != to.type->plugin)
      steps_.unmount.push_back(from.name);
    // With other wires, `append` puts it behind its new targets.
    if (from.wires == to.wires) steps_.next.components.push_back(to);
    for (const auto& difference : differences_of(from, to))
      note(change_kind::restarted, from.name + '.' + difference.key, difference.detail);
  }

  void reconfigure(const planned_component& from, const planned_component& to) {
    const auto differences = differences_of(from, to);
    auto merged = from;
    merged.file_contents = to.file_contents;
    bool changes = false;
    for (const auto& [key, detail, reloadable] : differences) {
      if (!reloadable) continue;
      merged.options.set(key, value_in(to.options.all(), key));
      merged.file_hashes[key] = value_in(to.file_hashes, key);
      changes = true;
    }
    // A new limit may fit only the new value of an option that needs a restart.
    changes = changes && (!from.type->check || from.type->check(merged.options).empty());
    for (const auto& [key, detail, reloadable] : differences) {
      if (changes && reloadable)
        note(change_kind::changed, from.name + '.' + key, detail);
      else
        note(change_kind::needs_restart, from.name + '.' + key, with_obstacle(from.name, detail));
    }
    if (changes) steps_.reconfigure.push_back(from.name);
    if (!obstacles_.contains(from.name)) merged.declared = to.declared;
    steps_.next.components.push_back(changes ? merged : from);
  }

  void append(const planned_component& to) {
    if (steps_.next.find(to.name) != nullptr) return;
    if (obstacles_.contains(to.name))
      return note(change_kind::needs_restart, to.name,
                  with_obstacle(to.name, "add " + title_of(to)));
    steps_.next.components.push_back(to);
    if (running_.find(to.name) == nullptr) note(change_kind::added, to.name, title_of(to));
  }

  void compare_plugins() {
    auto& plugins = steps_.next.plugins;
    plugins.clear();
    for (const auto& loaded : running_.plugins) {
      const auto subject = "plugin " + loaded.name;
      const auto* const listed = plugin_named(edited_, loaded.name);
      const bool is_used = std::ranges::any_of(steps_.next.components, [&](const auto& component) {
        return component.type->plugin == loaded.name;
      });
      if (listed == nullptr && !is_used) {
        if (lost_component() == nullptr) {
          note(change_kind::removed, subject, "version " + loaded.version);
          continue;
        }
        note(change_kind::needs_restart, subject, "remove version " + loaded.version);
      }
      plugins.push_back(loaded);
      if (listed != nullptr && listed->digest != loaded.digest) {
        note(change_kind::needs_restart, subject,
             formatted("{} differs from the loaded version {}", listed->path, loaded.version));
      }
    }
    for (const auto& listed : edited_.plugins) {
      if (plugin_named(running_, listed.name) != nullptr) continue;
      plugins.push_back(listed);
      note(change_kind::added, "plugin " + listed.name,
           formatted("version {} from {}", listed.version, listed.path));
    }
  }

  const plan& running_;
  const plan& edited_;
  /// The components that would have to start or stop, and cannot. The reason is empty if the
  /// component's role is the reason.
  std::map<std::string, std::string> obstacles_;
  reload_steps steps_;
};

}  // namespace

reload_steps plan_reload(const plan& running, const plan& edited) {
  return reload_planner{running, edited}.run();
}

std::string mount_of(const planned_component& component) {
  const bool has_mount = gives_recipe(component) && component.options.has("mount");
  return has_mount ? component.options.text("mount") : std::string{};
}

}  // namespace troupe::compose
