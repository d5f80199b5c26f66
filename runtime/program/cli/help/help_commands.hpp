/// The commands `help` and `completion`.
#pragma once

#include <functional>
#include <iosfwd>
#include <string>
#include <vector>

#include "runtime/program/cli/parser.hpp"

namespace troupe::cli {

/// Receives a command's work, which must run after the parser has returned.
using take_deferred = std::function<void(std::function<int()>)>;

// A plugin's command of the same name replaces either of these.
void declare_help(parser& commands, const take_deferred& take, std::ostream& out,
                  std::ostream& err);
void declare_completion(command_spec& program, const take_deferred& take, std::ostream& out);

/// Returns one message for each command without an example, and for each example that does not
/// parse or that selects another command, and for each suggested form that does not exist.
std::vector<std::string> example_problems(parser& commands);

}  // namespace troupe::cli
