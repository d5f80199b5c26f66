/// The environment in which a parsed command runs.
#pragma once

#include <functional>
#include <iosfwd>
#include <string>
#include <vector>

#include <troupe/client/session.hpp>
#include <troupe/commands/exit_codes.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/commands/session.hpp>

namespace troupe::cli {

/// The environment of a command that uses the program's session.
struct workplace {
  session& with;
  printer& show;
  std::ostream& err;
  bool in_shell = false;  ///< The shell prints watch events between commands.
};

/// The work of a parsed command. Returns the exit code.
using job = std::function<int(workplace&)>;
using take_job = std::function<void(job)>;

/// The environment of a command that needs no server, or that manages its own sessions.
struct standalone_workplace {
  /// Returns the connection settings from `--server`, `--timeout`, `--auth` and `--tls`.
  std::function<client::settings()> connection;
  printer& show;
  std::ostream& err;
};

using standalone_job = std::function<int(standalone_workplace&)>;
using take_standalone_job = std::function<void(standalone_job)>;

/// Prints why the server refused an operation, and returns `exit_refused`.
/// @param meant replaces the usual explanation of the error code.
int refused(workplace& at, const std::string& path, error_code error,
            const std::string& meant = {});

/// Returns the path that a failed create should name: the parent, if the parent is missing.
std::string subject_of(const create_op& op, error_code error);

/// Visits the subtree at `path`, parents before children. Stops at the first non-zero result of
/// `visit`, and returns it. With `skips_private`, a recipe's closed znode `.sdk` is no error.
int walk(workplace& at, const std::string& path,
         const std::function<int(const std::string& path, std::size_t level)>& visit,
         bool skips_private = true);

/// "/a" and "b" give "/a/b"; "/" and "b" give "/b".
std::string child_path(const std::string& parent, const std::string& name);

/// Returns the paths of the mounts that have this component type, such as "recipe.lock".
std::vector<std::string> mounts_of_type(const std::vector<client::mount>& all,
                                        const std::string& type);

}  // namespace troupe::cli
