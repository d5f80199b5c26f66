/// Translates between the file of `troupe auth apply` and the statements that the leader reads and
/// writes (actors/gateway/rpc/README.md).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/config/diagnostic.hpp>

namespace troupe::cli::access_control {

inline constexpr std::size_t max_policy_file_bytes = 1 << 20;

/// The statements of a file. The leader checks the names, identities and paths in them.
struct policy_file {
  config::report errors;  ///< The statements are complete only if it is empty.
  std::vector<std::string> statements;
  std::vector<config::place> places;  ///< One for each statement.

  /// Adds the leader's problem with a statement, or with the whole file if `index` names none.
  void add_problem(std::size_t index, std::string message, std::string hint);
};

/// Whether the text has a section of such a file, and none of a deployment file.
bool is_policy_file(const std::string& text);

policy_file read_policy_file(const std::string& name, std::string text);

/// Returns a file that has exactly these statements.
std::string policy_file_text(const std::vector<std::string>& statements);

/// Returns a statement as a line for people.
std::string statement_text(std::string_view statement);

}  // namespace troupe::cli::access_control
