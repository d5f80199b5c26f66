/// The defaults that plugins declare through `troupe_add_plugin` if they are built with the
/// program. The build generates the definitions from plugin_defaults.cpp.in.
#pragma once

namespace troupe::cli {

/// YAML. Maps the name of each plugin with a DEFAULT_COMPONENT to that entry of `components`.
extern const char* const default_components_yaml;

/// Has a word `FILE,COMMAND,...` for the command module of each plugin with COMMAND_NAMES.
extern const char* const plugin_command_names;

/// The environment variables that hold the default PATH and TOKEN of `multi guard`. Both are empty
/// if no plugin declares them.
extern const char* const guard_path_variable;
extern const char* const guard_token_variable;
/// The name of the plugin that declares the two variables. Its command of that name sets them.
extern const char* const guard_plugin;

}  // namespace troupe::cli
