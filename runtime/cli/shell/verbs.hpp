/// The commands that work on a tree: the same for the shell and for single commands.
#pragma once

#include <functional>
#include <iosfwd>
#include <string>
#include <vector>

#include <CLI/App.hpp>

#include "runtime/cli/shell/printer.hpp"
#include "runtime/cli/shell/session.hpp"

namespace troupe::cli {

/// Where a command works.
struct workplace {
  session& with;
  printer& show;
  std::ostream& err;
  bool in_shell = false;  ///< which tells what watches see while other commands are done
};

/// What a parsed command line wants done; returns an exit code.
using job = std::function<int(workplace&)>;
using take_job = std::function<void(job)>;

/// Declares the commands; parsing one of them gives its job. zkCli's names are aliases.
void add_verbs(CLI::App& app, const take_job& take);

/// Parses `words` with an `app` that has these commands.
/// @throws CLI::ParseError
void parse_words(CLI::App& app, std::vector<std::string> words);

// Their parts.
void add_reading_verbs(CLI::App& app, const take_job& take);
void add_watch_verbs(CLI::App& app, const take_job& take);
void add_writing_verbs(CLI::App& app, const take_job& take);
void add_multi_verb(CLI::App& app, const take_job& take);
void add_access_verbs(CLI::App& app, const take_job& take);
void add_quota_verbs(CLI::App& app, const take_job& take);
void add_session_verbs(CLI::App& app, const take_job& take);
void add_lock_verbs(CLI::App& app, const take_job& take);
void add_task_verbs(CLI::App& app, const take_job& take);
/// If the words are those of `lock`, moves what is behind `--` to its COMMAND. The parser would
/// take a word in brackets for a list, and cut it up.
void take_held_command(CLI::App& app, std::vector<std::string>& words);

/// Says why the server refused, and returns the exit code for that.
/// @param meant what the error means here, if that is not what it usually does
int refused(workplace& at, const std::string& path, error_code error,
            const std::string& meant = {});

/// Which node an error is about: of one that is to be created it is the parent that is missing.
std::string subject_of(const create_op& op, error_code error);

/// The subtree below `path`, parents before their children. Gives what `visit` returns if that is
/// not zero, which ends it.
int walk(workplace& at, const std::string& path,
         const std::function<int(const std::string& path, std::size_t level)>& visit);

/// An argument ACL, checked while the command line is parsed: `read_acl` can read it.
void add_acl(CLI::App& command, std::string& words, bool required);

/// "/a" and "b" give "/a/b"; "/" and "b" give "/b".
std::string child_path(const std::string& parent, const std::string& name);

}  // namespace troupe::cli
