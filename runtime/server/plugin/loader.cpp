#include "runtime/server/plugin/loader.hpp"

#include <algorithm>
#include <exception>
#include <filesystem>

#include <troupe/base/text.hpp>
#include <troupe/sdk/component_context.hpp>

#include "runtime/server/plugin/default_names.hpp"
#include "runtime/server/plugin/gate.hpp"
#include "runtime/server/plugin/library.hpp"
#include "runtime/server/plugin/linked.hpp"

namespace troupe::plugin {

namespace {

namespace fs = std::filesystem;

/// A path as it may be printed: what would steer a terminal becomes a question mark.
std::string printable(std::string path) {
  const auto steers = [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; };
  std::replace_if(path.begin(), path.end(), steers, '?');
  return path;
}

sdk::component_factory with_linked_files(sdk::component_factory factory, linked_plugin linked) {
  return [inner = std::move(factory), files = std::move(linked)](sdk::component_context& context) {
    context.linked_schema = files.schema;
    context.linked_page = files.console_page;
    return inner(context);
  };
}

/// Loads the entries of one deployment one by one.
class loader {
public:
  loader(const std::string& base, const search_path& where, sdk::catalog& types,
         config::report& errors, const std::vector<loaded_plugin>* running)
      : base_(base), where_(where), types_(types), errors_(errors), running_(running) {}

  void load(const config::plugin_entry& entry) {
    entry_ = &entry;
    if (const auto linked = find_linked_plugin(entry.what.text); linked && !entry.is_path)
      return admit_linked(*linked->info);
    const auto file = entry.is_path
                          ? (fs::path{base_} / entry.what.text).lexically_normal().string()
                          : find(entry.what.text);
    if (file.empty()) return;
    shown_ = printable(file);
    std::error_code failed;
    const auto path = fs::canonical(file, failed).string();
    if (failed) {
      refuse({formatted("cannot open plugin {}: {}", shown_, failed.message()),
              "check the path; a relative path starts at the deployment file's directory, or for "
              "--plugin at the working directory"});
    } else if (is_new(path)) {
      open(path);
    }
  }

  std::vector<loaded_plugin> take() && { return std::move(loaded_); }

private:
  void refuse(const refusal& why) { errors_.error(entry_->what.where, why.message, why.hint); }

  /// The file of a name, or an empty string after an error.
  std::string find(const std::string& name) {
    if (const auto file = where_.find(name)) return *file;
    auto meant = plugin_of_default_component(name);
    if (meant.empty() || !where_.find(meant)) meant = sdk::nearest(name, where_.names());
    refusal why;
    why.message = formatted("there is no plugin {}: no ", config::quoted(name));
    why.message += formatted("{} in {}", printable(file_name_of(name)), printable(where_.text()));
    why.hint = "add its directory with --plugin-path DIR or TROUPE_PLUGIN_PATH, "
               "or write { path: FILE }";
    if (!meant.empty()) why.hint = formatted("did you mean {}?", config::quoted(meant));
    refuse(why);
    return {};
  }

  /// Two paths to one file would be one library and one plugin; loading it once and saying nothing
  /// would leave a person with a plugin that is not the one they think.
  bool is_new(const std::string& path) {
    for (const auto& other : seen_) {
      std::error_code failed;  // a file that has gone away meanwhile is not the same
      if (!fs::equivalent(path, other, failed)) continue;
      refuse({shown_ + " is named twice", formatted("both are {}; remove one", printable(other))});
      return false;
    }
    seen_.push_back(path);
    return true;
  }

  void open(const std::string& path) {
    if (keep_running(entry_->is_path ? "" : entry_->what.text, path)) return;
    const auto opened = running_ ? open_present_code(path, shown_) : open_plugin(path, shown_);
    if (!opened) return refuse(opened.error());
    const auto& info = *opened->info;
    const auto wrong = examine(info, own_fingerprint(), shown_);
    if (!wrong.empty() && code_differs(path, opened->digest))
      return refuse(replaced_after_load(shown_));
    for (const auto& why : wrong)
      refuse(why);
    if (!wrong.empty() || keep_running(info.name, path)) return;
    admit({info.name, info.version, info.summary, path, opened->digest, &info}, info);
  }

  void admit_linked(const troupe_plugin_info& info) {
    shown_ = "the linked plugin " + config::quoted(entry_->what.text);
    auto expected = own_fingerprint();
    expected.sanitizers = info.fingerprint.sanitizers;  // The program has linked their runtime.
    const auto wrong = examine(info, expected, shown_);
    for (const auto& why : wrong)
      refuse(why);
    if (wrong.empty()) admit({info.name, info.version, info.summary, shown_, {}, &info}, info);
  }

  /// Admits the code of the running plugin with this name or path. False if there is none.
  bool keep_running(const std::string& name, const std::string& path) {
    if (running_ == nullptr) return false;
    const auto found = std::ranges::find_if(
        *running_, [&](const auto& plugin) { return plugin.name == name || plugin.path == path; });
    if (found == running_->end()) return false;
    if (const auto problem = find_file_problem(path, shown_)) {
      refuse({problem->message, formatted("do not restart this server: it runs the loaded version "
                                          "{}, but cannot start with this file; {}",
                                          found->version, problem->hint)});
    }
    admit({found->name, found->version, found->summary, path, digest_of_file(path), found->info},
          *found->info);
    return true;
  }

  /// The constant is sound; what remains is whether the plugin fits beside the others.
  void admit(loaded_plugin plugin, const troupe_plugin_info& info) {
    if (!entry_->is_path && plugin.name != entry_->what.text) {
      return refuse({formatted("the plugin in {} is called {}, not {}", shown_,
                               config::quoted(plugin.name), config::quoted(entry_->what.text)),
                     formatted("give the file's path, or rename it to {} and use the name {}",
                               file_name_of(plugin.name), config::quoted(plugin.name))});
    }
    for (const auto& other : loaded_) {
      if (other.name != plugin.name) continue;
      return refuse({formatted("there are two plugins called {}: {} and {}",
                               config::quoted(plugin.name), printable(other.path), shown_),
                     "remove one of them"});
    }
    if (add_types(plugin, info)) loaded_.push_back(std::move(plugin));
  }

  /// The plugin fills a catalog of its own first, so that one that fails half-way leaves nothing.
  bool add_types(const loaded_plugin& plugin, const troupe_plugin_info& info) {
    sdk::catalog own;
    const auto before = errors_.size();
    try {
      info.register_types(&own);
    } catch (const std::exception& problem) {
      refuse_types(plugin, problem.what());
      return false;
    } catch (...) {
      refuse_types(plugin, "it threw an object that is not a std::exception");
      return false;
    }
    if (own.all().empty()) refuse_types(plugin, "it defines no component type");
    for (const auto* type : own.all())
      check_free(plugin, type->name);
    if (errors_.size() != before) return false;
    const auto linked = find_linked_plugin(plugin.name);
    for (const auto* type : own.all()) {
      auto copy = *type;
      if (linked && linked->info == &info) copy.factory = with_linked_files(type->factory, *linked);
      copy.plugin = plugin.name;
      copy.plugin_version = plugin.version;
      types_.add(std::move(copy));
    }
    return true;
  }

  void refuse_types(const loaded_plugin& plugin, const std::string& why) {
    refuse({formatted("{} could not add its component types: {}", shown_, printable(why)),
            formatted("report this bug to the author of the plugin {} {}",
                      config::quoted(plugin.name), plugin.version)});
  }

  void check_free(const loaded_plugin& plugin, const std::string& type) {
    const auto* taken = types_.find(type);
    if (taken == nullptr) return;
    const bool built_in = taken->plugin.empty();
    refuse({formatted("{} defines the component type {}, which {}", shown_, config::quoted(type),
                      built_in
                          ? "is built in"
                          : formatted("the plugin {} also defines", config::quoted(taken->plugin))),
            built_in ? formatted("the type needs another name, such as {}.{}", plugin.name,
                                 type.substr(type.find('.') + 1))
                     : "use only one of the two"});
  }

  const std::string& base_;
  const search_path& where_;
  sdk::catalog& types_;
  config::report& errors_;
  const std::vector<loaded_plugin>* const running_;
  const config::plugin_entry* entry_ = nullptr;
  std::string shown_;  ///< the current file, for messages
  std::vector<std::string> seen_;
  std::vector<loaded_plugin> loaded_;
};

}  // namespace

bool file_has_changed(const loaded_plugin& plugin) {
  return code_differs(plugin.path, plugin.digest);
}

std::vector<loaded_plugin> load_plugins(const std::vector<config::plugin_entry>& wanted,
                                        const std::string& base, const search_path& where,
                                        sdk::catalog& types, config::report& errors,
                                        const std::vector<loaded_plugin>* running) {
  loader all{base, where, types, errors, running};
  for (const auto& entry : wanted)
    all.load(entry);
  return std::move(all).take();
}

}  // namespace troupe::plugin
