/// Arguments, errors and output that the commands of this directory share.
#pragma once

#include <iosfwd>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/result.hpp>
#include <troupe/commands/command_spec.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/workplace.hpp>

namespace troupe::offline {
struct backup_info;
}

namespace troupe::cli::backup {

using json = nlohmann::ordered_json;

/// Declares the name of a file or directory, which must not be empty.
argument_spec* add_file_name(command_spec& command, const std::string& name, std::string& into,
                             const std::string& help);
argument_spec* add_key_file(command_spec& command, std::string& into);
/// Validates an argument that is a znode path.
std::string znode_path_problem(const std::string& word);

/// @throws std::runtime_error, which the program reports with `exit_failure`.
[[noreturn]] void throw_failure(const failure& error);
template <class T>
T value_or_throw(result<T>&& outcome) {
  if (!outcome) throw_failure(outcome.error());
  return std::move(*outcome);
}

/// Reports the error of a native call. Returns the exit code.
int report_problem(workplace& at, const std::string& path, const client::problem& error);

/// Whether the subtree at `top` is a part of the mount, without the mount's private znodes.
bool excludes_private_data(const std::string& top, const std::string& mount);
/// Returns the paths of the mounts that contain `top` or lie below it.
std::vector<std::string> overlapping_mounts(workplace& at, const std::string& top);
/// Whether the mount has private znodes, even if this client may not read them.
bool has_private_data(workplace& at, const std::string& mount);
/// Reports that a copy of `top` would lack the private znodes of `mount`. Returns the exit code.
int refuse_partial_copy(std::ostream& err, const std::string& top, const std::string& mount);

/// One line of JSON, without the line break.
std::string json_line(const json& value);
/// A string without quotes, or another value as JSON. Safe for a terminal.
std::string value_text(const json& value);
/// An empty line, the title and a table of `rows`, which are objects with the same members.
/// Empty without rows.
std::string table_text(const std::string& title, const json& rows);
void print_summary(printer& show, const json& object);

/// Sets `zxid`, and `time` and `ensemble` if the backup records them.
void add_backup_source(json& object, const offline::backup_info& info);

/// Sets `data` or `data_base64`, as `troupe --json get` does.
void set_data_member(json& object, const blob& data);
json acl_json(const acl& entries);

}  // namespace troupe::cli::backup
