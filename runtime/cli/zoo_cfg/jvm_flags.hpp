/// Finds the JVM's `-D` flags in environment variables and in ZooKeeper's shell files, such as
/// java.env. It evaluates variable assignments, and never runs a command.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/cli/zoo_cfg/properties.hpp"
#include "runtime/config/environment.hpp"

namespace troupe::cli::zoo_cfg {

struct jvm_flag {
  property definition;
  /// False if the flag depends on a condition, a command's output or a variable that is not set.
  bool is_certain = true;
};

/// One character of a shell variable's value.
struct shell_character {
  enum class certainty : std::uint8_t { certain, conditional, unknown };
  char value = 0;
  place where;
  certainty state = certainty::certain;
};
using shell_value = std::vector<shell_character>;

class jvm_flags {
public:
  /// Takes the flags in the process's own variables, such as SERVER_JVMFLAGS.
  jvm_flags(config::environment variables, diagnostics& report);

  /// Sets a variable that ZooKeeper's start script would set.
  void define(const std::string& name, std::string_view value);

  /// Evaluates the assignments of a shell file.
  /// @param text has only LF line ends; see `normalise_text`.
  void read_script(std::string_view text, std::uint32_t source);

  /// Returns the `-D` flags. A later flag overrides an earlier one. Reports each word that could
  /// stand for any flags.
  std::vector<jvm_flag> collect();

private:
  class script;

  void append_flags(const shell_value& value, std::vector<jvm_flag>& flags);

  config::environment environment_;
  diagnostics& report_;
  std::map<std::string, shell_value> variables_;
  /// The flags of the process's variables. They count even if a file overwrites the variable.
  shell_value inherited_;
};

}  // namespace troupe::cli::zoo_cfg
