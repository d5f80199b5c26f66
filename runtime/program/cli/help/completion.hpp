/// Completion for `troupe shell`, bash and zsh.
#pragma once

#include <iosfwd>
#include <string>
#include <vector>

#include <troupe/commands/workplace.hpp>

#include "runtime/program/cli/help/typed_line.hpp"
#include "runtime/program/cli/parser.hpp"

namespace troupe::cli {

/// The completion scripts call the program with this word, followed by the words typed so far.
inline constexpr const char* completion_request = "__complete";
/// A script that quotes the candidates sets this variable to 1, and gets the server's names too.
/// Other users choose those names, so a script that inserts them unquoted must get none.
inline constexpr const char* server_names_variable = "TROUPE_COMPLETE_NAMES";

/// Returns the subcommands, options or arguments that can follow `line` and start with `prefix`.
/// @param with the session for names that the server knows; may be null.
std::vector<std::string> complete_word(const typed_line& line, const std::string& prefix,
                                       session* with);

/// Returns the sorted paths of the znodes that complete the last name in the absolute `prefix`.
std::vector<std::string> complete_path(session& with, const std::string& prefix);

/// Prints the candidates for the last of `typed`, one per line. If it needs a server, and that
/// takes more than 300 ms, it ends the process.
/// @param with_session runs a job with the connection options that `commands` has parsed. If it
/// is empty, no candidate comes from a server.
void print_completions(parser& commands, std::vector<std::string> typed,
                       const take_job& with_session, std::ostream& out);

}  // namespace troupe::cli
