/// Keeps the logins in a worker's environment from the commands that the worker starts.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <troupe/client/settings.hpp>

namespace troupe::cli {

/// While it exists, the process's environment gives a command no login but the worker's own
/// certificate. Create it before the process starts a thread.
class task_environment {
public:
  using variable_map = std::map<std::string, std::string>;

  /// @param connection the worker's own, as the options and the whole environment have given it
  explicit task_environment(const client::settings& connection);
  ~task_environment();
  task_environment(const task_environment&) = delete;
  task_environment& operator=(const task_environment&) = delete;

  /// The servers and the CA that a hidden TROUPE_SECURITY_DIR would have given to a command.
  [[nodiscard]] const variable_map& replacements() const { return replacements_; }
  /// One line for each key that tasks can use, except for an ordinary key of the worker itself.
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

private:
  void hide(const char* name);
  void check_certificate_variable(const tls::settings& own);
  void check_security_directory(const client::settings& connection);
  void warn_if_readable(const std::string& key);

  variable_map hidden_, replacements_;
  std::vector<std::string> warnings_;
};

}  // namespace troupe::cli
